//! The files and folders that a compose file refers to. The cluster does not keep them as such, but has deployed them.
//!
//! As for variables, the file is translated once with a mark in the place of each. Where a mark lands, the deployed
//! definition has the content.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use compose::{Disk, Entry, Mount, Summary, task_of};
use content_store::hash;
use model::content::Permissions;
use serde_json::Value;
use wire::marathon::additions::{CONFIG_FILES, FILE_PERMISSIONS};

/// What stands in for a path.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Kept {
    Text(String, Permissions),
    /// A folder that has become config files, by their paths in it.
    Texts(BTreeMap<String, Vec<u8>>),
    /// It is in the cluster's store.
    Tree(Summary),
}

impl Kept {
    pub(super) fn text(text: String) -> Self {
        let permissions = Permissions::default_for(text.as_bytes());
        Self::Text(text, permissions)
    }
}

/// What one translation can read.
#[derive(Debug)]
pub(super) struct Files {
    known: BTreeMap<String, Kept>,
    /// Whether any other path is a file with its [`mark`], and not missing.
    has_marks: bool,
    others: Mutex<BTreeSet<String>>,
}

impl Files {
    pub(super) fn new(known: BTreeMap<String, Kept>, has_marks: bool) -> Self {
        Self { known, has_marks, others: Mutex::default() }
    }

    /// The paths that were needed and are not known.
    pub(super) fn others(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.others.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, path: &str, is_needed: bool) -> Option<Kept> {
        let known = self.known.get(path).cloned();
        if known.is_none() && (is_needed || self.has_marks) {
            self.others().insert(path.to_owned());
        }
        known.or_else(|| self.has_marks.then(|| Kept::text(mark(path))))
    }
}

impl Disk for Files {
    fn read(&self, path: &str) -> Result<Entry, String> {
        Ok(match self.get(path, false) {
            Some(Kept::Text(text, _)) => Entry::File(text.into()),
            Some(Kept::Texts(all)) => Entry::Folder(all),
            Some(Kept::Tree(_)) | None => Entry::Missing,
        })
    }

    fn tree(&self, path: &str, _top: Option<Permissions>) -> Result<Summary, String> {
        match self.get(path, true) {
            Some(Kept::Text(text, permissions)) => {
                let (digest, bytes) = (hash::of(text.as_bytes()), text.len() as u64);
                Ok(Summary { digest, exists: true, is_file: true, bytes, permissions })
            }
            Some(Kept::Tree(summary)) => Ok(summary),
            Some(Kept::Texts(_)) | None => {
                Err("it is not deployed; give its text, or use `ekiden deploy` for a folder"
                    .to_owned())
            }
        }
    }
}

/// It also passes for the line of an env file.
pub(super) fn mark(path: &str) -> String {
    format!("ZQ{:.16}=1", hash::of(path.as_bytes()).hex())
}

/// What `path` was, from the definitions of the members with marks and as they are deployed.
pub(super) fn recall(path: &str, pairs: &[(&Value, Value)]) -> Option<Kept> {
    let (mark, tasks) =
        (mark(path), || pairs.iter().map(|(one, other)| (task_of(one), task_of(other))));
    let mounted = tasks().find_map(|(marked, deployed)| {
        let files = marked[CONFIG_FILES].as_object().into_iter().flatten();
        let as_file = files.filter(|(_, text)| **text == mark).map(|(target, _)| target.as_str());
        let trees = Mount::all(marked).filter(|(it, _)| it.tree == Some(hash::of(mark.as_bytes())));
        let as_tree = trees.filter_map(|(_, it)| it["containerPath"].as_str());
        as_file.chain(as_tree).find_map(|target| at(deployed, target))
    });
    let name = mark.trim_end_matches("=1");
    mounted.or_else(|| {
        env_file(&Vec::from_iter(tasks().filter(|(it, _)| it["env"][name].is_string())))
    })
}

/// What a task has at a path in its container.
fn at(task: &Value, target: &str) -> Option<Kept> {
    if let Some(text) = task[CONFIG_FILES][target].as_str() {
        let (usual, stated) =
            (Permissions::default_for(text.as_bytes()), &task[FILE_PERMISSIONS][target]);
        let mode = stated["mode"].as_str().and_then(|it| u32::from_str_radix(it, 8).ok());
        let id = |name: &str| stated[name].as_u64()?.try_into().ok();
        let (uid, gid) = (id("uid").unwrap_or(usual.uid), id("gid").unwrap_or(usual.gid));
        return Some(Kept::Text(
            text.to_owned(),
            Permissions { mode: mode.unwrap_or(usual.mode), uid, gid },
        ));
    }
    if let Some((mount, json)) = Mount::all(task).find(|(_, it)| it["containerPath"] == target) {
        // A volume gets twice the size of what it begins with, and only that of a file can be small.
        let size = json["persistent"]["size"].as_u64().unwrap_or(u64::MAX >> 20);
        let (bytes, is_file, permissions) =
            (size << 19, size < 1_024, Permissions::default_for(&[]));
        return Some(Kept::Tree(Summary {
            digest: mount.tree?,
            exists: true,
            is_file,
            bytes,
            permissions,
        }));
    }
    let files = task[CONFIG_FILES].as_object()?.iter().filter_map(|(path, text)| {
        Some((path.strip_prefix(target)?.strip_prefix('/')?.to_owned(), text.as_str()?.into()))
    });
    Some(BTreeMap::from_iter(files)).filter(|it| !it.is_empty()).map(Kept::Texts)
}

/// The variables that all its readers have, and that the compose file does not explain. `None` if one cannot be quoted.
fn env_file(readers: &[(&Value, &Value)]) -> Option<Kept> {
    let mut all = BTreeMap::new();
    for (marked, deployed) in readers {
        let variables = deployed["env"].as_object().into_iter().flatten();
        let is_shared = |name: &str| readers.iter().all(|(_, it)| !it["env"][name].is_null());
        let own = variables.filter(|(name, _)| marked["env"][name].is_null() && is_shared(name));
        all.extend(own.filter_map(|(name, it)| Some((name, it.as_str()?))));
    }
    let line = |(name, value): (&String, &str)| match value {
        _ if value.chars().all(|it| it.is_alphanumeric() || "-_.,:/@+=".contains(it)) => {
            Some(format!("{name}={value}\n"))
        }
        _ => (!value.contains(['\'', '\\'])).then(|| format!("{name}='{value}'\n")),
    };
    all.into_iter()
        .map(line)
        .collect::<Option<String>>()
        .filter(|_| !readers.is_empty())
        .map(Kept::text)
}
