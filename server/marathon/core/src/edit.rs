//! Translates requests about groups into flat lists of changes to the group tree, and plans their deployments.
//!
//! This module only reads a snapshot of the state. Real changes and previews use the same code, so a dry run cannot
//! disagree with the real run.

mod actions;
mod claims;
mod domains;
mod planning;
mod preview;
mod sleep;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{AppId, PathId, Timestamp};

use crate::change::{Outcome, Subtree};
use crate::command::{AppChange, GroupChange, GroupUpdate};
use crate::deployment::Deployment;
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::project::ProjectEdit;
use crate::run_spec::{MAX_INSTANCES, RunSpec, VersionedRunSpec};
use crate::snapshot::Snapshot;
use crate::tree::{Group, Tree};

pub(crate) use planning::{InheritedUpgrade, Planned};
pub use preview::{AppPreview, Preview};

/// Everything that one request changes.
#[derive(Debug, Default)]
pub(crate) struct Edit {
    /// The group that the request addressed, if any.
    pub(crate) group: Option<PathId>,
    pub(crate) apps: Vec<AppChange>,
    /// The new settings of each group, with any version. `None` means that the group is removed, provided that it is
    /// empty after the edit.
    pub(crate) groups: BTreeMap<PathId, Option<Group>>,
    pub(crate) project: ProjectEdit,
    pub(crate) is_rollback: bool,
    /// Whether the user has named the apps that it removes. Only then does their data expire.
    pub(crate) destroys: bool,
    /// `None` unless the user has been asked about the data that would be left behind.
    pub(crate) renames: Option<Vec<volumes_core::Rename>>,
    /// The earlier definitions that a rollback restores.
    pub(crate) restored: BTreeMap<AppId, Arc<VersionedRunSpec>>,
    /// The running deployment that this edit rolls back, and the outcome to record for it.
    pub(crate) reverts: Option<(DeploymentId, Outcome)>,
}

impl Edit {
    pub(crate) fn of_apps(apps: Vec<AppChange>) -> Self {
        Self { apps, destroys: true, ..Self::default() }
    }

    /// Builds the edit that applies `change` to the current state of the group or app `id`.
    pub(crate) fn of_group(
        state: &Snapshot,
        id: &PathId,
        change: GroupChange,
    ) -> Result<Self, Refusal> {
        let tree = &state.tree;
        let exists = tree.group(id).is_some();
        let destroys =
            matches!(change, GroupChange::Delete | GroupChange::Down { with_volumes: true });
        let mut edit = Self { group: Some(id.clone()), destroys, ..Self::default() };
        match change {
            GroupChange::Create(_) if exists => return Err(Refusal::GroupCreated(id.clone())),
            GroupChange::Create(_) if tree.get(id).is_some() => {
                return Err(Refusal::AppExists(id.clone()));
            }
            GroupChange::Create(update) | GroupChange::Update(update) => {
                edit.merge(tree, id, update)
            }
            GroupChange::ScaleBy(_) | GroupChange::Delete if !exists => {
                return Err(Refusal::GroupUnknown(id.clone()));
            }
            GroupChange::ScaleBy(factor) => edit.scale(tree, id, factor)?,
            GroupChange::Delete => edit.delete(tree, id),
            GroupChange::Version(version) => {
                edit.restore(state, id, &state.group_at(id, version)?, version)
            }
            GroupChange::Rollback(moment) => {
                let past = state.subtree_at(id, moment)?;
                edit.restore(state, id, &past, moment.time());
                let has_nothing = past == Subtree::default() && edit.project.jobs.is_empty();
                if !exists && tree.get(id).is_none() && has_nothing {
                    return Err(Refusal::GroupUnknown(id.clone()));
                }
            }
            GroupChange::Up(mut project) => {
                let composed = project.composed_jobs(state, id);
                edit.merge(tree, id, std::mem::take(&mut project.group));
                edit.apps.retain(|it| !project.is_partial || !matches!(it, AppChange::Delete(_)));
                edit.project = ProjectEdit::up(state, id, *project, composed);
            }
            GroupChange::Amend(amendment) => {
                edit.apps.extend(amendment.apps.into_iter().map(put));
                edit.project = ProjectEdit::amending(amendment.jobs, amendment.now);
            }
            GroupChange::Act(_) if !exists && tree.get(id).is_none() => {
                return Err(Refusal::GroupUnknown(id.clone()));
            }
            GroupChange::Act(action) => {
                edit.apps = actions::changes(state, id, action);
                edit.project = ProjectEdit::acting(action);
            }
            GroupChange::IfAt(revision, _) if revision != state.revision_of(id) => {
                return Err(Refusal::ProjectChanged(id.clone()));
            }
            GroupChange::IfAt(_, change) => return Self::of_group(state, id, *change),
            GroupChange::Renaming(renames, change) => {
                return Ok(Self { renames: Some(renames), ..Self::of_group(state, id, *change)? });
            }
            GroupChange::Down { .. } if tree.get(id).is_some() => {
                return Err(Refusal::GroupIsApp(id.clone()));
            }
            GroupChange::Down { with_volumes } => {
                edit.delete(tree, id);
                edit.project = ProjectEdit::down(state, id, with_volumes);
            }
        }
        Ok(edit)
    }

