//! A file or a folder as a list, which names the content of each file by its digest.
//!
//! ```text
//! ekiden-files 1
//! d 755 0 0 .
//! f 600 70 70 tls/my%20key 1704 3a7b…
//! l 777 0 0 current tls/my%20key
//! ```
//!
//! Times are left out, so that a new checkout of the same files is no change.
//!
//! **Invariant:** every path is relative, has no `..`, and lies in a folder of the list. So none leads through a link.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Component, Path, PathBuf};

use model::content::{Digest, MAX_BYTES, Permissions};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode, percent_encode};
use rustix::fs::OFlags;
use walkdir::os::unix::MetadataExt as _;
use walkdir::{Metadata, WalkDir};

use crate::{about, hash, invalid};

/// The most files, folders and links of one tree.
pub const MAX_ENTRIES: usize = 250_000;
/// The most bytes of a list.
pub const MAX_LIST: u64 = 64 << 20;

pub(crate) const HEAD: &str = "ekiden-files 1\n";
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'%');
const SET_ID: u32 = 0o6000;
const MAX_NAME: usize = 255;
const MAX_PATH: usize = 3_000;

/// A file or a folder with all that is in it. Its top has the empty path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tree(pub(crate) BTreeMap<PathBuf, Entry>);

/// One item of a tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub kind: Kind,
    pub permissions: Permissions,
}

/// What an entry is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    Folder,
    File {
        digest: Digest,
        size: u64,
    },
    /// A symbolic link, which is never followed here.
    Link(PathBuf),
}

impl Tree {
    /// A folder with nothing in it.
    pub fn empty(permissions: Permissions) -> Self {
        Self([(PathBuf::new(), Entry { kind: Kind::Folder, permissions })].into())
    }

    /// The same tree with other permissions for its top.
    #[must_use]
    pub fn with_top(mut self, permissions: Permissions) -> Self {
        self.0.entry(PathBuf::new()).and_modify(|it| it.permissions = permissions);
        self
    }

    /// The same tree with these folders, and those that lead to them, wherever it has nothing else in their place.
    #[must_use]
    pub fn with_folders(mut self, paths: &[String], permissions: Permissions) -> Self {
        for path in paths {
            let mut at = PathBuf::new();
            for name in Path::new(path) {
                if self.0[&at].kind != Kind::Folder {
                    break;
                }
                at.push(name);
                self.0.entry(at.clone()).or_insert(Entry { kind: Kind::Folder, permissions });
            }
        }
        self
    }

    /// Reads a file or a folder. Only a link at `top` itself is followed. Devices, pipes, sockets and `.git` are left out.
    ///
    /// # Errors
    /// If something cannot be read, or the tree exceeds a limit.
    pub fn scan(top: &Path) -> io::Result<Self> {
        let top = &top.canonicalize().map_err(about(top))?;
        let walk = WalkDir::new(top).into_iter();
        let (mut found, mut bytes) = (Vec::new(), 0);
        // The limits come first, since reading a wrong folder could take an hour.
        for item in walk.filter_entry(|it| it.depth() == 0 || it.file_name() != ".git") {
            let (facts, path) = item.and_then(|it| Ok((it.metadata()?, it.into_path())))?;
            bytes += if facts.is_file() { facts.len() } else { 0 };
            found.push((path, facts));
            check_size(found.len(), bytes)?;
        }
        let mut entries = BTreeMap::new();
        for (path, facts) in found {
            let name = path.trim_prefix(top).to_owned();
            entries.extend(Entry::read(&path, &facts).map_err(about(&path))?.map(|it| (name, it)));
        }
        Self::checked(entries)
    }

