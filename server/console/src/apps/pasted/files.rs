//! The files that came with a pasted text. Of a folder, the browser sends a list, and only the contents that are asked for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use compose::{CLUTTER, Disk, Mount, Project, Summary};
use console_data::compose::{Folder, Listed, Upload};
use console_data::escape;
use content_store::hash;
use content_store::tree::Tree;
use model::content::{Digest, Permissions};

/// The most bytes that are asked for at one path. They come back inside a request.
const MAX_READ: u64 = 1 << 20;
/// Compose lays the first of these over the main file.
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];
/// Browsers tell neither modes nor owners.
const READABLE: Permissions = Permissions { mode: 0o755, uid: 0, gid: 0 };
/// Whoever the container runs as can write to a folder that the user has not made.
const OPEN: Permissions = Permissions { mode: 0o777, ..READABLE };

#[derive(Debug, Default)]
pub(crate) struct UserFiles {
    files: BTreeMap<String, File>,
    asked: Mutex<Asked>,
}

#[derive(Debug)]
struct File {
    size: u64,
    digest: Digest,
    is_program: bool,
    /// Whether it was given as text, and not as a file of the folder.
    is_typed: bool,
    content: Option<Vec<u8>>,
}

/// What the translation has wanted so far.
#[derive(Debug, Default)]
struct Asked {
    unread: BTreeSet<String>,
    /// The path and the list of each tree, by its root.
    lists: BTreeMap<Digest, (String, String)>,
}

impl UserFiles {
    /// What has been `typed` takes the place of the folder's file with that path.
    pub(in crate::apps) fn new(
        typed: BTreeMap<String, String>,
        folder: Folder,
    ) -> Result<Self, String> {
        let mut files = BTreeMap::new();
        for (path, Listed { size, digest, is_program, content }) in folder.files {
            let digest = Digest::from_hex(&digest)
                .ok_or_else(|| format!("the `digest` of {path} must be 64 hexadecimal digits"))?;
            let content = content.map(|it| BASE64_STANDARD.decode(it)).transpose();
            let content = content.map_err(|_| format!("the `content` of {path} must be Base64"))?;
            files.insert(path, File { size, digest, is_program, is_typed: false, content });
        }
        for (path, text) in typed {
            let (size, digest) = (text.len() as u64, hash::of(text.as_bytes()));
            let is_program = text.starts_with("#!");
            files.insert(
                path,
                File { size, digest, is_program, is_typed: true, content: Some(text.into()) },
            );
        }
        Ok(Self { files, asked: Mutex::default() })
    }

    pub(in crate::apps) fn has(&self, path: &str) -> bool {
        self.files.contains_key(path)
    }

    /// The name and the text of the file that overrides the main one.
    pub(super) fn overrides(&self) -> Option<(String, String)> {
        let (name, file) = OVERRIDES.iter().find_map(|it| self.files.get_key_value(*it))?;
        Some((name.clone(), apps_kit::files::decoded(&self.content(name, file))?))
    }

    /// All that have been sent, and are text.
    pub(super) fn texts(&self) -> BTreeMap<String, String> {
        let text = |it: &File| apps_kit::files::decoded(it.content.as_ref()?);
        self.files.iter().filter_map(|(path, it)| Some((path.clone(), text(it)?))).collect()
    }

    pub(in crate::apps) fn unread(&self) -> Vec<String> {
        self.asked().unread.iter().cloned().collect()
    }

    /// The trees that the members mount, each once.
    pub(in crate::apps) fn uploads(&self, project: &Project) -> Vec<Upload> {
        let (asked, mut all) = (self.asked(), Vec::<Upload>::new());
        for member in &project.members {
            // An app in no group claims for itself.
            let group = if project.group.is_root() { &member.id } else { &project.group };
            for (Mount { name, tree, .. }, _) in Mount::all(&member.definition) {
                let Some((root, (path, list))) = tree.and_then(|it| asked.lists.get_key_value(&it))
                else {
                    continue;
                };
                let (root, group) = (root.to_string(), group.to_string());
                if !all.iter().any(|it| it.root == root && it.group == group) {
                    let (name, list, texts) = (name.to_owned(), list.clone(), self.typed_at(path));
                    all.push(Upload { root, group, name, list, texts });
                }
            }
        }
        all
    }

    /// The texts that were typed for `path` or below it, by the digits of their digests.
    fn typed_at(&self, path: &str) -> BTreeMap<String, String> {
        let all =
            self.files.get(path).into_iter().chain(self.below(path).into_iter().map(|it| it.2));
        let text =
            |it: &File| Some((it.digest.hex(), String::from_utf8(it.content.clone()?).ok()?));
        all.filter(|it| it.is_typed).filter_map(text).collect()
    }

    fn asked(&self) -> MutexGuard<'_, Asked> {
        self.asked.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// An unread file counts as empty, so that the translation goes on and finds the others.
    fn content(&self, path: &str, file: &File) -> Vec<u8> {
        if file.content.is_none() && file.size > 0 {
            self.asked().unread.insert(path.to_owned());
        }
        file.content.clone().unwrap_or_default()
    }

