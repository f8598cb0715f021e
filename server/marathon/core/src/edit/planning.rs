//! Applies an edit to a copy of the tree, checks the result and plans the deployment.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{AppId, PathId, Timestamp};
use volumes_core::Inventory;

use super::Edit;
use super::claims::Decided;
use crate::change::{Kind, Transition};
use crate::command::AppChange;
use crate::deployment::{DeploymentPlan, Intent};
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::instance::Goal;
use crate::left_behind::pairs;
use crate::plan::{self, CyclicDependencies};
use crate::posted_group::MAX_DEPTH;
use crate::project::{ProjectChange, ProjectEdit};
use crate::records;
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::snapshot::Snapshot;
use crate::strategy::StagedUpgrade;
use crate::tree::{Group, Tree, ancestors};

/// A validated edit with its deployment plan.
#[derive(Debug)]
pub(crate) struct Planned {
    pub(crate) plan: DeploymentPlan,
    pub(crate) tree: Tree,
    /// The affected groups, before and after the edit. Empty only if the edit changes nothing.
    pub(crate) groups: OrdMap<PathId, Transition<Group>>,
    pub(crate) kind: Kind,
    pub(crate) inherited: OrdMap<AppId, InheritedUpgrade>,
    pub(crate) project: ProjectChange,
    /// The running deployments that it replaces.
    pub(crate) replaced: Vec<DeploymentId>,
    /// Those of them that give way only to force.
    pub(crate) locked_by: Vec<DeploymentId>,
}

/// An unfinished upgrade that a new deployment inherits when it supersedes another deployment.
#[derive(Debug, Clone)]
pub(crate) struct InheritedUpgrade {
    /// The definition that the upgrade started from.
    original: Option<Arc<VersionedRunSpec>>,
    /// The stage that the upgrade had reached when its deployment was superseded. The new deployment restarts this
    /// stage.
    pub(crate) staged: Option<StagedUpgrade>,
}

/// The copy of the tree that is being edited.
struct Draft {
    tree: Tree,
    volumes: Inventory,
    version: Timestamp,
    /// Service ports that are unused both before and after the edit.
    free_ports: OrdSet<u16>,
    claims: Decided,
    /// Groups that may have changed.
    groups: BTreeSet<PathId>,
}

