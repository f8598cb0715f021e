//! Output of the core: durable writes, replies, calls to the master, probes and events.

use std::sync::Arc;
use std::time::Duration;

use model::copying::Request;
use model::{
    AgentId, AppId, Instant, OfferId, RecordWrite, RequestId, Resources, Role, TaskId, Timestamp,
};
use proto::mesos::v1::offer::Operation;
pub use volumes_core::{CopyRefusal, VolumeRefusal};
use wire::marathon::Event;

use crate::access::Forbidden;
use crate::health::ProbeRequest;
use crate::identity::DeploymentId;
use crate::instance::Instance;
use crate::posted_group::MAX_DEPTH;
use crate::run_spec::{MAX_INSTANCES, Message, VersionedRunSpec};

/// One action for the driver (the code that performs the core's I/O) to carry out. The writes of a batch are committed
/// before its other effects are carried out.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Write a record.
    Persist(RecordWrite),
    /// Reply to a request.
    Reply {
        /// The request.
        to: RequestId,
        /// The reply.
        reply: Reply,
    },
    /// Call the master.
    Call(Call),
    /// Call the master as the framework of jobs.
    JobsCall(Call),
    /// Probe a task and report the result with `Command::Probed`. The driver must always report a result, no matter how
    /// long the probe was queued, because the core sends no further probe for the same check until it has that result.
    Probe(Box<ProbeRequest>),
    /// Publish an event to all subscribers of the event stream.
    Publish(Box<Event>),
    /// Send `Command::Tick` at this time. Replaces the previous request.
    WakeAt(Instant),
}

/// A call of the scheduler API; the driver adds the framework's id.
#[derive(Debug, Clone, PartialEq)]
pub enum Call {
    /// Launch tasks on an offer, and decline its unused resources for the duration `refuse`.
    Accept {
        /// The offer.
        offer: OfferId,
        /// What is reserved, created and given back first.
        operations: Vec<Operation>,
        /// The tasks.
        launches: Vec<Launch>,
        /// How long the master should withhold the unused resources.
        refuse: Duration,
    },
    /// Decline offers.
    Decline {
        /// The offers.
        offers: Vec<OfferId>,
        /// How long the master should withhold the declined resources.
        refuse: Duration,
    },
    /// Report that we have vacated an agent. The master need not ask again until `refuse` has elapsed.
    AcceptInverseOffer { offer: OfferId, refuse: Duration },
    /// Subscribe to these roles. Each says whether its offers are suppressed.
    SetRoles(Vec<(Role, bool)>),
    /// Clear the offer filters of a role, and resume its offers.
    Revive(Role),
    /// Ask the master to send no offers for a role until the next `Revive`.
    Suppress(Role),
    /// Kill a task.
    Kill {
        /// The task.
        task: TaskId,
        /// Its agent.
        agent: Option<AgentId>,
    },
    /// End the custom executor of a task.
    Shutdown {
        /// The task.
        task: TaskId,
        /// Its agent.
        agent: AgentId,
    },
    /// Acknowledge a status update.
    Acknowledge {
        /// The agent that sent it.
        agent: AgentId,
        /// The task.
        task: TaskId,
        /// The update.
        uuid: Arc<[u8]>,
    },
    /// Tell an agent which jobs and leases are wanted of it. The driver adds the keys.
    Volumes { agent: AgentId, request: Request },
    /// Tell an agent about the cluster's network.
    Network { agent: AgentId, notice: overlay::messages::Notice },
    /// Tell an agent what is wanted of its content store. The driver adds the keys.
    Content { agent: AgentId, request: model::content::messages::Request },
    /// Request the states of the listed tasks, or of all tasks if the list is empty.
    Reconcile(Vec<(TaskId, Option<AgentId>)>),
}

