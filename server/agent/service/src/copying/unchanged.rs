//! Finds what a move's first copy has in common with its last, so that the downtime depends on the changes alone.
//!
//! Debian's restic writes every file that it restores. So the largest parts that have not changed stay and are excluded;
//! all else is removed, and restored again.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

use super::mirror::remove;

/// restic compares every file with every exclusion, and they are arguments.
const MAX_KEPT: usize = 500;
const MAX_PATH_BYTES: usize = 1_024;
/// Creating a file costs about as much as writing so many bytes.
const WEIGHT_OF_ENTRY: u64 = 64 << 10;

/// The difference between two snapshots. Paths begin with `/`.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// What has changed, and the folders above.
    touched: BTreeSet<PathBuf>,
    /// What is gone, or has become something else.
    replaced: BTreeSet<PathBuf>,
}

impl Changes {
    /// Takes a line of `restic diff`.
    pub(super) fn note(&mut self, path: &str, modifier: &str) {
        self.touched.extend(Path::new(path).ancestors().map(Path::to_owned));
        self.replaced.extend(modifier.contains(['-', 'T']).then(|| path.into()));
    }
}

/// Empties `root` except for parts that have not changed, and returns those as patterns for restic.
pub(super) fn keep_only(root: &Path, changes: &Changes) -> Result<Vec<String>> {
    let (mut candidates, mut folders) = (Vec::new(), vec![PathBuf::from("/")]);
    let on_disk = |path: &Path| root.join(path.trim_prefix("/"));
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(on_disk(&folder))? {
            let entry = entry?;
            let path = folder.join(entry.file_name());
            if !path.to_str().is_some_and(is_literal) || changes.replaced.contains(&path) {
                continue;
            }
            let is_untouched = !changes.touched.contains(&path);
            if let Some(weight) = is_untouched.then(|| weight(&entry.path())).flatten() {
                candidates.push((weight, path));
            } else if entry.file_type()?.is_dir() {
                folders.push(path);
            }
        }
    }
    candidates.sort_unstable_by(|a, b| b.cmp(a));
    let kept: BTreeSet<_> = candidates.into_iter().take(MAX_KEPT).map(|(_, path)| path).collect();
    let above: BTreeSet<_> =
        kept.iter().flat_map(|it| it.ancestors().skip(1)).chain([Path::new("/")]).collect();
    for folder in &above {
        for entry in fs::read_dir(on_disk(folder))? {
            let path = folder.join(entry?.file_name());
            if !kept.contains(&path) && !above.contains(path.as_path()) {
                remove(&on_disk(&path))?;
            }
        }
    }
    Ok(kept.iter().map(|it| it.display().to_string()).collect())
}

/// Whether a pattern means just this path, and a line of `restic diff` could mean no other.
fn is_literal(path: &str) -> bool {
    path.len() <= MAX_PATH_BYTES
        && !path.contains(['*', '?', '[', '\\', char::REPLACEMENT_CHARACTER])
}

/// `None` if it has a file with several names, since restic links only those that it restores together.
fn weight(path: &Path) -> Option<u64> {
    let weigh = |entry: Result<walkdir::DirEntry, walkdir::Error>| {
        let facts = entry.ok()?.metadata().ok()?;
        (facts.is_dir() || facts.nlink() == 1).then(|| facts.size() + WEIGHT_OF_ENTRY)
    };
    WalkDir::new(path).follow_root_links(false).into_iter().map(weigh).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_has_surely_not_changed_stays() {
        let root = tempfile::tempdir().unwrap();
        let script = "mkdir -p v/calm v/busy v/now-a-file v/linked; cd v; touch calm/a busy/same busy/new now-a-file/a 'st*r' \
                      linked/a linked/b; ln linked/a twin";
        let made =
            std::process::Command::new("sh").args(["-ec", script]).current_dir(&root).status();
        assert!(made.unwrap().success());
        let mut changes = Changes::default();
        changes.note("/v/busy/new", "M");
        changes.note("/v/now-a-file", "T");
        assert_eq!(
            keep_only(root.path(), &changes).unwrap(),
            ["/v/busy/same", "/v/calm", "/v/linked/b"]
        );
        let left = WalkDir::new(root.path().join("v")).sort_by_file_name().into_iter();
        let left: Vec<_> = left.map(|it| it.unwrap().file_name().display().to_string()).collect();
        assert_eq!(left, ["v", "busy", "same", "calm", "a", "linked", "b"]);
    }
}
