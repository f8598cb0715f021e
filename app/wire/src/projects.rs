//! `/ekiden/v1/projects/{group}`: a group that changes as one, with its jobs, its secrets and the files that describe it.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::changes::{AppPreview, Difference, Kind};
use crate::content::Tie;
use crate::volumes::LeftBehind;

/// The id of a group follows.
pub const PATH: &str = "/ekiden/v1/projects";

/// `POST` of `/KIND/ID` below this returns the [`Plan`] of a deploy. It changes nothing.
pub const PLAN_PATH: &str = "/ekiden/v1/plan";

/// `GET` of a group's id below this returns its [`Deployed`].
pub const DEPLOYED_PATH: &str = "/ekiden/v1/deployed";

/// The most bytes of a [`Source`], as JSON.
pub const MAX_SOURCE_BYTES: usize = 200 * 1_024;

/// The label with the name that a compose file has for a pinned image. An edit of the image removes it.
pub const IMAGE_LABEL: &str = "EKIDEN_IMAGE";
/// The label with the paths of that image's `VOLUME`s as JSON, if it has any.
pub const IMAGE_VOLUMES_LABEL: &str = "EKIDEN_IMAGE_VOLUMES";

/// The body of a PATCH. `Debug` shows nothing of an edit, since variables may be passwords.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Edits {
    /// By the ids of apps and jobs, which may start from the group.
    pub members: BTreeMap<String, MemberEdit>,
}

/// The fields of an app or a job that get other values.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MemberEdit {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instances: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpus: Option<f64>,
    /// In MiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mem: Option<f64>,
    /// `null` removes a variable. Those that are not named stay.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Option<String>>,
}

impl fmt::Debug for MemberEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemberEdit").finish_non_exhaustive()
    }
}

/// The body of a PUT. `Debug` shows nothing of it, since it has secrets.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Posted {
    /// As for `PUT /v2/groups`.
    pub group: Value,
    /// All jobs of the project. Those that it had and that are missing here are removed. Without the list, all stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jobs: Option<Vec<Value>>,
    /// The command line of 0.32.0 lists the jobs from compose files here, which the cluster now finds by itself.
    #[serde(default, rename = "formerJobs", skip_serializing)]
    pub unused: serde::de::IgnoredAny,
    /// The jobs to run after the apps, one at a time, unless they have succeeded since they last changed.
    #[serde(default)]
    pub run: Vec<String>,
    /// Values in Base64, by their paths.
    #[serde(default)]
    pub secrets: BTreeMap<String, String>,
    /// By the names of the group's volumes. Those that are not named keep their protection.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub snapshots: BTreeMap<String, SnapshotChoice>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<Source>,
    /// Whether the apps and jobs that are missing here stay as they are.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
}

/// The parameter `action` of a POST, which acts on all apps at and below an id in the order of their dependencies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Suspends them.
    Stop,
    /// Gives the suspended ones the numbers of instances that they had.
    Start,
    Restart,
}

impl Action {
    pub const ALL: [Self; 3] = [Self::Stop, Self::Start, Self::Restart];

    pub fn name(self) -> &'static str {
        ["stop", "start", "restart"][self as usize]
    }
}

/// Whether a volume gets snapshots without a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotChoice {
    /// It does: by its schedule if it has one, or else whenever it has changed.
    Auto,
    Never,
}

impl fmt::Debug for Posted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Posted").finish_non_exhaustive()
    }
}

/// The files from which a project was deployed, with their variables not filled in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    /// The text of each file, by its path from a folder that has them all.
    pub files: BTreeMap<String, String>,
    /// Those that were given to `ekiden deploy`, in their order. They refer to the others.
    pub given: Vec<String>,
    /// The profiles that were given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub profiles: Vec<String>,
}

impl Source {
    /// Whether a file with this path stays inside the folder into which it is written.
    pub fn is_plain(path: &str) -> bool {
        !path.contains(|c: char| c.is_control() || c == '\\')
            && path.split('/').all(|it| !matches!(it, "" | "." | ".."))
    }
}

