//! The files of `ekiden cp` on this machine.
//!
//! **Invariant:** an archive changes nothing outside the place that the arguments give it. Its names cannot choose that
//! place, no link below it is followed, and no file is written through a name that it had before.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use host::archive::{about, append};
use tar::{Archive, Builder, Entry, EntryType};
use tempfile::NamedTempFile;
use walkdir::WalkDir;

use super::rules::{self, Found, Place, Source};

/// A file of a container must not give the rights of whoever has copied it to others.
const SET_ID: u32 = 0o6000;
/// As many as Linux follows.
const MAX_LINKS: usize = 40;

/// What to pack for a path that was typed, and whether that is a folder.
pub(super) fn source(path: &Path, follows_link: bool) -> io::Result<(PathBuf, bool)> {
    let find = || {
        let is_followed = follows_link || rules::names_folder(path);
        let real = if is_followed { path.canonicalize()? } else { path.to_owned() };
        let kind = fs::symlink_metadata(&real)?.file_type();
        require(
            kind.is_dir() || kind.is_file() || kind.is_symlink(),
            "it is no file, folder or link",
        )?;
        Ok((real, kind.is_dir()))
    };
    find().map_err(about(path))
}

/// Without a name, packs only what is in `source`.
pub(super) fn pack(source: &Path, name: Option<&OsStr>, to: &mut dyn Write) -> io::Result<()> {
    let (mut archive, mut inodes) = (Builder::new(to), BTreeMap::new());
    let walk = WalkDir::new(source).follow_root_links(false).min_depth(name.is_none().into());
    for entry in walk.sort_by_file_name() {
        let path = entry?.into_path();
        let below = path.strip_prefix(source).map_err(io::Error::other)?;
        let name = PathBuf::from_iter(name.into_iter().chain(below));
        append(&mut archive, &path, &name, &mut inodes).map_err(about(&path))?;
    }
    archive.finish()
}

/// Unpacks the engine's archive of `source`, whose first entry is that path itself. Returns what it has left out.
pub(super) fn unpack(
    from: &mut dyn Read,
    source: &Path,
    destination: &Path,
) -> io::Result<Vec<PathBuf>> {
    let (mut archive, mut unpacking) = (Archive::new(from), None);
    for entry in archive.entries()? {
        let mut entry = entry?;
        let name = entry.path()?.into_owned();
        let work = match &mut unpacking {
            Some(work) => work,
            None => {
                let is_folder = entry.header().entry_type().is_dir();
                unpacking.insert(Unpacking::new(
                    Source { path: source, is_folder },
                    &name,
                    destination,
                )?)
            }
        };
        work.extract(&mut entry, &name).map_err(about(&name))?;
    }
    // Only the end of the stream tells whether it was whole.
    io::copy(archive.into_inner(), &mut io::sink())?;
    unpacking.ok_or_else(|| io::Error::other("the container has sent an empty archive"))?.finish()
}

struct Unpacking {
    /// The name of the source in the archive.
    prefix: PathBuf,
    /// Where the source arrives. Everything else is below it.
    top: PathBuf,
    /// Whether `top` is the user's own folder, which only gets contents.
    is_top_kept: bool,
    /// With their modes and times, which they get last.
    folders: BTreeMap<PathBuf, (u32, SystemTime)>,
    left_out: Vec<PathBuf>,
}

impl Unpacking {
    fn new(source: Source<'_>, first: &Path, destination: &Path) -> io::Result<Self> {
        let (real, found) = look_up(destination).map_err(about(destination))?;
        let Place { folder, name } = rules::place(source, destination, &real, found)?;
        let folder = Path::new(".").join(folder);
        let mut top = folder.canonicalize().map_err(about(&folder))?;
        top.extend(&name);
        let (folders, left_out) = Default::default();
        Ok(Self { prefix: plain(first)?, top, is_top_kept: name.is_none(), folders, left_out })
    }

    /// Where a name of the archive belongs. The archive must have brought the folder that it is in.
    fn path_of(&self, name: &Path) -> io::Result<PathBuf> {
        let (name, mut path) = (plain(name)?, self.top.clone());
        let below = name.strip_prefix(&self.prefix);
        path.extend(below.map_err(|_| io::Error::other("it is not in what was asked for"))?);
        let is_inside =
            path == self.top || path.parent().is_some_and(|it| self.folders.contains_key(it));
        require(is_inside, "its path leads through a link or a file").map(|()| path)
    }

