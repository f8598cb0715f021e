//! Finds the blobs of an image in what `docker save` writes, without reading its layers.
//!
//! Engines before 25 write `ID/layer.tar`, and link those that repeat. Later ones write `blobs/sha256/DIGEST`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Seek as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use content_store::manifest::{Config, Descriptor, MAX_JSON, Manifest};
use model::content::Digest;
use serde::Deserialize;
use tar::{Archive, EntryType};

use super::docker;
use super::upload::{Blob, Parcel};
use crate::progress::Progress;

const MAX_LINKS: usize = 8;

/// The root and the blobs of an image of the user's engine.
pub(super) async fn read(id: &str) -> Result<(Digest, Parcel)> {
    // `/tmp` is often in memory.
    let folder = std::env::var_os("TMPDIR").filter(|it| !it.is_empty());
    let folder = PathBuf::from(folder.unwrap_or_else(|| "/var/tmp".into()));
    let advice =
        || format!("cannot save the image in {}; TMPDIR chooses another folder", folder.display());
    let file = tempfile::tempfile_in(&folder).with_context(advice)?;
    let saving = docker::save(id, file.try_clone()?);
    Progress::during(saving, || "reading the image".to_owned()).await.with_context(advice)?;
    parcel(file).context("cannot read what `docker save` has written")
}

/// An item of `manifest.json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Listed {
    config: PathBuf,
    layers: Option<Vec<PathBuf>>,
}

enum Member {
    File { start: u64, size: u64 },
    Link(PathBuf),
}

struct Index {
    file: Arc<File>,
    members: BTreeMap<PathBuf, Member>,
}

fn parcel(file: File) -> Result<(Digest, Parcel)> {
    let index = Index::of(file)?;
    let listed: Vec<Listed> = serde_json::from_slice(&index.json(Path::new("manifest.json"))?)?;
    let Listed { config, layers } = listed.into_iter().next().context("it has no image")?;
    let (config, paths) = (index.json(&config)?, layers.unwrap_or_default());
    let diff_ids = Config::parse(&config)?.rootfs.diff_ids;
    ensure!(paths.len() == diff_ids.len(), "it has {} of {} layers", paths.len(), diff_ids.len());
    let (mut parcel, mut layers) = (Parcel::default(), Vec::new());
    for (path, diff_id) in paths.iter().zip(diff_ids) {
        let (path, start, size) = index.find(path)?;
        let named = path.strip_prefix("blobs/sha256").ok().and_then(Path::to_str);
        let digest = named.and_then(Digest::from_hex).unwrap_or(diff_id);
        layers.push(Descriptor::of_layer(digest, size, &index.bytes(start, size.min(4))?));
        parcel.0.insert(digest, (size, Blob::Member(Arc::clone(&index.file), start)));
    }
    let root = parcel.add(Manifest::new(&config, layers).json());
    parcel.add(config);
    Ok((root, parcel))
}

impl Index {
    fn of(mut file: File) -> Result<Self> {
        file.rewind()?;
        let mut members = BTreeMap::new();
        for entry in Archive::new(&file).entries_with_seek()? {
            let entry = entry?;
            let path = cleaned(&entry.path()?);
            let member = match (entry.header().entry_type(), entry.link_name()?) {
                (EntryType::Symlink, Some(target)) => Member::Link(path.join("..").join(target)),
                (EntryType::Link, Some(target)) => Member::Link(target.into_owned()),
                _ => Member::File { start: entry.raw_file_position(), size: entry.size() },
            };
            members.insert(path, member);
        }
        Ok(Self { file: Arc::new(file), members })
    }

    /// The real path, the offset and the size of a member.
    fn find(&self, path: &Path) -> Result<(PathBuf, u64, u64)> {
        let mut at = cleaned(path);
        for _ in 0..MAX_LINKS {
            match self.members.get(&at) {
                Some(Member::File { start, size }) => return Ok((at, *start, *size)),
                Some(Member::Link(target)) => at = cleaned(target),
                None => break,
            }
        }
        bail!("it lacks {}; pull or build the image again", path.display())
    }

    fn json(&self, path: &Path) -> Result<Vec<u8>> {
        let (_, start, size) = self.find(path)?;
        ensure!(size <= MAX_JSON, "{} has more than {} MiB", path.display(), MAX_JSON >> 20);
        self.bytes(start, size)
    }

    fn bytes(&self, start: u64, size: u64) -> Result<Vec<u8>> {
        let mut bytes = vec![0; size.try_into()?];
        self.file.read_exact_at(&mut bytes, start)?;
        Ok(bytes)
    }
}

fn cleaned(path: &Path) -> PathBuf {
    let mut clean = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => clean.push(name),
            Component::ParentDir => _ = clean.pop(),
            _ => {}
        }
    }
    clean
}

#[cfg(test)]
mod tests {
    use content_store::hash;
    use serde_json::json;
    use tar::{Builder, Header};

    use super::*;

    /// An image whose two layers are the same. The second is a link to the first.
    fn saved(first: &str, layer: &[u8], listed: &str) -> Result<(Digest, Parcel)> {
        let diff_id = hash::of(b"plain");
        let config = json!({"os": "linux", "architecture": "amd64", "rootfs": {"diff_ids": [diff_id, diff_id]}});
        let list = json!([{"Config": "c.json", "Layers": [first, listed]}]);
        let (config, list) = (config.to_string(), list.to_string());
        let mut archive = Builder::new(tempfile::tempfile().unwrap());
        for (path, bytes) in
            [(first, layer), ("c.json", config.as_bytes()), ("manifest.json", list.as_bytes())]
        {
            let mut header = Header::new_gnu();
            header.set_size(bytes.len() as u64);
            archive.append_data(&mut header, path, bytes).unwrap();
        }
        let mut header = Header::new_gnu();
        header.set_entry_type(EntryType::Symlink);
        header.set_size(0);
        archive.append_link(&mut header, "b/layer.tar", format!("../{first}")).unwrap();
        parcel(archive.into_inner().unwrap())
    }

    #[test]
    fn layers_are_found_in_both_layouts_and_through_links() {
        let packed = b"\x1f\x8bpacked";
        let blob = format!("blobs/sha256/{}", hash::of(packed).hex());
        for (path, layer) in [("a/layer.tar", &b"plain"[..]), (&blob, packed)] {
            let (root, parcel) = saved(path, layer, "b/layer.tar").unwrap();
            let (_, Blob::Bytes(json)) = &parcel.0[&root] else { panic!("no manifest") };
            let expected = Descriptor::of_layer(hash::of(layer), layer.len() as u64, layer);
            assert_eq!(Manifest::parse(json).unwrap().layers, [expected.clone(), expected]);
            assert!(matches!(parcel.0[&hash::of(layer)], (_, Blob::Member(_, 512))));
        }
        assert!(saved("a/layer.tar", b"plain", "gone").is_err());
    }
}
