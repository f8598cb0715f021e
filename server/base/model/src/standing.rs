//! What the scheduler decides about one task of a service, beyond its agent and its resources.

use proto::mesos::v1::TaskInfo;
use serde::{Deserialize, Serialize};

use crate::TaskId;
use crate::protocol::OwnLabel;

/// Where a task stands among those of its project.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Standing {
    /// The lasting number of its instance, from 1.
    pub number: Option<u32>,
    /// The task in whose namespaces it runs.
    pub guest_of: Option<TaskId>,
    /// Which of them. This and the rest follow from the definition, and so are not stored.
    pub namespaces: Vec<Namespace>,
    /// The name of its container in the engine.
    pub container_name: Option<String>,
}

/// What one container can use of another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Namespace {
    /// Its addresses and ports.
    Network,
    /// Its processes.
    Pid,
    /// Its shared memory.
    Ipc,
}

/// Whether a task may ask for this name: the engine takes it, and agents give none like it to their own containers.
#[must_use]
pub fn is_container_name(name: &str) -> bool {
    (2..=253).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
        && !["kept-", "mesos-", "process-"].iter().any(|it| name.starts_with(it))
}

impl Standing {
    /// That of `task`; `None` if its label cannot be read.
    #[must_use]
    pub fn of(task: &TaskInfo) -> Option<Self> {
        match task
            .labels
            .iter()
            .flat_map(|it| &it.labels)
            .find(|it| it.key == OwnLabel::Standing.key())
        {
            Some(label) => crate::copying::decode(label.value().as_bytes()),
            None => Some(Self::default()),
        }
    }

    /// The value of the label; `None` if there is nothing to say.
    #[must_use]
    pub fn label(&self) -> Option<String> {
        (*self != Self::default())
            .then(|| String::from_utf8_lossy(&crate::copying::encode(self)).into_owned())
    }
}