/// A task to be launched.
#[derive(Debug, Clone, PartialEq)]
pub struct Launch {
    /// The provisioned instance; its task is the one to launch.
    pub instance: Arc<Instance>,
    /// The definition that it runs.
    pub definition: Arc<VersionedRunSpec>,
    /// The resources that it and its executor take from the offer.
    pub resources: Resources,
    /// Prefix for the names of the `HOST` and port environment variables.
    pub env_vars_prefix: Arc<str>,
    /// Whether its top-level group has `enforceRole`.
    pub has_enforced_role: bool,
    /// The volumes that it mounts by name.
    pub mounted: Option<matching::Mounted>,
    /// The paths in the container of its folders with the policy `sync`.
    pub synced: std::collections::BTreeSet<String>,
}

/// The reply to a request.
#[derive(Debug, Clone, PartialEq)]
pub enum Reply {
    /// The change is stored and its deployment has started.
    Deploying(Deploying),
    /// The tasks are being killed.
    Killing {
        /// The instances as they were before the kill.
        instances: Vec<Arc<Instance>>,
        /// The deployment that scales the apps down.
        deployment: Option<Deploying>,
    },
    /// The job that the request was about.
    Job(Arc<jobs_core::Job>),
    /// Done; there is nothing to return.
    Done,
    /// Refused; nothing changed.
    Refused(Refusal),
}

/// A deployment that has started.
#[derive(Debug, Clone, PartialEq)]
pub struct Deploying {
    /// Its id.
    pub id: DeploymentId,
    /// The version of the root group that it produces.
    pub version: Timestamp,
    /// The stored definitions of the changed apps, in the order of the changes. Apps that were removed are left out.
    pub apps: Vec<Arc<VersionedRunSpec>>,
}

