//! One path in a folder that a program may be changing.
//!
//! The folder above it is opened without following a link, and then reached through `/proc`. No call follows the last name.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, symlink};
use std::path::{Path, PathBuf};

use host::durable;
use host::private::CLOSED;
use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};
use rustix::io::Errno;

use super::{give_link, set_permissions};
use crate::store::if_found;
use crate::tree::{Entry, Kind, Tree};
use crate::{Store, hash, invalid};

/// What a file is called until it is whole.
const NEW: &str = ".ekiden-new";

pub(super) struct Place {
    _above: OwnedFd,
    path: PathBuf,
}

/// Whether a link or a file is in the place of a folder on the way.
pub(super) fn is_blocked(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::LOOP | Errno::NOTDIR))
}

impl Place {
    pub(super) fn open(top: &File, path: &Path) -> io::Result<Self> {
        let (above, name) = path.parent().zip(path.file_name()).ok_or(ErrorKind::InvalidInput)?;
        let above = openat2(
            top,
            Path::new(".").join(above),
            OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC,
            Mode::empty(),
            ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS,
        )?;
        let path = Path::new("/proc/self/fd").join(above.as_raw_fd().to_string()).join(name);
        Ok(Self { _above: above, path })
    }

    /// Like [`Self::open`], but makes the folders of `tree` again that the program has removed, or if `is_forced`, replaced.
    pub(super) fn make(top: &File, path: &Path, tree: &Tree, is_forced: bool) -> io::Result<Self> {
        let error = match Self::open(top, path) {
            Err(it) if it.kind() == ErrorKind::NotFound || (is_forced && is_blocked(&it)) => it,
            other => return other,
        };
        let (above, folder) =
            path.parent().and_then(|it| Some((it, tree.0.get(it)?))).ok_or(error)?;
        let above = Self::make(top, above, tree, is_forced)?;
        above.clear()?;
        above.make_folder(folder)?;
        Self::open(top, path)
    }

    /// What is there. Pipes and sockets hold no data, so they count as nothing.
    pub(super) fn look(&self) -> io::Result<Option<Kind>> {
        let Some(facts) = if_found(fs::symlink_metadata(&self.path))? else { return Ok(None) };
        Ok(if facts.is_dir() {
            Some(Kind::Folder)
        } else if facts.is_symlink() {
            Some(Kind::Link(fs::read_link(&self.path)?))
        } else if facts.is_file() {
            let (digest, size) = hash::of_stream(self.file(false)?)?;
            Some(Kind::File { digest, size })
        } else {
            None
        })
    }

    pub(super) fn set_permissions(&self, entry: &Entry) -> io::Result<()> {
        match entry.kind {
            Kind::Link(_) => give_link(&self.path, entry.permissions),
            Kind::Folder | Kind::File { .. } => {
                set_permissions(&self.file(false)?, entry.permissions)
            }
        }
    }

    /// Puts `entry` there in one step. Returns false if a folder that is not empty is in the way.
    pub(super) fn put(&self, store: &Store, entry: &Entry) -> io::Result<bool> {
        if (self.is_folder() || entry.kind == Kind::Folder) && !self.remove()? {
            return Ok(false);
        }
        let new = self.path.with_file_name(NEW);
        durable::remove_if_exists(&new)?;
        let made = match &entry.kind {
            Kind::Folder => return self.make_folder(entry).map(|()| true),
            Kind::Link(to) => symlink(to, &new).and_then(|()| give_link(&new, entry.permissions)),
            Kind::File { digest, .. } => {
                let mut options = File::options();
                let mut file =
                    options.write(true).create_new(true).mode(durable::PRIVATE).open(&new)?;
                store
                    .copy(*digest, &mut file)
                    .and_then(|()| set_permissions(&file, entry.permissions))
            }
        };
        let moved = made.and_then(|()| fs::rename(&new, &self.path));
        moved.inspect_err(|_| drop(fs::remove_file(&new))).map(|()| true)
    }

    /// Puts `entry` in the place of whatever is there.
    pub(super) fn force(&self, store: &Store, entry: &Entry) -> io::Result<()> {
        let is_file = fs::symlink_metadata(&self.path).is_ok_and(|it| it.is_file());
        match entry.kind {
            // A container that mounts just this file would not see a new one, and its writes would go nowhere.
            Kind::File { digest, size } if is_file => {
                let mut file = self.file(true)?;
                store.copy(digest, &mut file)?;
                file.set_len(size).and_then(|()| set_permissions(&file, entry.permissions))
            }
            Kind::Folder if self.is_folder() => self.set_permissions(entry),
            _ => self.clear().and_then(|()| self.put(store, entry)).map(drop),
        }
    }

    /// Returns false if a folder that is not empty stays.
    pub(super) fn remove(&self) -> io::Result<bool> {
        match if self.is_folder() {
            fs::remove_dir(&self.path)
        } else {
            durable::remove_if_exists(&self.path)
        } {
            Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => Ok(false),
            removed => removed.map(|()| true),
        }
    }

    /// Removes it with all that is in it.
    pub(super) fn clear(&self) -> io::Result<()> {
        if self.is_folder() {
            fs::remove_dir_all(&self.path)
        } else {
            durable::remove_if_exists(&self.path)
        }
    }

    fn make_folder(&self, entry: &Entry) -> io::Result<()> {
        DirBuilder::new().mode(CLOSED).create(&self.path)?;
        self.set_permissions(entry)
    }

    fn is_folder(&self) -> bool {
        fs::symlink_metadata(&self.path).is_ok_and(|it| it.is_dir())
    }

    /// The program could put a device there at any moment, so it is opened only once its kind is certain.
    fn file(&self, writes: bool) -> io::Result<File> {
        let flags = (OFlags::PATH | OFlags::NOFOLLOW).bits().cast_signed();
        let handle = File::options().read(true).custom_flags(flags).open(&self.path)?;
        let facts = handle.metadata()?;
        if !facts.is_file() && !facts.is_dir() {
            return Err(invalid("it has just been replaced; try again"));
        }
        File::options()
            .read(true)
            .write(writes)
            .open(format!("/proc/self/fd/{}", handle.as_raw_fd()))
    }
}
