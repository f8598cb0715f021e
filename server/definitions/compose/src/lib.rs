//! Translates compose files and `docker run` lines into ordinary apps, jobs and secrets.
//!
//! `load` makes one tree of the files, with `include` and `lending`. `service` reads each service from it, `order` and
//! `restarts` settle what concerns several, and `project` writes the definitions. Only the cluster validates those.
//!
//! A caller translates twice: the first outcome says which images are wanted, and the second is told what they are.
//!
//! **Invariants:**
//! * The same input gives the same definitions, so deploying it again restarts nothing.
//! * No key is dropped silently: the tree remembers what was read, and each of the rest becomes a warning.
#![forbid(unsafe_code)]

mod context;
mod deployed;
mod dotenv;
mod folders;
mod i18n;
mod image;
mod include;
mod interpolation;
mod layout;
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
mod selection;
mod service;
mod shorthands;
mod units;
mod unread;
mod ways;
mod words;
mod yaml;

use std::collections::BTreeMap;
use std::fmt::Debug;

use model::content::Permissions;
use model::{PathId, VolumePath};
use wire::content::Tie;

use self::context::Context;
pub use self::deployed::{carried_volumes, has_unkept_volumes, task_of};
pub use self::folders::{CLUTTER, Form, Mount, Summary, Writable, files_name, folder_name};
pub use self::image::{
    Build, BuildSecret, Policy, Resolved, Wanted, image_volumes, is_traefik, recorded_volumes,
};
pub use self::layout::{Layout, Root, Stored, Use};
pub use self::project::{Member, Project, Published};
pub use self::remark::{Place, Problem, Remark};
pub use self::service::{Kind, id_of};
pub use self::ways::Way;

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
    /// If there are any, only these services are deployed, with what they need.
    pub only: Vec<String>,
    /// The id of a service in a profile that is to become a job, for `ekiden run`.
    pub tool: Option<String>,
    /// Whether a misspelt key gets only a warning.
    pub allows_unknown_keys: bool,
    /// Whether some app of the cluster is Traefik.
    pub has_traefik: bool,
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
    /// What the image of each service is, by the last part of its id.
    pub images: BTreeMap<String, Resolved>,
    /// The data that keeps the group's apps on their machines.
    pub ties: Vec<Tie>,
    /// The named volumes that the user may see: all of the group, and those of other groups that can be mounted.
    pub volumes: Vec<VolumePath>,
    /// The lists of groups that deployers have.
    pub teams: Vec<Vec<String>>,
    /// Whether every balancer reaches the containers on the cluster's network, so that a domain needs no host port.
    pub reaches_containers: bool,
    /// The domains that have been added to the group's apps, each after the last part of its app's id.
    pub added_domains: Vec<(String, String)>,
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
            only: Vec::new(),
            tool: None,
            allows_unknown_keys: false,
            has_traefik: false,
            group: None,
            parent: PathId::root(),
            name: None,
            deployed: BTreeMap::new(),
            deployed_jobs: BTreeMap::new(),
            images: BTreeMap::new(),
            ties: Vec::new(),
            volumes: Vec::new(),
            teams: Vec::new(),
            reaches_containers: true,
            added_domains: Vec::new(),
        }
    }
}

/// The user's files.
pub trait Disk: Debug + Sync {
    /// The content of the file at `path`, which starts from the project's folder unless it is absolute or begins with `~`.
    /// `None` if nothing is there, or a folder.
    ///
    /// # Errors
    /// With the reason why it cannot be read.
    fn read(&self, path: &str) -> std::result::Result<Option<Vec<u8>>, String>;

    /// The file or the folder at `path` as a tree of the store, perhaps with other permissions for its top.
    ///
    /// # Errors
    /// With the reason why it cannot be read.
    fn tree(&self, path: &str, top: Option<Permissions>) -> std::result::Result<Summary, String>;

    /// The folder at `path` as a tree that has something at each of the paths `inner`, since the engine cannot make a mount
    /// point in a folder that is read-only.
    ///
    /// # Errors
    /// With the reason why it cannot be read.
    fn tree_around(&self, path: &str, inner: &[String]) -> std::result::Result<Summary, String>;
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
    let project = project.map_err(|error| yaml::explain(error, input));
    cx.finish(project)
}

/// The group that the files are meant for. Their services are not read, and so no folder is.
///
/// # Errors
/// If the files cannot be loaded, or the project has no name.
pub fn group(input: &Input<'_>) -> Result<PathId> {
    let mut cx = Context::new(input);
    let root = load::all(&mut cx)?;
    project::group(&cx).ok_or_else(|| root.place.has(Problem::NoName))
}

/// The names of all services and jobs in the files, each with whether it has a profile. Nothing else of them is read.
///
/// # Errors
/// If the files cannot be loaded.
pub fn services(input: &Input<'_>) -> Result<Vec<(String, bool)>> {
    let root = load::all(&mut Context::new(input))?;
    let all = root.members_at("services")?.into_iter();
    Ok(all.map(|(name, it)| (name.to_owned(), it.has("profiles"))).collect())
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
