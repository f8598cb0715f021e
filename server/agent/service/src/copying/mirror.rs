//! Keeps a clone of a volume, so that its users have to be paused only while the latest changes are copied.
//!
//! A file is copied again if the kernel has touched its `ctime`, which no task can set. Writes through `mmap` touch it only
//! once per flush, so a file is flushed before a live pass copies it.
//!
//! **Invariant:** the volume is reached only through open folders, and no link is followed. Its task may be replacing a
//! folder with a link to the host's files at this very moment.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File, FileTimes, Metadata, Permissions};
use std::io::{self, Read as _, Seek as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _, PermissionsExt as _, lchown, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use rustix::buffer::spare_capacity;
use rustix::fs::{self as sys, CWD, FileType, Mode, OFlags, SeekFrom, XattrFlags};
use rustix::io::Errno;

use crate::room::{Disks, check_room};

/// Each level takes an open file.
const MAX_DEPTH: usize = 200;
/// After so many bytes, a copy looks at the time and at the free space.
const CHUNK: u64 = 32 << 20;

/// Seconds and nanoseconds on a file system's clock.
pub(super) type FileTime = (i64, i64);
/// Fails once a pass has to give up.
pub(super) type GoOn<'a> = &'a dyn Fn() -> Result<()>;

/// What is known of one clone.
#[derive(Debug, Default)]
pub(super) struct Mirror {
    /// Set while it is kept for automatic snapshots, which may use less of the disk.
    pub(super) sparing: Option<Disks>,
    /// When the last live pass began. A file that has not been touched since is in the clone.
    flushed_at: Option<FileTime>,
    /// Whether the last pass was a live one, and has succeeded.
    is_fresh: bool,
    /// The inode of each folder that has been cloned. Renaming a folder does not touch the files in it.
    folders: BTreeMap<PathBuf, u64>,
}

struct Pass<'a> {
    mirror: &'a mut Mirror,
    is_live: bool,
    /// Whether a live pass has just compared every file with its clone, so that this pass need not.
    is_whole: bool,
    go_on: GoOn<'a>,
    /// The first clone of each file that has several names.
    linked: BTreeMap<u64, PathBuf>,
    folders: BTreeSet<PathBuf>,
}

impl Mirror {
    /// Makes `clone` equal to `volume`. If that is live, it may change meanwhile, and the next pass makes up for it.
    pub(super) fn update(
        &mut self,
        volume: &Path,
        clone: &Path,
        is_live: bool,
        go_on: GoOn<'_>,
    ) -> Result<()> {
        let began = time_in(clone.parent().context("the clone has no folder")?)?;
        let mut pass = Pass {
            is_whole: std::mem::take(&mut self.is_fresh) && !is_live,
            mirror: self,
            is_live,
            go_on,
            linked: BTreeMap::new(),
            folders: BTreeSet::new(),
        };
        pass.entry(&File::open(volume)?, clone, false, 0)?;
        let seen = pass.folders;
        self.folders.retain(|path, _| seen.contains(path));
        self.flushed_at = if is_live { Some(began) } else { self.flushed_at };
        self.is_fresh = is_live;
        Ok(())
    }

    fn is_untouched(&self, facts: &Metadata) -> bool {
        self.flushed_at.is_some_and(|at| changed_at(facts) < at)
    }
}

