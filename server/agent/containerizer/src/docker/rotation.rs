//! An output file in a sandbox. If its size is limited, it is rotated: `stdout`, `stdout.1`, `stdout.2` …
//!
//! A file's offset is the position of its first byte in the container's whole output, so the current position is the
//! offset plus the file's length. Offsets are stored in `stdout.logrotate.state` (the name that Mesos uses). Each line
//! there holds the inode and the offset of one file. A new file is recorded before it replaces `stdout`, so the offset
//! of `stdout` is known even if a rotation was interrupted. A file that is not recorded has offset 0.
//!
//! The task can replace any of these files, for example with a symlink; [`executor::sandbox`] describes how they are
//! opened safely.

mod kept;

use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::sync::RwLock;

use executor::sandbox;
use tokio::fs::{self, File};
use tokio::io::AsyncWriteExt;

pub use self::kept::KeptOutput;

/// Held while the files of a stream change their names, so that a reader opens them all before or all after.
static RENAMING: RwLock<()> = RwLock::new(());

/// How large an output file may grow, and how many older files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutputLimit {
    /// Maximum file size in bytes.
    pub max_bytes: u64,
    /// Number of older files to keep.
    pub kept: u32,
}

impl OutputLimit {
    /// The length up to which a line is never split across files. A line may arrive in pieces, and what has been written
    /// cannot move, since readers follow the file. So a line whose end is still to come needs this much room to begin.
    fn whole_line_bytes(self) -> u64 {
        (self.max_bytes / 8).min(64 << 10)
    }
}

/// An output file while it is being written.
#[derive(Debug)]
pub(super) struct OutputFile {
    path: PathBuf,
    file: File,
    /// Position of this file's first byte in the container's whole output stream.
    base: u64,
    length: u64,
    /// Whether the bytes written last left a line unfinished.
    is_within_line: bool,
    limit: Option<OutputLimit>,
}

impl OutputFile {
    /// Opens the file for appending, creates it if necessary, and finishes any interrupted rotation.
    pub(super) async fn open(path: PathBuf, limit: Option<OutputLimit>) -> std::io::Result<Self> {
        let (state, next) = (with_suffix(&path, "logrotate.state"), with_suffix(&path, "next"));
        let known = read_state(&state).await;
        let is_missing = fs::symlink_metadata(&path)
            .await
            .is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
        if is_missing
            && let Ok(metadata) = fs::symlink_metadata(&next).await
            && base_of(&known, &metadata).is_some()
        {
            fs::rename(&next, &path).await?;
        }
        let file = append(&path).await?;
        let metadata = file.metadata().await?;
        let base = base_of(&known, &metadata).unwrap_or(0);
        Ok(Self { path, file, base, length: metadata.len(), is_within_line: false, limit })
    }

    /// How many bytes of the stream have been written.
    pub(super) fn position(&self) -> u64 {
        self.base.saturating_add(self.length)
    }

    pub(super) fn is_rotated(&self) -> bool {
        self.base > 0
    }

    /// Runs `work` on a blocking thread. `work` receives its own handle to the file, positioned at the start.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(std::fs::File) -> std::io::Result<T> + Send + 'static,
    ) -> std::io::Result<T> {
        // This reopens the same file, even if another file has since taken its name.
        let path = format!("/proc/self/fd/{}", self.file.as_raw_fd());
        let opened = File::open(path).await?.into_std().await;
        blocking(move || work(opened)).await
    }

    /// Writes the next bytes of the stream. Starts a new file when the size limit is reached, at a line boundary if
    /// possible.
    pub(super) async fn write(&mut self, mut bytes: &[u8]) -> std::io::Result<()> {
        while let Some(limit) = self.limit {
            let free_bytes = usize::try_from(limit.max_bytes.max(1).saturating_sub(self.length))
                .unwrap_or(usize::MAX);
            if bytes.len() <= free_bytes {
                break;
            }
            let (head, tail) = bytes.split_at(free_bytes);
            match head.iter().rposition(|byte| *byte == b'\n') {
                Some(newline) => {
                    let (head, tail) = bytes.split_at(newline + 1);
                    self.append(head).await?;
                    bytes = tail;
                }
                // A line that does not fit into an empty file is split.
                None if self.length == 0 => {
                    self.append(head).await?;
                    bytes = tail;
                }
                None => {}
            }
            self.rotate(limit.kept).await?;
        }
        let finished = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let (lines, unfinished) = bytes.split_at(finished);
        if let Some(limit) = self.limit
            && !unfinished.is_empty()
            && (finished > 0 || !self.is_within_line)
            && self.length + finished as u64 + limit.whole_line_bytes() > limit.max_bytes
        {
            self.append(lines).await?;
            self.rotate(limit.kept).await?;
            bytes = unfinished;
        }
        self.append(bytes).await
    }

    async fn append(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        self.file.write_all(bytes).await?;
        self.file.flush().await?;
        self.length += bytes.len() as u64;
        self.is_within_line = !bytes.ends_with(b"\n");
        Ok(())
    }

    async fn rotate(&mut self, kept: u32) -> std::io::Result<()> {
        let next_path = with_suffix(&self.path, "next");
        ignore_missing(fs::remove_file(&next_path).await)?;
        let next = append(&next_path).await?;
        self.write_state(&next).await?;
        let path = self.path.clone();
        blocking(move || shift(&path, &next_path, kept)).await?;
        self.base = self.position();
        self.length = 0;
        self.file = next;
        Ok(())
    }

    async fn write_state(&self, next: &File) -> std::io::Result<()> {
        let (state, new) =
            (with_suffix(&self.path, "logrotate.state"), with_suffix(&self.path, "logrotate.tmp"));
        let (current, next) = (inode(&self.file.metadata().await?), inode(&next.metadata().await?));
        let text = format!("{current} {}\n{next} {}\n", self.base, self.position());
        ignore_missing(fs::remove_file(&new).await)?;
        let mut file = append(&new).await?;
        file.write_all(text.as_bytes()).await?;
        file.flush().await?;
        fs::rename(&new, &state).await
    }
}

