//! A separate thread reaps child processes, including adopted orphans, so that no zombies remain.

use std::io::{self, PipeReader, PipeWriter, Read as _, Write as _};
use std::os::fd::{AsFd, BorrowedFd};

use rustix::io::Errno;
use rustix::process::{Pid, WaitOptions, WaitStatus};

/// What happened to the child processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    /// The first process exited with this status.
    Exited(i32),
    /// The first process was killed by this signal.
    Signaled(i32),
    /// No process is left.
    NoChildren,
}

/// A pollable handle that reports when child processes exit.
pub(crate) struct Reaper(PipeReader);

const EXITED: u8 = b'x';
const SIGNALED: u8 = b's';
const NONE_LEFT: u8 = b'n';

impl Reaper {
    /// Starts the thread that reaps child processes. Only the exit status of `first` is reported.
    pub(crate) fn start(first: Pid) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        std::thread::Builder::new().stack_size(64 << 10).spawn(move || reap(first, writer))?;
        Ok(Self(reader))
    }

    /// Returns the next notification; call this when the reaper's descriptor is readable.
    pub(crate) fn next_event(&mut self) -> Event {
        let mut message = [0; 5];
        if self.0.read_exact(&mut message).is_err() {
            // The thread has exited, so it has already sent its last notification.
            return Event::NoChildren;
        }
        let [kind, a, b, c, d] = message;
        let number = i32::from_le_bytes([a, b, c, d]);
        match kind {
            EXITED => Event::Exited(number),
            SIGNALED => Event::Signaled(number),
            _ => Event::NoChildren,
        }
    }
}

impl AsFd for Reaper {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

fn reap(first: Pid, mut writer: PipeWriter) {
    loop {
        let message = match rustix::process::wait(WaitOptions::empty()) {
            Ok(Some((pid, status))) if pid == first => encode_status(status),
            Ok(_) | Err(Errno::INTR) => continue,
            Err(_no_children) => {
                let _ = writer.write_all(&[NONE_LEFT, 0, 0, 0, 0]);
                return;
            }
        };
        let _ = writer.write_all(&message);
    }
}

fn encode_status(status: WaitStatus) -> [u8; 5] {
    let (kind, number) = match (status.exit_status(), status.terminating_signal()) {
        (Some(code), _) => (EXITED, code),
        (None, Some(signal)) => (SIGNALED, signal),
        (None, None) => (EXITED, -1),
    };
    let [a, b, c, d] = number.to_le_bytes();
    [kind, a, b, c, d]
}