    fn extract(&mut self, entry: &mut Entry<'_, &mut dyn Read>, name: &Path) -> io::Result<()> {
        let (path, header) = (self.path_of(name)?, entry.header());
        let (kind, mode) = (header.entry_type(), header.mode()? & 0o7777);
        let time =
            UNIX_EPOCH.checked_add(Duration::from_secs(header.mtime()?)).unwrap_or(UNIX_EPOCH);
        // A folder is never replaced, so what is in `folders` stays a folder.
        let was_folder = fs::symlink_metadata(&path).ok().map(|it| it.is_dir());
        require(
            was_folder.is_none_or(|it| it == kind.is_dir()),
            "a folder cannot replace a file or a link, nor the other way round",
        )?;
        let target = entry.link_name()?.unwrap_or_default().into_owned();
        match kind {
            EntryType::Directory => {
                was_folder.map_or_else(|| fs::create_dir(&path), |_| Ok(()))?;
                self.folders.insert(path, (mode, time));
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                // A copy that breaks off spares the file that was there.
                let mut file = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
                let mut writer = io::BufWriter::with_capacity(256 << 10, file.as_file_mut());
                require(io::copy(entry, &mut writer)? == entry.size(), "the archive is cut off")?;
                stamp(writer.into_inner()?, mode & !SET_ID, time)?;
                file.persist(path)?;
            }
            EntryType::Symlink => {
                host::durable::remove_if_exists(&path)?;
                symlink(target, path)?;
            }
            EntryType::Link => {
                let target = self.path_of(&target)?;
                host::durable::remove_if_exists(&path)?;
                fs::hard_link(target, path)?;
            }
            _ => self.left_out.push(name.to_owned()),
        }
        Ok(())
    }

    fn finish(self) -> io::Result<Vec<PathBuf>> {
        let own = self.folders.iter().filter(|(path, _)| !self.is_top_kept || **path != self.top);
        for (path, (mode, time)) in own.rev() {
            File::open(path).and_then(|it| stamp(&it, *mode, *time)).map_err(about(path))?;
        }
        Ok(self.left_out)
    }
}

/// What is at a destination, and where that is once the user's own links have been followed.
fn look_up(destination: &Path) -> io::Result<(PathBuf, Found)> {
    let mut path = PathBuf::from_iter(destination.components());
    for _ in 0..MAX_LINKS {
        match fs::symlink_metadata(&path) {
            Ok(it) if it.is_symlink() => path = path.with_file_name(path.read_link()?),
            Ok(it) if it.is_dir() => return Ok((path, Found::Folder)),
            Ok(it) if it.is_file() => return Ok((path, Found::File)),
            Ok(_) => {
                return Err(io::Error::other(
                    "it is no file or folder; `-` writes an archive to standard output",
                ));
            }
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok((path, Found::Nothing)),
            Err(error) => return Err(error),
        }
    }
    Err(io::Error::other("it has too many links"))
}

/// A name without `/` and `.` at its start.
fn plain(name: &Path) -> io::Result<PathBuf> {
    require(name.components().all(|it| it != Component::ParentDir), "a name may not contain `..`")?;
    Ok(name.components().filter(|it| matches!(it, Component::Normal(_))).collect())
}

fn stamp(file: &File, mode: u32, time: SystemTime) -> io::Result<()> {
    file.set_modified(time)?;
    file.set_permissions(Permissions::from_mode(mode))
}

