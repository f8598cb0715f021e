//! Inputs to the Marathon state machine: client requests, messages from Mesos, and timer ticks.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use model::cause::EndCause;
use model::copying::Report;
use model::{
    AgentId, AppId, FrameworkId, InstanceId, OfferId, PathId, RequestId, TaskId, TaskState,
    Timestamp,
};
use serde::{Deserialize, Serialize};
pub use volumes_core::{CopyChange, Restore, VolumeChange};
use wire::volumes::Protection;

use crate::access::Scope;
use crate::change::Moment;
use crate::document::{DocumentKey, Expected};
use crate::health::{CheckResult, Outcome, ProbeId};
use crate::identity::DeploymentId;
use crate::offer::{InverseOffer, Offer};
use crate::project::{Amendment, Project, Revision};
use crate::run_spec::RunSpec;
use crate::strategy::Strategy;

/// One input event.
#[derive(Debug, Clone)]
pub enum Command {
    /// A client changes apps. Answered by `Reply::Deploying` or `Reply::Refused`.
    ChangeApps(ChangeApps),
    /// A client changes a group, or rolls something back. Answered like `ChangeApps`.
    ChangeGroup(ChangeGroup),
    /// A client pauses, resumes or promotes a deployment. Answered by `Reply::Done` or `Reply::Refused`.
    ControlDeployment { request: RequestId, deployment: DeploymentId, control: Control },
    /// A client sets an app's strategy. Answered by `Reply::Done` or `Reply::Refused`.
    SetStrategy { request: RequestId, app: AppId, strategy: Strategy },
    /// A client adds, changes or removes a domain. Answered by `Reply::Done` or `Reply::Refused`.
    ChangeDomain { request: RequestId, change: crate::domains::DomainChange },
    /// The watcher of the load scales apps that scale themselves. Answered by `Reply::Done`.
    Autoscale { request: RequestId, orders: Vec<crate::scaling::Order> },
    /// That watcher finds apps idle, or a balancer holds a request for them. Answered by `Reply::Done`.
    SetAsleep { request: RequestId, apps: Vec<AppId>, is_asleep: bool },
    /// A client sets an app's protection, or for the root group the default. Answered by `Reply::Done` or `Reply::Refused`.
    SetProtection { request: RequestId, app: AppId, protection: Protection },
    /// An operator closes projects and top-level groups to each other, or opens them. Answered by `Reply::Done`.
    Isolate { request: RequestId, isolation: overlay::settings::Isolation },
    /// Begins to carry the cluster's network over WireGuard, or over VXLAN again.
    Encrypt { request: RequestId, is_encrypted: bool },
    /// A client lets go of the machine that the services within `id` are tied to, perhaps for `host`. Answered by `Reply::Done`
    /// or `Reply::Refused`.
    ReleaseMachine { request: RequestId, id: PathId, host: Option<String> },
    /// The service `id`, which may be about to be created, has its data at `path` on this agent's machine.
    BindToMachine { request: RequestId, id: PathId, agent: AgentId, path: std::path::PathBuf },
    /// Writes or deletes a document (an opaque value stored for another component). Answered by `Reply::Done` or
    /// `Reply::Refused`.
    PutDocument(PutDocument),
    /// A load balancer reports its status. Answered by `Reply::Done` or `Reply::Refused`.
    Balancer { request: RequestId, name: String, report: BalancerReport },
    /// A client kills tasks. Answered by `Reply::Killing` or `Reply::Refused`.
    KillTasks(KillTasks),
    /// A client changes the volume with this uuid, and the others of its instance. Answered by `Reply::Done` or
    /// `Reply::Refused`.
    ChangeVolume { request: RequestId, volume: String, change: VolumeChange },
    /// A client cancels a deployment. Answered by `Reply::Deploying` (a roll-back), `Reply::Done` or `Reply::Refused`.
    CancelDeployment {
        /// The request to reply to.
        request: RequestId,
        /// The deployment.
        deployment: DeploymentId,
        /// Stop at the current step instead of rolling back.
        force: bool,
        /// Origin of the request.
        caller: Option<Caller>,
    },
    /// A client clears an app's back-off. Answered by `Reply::Done` or `Reply::Refused`.
    ResetDelay {
        /// The request to reply to.
        request: RequestId,
        /// The app.
        app: AppId,
    },
    /// A client changes, runs or stops a job. Answered by `Reply::Job` or `Reply::Refused`.
    Job { request: RequestId, change: jobs_core::Request },
    /// A client changes the content store. Answered by `Reply::Done` or `Reply::Refused`.
    Content { request: RequestId, change: content_core::Change },
    /// One of the master's messages below, from the subscription of jobs.
    ForJobs(Box<Self>),
    /// A request from a user with the deployer role. `command` is carried out if it affects nothing outside `scope`,
    /// and is refused otherwise.
    Within { request: RequestId, scope: Scope, command: Box<Self> },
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
    /// Inverse offers: the master asks us to vacate agents.
    InverseOffers(Vec<InverseOffer>),
    /// An inverse offer no longer applies.
    InverseOfferRescinded(OfferId),
    /// An operator has removed these agents for good.
    AgentsGone(Vec<AgentId>),
    /// The master has listed some agents.
    AgentsListed {
        /// One without an entry is unreachable or gone.
        agents: Vec<(AgentId, Option<crate::roster::Agent>)>,
        /// Whether all are known now.
        is_complete: bool,
    },
    /// A task status update.
    StatusUpdate(StatusUpdate),
    /// An agent reports on its jobs and leases.
    Reported(AgentId, Report),
    /// An agent reports on the cluster's network.
    NetworkReported(AgentId, overlay::messages::Report),
    /// An agent reports on its content store.
    ContentReported(AgentId, model::content::messages::Report),
    /// The time requested by the last `Effect::WakeAt` has come. A tick at any other time is harmless.
    Tick,
    /// The result of an `Effect::Probe`. Ignored if the probe is no longer outstanding.
    Probed {
        /// The probe.
        probe: ProbeId,
        /// Its result.
        outcome: Outcome,
    },
    /// The first command of a leader. If its records are from a backup, it doubts them before anything acts on them.
    Resume,
    /// An operator has confirmed that the cluster which this one continues is gone.
    RehearsalEnded,
    /// The off-site repository has got another location.
    OffsiteMoved,
    /// The fingerprint of its location, or that there is none. The content store records where it has saved what.
    OffsiteIs(Option<String>),
    /// A new reading of the wall clock.
    WallClockRead(Timestamp),
}

