//! What this part tells the scheduler.

use model::{AgentId, AppId, InstanceId};

/// Something that concerns other parts.
#[derive(Debug, Clone, PartialEq)]
pub enum Event {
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