/// Makes each file one older, and `next` the newest.
fn shift(path: &Path, next: &Path, kept: u32) -> std::io::Result<()> {
    let _renaming = RENAMING.write();
    let older = |number: u32| with_suffix(path, &number.to_string());
    for number in (1..kept).rev() {
        ignore_missing(std::fs::rename(older(number), older(number + 1)))?;
    }
    if kept > 0 {
        std::fs::rename(path, older(1))?;
    }
    std::fs::rename(next, path)
}

/// Maximum number of bytes read from the state file. A valid state file is far shorter: it has two lines, each with two
/// numbers.
const MAX_STATE_BYTES: u64 = 4_096;

/// Opens a file for appending.
async fn append(path: &Path) -> std::io::Result<File> {
    let path = path.to_owned();
    blocking(move || sandbox::append(&path)).await.map(File::from_std)
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(std::io::Error::other)?
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".");
    name.push(suffix);
    PathBuf::from(name)
}

fn ignore_missing(result: std::io::Result<()>) -> std::io::Result<()> {
    match result {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

fn inode(metadata: &std::fs::Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::ino(metadata)
}

/// Inode and offset of each recorded file; empty if the state cannot be read.
async fn read_state(path: &Path) -> Vec<(u64, u64)> {
    let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else { return Vec::new() };
    let (folder, name) = (folder.to_owned(), PathBuf::from(name));
    blocking(move || state_in(&folder, &name)).await.unwrap_or_else(|error| {
        tracing::warn!("ignoring the log rotation state in `{}`: {error}", path.display());
        Vec::new()
    })
}

fn state_in(folder: &Path, name: &Path) -> std::io::Result<Vec<(u64, u64)>> {
    let bytes = sandbox::read(folder, name, MAX_STATE_BYTES)?;
    let text = String::from_utf8(bytes.unwrap_or_default()).unwrap_or_default();
    let line = |line: &str| {
        let (inode, base) = line.split_once(' ')?;
        Some((inode.parse().ok()?, base.parse().ok()?))
    };
    Ok(text.lines().filter_map(line).collect())
}

fn base_of(known: &[(u64, u64)], metadata: &std::fs::Metadata) -> Option<u64> {
    let inode = inode(metadata);
    known.iter().find(|(known, _)| *known == inode).map(|(_, base)| *base)
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    const LIMIT: OutputLimit = OutputLimit { max_bytes: 10, kept: 3 };

    async fn open(folder: &TempDir) -> OutputFile {
        OutputFile::open(folder.path().join("stdout"), Some(LIMIT)).await.unwrap()
    }

    fn text(folder: &TempDir, name: &str) -> String {
        std::fs::read_to_string(folder.path().join(name)).unwrap_or_default()
    }

    #[tokio::test]
    async fn files_are_rotated_between_lines_and_the_oldest_is_deleted() {
        let folder = TempDir::new().unwrap();
        let mut file = open(&folder).await;
        file.write(b"one\ntwo\nthree\nfour\n").await.unwrap();
        let newest = ["stdout.1", "stdout"].map(|name| text(&folder, name));
        assert_eq!(newest, ["three\n", "four\n"]);
        assert_eq!(text(&folder, "stdout.2"), "one\ntwo\n");
        assert_eq!(file.position(), 19);
        file.write(b"a line of more than ten bytes\nend\n").await.unwrap();
        assert_eq!(file.position(), 53);
        let all = ["stdout.3", "stdout.2", "stdout.1", "stdout"].map(|name| text(&folder, name));
        assert!(
            "one\ntwo\nthree\nfour\na line of more than ten bytes\nend\n".ends_with(&all.concat())
        );
        assert!(all.iter().all(|text| text.len() <= 10), "{all:?}");
        assert!(!folder.path().join("stdout.4").exists());
    }

    #[tokio::test]
    async fn a_line_that_arrives_in_pieces_stays_in_one_file() {
        let output = "0123456\n".repeat(20);
        for piece in 1..=output.len() {
            let folder = TempDir::new().unwrap();
            let limit = OutputLimit { max_bytes: 68, kept: 2 };
            let mut file =
                OutputFile::open(folder.path().join("stdout"), Some(limit)).await.unwrap();
            for bytes in output.as_bytes().chunks(piece) {
                file.write(bytes).await.unwrap();
            }
            let all = ["stdout.2", "stdout.1", "stdout"].map(|name| text(&folder, name));
            assert_eq!(all.map(|text| text.len()), [64, 64, 32], "pieces of {piece} bytes");
        }
    }

    #[tokio::test]
    async fn the_position_survives_every_step_of_a_rotation() {
        let folder = TempDir::new().unwrap();
        let path = |name: &str| folder.path().join(name);
        let mut file = open(&folder).await;
        file.write(b"one\ntwo\nthree\n").await.unwrap();
        drop(file);
        assert_eq!(open(&folder).await.position(), 14);
        // Simulate a rotation interrupted after the new file was created and recorded, but before any rename.
        let file = open(&folder).await;
        let next = append(&path("stdout.next")).await.unwrap();
        file.write_state(&next).await.unwrap();
        assert_eq!(open(&folder).await.position(), 14);
        // Simulate a crash in the middle of a rotation: the old file has been renamed to `stdout.1`, but the new file
        // has not yet been renamed to `stdout`.
        std::fs::rename(path("stdout"), path("stdout.1")).unwrap();
        let mut file = open(&folder).await;
        assert_eq!((file.position(), file.length), (14, 0));
        assert!(!path("stdout.next").exists());
        file.write(b"x\n").await.unwrap();
        assert_eq!(open(&folder).await.position(), 16);
        assert_eq!(text(&folder, "stdout"), "x\n");
    }

    #[tokio::test]
    async fn a_symlink_in_place_of_the_file_is_replaced_and_not_followed() {
        let folder = TempDir::new().unwrap();
        std::fs::write(folder.path().join("precious"), "x").unwrap();
        std::os::unix::fs::symlink("precious", folder.path().join("stdout")).unwrap();
        let mut file = OutputFile::open(folder.path().join("stdout"), None).await.unwrap();
        assert_eq!(file.position(), 0);
        file.write(b"said").await.unwrap();
        assert_eq!(
            (text(&folder, "precious"), text(&folder, "stdout")),
            ("x".into(), "said".into())
        );
    }

    #[tokio::test]
    async fn pipes_and_symlinks_planted_by_the_task_do_not_block_rotation() {
        use rustix::fs::{CWD, FileType, Mode, mknodat};

        let put: [fn(&Path); 2] = [
            |path| std::os::unix::fs::symlink("/dev/zero", path).unwrap(),
            |path| mknodat(CWD, path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap(),
        ];
        for put in put {
            let folder = TempDir::new().unwrap();
            for name in ["stdout", "stdout.logrotate.state", "stdout.next", "stdout.logrotate.tmp"]
            {
                put(&folder.path().join(name));
            }
            let filled = async {
                let mut file = open(&folder).await;
                file.write(b"one\ntwo\nthree\nfour\n").await.unwrap();
                assert_eq!(open(&folder).await.position(), 19);
            };
            let limit = std::time::Duration::from_secs(20);
            tokio::time::timeout(limit, filled).await.expect("writing must not block");
            assert_eq!(text(&folder, "stdout"), "four\n");
        }
    }

    #[tokio::test]
    async fn without_a_limit_there_is_one_file() {
        let folder = TempDir::new().unwrap();
        let mut file = OutputFile::open(folder.path().join("stdout"), None).await.unwrap();
        file.write(&[b'x'; 100]).await.unwrap();
        assert_eq!(text(&folder, "stdout").len(), 100);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
