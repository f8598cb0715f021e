//! Gives a volume Docker's mode before its first use.
//!
//! A new folder is open to all, as Mesos' tasks expect. Being empty does not show that it is new: a program may have
//! opened it on purpose, for another that runs later. So a new folder has a time that no folder in use has.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Mutex;
use std::time::SystemTime;

use host::private::set_mode;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};

const OF_DOCKER: u32 = 0o755;

/// A second launch must not close what the image of the first has just opened.
static CLOSING: Mutex<()> = Mutex::new(());

/// Marks a folder that has just been made.
pub(crate) fn mark(folder: &Path) -> io::Result<()> {
    File::open(folder)?.set_modified(SystemTime::UNIX_EPOCH)
}

/// Leaves alone whatever has been written to, or has been closed before.
pub(crate) fn close(folder: &Path) -> io::Result<()> {
    let _alone = CLOSING.lock();
    if folder.metadata()?.mtime() != 0 || folder.read_dir()?.next().is_some() {
        return Ok(());
    }
    set_mode(folder, OF_DOCKER)?;
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    Ok(utimensat(CWD, folder, &times, AtFlags::empty())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_volume_is_closed_once_and_stays_as_a_program_sets_it() {
        let top = tempfile::tempdir().unwrap();
        let folder = top.path().join("v");
        let mode = || folder.metadata().unwrap().mode() & 0o777;
        crate::volumes::create(&folder).unwrap();
        assert_eq!(mode(), 0o777);
        close(&folder).unwrap();
        assert_eq!(mode(), 0o755);
        set_mode(&folder, 0o777).unwrap();
        close(&folder).unwrap();
        assert_eq!(mode(), 0o777);
    }
}