/// Why a request was refused. Where the original Marathon has the same error, the message is exactly the same, typos
/// included.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// HTTP 403.
    #[error(transparent)]
    Forbidden(#[from] Forbidden),
    /// See there for the status.
    #[error(transparent)]
    Volume(#[from] VolumeRefusal),
    /// The same.
    #[error(transparent)]
    Copy(#[from] CopyRefusal),
    /// The same.
    #[error(transparent)]
    Job(#[from] jobs_core::Refusal),
    /// The same.
    #[error(transparent)]
    Content(#[from] content_core::Refusal),
    /// The same.
    #[error(transparent)]
    Domain(#[from] crate::domains::DomainRefusal),
    /// HTTP 409.
    #[error(transparent)]
    Port(#[from] network_core::claims::PortTaken),
    /// The same.
    #[error(transparent)]
    Sleep(#[from] run_spec::CannotSleep),
    /// HTTP 422.
    #[error("'{0}' may have the role {2}, got `{1}`")]
    Role(AppId, Role, String),
    /// HTTP 409: an app was sent for a pod, or the other way round.
    #[error("{0}")]
    OtherKind(String),
    /// HTTP 409.
    #[error("An app with id [{0}] already exists.")]
    AppExists(AppId),
    /// HTTP 404.
    #[error("App '{0}' does not exist")]
    AppUnknown(AppId),
    /// HTTP 404.
    #[error("Task '{0}' does not exist")]
    TaskUnknown(TaskId),
    /// HTTP 404.
    #[error("DeploymentPlan {0} does not exist")]
    DeploymentUnknown(DeploymentId),
    /// HTTP 404.
    #[error("Application {0} not found in tasks queue.")]
    NotQueued(AppId),
    /// HTTP 409.
    #[error(
        "App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'."
    )]
    Locked(Vec<DeploymentId>),
    /// HTTP 403.
    #[error(
        "Max number ({0}) of running deployments is achieved. Wait for existing deployments to complete or cancel oneusing force=true parameter."
    )]
    TooManyDeployments(u32),
    /// HTTP 422; the original Marathon responds with 500.
    #[error("All ports in the range [{min}-{max}) are already in use")]
    ServicePortsExhausted {
        /// The first port of the range.
        min: u16,
        /// The last port of the range.
        max: u16,
    },
    /// The caller merged its update into the app's definition, but the definition has changed since then. The caller
    /// must merge the update into the new definition and retry.
    #[error("App '{0}' has changed in the meantime")]
    Outdated(AppId),
    /// HTTP 409.
    #[error("{0} has changed since that revision, so nothing was done; review the change again")]
    ProjectChanged(AppId),
    /// HTTP 422: the id already belongs to a group that contains apps.
    #[error("Groups and Applications may not have the same identifier.")]
    GroupExists(AppId),
    /// HTTP 422: the id requested for a group already belongs to an app.
    #[error("Groups and Applications may not have the same identifier.")]
    GroupIsApp(AppId),
    /// HTTP 409.
    #[error("Group {0} is already created. Use PUT to change this group.")]
    GroupCreated(AppId),
    /// HTTP 404.
    #[error("Group '{0}' does not exist")]
    GroupUnknown(AppId),
    /// HTTP 422.
    #[error("Group {0} not available in version {1}")]
    GroupVersionUnknown(AppId, Timestamp),
    /// HTTP 404.
    #[error(
        "there is no record of a change at {0}; /ekiden/v1/changes lists the changes that are still stored"
    )]
    ChangeUnknown(Timestamp),
    /// HTTP 422.
    #[error("app '{0}' would have more than {MAX_INSTANCES} instances; choose a smaller `scaleBy`")]
    TooManyInstances(AppId),
    /// HTTP 422.
    #[error(
        "single-instance app '{0}' may only have one instance; scale the other apps without `scaleBy`"
    )]
    SingleInstance(AppId),
    /// HTTP 422.
    #[error(transparent)]
    SecondWriter(#[from] run_spec::SecondWriter),
    /// HTTP 422.
    #[error(
        "{1} is not possible for '{0}', since it has one instance on every agent; set `onEveryAgent` to false first"
    )]
    OnEveryAgent(AppId, &'static str),
    /// HTTP 422.
    #[error(transparent)]
    OutOfBounds(#[from] run_spec::OutOfBounds),
    /// HTTP 422.
    #[error(
        "'{0}' cannot run on every agent, since the Mesos master does not list them; that needs a master of Ekiden 0.19.0 or later"
    )]
    NoRoster(AppId),
    /// HTTP 409.
    #[error(
        "deployment {0} has nothing to promote: it is paused, its new instances are not ready yet, or it is a rolling upgrade"
    )]
    NothingToPromote(DeploymentId),
    /// HTTP 409.
    #[error("another request has changed '{0}'; fetch the current version and try again")]
    DocumentChanged(String),
    /// HTTP 422.
    #[error("the limit of {0} entries has been reached; delete one first")]
    TooManyDocuments(usize),
    /// HTTP 422.
    #[error("app '{1}' needs the secret '{0}', which does not exist; run `ekiden secret set {0}`")]
    SecretUnknown(String, AppId),
    /// HTTP 409.
    #[error(
        "app '{1}' uses the secret '{0}'; remove it from the app's `secrets` and let the deployment finish"
    )]
    SecretInUse(String, AppId),
    /// HTTP 409.
    #[error(
        "job '{1}' uses the secret '{0}'; take it out of the job's `secrets`, or remove the job"
    )]
    SecretOfJob(String, AppId),
    /// HTTP 422: the id is nested below another app.
    #[error("App has to be child of group with parent id")]
    BelowApp(AppId),
    /// HTTP 422: each of these apps or groups depends on the next, and the last on the first.
    #[error("Dependency graph has cyclic dependencies.")]
    CyclicDependencies(Vec<AppId>),
    /// HTTP 422.
    #[error(
        "app '{}' must be nested in at most {MAX_DEPTH} groups, got {}", .0, .0.segments().count() - 1
    )]
    TooDeep(AppId),
    /// HTTP 422: a definition is too large for one record, or the combined size of a change's definitions is too large.
    #[error("{what} takes {bytes} bytes, but the limit is {limit}")]
    TooLarge {
        /// Names the item that is too large: an app, or the whole change.
        what: String,
        /// Its size.
        bytes: usize,
        /// The largest allowed size.
        limit: usize,
    },
    /// HTTP 422: more tasks than one request may kill.
    #[error(
        "cannot kill {count} tasks in one request (the limit is {limit}); scale the app down instead"
    )]
    TooManyKills {
        /// How many tasks the request selects.
        count: usize,
        /// The maximum number of tasks per request.
        limit: usize,
    },
}

