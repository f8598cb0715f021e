//! The destination of a fetched file in the sandbox.

use std::fs::Permissions;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use agent_core::fetch::FetchItem;
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, chownat, fchown, openat};
use rustix::io::Errno;
use rustix::process::{Gid, Uid};
use tokio::fs;

use super::archive::Archive;
use super::budget::Budget;
use super::download::{self, failed};
use super::partial_file::PartialFile;
use super::source::Source;
use super::{FetchError, Owner, archive, confined, leftovers};

/// Counter that gives each temporary file a unique name.
static NEXT_TEMP_NUMBER: AtomicU64 = AtomicU64::new(0);

/// How many temporary file names to try. A name may already be taken by a file unpacked from an archive.
const MAX_NAME_ATTEMPTS: u32 = 100;

/// A file in the sandbox that is being fetched.
#[derive(Debug)]
pub(super) struct Destination<'a> {
    source: &'a Source,
    /// Path of the sandbox without symbolic links.
    sandbox: PathBuf,
    name: String,
    path: PathBuf,
}

impl<'a> Destination<'a> {
    /// Chooses the file's name and creates its parent folders.
    pub(super) async fn prepare(
        item: &FetchItem,
        source: &'a Source,
        sandbox: &Path,
    ) -> Result<Self, FetchError> {
        let name = match &item.output_file {
            Some(name) => name.clone(),
            None => source.file_name()?,
        };
        let sandbox = fs::canonicalize(sandbox).await.map_err(failed("find", sandbox, source))?;
        let (root, relative) = (sandbox.clone(), PathBuf::from(&name));
        let path = blocking(move || confined::path_in(&root, &relative)).await.map_err(failed(
            "create the folder of",
            Path::new(&name),
            source,
        ))?;
        Ok(Self { source, sandbox, name, path })
    }

    /// The file's path relative to the sandbox.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// The file's full path.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Writes all of `from` to a temporary file, and renames that file to the destination once it is complete.
    pub(super) async fn write(
        &self,
        from: &Source,
        client: &download::Client,
        budget: &Budget,
        is_executable: bool,
    ) -> Result<(), FetchError> {
        let path = self.path.clone();
        let created = blocking(move || create_temp_file(&path)).await;
        let (file, partial) =
            created.map_err(failed("create a temporary file for", &self.path, self.source))?;
        let mut file = fs::File::from_std(file);
        match self.fill(&mut file, partial.path(), from, client, budget, is_executable).await {
            Ok(()) => {
                partial.finish();
                Ok(())
            }
            Err(error) => {
                partial.remove().await;
                Err(error)
            }
        }
    }

    async fn fill(
        &self,
        file: &mut fs::File,
        partial: &Path,
        from: &Source,
        client: &download::Client,
        mut budget: &Budget,
        is_executable: bool,
    ) -> Result<(), FetchError> {
        download::write_to(file, partial, from, client, &mut budget).await?;
        let mode = match (is_executable, self.source) {
            (true, _) => 0o755,
            (false, Source::Web(_)) => 0o644,
            (false, Source::File(original)) => {
                let file_info = fs::metadata(original).await;
                file_info.map_err(failed("find", original, self.source))?.permissions().mode()
                    & 0o777
            }
        };
        let changed = file.set_permissions(Permissions::from_mode(mode)).await;
        changed.map_err(failed("change the mode of", partial, self.source))?;
        fs::rename(partial, &self.path).await.map_err(failed(
            "rename a download to",
            &self.path,
            self.source,
        ))
    }

    /// Unpacks the archive `file` into the sandbox.
    ///
    /// If the future is dropped, unpacking stops before the next write.
    pub(super) async fn unpack(
        &self,
        archive: Archive,
        file: &Path,
        budget: &Budget,
    ) -> Result<(), FetchError> {
        let unpacking = archive::UnpackJob {
            file: file.to_owned(),
            name: self.name.clone(),
            sandbox: self.sandbox.clone(),
            source: self.source.clone(),
            budget: budget.clone(),
        };
        let guard = CancelOnDrop { budget, is_done: false };
        let unpacked = tokio::task::spawn_blocking(move || archive.unpack(&unpacking)).await;
        guard.disarm();
        unpacked.unwrap_or_else(|panic| {
            Err(FetchError::Archive { uri: self.source.display_uri(), why: panic.to_string() })
        })
    }
}

/// Removes everything that an earlier attempt has left in the sandbox.
pub(super) async fn clear(sandbox: &Path, source: &Source) -> Result<(), FetchError> {
    let folder = sandbox.to_owned();
    let cleared = blocking(move || leftovers::clear(&folder)).await;
    cleared.map_err(failed("empty", sandbox, source))
}

/// Makes `owner` the owner of everything in the sandbox, without following symlinks.
pub(super) async fn chown_all(
    sandbox: &Path,
    owner: Owner,
    source: &Source,
) -> Result<(), FetchError> {
    let folder = sandbox.to_owned();
    let (user, group) = (Uid::from_raw(owner.uid), Gid::from_raw(owner.gid));
    let changed_owner = blocking(move || {
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let folder = Dir::new(openat(CWD, &folder, flags, Mode::empty())?)?;
        Ok(chown_folder(folder, user, group)?)
    });
    changed_owner.await.map_err(failed("change the owner of the files in", sandbox, source))
}

/// Changes a folder's owner recursively. The folder itself is changed last, because its new owner could otherwise
/// tamper with the contents while they are being processed.
fn chown_folder(mut folder: Dir, user: Uid, group: Gid) -> Result<(), Errno> {
    while let Some(entry) = folder.next() {
        let entry = entry?;
        let name = entry.file_name();
        if matches!(name.to_bytes(), b"." | b"..") {
            continue;
        }
        let subfolder = match entry.file_type() {
            FileType::Directory | FileType::Unknown => {
                let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
                openat(folder.fd()?, name, flags, Mode::empty()).map(Some)
            }
            _ => Ok(None),
        };
        match subfolder {
            Ok(Some(subfolder)) => chown_folder(Dir::new(subfolder)?, user, group)?,
            Ok(None) | Err(Errno::NOTDIR | Errno::LOOP) => {
                chownat(folder.fd()?, name, Some(user), Some(group), AtFlags::SYMLINK_NOFOLLOW)?;
            }
            Err(error) => return Err(error),
        }
    }
    fchown(folder.fd()?, Some(user), Some(group))
}

/// Creates a temporary file next to `path`. This is a blocking call.
fn create_temp_file(path: &Path) -> std::io::Result<(std::fs::File, PartialFile)> {
    let mut attempts = 0;
    loop {
        let number = NEXT_TEMP_NUMBER.fetch_add(1, Ordering::Relaxed);
        attempts += 1;
        match PartialFile::make(path.with_file_name(format!(".fetching-{number}")), ()) {
            Err(error)
                if error.kind() == ErrorKind::AlreadyExists && attempts < MAX_NAME_ATTEMPTS => {}
            created => return created,
        }
    }
}

/// Cancels unfinished work on drop by setting the fetch budget to zero, which makes the next write fail.
struct CancelOnDrop<'a> {
    budget: &'a Budget,
    is_done: bool,
}

impl CancelOnDrop<'_> {
    fn disarm(mut self) {
        self.is_done = true;
    }
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if !self.is_done {
            self.budget.exhaust();
        }
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(std::io::Error::other)?
}
