//! Guards `/mnt/test`, the only host file that the deployment guide uses. A test that runs the guide's shell task
//! unchanged must first acquire exclusive use of this file.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};

/// Gives its holder exclusive use of a file. The file's previous content is restored when the lock is dropped.
#[derive(Debug)]
pub struct GuideFileLock {
    path: PathBuf,
    original: Option<Vec<u8>>,
    _lock: File,
}

impl GuideFileLock {
    /// Waits until no other test uses the file, saves its content and removes it.
    pub async fn take() -> Result<Self> {
        let lock_path = std::env::temp_dir().join("ekiden-guides-file.lock");
        let lock = File::options().create(true).append(true).open(&lock_path);
        let lock = lock.with_context(|| format!("could not open {}", lock_path.display()))?;
        let lock = tokio::task::spawn_blocking(move || lock.lock().map(|()| lock)).await??;
        let path = PathBuf::from("/mnt/test");
        let original = fs::read(&path).ok();
        let _ = fs::remove_file(&path);
        Ok(Self { path, original, _lock: lock })
    }

    /// Path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for GuideFileLock {
    fn drop(&mut self) {
        let _ = match &self.original {
            Some(bytes) => fs::write(&self.path, bytes),
            None => fs::remove_file(&self.path),
        };
    }
}
