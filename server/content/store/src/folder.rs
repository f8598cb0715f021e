//! Brings a folder that a program may write to up to date with a tree.
//!
//! A ledger beside the folder has the tree that was applied last. So three versions of each path can be compared: that
//! one, the new one, and what is there.
//!
//! **Invariants:**
//! * Once a program has written to a folder, only [`Update::Merge`] changes anything in it. Its files may make sense only
//!   together, as those of a database do.
//! * Nothing that a program has written is removed or replaced, unless [`Folder::overwrite`] is called.
//! * An empty tree changes nothing in a folder with writes. It comes from a checkout that lacks the data, and the program needs
//!   the files that it has not changed too.
//! * No link is followed, since the program may have made it, and may still be running.

mod ledger;
mod place;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{PermissionsExt as _, fchown, lchown};
use std::path::{Path, PathBuf};

use model::Timestamp;
use model::content::{Digest, Permissions};
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

use self::ledger::Ledger;
use self::place::Place;
use crate::tree::{Entry, Kind, Tree};
use crate::{Store, about};

/// What a tree of a single file is called in its folder.
pub const FILE: &str = "file";

/// A folder and its ledger. Only one operation at a time may change it.
#[derive(Debug, Clone)]
pub struct Folder {
    pub data: PathBuf,
    /// A file that is out of the program's reach.
    pub ledger: PathBuf,
}

/// Whether a tree is applied to a folder that a program has written to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Update {
    IfUnwritten,
    /// File by file, since its owner has said that it holds source.
    Merge,
}

/// How a tree differs from a folder.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// The paths that it would add, replace or remove, with the conflicts among them.
    pub changes: Vec<PathBuf>,
    /// The paths that both the program and the tree have changed.
    pub conflicts: Vec<PathBuf>,
}

/// What has to happen to one path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Nothing,
    SetPermissions,
    /// Make it what the new tree has there, or remove it.
    Replace,
    /// Both have changed it.
    Conflict,
}

/// `is_pending` says that an earlier change of this path was left out.
fn step(
    old: Option<&Entry>,
    new: Option<&Entry>,
    present: Option<&Kind>,
    is_pending: bool,
) -> Step {
    let [old_kind, new_kind] = [old, new].map(|it| it.map(|it| &it.kind));
    let is_rechmodded = old.zip(new).is_some_and(|(old, new)| old.permissions != new.permissions);
    // Mounting something inside the folder leaves an empty file behind.
    let is_mount_point = old.is_none() && matches!(present, Some(Kind::File { size: 0, .. }));
    if present == new_kind {
        if is_rechmodded { Step::SetPermissions } else { Step::Nothing }
    } else if old_kind == new_kind && !is_pending {
        Step::Nothing
    } else if present.is_none() || (!is_pending && (present == old_kind || is_mount_point)) {
        Step::Replace
    } else {
        Step::Conflict
    }
}

impl Folder {
    /// Copies in what has changed since the last tree. Returns whether the tree is a single file, which is then [`FILE`].
    ///
    /// # Errors
    /// If the disk fails or is nearly full. Another call goes on from there.
    pub fn apply(&self, store: &Store, root: Digest, update: Update) -> io::Result<bool> {
        let (tree, top) = (store.tree(root)?, File::open(&self.data)?);
        let (is_file, new) = (tree.is_file(), as_folder(tree));
        let old = Ledger::read(self, store)?;
        let is_applied = old.is_stored && old.root == Some(root);
        let is_resumed = ledger::take_unfinished(self, (!is_applied).then_some(root))?;
        if is_applied {
            return Ok(is_file);
        }
        let was_written = !is_resumed && self.has_been_written(store)?;
        if was_written && empties(&old, &new) {
            return Ok(false);
        } else if was_written && update == Update::IfUnwritten {
            return Ok(is_file);
        } else if !was_written {
            // Half of the new tree would look like the writes of a program.
            ledger::mark_unfinished(self, root)?;
        }
        let [before, after] = [&old.entries, &new.0].map(|it| it.get(Path::new("")));
        let is_unused = before.is_none() && fs::read_dir(&self.data)?.next().is_none();
        if let Some(after) = after.filter(|it| is_unused || before.is_some_and(|old| old != *it)) {
            set_permissions(&top, after.permissions)?;
        }
        let mut pending = BTreeSet::new();
        for path in changes(&old, &new) {
            let changed = change(store, &top, &old, &new, path).map_err(about(path))?;
            pending.extend((!changed).then(|| path.to_owned()));
        }
        rustix::fs::syncfs(&top)?;
        // Another user of the folder may have written while an interrupted update waited.
        let is_mixed = was_written || !pending.is_empty();
        Ledger::write(self, root, &new, &pending, is_mixed)?;
        ledger::clear_unfinished(self).map(|()| is_file)
    }