impl Edit {
    pub(crate) fn plan(
        &self,
        state: &Snapshot,
        id: DeploymentId,
        version: Timestamp,
    ) -> Result<Planned, Refusal> {
        let old = &state.tree;
        self.check_depth(old)?;
        let mut project = self.project.change(state, (!self.is_rollback).then_some(version));
        let mut draft = self.apply(state, &project, version)?;
        let mut users = project.users_in(&draft.tree);
        let own = self.group.as_ref().filter(|_| self.project.is_whole && !self.is_rollback);
        let due = own.into_iter().flat_map(|it| state.due_again(it, version.max(self.project.now)));
        let due = due
            .filter(|app| !self.project.is_partial || self.apps.iter().any(|it| it.app() == app));
        // A renewed app is scaled, which starts only the replicas that have ended. A restart keeps to `dependsOn`.
        let (partly, wholly): (Vec<_>, Vec<_>) = due.partition(|it| state.runs_in_part(it));
        partly.iter().for_each(|app| draft.renew(app));
        users.extend(wholly);
        let restarts = self.apps.iter().filter(|it| matches!(it, AppChange::Restart(_)));
        users.extend(state.restarting_with(restarts.map(AppChange::app)));
        let starts = |app: &&AppId| {
            draft.tree.get(app).is_some_and(|it| it.version == version && it.spec.instances() > 0)
        };
        let runs = self.project.runs(state, &project, (&draft.tree, &[]));
        let woken = super::sleep::woken(
            state,
            self.apps.iter().map(AppChange::app).filter(starts).chain(&users).chain(&runs),
        );
        users.extend(
            woken
                .into_iter()
                .filter(|app| draft.tree.get(app).is_some_and(|it| it.spec.instances() > 0)),
        );
        users.iter().for_each(|app| draft.restart(app));
        let ids: BTreeSet<&AppId> =
            self.apps.iter().map(AppChange::app).chain(&users).chain(&partly).collect();
        let intents = ids.into_iter().filter_map(|app| {
            let (original, target) = (old.get(app).cloned(), draft.tree.get(app).cloned());
            let intent = Intent { app: app.clone(), original, target };
            let versions = intent.versions();
            (versions.before != versions.after).then_some(intent)
        });
        let mut intents: Vec<Intent> = intents.collect();
        let replaced = state.rivals_of(&intents, &project);
        project.renames = state.data_finder().renames(
            self.renames.as_deref(),
            &pairs(&intents, &project),
            self.is_rollback,
        )?;
        project.keeps_data |= !self.destroys && intents.iter().any(Intent::removes_resident);
        self.check(state, &intents, &project, (&draft.tree, &replaced))?;
        project.runs = self.project.runs(state, &project, (&draft.tree, &replaced));
        let inherited = self.unfinished_upgrades(state, &replaced, &draft);
        inherited.keys().for_each(|app| draft.renew(app));
        project.places().for_each(|place| draft.touch_around(place));
        let Draft { tree, groups, .. } = draft;
        let groups = groups.into_iter().map(|id| {
            let (before, after) = (old.group(&id).cloned(), tree.group(&id).cloned());
            (id, Transition { before, after })
        });
        let groups: OrdMap<PathId, Transition<Group>> =
            groups.filter(|(_, group)| group.before != group.after).collect();

        let kind = self.kind(&intents, &groups, &project);
        intents.retain(|intent| !inherited.contains_key(&intent.app));
        intents.extend(inherited.iter().map(|(app, upgrade)| Intent {
            app: app.clone(),
            original: upgrade.original.clone(),
            target: tree.get(app).cloned(),
        }));
        intents.sort_by(|a, b| a.app.cmp(&b.app));

        let restructured =
            groups.iter().filter(|(_, group)| group.is_structural()).map(|(id, _)| id);
        let plan = plan::check_groups(restructured, &tree)
            .and_then(|()| plan::build(id, version, intents, &tree))
            .map_err(|CyclicDependencies(apps)| Refusal::CyclicDependencies(apps))?;
        check_sizes(&plan, &groups)?;
        let ProjectEdit { is_whole, suspends, .. } = self.project;
        let plan =
            if is_whole || suspends { plan::with_ordered_stops(plan, old, suspends) } else { plan };
        let plan = if project.has_last_step() { plan.with_last_step() } else { plan };
        let own = self.group.as_ref().filter(|_| self.project.is_whole || self.project.corrects);
        let stays = |id: &&DeploymentId| {
            own.is_none_or(|it| !state.gives_way(id, it, version.max(self.project.now)))
        };
        let locked_by = replaced.iter().filter(stays).cloned().collect();
        Ok(Planned { plan, tree, groups, kind, inherited, project, replaced, locked_by })
    }

    /// `tree` has the definitions after the change.
    fn check(
        &self,
        state: &Snapshot,
        intents: &[Intent],
        project: &ProjectChange,
        (tree, replaced): (&Tree, &[DeploymentId]),
    ) -> Result<(), Refusal> {
        let is_taken = |it: &&Intent| it.target.is_some() && tree.jobs.contains_key(&it.app);
        if !self.is_rollback {
            intents.iter().try_for_each(check_kind)?;
            intents.iter().try_for_each(|intent| tree.check_role(intent))?;
            super::domains::check(state, intents, tree)?;
            super::claims::check(intents)?;
            super::sleep::check(intents, tree)?;
        }
        if let Some(taken) = intents.iter().find(is_taken) {
            return Err(jobs_core::Refusal::Exists(taken.app.clone()).into());
        }
        if !self.is_rollback {
            self.project.check(state, project, (tree, replaced))?;
        }
        if self.reverts.is_none() {
            for Intent { original, target, .. } in intents {
                let present = original.as_ref().map(|original| &original.spec);
                target.iter().try_for_each(|target| target.spec.check_single_writer(present))?;
            }
        }
        project.check_size()?;
        Ok(super::volumes::check(state, intents, tree, self.is_rollback)?)
    }

    fn kind(
        &self,
        intents: &[Intent],
        groups: &OrdMap<PathId, Transition<Group>>,
        project: &ProjectChange,
    ) -> Kind {
        let is_structural =
            self.group.iter().any(|id| groups.get(id).is_some_and(Transition::is_structural));
        let only_runs =
            !project.runs.is_empty() && project.jobs.is_empty() && project.documents.is_empty();
        let is_idle = intents.is_empty() && !groups.values().any(Transition::is_structural);
        match kind_of(intents, groups) {
            _ if self.is_rollback => Kind::Rollback,
            // It has nothing to take back, so `ekiden app rollback` must look past it.
            kind if only_runs && (is_idle || kind == Kind::Restart) => Kind::Restart,
            // Jobs alone make no group, so a project can be older than its group.
            Kind::Create if project.jobs.values().any(|it| it.before.is_some()) => Kind::Update,
            kind if project.is_empty() || is_structural => kind,
            // The record of a scaling expires early, and `ekiden app rollback` looks for updates.
            Kind::Create
            | Kind::Update
            | Kind::Scale
            | Kind::Restart
            | Kind::Delete
            | Kind::Rollback => Kind::Update,
        }
    }

