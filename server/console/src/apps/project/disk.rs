//! The files and folders that a compose file refers to. The cluster does not keep them as such, but has deployed them.
//!
//! As for variables, the file is translated once with a mark in the place of each. Where a mark lands, the deployed
//! definition has the content.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use compose::{Disk, Mount, Summary, task_of};
use console_data::compose::Folder;
use content_store::hash;
use model::content::Permissions;
use serde_json::Value;
use wire::marathon::additions::{CONFIG_FILES, FILE_PERMISSIONS};

use crate::apps::UserFiles;

/// What stands in for a path.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Kept {
    Text(String, Permissions),
    /// A folder that an earlier release has made into config files, by their paths in it.
    Texts(BTreeMap<String, String>),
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
    /// Those of them that are text, which can become new trees.
    pub(super) texts: UserFiles,
    /// Whether any other path is a file with its [`mark`], and not missing.
    has_marks: bool,
    others: Mutex<BTreeSet<String>>,
}

impl Files {
    pub(super) fn new(known: BTreeMap<String, Kept>, has_marks: bool) -> Self {
        let texts = known.iter().flat_map(|(path, kept)| match kept {
            Kept::Text(text, _) => vec![(path.clone(), text.clone())],
            Kept::Texts(all) => {
                all.iter().map(|(name, it)| (format!("{path}/{name}"), it.clone())).collect()
            }
            Kept::Tree(_) => Vec::new(),
        });
        let texts = UserFiles::new(texts.collect(), Folder::default()).unwrap_or_default();
        Self { known, texts, has_marks, others: Mutex::default() }
    }

    /// The paths that have got a mark.
    pub(super) fn others(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.others.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The mark that stands in for `path`.
    fn mark(&self, path: &str) -> Option<String> {
        let is_marked = self.has_marks && !self.known.contains_key(path);
        is_marked.then(|| {
            self.others().insert(path.to_owned());
            mark(path)
        })
    }
}

impl Disk for Files {
    fn read(&self, path: &str) -> Result<Option<Vec<u8>>, String> {
        self.mark(path).map_or_else(|| self.texts.read(path), |it| Ok(Some(it.into())))
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> Result<Summary, String> {
        if let Some(mark) = self.mark(path) {
            let (digest, bytes) = (hash::of(mark.as_bytes()), mark.len() as u64);
            let permissions = Permissions::default_for(&[]);
            return Ok(Summary { digest, exists: true, is_file: true, bytes, permissions });
        }
        match self.known.get(path) {
            Some(Kept::Tree(summary)) => Ok(*summary),
            Some(Kept::Text(_, own)) => self.texts.tree(path, top.or(Some(*own))),
            Some(Kept::Texts(_)) | None => self.texts.tree(path, top),
        }
    }

    fn tree_around(&self, path: &str, inner: &[String]) -> Result<Summary, String> {
        match self.known.get(path) {
            // What is deployed has its mount points already.
            Some(Kept::Tree(summary)) => Ok(*summary),
            None if self.has_marks => self.tree(path, None),
            Some(Kept::Text(..) | Kept::Texts(_)) | None => self.texts.tree_around(path, inner),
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