    /// Reads a list.
    ///
    /// # Errors
    /// If it is malformed, exceeds a limit, or has a path that leaves the tree.
    pub fn parse(list: &[u8]) -> io::Result<Self> {
        let text = str::from_utf8(list).ok().and_then(|it| it.strip_prefix(HEAD));
        let mut entries = BTreeMap::new();
        for (line, number) in
            text.ok_or_else(|| invalid("this is no list of files"))?.lines().zip(2..)
        {
            let malformed = || invalid(format!("line {number} of the list of files is malformed"));
            let (path, entry) = Entry::parse(line).ok_or_else(malformed)?;
            check_path(&path).map_err(about(&path))?;
            if entries.insert(path, entry).is_some() {
                return Err(malformed());
            }
            check_size(entries.len(), 0)?;
        }
        Self::checked(entries)
    }

    fn checked(entries: BTreeMap<PathBuf, Entry>) -> io::Result<Self> {
        let is_folder = |path: &Path| entries.get(path).is_some_and(|it| it.kind == Kind::Folder);
        if entries.get(Path::new("")).is_none_or(|it| matches!(it.kind, Kind::Link(_))) {
            return Err(invalid("it is neither an ordinary file nor a folder"));
        }
        if let Some(path) = entries.keys().find(|it| !it.parent().is_none_or(is_folder)) {
            return Err(about(path)(invalid("its path leads through a link or a file")));
        }
        let tree = Self(entries);
        check_size(tree.0.len(), tree.bytes()).map(|()| tree)
    }

    /// The list, whose digest is the tree's root.
    pub fn list(&self) -> Vec<u8> {
        let escaped =
            |path: &Path| percent_encode(path.as_os_str().as_bytes(), ESCAPED).to_string();
        let mut text = HEAD.to_owned();
        for (path, Entry { kind, permissions: Permissions { mode, uid, gid } }) in &self.0 {
            let path = if path.as_os_str().is_empty() { ".".to_owned() } else { escaped(path) };
            let (letter, rest) = match kind {
                Kind::Folder => ('d', String::new()),
                Kind::File { digest, size } => ('f', format!(" {size} {}", digest.hex())),
                Kind::Link(target) => ('l', format!(" {}", escaped(target))),
            };
            text += &format!("{letter} {mode:o} {uid} {gid} {path}{rest}\n");
        }
        text.into()
    }

    /// All entries, each folder before what is in it.
    pub fn entries(&self) -> &BTreeMap<PathBuf, Entry> {
        &self.0
    }

    /// The path, the digest and the size of each file.
    pub fn files(&self) -> impl Iterator<Item = (&Path, Digest, u64)> {
        self.0.iter().filter_map(|(path, it)| match it.kind {
            Kind::File { digest, size } => Some((&**path, digest, size)),
            Kind::Folder | Kind::Link(_) => None,
        })
    }

    /// Whether it is a single file.
    pub fn is_file(&self) -> bool {
        self.0.get(Path::new("")).is_some_and(|it| it.kind != Kind::Folder)
    }

    /// The size of all files.
    pub fn bytes(&self) -> u64 {
        self.files().map(|(.., size)| size).fold(0, u64::saturating_add)
    }
}

impl Entry {
    /// `None` for what no tree can have.
    fn read(path: &Path, facts: &Metadata) -> io::Result<Option<Self>> {
        let kind = if facts.is_dir() {
            Kind::Folder
        } else if facts.is_symlink() {
            Kind::Link(fs::read_link(path)?)
        } else if facts.is_file() {
            let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed();
            let (digest, size) =
                hash::of_stream(File::options().read(true).custom_flags(flags).open(path)?)?;
            Kind::File { digest, size }
        } else {
            return Ok(None);
        };
        Ok(Some(Self::new(kind, facts.mode(), facts.uid(), facts.gid())))
    }

    fn new(kind: Kind, mode: u32, uid: u32, gid: u32) -> Self {
        let mode = mode & 0o7777 & if kind == Kind::Folder { !0 } else { !SET_ID };
        Self { kind, permissions: Permissions { mode, uid, gid } }
    }