    /// What [`Update::Merge`] would do.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn compare(&self, store: &Store, root: Digest) -> io::Result<Differences> {
        let (old, new) = (Ledger::read(self, store)?, as_folder(store.tree(root)?));
        let (top, mut all) = (File::open(&self.data)?, Differences::default());
        for path in changes(&old, &new).filter(|_| !empties(&old, &new)) {
            let step = judge(&top, &old, &new, path).map_err(about(path))?;
            all.changes.extend((step != Step::Nothing).then(|| path.to_owned()));
            all.conflicts.extend((step == Step::Conflict).then(|| path.to_owned()));
        }
        Ok(all)
    }

    /// Whether `root` is the tree that was applied last.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn has(&self, store: &Store, root: Digest) -> io::Result<bool> {
        Ok(Ledger::read(self, store)?.root == Some(root))
    }

    /// # Errors
    /// If the disk has no room for what the tree would add, or fails.
    pub fn check_room(&self, store: &Store, root: Digest) -> io::Result<()> {
        let (old, new) = (Ledger::read(self, store)?, as_folder(store.tree(root)?));
        let size = |entry: Option<&Entry>| match entry.map(|it| &it.kind) {
            Some(Kind::File { size, .. }) => *size,
            _ => 0,
        };
        let [before, after] = [&old.entries, &new.0]
            .map(|all| changes(&old, &new).map(|it| size(all.get(it))).sum::<u64>());
        if after > before { crate::store::check_room(&self.data, after - before) } else { Ok(()) }
    }

    /// Makes these paths what the tree has there.
    ///
    /// # Errors
    /// If the disk fails or is nearly full.
    pub fn overwrite(&self, store: &Store, root: Digest, paths: &[PathBuf]) -> io::Result<()> {
        let (new, top) = (as_folder(store.tree(root)?), File::open(&self.data)?);
        for path in paths {
            let replaced = match new.0.get(path) {
                Some(entry) => {
                    Place::make(&top, path, &new, true).and_then(|it| it.force(store, entry))
                }
                None => Place::open(&top, path).and_then(|it| it.clear()),
            };
            replaced.map_err(about(path))?;
        }
        rustix::fs::syncfs(&top)?;
        // No launch applies this tree again, so its conflicts would outlive their settling.
        let mut ledger = Ledger::read(self, store)?;
        if ledger.root == Some(root) && paths.iter().any(|it| ledger.pending.contains(it)) {
            ledger.pending.retain(|it| !paths.contains(it));
            Ledger::write(self, root, &new, &ledger.pending, true)?;
        }
        Ok(())
    }

    /// Like [`Self::is_written`], but also if a merged tree has the very files that the program had written.
    ///
    /// # Errors
    /// If that cannot be told.
    pub fn has_been_written(&self, store: &Store) -> io::Result<bool> {
        Ok(Ledger::read(self, store)?.is_mixed || self.is_written(store, None)?)
    }

    /// Whether it has anything but what was copied in. Owners, modes and empty folders do not count. Beside the files of
    /// a tree an empty file does not either, since mounting something there leaves one.
    /// A file of the right size is read only if it has changed since `checked`, or else since it was copied in.
    ///
    /// # Errors
    /// If that cannot be told.
    pub fn is_written(&self, store: &Store, checked: Option<Timestamp>) -> io::Result<bool> {
        let (ledger, top) = (Ledger::read(self, store)?, File::open(&self.data)?);
        let since = checked.map_or(ledger.seconds, |it| it.as_millis() / 1_000);
        let mut unseen = ledger.entries.len().saturating_sub(1);
        for item in WalkDir::new(&self.data).min_depth(1) {
            let (facts, path) = item.and_then(|it| Ok((it.metadata()?, it.into_path())))?;
            let name = path.trim_prefix(&self.data);
            let entry = ledger.entries.get(name);
            unseen -= usize::from(entry.is_some());
            let is_same = match entry.map(|it| &it.kind) {
                None => {
                    !facts.is_symlink()
                        && (!facts.is_file() || facts.len() == 0 && ledger.root.is_some())
                }
                Some(Kind::File { size, .. }) if facts.len() != *size => false,
                Some(Kind::File { .. }) if facts.is_file() && facts.ctime() < since - 1 => true,
                kind => Place::open(&top, name)?.look()?.as_ref() == kind,
            };
            if !is_same {
                return Ok(true);
            }
        }
        Ok(unseen > 0)
    }
}

