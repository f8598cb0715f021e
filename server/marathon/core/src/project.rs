//! Projects: groups whose apps, jobs, secrets and source files change as one.
//!
//! `requests` and `amending` make an edit of what a client asks for, and `undoing` of a rollback. `planning` checks it beside the apps.
//!
//! **Invariant:** the record of a change has all that it does beside apps, with what was there before. So a new leader
//! can complete it, and a rollback needs nothing else.

mod amending;
mod planning;
mod requests;
mod revision;
mod undoing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use jobs_core::{Batch, Definition, JobId};
use model::{PathId, Timestamp, VolumePath};
use serde::{Deserialize, Serialize};
use volumes_core::Rename;
use wire::projects::Source;

pub use self::amending::Amendment;
pub use self::revision::Revision;
use crate::change::Transition;
use crate::command::GroupUpdate;
use crate::deployment::Deployment;
use crate::document::{Collection, DocumentKey};
use crate::effect::Refusal;
use crate::secret::SecretPath;
use crate::snapshot::Snapshot;

/// All that a project is to have. Its jobs and secrets are within its group.
#[derive(Debug, Clone, Default)]
pub struct Project {
    pub group: GroupUpdate,
    /// `None` leaves the jobs as they are.
    pub jobs: Option<Vec<Arc<Definition>>>,
    /// Those of `jobs` that run after the apps, unless they have succeeded since they last changed.
    pub run: Vec<JobId>,
    /// Encrypted values; `None` for one that is stored already.
    pub secrets: BTreeMap<SecretPath, Option<Bytes>>,
    pub source: Option<Source>,
    /// Whether the apps and jobs that it lacks stay as they are.
    pub is_partial: bool,
    /// Schedules must be due after this.
    pub now: Timestamp,
}

/// The document of a project. It is stored as JSON, so the names of its fields are a format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    /// Jobs that somebody has put into its group by other means are not among them, and so stay.
    jobs: BTreeSet<JobId>,
    /// All that it has ever set.
    secrets: BTreeSet<String>,
    source: Option<Source>,
}

impl Record {
    fn key(group: &PathId) -> DocumentKey {
        DocumentKey { collection: Collection::Projects, name: group.to_string() }
    }

    fn read(value: &Bytes) -> Option<Self> {
        serde_json::from_slice(value).ok()
    }

    fn to_bytes(&self) -> Bytes {
        serde_json::json!(self).to_string().into()
    }
}

/// What an edit asks for beside apps and groups.
#[derive(Debug, Default)]
pub(crate) struct ProjectEdit {
    pub(crate) jobs: Batch,
    /// Secrets and the records of projects; `None` deletes one.
    pub(crate) documents: BTreeMap<DocumentKey, Option<Bytes>>,
    run: Vec<JobId>,
    volumes: Vec<VolumePath>,
    keeps_data: bool,
    pub(crate) now: Timestamp,
    /// Whether it has a whole project, and so may replace a failing deployment of that.
    pub(crate) is_whole: bool,
    /// Whether it may do so although it has only a part.
    pub(crate) corrects: bool,
    /// Whether only the apps that the edit names may start again.
    pub(crate) is_partial: bool,
    /// Whether it suspends apps, which then stop only after those that depend on them.
    pub(crate) suspends: bool,
}

/// What a change does beside apps and groups.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ProjectChange {
    pub jobs: OrdMap<JobId, Transition<Arc<Definition>>>,
    pub(crate) documents: OrdMap<DocumentKey, Transition<Value>>,
    /// The jobs that the last step of its deployment runs, in their order.
    pub runs: Vec<JobId>,
    /// The volumes whose days of grace begin when its deployment succeeds.
    pub volumes: Vec<VolumePath>,
    /// Whether the volumes of the apps that it removes stay without a time limit, and return when their project has them again.
    pub keeps_data: bool,
    /// The data that gets the names which its definitions use.
    pub renames: Vec<Rename>,
}

/// The value of a document. `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Value(pub(crate) Bytes);

impl std::fmt::Debug for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl ProjectChange {
    pub fn is_empty(&self) -> bool {
        self.jobs.is_empty()
            && self.documents.is_empty()
            && self.renames.is_empty()
            && !self.has_last_step()
    }

    /// Whether its deployment has a step after those of the apps.
    pub(crate) fn has_last_step(&self) -> bool {
        !self.runs.is_empty() || !self.volumes.is_empty()
    }

    /// The ids and groups that it concerns.
    pub(crate) fn places(&self) -> impl Iterator<Item = PathId> {
        let jobs = self.jobs.keys().chain(&self.runs);
        let groups = self.volumes.iter().map(VolumePath::group);
        let renamed = self.renames.iter().flat_map(|it| [it.from.place(), it.to.place()]);
        jobs.chain(groups).chain(renamed).cloned().chain(self.documents.keys().filter_map(place_of))
    }

    /// The paths of the secrets that it changes, each with whether it exists before and after.
    pub fn secrets(&self) -> impl Iterator<Item = (&str, [bool; 2])> {
        let all = self.documents.iter().filter(|(key, _)| key.collection == Collection::Secrets);
        all.map(|(key, it)| (key.name.as_str(), [it.before.is_some(), it.after.is_some()]))
    }

    /// Whether it gives the secret at `path` another value.
    pub(crate) fn replaces(&self, path: &SecretPath) -> bool {
        let changed = self.documents.get(&DocumentKey::from(path));
        changed.is_some_and(|it| it.before.is_some() && it.after.is_some())
    }

    /// The definitions of jobs, from before and after it.
    pub(crate) fn definitions(&self) -> impl Iterator<Item = &Arc<Definition>> {
        self.jobs.values().flat_map(|it| it.before.iter().chain(&it.after))
    }
}

/// The group to which a secret or the record of a project belongs.
fn place_of(key: &DocumentKey) -> Option<PathId> {
    match key.collection == Collection::Secrets {
        true => SecretPath::parse(&key.name).ok().map(|it| it.scope().clone()),
        false => PathId::parse(&key.name).ok(),
    }
}

impl Snapshot {
    /// What the change of a deployment does beside apps.
    pub fn project_of(&self, deployment: &Deployment) -> Option<&ProjectChange> {
        Some(&self.changes.get(&deployment.plan.version)?.project)
    }

    /// The secrets that the projects at and below `group` have set.
    pub fn project_secrets(&self, group: &PathId) -> BTreeSet<String> {
        let all = self.documents_in(Collection::Projects);
        let own = all.filter(|(name, _)| PathId::parse(name).is_ok_and(|it| it.is_within(group)));
        own.filter_map(|(_, it)| Record::read(&it.value)).flat_map(|it| it.secrets).collect()
    }

    /// The files of `group` as they were just after the change `version`. Without one, the last that it has had.
    ///
    /// # Errors
    /// If there is no record of that change.
    pub fn source_of(
        &self,
        group: &PathId,
        version: Option<Timestamp>,
    ) -> Result<Option<Source>, Refusal> {
        let key = Record::key(group);
        let mut changed = self.changes.values().filter_map(|change| {
            let before = change.project.documents.get(&key)?.before.as_ref();
            Some((change.version, before.map(|it| &it.0)))
        });
        let present = self.documents.get(&key).map(|it| &it.value);
        let value = match version {
            Some(at) if !self.changes.contains_key(&at) => return Err(Refusal::ChangeUnknown(at)),
            Some(at) => changed.find(|it| it.0 > at).map_or(present, |it| it.1),
            None => present.or_else(|| changed.next_back()?.1),
        };
        Ok(value.and_then(Record::read).and_then(|it| it.source))
    }
}