    fn parse(line: &str) -> Option<(PathBuf, Self)> {
        let path = |text: &str| {
            PathBuf::from(OsString::from_vec(percent_decode(text.as_bytes()).collect()))
        };
        // To `chown`, the highest number means "leave it as it is".
        let id = |text: &str| text.parse().ok().filter(|it| *it != u32::MAX);
        let words = Vec::from_iter(line.splitn(8, ' '));
        let (&[letter, mode, uid, gid, name], rest) = words.split_first_chunk()?;
        let kind = match (letter, rest) {
            ("d", []) => Kind::Folder,
            ("f", [size, hex]) => {
                Kind::File { digest: Digest::from_hex(hex)?, size: size.parse().ok()? }
            }
            ("l", [target]) if !target.is_empty() => Kind::Link(path(target)),
            _ => return None,
        };
        let entry = Self::new(kind, u32::from_str_radix(mode, 8).ok()?, id(uid)?, id(gid)?);
        Some((if name == "." { PathBuf::new() } else { path(name) }, entry))
    }
}

fn check_path(path: &Path) -> io::Result<()> {
    let is_name = |it| matches!(it, Component::Normal(name) if name.len() <= MAX_NAME);
    let bytes = path.as_os_str().as_bytes();
    if path.components().all(is_name) && bytes.len() <= MAX_PATH && !bytes.contains(&0) {
        return Ok(());
    }
    Err(invalid(format!(
        "a path must stay within its tree, and have at most {MAX_PATH} bytes with names of at most {MAX_NAME}"
    )))
}

fn check_size(entries: usize, bytes: u64) -> io::Result<()> {
    if entries <= MAX_ENTRIES && bytes <= MAX_BYTES {
        return Ok(());
    }
    Err(invalid(format!(
        "it has more than {MAX_ENTRIES} files or {} GiB; bring such data in with `ekiden volume import`",
        MAX_BYTES >> 30
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_keeps_odd_names_modes_and_links_but_no_time_set_id_bit_or_pipe() {
        let top = tempfile::tempdir().unwrap();
        let script = r#"mkdir 图片 .git; echo x > "图片/a b%"; echo y > "$(printf 'caf\351\n.')"; echo z > run
            chmod 6750 run; ln -s /etc out; mkfifo pipe"#;
        let shell = |script| {
            std::process::Command::new("sh").args(["-ec", script]).current_dir(&top).status()
        };
        assert!(shell(script).unwrap().success());
        let tree = Tree::scan(top.path()).unwrap();
        assert_eq!(Tree::parse(&tree.list()).unwrap(), tree);
        assert_eq!((tree.0.len(), tree.bytes()), (6, 6));
        assert_eq!(tree.0[Path::new("run")].permissions.mode, 0o750);
        assert_eq!(tree.0[Path::new("out")].kind, Kind::Link("/etc".into()));
        assert!(shell("touch -d 2001-01-01 run").unwrap().success());
        assert_eq!(Tree::scan(top.path()).unwrap(), tree);
        assert!(Tree::scan(&top.path().join("run")).unwrap().is_file());
        assert!(Tree::scan(&top.path().join("pipe")).is_err());
    }

    #[test]
    fn a_list_that_leaves_its_tree_is_refused() {
        for (lines, problem) in [
            ("d 755 0 0 ..", "within its tree"),
            ("d 755 0 0 %2Fetc", "within its tree"),
            ("d 755 0 0 a\nd 755 0 0 a/../..", "within its tree"),
            ("l 777 0 0 a /etc\nd 755 0 0 a/b", "through a link"),
            ("d 755 0 0 a\nl 777 0 0 a/ /etc", "line 4"),
            ("c 666 0 0 null", "line 3"),
        ] {
            let error =
                Tree::parse(format!("{HEAD}d 755 0 0 .\n{lines}\n").as_bytes()).unwrap_err();
            assert!(error.to_string().contains(problem), "{lines}: {error}");
        }
        assert!(Tree::parse(format!("{HEAD}l 777 0 0 . /etc\n").as_bytes()).is_err());
    }
}
