//! Assets that are read from folders for every request, so that a changed style shows without a build.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::{env, fs};

use app::Bundle;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use kit::boot::ConsoleKind;

use super::{Manifest, addresses, content_type};

/// The folders, of which the first that has a file wins.
#[derive(Debug)]
pub(super) struct Folders(Vec<PathBuf>);

impl Folders {
    /// Reads a search path; `None` if it names no folder. Only absolute paths count, because an empty or relative one
    /// would publish the working directory.
    pub(super) fn of(search_path: &OsStr) -> Option<Self> {
        let folders: Vec<_> = env::split_paths(search_path).filter(|it| it.is_absolute()).collect();
        (!folders.is_empty()).then_some(Self(folders))
    }

    /// The style sheet is the source, whose imports the browser follows.
    pub(super) fn bundle(&self, kind: ConsoleKind) -> Bundle {
        let manifest: Option<Manifest> =
            self.read("manifest.json").and_then(|text| serde_json::from_slice(&text).ok());
        addresses(kind, "main.css".to_owned(), |plain| manifest.as_ref()?.files.get(plain).cloned())
    }

    pub(super) fn answer(&self, name: &str) -> Response {
        match self.read(name) {
            Some(body) => ([(CONTENT_TYPE, content_type(name)), (CACHE_CONTROL, "no-store")], body)
                .into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        }
    }

    fn read(&self, name: &str) -> Option<Vec<u8>> {
        let is_plain = !name.starts_with('.') && !name.contains('/');
        self.0.iter().filter(|_| is_plain).find_map(|folder| fs::read(folder.join(name)).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_or_relative_path_does_not_publish_the_working_directory() {
        for text in ["", ":", " ", "."] {
            assert!(Folders::of(text.as_ref()).is_none(), "{text:?}");
        }
        assert_eq!(Folders::of("/style:".as_ref()).unwrap().0, [PathBuf::from("/style")]);
    }

    #[test]
    fn a_changed_file_is_served_at_once_and_no_file_outside_the_folders() {
        let root = tempfile::tempdir().unwrap();
        let folders = Folders(["style", "bundle"].map(|name| root.path().join(name)).into());
        folders.0.iter().for_each(|folder| fs::create_dir(folder).unwrap());
        let write = |path: &str, text: &str| fs::write(root.path().join(path), text).unwrap();
        for style in ["a {}", "b {}"] {
            write("style/main.css", style);
            assert_eq!(folders.read("main.css").unwrap(), style.as_bytes());
        }
        assert_eq!(folders.answer("main.css").headers()[CACHE_CONTROL], "no-store");
        write(
            "bundle/manifest.json",
            r#"{"files": {"cluster_console.js": "a.js", "cluster_console_bg.wasm": "b.wasm"}}"#,
        );
        assert_eq!(
            folders.bundle(ConsoleKind::Cluster).program,
            Some(("/ui/assets/a.js".into(), "/ui/assets/b.wasm".into()))
        );
        write("secret", "");
        for name in ["../secret", &root.path().join("secret").display().to_string()] {
            assert_eq!(folders.answer(name).status(), StatusCode::NOT_FOUND, "{name}");
        }
    }
}
