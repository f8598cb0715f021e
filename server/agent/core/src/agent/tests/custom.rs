//! Custom executors, and what the tests of them share.

mod calls;
mod endings;
mod supply;

use model::{RequestId, TaskState};
use proto::link::{ExecutorEnded, Ping, RunTask, agent_frame, master_frame};
use proto::mesos::v1;
use proto::mesos::v1::executor::{Call, Event};

use super::commands::launched;
use super::harness::*;
use crate::container::{
    ContainerName, Exit, FoundContainer, FoundState, Kind, Limits, ProcessExit,
};
use crate::fixtures::calls::{subscribe, update as report};
use crate::fixtures::{executor_task, marathon, reported};
use crate::{CallRefusal, Command, Effect, ExecutorCall};

impl Harness {
    /// Sends a task for the executor that the launch of the task `first` has started.
    fn give_info(&mut self, first: &str, task: v1::TaskInfo) -> Vec<Effect> {
        let (launch_id, executor_launch_id) = (task.task_id.value.clone(), Some(first.to_owned()));
        let request = RunTask { framework: marathon(), task, launch_id, executor_launch_id };
        self.answer(master_frame::Body::RunTask(Box::new(request)))
    }

    fn give(&mut self, task: &str) -> Vec<Effect> {
        self.give_info("a", executor_task(task, Kind::Process))
    }

    /// An agent whose executor `e` runs, has not subscribed, and has the task `a` waiting.
    fn with_started_executor() -> (Self, ContainerName) {
        let mut harness = Self::admitted();
        let name = begun(&harness.give("a")).name;
        harness.apply(launched(name.clone()));
        (harness, name)
    }

    /// An agent whose executor `e` has subscribed and runs the task `a`.
    fn with_busy_executor() -> (Self, ContainerName) {
        let (mut harness, name) = Self::with_started_executor();
        harness.call(subscribe(&[], &[]));
        harness.call(report(reported("a", TaskState::Running, 1)));
        harness.acknowledge_head("a");
        (harness, name)
    }

    fn call(&mut self, call: Call) -> Vec<Effect> {
        self.call_with(call, None)
    }

    fn call_with(&mut self, call: Call, proof: Option<ContainerName>) -> Vec<Effect> {
        self.requests += 1;
        let call = ExecutorCall::parse(call, proof).unwrap();
        self.apply(Command::ExecutorCalled(RequestId(self.requests), Box::new(call)))
    }

    fn resized(&mut self, name: &ContainerName) -> Vec<Effect> {
        self.apply(Command::Resized(name.clone(), Ok(())))
    }

    fn exited(&mut self, name: &ContainerName, status: i32) -> Vec<Effect> {
        self.apply(Command::ContainerEnded(
            name.clone(),
            Exit::Process(ProcessExit::Exited(status)),
        ))
    }

    /// Restarts the agent from a compacted journal while the executor keeps running.
    fn restart_beside(&mut self, name: &ContainerName) -> Vec<Effect> {
        self.restart();
        self.journal = self.agent.checkpoint();
        self.restart();
        let found = FoundContainer {
            name: name.to_string(),
            labels: [].into(),
            state: FoundState::Running,
        };
        let effects = self.apply(Command::ContainersFound(Kind::Process, vec![found]));
        [effects, self.reconnect().1, self.resized(name)].concat()
    }

    /// Lets time pass, while the master pings every second.
    fn wait(&mut self, seconds: u64) -> Vec<Effect> {
        let second =
            |_| [self.answer(master_frame::Body::Ping(Ping::default())), self.pass(1)].concat();
        (0..seconds).flat_map(second).collect()
    }

    fn last_status(&self, task: &str) -> v1::TaskStatus {
        self.agent.snapshot().tasks[&key(task)].statuses.last().unwrap().clone()
    }
}

fn events(effects: &[Effect]) -> Vec<&Event> {
    effects
        .iter()
        .filter_map(|it| if let Effect::Notify(_, event) = it { Some(&**event) } else { None })
        .collect()
}

/// The events, each as its type and the task that it is about.
fn told(effects: &[Effect]) -> Vec<String> {
    let line = |event: &Event| {
        let task = event.launch.as_ref().map(|it| &it.task.task_id);
        let task = task
            .or(event.kill.as_ref().map(|it| &it.task_id))
            .or(event.acknowledged.as_ref().map(|it| &it.task_id));
        format!("{} {}", event.r#type().as_str_name(), task.map_or("", |id| &id.value))
            .trim()
            .to_owned()
    };
    events(effects).into_iter().map(line).collect()
}

fn refusal(effects: &[Effect]) -> Option<CallRefusal> {
    let Some(Effect::Answer(_, answer)) = effects.first() else {
        panic!("no answer in {effects:?}")
    };
    answer.clone().err()
}

fn resizes(effects: &[Effect]) -> Vec<Limits> {
    effects
        .iter()
        .filter_map(|it| if let Effect::Resize(_, limits) = it { Some(*limits) } else { None })
        .collect()
}

fn is_stopped(effects: &[Effect]) -> bool {
    effects.iter().any(|effect| matches!(effect, Effect::Stop { .. }))
}

fn ends(effects: &[Effect]) -> Vec<ExecutorEnded> {
    let end =
        |frame| if let agent_frame::Body::ExecutorEnded(end) = frame { Some(end) } else { None };
    frames(effects).into_iter().filter_map(end).collect()
}
