//! The terminal of a task that asks for one. Its output goes to `stdout` in the sandbox, and nobody types on it.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};

/// How long the last output may take. Only a process outside the task could hold the terminal open any longer.
const LAST_OUTPUT: Duration = Duration::from_secs(5);

/// The copying of a terminal's output.
pub(crate) struct Terminal(Receiver<()>);

impl Terminal {
    /// Opens a terminal, and returns the task's end too.
    pub(crate) fn open(sandbox: &Path) -> io::Result<(Self, OwnedFd)> {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let ours = openpt(flags)?;
        unlockpt(&ours)?;
        let theirs = ioctl_tiocgptpeer(&ours, flags)?;
        let (mut ours, mut output) =
            (File::from(ours), executor::sandbox::append(&sandbox.join("stdout"))?);
        let (running, done) = mpsc::channel();
        std::thread::Builder::new().spawn(move || {
            let (_running, mut piece) = (running, [0; 4_096]);
            // An error is how a terminal says that its last user has closed it.
            while let Ok(length @ 1..) = ours.read(&mut piece) {
                // A full disk must not stop the task.
                let _ = output.write_all(&piece[..length]);
            }
        })?;
        Ok((Self(done), theirs))
    }

    /// Waits until all output has been copied.
    pub(crate) fn finish(&self) {
        let _ = self.0.recv_timeout(LAST_OUTPUT);
    }
}