/// One of the leader's two subscriptions to the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Framework {
    Apps,
    Jobs,
}

impl Framework {
    /// Marks a message of the master as one of this subscription.
    pub fn address(self, command: Command) -> Command {
        match self {
            Self::Apps => command,
            Self::Jobs => Command::ForJobs(Box::new(command)),
        }
    }

    /// Its id, once it has registered.
    pub fn id(self, state: &crate::Snapshot) -> Option<FrameworkId> {
        match self {
            Self::Apps => state.framework.clone(),
            Self::Jobs => state.jobs.framework.clone(),
        }
    }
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
    /// Origin of the request.
    pub caller: Option<Caller>,
}

/// A request that changes a group and its contents in a single deployment.
#[derive(Debug, Clone)]
pub struct ChangeGroup {
    /// The request to reply to.
    pub request: RequestId,
    /// Id of the group to change. For [`GroupChange::Rollback`], this may also be the id of an app.
    pub id: PathId,
    pub change: GroupChange,
    /// Cancel conflicting deployments.
    pub force: bool,
    /// Origin of the request.
    pub caller: Option<Caller>,
}

/// What happens to a group.
#[derive(Debug, Clone)]
pub enum GroupChange {
    /// A new group; refused when the id is taken.
    Create(GroupUpdate),
    /// Creates or changes the group.
    Update(GroupUpdate),
    /// Multiplies the instance count of every app in the group by a non-negative factor, rounding up.
    ScaleBy(f64),
    /// Removes the group and its contents. The root group is emptied but not removed.
    Delete,
    /// Restores an earlier version of the group.
    Version(Timestamp),
    /// Restores the state as it was just before or just after a change. Deletes the app or group if it did not exist
    /// then.
    Rollback(Moment),
    /// Creates or changes the group together with its jobs, secrets and source.
    Up(Box<Project>),
    /// Removes the group together with its jobs, and perhaps begins the days of grace of its named volumes.
    Down { with_volumes: bool },
    /// Gives some of its apps and jobs other definitions.
    Amend(Box<Amendment>),
    /// Stops, starts or restarts the app, or all apps of the group.
    Act(wire::projects::Action),
    /// The same change, unless the group has changed since it had this revision.
    IfAt(Revision, Box<Self>),
    /// The same change, with which this data gets its new names, and no other.
    Renaming(Vec<volumes_core::Rename>, Box<Self>),
}

