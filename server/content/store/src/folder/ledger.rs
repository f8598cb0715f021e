//! Which tree a folder was last brought up to date with: a line of JSON, and then the tree's list.
//!
//! The ledger stays behind when a volume moves or is restored. So the folder also carries the tree's digest as an extended
//! attribute, which copies of it keep. A folder with neither counts as written unless it is empty.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use host::durable;
use model::content::Digest;
use rustix::fs::{XattrFlags, getxattr, setxattr};
use serde::{Deserialize, Serialize};

use super::{Folder, as_folder};
use crate::Store;
use crate::store::if_found;
use crate::tree::{Entry, Tree};

const ATTRIBUTE: &str = "user.ekiden.files";

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) root: Option<Digest>,
    pub(super) entries: BTreeMap<PathBuf, Entry>,
    /// The paths whose change was left out, because the program had changed them too.
    pub(super) pending: BTreeSet<PathBuf>,
    /// A file that has not changed since then is as the entries say.
    pub(super) seconds: i64,
    /// Whether a program had written before this tree was applied.
    pub(super) is_mixed: bool,
    /// Whether it comes from its file.
    pub(super) is_stored: bool,
}

#[derive(Serialize, Deserialize)]
struct Head {
    root: Digest,
    pending: Vec<Vec<u8>>,
    /// Whether writes of the program may be older than the ledger.
    is_mixed: bool,
}

impl Ledger {
    pub(super) fn read(folder: &Folder, store: &Store) -> io::Result<Self> {
        let Some(bytes) = if_found(fs::read(&folder.ledger))? else {
            let mut root = [0; 32];
            let root = (getxattr(&folder.data, ATTRIBUTE, &mut root[..]) == Ok(32))
                .then_some(Digest(root));
            let entries = root.and_then(|it| store.tree(it).ok()).map(|it| as_folder(it).0);
            return Ok(Self { root, entries: entries.unwrap_or_default(), ..Self::default() });
        };
        let (head, list) =
            bytes.split_at(bytes.iter().position(|it| *it == b'\n').map_or(0, |at| at + 1));
        let Head { root, pending, is_mixed } = serde_json::from_slice(head)?;
        Ok(Self {
            root: Some(root),
            entries: Tree::parse(list)?.0,
            pending: pending.into_iter().map(|it| OsString::from_vec(it).into()).collect(),
            seconds: if is_mixed { 0 } else { fs::metadata(&folder.ledger)?.mtime() },
            is_mixed,
            is_stored: true,
        })
    }

    pub(super) fn write(
        folder: &Folder,
        root: Digest,
        tree: &Tree,
        pending: &BTreeSet<PathBuf>,
        is_mixed: bool,
    ) -> io::Result<()> {
        let pending = pending.iter().map(|it| it.as_os_str().as_bytes().to_vec()).collect();
        let bytes =
            [serde_json::to_vec(&Head { root, pending, is_mixed })?, vec![b'\n'], tree.list()]
                .concat();
        let _unsupported = setxattr(&folder.data, ATTRIBUTE, &root.0, XattrFlags::empty());
        durable::replace(&folder.ledger, &bytes, durable::PRIVATE).map(drop)
    }
}

/// The file with the digits of the tree with which an unwritten folder is being updated.
fn unfinished(folder: &Folder) -> PathBuf {
    folder.ledger.with_added_extension("unfinished")
}

pub(super) fn mark_unfinished(folder: &Folder, root: Digest) -> io::Result<()> {
    durable::replace(&unfinished(folder), root.hex().as_bytes(), durable::PRIVATE).map(drop)
}

/// Whether an update to `root` was interrupted. Any other one is given up, since a program is about to start.
pub(super) fn take_unfinished(folder: &Folder, root: Option<Digest>) -> io::Result<bool> {
    match if_found(fs::read_to_string(unfinished(folder)))? {
        Some(digits) if root.is_some_and(|root| digits == root.hex()) => Ok(true),
        Some(_) => clear_unfinished(folder).map(|()| false),
        None => Ok(false),
    }
}

pub(super) fn clear_unfinished(folder: &Folder) -> io::Result<()> {
    durable::remove_if_exists(&unfinished(folder))?;
    folder.ledger.parent().map_or(Ok(()), durable::sync_folder)
}
