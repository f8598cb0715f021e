//! An immutable snapshot of the core for readers; cheap to take, because its maps are shared.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet, Vector};
use model::cause::EndCause;
use model::identity::instance_of;
use model::{AppId, FrameworkId, InstanceId, Instant, TaskId, Timestamp};
use volumes_core::VolumeSet;

use crate::change::Change;
use crate::deployment::{Deployment, Intent};
use crate::document::{Document, DocumentKey};
use crate::effect::Refusal;
use crate::identity::{DeploymentId, custom_executor_of};
use crate::instance::{Counts, Goal, Instance};
use crate::queue::QueueEntry;
use crate::roster::{Coverage, Roster};
use crate::run_spec::VersionedRunSpec;
use crate::strategy::Strategy;
use crate::tree::Tree;
use crate::wall_clock::WallClock;

/// The instances of one app.
pub type Instances = OrdMap<InstanceId, Arc<Instance>>;

/// The state of the core after a batch of commands has been stored.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// Our framework id, once registered.
    pub framework: Option<FrameworkId>,
    /// `host:port` of the master we are subscribed to.
    pub master: Option<Arc<str>>,
    /// Version of the root group.
    pub root_version: Timestamp,
    /// The apps and pods of the group tree.
    pub apps: OrdMap<AppId, Arc<App>>,
    /// The groups, and the definitions of `apps`.
    pub tree: Tree,
    /// The newest changes, by version.
    pub changes: OrdMap<Timestamp, Arc<Change>>,
    /// The strategy of each app that does not use the default strategy.
    pub strategies: OrdMap<AppId, Strategy>,
    /// One for each app that scales itself or sleeps, or has done so.
    pub courses: OrdMap<AppId, Arc<wire::scaling::Course>>,
    /// Stored definitions of each app by version.
    pub versions: OrdMap<AppId, OrdMap<Timestamp, Arc<VersionedRunSpec>>>,
    /// All instances, by app. Includes instances of removed apps until those instances have ended.
    pub instances: OrdMap<AppId, Instances>,
    /// The persistent volumes.
    pub volumes: volumes_core::Inventory,
    /// Running deployments.
    pub deployments: OrdMap<DeploymentId, Arc<Deployment>>,
    /// For each locked app, the deployment that holds the lock.
    pub locks: OrdMap<AppId, DeploymentId>,
    /// The launch queue.
    pub queue: OrdMap<AppId, Arc<QueueEntry>>,
    /// Tasks that are about to be killed and must get no new requests.
    pub draining: OrdSet<TaskId>,
    /// Replacement instances that were started by rebalancing and are not ready yet.
    pub arriving: OrdSet<InstanceId>,
    /// For each app, the tasks most recently stopped to vacate an agent, newest first. Kept in memory only.
    pub departures: OrdMap<AppId, Vec<Departure>>,
    /// Changes whenever the load balancers' routes may have changed, including after a leader change.
    pub traffic_revision: u64,
    /// The cluster's generation, which rises when the masters are restored or recovered.
    pub generation: u64,
    /// The agents. Kept in memory only.
    pub roster: Roster,
    /// The cluster's network.
    pub network: network_core::Snapshot,
    /// The images and trees in the content store.
    pub content: content_core::Snapshot,
    /// The jobs and their runs.
    pub jobs: jobs_core::Snapshot,
    /// Stored documents, such as webhooks and certificates.
    pub documents: OrdMap<DocumentKey, Document>,
    /// Converts monotonic time to wall-clock time.
    pub clock: WallClock,
}

/// An app or a pod of the group tree.
#[derive(Debug, Clone)]
pub struct App {
    /// Its definition.
    pub definition: Arc<VersionedRunSpec>,
    /// How many of the app's instances are staged, running, healthy and unhealthy.
    pub counts: Counts,
    /// Its last failure, if there was one.
    pub last_failure: Option<Arc<TaskFailure>>,
    /// The newest losses of a task that Mesos does not call a failure, newest first: it ended with status 0, was killed
    /// for its health, or went with its machine. Kept in memory only.
    pub setbacks: Vector<Arc<TaskFailure>>,
    /// How many of its tasks have failed by their own doing under this leader: by an exit, at their launch, or by a
    /// health check. Kept in memory only.
    pub failures: u32,
    /// Only if it runs on every agent. Kept in memory only.
    pub coverage: Option<Coverage>,
    /// As its course says. Its definition then has the number of instances with which it wakes.
    pub is_asleep: bool,
}

