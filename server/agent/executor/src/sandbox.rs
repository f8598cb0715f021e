//! Lets a privileged process safely open files in a sandbox, even though the task controls the sandbox's contents.
//!
//! Symlinks are never followed, only regular files are read or written, no call blocks, and reads are limited in size.
//! If there is a symlink, pipe or socket at an output file's path, it is replaced with a new file, so that the output
//! is not lost. A folder at that path causes an error instead, because the folder may contain the task's data.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Component, Path};

use rustix::fs::{CWD, Mode, OFlags, fcntl_getfl, fcntl_setfl, openat};
use rustix::io::Errno;

/// Do not follow links, do not wait for the other end of a pipe, and do not acquire a controlling terminal.
const SAFE_FLAGS: OFlags = OFlags::NOFOLLOW.union(OFlags::NONBLOCK).union(OFlags::NOCTTY);

/// How many times `append` tries to open a file. If `append` finds a symlink, pipe or socket at the file's path, it
/// removes that obstacle and tries again. The limit is needed because the task could keep recreating the obstacle.
const ATTEMPTS: u32 = 16;

/// Opens a file for appending, and creates it if it does not exist.
///
/// # Errors
/// If `path` is a folder, or a system call fails.
pub fn append(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.create(true).append(true).custom_flags(SAFE_FLAGS.bits().cast_signed());
    for _ in 0..ATTEMPTS {
        match options.open(path) {
            Ok(file) if file.metadata()?.is_file() => {
                // Programs that inherit the descriptor expect it to be in blocking mode.
                fcntl_setfl(&file, fcntl_getfl(&file)? & !OFlags::NONBLOCK)?;
                return Ok(file);
            }
            Ok(_pipe) => {}
            Err(error) if is_errno(&error, Errno::LOOP) || is_errno(&error, Errno::NXIO) => {}
            Err(error) => return Err(error),
        }
        match fs::remove_file(path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
    }
    Err(not_a_regular_file())
}

/// Leaves the file `stdout.incomplete` in a sandbox, for readers that need every byte.
///
/// # Errors
/// As [`append`].
pub fn mark_incomplete(sandbox: &Path) -> io::Result<()> {
    append(&sandbox.join("stdout.incomplete")).map(drop)
}

/// Reads the file at the path `relative` in a sandbox, without following symlinks. Returns `None` if the file does not
/// exist.
///
/// # Errors
/// If it is not a regular file, has more than `max_bytes` bytes, or cannot be read.
pub fn read(sandbox: &Path, relative: &Path, max_bytes: u64) -> io::Result<Option<Vec<u8>>> {
    let Some((file, _)) = open_regular(sandbox, relative)? else { return Ok(None) };
    let mut bytes = Vec::new();
    file.take(max_bytes.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        let text = format!("it has more than {max_bytes} bytes");
        return Err(io::Error::new(ErrorKind::InvalidData, text));
    }
    Ok(Some(bytes))
}

/// Opens a file as [`read`] does.
///
/// # Errors
/// `InvalidInput` if it is not a regular file; others if it cannot be opened.
pub fn open_regular(sandbox: &Path, relative: &Path) -> io::Result<Option<(File, Metadata)>> {
    let file = match open(sandbox, relative) {
        Ok(file) => file,
        Err(Errno::NOENT) => return Ok(None),
        Err(Errno::LOOP | Errno::NOTDIR | Errno::NXIO) => return Err(not_a_regular_file()),
        Err(error) => return Err(error.into()),
    };
    let metadata = file.metadata()?;
    if metadata.is_file() { Ok(Some((file, metadata))) } else { Err(not_a_regular_file()) }
}

/// Opens the file for reading, one path component at a time.
fn open(sandbox: &Path, relative: &Path) -> Result<File, Errno> {
    let folder_flags = OFlags::PATH | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let mut folder_fd = openat(CWD, sandbox, folder_flags, Mode::empty())?;
    let mut names = relative.components().peekable();
    while let Some(name) = names.next() {
        let Component::Normal(name) = name else { return Err(Errno::INVAL) };
        if names.peek().is_none() {
            let flags = OFlags::RDONLY | OFlags::CLOEXEC | SAFE_FLAGS;
            return openat(&folder_fd, name, flags, Mode::empty()).map(File::from);
        }
        folder_fd = openat(&folder_fd, name, folder_flags, Mode::empty())?;
    }
    Err(Errno::INVAL)
}

fn is_errno(error: &io::Error, errno: Errno) -> bool {
    error.raw_os_error() == Some(errno.raw_os_error())
}

fn not_a_regular_file() -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, "it is not a regular file")
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::fs::symlink;
    use std::path::PathBuf;
    use std::sync::mpsc;
    use std::time::Duration;

    use rustix::fs::{FileType, mknodat};
    use tempfile::TempDir;

    use super::*;

    fn fifo(path: &Path) {
        mknodat(CWD, path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0).unwrap();
    }

    /// Runs `work`, which must not block. It runs on a separate thread, so that if it does block, the test fails
    /// instead of hanging.
    fn without_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
        let (sender, answer) = mpsc::channel();
        std::thread::spawn(move || sender.send(work()));
        answer.recv_timeout(Duration::from_secs(20)).expect("the work must not block")
    }

    #[test]
    fn symlinks_pipes_and_sockets_are_replaced_with_a_regular_file() {
        let folder = TempDir::new().unwrap();
        let (path, precious) = (folder.path().join("stdout"), folder.path().join("precious"));
        fs::write(&precious, "x").unwrap();
        let obstacles: [fn(&Path, &Path); 5] = [
            |path, precious| symlink(precious, path).unwrap(),
            |path, _| symlink("/no/such/file", path).unwrap(),
            |path, _| symlink(path, path).unwrap(),
            |path, _| fifo(path),
            |path, _| drop(std::os::unix::net::UnixListener::bind(path).unwrap()),
        ];
        for (number, put) in obstacles.iter().enumerate() {
            put(&path, &precious);
            let target = path.clone();
            let mut file = without_blocking(move || append(&target)).unwrap();
            file.write_all(b"said").unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"said", "{number}");
            assert!(!fcntl_getfl(&file).unwrap().contains(OFlags::NONBLOCK));
            fs::remove_file(&path).unwrap();
        }
        assert_eq!(fs::read(&precious).unwrap(), b"x");
    }

    #[test]
    fn a_pipe_with_a_reader_is_replaced_too() {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("stdout");
        fifo(&path);
        let flags = OFlags::NONBLOCK.bits().cast_signed();
        let _reader = OpenOptions::new().read(true).custom_flags(flags).open(&path).unwrap();
        append(&path).unwrap().write_all(b"said").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"said");
    }

    #[test]
    fn a_file_is_appended_to_and_a_folder_is_left_alone() {
        let folder = TempDir::new().unwrap();
        let path = folder.path().join("stdout");
        fs::write(&path, "a").unwrap();
        append(&path).unwrap().write_all(b"b").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"ab");
        let kept = folder.path().join("folder/kept");
        fs::create_dir(folder.path().join("folder")).unwrap();
        fs::write(&kept, "x").unwrap();
        append(&folder.path().join("folder")).unwrap_err();
        assert!(kept.exists());
    }

    #[test]
    fn only_a_small_regular_file_is_read() {
        let folder = TempDir::new().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::create_dir(path("in")).unwrap();
        fs::write(path("in/small"), "0123456789").unwrap();
        fs::write(path("large"), "0123456789x").unwrap();
        symlink("/dev/zero", path("endless")).unwrap();
        symlink(path("in/small"), path("link")).unwrap();
        symlink(path("in"), path("out")).unwrap();
        fifo(&path("pipe"));
        let read = |name: &str| {
            let (sandbox, name) = (folder.path().to_owned(), PathBuf::from(name));
            without_blocking(move || read(&sandbox, &name, 10))
        };
        assert_eq!(read("in/small").unwrap().as_deref(), Some(&b"0123456789"[..]));
        for missing in ["none", "in/none", "none/small"] {
            assert_eq!(read(missing).unwrap(), None, "{missing}");
        }
        for refused in ["large", "endless", "link", "out/small", "pipe", "in", "large/x", "../x"] {
            read(refused).unwrap_err();
        }
    }
}