/// The new contents of a group. A field that is `Some` replaces the old value. A field that is `None` leaves the old
/// value unchanged.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct GroupUpdate {
    /// The apps directly in the group, each listed once.
    pub apps: Option<Vec<RunSpec>>,
    /// The pods directly in the group.
    pub pods: Option<Vec<RunSpec>>,
    /// The groups directly in the group.
    pub groups: Option<BTreeMap<PathId, GroupUpdate>>,
    pub dependencies: Option<BTreeSet<PathId>>,
    /// Only a top-level group can have `true`.
    pub enforces_role: Option<bool>,
}

/// A client's instruction to a running deployment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    Pause,
    Resume,
    /// Ends the current stage of each canary or blue/green upgrade, provided that the upgrade's new instances are
    /// ready.
    Promote,
}

/// A request to write or delete a document.
#[derive(Debug, Clone)]
pub struct PutDocument {
    pub request: RequestId,
    pub key: DocumentKey,
    /// `None` deletes the document.
    pub value: Option<Bytes>,
    pub expected: Expected,
}

/// The status that a load balancer reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BalancerReport {
    /// The load balancer is running, and has no in-flight requests to the tasks in `drained`. It reaches the masters
    /// from `address`.
    Alive { drained: Vec<TaskId>, address: Option<IpAddr> },
    /// The load balancer has stopped serving.
    Leaving,
}

/// A change of one app.
#[expect(clippy::large_enum_variant, reason = "a request holds few of them")]
#[derive(Debug, Clone)]
pub enum AppChange {
    /// A new app; refused when the id is taken.
    Create(RunSpec),
    /// Creates an app or replaces its definition.
    Put {
        /// The app's complete definition. If the request asked for a merge, this has already been merged with the
        /// previous definition.
        spec: Box<RunSpec>,
        /// The app version on which the new definition is based, if any. If the app has changed since that version, the
        /// request is refused as outdated.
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
    /// The new definition, if the change has one.
    pub fn spec(&self) -> Option<&RunSpec> {
        match self {
            Self::Create(spec) => Some(spec),
            Self::Put { spec, .. } => Some(spec),
            Self::Scale { .. } | Self::Restart(_) | Self::Delete(_) => None,
        }
    }

    /// The app it changes.
    pub fn app(&self) -> &AppId {
        match self {
            Self::Create(spec) => spec.id(),
            Self::Put { spec, .. } => spec.id(),
            Self::Scale { app, .. } | Self::Restart(app) | Self::Delete(app) => app,
        }
    }
}

/// Where a request came from. This struct is stored in change records, so its serialised fields must never change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// Address of the client.
    pub ip: String,
    /// Path of the request.
    pub uri: String,
    /// The user or principal that made the request.
    pub user: Option<String>,
}

