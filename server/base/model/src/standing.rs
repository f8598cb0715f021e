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
    /// The task in whose network namespace it runs.
    pub network_of: Option<TaskId>,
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
