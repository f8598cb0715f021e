//! Finds the commands that run in a task's container after its start and before its stop.

use model::hooks::{Hook, Hooks};
use model::protocol::OwnLabel;
use proto::mesos::v1::TaskInfo;

use crate::Snapshot;
use crate::container::ContainerName;
use crate::docker_task::Unrunnable;

const KEY: &str = OwnLabel::Hooks.key();

pub(crate) fn of(task: &TaskInfo) -> Result<Hooks, Unrunnable> {
    let label = OwnLabel::Hooks.value_in(task.labels.as_ref());
    // The parser's message would quote values, which may be passwords.
    serde_json::from_str(label.unwrap_or("{}")).map_err(|_| {
        Unrunnable::Unsupported(format!(
            "the label {KEY} must have the lists `postStart` and `preStop`, whose items have a `command`"
        ))
    })
}

impl Snapshot {
    /// What runs in a container before it is stopped. It follows from the task, so it outlasts a restart of the agent.
    #[must_use]
    pub fn pre_stop_of(&self, name: &ContainerName) -> Vec<Hook> {
        let task = self.executors.get(name).and_then(|it| self.tasks.get(&it.own_task()?));
        task.and_then(|it| of(&it.info).ok()).unwrap_or_default().pre_stop
    }
}
