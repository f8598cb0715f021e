//! Files that are still being written. Such a file is removed if it is never completed, for example after an error or a
//! cancellation.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// A guard for an unfinished file. On drop, it removes the file and then drops the `T` that it holds.
#[derive(Debug)]
pub(super) struct PartialFile<T: Send + 'static = ()>(Option<(PathBuf, T)>);

impl<T: Send + 'static> PartialFile<T> {
    /// Creates the file, which must not exist yet. This is a blocking call.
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
            // Ignore the result. A blocking task cannot be cancelled, so an error means that the removal panicked, and
            // nothing can be done about that.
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

/// Removes a file, then drops `held`, which may be the reservation for the file's disk space. If removal fails, `held`
/// is leaked so that the space stays reserved. This is a blocking call.
pub(super) fn remove<T>(path: &Path, held: T) {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            tracing::warn!("could not remove the fetched file `{}`: {error}", path.display());
            std::mem::forget(held);
        }
        Ok(()) | Err(_) => drop(held),
    }
}
