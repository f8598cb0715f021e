//! What the core asks of its host.

use model::copying::Request;
use model::{AgentId, AppId, InstanceId, RecordWrite};

/// One thing to do. The writes of a command are committed in order, and before anything is sent.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Write a record.
    Persist(RecordWrite),
    /// Write a record before the change of apps that the present command commits.
    PersistAhead(RecordWrite),
    /// Tell an agent which jobs and leases are wanted of it.
    Tell(AgentId, Request),
    /// Offers that were declined may be of use now.
    WantOffers,
    /// The sets of this app have changed, so its instances may have to.
    Changed(AppId),
    /// Kill the tasks of this user on this agent: all, or those with this number.
    Evict(AppId, AgentId, Option<u32>),
    /// Kill the task of this instance, which goes on waiting for its set.
    Stop(InstanceId),
    /// End this instance.
    Decommission(InstanceId),
    /// The data of the set with this label is no longer leaving its agent.
    MoveEnded(InstanceId),
    /// A transfer has filled a volume of this agent, so what that has last found in its folders is out of date.
    Filled(AgentId),
    /// The agents have reported their disks after a restore of the masters, so tasks without a record may be stopped now.
    Resynced,
}