impl App {
    /// How many instances it should have in all.
    pub fn wanted(&self) -> u32 {
        let own = if self.is_asleep { 0 } else { self.definition.spec.instances() };
        self.coverage.as_ref().map_or(own, |it| it.wanted)
    }
}

/// The last failure of an app's tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskFailure {
    /// The task.
    pub task: TaskId,
    /// Its state, `TASK_FAILED` and the like.
    pub state: model::TaskState,
    /// The message of the status update.
    pub message: String,
    /// Why it ended; `None` if the master has ended it for a reason other than a lost machine.
    pub cause: Option<EndCause>,
    /// The agent's hostname.
    pub host: String,
    /// The agent.
    pub agent: Option<model::AgentId>,
    /// The app version that the task ran.
    pub version: Timestamp,
    /// When it failed.
    pub timestamp: Timestamp,
}

impl TaskFailure {
    /// Whether the task has gone with its machine, which is no fault of its app.
    pub fn is_loss(&self) -> bool {
        self.cause == Some(EndCause::MachineLost)
    }
}

/// A task that was stopped because its agent is being drained or is due for maintenance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Departure {
    pub task: TaskId,
    pub host: Arc<str>,
    pub at: Timestamp,
}

/// What a rollback does to the apps of a deployment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rollback {
    /// Apps that get their previous definition back.
    pub restored: Vec<AppId>,
    /// Apps that the rollback deletes, because the deployment created them.
    pub deleted: Vec<AppId>,
}

impl Snapshot {
    /// The members of `apps` that are not pods.
    pub fn plain_apps(&self) -> impl Iterator<Item = (&AppId, &Arc<App>)> {
        self.apps.iter().filter(|(_, app)| !app.definition.spec.is_pod())
    }

    /// The instances of `app`, in the order of their ids.
    pub fn instances_of(&self, app: &AppId) -> impl Iterator<Item = &Arc<Instance>> {
        self.instances.get(app).into_iter().flat_map(|instances| instances.values())
    }

    /// The volumes of an instance.
    pub fn volumes_of(&self, instance: &Instance) -> Option<&Arc<VolumeSet>> {
        self.volumes.of_instance(&instance.app, &instance.id)
    }

    /// The instance of a set, unless that has been stopped and has ended.
    pub(crate) fn owner_of(&self, set: &VolumeSet) -> Option<&Arc<Instance>> {
        self.instances.get(set.owner.app()?)?.get(&set.instance)
    }

    /// Compat: the API lists suspended instances too, with their last tasks. Clients wipe them by those.
    pub fn listed_instances(&self, app: &AppId) -> impl Iterator<Item = Arc<Instance>> {
        let suspended = self.volumes.suspended(app).map(|it| Arc::new(Instance::stopped(it)));
        self.instances_of(app).cloned().chain(suspended)
    }

    /// Finds an instance by its current or last task.
    pub fn instance_of_task(&self, task: &TaskId) -> Option<&Arc<Instance>> {
        let has_it =
            |it: &&Arc<Instance>| it.run.as_ref().is_some_and(|run| run.task(task).is_some());
        self.instance_named_by(task).filter(has_it)
    }

    /// The instance that a task id belongs to. Also accepts the ids of the instance's earlier tasks, because the client
    /// may have read the id before the last relaunch.
    pub fn instance_named_by(&self, task: &TaskId) -> Option<&Arc<Instance>> {
        let (instance, _) = instance_of(task)?;
        let app = model::identity::app_of(&instance)?;
        self.instances.get(&app)?.get(&instance)
    }

    /// The definition that `instance` was launched with, if it is still stored.
    pub fn definition_of(&self, instance: &Instance) -> Option<&Arc<VersionedRunSpec>> {
        self.version_of(&instance.app, instance.version)
    }

