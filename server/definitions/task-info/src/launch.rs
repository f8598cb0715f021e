//! What the description of a task is made from.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::standing::Standing;
use model::{AgentId, InstanceId, Resources, Role, TaskId};
use run_spec::{CheckPort, EXECUTOR_PREFIX, RunSpec, VersionedRunSpec};

/// A definition, and the place at which it is about to run.
#[derive(Debug, Clone, PartialEq)]
pub struct Launch {
    pub definition: Arc<VersionedRunSpec>,
    pub instance: InstanceId,
    /// Which launch of the instance this is, from 1.
    pub incarnation: u64,
    /// One for each workload of the definition.
    pub tasks: Vec<TaskId>,
    pub agent: AgentId,
    pub host: Arc<str>,
    /// The role that the offer was made to.
    pub role: Role,
    /// The host port of each declared port, in order; 0 if it has none.
    pub ports: Vec<u16>,
    /// What the tasks and their executor take from the offer.
    pub resources: Resources,
    /// Goes before the names of `HOST` and of the variables for ports.
    pub env_vars_prefix: Arc<str>,
    /// Whether its top-level group has `enforceRole`.
    pub has_enforced_role: bool,
    /// Its number, and whose network it uses.
    pub standing: Standing,
    /// The volumes that it mounts by name.
    pub mounted: Option<matching::Mounted>,
    /// The paths in the container of its folders with the policy `sync`.
    pub synced: BTreeSet<String>,
}

impl Launch {
    pub(crate) fn spec(&self) -> &RunSpec {
        &self.definition.spec
    }

    pub(crate) fn lead(&self) -> &TaskId {
        &self.tasks[0]
    }

    pub(crate) fn local_port(&self, port: CheckPort) -> Option<u16> {
        matching::ports::local(self.spec().networking(), self.lead(), &self.ports, port)
    }

    /// The id of the default executor that runs the tasks of a pod.
    pub(crate) fn pod_executor(&self) -> String {
        format!("{EXECUTOR_PREFIX}{}._pod.{}", self.instance, self.incarnation)
    }
}

/// The id of the custom executor that runs `task`.
pub fn custom_executor_of(task: &TaskId) -> String {
    format!("{EXECUTOR_PREFIX}{task}")
}
