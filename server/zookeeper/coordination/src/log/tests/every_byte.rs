//! Applies every kind of damage at every offset of every file of a small log, and checks how the log is read at
//! startup.
//!
//! The rule: a torn final write that was never acknowledged is dropped. Any other damage causes an error that names the
//! file and offset. Acknowledged data is never lost silently.

use std::fs;
use std::path::PathBuf;

use openraft::LogState;

use super::super::acknowledged::AcknowledgedFile;
use super::super::store::{Opened, read};
use super::super::vote_file::VoteFile;
use super::*;

const SMALL: u64 = 1 << 10;

/// A disk that skips syncs, because nothing here has to survive a power failure.
#[derive(Debug, Clone)]
struct NoSyncDisk;

impl Disk for NoSyncDisk {
    fn fill(&mut self, file: &mut File, bytes: u64) -> io::Result<()> {
        FileDisk::default().fill(file, bytes)
    }

    fn sync(&mut self, _: &File) -> io::Result<()> {
        Ok(())
    }

    fn halt(&mut self, message: &str) {
        panic!("{message}");
    }
}

/// The state recovered at startup.
#[derive(Debug, Clone, PartialEq)]
struct Found {
    entries: Vec<EntryOf<TypeConfig>>,
    state: LogState<TypeConfig>,
    vote: Option<VoteOf<TypeConfig>>,
}

fn start(folder: &Path) -> Result<Found, LogError> {
    let Opened { recovered, vote, .. } = read(&mut NoSyncDisk, folder, CLUSTER, SMALL)?;
    let found = recovered.index.find(1..u64::MAX);
    assert!(found.disk_range.is_empty(), "a log this small is kept in memory");
    Ok(Found { entries: found.in_memory, state: recovered.index.state(), vote })
}

/// Like [`start`], but reads only the vote file and takes the rest of the result from `intact`. Use this function only
/// if the vote file is the only file that has changed.
fn start_reading_only_vote(
    folder: &Path,
    intact: &Found,
    acknowledged: u64,
) -> Result<Found, LogError> {
    let (_, vote) = VoteFile::open(folder, CLUSTER, false, acknowledged)?;
    Ok(Found { vote, ..intact.clone() })
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    /// Truncates the file at the chosen offset.
    Cut,
    /// One bit is flipped.
    Flip,
    /// Zeroes this many bytes.
    Zero(usize),
    /// All bytes from the damaged offset to the end of the file are zeroed, as if they had never been written.
    Tear,
}

const DAMAGE_KINDS: [Damage; 5] =
    [Damage::Cut, Damage::Flip, Damage::Zero(1), Damage::Zero(512), Damage::Tear];

impl Damage {
    fn apply(self, intact: &[u8], at: usize) -> Vec<u8> {
        let mut bytes = intact.to_vec();
        match self {
            Self::Cut => bytes.truncate(at),
            Self::Flip => bytes[at] ^= 1 << (at % 8),
            Self::Zero(count) => {
                let end = bytes.len().min(at + count);
                bytes[at..end].fill(0);
            }
            Self::Tear => bytes[at..].fill(0),
        }
        bytes
    }
}

/// A small test log. `last` is set only if the final write group was not acknowledged.
struct SmallLog {
    folder: tempfile::TempDir,
    intact: Found,
    last: Option<Last>,
}

/// The final write group of a test log.
struct Last {
    file: PathBuf,
    begin: usize,
    /// Offset at which the group's content ends and its padding begins.
    end: usize,
    /// The state that recovery should find if this group is dropped.
    before: Found,
}

fn folder() -> tempfile::TempDir {
    // Use a file system in memory if there is one.
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}

