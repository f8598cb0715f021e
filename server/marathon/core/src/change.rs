//! Change records: who changed what, and with what outcome. This module also reconstructs the tree of apps and groups
//! as of any recorded change.
//!
//! These types are stored as they are, with the names of their fields and variants.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use model::{AppId, PathId, Timestamp};
use serde::{Deserialize, Serialize};
use wire::changes::Failure;

use crate::command::Caller;
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::project::ProjectChange;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Snapshot;
use crate::tree::{Group, within};

/// One accepted request that changed the group tree.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// When the change was made; also the resulting version of the root group.
    pub version: Timestamp,
    /// The deployment that carries it out.
    pub deployment: DeploymentId,
    pub kind: Kind,
    /// The client that requested the change; `None` for an automatic rollback.
    pub caller: Option<Caller>,
    /// The version of each changed app, before and after the change. Use [`Snapshot::version_of`] to look up the
    /// definition for a version.
    pub apps: OrdMap<AppId, Transition<Timestamp>>,
    /// The changed groups, and every group that contains something changed.
    pub groups: OrdMap<PathId, Transition<Group>>,
    /// Its jobs, secrets and source.
    pub project: ProjectChange,
    /// `None` while the deployment runs.
    pub end: Option<End>,
}

/// A value before and after a change. A side is `None` if the value did not exist at that point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transition<T> {
    pub before: Option<T>,
    pub after: Option<T>,
}

impl Transition<Group> {
    /// Whether the group itself was created or removed, or its settings changed.
    pub fn is_structural(&self) -> bool {
        self.before.as_ref().map(Group::settings) != self.after.as_ref().map(Group::settings)
    }

    /// Whether it enforces its role, before and after.
    pub(crate) fn enforcement(&self) -> [bool; 2] {
        [&self.before, &self.after].map(|it| it.as_ref().is_some_and(|it| it.enforces_role))
    }
}

/// The kind of a change. A change that combines several kinds counts as an update.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Create,
    Update,
    Scale,
    Restart,
    Delete,
    Rollback,
}

/// When and how a change's deployment ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    pub at: Timestamp,
    pub outcome: Outcome,
}

/// How a deployment ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Succeeded,
    /// A client stopped the deployment without rolling it back.
    Stopped,
    /// A forced change replaced the deployment.
    Superseded,
    /// A client rolled it back.
    RolledBack,
    /// A canary or blue/green upgrade, or a job that the deployment waited for, failed. The string gives the reason.
    /// The cause is missing only if an earlier version's reason is not understood.
    Failed(String, Option<Box<Failure>>),
    /// The deployment ended while the leader ran an older Ekiden version that does not record outcomes.
    Unknown,
}

/// A point in the past: just before or just after the change with the given version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Before(Timestamp),
    After(Timestamp),
}

/// The apps and groups at and below one id.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Subtree {
    pub apps: BTreeMap<AppId, Arc<VersionedRunSpec>>,
    pub groups: BTreeMap<PathId, Group>,
}

impl Moment {
    /// The changes after it have a later version than this.
    pub(crate) fn time(self) -> Timestamp {
        match self {
            Self::Before(version) => Timestamp::from_millis(version.as_millis().saturating_sub(1)),
            Self::After(version) => version,
        }
    }
}

impl Change {
    /// Whether it destroys `app`.
    pub(crate) fn removes(&self, app: &AppId) -> bool {
        self.apps.get(app).is_some_and(|versions| versions.after.is_none())
    }

    /// The reason and the cause, if it has failed.
    pub fn failure(&self) -> Option<(&str, Option<&Failure>)> {
        let Outcome::Failed(reason, cause) = &self.end.as_ref()?.outcome else { return None };
        Some((reason, cause.as_deref()))
    }

    /// Whether this change affected the app `id`, or anything in the group `id`.
    pub fn touches(&self, id: &PathId) -> bool {
        self.apps.contains_key(id)
            || self.groups.contains_key(id)
            || self.project.places().any(|it| it.is_within(id))
    }
}

impl Snapshot {
    /// A stored definition of `app`.
    pub fn version_of(&self, app: &AppId, version: Timestamp) -> Option<&Arc<VersionedRunSpec>> {
        self.versions.get(app)?.get(&version)
    }

