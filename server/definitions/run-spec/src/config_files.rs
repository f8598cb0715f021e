//! Config files: text that is part of a definition, and that its tasks see read-only.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use wire::marathon::PostedApp;

use crate::{RunSpec, Violations, Workload};

/// Each file is a mount.
pub const MAX_CONFIG_FILES: usize = 500;
/// The text of all files of an instance. The whole definition must fit into one record of a megabyte.
pub const MAX_CONFIG_BYTES: usize = 768 << 10;
/// Linux's limit for a name, and a share of that for a path which leaves room for the sandbox.
const MAX_NAME: usize = 255;
const MAX_PATH: usize = 1_024;

/// The config files of one task. Copies of a definition share the text.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct ConfigFiles(BTreeMap<String, Arc<str>>);

impl ConfigFiles {
    /// The path and the text of each. A relative path starts from the sandbox.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &str)> {
        self.0.iter().map(|(path, text)| (&**path, &**text))
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn of(posted: &PostedApp) -> Self {
        Self(
            posted
                .config_files
                .iter()
                .flatten()
                .map(|(path, text)| (path.clone(), text.as_str().into()))
                .collect(),
        )
    }

    pub(crate) fn to_map(&self) -> BTreeMap<String, String> {
        self.iter().map(|(path, text)| (path.to_owned(), text.to_owned())).collect()
    }
}

/// Only the paths, since the text may hold a password.
impl fmt::Debug for ConfigFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl RunSpec {
    /// The size of the text of all config files.
    pub fn config_bytes(&self) -> usize {
        bytes(self.workloads())
    }
}

fn bytes(workloads: &[Workload]) -> usize {
    workloads.iter().flat_map(|it| it.config_files.iter()).map(|(_, text)| text.len()).sum()
}

/// Checks the files of the tasks of one instance.
pub(crate) fn check(workloads: &[Workload], errors: &mut Violations) {
    let count: usize = workloads.iter().map(|it| it.config_files.iter().len()).sum();
    let bytes = bytes(workloads);
    if count > MAX_CONFIG_FILES || bytes > MAX_CONFIG_BYTES {
        let error = format!(
            "must be at most {MAX_CONFIG_FILES} files with {MAX_CONFIG_BYTES} bytes in all, but the count is {count} and the size {bytes} bytes; use `fetch` or the image for the rest"
        );
        return errors.add("/configFiles", error);
    }
    for (index, workload) in workloads.iter().enumerate() {
        let within =
            workload.name.as_ref().map(|_| format!("/containers({index})")).unwrap_or_default();
        for (path, text) in workload.config_files.iter() {
            let binary = || {
                text.contains('\0').then(|| {
                    "must be text, but has a NUL character; use `fetch` for binary files".to_owned()
                })
            };
            if let Some(error) = flaw_of(path).or_else(|| collision(path, workload)).or_else(binary)
            {
                errors.add(format!("{within}/configFiles/{path}"), error);
            }
        }
    }
}

fn flaw_of(path: &str) -> Option<String> {
    let mut names = path.trim_prefix('/').split('/');
    Some(if names.clone().any(|it| matches!(it, "" | "." | "..")) {
        "must be the path of a file, such as `/etc/app.conf`, without `.`, `..`, `//` or a final `/`".to_owned()
    } else if path.contains(char::is_control) || path.trim() != path {
        "must be a path without control characters, and without blanks around it".to_owned()
    } else if path.len() > MAX_PATH || names.any(|it| it.len() > MAX_NAME) {
        format!("must be a path of at most {MAX_PATH} bytes, with names of at most {MAX_NAME}")
    } else if matches!(path.split('/').next(), Some("stdout" | "stderr")) {
        "would hide the task's output; choose another name".to_owned()
    } else {
        return None;
    })
}

/// A file may be inside a volume, but nothing can be in its place or inside it.
fn collision(path: &str, workload: &Workload) -> Option<String> {
    let volumes =
        workload.container.iter().flat_map(|it| &it.volumes).map(|it| &*it.container_path);
    let shared = workload.shared_volumes.iter().map(|it| &*it.container_path);
    let secrets = workload.secrets.files.iter().map(|it| &*it.target);
    let files = workload.config_files.iter().map(|it| it.0).filter(|it| *it != path);
    let collides = |other: &&str| {
        other.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let other = volumes.chain(shared).chain(secrets).chain(files).find(collides)?;
    Some(format!("collides with what is mounted at `{other}`; move one of the two"))
}
