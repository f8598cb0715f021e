//! Changes the group tree: checks a request, stores the change and starts its deployment.
//!
//! A request is fully validated before any state is modified.

use std::sync::Arc;

use model::{AppId, Timestamp};

use crate::apps::Event;
use crate::apps::events::Emit as _;
use crate::apps::handlers::DeploymentHandler;
use crate::change::{Change, End, Outcome, Transition};
use crate::command::{AppChange, Caller};
use crate::deployment::DeploymentPlan;
use crate::edit::{Edit, Planned};
use crate::effect::{Deploying, Refusal};
use crate::events;
use crate::identity::DeploymentId;
use crate::records::{self, Path};
use crate::roster::Coverage;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::App;

impl DeploymentHandler<'_> {
    /// Checks a change, stores it and starts its deployment. If the change is refused, modifies nothing and returns the
    /// reason.
    pub(crate) fn start_change(
        &mut self,
        edit: &Edit,
        force: bool,
        caller: Option<&Caller>,
    ) -> Result<Deploying, Refusal> {
        let version = self.next_version();
        let group = edit.group.clone().or_else(|| edit.apps.first()?.app().parent());
        let group = group.unwrap_or_else(AppId::root);
        let Planned { plan, tree, groups, kind, inherited, project, replaced, .. } = self
            .plan_change(edit, force, version)
            .inspect_err(|refusal| self.publish_failure(&group, version, refusal))?;
        if let Some((deployment, outcome)) = &edit.reverts {
            self.drop_deployment(deployment, outcome.clone());
        }
        for deployment in replaced {
            self.drop_deployment(&deployment, Outcome::Superseded);
        }

        let apps = edit.apps.iter().map(AppChange::app).filter_map(|app| tree.get(app).cloned());
        let deploying = Deploying { id: plan.id.clone(), version, apps: apps.collect() };
        if !groups.is_empty() {
            let old = std::mem::replace(&mut self.state.tree, tree);
            // Read each app's `before` version from the old tree, not from the intent. The two versions can differ if
            // this deployment took over an upgrade from a superseded deployment. In that case, the intent starts from
            // the version that the app had before the superseded deployment, and the tree holds a newer version.
            let apps = plan.intents.iter().map(|intent| {
                let before = old.get(&intent.app).map(|app| app.version);
                (intent.app.clone(), Transition { before, ..intent.versions() })
            });
            let apps = apps.collect();
            let end =
                plan.steps.is_empty().then_some(End { at: version, outcome: Outcome::Succeeded });
            let (deployment, caller) = (plan.id.clone(), caller.cloned());
            self.store(
                &plan,
                Change { version, deployment, kind, caller, apps, groups, project, end },
            );
        }
        for created in plan.intents.iter().filter(|it| it.original.is_none()) {
            match edit.restored.get(&created.app) {
                Some(definition) => self.reclaim(definition),
                None if edit.project.is_whole => self.reclaim_after_down(created),
                None => {}
            }
        }
        self.cx.publish(events::group_change_success(&group, version, self.cx.wall));
        if let Some(caller) = caller {
            let posted =
                deploying.apps.iter().filter(|it| edit.group.is_none() || it.version == version);
            let has_posted = edit.has_posted_apps();
            for stored in posted.filter(|it| has_posted && !it.spec.is_pod()) {
                self.cx.publish(events::api_post(caller, stored, self.cx.wall));
            }
            for intent in plan.intents.iter().filter(|it| it.is_pod()) {
                self.cx.publish(events::pod_changed(caller, intent, self.cx.wall));
            }
        }
        let staged = self.stage_upgrades(&plan, kind, &inherited);
        self.start_deployment(plan, staged);
        Ok(deploying)
    }

    /// Returns the version for a new change. This is the current time, moved forward if necessary so that it is later
    /// than all earlier versions.
    fn next_version(&self) -> Timestamp {
        let next = Timestamp::from_millis(self.state.root_version.as_millis() + 1);
        self.cx.wall.max(next)
    }

    /// Plans the deployment. Fails if a running deployment locks one of the affected apps, unless `force` is set.
    fn plan_change(
        &mut self,
        edit: &Edit,
        force: bool,
        version: Timestamp,
    ) -> Result<Planned, Refusal> {
        let limit = self.settings.max_running_deployments;
        if !force && self.state.deployments.len() >= limit as usize {
            return Err(Refusal::TooManyDeployments(limit));
        }
        let planned = edit.plan(self.state, DeploymentId::generate(self.entropy), version)?;
        self.state.check_secrets_exist(edit, &planned.plan)?;
        if edit.reverts.is_none() {
            planned.targets().try_for_each(|it| self.state.check_content(it, |_| true))?;
        }
        self.view().require_roster(&planned.plan)?;
        if force || planned.locked_by.is_empty() {
            return Ok(planned);
        }
        let refusal = Refusal::Locked(planned.locked_by);
        self.cx.publish(events::deployment_failed(
            &planned.plan,
            &refusal.to_string(),
            self.cx.wall,
        ));
        Err(refusal)
    }

    /// Stores the change, and makes its app definitions and groups current.
    fn store(&mut self, plan: &DeploymentPlan, change: Change) {
        self.persist_change(&change);
        for intent in &plan.intents {
            self.cx.emit(Event::Defined(intent.app.clone(), intent.target.clone()));
            match &intent.target {
                Some(definition) => self.store_app(definition),
                None => {
                    self.state.apps.remove(&intent.app);
                    self.state.departures.remove(&intent.app);
                    self.tracking.backoffs.reset(&intent.app);
                    self.scaling().forget_history(&intent.app);
                    self.cx.persist(Path::Pointer(intent.app.clone()).delete());
                    self.cx.persist(Path::Failure(intent.app.clone()).delete());
                }
            }
            self.tracking.launches.mark_stale(&intent.app);
            self.tracking.pending.touch(&intent.app);
        }
        // Write the root version before the groups. If a change needs no deployment, this write is what commits the
        // change.
        self.persist_root_version(plan.version);
        for (id, group) in change.groups.iter().filter(|(id, _)| !id.is_root()) {
            self.cx.persist(records::put_group(id, group.after.as_ref()));
        }
        if plan.steps.is_empty() && !change.project.is_empty() {
            self.commit_alone(plan.version);
        }
        self.apply_project(&change);
        let apps = plan.intents.iter().filter(|intent| intent.target.is_none());
        let apps = apps.filter_map(|intent| intent.original.clone());
        let jobs = change.project.jobs.values().filter(|job| job.after.is_none());
        let jobs = jobs.filter_map(|job| Some(Arc::clone(&job.before.as_ref()?.task)));
        self.cx.emit(Event::Removed(apps.chain(jobs).collect()));
        self.state.changes.insert(change.version, Arc::new(change));
        self.prune_changes();
        plan.intents.iter().for_each(|intent| self.prune_versions(intent));
        self.state.reroute();
    }

    fn store_app(&mut self, definition: &Arc<VersionedRunSpec>) {
        let id = definition.spec.id().clone();

        self.persist_definition(definition);
        self.cx.persist(records::put_pointer(&id, definition.version));
        let versions = self.state.versions.entry(id.clone()).or_default();
        versions.insert(definition.version, Arc::clone(definition));
        let replaced = self.state.apps.get(&id).map(|it| Arc::clone(&it.definition));
        self.scaling().follow_change(replaced.as_ref().map(|it| &it.spec), definition);
        let before = self.state.apps.get(&id);
        let app = App {
            definition: Arc::clone(definition),
            counts: self.view().counts_of(&id),
            coverage: definition.spec.follows_agents().then(|| Coverage {
                wanted: self.state.instances_for(&definition.spec),
                ..Coverage::default()
            }),
            last_failure: before.and_then(|app| app.last_failure.clone()),
            setbacks: before.map(|app| app.setbacks.clone()).unwrap_or_default(),
            failures: before.map_or(0, |app| app.failures),
            is_asleep: false,
        };
        self.state.apps.insert(id.clone(), Arc::new(app));
        self.instances().refresh_launchable(&id);
    }

    /// Records how the deployment of a change has ended.
    pub(crate) fn end_change(&mut self, version: Timestamp, outcome: Outcome) {
        let at = self.cx.wall.max(version);
        let Some(change) = self.state.changes.get_mut(&version) else { return };
        Arc::make_mut(change).end = Some(End { at, outcome });
        let head = records::put_change_head(change);
        // If a new change supersedes this change, this change's outcome must be written before the new change is
        // committed. In the opposite order, a crash between the two writes would lose the record of why the deployment
        // ended.
        self.cx.persist_ahead(head);
    }

    fn publish_failure(&mut self, group: &AppId, version: Timestamp, refusal: &Refusal) {
        let is_conflict = !matches!(
            refusal,
            Refusal::AppUnknown(_)
                | Refusal::TaskUnknown(_)
                | Refusal::DeploymentUnknown(_)
                | Refusal::NotQueued(_)
                | Refusal::Outdated(_)
        );
        if is_conflict {
            let reason = refusal.to_string();
            self.cx.publish(events::group_change_failed(group, version, &reason, self.cx.wall));
        }
    }
}
