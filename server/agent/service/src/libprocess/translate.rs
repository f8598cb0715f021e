//! Turns the messages of an executor's driver into calls, and events into messages.

use model::TaskState;
use prost::Name as _;
use proto::mesos::internal::*;
use proto::mesos::v1::executor::{Call, Event, call, event};
use proto::mesos::v1::task_status::Source;
use proto::mesos::v1::{AgentId, ExecutorId, FrameworkId, FrameworkInfo, TaskStatus};
use web::libprocess::Message;
use web::operator::transport::Rejection;

/// What a driver asks for.
pub(super) enum Request {
    /// The first subscription of a process.
    Register(Box<Call>),
    Call(Box<Call>),
    /// A scheduler's message for an executor.
    FromScheduler {
        framework: FrameworkId,
        executor: ExecutorId,
        event: Box<Event>,
    },
}

pub(super) fn request(message: &Message) -> Result<Request, Rejection> {
    let bare = |kind: call::Type, framework_id, executor_id| Call {
        r#type: Some(kind.into()),
        framework_id,
        executor_id,
        ..Call::default()
    };
    let call = match message.kind() {
        RegisterExecutorMessage::NAME => {
            let RegisterExecutorMessage { framework_id, executor_id } = message.decode()?;
            let call = bare(call::Type::Subscribe, framework_id, executor_id);
            let subscribe = Some(call::Subscribe::default());
            return Ok(Request::Register(Box::new(Call { subscribe, ..call })));
        }
        ReregisterExecutorMessage::NAME => {
            let ReregisterExecutorMessage { executor_id, framework_id, tasks, mut updates } =
                message.decode()?;
            // Compat: mesos-go lists them in no order, and its clock counts whole seconds.
            updates
                .sort_by(|a, b| stage(a).cmp(&stage(b)).then(a.timestamp.total_cmp(&b.timestamp)));
            let subscribe = Some(call::Subscribe {
                unacknowledged_tasks: tasks,
                unacknowledged_updates: updates.into_iter().map(update).collect(),
            });
            Call { subscribe, ..bare(call::Type::Subscribe, framework_id, executor_id) }
        }
        StatusUpdateMessage::NAME => {
            let envelope = message.decode::<StatusUpdateMessage>()?.update;
            let executor_id = envelope.executor_id.clone().unwrap_or_default();
            let call = bare(call::Type::Update, envelope.framework_id.clone(), executor_id);
            Call { update: Some(update(envelope)), ..call }
        }
        ExecutorToFrameworkMessage::NAME => {
            let ExecutorToFrameworkMessage { framework_id, executor_id, data, .. } =
                message.decode()?;
            let message = Some(call::Message { data });
            Call { message, ..bare(call::Type::Message, framework_id, executor_id) }
        }
        FrameworkToExecutorMessage::NAME => {
            let FrameworkToExecutorMessage { framework_id, executor_id, data, .. } =
                message.decode()?;
            let (r#type, message) =
                (Some(event::Type::Message.into()), Some(event::Message { data }));
            let event = Box::new(Event { r#type, message, ..Event::default() });
            return Ok(Request::FromScheduler {
                framework: framework_id,
                executor: executor_id,
                event,
            });
        }
        _ => return Err(message.unknown()),
    };
    Ok(Request::Call(Box::new(call)))
}

/// Whether the message with this path reports on tasks.
pub(super) fn carries_updates(path: &str) -> bool {
    [StatusUpdateMessage::NAME, ReregisterExecutorMessage::NAME].iter().any(|it| path.ends_with(it))
}

/// Puts the start of a task first, and its end last.
fn stage(update: &StatusUpdate) -> (bool, bool) {
    let state = TaskState::from_number(update.status.state).unwrap_or(TaskState::Unknown);
    (state.is_terminal(), state != TaskState::Starting)
}

fn update(envelope: StatusUpdate) -> call::Update {
    let StatusUpdate { status, timestamp, uuid, .. } = envelope;
    let (source, timestamp) = (Some(Source::Executor.into()), status.timestamp.or(Some(timestamp)));
    call::Update { status: TaskStatus { source, timestamp, uuid, ..status } }
}

/// Writes the messages for one executor. It learns the ids from SUBSCRIBED.
#[derive(Default)]
pub(super) struct Writer {
    /// Whether the driver has never been greeted.
    is_first: bool,
    agent: AgentId,
    framework: FrameworkInfo,
    executor: ExecutorId,
}

impl Writer {
    pub(super) fn new(is_first: bool) -> Self {
        Self { is_first, ..Self::default() }
    }

    /// `None` for an event that drivers have no callback for.
    pub(super) fn message(&mut self, event: Event) -> Option<Message> {
        let (agent_id, framework_id) = (self.agent.clone(), self.framework_id());
        Some(match event.r#type() {
            event::Type::Subscribed => self.greeting(event.subscribed?),
            event::Type::Launch => {
                let (framework, task) = (self.framework.clone(), event.launch?.task);
                Message::of(&RunTaskMessage { framework_id, framework, task, pid: String::new() })
            }
            event::Type::Kill => {
                let event::Kill { task_id, kill_policy } = event.kill?;
                Message::of(&KillTaskMessage { framework_id, task_id, kill_policy })
            }
            event::Type::Acknowledged => {
                let event::Acknowledged { task_id, uuid } = event.acknowledged?;
                Message::of(&StatusUpdateAcknowledgementMessage {
                    agent_id,
                    framework_id,
                    task_id,
                    uuid,
                })
            }
            event::Type::Message => {
                let (executor_id, data) = (self.executor.clone(), event.message?.data);
                Message::of(&FrameworkToExecutorMessage {
                    agent_id,
                    framework_id,
                    executor_id,
                    data,
                })
            }
            event::Type::Shutdown => shutdown(),
            event::Type::LaunchGroup
            | event::Type::Error
            | event::Type::Heartbeat
            | event::Type::Unknown => return None,
        })
    }

    fn greeting(&mut self, subscribed: event::Subscribed) -> Message {
        let event::Subscribed { executor_info, framework_info, agent_info, .. } = subscribed;
        self.agent = agent_info.id.clone().unwrap_or_default();
        self.framework = framework_info.clone();
        self.executor = executor_info.executor_id.clone();
        let (agent_id, framework_id) = (self.agent.clone(), self.framework_id());
        if !std::mem::take(&mut self.is_first) {
            return Message::of(&ExecutorReregisteredMessage { agent_id, agent_info });
        }
        Message::of(&ExecutorRegisteredMessage {
            executor_info,
            framework_id,
            framework_info,
            agent_id,
            agent_info,
        })
    }

    fn framework_id(&self) -> FrameworkId {
        self.framework.id.clone().unwrap_or_default()
    }
}

pub(super) fn reconnect(agent: Option<&model::AgentId>) -> Message {
    let agent_id = AgentId { value: agent.map(ToString::to_string).unwrap_or_default() };
    Message::of(&ReconnectExecutorMessage { agent_id })
}

pub(super) fn shutdown() -> Message {
    Message::of(&ShutdownExecutorMessage {})
}
