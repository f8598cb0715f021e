//! Partial files: each is removed unless it is completed. The removal also happens after an error or cancellation.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Removes its file on drop, and then drops the associated value.
#[derive(Debug)]
pub(super) struct PartialFile<T: Send + 'static = ()>(Option<(PathBuf, T)>);

impl<T: Send + 'static> PartialFile<T> {
    /// Creates the file, which must not exist; blocks.
    pub(super) fn make(path: PathBuf, held: T) -> io::Result<(File, Self)> {
        let file = File::options().write(true).create_new(true).open(&path)?;
        Ok((file, Self(Some((path, held)))))
    }

    /// The path of the file.
    pub(super) fn path(&self) -> &Path {
        self.0.as_ref().map_or(Path::new(""), |(path, _)| path)
    }

    /// The value associated with the file.
    pub(super) fn value_mut(&mut self) -> Option<&mut T> {
        self.0.as_mut().map(|(_, held)| held)
    }

    /// Keeps the file and returns its path and associated value.
    pub(super) fn finish(mut self) -> Option<(PathBuf, T)> {
        self.0.take()
    }

    /// Removes the file and waits until it is gone.
    pub(super) async fn remove(mut self) {
        if let Some((path, held)) = self.0.take() {
            // The removal cannot be cancelled, and if it panicked there is nothing left to do.
            let _ = tokio::task::spawn_blocking(move || remove(&path, held)).await;
        }
    }
}

impl<T: Send + 'static> Drop for PartialFile<T> {
    fn drop(&mut self) {
        let Some((path, held)) = self.0.take() else { return };
        match tokio::runtime::Handle::try_current() {
            Ok(runtime) => drop(runtime.spawn_blocking(move || remove(&path, held))),
            Err(_) => remove(&path, held),
        }
    }
}

/// Removes a file and drops its associated value. If removal fails, the value is leaked so that the file's space stays
/// reserved. This is a blocking call.
pub(super) fn remove<T>(path: &Path, held: T) {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            tracing::warn!("could not remove the fetched file `{}`: {error}", path.display());
            std::mem::forget(held);
        }
        Ok(()) | Err(_) => drop(held),
    }
}
