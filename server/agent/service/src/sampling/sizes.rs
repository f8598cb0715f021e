//! The sizes of sandboxes and volumes, counted a few files at a time.
//!
//! A round costs the same however many files there are. A sandbox with many takes several rounds, in which its last
//! complete count is reported, and does not hold up the others.

use std::collections::BTreeMap;

use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

/// How many files are looked at in one round, in all sandboxes together.
const FILES_PER_ROUND: usize = 4_000;
/// The smallest share of a sandbox.
const MIN_FILES: usize = 8;
/// The most folders that one unfinished count keeps open.
const OPEN_FOLDERS: usize = 2;
/// The unit of `st_blocks`.
const BLOCK: u64 = 512;

#[derive(Default)]
pub(super) struct Sizes(BTreeMap<String, Count>);

#[derive(Default)]
struct Count {
    complete: Option<u64>,
    /// The rest of the sandbox, and the bytes up to there.
    under_way: Option<(walkdir::IntoIter, u64)>,
}

impl Sizes {
    /// Counts on in these sandboxes, and forgets all others.
    pub(super) fn advance<'a>(&mut self, sandboxes: impl Iterator<Item = &'a str>) {
        let counts =
            sandboxes.map(|path| (path.to_owned(), self.0.remove(path).unwrap_or_default()));
        self.0 = counts.collect();
        let share = (FILES_PER_ROUND / self.0.len().max(1)).max(MIN_FILES);
        let unused: usize = self.0.iter_mut().map(|(sandbox, it)| it.advance(sandbox, share)).sum();
        let large = Vec::from_iter(self.0.iter_mut().filter(|(_, it)| it.under_way.is_some()));
        let share = unused / large.len().max(1);
        for (sandbox, count) in large {
            count.advance(sandbox, share);
        }
    }

    /// The bytes that a sandbox takes on the disk.
    pub(super) fn of(&self, sandbox: &str) -> Option<u64> {
        self.0.get(sandbox)?.complete
    }
}

/// The bytes that `folder` takes now, however long it takes to count them.
pub(crate) fn count_at_once(folder: &str) -> u64 {
    let mut count = Count::default();
    count.advance(folder, usize::MAX);
    count.complete.unwrap_or(0)
}

impl Count {
    /// Returns how many of `files` it has not needed.
    fn advance(&mut self, sandbox: &str, files: usize) -> usize {
        let walk = || WalkDir::new(sandbox).same_file_system(true).max_open(OPEN_FOLDERS);
        let (rest, bytes) = self.under_way.get_or_insert_with(|| (walk().into_iter(), 0));
        for done in 0..files {
            let Some(entry) = rest.next() else {
                self.complete = self.under_way.take().map(|(_, bytes)| bytes);
                return files - done;
            };
            // The task may remove a file at any time.
            *bytes += entry.and_then(|it| it.metadata()).map_or(0, |it| it.blocks() * BLOCK);
        }
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sandbox_with_many_files_takes_rounds_and_holds_up_no_other() {
        let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [many, few] = folders.each_ref().map(|it| it.path().to_str().unwrap());
        for number in 0..FILES_PER_ROUND * 3 / 2 {
            std::fs::write(format!("{many}/{number}"), "").unwrap();
        }
        std::fs::write(format!("{many}/data"), vec![7; 2 << 20]).unwrap();
        std::fs::write(format!("{few}/data"), vec![7; 1 << 20]).unwrap();
        std::os::unix::fs::symlink(many, format!("{few}/link")).unwrap();
        let mut sizes = Sizes::default();
        let mut mebibytes = || {
            sizes.advance([many, few].into_iter());
            [many, few].map(|it| Some(sizes.of(it)? >> 20))
        };
        assert_eq!(mebibytes(), [None, Some(1)]);
        assert_eq!(mebibytes(), [Some(2), Some(1)]);
        assert_eq!(mebibytes(), [Some(2), Some(1)]);
    }
}