    /// The files in a folder: their paths within it, their whole paths, and what is known of them.
    fn below(&self, folder: &str) -> Vec<(&str, &str, &File)> {
        let prefix = if matches!(folder, "" | ".") { String::new() } else { format!("{folder}/") };
        let all = self.files.range(prefix.clone()..);
        all.map_while(|(path, it)| Some((path.strip_prefix(&prefix)?, path.as_str(), it))).collect()
    }

    /// The list of what is at `path`; `None` if that is nothing.
    fn list(&self, path: &str) -> Option<String> {
        let line = |name: &str, it: &File| {
            let mode = if it.is_program { 755 } else { 644 };
            format!("f {mode} 0 0 {} {} {}\n", escape(name), it.size, it.digest.hex())
        };
        let mut list = "ekiden-files 1\n".to_owned();
        if let Some(file) = self.files.get(path) {
            return Some(list + &line(".", file));
        }
        let files = self.below(path);
        // A database refuses a folder that is not empty, even if a `.gitkeep` is all that it has.
        files.iter().find(|(name, ..)| !CLUTTER.contains(name))?;
        let folders =
            files.iter().flat_map(|(it, ..)| it.match_indices('/').map(|(at, _)| &it[..at]));
        for folder in BTreeSet::from_iter(folders.chain(["."])) {
            list += &format!("d 755 0 0 {}\n", escape(folder));
        }
        list.extend(files.iter().map(|(name, _, it)| line(name, it)));
        Some(list)
    }
}

impl Disk for UserFiles {
    fn read(&self, path: &str) -> Result<Option<Vec<u8>>, String> {
        let Some(file @ File { size, content, .. }) = self.files.get(path) else { return Ok(None) };
        if content.is_none() && *size > MAX_READ {
            return Err(format!(
                "it has {size} bytes, and the console reads at most {MAX_READ}; use `ekiden deploy`"
            ));
        }
        Ok(Some(self.content(path, file)))
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> Result<Summary, String> {
        self.summary(path, top, &[])
    }

    fn tree_around(&self, path: &str, inner: &[String]) -> Result<Summary, String> {
        self.summary(path, None, inner)
    }
}

impl UserFiles {
    fn summary(
        &self,
        path: &str,
        top: Option<Permissions>,
        inner: &[String],
    ) -> Result<Summary, String> {
        let found = self.list(path).map(|it| Tree::parse(it.as_bytes())).transpose();
        let tree = found.map_err(|it| it.to_string())?.unwrap_or_else(|| Tree::empty(OPEN));
        let own = tree.entries().values().next().map_or(READABLE, |it| it.permissions);
        let permissions = top.unwrap_or(own);
        let tree = tree.with_top(permissions).with_folders(inner, OPEN);
        let (list, exists) = (tree.list(), self.has(path) || !self.below(path).is_empty());
        let digest = hash::of(&list);
        self.asked().lists.insert(digest, (path.to_owned(), String::from_utf8_lossy_owned(list)));
        Ok(Summary { digest, exists, is_file: tree.is_file(), bytes: tree.bytes(), permissions })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(paths: &[&str]) -> UserFiles {
        let listed = Listed { size: 1, digest: hash::of(b"x").hex(), ..Listed::default() };
        let files = paths.iter().map(|it| ((*it).to_owned(), listed.clone())).collect();
        UserFiles::new(BTreeMap::new(), Folder { name: "shop".to_owned(), files }).unwrap()
    }

    #[test]
    fn a_listed_folder_is_the_tree_that_the_command_line_would_find() {
        let top = tempfile::tempdir().unwrap();
        let script =
            r#"umask 022; mkdir -p site/图; printf x | tee site/index.html > "site/图/a b%""#;
        let shell =
            std::process::Command::new("sh").args(["-ec", script]).current_dir(&top).status();
        assert!(shell.unwrap().success());
        let scanned = Tree::scan(&top.path().join("site")).unwrap();
        let files = folder(&["site/index.html", "site/图/a b%", "site.txt"]);
        let summary = files.tree("site", None).unwrap();
        let listed = Tree::parse(files.asked().lists[&summary.digest].1.as_bytes()).unwrap();
        let outline = |tree: &Tree| {
            let all = tree.entries().iter();
            Vec::from_iter(
                all.map(|(path, it)| (path.clone(), it.kind.clone(), it.permissions.mode)),
            )
        };
        assert_eq!(outline(&listed), outline(&scanned));
        assert_eq!(files.unread(), [""; 0], "a tree needs no content");
    }

    #[test]
    fn only_what_is_read_is_asked_for_and_no_path_leaves_its_tree() {
        let files = folder(&[".env", "large", "data/.gitkeep", "a/../b"]);
        assert!(files.read(".env").unwrap().is_some());
        assert_eq!(files.read("gone"), Ok(None));
        assert_eq!(files.unread(), [".env"]);
        let data = files.tree("data", None).unwrap();
        assert_eq!((data.exists, data.bytes, data.permissions), (true, 0, OPEN));
        assert!(files.tree("a", None).unwrap_err().contains("within its tree"));
    }
}