/// The answer to a GET: what there is at and below an id, beside apps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Project {
    pub jobs: Vec<String>,
    /// Also those elsewhere that its apps mount.
    pub volumes: Vec<String>,
    /// Also those above it that its apps use.
    pub secrets: Vec<String>,
    pub source: Option<Source>,
}

/// What the cluster has of a group, as far as the caller may see it. The translation of a compose file builds on it.
///
/// `Debug` shows nothing of it, since variables may be passwords.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deployed {
    /// The definitions of the apps directly in the group that come from a compose file, by the last parts of their ids.
    pub apps: BTreeMap<String, Value>,
    /// The same for jobs.
    pub jobs: BTreeMap<String, Value>,
    /// The ids of the other apps directly in the group.
    pub other_apps: Vec<String>,
    /// The same for jobs, without one-off containers.
    pub other_jobs: Vec<String>,
    /// The named volumes that a name in the file may mean: all of the group, and those in use elsewhere.
    pub volumes: Vec<String>,
    /// The volumes that stand for paths of machines. No file names them.
    pub host_volumes: Vec<String>,
    /// The lists of groups that deployers have.
    pub teams: Vec<Vec<String>>,
    /// The data that may keep the group's apps on their machines. Every writable folder counts as written.
    pub ties: Vec<Tie>,
    /// The domains that have been added to `apps`, each with the key of its app there.
    pub added_domains: BTreeMap<String, String>,
    /// Whether some app of the cluster is Traefik.
    pub has_traefik: bool,
    /// Whether every balancer reaches the containers on the cluster's network.
    pub reaches_containers: bool,
}

impl fmt::Debug for Deployed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Deployed").finish_non_exhaustive()
    }
}

/// What a deploy is of, which decides the requests that carry it out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeployKind {
    App,
    Pod,
    Job,
    /// A group for `/v2/groups`, whose jobs are stored one by one.
    Group,
    /// A group that changes as one, through [`PATH`].
    Project,
}

impl DeployKind {
    /// The part of the path after [`PLAN_PATH`].
    pub fn name(self) -> &'static str {
        ["app", "pod", "job", "group", "project"][self as usize]
    }

    /// The reverse of [`Self::name`].
    pub fn named(name: &str) -> Option<Self> {
        let all = [Self::App, Self::Pod, Self::Job, Self::Group, Self::Project];
        all.into_iter().find(|kind| kind.name() == name)
    }
}

/// The answer to a dry run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// Whether the request would do nothing at all.
    pub is_empty: bool,
    pub apps: Vec<AppPreview>,
    /// Outside a project, each comes after the jobs in its `after`, so they can be stored in this order.
    pub jobs: Vec<Item>,
    pub secrets: Vec<Item>,
    /// The jobs that would run after the apps.
    pub runs: Vec<String>,
    /// The volumes whose days of grace would begin. Those of an app's instances have its id.
    pub volumes: Vec<String>,
    /// The running deployments that stand in the way, unless the request has `force=true`.
    pub locked_by: Vec<String>,
    /// Where programs would start empty beside their data. The request needs a `data` that settles each.
    #[serde(default)]
    pub left_behind: Vec<LeftBehind>,
    /// That of a project's group. A request with `revision=` is refused if the group has another by then.
    #[serde(default)]
    pub revision: String,
    /// Sentences about the jobs that change, such as for a cron line that is often misunderstood.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// The dependencies at which the caller has no app or job, each with a member that has it. Deployments ignore them.
    #[serde(default)]
    pub unknown_dependencies: BTreeMap<String, String>,
    /// The jobs of the group that stay although the deploy does not name them.
    #[serde(default)]
    pub unlisted_jobs: Vec<String>,
}

/// A job or a secret that would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    pub id: String,
    /// `create`, `update` or `delete`.
    pub kind: Kind,
    /// For a job that a deploy stores. The members of its `task` have no prefix.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diff: Vec<Difference>,
    /// For the same: each schedule in words, with its next runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<String>,
}