    /// Builds the edit that reverts a running deployment.
    pub(crate) fn reverting(state: &Snapshot, deployment: &Deployment, outcome: Outcome) -> Self {
        let mut edit = Self::reverting_all(state, deployment, outcome);
        edit.spare_jobs(state);
        edit
    }

    /// The same after the failure of a job. The finished steps stay, since a database may not survive a downgrade.
    pub(crate) fn stopping(
        state: &Snapshot,
        deployment: &Deployment,
        (job, outcome): (&PathId, Outcome),
    ) -> Self {
        let mut edit = Self::reverting_all(state, deployment, outcome);
        edit.apps.retain(|it| deployment.holds(it.app()));
        edit.groups.clear();
        edit.keep_evidence(state, job);
        edit.spare_jobs(state);
        edit
    }

    fn reverting_all(state: &Snapshot, deployment: &Deployment, outcome: Outcome) -> Self {
        let mut outside = state.tree.clone();
        deployment.plan.intents.iter().for_each(|intent| outside.remove(&intent.app));
        let has_failed = matches!(outcome, Outcome::Failed(..));
        let apps = state.reversal_of(deployment).map(|(app, original)| {
            let Some(original) = original else { return AppChange::Delete(app.clone()) };
            let spec = if has_failed && deployment.staged.contains_key(app) {
                last_rolled_out(state, original)
            } else {
                original.spec.clone()
            };
            restore_app(spec, &state.tree, &outside)
        });
        let change = state.changes.get(&deployment.plan.version);
        // Deployments do not lock groups, so another request may have changed a group in the meantime. Revert only the
        // groups that are still as this deployment left them.
        let groups = change.into_iter().flat_map(|change| &change.groups).filter(|(id, group)| {
            group.is_structural()
                && state.tree.group(id).map(Group::settings)
                    == group.after.as_ref().map(Group::settings)
        });
        Self {
            group: None,
            apps: apps.collect(),
            groups: groups.map(|(id, group)| (id.clone(), group.before.clone())).collect(),
            project: ProjectEdit::reverting(state, deployment),
            is_rollback: true,
            destroys: false,
            renames: None,
            restored: state
                .reversal_of(deployment)
                .filter_map(|(app, it)| Some((app.clone(), Arc::clone(it?))))
                .collect(),
            reverts: Some((deployment.plan.id.clone(), outcome)),
        }
    }

    /// Whether a client submitted app definitions in this edit. Marathon announces such definitions with
    /// `api_post_event`.
    pub(crate) fn has_posted_apps(&self) -> bool {
        let is_posted =
            |change: &AppChange| matches!(change, AppChange::Create(_) | AppChange::Put { .. });
        self.reverts.is_none() && self.apps.iter().any(is_posted)
    }

