//! Filters the state and the events down to what a deployer may see.

use std::sync::Arc;

use imbl::OrdMap;
use model::identity::app_of;
use model::{PathId, TaskId};
use wire::marathon::Event;

use super::{Scope, app_of_task, secret_of};
use crate::change::Change;
use crate::deployment::{Deployment, DeploymentPlan};
use crate::document::Collection;
use crate::identity::task_of_custom_executor;
use crate::project::ProjectChange;
use crate::snapshot::Snapshot;
use crate::tree::{ancestors, within};

impl Scope {
    /// A copy of the state that leaves out the apps outside this scope.
    pub fn view(&self, state: &Snapshot) -> Snapshot {
        let changes = state.changes.iter().filter_map(|(at, it)| Some((*at, self.change(it)?)));
        let deployments = state
            .deployments
            .iter()
            .filter_map(|(id, it)| Some((id.clone(), self.deployment(state, it)?)));
        // Apps can also use the secrets of the groups above them.
        let secrets = state.documents.iter().filter(|(key, _)| {
            // A preview needs to know whether there are balancers, which decides where ports are opened.
            key.collection == Collection::Balancers
                || (key.collection == Collection::Domains && self.shows(&key.name))
                || secret_of(key).is_some_and(|secret| self.overlaps(secret.scope()))
        });
        let arriving =
            state.arriving.iter().filter(|id| app_of(id).is_some_and(|app| self.contains(&app)));
        // Every field is listed explicitly, so that a new field cannot become visible by accident.
        Snapshot {
            framework: state.framework.clone(),
            master: state.master.clone(),
            root_version: state.root_version,
            apps: self.select(&state.apps),
            tree: state.tree.limited_to(self),
            changes: changes.collect(),
            strategies: self.select(&state.strategies),
            courses: self.select(&state.courses),
            versions: self.select(&state.versions),
            instances: self.select(&state.instances),
            volumes: state.volumes.limited_to(|id| self.contains(id)),
            deployments: deployments.collect(),
            locks: self.select(&state.locks),
            queue: self.select(&state.queue),
            draining: state.draining.iter().filter(|task| self.shows_task(task)).cloned().collect(),
            arriving: arriving.cloned().collect(),
            departures: self.select(&state.departures),
            traffic_revision: state.traffic_revision,
            generation: state.generation,
            // It names no app.
            roster: state.roster.clone(),
            // Its apps are only ever looked up by those above.
            network: state.network.clone(),
            content: self.content(state),
            jobs: jobs_core::Snapshot {
                is_held: state.jobs.is_held,
                framework: state.jobs.framework.clone(),
                jobs: self.select(&state.jobs.jobs),
            },
            documents: secrets.map(|(key, secret)| (key.clone(), secret.clone())).collect(),
            clock: state.clock,
        }
    }

    /// Whether `id` is a valid app or group id within this scope.
    pub fn shows(&self, id: &str) -> bool {
        PathId::parse(id).is_ok_and(|id| self.contains(&id))
    }

    /// Whether all of a deployment's apps are within this scope. `json` holds the app ids as a JSON array, which is how
    /// the history stores them.
    pub fn shows_all(&self, json: &str) -> bool {
        let ids: Vec<String> = serde_json::from_str(json).unwrap_or_default();
        !ids.is_empty() && ids.iter().all(|id| self.shows(id))
    }

    /// Whether the task, which may have ended, belongs to an app within this scope.
    pub fn shows_task(&self, task: &TaskId) -> bool {
        app_of_task(task).is_some_and(|app| self.contains(&app))
    }