impl Pass<'_> {
    fn entry(&mut self, source: &File, clone: &Path, is_new: bool, depth: usize) -> Result<()> {
        (self.go_on)()?;
        let (facts, present) = (source.metadata()?, clone.symlink_metadata().ok());
        if facts.is_dir() {
            if present.as_ref().is_none_or(|it| !it.is_dir()) {
                remove(clone)?;
                fs::create_dir(clone)?;
            }
            return self.folder(source, &facts, clone, is_new, depth);
        }
        if let Some(first) = self.linked.get(&facts.ino()).filter(|_| facts.nlink() > 1) {
            if present.map(|it| it.ino()) != Some(first.symlink_metadata()?.ino()) {
                remove(clone)?;
                fs::hard_link(first, clone)?;
            }
            return Ok(());
        }
        let is_untouched = !is_new && self.mirror.is_untouched(&facts);
        let outline = |it: &Metadata| (it.mode(), it.size(), it.mtime(), it.mtime_nsec());
        if !is_untouched || present.as_ref().map(outline) != Some(outline(&facts)) {
            remove(clone)?;
            self.leaf(source, &facts, clone).with_context(|| {
                format!("could not copy `{}`", within_volume(clone, depth).display())
            })?;
        }
        self.linked.extend((facts.nlink() > 1).then(|| (facts.ino(), clone.to_owned())));
        Ok(())
    }

    fn folder(
        &mut self,
        source: &File,
        facts: &Metadata,
        clone: &Path,
        is_new: bool,
        depth: usize,
    ) -> Result<()> {
        ensure!(
            depth < MAX_DEPTH,
            "the volume has folders that are nested more than {MAX_DEPTH} deep"
        );
        let is_new = is_new || self.mirror.folders.get(clone) != Some(&facts.ino());
        if is_new {
            self.mirror.folders.remove(clone);
        } else if self.is_whole && self.mirror.is_untouched(facts) {
            return self.same_names(source, facts, clone, depth);
        }
        let mut present = BTreeSet::from_iter(names_in(&File::open(clone)?)?);
        for entry in entries_of(source)? {
            let entry = entry?;
            let name = entry.file_name();
            if !is_new && self.is_cloned(&entry)? && present.remove(&name) {
                continue;
            }
            let Some(child) = open(source, &name)? else { continue };
            // A socket means nothing without its process.
            if !child.metadata()?.file_type().is_socket() {
                self.entry(&child, &clone.join(&name), is_new, depth + 1)?;
                present.remove(&name);
            }
        }
        present.iter().try_for_each(|it| remove(&clone.join(it)))?;
        if is_new || self.mirror.flushed_at.is_none_or(|at| changed_at(facts) >= at) {
            describe(source, facts, clone)?;
        } else {
            set_times(facts, clone)?;
        }
        self.mirror.folders.insert(clone.to_owned(), facts.ino());
        self.folders.insert(clone.to_owned());
        Ok(())
    }

    /// Goes through a folder that has got and lost no entry.
    fn same_names(
        &mut self,
        source: &File,
        facts: &Metadata,
        clone: &Path,
        depth: usize,
    ) -> Result<()> {
        for entry in entries_of(source)? {
            let entry = entry?;
            if !self.is_cloned(&entry)?
                && let Some(child) = open(source, &entry.file_name())?
                && !child.metadata()?.file_type().is_socket()
            {
                self.entry(&child, &clone.join(entry.file_name()), false, depth + 1)?;
            }
        }
        self.folders.insert(clone.to_owned());
        set_times(facts, clone)
    }

    /// Whether an entry needs nothing. Most do not, and the pause lasts as long as this takes for all: one system call each.
    fn is_cloned(&self, entry: &fs::DirEntry) -> Result<bool> {
        (self.go_on)()?;
        let is_calm =
            |it: Metadata| it.is_file() && it.nlink() == 1 && self.mirror.is_untouched(&it);
        Ok(self.is_whole && entry.metadata().is_ok_and(is_calm))
    }

    fn leaf(&self, source: &File, facts: &Metadata, clone: &Path) -> Result<()> {
        if facts.is_symlink() {
            symlink(target_of(source)?, clone)?;
        } else if facts.is_file() {
            let (from, to) = (File::open(path_of(source))?, File::create_new(clone)?);
            if self.is_live {
                from.sync_data()?;
            }
            if sys::ioctl_ficlone(&to, &from).is_err() {
                self.copy_data(&from, &to, facts.size(), clone)?;
            }
        } else {
            sys::mknodat(
                CWD,
                clone,
                FileType::from_raw_mode(facts.mode()),
                Mode::empty(),
                facts.rdev(),
            )?;
        }
        describe(source, facts, clone)
    }

    /// Holes stay holes.
    fn copy_data(&self, from: &File, mut to: &File, size: u64, clone: &Path) -> Result<()> {
        let find = |what| {
            sys::seek(from, what).or_else(|it| if it == Errno::NXIO { Ok(size) } else { Err(it) })
        };
        let mut at = find(SeekFrom::Data(0))?;
        while at < size {
            (self.go_on)()?;
            match &self.mirror.sparing {
                Some(disks) => disks.check_spare(clone, 0)?,
                None => check_room(clone)?,
            }
            let end = find(SeekFrom::Hole(at))?.min(size).min(at + CHUNK);
            sys::seek(from, SeekFrom::Start(at))?;
            to.seek(io::SeekFrom::Start(at))?;
            io::copy(&mut from.take(end - at), &mut to)?;
            at = find(SeekFrom::Data(end))?;
        }
        Ok(to.set_len(size)?)
    }
}