    fn merge(&mut self, tree: &Tree, id: &PathId, update: GroupUpdate) {
        let old = tree.group(id).cloned().unwrap_or_default();
        let group = Group {
            dependencies: update.dependencies.unwrap_or(old.dependencies),
            enforces_role: update.enforces_role.unwrap_or(old.enforces_role),
            version: old.version,
        };
        self.groups.insert(id.clone(), Some(group));
        let is_child = |other: &&PathId| other.parent().as_ref() == Some(id);
        for (specs, are_pods) in [(update.apps, false), (update.pods, true)] {
            let Some(specs) = specs else { continue };
            let listed: BTreeSet<_> = specs.iter().map(RunSpec::id).collect();
            let alike = tree.apps_within(id).filter(|(_, it)| it.spec.is_pod() == are_pods);
            let children = alike.map(|(app, _)| app).filter(is_child);
            self.apps.extend(
                children.filter(|app| !listed.contains(app)).cloned().map(AppChange::Delete),
            );
            self.apps.extend(specs.into_iter().map(put));
        }
        if let Some(groups) = update.groups {
            let children = tree.groups_within(id).map(|(group, _)| group).filter(is_child);
            for unlisted in children.filter(|group| !groups.contains_key(group)) {
                self.delete(tree, unlisted);
            }
            for (child, update) in groups {
                self.merge(tree, &child, update);
            }
        }
    }

    fn delete(&mut self, tree: &Tree, id: &PathId) {
        self.apps.extend(tree.apps_within(id).map(|(app, _)| AppChange::Delete(app.clone())));
        self.groups.extend(tree.groups_within(id).map(|(group, _)| (group.clone(), None)));
    }

    fn scale(&mut self, tree: &Tree, id: &PathId, factor: f64) -> Result<(), Refusal> {
        for (app, definition) in tree.apps_within(id) {
            if definition.spec.is_on_every_agent() && factor > 0.0 {
                continue;
            }
            let scaled = crate::rollout::round_up(f64::from(definition.spec.instances()) * factor);
            let instances = u32::try_from(scaled).ok().filter(|count| *count <= MAX_INSTANCES);
            let instances = instances.ok_or_else(|| Refusal::TooManyInstances(app.clone()))?;
            if instances > 1 && definition.spec.is_single_instance() {
                return Err(Refusal::SingleInstance(app.clone()));
            }
            let instances = definition.spec.autoscale().map_or(instances, |it| it.bound(instances));
            self.apps.push(AppChange::Scale { app: app.clone(), instances });
        }
        Ok(())
    }

    fn restore(&mut self, state: &Snapshot, id: &PathId, past: &Subtree, time: Timestamp) {
        self.is_rollback = true;
        self.restored.clone_from(&past.apps);
        self.delete(&state.tree, id);
        self.apps.retain(|deletion| !past.apps.contains_key(deletion.app()));
        self.groups.extend(past.groups.iter().map(|(id, it)| (id.clone(), Some(it.clone()))));

        let mut outside = state.tree.clone();
        state.tree.apps_within(id).for_each(|(app, _)| outside.remove(app));
        self.apps.extend(
            past.apps.values().map(|app| restore_app(app.spec.clone(), &state.tree, &outside)),
        );
        let later = state.changes.values().filter(|it| it.version > time);
        self.project = ProjectEdit::undoing(state, id, later.map(|it| &it.project));
        self.spare_jobs(state);
    }
}

/// Returns the definition that an automatic rollback restores, which is normally `original`.
///
/// The exception is when instances older than `original` are still alive. In that case the upgrade to `original` never
/// finished, and `original` may have run only as an unproven canary. The configuration of the oldest instance is then
/// restored instead.
fn last_rolled_out(state: &Snapshot, original: &VersionedRunSpec) -> RunSpec {
    let app = original.spec.id();
    let versions = state.live_instances(app).map(|instance| instance.version);
    let oldest = versions.min().filter(|version| *version < original.version);
    let running = oldest.and_then(|version| state.version_of(app, version));
    // New names replace no instance, and so are rolled out at once.
    let running = running.filter(|it| original.spec.is_upgrade_from(&it.spec));
    running.map_or(&original.spec, |it| &it.spec).with_instances(original.spec.instances())
}

/// Restores an app's earlier definition, `spec`. If one of its service ports has since been taken by an app in
/// `outside`, that port is dropped. `outside` holds the apps that are not being rolled back.
fn restore_app(spec: RunSpec, tree: &Tree, outside: &Tree) -> AppChange {
    let current = tree.get(spec.id()).map(|it| &it.spec);
    let own = current.map(RunSpec::service_ports).unwrap_or_default();
    let spec = current.into_iter().fold(spec, RunSpec::with_image_volumes_of);
    put(spec.without_service_ports(|port| {
        outside.port_range().contains(&port) && outside.users_of(port) > 0 && !own.contains(&port)
    }))
}

fn put(spec: RunSpec) -> AppChange {
    AppChange::Put { spec: Box::new(spec), based_on: None }
}
