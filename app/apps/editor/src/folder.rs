//! The folder of a new project: its list for the server, and the files that may have to be uploaded.
//!
//! **Invariant:** of a file that the compose file does not use, only the name, the size and the digest leave the machine.

use std::collections::BTreeMap;
use std::sync::Arc;

use apps_kit::files::store::Meter;
use apps_kit::files::{Chosen, Progress, is_program};
use apps_kit::i18n::files::FileWords;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use console_data::compose::{self, Listed};
use kit::boot::Lang;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsValue;
use sha2::{Digest as _, Sha256};

/// The most bytes of a file that is sent inside a request.
pub(crate) const MAX_TEXT: usize = 1 << 20;
/// In the order in which Compose prefers them.
const MAIN_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
/// How much is read at a time.
const PIECE: usize = 2 << 20;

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

    /// Its files, by the digits of their SHA-256.
    pub(crate) fn blobs(&self) -> BTreeMap<String, JsValue> {
        let digest = |it: &Chosen| {
            Some((self.listed.files.get(&it.path)?.digest.clone(), it.blob().clone()))
        };
        self.files.iter().filter_map(digest).collect()
    }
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
