//! Exclusive file locks, which keep two processes from using the same folder.

use std::fs::File;

use rustix::fs::{FlockOperation, flock};

/// An exclusive lock on a file, held until this value is dropped.
#[derive(Debug)]
pub struct FileLock(File);

impl FileLock {
    /// Locks `file` without waiting.
    ///
    /// # Errors
    /// `WOULDBLOCK` if the file is already locked.
    pub fn acquire(file: File) -> rustix::io::Result<Self> {
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(Self(file))
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // Closing the file is not enough: between fork and exec, a child process has a copy of the descriptor, which
        // would keep the lock.
        let _ = flock(&self.0, FlockOperation::Unlock);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_lock_is_released_even_if_a_copy_of_its_descriptor_is_open() {
        let folder = tempfile::tempdir().unwrap();
        let acquire = || FileLock::acquire(File::create(folder.path().join("lock")).unwrap());
        let first = acquire().unwrap();
        let _inherited = first.0.try_clone().unwrap();
        assert_eq!(acquire().unwrap_err(), rustix::io::Errno::WOULDBLOCK);
        drop(first);
        acquire().unwrap();
    }
}
