//! What apps tell the scheduler. It acts on these in their order, once the handler has returned.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use jobs_core::{Batch, JobId};
use model::{AgentId, AppId, InstanceId, RecordWrite, Role, TaskId, Timestamp, VolumePath};
use volumes_core::{Attachment, Rename};
use wire::marathon::Event as ApiEvent;

use super::Context;
use crate::effect::{Call, Effect};
use crate::health::ProbeRequest;
use crate::identity::DeploymentId;
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// Something that concerns the driver, the subscription or another part.
#[derive(Debug)]
pub(crate) enum Event {
    /// An effect for the driver.
    Output(Effect),
    /// This write commits a change, or a step of its deployment.
    Commit(RecordWrite),
    /// Offers for this role are needed.
    RoleNeeded(Role),

    /// An app has this definition now, or has been destroyed.
    Defined(AppId, Option<Arc<VersionedRunSpec>>),
    /// An app is back with this definition, after it was destroyed at this time.
    Recreated(Box<RunSpec>, Timestamp),
    /// The last instance of a destroyed app has ended.
    Forgotten(AppId),
    /// A change replaces these definitions that keep data, each given as before and after.
    DataUsersChanged(Vec<[Option<RunSpec>; 2]>),
    /// A change has renamed a volume.
    VolumeRenamed(Rename),
    /// A change creates, replaces or removes these jobs. The write follows their records.
    JobsChanged(Batch, RecordWrite),
    /// A change has removed these apps and jobs.
    Removed(Vec<Arc<VersionedRunSpec>>),

    /// A deployment has begun a step, or has been paused or resumed.
    StepChanged(DeploymentId),
    /// A deployment needs a run of each of these jobs now.
    RunsDue(DeploymentId, Vec<JobId>),
    /// A deployment has ended while it waited for these jobs.
    DeploymentEnded(DeploymentId, Vec<JobId>),
    /// A deployment that takes a project down with these volumes has succeeded.
    VolumesDropped(Vec<VolumePath>),

    /// An instance with persistent volumes has changed, or is gone.
    Attached(InstanceId, Option<Attachment>),
    /// Such an instance is being stopped.
    Stopping(InstanceId),
    /// A client has asked to wipe the volumes of an instance.
    Wiped(InstanceId),
    /// The task of an instance with persistent volumes has run.
    ResidentStarted(InstanceId),
    /// The agent of such an instance is unreachable.
    ResidentUnreachable,
    /// All tasks are being reconciled. Apps may have reservations in these roles.
    Reconciling(BTreeSet<Role>),
    /// A task of this instance has ended.
    TaskEnded(InstanceId),
    /// The end of a task of this instance may be acknowledged with this call.
    EndHandled(InstanceId, TaskId, Call),
    /// There is an update for a task that no instance owns.
    StrayTask { task: TaskId, agent: Option<AgentId>, is_alive: bool },

    /// Instances have to leave this agent, or no longer have to.
    Vacating(AgentId, bool),
    /// These apps may not use the offers of these agents until those have checked their ports.
    OffersWithheld(BTreeMap<AppId, BTreeSet<AgentId>>),

    /// The definition, the instances or the traffic of an app may have changed.
    EndpointsChanged(AppId),
    /// This task is about to be killed, and should get no new connections.
    Withdrawing(TaskId),
    /// A load balancer has this address, or is gone.
    BalancerAt(String, Option<IpAddr>),
    /// This probe has to be sent by an agent, since the master cannot reach the container.
    RelayProbe(AgentId, ProbeRequest),
}

/// Shorthands for the most frequent events.
pub(crate) trait Emit {
    /// Sends an event to the subscribers of `/v2/events`.
    fn publish(&mut self, event: ApiEvent);
    /// Sends a call to the Mesos master.
    fn call(&mut self, call: Call);
    /// See [`Event::Commit`].
    fn commit(&mut self, write: RecordWrite);
}

impl Emit for Context {
    fn publish(&mut self, event: ApiEvent) {
        self.emit(Event::Output(Effect::Publish(Box::new(event))));
    }

    fn call(&mut self, call: Call) {
        self.emit(Event::Output(Effect::Call(call)));
    }

    fn commit(&mut self, write: RecordWrite) {
        self.emit(Event::Commit(write));
    }
}