/// Calls `visit` with every regular file below `folder`. Fails at anything that could not be copied.
pub(super) fn each_file(
    folder: &File,
    depth: usize,
    visit: &dyn Fn(&Path, &Metadata) -> Result<()>,
) -> Result<()> {
    ensure!(depth < MAX_DEPTH, "the volume has folders that are nested more than {MAX_DEPTH} deep");
    for name in names_in(folder)? {
        let Some(child) = open(folder, &name)? else { continue };
        let facts = child.metadata()?;
        if facts.is_dir() {
            each_file(&child, depth + 1, visit)?;
        } else if facts.is_file() {
            visit(&path_of(&child), &facts)?;
        } else if facts.is_symlink() {
            target_of(&child).with_context(|| format!("could not copy `{}`", name.display()))?;
        }
    }
    Ok(())
}

/// Whether the file system of `folder` can clone a file without copying it. Creates the folder.
pub(super) fn shares_blocks(folder: &Path) -> Result<bool> {
    time_in(folder)?;
    let unnamed =
        || sys::open(folder, OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC, Mode::RUSR);
    Ok(unnamed().and_then(|from| sys::ioctl_ficlone(unnamed()?, from)).is_ok())
}

/// The present time as the file system of `folder` would note it. Creates the folder.
pub(super) fn time_in(folder: &Path) -> Result<FileTime> {
    fs::create_dir_all(folder)?;
    // This touches the folder even if it has that mode already.
    fs::set_permissions(folder, Permissions::from_mode(host::private::CLOSED))?;
    Ok(changed_at(&folder.metadata()?))
}

pub(super) fn changed_at(facts: &Metadata) -> FileTime {
    (facts.ctime(), facts.ctime_nsec())
}

/// Gets hold of an entry without opening it, which for a device could have effects.
fn open(folder: &File, name: &OsStr) -> io::Result<Option<File>> {
    match sys::openat(
        folder,
        name,
        OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC,
        Mode::empty(),
    ) {
        Ok(entry) => Ok(Some(entry.into())),
        Err(Errno::NOENT) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Debian's restic would silently change a target that is not UTF-8.
fn target_of(link: &File) -> Result<String> {
    let target = sys::readlinkat(link, "", Vec::new())?.into_string().ok();
    target.context(
        "it is a link whose target is not UTF-8, which restic cannot store; change or remove it",
    )
}

fn path_of(entry: &File) -> PathBuf {
    format!("/proc/self/fd/{}", entry.as_raw_fd()).into()
}

/// The `metadata` of these goes through the open folder too, and follows no link.
fn entries_of(folder: &File) -> io::Result<fs::ReadDir> {
    fs::read_dir(path_of(folder))
}

/// The last `depth` parts of the path of a clone.
fn within_volume(clone: &Path, depth: usize) -> &Path {
    clone.ancestors().nth(depth).and_then(|it| clone.strip_prefix(it).ok()).unwrap_or(clone)
}

fn names_in(folder: &File) -> io::Result<Vec<OsString>> {
    entries_of(folder)?.map(|it| Ok(it?.file_name())).collect()
}

pub(super) fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(facts) if facts.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

/// Copies owner, extended attributes, mode and times. The times come last, so an unfinished clone never looks whole.
pub(super) fn describe(source: &File, facts: &Metadata, clone: &Path) -> Result<()> {
    lchown(clone, Some(facts.uid()), Some(facts.gid()))?;
    if facts.is_file() || facts.is_dir() {
        let (source, mut value) = (path_of(source), Vec::new());
        // A new file may have inherited access lists from its folder.
        for name in attributes(clone)? {
            let _protected = sys::removexattr(clone, name.as_slice());
        }
        for name in attributes(&source)? {
            value.resize(MAX_ATTRIBUTES, 0);
            match sys::getxattr(&source, name.as_slice(), &mut value[..]) {
                Err(Errno::NODATA) => {}
                length => {
                    sys::setxattr(clone, name.as_slice(), &value[..length?], XattrFlags::empty())?
                }
            }
        }
    }
    if !facts.is_symlink() {
        sys::chmod(clone, Mode::from_raw_mode(facts.mode()))?;
    }
    set_times(facts, clone)
}

/// The kernel's limit for the value of an attribute, and for the list of their names.
const MAX_ATTRIBUTES: usize = 64 << 10;

fn attributes(path: &Path) -> io::Result<Vec<Vec<u8>>> {
    let mut list = Vec::with_capacity(MAX_ATTRIBUTES);
    match sys::listxattr(path, spare_capacity(&mut list)) {
        Ok(_) | Err(Errno::NOTSUP) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(list.split(|it| *it == 0).filter(|it| !it.is_empty()).map(<[u8]>::to_vec).collect())
}

fn set_times(facts: &Metadata, clone: &Path) -> Result<()> {
    let time = facts.modified()?;
    Ok(fs::set_times_nofollow(clone, FileTimes::new().set_accessed(time).set_modified(time))?)
}

#[cfg(test)]
mod tests;
