//! The executor's driver: turns the events of the v1 executor API into callbacks, and requests into calls.
//!
//! Invariant: an update is kept until the agent has acknowledged it, and reaches the agent in the order of sending,
//! either as a call or in the next subscription.
//!
//! Source: apache/mesos: src/exec/exec.cpp.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use proto::mesos::v1::executor::{Call, Event, call, event};
use proto::mesos::v1::task_status::Source;
use proto::mesos::v1::{AgentId, AgentInfo, ExecutorId, FrameworkId, TaskId, TaskInfo, TaskStatus};

use crate::driver::{Misuse, Outbox, Role, Undelivered};

/// The methods of `ExecutorDriver` that concern the agent.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Request {
    /// An update, with the seconds since 1970 and a new id.
    Update {
        status: Box<TaskStatus>,
        timestamp: f64,
        uuid: Bytes,
    },
    Message(Bytes),
}

/// The methods of `Executor`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Callback {
    Registered(Box<event::Subscribed>),
    Reregistered(Box<AgentInfo>),
    Disconnected,
    LaunchTask(Box<TaskInfo>),
    KillTask(TaskId),
    FrameworkMessage(Bytes),
    /// The process has this long to end by itself.
    Shutdown(Duration),
    Error(String),
}

/// What the agent has told the executor about itself.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Settings {
    pub(crate) framework: FrameworkId,
    pub(crate) executor: ExecutorId,
    pub(crate) agent: AgentId,
    /// Whether the executor outlives a restart of its agent.
    pub(crate) is_checkpointed: bool,
    pub(crate) shutdown_grace: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    New,
    Connected,
    Disconnected,
    /// The program hears of nothing more, but may still report the end of its tasks.
    ShuttingDown,
}

pub(crate) struct Executor {
    settings: Settings,
    phase: Phase,
    /// By id, the tasks for which no update has been acknowledged.
    tasks: BTreeMap<String, TaskInfo>,
    /// The updates that have not been acknowledged, oldest first.
    updates: VecDeque<TaskStatus>,
}

impl Executor {
    pub(crate) fn new(settings: Settings) -> Self {
        Self { settings, phase: Phase::New, tasks: BTreeMap::new(), updates: VecDeque::new() }
    }

    fn call(&self, kind: call::Type) -> Call {
        Call {
            executor_id: self.settings.executor.clone(),
            framework_id: self.settings.framework.clone(),
            r#type: Some(kind.into()),
            ..Call::default()
        }
    }

    fn shut_down(&mut self, out: &mut Outbox<Self>) {
        if std::mem::replace(&mut self.phase, Phase::ShuttingDown) != Phase::ShuttingDown {
            out.callbacks.push_back(Callback::Shutdown(self.settings.shutdown_grace));
        }
    }

    fn acknowledged(&mut self, event::Acknowledged { task_id, uuid }: event::Acknowledged) {
        if let Some(at) = self.updates.iter().position(|it| it.uuid.as_ref() == Some(&uuid)) {
            self.updates.remove(at);
            self.tasks.remove(&task_id.value);
        }
    }
}

impl Role for Executor {
    type Request = Request;
    type Callback = Callback;
    type Call = Call;
    type Event = Event;

    fn error(message: String) -> Callback {
        Callback::Error(message)
    }

    fn subscription(&mut self, out: &mut Outbox<Self>) -> Call {
        out.calls.retain(|call| call.update.is_none());
        let updates = self.updates.iter().cloned();
        let subscribe = Some(call::Subscribe {
            unacknowledged_tasks: self.tasks.values().cloned().collect(),
            unacknowledged_updates: updates.map(|status| call::Update { status }).collect(),
        });
        Call { subscribe, ..self.call(call::Type::Subscribe) }
    }

    fn request(&mut self, request: Request, out: &mut Outbox<Self>) -> Result<(), Misuse> {
        out.calls.push_back(match request {
            Request::Update { status, timestamp, uuid } => {
                let status = TaskStatus {
                    agent_id: Some(self.settings.agent.clone()),
                    executor_id: Some(self.settings.executor.clone()),
                    source: Some(Source::Executor.into()),
                    timestamp: Some(timestamp),
                    uuid: Some(uuid),
                    ..*status
                };
                self.updates.push_back(status.clone());
                Call { update: Some(call::Update { status }), ..self.call(call::Type::Update) }
            }
            Request::Message(data) => {
                Call { message: Some(call::Message { data }), ..self.call(call::Type::Message) }
            }
        });
        Ok(())
    }

    fn receive(&mut self, event: Event, out: &mut Outbox<Self>) {
        let callback = match event {
            Event { acknowledged: Some(update), .. } => return self.acknowledged(update),
            _ if self.phase == Phase::ShuttingDown => return,
            _ if event.r#type() == event::Type::Shutdown => return self.shut_down(out),
            Event { error: Some(error), .. } => {
                out.error = Some(error.message);
                return;
            }
            Event { subscribed: Some(subscribed), .. } => {
                match std::mem::replace(&mut self.phase, Phase::Connected) {
                    Phase::New => Callback::Registered(Box::new(subscribed)),
                    _ => Callback::Reregistered(Box::new(subscribed.agent_info)),
                }
            }
            Event { launch: Some(event::Launch { task }), .. } => {
                self.tasks.insert(task.task_id.value.clone(), task.clone());
                Callback::LaunchTask(Box::new(task))
            }
            Event { launch_group: Some(_), .. } => {
                out.error = Some("MesosExecutorDriver cannot run task groups; use LAUNCH".into());
                return;
            }
            Event { kill: Some(kill), .. } => Callback::KillTask(kill.task_id),
            Event { message: Some(message), .. } => Callback::FrameworkMessage(message.data),
            _ => return,
        };
        out.callbacks.push_back(callback);
    }

    /// Messages are sent at most once.
    fn undelivered(&mut self, call: Call, why: Undelivered, out: &mut Outbox<Self>) {
        match (&call.update, why) {
            // Going on would leave the scheduler waiting for this task for ever.
            (Some(update), Undelivered::Refused(reason)) => {
                let task = &update.status.task_id.value;
                out.error = Some(format!("the agent refused an update of task `{task}`: {reason}"));
            }
            (Some(_), Undelivered::InDoubt) => out.calls.push_front(call),
            (None, _) => {}
        }
    }

    fn disconnected(&mut self, out: &mut Outbox<Self>) {
        match self.phase {
            Phase::Connected if self.settings.is_checkpointed => {
                self.phase = Phase::Disconnected;
                out.callbacks.push_back(Callback::Disconnected);
            }
            Phase::Connected => self.shut_down(out),
            Phase::New | Phase::Disconnected | Phase::ShuttingDown => {}
        }
    }

    fn abandoned(&mut self, out: &mut Outbox<Self>) {
        self.shut_down(out);
    }
}
