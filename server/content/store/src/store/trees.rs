//! Makes the folders that tasks mount read-only.
//!
//! Versions of a tree share their unchanged files. Those keep their times, which web servers turn into tags for caches.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use host::durable;
use host::private::CLOSED;
use model::content::{Digest, Permissions};

use super::{Damaged, SHARED, Store, TREES, check_room, lock, make_folder};
use crate::folder::{give_link, set_permissions};
use crate::tree::Kind;
use crate::{about, hash};

impl Store {
    /// The file or the folder that a tree describes. It stays while its root is cached or in use.
    ///
    /// # Errors
    /// Unless `root` is here and is a tree; or if the disk is nearly full.
    pub fn materialise(&self, root: Digest) -> io::Result<PathBuf> {
        let (top, new) = (self.at(TREES, root), self.at(TREES, root).with_extension("new"));
        if top.exists() {
            return Ok(top);
        }
        let _alone = lock(&self.making);
        if top.exists() {
            return Ok(top);
        }
        let (tree, unsynced) = (self.tree(root)?, self.folder.join("shared-unsynced"));
        // After a power failure, the shared files of a tree that was being made may be incomplete.
        if unsynced.exists() {
            remove(&self.folder.join(SHARED))?;
        }
        make_folder(&self.folder.join(SHARED))?;
        File::create(&unsynced).and_then(|_| durable::sync_folder(&self.folder))?;
        remove(&new)?;
        for (name, entry) in tree.entries() {
            let path = PathBuf::from_iter(new.iter().chain(name));
            let made = match &entry.kind {
                Kind::Folder => DirBuilder::new()
                    .mode(CLOSED)
                    .create(&path)
                    .and_then(|()| set_permissions(&File::open(&path)?, entry.permissions)),
                Kind::Link(target) => {
                    symlink(target, &path).and_then(|()| give_link(&path, entry.permissions))
                }
                Kind::File { digest, .. } => self.link_shared(*digest, entry.permissions, &path),
            };
            made.map_err(about(name))?;
        }
        rustix::fs::syncfs(File::open(&self.folder)?)?;
        fs::remove_file(unsynced)?;
        fs::rename(new, &top).map(|()| top)
    }

    fn link_shared(&self, blob: Digest, permissions: Permissions, to: &Path) -> io::Result<()> {
        let Permissions { mode, uid, gid } = permissions;
        let shared = self.at(SHARED, blob).with_extension(format!("{mode:o}.{uid}.{gid}"));
        if shared.exists() {
            match fs::hard_link(&shared, to) {
                Err(error) if error.kind() == ErrorKind::TooManyLinks => {}
                linked => return linked,
            }
        }
        durable::remove_if_exists(&shared)?;
        let mut file = File::create_new(to)?;
        self.copy(blob, &mut file)?;
        set_permissions(&file, permissions)?;
        fs::hard_link(to, shared)
    }

    /// Writes a blob into a file. It is checked first, since no engine does that for files.
    pub(crate) fn copy(&self, blob: Digest, to: &mut File) -> io::Result<()> {
        let (digest, size) = hash::of_stream(File::open(self.blob(blob))?)?;
        if digest != blob {
            return Err(io::Error::new(ErrorKind::InvalidData, Damaged(blob)));
        }
        check_room(&self.folder, size)?;
        io::copy(&mut File::open(self.blob(blob))?, to).map(drop)
    }
}

/// Removes a tree, if it exists. It first loses its name, so that half of one is never taken for the whole.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        return durable::remove_if_exists(path);
    }
    let doomed = path.with_extension("old");
    if doomed != path {
        remove(&doomed)?;
        fs::rename(path, &doomed)?;
    }
    fs::remove_dir_all(doomed)
}