    /// Refuses an app whose id would create a group that is nested too deeply. Earlier releases did create such groups,
    /// so those that exist can still be changed, and a rollback may bring them back.
    fn check_depth(&self, old: &Tree) -> Result<(), Refusal> {
        let is_too_deep = |app: &&AppId| {
            app.segments().count() > MAX_DEPTH + 1
                && app.parent().is_some_and(|group| old.group(&group).is_none())
        };
        let mut posted = self.apps.iter().filter_map(AppChange::spec).map(RunSpec::id);
        match posted.find(is_too_deep) {
            Some(app) if !self.is_rollback => Err(Refusal::TooDeep(app.clone())),
            Some(_) | None => Ok(()),
        }
    }

    /// Finds the upgrades in progress that this edit would leave unfinished. That happens when the edit cancels an
    /// upgrade's deployment without changing the app's configuration. An upgrade that has yet to pass a job is inherited
    /// even with a change, since the definition that waited has never run. A whole project inherits all that has not begun,
    /// so that its order holds.
    fn unfinished_upgrades(
        &self,
        state: &Snapshot,
        replaced: &[DeploymentId],
        draft: &Draft,
    ) -> OrdMap<AppId, InheritedUpgrade> {
        let reverted = self.reverts.iter().map(|(id, _)| id);
        let replaced: BTreeSet<_> = replaced.iter().chain(reverted).collect();
        let mut unfinished = OrdMap::new();
        for deployment in replaced.into_iter().filter_map(|id| state.deployments.get(id)) {
            for Intent { app, original, .. } in &deployment.plan.intents {
                let Some(target) = draft.tree.get(app) else { continue };
                let configured_at = target.info.last_config_change_at;
                let was_upgrading = original
                    .as_ref()
                    .is_none_or(|old| old.info.last_config_change_at != configured_at);
                let is_kept = configured_at != draft.version;
                let is_gated = || {
                    let whole = Intent {
                        app: app.clone(),
                        original: original.clone(),
                        target: Some(Arc::clone(target)),
                    };
                    deployment.holds(app)
                        && !draft.tree.jobs_before([&whole].into_iter()).is_empty()
                };
                if (was_upgrading && is_kept && has_outdated_instances(state, &target.spec))
                    || ((is_kept || !self.is_rollback) && is_gated())
                    || (self.project.is_whole && !deployment.is_paused && deployment.holds(app))
                {
                    let staged = deployment.staged.get(app).filter(|_| target.spec.instances() > 0);
                    let staged =
                        staged.and_then(|it| StagedUpgrade::at(it.strategy.clone(), it.index));
                    unfinished.insert(
                        app.clone(),
                        InheritedUpgrade { original: original.clone(), staged },
                    );
                }
            }
        }
        unfinished
    }

    fn apply(
        &self,
        state: &Snapshot,
        project: &ProjectChange,
        version: Timestamp,
    ) -> Result<Draft, Refusal> {
        let (old, volumes) = (&state.tree, &state.volumes);
        let mut free_ports = old.free_ports().clone();
        for port in self.apps.iter().filter_map(AppChange::spec).flat_map(RunSpec::service_ports) {
            free_ports.remove(&port);
        }
        let mut draft = Draft {
            tree: old.clone(),
            volumes: volumes.clone(),
            version,
            free_ports,
            claims: Decided::new(state, &self.apps),
            groups: BTreeSet::new(),
        };
        for (id, job) in &project.jobs {
            match &job.after {
                Some(new) => draft.tree.jobs.insert(id.clone(), new.dependencies.clone()),
                None => draft.tree.jobs.remove(id),
            };
        }
        // Deletions go first, so that an app can replace a group with the same id, and vice versa.
        let (deletions, others): (Vec<_>, Vec<_>) =
            self.apps.iter().partition(|change| matches!(change, AppChange::Delete(_)));
        for change in deletions.into_iter().chain(others) {
            draft.change_app(change)?;
        }
        // Iterate in reverse id order, so that child groups come before their parents.
        for (id, group) in self.groups.iter().rev() {
            match group {
                Some(group) => draft.put_group(id, group)?,
                None => draft.remove_group(id),
            }
        }
        Ok(draft)
    }
}