/// A request that kills tasks.
#[derive(Debug, Clone)]
pub struct KillTasks {
    /// The request to reply to.
    pub request: RequestId,
    /// Which tasks to kill.
    pub tasks: TaskSelection,
    /// What happens to the instances of the killed tasks.
    pub after: AfterKill,
    /// With `AfterKill::Scale`: cancel conflicting deployments.
    pub force: bool,
    /// Origin of the request.
    pub caller: Option<Caller>,
}

/// The tasks that a request selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TaskSelection {
    /// All tasks of an app, or only those on one host.
    OfApp {
        /// The app. The request is refused if the app does not exist.
        app: AppId,
        /// If set, selects only the tasks on this host.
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
    /// The instances are relaunched.
    Relaunch,
    /// The app is scaled down by the number of killed tasks.
    Scale,
    /// The instances are removed and replaced with new ones. Their volumes are kept.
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
    /// The cause of the task's end, if its agent names one. See [`Self::end_cause`].
    pub cause: Option<EndCause>,
    /// Id of the status update. An update that has an id must be acknowledged.
    pub uuid: Option<Arc<[u8]>>,
    /// Result of the health check that Mesos runs.
    pub healthy: Option<bool>,
    /// Result of the task's general check (the app's `check`).
    pub check: Option<CheckResult>,
    /// Addresses of the container.
    pub addresses: Vec<IpAddr>,
    /// When its agent became unreachable.
    pub unreachable_since: Option<Timestamp>,
    /// Whether the update names a custom executor that Marathon has started for the task.
    pub has_custom_executor: bool,
}

impl StatusUpdate {
    /// One that Marathon concludes by itself, without the master.
    pub(crate) fn concluded(
        task: &TaskId,
        agent: &AgentId,
        state: TaskState,
        reason: &str,
        message: String,
    ) -> Self {
        Self {
            task: task.clone(),
            agent: Some(agent.clone()),
            state,
            reason: Some(reason.to_owned()),
            message: Some(message),
            uuid: None,
            healthy: None,
            check: None,
            addresses: Vec::new(),
            unreachable_since: None,
            cause: None,
            has_custom_executor: false,
        }
    }

    pub(crate) fn of_lost_machine(task: &TaskId, agent: &AgentId) -> Self {
        let message = format!("Agent {agent} is unreachable: its machine does not answer");
        Self::concluded(task, agent, TaskState::Unreachable, "REASON_AGENT_REMOVED", message)
    }

    /// The instance and the incarnation that the task belongs to; `None` if the task id is not in Marathon's format.
    pub fn instance(&self) -> Option<(InstanceId, u64)> {
        model::identity::instance_of(&self.task)
    }

    /// Why the task has ended or cannot be reached; `None` if it lives, or was killed on request.
    pub fn end_cause(&self) -> Option<EndCause> {
        let is_about_agent = match self.reason.as_deref().unwrap_or_default() {
            "REASON_RECONCILIATION" => true,
            "REASON_AGENT_DRAINING" | "REASON_SLAVE_DRAINING" => false,
            reason => reason.starts_with("REASON_AGENT_") || reason.starts_with("REASON_SLAVE_"),
        };
        let is_missing = matches!(
            self.state,
            TaskState::Lost
                | TaskState::Dropped
                | TaskState::Gone
                | TaskState::GoneByOperator
                | TaskState::Unknown
        );
        if self.state == TaskState::Unreachable || (is_missing && is_about_agent) {
            return Some(EndCause::MachineLost);
        }
        let message = self.message.as_deref().unwrap_or_default();
        self.cause.clone().or_else(|| EndCause::from_message(self.state, message))
    }

    /// Whether the task has gone with its machine.
    pub(crate) fn is_loss(&self) -> bool {
        self.end_cause() == Some(EndCause::MachineLost)
    }
}
