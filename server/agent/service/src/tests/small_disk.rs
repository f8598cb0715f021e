//! A disk of a few mebibytes, for tests that fill it.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

/// An in-memory file system, unmounted when this is dropped.
pub(crate) struct SmallDisk {
    folder: TempDir,
}

impl SmallDisk {
    /// Mounts a file system of `size` mebibytes.
    pub(crate) fn of_mebibytes(size: u32) -> Self {
        let is_root = rustix::process::geteuid().is_root();
        assert!(is_root, "this test mounts a small disk, so it must run as root");
        let folder = TempDir::new().unwrap();
        let options = format!("size={size}m");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &options, "tmpfs"])
            .arg(folder.path())
            .output()
            .unwrap();
        assert!(mounted.status.success(), "{}", String::from_utf8_lossy(&mounted.stderr));
        Self { folder }
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Writes until the disk is full.
    pub(crate) fn fill(&self) {
        let mut file = File::options().create(true).append(true).open(self.filler_file()).unwrap();
        for chunk_size in [64 << 10, 1 << 10, 1] {
            while file.write_all(&vec![1; chunk_size]).is_ok() {}
        }
    }

    /// Removes what `fill` wrote.
    pub(crate) fn free(&self) {
        fs::remove_file(self.filler_file()).unwrap();
    }

    fn filler_file(&self) -> PathBuf {
        self.path().join("filling")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Unmount lazily: a failed test may still have files open.
        let _ = Command::new("umount").arg("--lazy").arg(self.path()).status();
    }
}