    /// The stored versions of an existing app, oldest first. Excludes the versions of any deleted app that had the same
    /// id.
    pub fn own_versions<'a>(
        &'a self,
        app: &AppId,
    ) -> impl DoubleEndedIterator<Item = &'a Arc<VersionedRunSpec>> + use<'a> {
        let created = self.created_at(app);
        let stored = self.versions.get(app).filter(|_| self.apps.contains_key(app));
        let stored = stored.into_iter().flat_map(|versions| versions.values());
        stored.filter(move |stored| created.is_none_or(|created| stored.version >= created))
    }

    /// When the app was last created, if that change is still recorded.
    pub fn created_at(&self, app: &AppId) -> Option<Timestamp> {
        let mut changed = self.changes.values().filter_map(|change| change.apps.get(app));
        changed.rfind(|app| app.before.is_none())?.after
    }

    /// The apps and groups at and below `scope`, as they are now.
    pub fn subtree(&self, scope: &PathId) -> Subtree {
        let apps = self.tree.apps_within(scope).map(|(id, app)| (id.clone(), Arc::clone(app)));
        let groups = self.tree.groups_within(scope).map(|(id, group)| (id.clone(), group.clone()));
        Subtree { apps: apps.collect(), groups: groups.collect() }
    }

    /// The apps and groups at and below `scope`, as they were at `moment`.
    ///
    /// # Errors
    /// If there is no record of the change that `moment` refers to.
    pub fn subtree_at(&self, scope: &PathId, moment: Moment) -> Result<Subtree, Refusal> {
        let (Moment::Before(version) | Moment::After(version), time) = (moment, moment.time());
        if !self.changes.contains_key(&version) {
            return Err(Refusal::ChangeUnknown(version));
        }
        // To find out which apps and groups existed at `time`, undo all later changes. Then look up each app's
        // definition at `time` in the app's version history. The definitions cannot be taken from the change records,
        // because the records of scaling changes may have expired.
        let Subtree { apps, mut groups } = self.subtree(scope);
        let mut existed: BTreeMap<&AppId, bool> = apps.keys().map(|id| (id, true)).collect();
        for change in self.changes.values().rev().take_while(|change| change.version > time) {
            existed.extend(within(&change.apps, scope).map(|(id, app)| (id, app.before.is_some())));
            for (id, group) in within(&change.groups, scope) {
                match &group.before {
                    Some(before) => groups.insert(id.clone(), before.clone()),
                    None => groups.remove(id),
                };
            }
        }
        groups.values_mut().for_each(|group| group.version = group.version.min(time));
        let apps = existed.into_iter().filter(|(_, existed)| *existed).map(|(id, _)| {
            let (_, definition) = self.versions.get(id)?.get_prev(&time)?;
            Some((id.clone(), Arc::clone(definition)))
        });
        Ok(Subtree {
            apps: apps.collect::<Option<_>>().ok_or(Refusal::ChangeUnknown(version))?,
            groups,
        })
    }

    /// The versions of a group that can be read and restored, newest first.
    pub fn group_versions(&self, id: &PathId) -> Vec<Timestamp> {
        let changed = self.changes.values().filter_map(|change| change.groups.get(id));
        let known = changed.flat_map(|group| [&group.before, &group.after]).flatten();
        let mut versions: Vec<_> =
            known.chain(self.tree.group(id)).map(|group| group.version).collect();
        versions.dedup();
        versions.reverse();
        versions
    }

    /// A group as it was at `version`, which is either one of the group's own versions or a version of the root group.
    ///
    /// # Errors
    /// If that version is not kept, or the group did not exist then.
    pub fn group_at(&self, id: &PathId, version: Timestamp) -> Result<Subtree, Refusal> {
        let has_version =
            |group: Option<&Group>| group.is_some_and(|group| group.version == version);
        if has_version(self.tree.group(id)) {
            return Ok(self.subtree(id));
        }
        // The record of the change that created this version may have expired, so look instead for the later change
        // that replaced this version.
        let replaced_by = self.changes.values().find(|change| {
            has_version(change.groups.get(id).and_then(|group| group.before.as_ref()))
        });
        let moment =
            replaced_by.map_or(Moment::After(version), |change| Moment::Before(change.version));
        let found = self.subtree_at(id, moment).ok().filter(|found| found.groups.contains_key(id));
        found.ok_or_else(|| Refusal::GroupVersionUnknown(id.clone(), version))
    }
}
