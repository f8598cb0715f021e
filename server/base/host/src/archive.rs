//! Folders as tar streams, with owners, modes, times and links.
//!
//! **Invariant:** no link is followed, in either direction. Devices, pipes and sockets are left out, and no file keeps a
//! set-id bit, so an archive cannot give anybody on this machine more rights.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry as Slot;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, lchown};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use rustix::fs::OFlags;
use tar::{Archive, Builder, Entry, EntryType, Header};
use walkdir::WalkDir;

const SET_ID: u32 = 0o6000;
const BLOCK: u64 = 512;

/// Writes `folder` and all that is in it.
///
/// # Errors
/// If a file cannot be read, or shrinks meanwhile. What has been written is of no use then.
pub fn pack(folder: &Path, to: &mut dyn Write) -> io::Result<()> {
    let (mut archive, mut inodes) = (Builder::new(to), BTreeMap::new());
    let folder = &folder.canonicalize().map_err(about(folder))?;
    for entry in WalkDir::new(folder).sort_by_file_name() {
        let path = entry?.into_path();
        let name = Path::new(".").join(path.trim_prefix(folder));
        append(&mut archive, &path, &name, &mut inodes).map_err(about(&name))?;
    }
    archive.finish()
}

/// Writes what is at `path` under `name`, without what is in it. `inodes` has the files that hard links may lead to.
///
/// # Errors
/// As for [`pack`].
pub fn append(
    archive: &mut Builder<&mut dyn Write>,
    path: &Path,
    name: &Path,
    inodes: &mut BTreeMap<(u64, u64), PathBuf>,
) -> io::Result<()> {
    let (facts, mut header) = (fs::symlink_metadata(path)?, Header::new_gnu());
    header.set_metadata(&facts);
    header.set_mode(facts.mode() & 0o7777 & if facts.is_dir() { !0 } else { !SET_ID });
    if facts.is_dir() {
        return archive.append_data(&mut header, name, io::empty());
    } else if facts.is_symlink() {
        return archive.append_link(&mut header, name, fs::read_link(path)?);
    } else if !facts.is_file() {
        return Ok(());
    }
    match (facts.nlink() > 1).then(|| inodes.entry((facts.dev(), facts.ino()))) {
        Some(Slot::Occupied(first)) => {
            header.set_entry_type(EntryType::Link);
            header.set_size(0);
            return archive.append_link(&mut header, name, first.get());
        }
        Some(Slot::Vacant(slot)) => drop(slot.insert(name.to_owned())),
        None => {}
    }
    let file = File::options()
        .read(true)
        .custom_flags(OFlags::NOFOLLOW.bits().cast_signed())
        .open(path)?;
    let mut content = file.take(facts.len());
    archive.append_data(&mut header, name, &mut content)?;
    require(content.limit() == 0, "it has shrunk while it was read; stop what writes to it")
}

/// Copies an archive of [`pack`], with everything in it below `name`.
///
/// # Errors
/// If it is damaged, or cannot be written.
pub fn nest(from: &mut dyn Read, name: &str, to: &mut dyn Write) -> io::Result<()> {
    let (mut archive, mut nested, above) = (Archive::new(from), Builder::new(to), Path::new(name));
    for entry in archive.entries()? {
        let entry = entry?;
        let (mut header, path) = (entry.header().clone(), above.join(entry.path()?));
        match entry.link_name()?.map(std::borrow::Cow::into_owned) {
            Some(target) if header.entry_type().is_symlink() => {
                nested.append_link(&mut header, path, target)?
            }
            Some(target) => nested.append_link(&mut header, path, above.join(target))?,
            None => nested.append_data(&mut header, path, entry)?,
        }
    }
    io::copy(archive.into_inner(), &mut io::sink())?;
    nested.finish()
}

/// Fills the empty `folder`, which nobody else may write to meanwhile. Only root can keep the owners.
///
/// # Errors
/// If the archive is damaged or cut off, or leads out of the folder.
pub fn unpack(from: &mut dyn Read, folder: &Path) -> io::Result<()> {
    let (mut archive, mut folders) = (Archive::new(from), BTreeMap::new());
    let mode = fs::metadata(folder)?.permissions();
    fs::set_permissions(folder, Permissions::from_mode(0o700))?;
    for (at, entry) in archive.entries()?.enumerate() {
        let mut entry = entry.map_err(|error| match error.kind() {
            ErrorKind::Other if at == 0 => {
                io::Error::other("this is no tar archive; if it is compressed, decompress it first")
            }
            _ => error,
        })?;
        let name = entry.path()?.into_owned();
        let made = extract(&mut entry, folder, &name).map_err(about(&name))?;
        folders.extend(made);
    }
    // The reader stops at the first of the two empty blocks, and also where a stream ends between two files.
    require(
        io::copy(archive.into_inner(), &mut io::sink())? >= BLOCK,
        "the archive is empty or cut off",
    )?;
    fs::set_permissions(folder, mode)?;
    // Only now, since a folder's owner could put a link in our way, and its mode could shut us out.
    folders.iter().rev().try_for_each(|(path, it)| it.apply(path))
}

/// Owner, mode and time of an entry.
struct Facts {
    owner: [u32; 2],
    mode: u32,
    seconds: u64,
}

impl Facts {
    fn of(header: &Header) -> io::Result<Self> {
        let id = |it: u64| u32::try_from(it).map_err(io::Error::other);
        Ok(Self {
            owner: [id(header.uid()?)?, id(header.gid()?)?],
            mode: header.mode()? & 0o7777,
            seconds: header.mtime()?,
        })
    }

