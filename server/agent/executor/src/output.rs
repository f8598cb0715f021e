//! Copies a task's output to `stdout` and `stderr` in its sandbox.
//!
//! The task writes to pipes, as in a container, or to a terminal on which nobody types. With the files themselves,
//! `> /dev/stdout` would erase what it has written, and nothing could keep it from filling the disk.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use executor::{OUTPUT_LIMITS, RESERVED_BYTES, Spec, sandbox};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use trimming::STEP;

/// How long the last output may take. Only a process outside the task, or a stalled disk, holds it up any longer.
const LAST_OUTPUT: Duration = Duration::from_secs(5);
/// As much as a pipe holds.
const MAX_PIECE_BYTES: usize = 64 << 10;

/// The thread that copies.
pub(crate) struct Output {
    done: Receiver<()>,
    sandbox: PathBuf,
}

struct Stream {
    name: &'static str,
    source: File,
    file: File,
    /// Without one, nothing is ever deleted.
    limit: Option<u64>,
    /// The bytes since the last look at the disk.
    unchecked: u64,
}

/// The task's output, which nobody copies yet.
pub(crate) struct Streams {
    streams: Vec<Stream>,
    sandbox: PathBuf,
}

impl Streams {
    /// Also returns the task's standard output and standard error.
    pub(crate) fn open(spec: &Spec) -> io::Result<(Self, [OwnedFd; 2])> {
        let (sources, theirs) = if spec.has_terminal { terminal()? } else { pipes()? };
        let mut streams = Vec::new();
        let mut sources = sources.into_iter().map(File::from);
        for (name, variable) in ["stdout", "stderr"].into_iter().zip(OUTPUT_LIMITS) {
            let path = spec.sandbox.join(name);
            let file = sandbox::append(&path)
                .map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
            let limit = std::env::var(variable).ok().and_then(|it| it.parse().ok());
            streams.extend(sources.next().map(|source| Stream {
                name,
                source,
                file,
                limit,
                unchecked: 0,
            }));
        }
        Ok((Self { streams, sandbox: spec.sandbox.clone() }, theirs))
    }

    /// Starts the thread that copies.
    pub(crate) fn copy(self) -> io::Result<Output> {
        let ((running, done), sandbox) = (mpsc::channel(), self.sandbox.clone());
        std::thread::Builder::new().stack_size(64 << 10).spawn(move || {
            copy(self.streams, &self.sandbox);
            drop(running);
        })?;
        Ok(Output { done, sandbox })
    }
}

impl Output {
    /// Waits until all output has been copied.
    pub(crate) fn finish(&self) {
        if self.done.recv_timeout(LAST_OUTPUT) == Err(mpsc::RecvTimeoutError::Timeout) {
            let _ = sandbox::mark_incomplete(&self.sandbox);
        }
    }
}

/// Our ends, and the task's.
type Ends = (Vec<OwnedFd>, [OwnedFd; 2]);

fn pipes() -> io::Result<Ends> {
    let (stdout, stderr) = (io::pipe()?, io::pipe()?);
    Ok((vec![stdout.0.into(), stderr.0.into()], [stdout.1.into(), stderr.1.into()]))
}

fn terminal() -> io::Result<Ends> {
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let ours = openpt(flags)?;
    unlockpt(&ours)?;
    let theirs = ioctl_tiocgptpeer(&ours, flags)?;
    Ok((vec![ours], [theirs.try_clone()?, theirs]))
}

fn copy(mut streams: Vec<Stream>, folder: &Path) {
    // Most tasks say little, and there is an executor for each.
    let mut piece = vec![0; 1_024];
    let mut owes_mark = false;
    while !streams.is_empty() {
        let mut watched =
            Vec::from_iter(streams.iter().map(|it| PollFd::new(&it.source, PollFlags::IN)));
        let _ = poll(&mut watched, None);
        let mut ready =
            Vec::from_iter(watched.iter().map(|it| !it.revents().is_empty())).into_iter();
        streams.retain_mut(|stream| {
            if ready.next() != Some(true) {
                return true;
            }
            // An error is how a terminal says that its last user has closed it.
            let Ok(length @ 1..) = stream.source.read(&mut piece) else { return false };
            // A full disk must not stop the task.
            owes_mark |= stream.write(&piece[..length]).is_err() && stream.name == "stdout";
            if length == piece.len() {
                piece.resize(MAX_PIECE_BYTES, 0);
            }
            true
        });
        owes_mark = owes_mark && sandbox::mark_incomplete(folder).is_err();
    }
}

fn reserved_bytes() -> Option<u64> {
    std::fs::read_to_string(std::env::var_os(RESERVED_BYTES)?).ok()?.parse().ok()
}

impl Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.unchecked += bytes.len() as u64;
        if let Some(limit) = self.limit.filter(|_| self.unchecked > STEP) {
            self.unchecked = 0;
            // The agent warns of a file system that cannot do it.
            let _ = self.make_room(limit);
        }
        self.file.write_all(bytes)
    }

    /// Deletes no more than the next step needs. The agent does the rest, since it knows who else is writing.
    fn make_room(&self, limit: u64) -> io::Result<bool> {
        let [size, free] = trimming::size_and_free(&rustix::fs::fstatvfs(&self.file)?);
        let stored = trimming::stored(&self.file.metadata()?);
        let floor = reserved_bytes().unwrap_or(0).max(size / 10);
        let room = stored.saturating_add(free).saturating_sub(floor).saturating_sub(3 * STEP);
        trimming::kept(stored, limit, room)
            .map_or(Ok(false), |kept| trimming::trim(&self.file, kept))
    }
}