impl Draft {
    fn change_app(&mut self, change: &AppChange) -> Result<(), Refusal> {
        let id = change.app();
        match self.definition_after(change)? {
            Some(unchanged) if unchanged.version != self.version => return Ok(()),
            Some(definition) => {
                for port in definition.spec.service_ports() {
                    self.free_ports.remove(&port);
                }
                self.tree.insert(Arc::new(definition));
            }
            None => self.tree.remove(id),
        }
        self.touch_ancestors(id);
        Ok(())
    }

    /// Gives the app a new version without altering its definition, so that the app becomes part of the change being
    /// planned.
    fn renew(&mut self, app: &AppId) {
        let Some(current) = self.tree.get(app) else { return };
        let renewed = VersionedRunSpec { version: self.version, ..(**current).clone() };
        self.tree.insert(Arc::new(renewed));
        self.touch_ancestors(app);
    }

    /// Has the instances of an app replaced, also if its definition stays.
    fn restart(&mut self, app: &AppId) {
        let Some(current) = self.tree.get(app) else { return };
        let restarted = current.restarted(self.version);
        self.tree.insert(Arc::new(restarted));
        self.touch_ancestors(app);
    }

    /// Gives the groups at and above `place` the new version. A job makes no group, so those that are missing stay so.
    fn touch_around(&mut self, place: PathId) {
        for group in ancestors(&place).chain([place]) {
            if self.tree.group(&group).is_some() {
                self.tree.touch_group(&group, self.version);
                self.groups.insert(group);
            }
        }
    }

    /// The new definition of the changed app; `None` when it is removed.
    fn definition_after(
        &mut self,
        change: &AppChange,
    ) -> Result<Option<VersionedRunSpec>, Refusal> {
        let (id, version) = (change.app(), self.version);
        let current = self.tree.get(id).cloned();
        if let AppChange::Put { based_on: Some(base), .. } = change
            && current.as_ref().is_none_or(|current| current.version != *base)
        {
            return Err(Refusal::Outdated(id.clone()));
        }
        let Some(current) = current else {
            let spec = change.spec().ok_or_else(|| Refusal::AppUnknown(id.clone()))?;
            self.clear_path(id)?;
            return Ok(Some(VersionedRunSpec::new(self.with_ports(spec, None)?, version)));
        };
        Ok(match change {
            AppChange::Create(_) if current.spec.is_pod() => {
                return Err(Refusal::OtherKind(current.spec.other_kind()));
            }
            AppChange::Create(_) => return Err(Refusal::AppExists(id.clone())),
            AppChange::Put { spec, .. } => {
                let spec = self.with_ports(spec, Some(&current.spec))?;
                Some(current.updated(spec.keeping_number_of(&current.spec), version))
            }
            AppChange::Scale { instances: 2.., .. } if current.spec.is_on_every_agent() => {
                return Err(Refusal::OnEveryAgent(id.clone(), "scaling"));
            }
            AppChange::Scale { instances, .. } => {
                Some(current.updated(current.spec.scaled_by_hand(*instances)?, version))
            }
            AppChange::Restart(_) => Some(current.restarted(version)),
            AppChange::Delete(_) => None,
        })
    }

    fn with_ports(&self, spec: &RunSpec, old: Option<&RunSpec>) -> Result<RunSpec, Refusal> {
        let range = self.tree.port_range();
        let (min, max) = (*range.start(), *range.end());
        let spec = self.claims.of(spec);
        let free = self.free_ports.iter().copied().filter(|it| self.claims.leaves(*it));
        self.volumes
            .converted(spec)
            .unwrap_or_else(|| spec.clone())
            .with_service_ports(old, free, range)
            .map_err(|_| Refusal::ServicePortsExhausted { min, max })
    }

    /// Checks that a new app's id is available. If a group has that id but contains no apps, the group is removed to
    /// make way for the app, as in the original Marathon.
    fn clear_path(&mut self, app: &AppId) -> Result<(), Refusal> {
        self.check_ancestors(app)?;
        if self.tree.apps_within(app).next().is_some() {
            return Err(Refusal::GroupExists(app.clone()));
        }
        let empty: Vec<_> = self.tree.groups_within(app).map(|(id, _)| id.clone()).collect();
        empty.iter().rev().for_each(|group| self.remove_group(group));
        Ok(())
    }

