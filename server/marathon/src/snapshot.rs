//! An immutable snapshot of the core for readers; cheap to take, because its maps are shared.

use std::sync::Arc;

use imbl::OrdMap;
use model::{AppId, FrameworkId, InstanceId, Instant, TaskId, Timestamp};

use crate::deployment::Deployment;
use crate::identity::{DeploymentId, instance_of};
use crate::instance::{Counts, Instance};
use crate::queue::QueueEntry;
use crate::run_spec::VersionedRunSpec;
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
    /// The apps of the group tree.
    pub apps: OrdMap<AppId, Arc<App>>,
    /// Stored definitions of each app by version.
    pub versions: OrdMap<AppId, OrdMap<Timestamp, Arc<VersionedRunSpec>>>,
    /// All instances by app; also those of removed apps that have not ended yet.
    pub instances: OrdMap<AppId, Instances>,
    /// Running deployments.
    pub deployments: OrdMap<DeploymentId, Arc<Deployment>>,
    /// The deployment that locks an app.
    pub locks: OrdMap<AppId, DeploymentId>,
    /// The launch queue.
    pub queue: OrdMap<AppId, Arc<QueueEntry>>,
    /// Converts monotonic time to wall-clock time.
    pub clock: WallClock,
}

/// An app of the group tree.
#[derive(Debug, Clone)]
pub struct App {
    /// Its definition.
    pub definition: Arc<VersionedRunSpec>,
    /// Counts over its instances.
    pub counts: Counts,
    /// Its last failure, if there was one.
    pub last_failure: Option<Arc<TaskFailure>>,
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
    /// The agent's hostname.
    pub host: String,
    /// The agent.
    pub agent: Option<model::AgentId>,
    /// The app version that the task ran.
    pub version: Timestamp,
    /// When it failed.
    pub timestamp: Timestamp,
}

/// What a rollback does to the apps of a deployment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rollback {
    /// Apps that get their previous definition back.
    pub restored: Vec<AppId>,
    /// Apps that the deployment created, which are deleted.
    pub deleted: Vec<AppId>,
}

impl Snapshot {
    /// The instances of `app`, in the order of their ids.
    pub fn instances_of(&self, app: &AppId) -> impl Iterator<Item = &Arc<Instance>> {
        self.instances.get(app).into_iter().flat_map(|instances| instances.values())
    }

    /// Finds an instance by its current or last task.
    pub fn instance_of_task(&self, task: &TaskId) -> Option<&Arc<Instance>> {
        self.instance_named_by(task).filter(|it| it.task.as_ref().is_some_and(|it| it.id == *task))
    }

    /// The instance that a task id belongs to, even if the id is from an earlier run: the client may have read it
    /// before the last relaunch.
    pub fn instance_named_by(&self, task: &TaskId) -> Option<&Arc<Instance>> {
        let (instance, _) = instance_of(task)?;
        let app = crate::identity::app_of(&instance)?;
        self.instances.get(&app)?.get(&instance)
    }

    /// The definition that `instance` was launched with, if it is still stored.
    pub fn definition_of(&self, instance: &Instance) -> Option<&Arc<VersionedRunSpec>> {
        self.versions.get(&instance.app)?.get(&instance.version)
    }

    /// What a rollback of `deployment` does to its apps: the definition that each gets
    /// back, or `None` if it is deleted.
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
