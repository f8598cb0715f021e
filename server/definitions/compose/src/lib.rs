//! Translates compose files and `docker run` lines into ordinary apps, jobs and secrets.
//!
//! `load` makes one tree of the files, with `include` and `lending`. `service` reads each service from it, `order` and
//! `restarts` settle what concerns several, and `project` writes the definitions. Only the cluster validates those.
//!
//! A caller with a content store translates twice: the first outcome says which images are wanted, and the second is told
//! what they are.
//!
//! **Invariants:**
//! * The same input gives the same definitions, so deploying it again restarts nothing.
//! * No key is dropped silently: the tree remembers what was read, and each of the rest becomes a warning.
#![forbid(unsafe_code)]

mod context;
mod dotenv;
mod folders;
mod generation;
mod i18n;
mod image;
mod include;
mod interpolation;
mod lending;
mod load;
mod node;
mod order;
mod paths;
mod project;
mod project_name;
mod remark;
mod restarts;
mod run_line;
mod service;
mod spelling;
mod units;
mod yaml;

use std::collections::BTreeMap;
use std::fmt::Debug;

use model::content::Permissions;
use model::{PathId, VolumePath};
use wire::content::Tie;

use self::context::Context;
pub use self::folders::{CLUTTER, Form, Mount, Summary, Writable, files_name, folder_name};
pub use self::generation::{Difference, GENERATION_LABEL, Store, task_of};
pub use self::image::{Build, BuildSecret, Policy, Resolved, Wanted, image_volumes};
pub use self::project::{Member, Project, Published};
pub use self::remark::{Place, Problem, Remark};
pub use self::service::Kind;

type Result<T> = std::result::Result<T, Remark>;

/// What to translate.
#[derive(Debug)]
pub struct Input<'a> {
    /// The name and the text of each compose file. Later ones override earlier ones.
    pub files: Vec<(String, String)>,
    /// What the files refer to.
    pub disk: &'a dyn Disk,
    /// The variables of the user's shell.
    pub environment: BTreeMap<String, String>,
    /// Files with more variables, such as `.env`.
    pub env_files: Vec<String>,
    /// What the user has typed for [`Translation::variables`]. Passwords among them become secrets.
    pub answers: BTreeMap<String, String>,
    /// The profiles whose services run too.
    pub profiles: Vec<String>,
    /// The group, if the user has chosen it.
    pub group: Option<PathId>,
    /// Otherwise the group is in this one, and has the project's name.
    pub parent: PathId,
    /// The name of a project that states none: that of its folder.
    pub name: Option<String>,
    /// The definitions of the apps that the group has now, by the last parts of their ids. Their data stays with them.
    pub deployed: BTreeMap<String, serde_json::Value>,
    /// The same for its jobs that have come from a compose file.
    pub deployed_jobs: BTreeMap<String, serde_json::Value>,
    /// Whether images and files can be uploaded.
    pub store: Store,
    /// Whether the cluster knows the member `service`.
    pub knows_services: bool,
    /// Whether a project with the former behaviour takes on the present one.
    pub adopt: bool,
    /// What the image of each service is, by the last part of its id.
    pub images: BTreeMap<String, Resolved>,
    /// The data that keeps the group's apps on their machines.
    pub ties: Vec<Tie>,
    /// The named volumes that the user may see: all of the group, and those of other groups that can be mounted. Without
    /// them, a volume's `name` has no effect.
    pub volumes: Option<Vec<VolumePath>>,
}

impl<'a> Input<'a> {
    /// These files, and no choices of the user.
    pub fn new(files: Vec<(String, String)>, disk: &'a dyn Disk) -> Self {
        let (environment, env_files, answers, profiles) = Default::default();
        Self {
            files,
            disk,
            environment,
            env_files,
            answers,
            profiles,
            group: None,
            parent: PathId::root(),
            name: None,
            deployed: BTreeMap::new(),
            deployed_jobs: BTreeMap::new(),
            store: Store::Unused,
            knows_services: false,
            adopt: false,
            images: BTreeMap::new(),
            ties: Vec::new(),
            volumes: None,
        }
    }
}

/// The user's files.
pub trait Disk: Debug + Sync {
    /// What is at `path`, which starts from the project's folder unless it is absolute or begins with `~`.
    ///
    /// # Errors
    /// With the reason why it cannot be read.
    fn read(&self, path: &str) -> std::result::Result<Entry, String>;

    /// The same as a tree, perhaps with other permissions for its top. Only a translation with a store asks for it.
    ///
    /// # Errors
    /// With the reason why it cannot be read.
    fn tree(&self, _path: &str, _top: Option<Permissions>) -> std::result::Result<Summary, String> {
        Err("only `ekiden deploy` uploads files".to_owned())
    }
}

/// What a path leads to.
#[derive(Debug)]
pub enum Entry {
    Missing,
    File(Vec<u8>),
    /// All files below a folder, by their paths within it.
    Folder(BTreeMap<String, Vec<u8>>),
}

/// Texts by their paths.
impl Disk for BTreeMap<String, String> {
    fn read(&self, path: &str) -> std::result::Result<Entry, String> {
        let prefix = format!("{path}/");
        let below = self.range(prefix.clone()..).map_while(|(name, text)| {
            Some((name.strip_prefix(&prefix)?.to_owned(), text.clone().into()))
        });
        Ok(match (self.get(path), BTreeMap::from_iter(below)) {
            (Some(text), _) => Entry::File(text.clone().into()),
            (None, files) if files.is_empty() => Entry::Missing,
            (None, files) => Entry::Folder(files),
        })
    }
}

/// The outcome, and what was noticed on the way to it.
#[derive(Debug)]
pub struct Translation {
    pub project: Result<Project>,
    /// In the order of their lines.
    pub warnings: Vec<Remark>,
    /// The variables for which neither the files nor the environment have a value.
    pub variables: Vec<String>,
    /// The files that were needed, whether they exist or not, by the paths that [`Disk::read`] gets.
    pub files: Vec<String>,
    /// Those of them that `include` and `extends` name. The others may have passwords.
    pub compose_files: Vec<String>,
}

/// Translates compose files, or a `docker run` line in the place of one.
pub fn translate(input: &Input<'_>) -> Translation {
    let mut cx = Context::new(input);
    let project = load::all(&mut cx).and_then(|root| project::read(&root, &mut cx));
    cx.finish(project)
}

/// The value of a setting such as `COMPOSE_FILE`, from the shell or else the env files. No compose file is read.
///
/// # Errors
/// If an env file cannot be read.
pub fn setting(input: &Input<'_>, name: &str) -> Result<Option<String>> {
    let mut cx = Context::new(input);
    load::variables(&mut cx).map(|()| cx.variable(name).cloned())
}

#[cfg(test)]
mod tests;