/// Copies a tree to `name` in a folder that no program has yet. `owner` takes the place of the tree's owners.
///
/// # Errors
/// If the disk fails or is nearly full, or something is in the way.
pub fn copy_into(
    store: &Store,
    root: Digest,
    folder: &Path,
    name: &Path,
    owner: [u32; 2],
) -> io::Result<()> {
    let (top, [uid, gid]) = (File::open(folder)?, owner);
    let open = Entry { kind: Kind::Folder, permissions: Permissions { mode: 0o755, uid, gid } };
    let mut all = BTreeMap::from_iter(name.ancestors().map(|it| (it.to_owned(), open.clone())));
    for (path, mut entry) in store.tree(root)?.0 {
        (entry.permissions.uid, entry.permissions.gid) = (uid, gid);
        all.insert(PathBuf::from_iter(name.iter().chain(&path)), entry);
    }
    let tree = Tree(all);
    let mut below = tree.0.iter().filter(|(path, _)| path.starts_with(name));
    below.try_for_each(|(path, it)| {
        Place::make(&top, path, &tree, false)?.force(store, it).map_err(about(path))
    })
}

fn empties(old: &Ledger, new: &Tree) -> bool {
    new.0.len() <= 1 && old.entries.len() > 1
}

/// Returns whether the path is now as the tree wants it, or rightly not.
fn change(store: &Store, top: &File, old: &Ledger, new: &Tree, path: &Path) -> io::Result<bool> {
    let wanted = new.0.get(path);
    match (judge(top, old, new, path)?, wanted) {
        (Step::Nothing, _) | (Step::SetPermissions, None) => Ok(true),
        (Step::Conflict, _) => Ok(false),
        (Step::SetPermissions, Some(entry)) => {
            Place::open(top, path)?.set_permissions(entry).map(|()| true)
        }
        (Step::Replace, Some(entry)) => match Place::make(top, path, new, false) {
            Err(error) if place::is_blocked(&error) => Ok(false),
            place => place?.put(store, entry),
        },
        // A folder stays while the program has something in it.
        (Step::Replace, None) => Place::open(top, path)?.remove().map(|_| true),
    }
}

fn judge(top: &File, old: &Ledger, new: &Tree, path: &Path) -> io::Result<Step> {
    let (before, after) = (old.entries.get(path), new.0.get(path));
    let present = match Place::open(top, path) {
        Ok(place) => place.look()?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) if place::is_blocked(&error) => {
            // A link or a file is in the place of a folder above. It is the program's, unless it is about to be replaced.
            let above = path.parent().filter(|_| after.is_some());
            return Ok(match above.map(|it| judge(top, old, new, it)).transpose()? {
                None => Step::Nothing,
                Some(Step::Replace) => Step::Replace,
                Some(_) => Step::Conflict,
            });
        }
        Err(error) => return Err(error),
    };
    Ok(step(before, after, present.as_ref(), old.pending.contains(path)))
}

/// The paths to look at: first those that go, from the inside out, and then the others.
fn changes<'a>(old: &'a Ledger, new: &'a Tree) -> impl Iterator<Item = &'a Path> {
    let gone = BTreeSet::from_iter(old.entries.keys().chain(&old.pending));
    let gone = gone.into_iter().rev().filter(|it| !new.0.contains_key(*it));
    let differs = |(path, it): &(&PathBuf, &Entry)| {
        old.entries.get(*path) != Some(*it) || old.pending.contains(*path)
    };
    let all = gone.chain(new.0.iter().filter(differs).map(|(path, _)| path));
    all.map(PathBuf::as_path).filter(|it| !it.as_os_str().is_empty())
}

fn as_folder(tree: Tree) -> Tree {
    let Some(file) = tree.0.get(Path::new("")).filter(|_| tree.is_file()) else { return tree };
    let mut folder = Tree::empty(Permissions { mode: 0o755, uid: 0, gid: 0 });
    folder.0.insert(FILE.into(), file.clone());
    folder
}

/// Only root can give files away. Any other agent stays their owner, so it opens them for the user whom they are meant for.
pub(crate) fn set_permissions(file: &File, wanted: Permissions) -> io::Result<()> {
    let (Permissions { mut mode, uid, gid }, own) = (wanted, rustix::process::geteuid());
    if own.is_root() {
        fchown(file, Some(uid), Some(gid))?;
    } else {
        let of_owner = if uid == 0 || uid == own.as_raw() { 0 } else { (mode & 0o700) >> 6 };
        mode |= of_owner | if file.metadata()?.is_dir() { 0o700 } else { 0o400 };
    }
    file.set_permissions(fs::Permissions::from_mode(mode))
}

pub(crate) fn give_link(path: &Path, Permissions { uid, gid, .. }: Permissions) -> io::Result<()> {
    if rustix::process::geteuid().is_root() { lchown(path, Some(uid), Some(gid)) } else { Ok(()) }
}

#[cfg(test)]
mod tests;
