//! The folder of a new project: its list for the server, and the upload of what its services mount.
//!
//! **Invariant:** of a file that the compose file does not use, only the name, the size and the digest leave the machine.

use std::collections::BTreeMap;
use std::sync::Arc;

use apps_kit::api::exchange;
use apps_kit::files::tar::{Archive, Member};
use apps_kit::files::{self, Chosen, Progress, blob, is_program, js};
use apps_kit::i18n::files::FileWords;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use console_data::compose::{self, Listed, Upload};
use console_data::escape;
use kit::boot::Lang;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsValue;
use sha2::{Digest as _, Sha256};
use wire::content::{Claim, Lack, PATH};

use crate::i18n::ComposeWords;

/// The most bytes of a file that is sent inside a request.
pub(crate) const MAX_TEXT: usize = 1 << 20;
/// In the order in which Compose prefers them.
const MAIN_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
/// How much is read at a time.
const PIECE: usize = 2 << 20;
/// How often the store may lack the very same bytes before the upload is given up.
const PATIENCE: usize = 5;

type Meter = RwSignal<Option<Progress>>;

#[derive(Debug, Clone)]
pub(crate) struct Folder {
    pub(crate) listed: compose::Folder,
    /// With their paths within it.
    files: Arc<[Chosen]>,
}

/// The name of the project's folder, and its compose file. The paths then start inside that folder.
pub(crate) fn locate(files: &mut [Chosen]) -> Option<(String, Chosen)> {
    let (name, main) = layout(&Vec::from_iter(files.iter().map(|it| it.path.as_str())))?;
    if !name.is_empty() {
        files.iter_mut().for_each(|it| drop(it.path.drain(..=name.len())));
    }
    Some((name, files[main].clone()))
}

/// The one folder that has all these paths, or none, and the index of the compose file at its top.
fn layout(paths: &[&str]) -> Option<(String, usize)> {
    let top = paths.first()?.split_inclusive('/').next().filter(|it| it.ends_with('/'));
    let top = top.filter(|top| paths.iter().all(|it| it.starts_with(top))).unwrap_or_default();
    let main =
        MAIN_FILES.iter().find_map(|name| paths.iter().position(|it| it[top.len()..] == **name))?;
    Some((top.trim_end_matches('/').to_owned(), main))
}

impl Folder {
    /// Reads every file once, for its digest.
    pub(crate) async fn list(
        lang: Lang,
        name: String,
        files: Vec<Chosen>,
        meter: Meter,
    ) -> Result<Self, String> {
        let (mut listed, doing) = (BTreeMap::new(), FileWords::of(lang).reading);
        let (mut done, total) = (0, files.iter().map(|it| it.size).sum());
        for file in &files {
            let (mut hasher, mut entry) =
                (Sha256::new(), Listed { size: file.size, ..Listed::default() });
            for start in (0..file.size).step_by(PIECE) {
                if meter.try_set(Some(Progress { doing, done, total })).is_some() {
                    return Err(String::new());
                }
                let piece = file.read(lang, start..start + PIECE as u64).await?;
                entry.is_program |= start == 0 && is_program(&piece);
                done += piece.len() as u64;
                hasher.update(piece);
            }
            listed.insert(file.path.clone(), Listed { digest: hex(&hasher.finalize()), ..entry });
        }
        Ok(Self { listed: compose::Folder { name, files: listed }, files: files.into() })
    }

    /// The same, with the contents of these files in its list.
    pub(crate) async fn with_contents(
        mut self,
        lang: Lang,
        paths: &[String],
    ) -> Result<Self, String> {
        for file in self.files.iter().filter(|it| paths.contains(&it.path)) {
            let content = BASE64_STANDARD.encode(file.bytes(lang, MAX_TEXT).await?);
            self.listed.files.entry(file.path.clone()).and_modify(|it| it.content = Some(content));
        }
        Ok(self)
    }

    /// Claims each tree, and sends what the store lacks of it. Files that were `typed` may be among that.
    pub(crate) async fn upload(
        &self,
        lang: Lang,
        uploads: &[Upload],
        typed: &BTreeMap<String, String>,
        meter: Meter,
    ) -> Result<(), String> {
        let digest = |it: &Chosen| {
            Some((self.listed.files.get(&it.path)?.digest.clone(), it.blob().clone()))
        };
        let mut blobs = BTreeMap::from_iter(self.files.iter().filter_map(digest));
        let texts = uploads.iter().map(|it| &it.list).chain(typed.values());
        blobs.extend(texts.map(|it| (hex(&Sha256::digest(it)), blob(&[it.into()]))));
        for upload in uploads {
            send(lang, upload, &blobs, meter).await?;
        }
        Ok(())
    }
}

async fn send(
    lang: Lang,
    Upload { root, group, name, .. }: &Upload,
    blobs: &BTreeMap<String, JsValue>,
    meter: Meter,
) -> Result<(), String> {
    let claim =
        serde_json::json!(Claim { group: group.clone(), name: name.clone(), ..Claim::default() })
            .to_string();
    let (mut lacks, mut failure) = (Vec::new(), ComposeWords::of(lang).stalled.to_owned());
    loop {
        let answer =
            exchange("PUT", &format!("{PATH}/{root}"), &claim).await.map_err(|it| it.reason())?;
        // The other answer is the item, once the store has it.
        let Ok(lack) = wire::lean::from_str::<Lack>(&answer) else { return Ok(()) };
        let repeats = lacks.iter().filter(|it| **it == lack).count();
        if repeats == PATIENCE || meter.is_disposed() {
            return Err(failure);
        } else if repeats > 0 {
            js::pause(1_000).await;
        }
        let body = bundle(&lack, blobs);
        let (total, doing) = (js::size(&body, "size"), FileWords::of(lang).uploading);
        let path =
            format!("{PATH}/{root}/blobs?group={}&agent={}", escape(group), escape(&lack.agent));
        let report = |done| meter.try_set(Some(Progress { doing, done, total })).is_none();
        // The next claim finds out what has arrived, or names another agent.
        if let Err(refusal) = files::send(lang, ("POST", &path), &body, report).await {
            failure = refusal.reason();
        }
        lacks.push(lack);
    }
}

/// An archive of the blobs that the store lacks, each from where it has broken off.
fn bundle(lack: &Lack, blobs: &BTreeMap<String, JsValue>) -> JsValue {
    let mut archive = Archive::default();
    for gap in &lack.blobs {
        let digits = gap.digest.rsplit(':').next().unwrap_or_default();
        let rest = blobs.get(digits).map(|it| js::call(it, "slice", &[(gap.offset as f64).into()]));
        if let Some(Ok(rest)) = rest {
            archive.add(
                Member { name: &format!("{digits}.{}", gap.offset), ..Member::default() },
                &rest,
            );
        }
    }
    archive.finish()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|it| format!("{it:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_compose_file_is_at_the_top_of_a_folder_or_among_its_contents() {
        let found = |name: &str, main| Some((name.to_owned(), main));
        assert_eq!(
            layout(&["shop/a/compose.yaml", "shop/docker-compose.yml", "shop/compose.yml"]),
            found("shop", 2)
        );
        assert_eq!(layout(&["a/b", "compose.yaml"]), found("", 1));
        assert_eq!(layout(&["a/compose.yaml", "b/compose.yaml"]), None);
        assert_eq!(layout(&[".env"]), None);
    }
}