fn used(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

/// The segments in use, newest last. Each is paired with the offset at which its data ends.
fn segments(folder: &Path) -> Vec<(PathBuf, usize)> {
    let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let mut segments: Vec<_> = files
        .filter(|path| path.extension().is_some_and(|extension| extension == "segment"))
        .map(|path| (path.clone(), used(&fs::read(path).unwrap())))
        .filter(|(_, used)| *used > 0)
        .collect();
    segments.sort_unstable();
    segments
}

async fn open_small(folder: &Path) -> LogStore {
    let mut log = LogStore::open(FileDisk::default(), folder, CLUSTER, SMALL, ()).unwrap();
    vote(&mut log, 1).await;
    log
}

/// A log with two votes and three segments. The first segment was purged, and everything was acknowledged.
async fn acknowledged_log() -> SmallLog {
    let folder = folder();
    let mut log = open_small(folder.path()).await;
    for (index, bytes) in (1..).zip([400, 300, 40, 600, 60, 30]) {
        append(&mut log, vec![entry(index, bytes)]).await;
    }
    log.purge(id(1, 3)).await.unwrap();
    vote(&mut log, 2).await;
    append(&mut log, vec![entry(7, 30), entry(8, 30)]).await;
    append(&mut log, vec![entry(9, 500)]).await;
    log.close().await;
    let intact = start(folder.path()).unwrap();
    assert_eq!(intact.entries.len(), 6);
    SmallLog { folder, intact, last: None }
}

/// Builds a log with entries of the given sizes. The last entry is in a write group of its own, and that group is not
/// recorded as acknowledged.
async fn torn_log(sizes: &[usize]) -> SmallLog {
    let folder = folder();
    let path = folder.path().join("acknowledged");
    let mut log = open_small(folder.path()).await;
    let mut acknowledged = Vec::new();
    for (index, bytes) in (1..).zip(sizes) {
        acknowledged = fs::read(&path).unwrap();
        append(&mut log, vec![entry(index, *bytes)]).await;
    }
    log.close().await;
    fs::write(path, acknowledged).unwrap();
    let intact = start(folder.path()).unwrap();
    assert_eq!(intact.entries.len(), sizes.len());
    let (file, end) = segments(folder.path()).pop().unwrap();
    // The last group begins at the last valid header.
    let bytes = fs::read(&file).unwrap();
    let begin = (0..end)
        .step_by(8)
        .rev()
        .find(|begin| {
            let (cluster, segment) = (CLUSTER, segment_number(&file));
            let seed = super::super::format::Seed { cluster, segment };
            super::super::format::header(seed, &bytes[*begin..]).is_some()
        })
        .unwrap();
    fs::write(&file, Damage::Tear.apply(&bytes, begin)).unwrap();
    let before = start(folder.path()).unwrap();
    assert_eq!(before.entries, intact.entries[..sizes.len() - 1]);
    fs::write(&file, bytes).unwrap();
    SmallLog { folder, intact, last: Some(Last { file, begin, end, before }) }
}

/// The first byte that differs; `None` if all are equal.
fn first_change(intact: &[u8], damaged: &[u8]) -> Option<usize> {
    let differs = intact.iter().zip(damaged).position(|(one, other)| one != other);
    differs.or((damaged.len() < intact.len()).then_some(damaged.len()))
}

fn segment_number(path: &Path) -> u64 {
    path.file_stem().unwrap().to_str().unwrap().parse().unwrap()
}

impl SmallLog {
    /// Applies every kind of damage to every file at every offset. Returns the number of cases in which recovery
    /// failed, and the number in which recovery dropped the last write group.
    fn damage_every_byte(&self) -> (usize, usize) {
        let (mut refused, mut dropped) = (0, 0);
        let files: Vec<_> = fs::read_dir(self.folder.path()).unwrap().collect();
        let (_, watermark) = AcknowledgedFile::open(self.folder.path(), CLUSTER).unwrap();
        let votes = watermark.unwrap().vote;
        for file in files {
            let path = file.unwrap().path();
            let start = |folder: &Path| match path.ends_with("vote") {
                true => start_reading_only_vote(folder, &self.intact, votes),
                false => start(folder),
            };
            let intact = fs::read(&path).unwrap();
            for (at, damage) in
                (0..intact.len()).flat_map(|at| DAMAGE_KINDS.map(|damage| (at, damage)))
            {
                let bytes = damage.apply(&intact, at);
                let Some(changed) = first_change(&intact, &bytes) else { continue };
                fs::write(&path, &bytes).unwrap();
                let case = || format!("{damage:?} at byte {at} of `{}`", path.display());
                match start(self.folder.path()) {
                    Ok(found) if found == self.intact => {}
                    Ok(found) => {
                        let last = self.last.as_ref().unwrap_or_else(|| panic!("{}", case()));
                        assert_eq!(found, last.before, "{}", case());
                        assert!(last.may_be_dropped(&path, &intact, &bytes, damage), "{}", case());
                        dropped += 1;
                    }
                    Err(LogError::Damaged { path: named, offset, .. }) => {
                        // Compare only the folders of the two paths. If data is missing from one file, the error may
                        // name the next file instead.
                        assert_eq!(named.parent(), path.parent(), "{}", case());
                        assert!(named != path || offset <= changed as u64, "{}: {offset}", case());
                        let must_start = self.last.as_ref().is_some_and(|last| {
                            damage == Damage::Tear
                                && last.may_be_dropped(&path, &intact, &bytes, damage)
                        });
                        assert!(!must_start, "{}: a torn tail was refused", case());
                        refused += 1;
                    }
                    Err(other) => panic!("{}: {other}", case()),
                }
            }
            fs::write(&path, &intact).unwrap();
        }
        (refused, dropped)
    }
}

impl Last {
    /// Whether recovery may drop this group of writes. Dropping is allowed only if the damage is confined to this group
    /// and looks like a torn write.
    fn may_be_dropped(&self, path: &Path, intact: &[u8], damaged: &[u8], damage: Damage) -> bool {
        let is_confined = path == self.file
            && intact.len() == damaged.len()
            && intact[..self.begin] == damaged[..self.begin];
        let is_hit = intact[self.begin..self.end] != damaged[self.begin..self.end];
        is_confined && is_hit && damage != Damage::Flip
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_acknowledged_log_is_recovered_in_full_or_refused() {
    let log = acknowledged_log().await;
    let (refused, dropped) = log.damage_every_byte();
    assert!(refused > 5_000, "{refused}");
    assert_eq!(dropped, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_unacknowledged_last_group_is_dropped_and_only_if_torn() {
    let log = torn_log(&[40, 100, 600]).await;
    let (refused, dropped) = log.damage_every_byte();
    assert!(refused > 2_000 && dropped > 600, "{refused}, {dropped}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_torn_group_at_the_start_of_a_segment_is_dropped_too() {
    let log = torn_log(&[400, 300, 300]).await;
    let last = log.last.as_ref().unwrap();
    assert!(last.begin == 0 && segment_number(&last.file) == 2);
    let (refused, dropped) = log.damage_every_byte();
    assert!(refused > 2_000 && dropped > 200, "{refused}, {dropped}");
}