    /// Whether the event concerns only apps and groups within this scope.
    #[expect(clippy::wildcard_enum_match_arm, reason = "a new event is hidden until it has a rule")]
    pub fn shows_event(&self, event: &Event) -> bool {
        if let Some(plan) = event.plan() {
            let mut actions = plan.steps.iter().flat_map(|step| &step.actions);
            return actions.clone().next().is_some()
                && actions.all(|action| self.shows(action.id()));
        }
        let id = match event {
            Event::ApiPost(it) => &it.app_definition.id,
            Event::PodCreated(it) | Event::PodUpdated(it) | Event::PodDeleted(it) => &it.pod_id,
            Event::StatusUpdate(it) => &it.app_id,
            Event::InstanceChanged(it) => &it.run_spec_id,
            Event::UnknownInstanceTerminated(it) => &it.run_spec_id,
            Event::InstanceHealthChanged(it) => &it.run_spec_id,
            Event::AddHealthCheck(it) => &it.app_id,
            Event::RemoveHealthCheck(it) => &it.app_id,
            Event::FailedHealthCheck(it) => &it.app_id,
            Event::HealthStatusChanged(it) => &it.app_id,
            Event::UnhealthyInstanceKill(it) => &it.app_id,
            Event::AppTerminated(it) => &it.app_id,
            Event::GroupChangeSuccess(it) => &it.group_id,
            Event::GroupChangeFailed(it) => &it.group_id,
            Event::FrameworkMessage(it) => {
                let task = task_of_custom_executor(&it.executor_id);
                return task.is_some_and(|task| self.shows_task(&task));
            }
            _ => return false,
        };
        self.shows(id)
    }

    /// The entries of `map` whose ids are within this scope.
    pub(crate) fn select<V: Clone>(&self, map: &OrdMap<PathId, V>) -> OrdMap<PathId, V> {
        let entries = self.groups.iter().flat_map(|group| within(map, group));
        entries.map(|(id, value)| (id.clone(), value.clone())).collect()
    }

    /// The entries whose ids are within this scope, plus their ancestors.
    pub(crate) fn select_with_parents<V: Clone>(
        &self,
        map: &OrdMap<PathId, V>,
    ) -> OrdMap<PathId, V> {
        let mut selected = self.select(map);
        for parent in self.groups.iter().flat_map(ancestors) {
            if let Some(value) = map.get(&parent) {
                selected.insert(parent, value.clone());
            }
        }
        selected
    }

    fn change(&self, change: &Change) -> Option<Arc<Change>> {
        self.groups.iter().any(|group| change.touches(group)).then(|| {
            let (apps, groups) =
                (self.select(&change.apps), self.select_with_parents(&change.groups));
            let secrets = change
                .project
                .documents
                .iter()
                .filter(|(key, _)| secret_of(key).is_some_and(|it| self.contains(it.scope())));
            let project = ProjectChange {
                documents: secrets.map(|(key, it)| (key.clone(), it.clone())).collect(),
                jobs: self.select(&change.project.jobs),
                runs: change.project.runs.iter().filter(|it| self.contains(it)).cloned().collect(),
                ..ProjectChange::default()
            };
            Arc::new(Change { apps, groups, project, ..change.clone() })
        })
    }

    /// Returns the part of a deployment that is visible in this scope. A step with no visible actions is kept as an
    /// empty step, so that the step numbers do not change.
    fn deployment(&self, state: &Snapshot, deployment: &Deployment) -> Option<Arc<Deployment>> {
        let plan = &deployment.plan;
        let intents: Vec<_> =
            plan.intents.iter().filter(|it| self.contains(&it.app)).cloned().collect();
        let mut places = state.project_of(deployment).into_iter().flat_map(|it| it.places());
        if intents.is_empty() && !places.any(|it| self.contains(&it)) {
            return None;
        }
        let mut steps = plan.steps.clone();
        for step in &mut steps {
            step.actions.retain(|action| self.contains(&action.app));
        }
        let plan = Arc::new(DeploymentPlan::new(plan.id.clone(), plan.version, steps, intents));
        let awaited_jobs =
            deployment.awaited_jobs.iter().filter(|it| self.contains(it)).cloned().collect();
        Some(Arc::new(Deployment {
            plan,
            awaited_jobs,
            staged: self.select(&deployment.staged),
            waits_for: self.select(&deployment.waits_for),
            ..*deployment
        }))
    }
}
