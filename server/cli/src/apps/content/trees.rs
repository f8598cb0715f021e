//! The user's files and folders as trees. Each is read once.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use compose::{CLUTTER, Summary, folder_name};
use content_store::hash;
use content_store::tree::Tree;
use model::PathId;
use model::content::{Digest, Permissions};

/// Whoever the container runs as can write to a folder that the user has not made.
const OPEN: Permissions = Permissions { mode: 0o777, uid: 0, gid: 0 };

#[derive(Debug)]
pub(in crate::apps) struct Trees {
    /// Where relative paths start.
    pub(in crate::apps) folder: PathBuf,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    by_path: BTreeMap<PathBuf, Summary>,
    by_root: BTreeMap<Digest, Arc<Scanned>>,
    /// Each path as the user has written it, by the name that its folder has in the cluster.
    written: BTreeMap<String, String>,
}

/// A tree, and where its files are.
#[derive(Debug)]
pub(super) struct Scanned {
    top: PathBuf,
    pub(super) tree: Tree,
}

impl Trees {
    pub(in crate::apps) fn new(folder: PathBuf) -> Self {
        Self { folder, known: Mutex::default() }
    }

    /// Where a path of the user leads.
    pub(in crate::apps) fn locate(&self, path: &str) -> PathBuf {
        let at_home = Path::new(path).strip_prefix("~").ok().zip(std::env::home_dir());
        at_home.map_or_else(|| self.folder.join(path), |(rest, home)| home.join(rest))
    }

    /// Reads a file or a folder, and perhaps gives its top other permissions.
    pub(in crate::apps) fn scan(
        &self,
        path: &str,
        top: Option<Permissions>,
    ) -> io::Result<Summary> {
        let mut known = self.known();
        known.written.insert(folder_name(path), path.to_owned());
        let path = self.locate(path);
        let own = if let Some(own) = known.by_path.get(&path) {
            *own
        } else {
            let exists = path.try_exists()?;
            let tree = if exists { without_clutter(Tree::scan(&path)?) } else { Tree::empty(OPEN) };
            let own = Summary { exists, ..known.add(&path, tree) };
            *known.by_path.entry(path.clone()).or_insert(own)
        };
        let Some(top) = top else { return Ok(own) };
        let tree = known.by_root[&own.digest].tree.clone().with_top(top);
        Ok(Summary { exists: own.exists, ..known.add(&path, tree) })
    }

    /// Reads a folder, and adds the mount points at `inner` that it lacks.
    pub(in crate::apps) fn scan_around(&self, path: &str, inner: &[String]) -> io::Result<Summary> {
        let own = self.scan(path, None)?;
        let mut known = self.known();
        let tree = known.by_root[&own.digest].tree.clone().with_folders(inner, OPEN);
        Ok(known.add(&self.locate(path), tree))
    }

    /// What the user calls the writable folder that `id` mounts under this name.
    pub(super) fn path_of(&self, id: &PathId, name: &str) -> String {
        let known = self.known();
        let path = folder_names(id, name).find_map(|it| known.written.get(it));
        path.map_or(name, String::as_str).to_owned()
    }

    pub(super) fn get(&self, root: Digest) -> Option<Arc<Scanned>> {
        self.known().by_root.get(&root).cloned()
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Known {
    fn add(&mut self, top: &Path, tree: Tree) -> Summary {
        let (digest, permissions) = (hash::of(&tree.list()), top_of(&tree));
        let (is_file, bytes) = (tree.is_file(), tree.bytes());
        self.by_root.insert(digest, Arc::new(Scanned { top: top.to_owned(), tree }));
        Summary { digest, exists: true, is_file, bytes, permissions }
    }
}

impl Scanned {
    /// Where one of its files is.
    pub(super) fn locate(&self, path: &Path) -> PathBuf {
        // Joining the empty path would add a slash, which no file can have.
        if self.tree.is_file() { self.top.clone() } else { self.top.join(path) }
    }

    pub(super) fn read(&self, path: &Path, size: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        File::open(self.locate(path))?.take(size).read_to_end(&mut bytes).map(|_| bytes)
    }
}

/// What [`folder_name`] may have given for a mount of `id`. An app that is deployed alone puts its own name in front.
pub(super) fn folder_names<'a>(id: &PathId, name: &'a str) -> impl Iterator<Item = &'a str> {
    let without_app = id.name().and_then(|app| name.strip_prefix(app)?.strip_prefix('.'));
    [name].into_iter().chain(without_app)
}

fn top_of(tree: &Tree) -> Permissions {
    tree.entries().get(Path::new("")).map_or(OPEN, |it| it.permissions)
}

/// A database refuses a folder that is not empty, even if a `.gitkeep` is all that it has.
fn without_clutter(tree: Tree) -> Tree {
    let mut below = tree.entries().keys().skip(1);
    let is_clutter = !tree.is_file() && below.all(|path| CLUTTER.iter().any(|it| path == *it));
    if is_clutter { Tree::empty(top_of(&tree)) } else { tree }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_path_is_read_once_and_a_missing_one_is_an_open_folder() {
        let top = tempfile::tempdir().unwrap();
        let trees = Trees::new(top.path().into());
        fs::create_dir(top.path().join("data")).unwrap();
        ["a", "data/.gitkeep"].iter().for_each(|it| fs::write(top.path().join(it), "x").unwrap());
        let first = trees.scan("a", None).unwrap();
        fs::write(top.path().join("a"), "other").unwrap();
        assert_eq!((trees.scan("./a", None).unwrap(), first.is_file), (first, true));
        let opened = trees.scan("a", Some(OPEN)).unwrap();
        assert!(opened.digest != first.digest && trees.get(opened.digest).is_some());
        let gone = trees.scan("gone", None).unwrap();
        assert_eq!((gone.exists, gone.permissions), (false, OPEN));
        assert_eq!(trees.scan("data", None).unwrap().bytes, 0);
        let around = trees.scan_around(".", &["a".to_owned(), "x/y".to_owned()]).unwrap();
        let around = trees.get(around.digest).unwrap();
        assert!(
            around.tree.entries().contains_key(Path::new("x/y"))
                && around.tree.files().count() == 2
        );
        let web = PathId::parse("/shop/web").unwrap();
        assert_eq!(
            ["folder.data", "web.folder.data"].map(|it| trees.path_of(&web, it)),
            ["data"; 2]
        );
    }
}