    fn check_ancestors(&self, id: &PathId) -> Result<(), Refusal> {
        if ancestors(id).any(|ancestor| self.tree.get(&ancestor).is_some()) {
            return Err(Refusal::BelowApp(id.clone()));
        }
        Ok(())
    }

    fn put_group(&mut self, id: &PathId, group: &Group) -> Result<(), Refusal> {
        self.check_ancestors(id)?;
        if self.tree.get(id).is_some() {
            return Err(Refusal::GroupIsApp(id.clone()));
        }
        if let Some(other) = group
            .dependencies
            .iter()
            .filter(|it| !self.tree.jobs.contains_key(*it))
            .find(|it| it.is_within(id) || id.is_within(it))
        {
            return Err(Refusal::CyclicDependencies(vec![id.clone(), other.clone()]));
        }
        if self.tree.group(id).is_none_or(|old| old.settings() != group.settings()) {
            self.set_group(id, Some(Group { version: self.version, ..group.clone() }));
        }
        Ok(())
    }

    /// Removes a group if it is empty.
    fn remove_group(&mut self, id: &PathId) {
        let is_leaf = self.tree.groups_within(id).take(2).count() == 1;
        if is_leaf && self.tree.apps_within(id).next().is_none() && !id.is_root() {
            self.set_group(id, None);
        }
    }

    fn set_group(&mut self, id: &PathId, group: Option<Group>) {
        self.tree.set_group(id, group);
        self.groups.insert(id.clone());
        self.touch_ancestors(id);
    }

    fn touch_ancestors(&mut self, id: &PathId) {
        for group in ancestors(id) {
            self.tree.touch_group(&group, self.version);
            self.groups.insert(group);
        }
    }
}

fn check_kind(intent: &Intent) -> Result<(), Refusal> {
    match (&intent.original, &intent.target) {
        (Some(old), Some(new)) if old.spec.is_pod() != new.spec.is_pod() => {
            Err(Refusal::OtherKind(old.spec.other_kind()))
        }
        _ => Ok(()),
    }
}

fn has_outdated_instances(state: &Snapshot, spec: &RunSpec) -> bool {
    state
        .instances_of(spec.id())
        .filter(|instance| instance.goal == Goal::Running && !instance.waits_for_launch())
        .filter_map(|instance| state.definition_of(instance))
        .any(|running| spec.is_upgrade_from(&running.spec))
}

fn kind_of(intents: &[Intent], groups: &OrdMap<PathId, Transition<Group>>) -> Kind {
    let of_apps = intents.iter().map(|intent| match (&intent.original, &intent.target) {
        (None, _) => Kind::Create,
        (_, None) => Kind::Delete,
        (Some(old), Some(new)) if old.spec == new.spec => Kind::Restart,
        (Some(old), Some(new))
            if old.info.last_config_change_at == new.info.last_config_change_at
                && old.spec.domains() == new.spec.domains() =>
        {
            Kind::Scale
        }
        (Some(_), Some(_)) => Kind::Update,
    });
    let of_groups = groups.values().filter(|group| group.is_structural()).map(|group| {
        match (&group.before, &group.after) {
            (None, _) => Kind::Create,
            (_, None) => Kind::Delete,
            (Some(_), Some(_)) => Kind::Update,
        }
    });
    let kinds = of_apps.chain(of_groups);
    kinds.reduce(|a, b| if a == b { a } else { Kind::Update }).unwrap_or(Kind::Update)
}

/// Refuses changes that are too large for the raft log. If such a write reached the log and failed there, this node
/// would lose its leadership.
fn check_sizes(
    plan: &DeploymentPlan,
    groups: &OrdMap<PathId, Transition<Group>>,
) -> Result<(), Refusal> {
    let mut total = 0;
    for definition in plan.intents.iter().filter_map(|intent| intent.target.as_ref()) {
        let bytes = records::put_version(definition).value.map_or(0, |value| value.len());
        Refusal::check_size(
            format_args!("App '{}'", definition.spec.id()),
            bytes,
            records::MAX_BYTES,
        )?;
        total += bytes;
    }
    for (id, Transition { before, after }) in groups {
        for group in before.iter().chain(after) {
            let bytes = records::group_bytes(id, group);
            Refusal::check_size(format_args!("Group '{id}'"), bytes, records::MAX_GROUP_BYTES)?;
            // The group is stored twice: in its own record and in the change record.
            total += 2 * bytes;
        }
    }
    Refusal::check_size("The change as a whole", total, records::MAX_CHANGE_BYTES)
}