fn require(holds: bool, problem: &str) -> io::Result<()> {
    if holds { Ok(()) } else { Err(io::Error::new(ErrorKind::InvalidData, problem)) }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use tar::EntryType::{Directory, Fifo, Link, Regular, Symlink};
    use tar::Header;

    use super::*;

    /// Writes names as they are, which `Builder` would refuse.
    fn archive(entries: &[(EntryType, &str, &str)]) -> Vec<u8> {
        let mut all = Builder::new(Vec::new());
        for (kind, name, rest) in entries {
            let (mut header, data) = (Header::new_gnu(), if *kind == Regular { *rest } else { "" });
            let old = header.as_old_mut();
            old.name[..name.len()].copy_from_slice(name.as_bytes());
            old.linkname[..rest.len()].copy_from_slice(rest.as_bytes());
            header.set_entry_type(*kind);
            header.set_size(data.len() as u64);
            header.set_mode(0o4750);
            header.set_mtime(1_000);
            header.set_cksum();
            all.append(&header, data.as_bytes()).unwrap();
        }
        all.into_inner().unwrap()
    }

    #[test]
    fn a_folder_keeps_its_names_modes_times_and_links_there_and_back() {
        let root = tempfile::tempdir().unwrap();
        let sent = archive(&[
            (Directory, "数据/", ""),
            (Regular, "数据/报告.txt", "你好"),
            (Link, "数据/same", "数据/报告.txt"),
            (Symlink, "数据/link", "../elsewhere"),
            (Fifo, "数据/pipe", ""),
        ]);
        let left_out = unpack(&mut &sent[..], "/数据".as_ref(), root.path()).unwrap();
        assert_eq!(left_out, [Path::new("数据/pipe")]);

        let (mut back, long) = (Vec::new(), "长".repeat(60));
        pack(&root.path().join("数据"), Some(long.as_ref()), &mut back).unwrap();
        let copy = root.path().join("copy");
        unpack(&mut &back[..], long.as_ref(), &copy).unwrap();
        assert_eq!(fs::read_to_string(copy.join("same")).unwrap(), "你好");
        let file = copy.join("报告.txt").metadata().unwrap();
        assert_eq!((file.mode() & 0o7777, file.mtime(), file.nlink()), (0o750, 1_000, 2));
        assert_eq!(copy.join("link").read_link().unwrap(), Path::new("../elsewhere"));
        assert_eq!(copy.metadata().unwrap().mtime(), 1_000);
    }

    #[test]
    fn no_archive_changes_anything_outside_of_its_place() {
        let top = (Directory, "a/", "");
        for (entries, is_refused) in [
            (vec![top, (Regular, "a/../../victim", "x")], true),
            (vec![top, (Regular, "sibling", "x")], true),
            (vec![top, (Symlink, "a/up", "../.."), (Regular, "a/up/victim", "x")], true),
            (vec![top, (Symlink, "a/up", "../.."), (Directory, "a/up/", "")], true),
            (vec![top, (Regular, "a/old/victim", "x")], true),
            (vec![top, (Directory, "a/old/", ""), (Regular, "a/old/victim", "x")], true),
            (vec![top, (Directory, "a/d/", ""), (Symlink, "a/d", "../..")], true),
            (vec![top, (Link, "a/h", "../victim")], true),
            (vec![top, (Link, "a/h", "a/old/victim")], true),
            (vec![top, (Symlink, "a/f", "../../victim"), (Regular, "a/f", "x")], false),
            (vec![top, (Regular, "a/twin", "x")], false),
            (vec![(Directory, "sibling/", ""), (Regular, "/sibling/f", "x")], false),
        ] {
            let root = tempfile::tempdir().unwrap();
            let (victim, into) = (root.path().join("victim"), root.path().join("into"));
            fs::create_dir_all(into.join("a")).unwrap();
            fs::write(&victim, "safe").unwrap();
            symlink(root.path(), into.join("a/old")).unwrap();
            fs::hard_link(&victim, into.join("a/twin")).unwrap();
            let mode = root.path().metadata().unwrap().mode();
            let outcome = unpack(&mut &archive(&entries)[..], "/a".as_ref(), &into);
            assert_eq!(outcome.is_err(), is_refused, "{entries:?}");
            assert_eq!(fs::read_to_string(victim).unwrap(), "safe", "{entries:?}");
            let counts = [root.path(), &into].map(|it| it.read_dir().unwrap().count());
            assert_eq!(
                (counts, root.path().metadata().unwrap().mode()),
                ([2, 1], mode),
                "{entries:?}"
            );
        }
    }

    #[test]
    fn a_single_link_leads_nothing_after_it_and_a_cut_spares_the_old_file() {
        let root = tempfile::tempdir().unwrap();
        let (link, file) = (root.path().join("link"), root.path().join("file"));
        let sent = archive(&[(Symlink, "a", "."), (Regular, "a/file", "x")]);
        assert!(unpack(&mut &sent[..], "/a".as_ref(), &link).is_err() && !file.exists());

        fs::write(&file, "old").unwrap();
        let sent = archive(&[(Regular, "a", "the new text")]);
        assert!(unpack(&mut &sent[..515], "/a".as_ref(), &file).is_err());
        assert_eq!(fs::read_to_string(&file).unwrap(), "old");
        assert_eq!(root.path().read_dir().unwrap().count(), 2);
    }
}