    /// The id of the executor of a task that was launched with this version of its app.
    pub fn executor_of(&self, task: &TaskId, version: Timestamp) -> String {
        let app = instance_of(task).and_then(|(instance, _)| model::identity::app_of(&instance));
        let definition = app.and_then(|app| self.version_of(&app, version).or(self.tree.get(&app)));
        match definition.and_then(|it| it.spec.executor()) {
            Some(_) => custom_executor_of(task),
            None => task.to_string(),
        }
    }

    /// The strategy of `app`, which may be the default.
    pub fn strategy_of(&self, app: &AppId) -> Strategy {
        self.strategies.get(app).cloned().unwrap_or_default()
    }

    /// The deployment that locks `app`.
    pub fn deployment_of(&self, app: &AppId) -> Option<&Arc<Deployment>> {
        self.deployments.get(self.locks.get(app)?)
    }

    /// Returns the app's previous definition if the instance must still be launched from it. That is the case until the
    /// running deployment is allowed to upgrade the instance.
    pub(crate) fn held_definition(&self, instance: &Instance) -> Option<&Arc<VersionedRunSpec>> {
        let deployment = self.deployment_of(&instance.app)?;
        let is_held =
            deployment.holds(&instance.app) || deployment.staged.contains_key(&instance.app);
        let original = deployment.plan.intent_of(&instance.app)?.original.as_ref();
        original.filter(|_| is_held && instance.version < deployment.plan.version)
    }

    pub(crate) fn running(&self, id: &DeploymentId) -> Result<&Arc<Deployment>, Refusal> {
        self.deployments.get(id).ok_or_else(|| Refusal::DeploymentUnknown(id.clone()))
    }

    /// The instances of `app` that have an active task and whose goal is to keep running.
    pub(crate) fn live_instances(&self, app: &AppId) -> impl Iterator<Item = &Arc<Instance>> {
        self.instances_of(app).filter(|it| it.goal == Goal::Running && it.condition.is_active())
    }

    /// The instances that an upgrade need not replace, because they already run the target configuration.
    pub(crate) fn matching_instances(&self, intent: &Intent) -> Vec<Arc<Instance>> {
        let Intent { app, original: Some(original), target: Some(target) } = intent else {
            return Vec::new();
        };
        let change = self.changes.get(&target.version);
        // They have the earlier value of a secret.
        if change.is_some_and(|it| target.spec.secret_paths().any(|path| it.project.replaces(path)))
        {
            return Vec::new();
        }
        let mut versions: BTreeSet<Timestamp> =
            self.live_instances(app).map(|it| it.version).collect();
        versions.remove(&original.version);
        // If the configuration is unchanged, the deployment is a restart. A restart replaces all instances, even those
        // that already run the target configuration.
        if versions.is_empty() || !target.spec.is_upgrade_from(&original.spec) {
            return Vec::new();
        }
        versions.retain(|version| {
            self.version_of(app, *version)
                .is_some_and(|stored| !target.spec.is_upgrade_from(&stored.spec))
        });
        self.live_instances(app).filter(|it| versions.contains(&it.version)).cloned().collect()
    }

    /// What a rollback of `deployment` does to its apps. Pairs each app with the definition to restore, or with `None`
    /// if the app is to be deleted.
    pub(crate) fn reversal_of<'a>(
        &self,
        deployment: &'a Deployment,
    ) -> impl Iterator<Item = (&'a AppId, Option<&'a Arc<VersionedRunSpec>>)> {
        let intents = deployment.plan.intents.iter();
        let reversed = intents.map(|intent| (&intent.app, intent.original.as_ref()));
        reversed.filter(move |(app, original)| original.is_some() || self.apps.contains_key(*app))
    }

    /// What a rollback of this deployment would do now; `None` if it is not running.
    pub fn rollback_of(&self, deployment: &DeploymentId) -> Option<Rollback> {
        let mut rollback = Rollback::default();
        for (app, original) in self.reversal_of(self.deployments.get(deployment)?) {
            let apps =
                if original.is_some() { &mut rollback.restored } else { &mut rollback.deleted };
            apps.push(app.clone());
        }
        Some(rollback)
    }

    /// The wall-clock time at `now`.
    pub fn wall(&self, now: Instant) -> Timestamp {
        self.clock.read(now)
    }
}
