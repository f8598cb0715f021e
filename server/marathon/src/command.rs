//! Input of the core: client requests, messages from Mesos, and the passing of time.

use std::net::IpAddr;
use std::sync::Arc;

use model::{
    AgentId, AppId, FrameworkId, InstanceId, OfferId, RequestId, TaskId, TaskState, Timestamp,
};

use crate::health::{CheckResult, Outcome, ProbeId};
use crate::identity::DeploymentId;
use crate::offer::Offer;
use crate::run_spec::RunSpec;

/// One input event.
#[derive(Debug, Clone)]
pub enum Command {
    /// A client changes apps. Answered by `Reply::Deploying` or `Reply::Refused`.
    ChangeApps(ChangeApps),
    /// A client kills tasks. Answered by `Reply::Killing` or `Reply::Refused`.
    KillTasks(KillTasks),
    /// A client cancels a deployment. Answered by `Reply::Deploying` (a roll-back), `Reply::Done` or `Reply::Refused`.
    CancelDeployment {
        /// The request to reply to.
        request: RequestId,
        /// The deployment.
        deployment: DeploymentId,
        /// Stop at the current step instead of rolling back.
        force: bool,
    },
    /// A client clears an app's back-off. Answered by `Reply::Done` or `Reply::Refused`.
    ResetDelay {
        /// The request to reply to.
        request: RequestId,
        /// The app.
        app: AppId,
    },
    /// The master accepted the subscription.
    Subscribed {
        /// The framework id, newly assigned or confirmed.
        framework: FrameworkId,
        /// `host:port` of the master.
        master: String,
    },
    /// The connection to the master ended.
    Disconnected,
    /// The master has removed our framework: we must register again, and none of our tasks are running.
    FrameworkRemoved,
    /// Resource offers from the master.
    Offers(Vec<Offer>),
    /// An offer is no longer valid.
    Rescinded(OfferId),
    /// A task status update.
    StatusUpdate(StatusUpdate),
    /// The time requested by the last `Effect::WakeAt` has come. Harmless at any other time.
    Tick,
    /// The result of an `Effect::Probe`. Ignored if the probe is no longer outstanding.
    Probed {
        /// The probe.
        probe: ProbeId,
        /// Its result.
        outcome: Outcome,
    },
    /// A new reading of the wall clock.
    WallClockRead(Timestamp),
}

/// One request that changes the group tree; all changes become one deployment.
#[derive(Debug, Clone)]
pub struct ChangeApps {
    /// The request to reply to.
    pub request: RequestId,
    /// The changes; at most one per app.
    pub changes: Vec<AppChange>,
    /// Cancel conflicting deployments.
    pub force: bool,
    /// Origin of the request, for `api_post_event`; `None` for requests that publish no such
    /// event (delete, restart, kill).
    pub caller: Option<Caller>,
}

/// A change of one app.
#[expect(clippy::large_enum_variant, reason = "a request holds few of them")]
#[derive(Debug, Clone)]
pub enum AppChange {
    /// A new app; refused when the id is taken.
    Create(RunSpec),
    /// Creates an app or replaces its definition.
    Put {
        /// The complete definition, already merged with the old one if the request asked for that.
        spec: Box<RunSpec>,
        /// The version that the request was merged with, if any. The request is refused as outdated if the app has
        /// changed since that version.
        based_on: Option<Timestamp>,
    },
    /// Changes the number of instances.
    Scale {
        /// The app.
        app: AppId,
        /// The new number of instances.
        instances: u32,
    },
    /// Replaces all instances without changing the definition.
    Restart(AppId),
    /// Removes the app.
    Delete(AppId),
}

impl AppChange {
    /// The app it changes.
    pub fn app(&self) -> &AppId {
        match self {
            Self::Create(spec) => spec.id(),
            Self::Put { spec, .. } => spec.id(),
            Self::Scale { app, .. } | Self::Restart(app) | Self::Delete(app) => app,
        }
    }
}

/// Where a request came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// Address of the client.
    pub ip: String,
    /// Path of the request.
    pub uri: String,
}

/// A request that kills tasks.
#[derive(Debug, Clone)]
pub struct KillTasks {
    /// The request to reply to.
    pub request: RequestId,
    /// Which tasks to kill.
    pub tasks: TaskSelection,
    /// What happens to their instances.
    pub after: AfterKill,
    /// With `AfterKill::Scale`: cancel conflicting deployments.
    pub force: bool,
}

/// The tasks that a request selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TaskSelection {
    /// All tasks of an app, or only those on one host.
    OfApp {
        /// The app; refused when it does not exist.
        app: AppId,
        /// Only those on this host.
        host: Option<String>,
    },
    /// One task of an app; refused when the app or the task does not exist.
    One {
        /// The app.
        app: AppId,
        /// The task.
        task: TaskId,
    },
    /// Tasks of any app, by id; unknown ids are skipped.
    Named(Vec<TaskId>),
}

/// What happens to instances whose tasks a client kills.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterKill {
    /// They are relaunched.
    Relaunch,
    /// The app is scaled down by the number of killed tasks.
    Scale,
    /// They are removed, and new instances replace them.
    Wipe,
}

/// A task status reported by Mesos.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatusUpdate {
    /// The task.
    pub task: TaskId,
    /// The task's agent, if Mesos knows it.
    pub agent: Option<AgentId>,
    /// Its state.
    pub state: TaskState,
    /// The reason, named as in the protobuf enum (`REASON_RECONCILIATION`).
    pub reason: Option<String>,
    /// Human-readable message.
    pub message: Option<String>,
    /// Id of the update; an update that has one must be acknowledged.
    pub uuid: Option<Arc<[u8]>>,
    /// Result of the health check that Mesos runs.
    pub healthy: Option<bool>,
    /// Result of the task's general check (the app's `check`).
    pub check: Option<CheckResult>,
    /// Addresses of the container.
    pub addresses: Vec<IpAddr>,
    /// When its agent became unreachable.
    pub unreachable_since: Option<Timestamp>,
}

impl StatusUpdate {
    /// The instance and the incarnation that the task belongs to, if its id has our format.
    pub fn instance(&self) -> Option<(InstanceId, u64)> {
        crate::identity::instance_of(&self.task)
    }
}
