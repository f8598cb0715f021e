//! The program of the custom executor `e`, which outlives the agent's process and keeps its side of the executor API.

use std::collections::{BTreeMap, BTreeSet};

use model::{RequestId, TaskState};
use proto::mesos::v1::TaskStatus;
use proto::mesos::v1::executor::{Call, Event, event};

use crate::fixtures::calls::{subscribe, update};
use crate::fixtures::reported;
use crate::{Command, ExecutorCall};

#[derive(Default)]
pub(super) struct Program {
    /// How often it has been sent each task.
    pub(super) launches: BTreeMap<String, u32>,
    pub(super) is_told_to_end: bool,
    running: BTreeSet<String>,
    unacknowledged_tasks: BTreeSet<String>,
    unacknowledged_updates: Vec<TaskStatus>,
    /// The agent process that it has subscribed to.
    process: Option<u64>,
    unsent: Vec<Call>,
    calls: u8,
}

impl Program {
    /// Its next call to this agent process.
    pub(super) fn next_call(&mut self, process: u64) -> Option<Command> {
        if self.process.replace(process) != Some(process) {
            let tasks = Vec::from_iter(self.unacknowledged_tasks.iter().map(String::as_str));
            self.unsent = vec![subscribe(&tasks, &self.unacknowledged_updates)];
        }
        let call = (!self.unsent.is_empty()).then(|| self.unsent.remove(0))?;
        self.calls += 1;
        let call = Box::new(ExecutorCall::parse(call, None).unwrap());
        Some(Command::ExecutorCalled(RequestId(self.calls.into()), call))
    }

    pub(super) fn receive(&mut self, event: Event) {
        self.is_told_to_end |= event.r#type() == event::Type::Shutdown;
        if let Some(launch) = event.launch {
            let task = launch.task.task_id.value;
            *self.launches.entry(task.clone()).or_default() += 1;
            self.report(&task, TaskState::Running);
            self.unacknowledged_tasks.insert(task.clone());
            self.running.insert(task);
        }
        if let Some(kill) = event.kill {
            self.end(&kill.task_id.value, TaskState::Killed);
        }
        if let Some(acknowledged) = event.acknowledged {
            self.unacknowledged_tasks.remove(&acknowledged.task_id.value);
            self.unacknowledged_updates.retain(|it| it.uuid.as_ref() != Some(&acknowledged.uuid));
        }
    }

    pub(super) fn end(&mut self, task: &str, state: TaskState) {
        if self.running.remove(task) {
            self.report(task, state);
        }
    }

    fn report(&mut self, task: &str, state: TaskState) {
        let status = reported(task, state, u8::from(state.is_terminal()));
        self.unacknowledged_updates.push(status.clone());
        self.unsent.push(update(status));
    }
}