    fn apply_owner(&self, path: &Path) -> io::Result<()> {
        if rustix::process::geteuid().is_root() {
            lchown(path, Some(self.owner[0]), Some(self.owner[1]))
        } else {
            Ok(())
        }
    }

    fn apply(&self, path: &Path) -> io::Result<()> {
        let time = UNIX_EPOCH.checked_add(Duration::from_secs(self.seconds)).unwrap_or(UNIX_EPOCH);
        File::open(path)?.set_modified(time)?;
        self.apply_owner(path)?;
        fs::set_permissions(path, Permissions::from_mode(self.mode))
    }
}

/// Returns a folder with what it has yet to get.
fn extract(
    entry: &mut Entry<'_, &mut dyn Read>,
    root: &Path,
    name: &Path,
) -> io::Result<Option<(PathBuf, Facts)>> {
    let kind = entry.header().entry_type();
    let is_file = matches!(kind, EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse);
    if !(is_file || matches!(kind, EntryType::Directory | EntryType::Symlink | EntryType::Link)) {
        return Ok(None);
    }
    let is_mapped = entry
        .pax_extensions()?
        .is_some_and(|all| all.flatten().any(|it| it.key_bytes().starts_with(b"GNU.sparse.")));
    require(
        !is_mapped,
        "sparse files of this format cannot be read; pack it with --format=gnu, or without --sparse",
    )?;
    let (path, facts) = (within(root, name)?, Facts::of(entry.header())?);
    if kind.is_dir() {
        return make_folder(&path).map(|()| Some((path, facts)));
    }
    crate::durable::remove_if_exists(&path)?;
    let target = entry.link_name()?.unwrap_or_default().into_owned();
    if is_file {
        let copied = io::copy(entry, &mut File::create_new(&path)?)?;
        require(copied == entry.size(), "the archive is cut off")?;
        Facts { mode: facts.mode & !SET_ID, ..facts }.apply(&path)?;
    } else if kind.is_symlink() {
        std::os::unix::fs::symlink(target, &path)?;
        facts.apply_owner(&path)?;
    } else {
        fs::hard_link(within(root, &target)?, &path)?;
    }
    Ok(None)
}

/// Where `name` lies below `root`. Makes the folders above it.
fn within(root: &Path, name: &Path) -> io::Result<PathBuf> {
    let mut path = root.to_owned();
    for part in name.components() {
        require(part != Component::ParentDir, "a path may not contain `..`")?;
        if let Component::Normal(part) = part {
            make_folder(&path)?;
            path.push(part);
        }
    }
    Ok(path)
}

fn make_folder(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(facts) => require(facts.is_dir(), "its path leads through a link or a file"),
        Err(_) => fs::create_dir(path)
            .and_then(|()| fs::set_permissions(path, Permissions::from_mode(0o755))),
    }
}

fn require(holds: bool, problem: &str) -> io::Result<()> {
    if holds { Ok(()) } else { Err(io::Error::new(ErrorKind::InvalidData, problem)) }
}

/// Adds the path to an error.
pub fn about(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| {
        io::Error::new(
            error.kind(),
            format!("`{}`: {error}", crate::text::inert(&path.to_string_lossy())),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn shell(folder: &Path, script: &str) -> Vec<u8> {
        let output = Command::new("sh").args(["-ec", script]).current_dir(folder).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        output.stdout
    }

    #[test]
    fn a_folder_keeps_owners_modes_and_links_but_no_set_id_bit_or_special_file() {
        let root = tempfile::tempdir().unwrap();
        let at = |name| root.path().join(name);
        let by_tar = shell(root.path(), "mkdir a ours theirs back; cd a; mkdir 文件; echo x > 文件/$(printf %0200d 1); echo y > run; ln run twin
            ln -s /etc out; mkfifo pipe; chown -hR 70:71 . 2>&- || true; chmod 6755 run; chmod 2750 文件 .; tar c .");
        let mut packed = Vec::new();
        pack(&at("a"), &mut packed).unwrap();
        unpack(&mut &packed[..], &at("ours")).unwrap();
        unpack(&mut &by_tar[..], &at("theirs")).unwrap();
        fs::write(at("packed"), packed).unwrap();
        shell(root.path(), "tar xpf packed -C back; chmod 0755 a/run");
        let list = |name| {
            String::from_utf8(shell(&at(name), "find . ! -name pipe -printf '%p %y %m %U:%G %n %l\\n' -type f -printf '%s %Ts\\n' | sort")).unwrap()
        };
        for copy in ["ours", "theirs", "back"] {
            assert_eq!(list(copy), list("a"), "{copy}");
            assert!(!at(copy).join("pipe").exists());
        }
    }

    #[test]
    fn an_archive_that_leads_outside_or_is_not_whole_is_refused() {
        for (script, problem) in [
            ("tar cP ../outside/file", "`..`"),
            ("tar c link link/file", "through a link"),
            ("ln own twin; tar c --transform s,own,link/file,RS link own twin", "through a link"),
            ("tar c own link | head -c 1024", "cut off"),
            ("tar c own | head -c 513", "cut off"),
            ("true", "empty"),
            ("tar cz own", "decompress"),
        ] {
            let root = tempfile::tempdir().unwrap();
            let archive = shell(
                root.path(),
                &format!(
                    "mkdir a b outside; echo old > outside/file; cd a; echo own > own; ln -s ../outside link; {script}; echo new > link/file"
                ),
            );
            let error = unpack(&mut &archive[..], &root.path().join("b")).unwrap_err().to_string();
            assert!(error.contains(problem), "{script}: {error}");
            assert_eq!(shell(root.path(), "cat outside/*; stat -c %h outside/file"), b"new\n1\n");
        }
    }
}
