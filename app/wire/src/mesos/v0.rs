//! The JSON of the Mesos v0 endpoints: `/state`, `/slaves`, `/frameworks`, `/tasks`, `/files/*`.
//!
//! This API says `slave` where v1 says `agent`, summarises resources as an object that maps names to amounts, and omits
//! unset members. All types can be deserialised as well as serialised, because the consoles and the tests use this API
//! too. Unknown members are ignored when reading.
//!
//! Some members contain JSON in the v1 format: a task's `container`, `discovery` and `health_check`, and an executor's
//! `command`. They are kept as raw JSON values, because the browser bundle does not include the v1 messages.
//!
//! Source: apache/mesos: src/master/readonly_handler.cpp, src/slave/http.cpp, src/common/http.cpp.

mod agent;
mod files;
mod master;
mod resources;
mod task;

pub use agent::{AgentExecutor, AgentFramework, AgentState, ExecutorUsage, QueuedTask};
pub use files::{FileChunk, FileEntry};
pub use master::{
    Domain, FaultDomain, Framework, Frameworks, LeaderInfo, MasterState, Named, Offer, Slave,
    SlaveFull, SlaveInfo, SlaveResourcesFull, Slaves, StateSummary, SummaryFramework, SummarySlave,
    TaskCounts, Tasks,
};
pub use resources::{OtherQuantity, ResourceSummary};
pub use task::{
    AllocationInfo, ContainerId, ContainerStatus, Executor, IpAddress, Label, NetworkInfo, Task,
    TaskStatus,
};

use serde::{Deserialize, Serialize};

/// Response of `/version`. Every `/state` response starts with the same members.
///
/// `version` consists only of numbers and dots, because clients parse each part as a number.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Version {
    /// Version number, such as `1.11.0`.
    pub version: String,
    /// Commit of the build.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub git_sha: Option<String>,
    /// Branch of the build.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub git_branch: Option<String>,
    /// Tag of the build, as free text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub git_tag: Option<String>,
    /// Time of the build, such as `2023-11-14 00:00:00`.
    pub build_date: String,
    /// Time of the build in seconds since the Unix epoch.
    pub build_time: f64,
    /// User who made the build, as free text.
    pub build_user: String,
}

/// Response of `/flags`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flags {
    /// Values of all flags as text.
    pub flags: std::collections::BTreeMap<String, String>,
}