impl From<volumes_core::Refusal> for Refusal {
    fn from(refusal: volumes_core::Refusal) -> Self {
        match refusal {
            volumes_core::Refusal::Volume(it) => Self::Volume(it),
            volumes_core::Refusal::Copy(it) => Self::Copy(it),
            volumes_core::Refusal::AppUnknown(app) => Self::AppUnknown(app),
        }
    }
}

impl Refusal {
    pub(crate) fn check_size(what: impl ToString, bytes: usize, limit: usize) -> Result<(), Self> {
        if bytes > limit {
            Err(Self::TooLarge { what: what.to_string(), bytes, limit })
        } else {
            Ok(())
        }
    }

    /// Converts the refusal to an error message. If the original Marathon's wording does not explain the problem, an
    /// explanation is added.
    pub fn message(&self) -> Message {
        let explanation = match self {
            Self::GroupExists(id) => {
                format!("`{id}` is already a group: there are apps whose ids begin with `{id}/`")
            }
            Self::BelowApp(id) => {
                format!("`{id}` cannot be nested below an app: one of its parents is an app, not a group")
            }
            Self::CyclicDependencies(cycle) => explain_cycle(cycle),
            Self::ServicePortsExhausted { .. } => {
                "each declared port of an app takes a service port: raise --local_port_max, or \
                 declare no ports with \"portDefinitions\": [] (in a container, \"portMappings\": [])"
                    .to_owned()
            }
            Self::GroupIsApp(id) => format!("`{id}` is already an app"),
            Self::Volume(VolumeRefusal::Changed(id)) => return Message::changed_volumes(id),
            Self::SecretUnknown(path, _) => {
                return Message::from(self.to_string()).coded(wire::marathon::RefusalCode::SecretUnknown(path));
            }
            Self::AppExists(_)
            | Self::Role(..)
            | Self::OtherKind(_)
            | Self::Volume(_)
            | Self::Copy(_) | Self::Job(_)
            | Self::Content(_)
            | Self::Domain(_)
            | Self::Port(_)
            | Self::Sleep(_)
            | Self::Forbidden(_)
            | Self::GroupCreated(_)
            | Self::GroupUnknown(_)
            | Self::GroupVersionUnknown(..)
            | Self::ChangeUnknown(_)
            | Self::TooManyInstances(_) | Self::SingleInstance(_)
            | Self::SecondWriter(_)
            | Self::OnEveryAgent(..)
            | Self::OutOfBounds(_)
            | Self::NoRoster(_)
            | Self::NothingToPromote(_)
            | Self::DocumentChanged(_)
            | Self::TooManyDocuments(_)
            | Self::SecretInUse(..) | Self::SecretOfJob(..)
            | Self::AppUnknown(_)
            | Self::TaskUnknown(_)
            | Self::DeploymentUnknown(_)
            | Self::NotQueued(_)
            | Self::Locked(_)
            | Self::TooManyDeployments(_)
            | Self::Outdated(_)
            | Self::ProjectChanged(_)
            | Self::TooDeep(_)
            | Self::TooLarge { .. }
            | Self::TooManyKills { .. } => return self.to_string().into(),
        };
        Message::explained(self.to_string(), explanation)
    }
}

/// Names the members of a cycle, or the first few of a long one.
fn explain_cycle(cycle: &[AppId]) -> String {
    const MAX_NAMED: usize = 10;
    let mut named: Vec<_> = cycle.iter().take(MAX_NAMED).map(|id| format!("`{id}`")).collect();
    if cycle.len() > MAX_NAMED {
        named.push(format!("{} more", cycle.len() - MAX_NAMED));
    }
    named.extend(named.first().cloned());
    format!(
        "these depend on each other: {}; check their `dependencies` and those of their groups",
        named.join(" → ")
    )
}
