//! The calls of the executor API, checked as far as that needs no state, and its events.

use bytes::Bytes;
use model::{ExecutorId, FrameworkId, TaskId, TaskState};
use prost::Message as _;
use proto::mesos::v1::executor::{Call, Event, call, event};
use proto::mesos::v1::task_status::Source;
use proto::mesos::v1::{self, TaskStatus};

use crate::container::ContainerName;

/// The most bytes of `data` in an update or a message. The rest of an update has a lower limit, because agent and
/// master keep it. Both are well within one frame of the agent's link.
const MAX_DATA: usize = 8 << 20;
const MAX_STATUS: usize = 256 << 10;

/// A valid call of an executor.
#[derive(Debug, Clone, PartialEq)]
pub struct ExecutorCall {
    pub(crate) framework: FrameworkId,
    pub(crate) executor: ExecutorId,
    /// The container that the caller has proved to be in; `None` if it did not have to.
    pub(crate) proof: Option<ContainerName>,
    pub(crate) request: Request,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Request {
    /// With the tasks and updates that the executor holds because no update of them has been acknowledged.
    Subscribe {
        tasks: Vec<TaskId>,
        updates: Vec<Update>,
    },
    Update(Box<Update>),
    Message(Bytes),
    Heartbeat,
}

/// A status with a UUID, in a state that an executor may report.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Update {
    pub(crate) task: TaskId,
    pub(crate) state: TaskState,
    pub(crate) status: TaskStatus,
}

/// Why a call is refused. The messages match those of Mesos wherever Mesos has an equivalent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallRefusal {
    /// The call is malformed, or exceeds a limit.
    #[error("Failed to validate Executor::Call: {0}")]
    Invalid(String),
    /// The agent runs nothing of this framework.
    #[error("Framework cannot be found")]
    UnknownFramework,
    /// No custom executor with this id is running.
    #[error("Executor cannot be found")]
    UnknownExecutor,
    /// The token was made for another executor, or for another run of this one.
    #[error(
        "The token belongs to another executor; send the value of MESOS_EXECUTOR_AUTHENTICATION_TOKEN"
    )]
    ForeignToken,
    /// The update is about the task of another executor.
    #[error("Task '{0}' belongs to another executor")]
    ForeignTask(TaskId),
    /// The executor has never subscribed.
    #[error("Executor is not subscribed")]
    NotSubscribed,
    /// The scheduler does not keep up with a task's updates.
    #[error(
        "Task '{0}' has too many updates that its scheduler has not acknowledged; try again later"
    )]
    Backlog(TaskId),
}

impl ExecutorCall {
    /// Checks a call. `proof` is the container that the caller's token names.
    ///
    /// # Errors
    /// [`CallRefusal::Invalid`], with the first problem.
    pub fn parse(call: Call, proof: Option<ContainerName>) -> Result<Self, CallRefusal> {
        let invalid =
            |name: &str, problem| CallRefusal::Invalid(format!("'{name}' is invalid: {problem}"));
        let framework = FrameworkId::parse(&call.framework_id.value)
            .map_err(|it| invalid("framework_id", it))?;
        let executor =
            ExecutorId::parse(&call.executor_id.value).map_err(|it| invalid("executor_id", it))?;
        let request = request(call, &executor).map_err(CallRefusal::Invalid)?;
        Ok(Self { framework, executor, proof, request })
    }

    /// Whether the answer to the call is a stream of events.
    #[must_use]
    pub fn subscribes(&self) -> bool {
        matches!(self.request, Request::Subscribe { .. })
    }
}

fn request(call: Call, executor: &ExecutorId) -> Result<Request, String> {
    let missing = |name: &str| format!("Expecting '{name}' to be present");
    match call.r#type() {
        call::Type::Subscribe => {
            let subscribe = call.subscribe.ok_or_else(|| missing("subscribe"))?;
            let tasks = subscribe.unacknowledged_tasks.iter();
            let updates = subscribe.unacknowledged_updates.into_iter();
            Ok(Request::Subscribe {
                tasks: tasks.filter_map(|task| TaskId::named(&task.task_id.value)).collect(),
                updates: updates.map(|it| update(it.status, executor)).collect::<Result<_, _>>()?,
            })
        }
        call::Type::Update => {
            let status = call.update.ok_or_else(|| missing("update"))?.status;
            Ok(Request::Update(Box::new(update(status, executor)?)))
        }
        call::Type::Message => {
            let data = call.message.ok_or_else(|| missing("message"))?.data;
            check_size("'data'", data.len(), MAX_DATA)?;
            Ok(Request::Message(data))
        }
        call::Type::Heartbeat => Ok(Request::Heartbeat),
        call::Type::Unknown => {
            Err("Expecting 'type' to be SUBSCRIBE, UPDATE, MESSAGE or HEARTBEAT".to_owned())
        }
    }
}

fn update(mut status: TaskStatus, executor: &ExecutorId) -> Result<Update, String> {
    let task =
        TaskId::parse(&status.task_id.value).map_err(|it| format!("'task_id' is invalid: {it}"))?;
    match status.uuid.as_ref().map(Bytes::len) {
        None => return Err("Expecting 'uuid' to be present".to_owned()),
        Some(16) => {}
        Some(length) => {
            return Err(format!("Expecting 'uuid' to have 16 bytes, but it has {length}"));
        }
    }
    if let Some(named) = status.executor_id.as_ref().filter(|it| it.value != executor.as_str()) {
        return Err(format!(
            "ExecutorID in Call: {executor} does not match ExecutorID in TaskStatus: {}",
            named.value
        ));
    }
    if status.source != Some(Source::Executor as i32) {
        return Err("Expecting 'source' to be SOURCE_EXECUTOR".to_owned());
    }
    let state = TaskState::from_number(status.state).unwrap_or(TaskState::Unknown);
    if [TaskState::Staging, TaskState::Unreachable, TaskState::GoneByOperator, TaskState::Unknown]
        .contains(&state)
    {
        return Err(format!("An executor must not report {state}"));
    }
    let data = status.data.take();
    check_size("'data'", data.as_ref().map_or(0, Bytes::len), MAX_DATA)?;
    check_size("the status without its 'data'", status.encoded_len(), MAX_STATUS)?;
    // Decoded bytes share the buffer of the whole call, which would stay in memory for as long as the status does.
    let uuid = status.uuid.as_deref().map(Bytes::copy_from_slice);
    Ok(Update { task, state, status: TaskStatus { data, uuid, ..status } })
}

fn check_size(what: &str, bytes: usize, limit: usize) -> Result<(), String> {
    if bytes > limit {
        return Err(format!("Expecting {what} to have at most {limit} bytes, but it has {bytes}"));
    }
    Ok(())
}

pub(crate) mod events {
    use super::{Bytes, Event, event, v1};

    pub(crate) fn bare(kind: event::Type) -> Event {
        Event { r#type: Some(kind.into()), ..Event::default() }
    }

    pub(crate) fn launch(task: v1::TaskInfo) -> Event {
        Event { launch: Some(event::Launch { task }), ..bare(event::Type::Launch) }
    }

    pub(crate) fn kill(task_id: v1::TaskId, policy: v1::KillPolicy) -> Event {
        let kill_policy = policy.grace_period.map(|_| policy);
        Event { kill: Some(event::Kill { task_id, kill_policy }), ..bare(event::Type::Kill) }
    }

    pub(crate) fn acknowledged(status: &v1::TaskStatus) -> Event {
        let (task_id, uuid) = (status.task_id.clone(), status.uuid.clone().unwrap_or_default());
        Event {
            acknowledged: Some(event::Acknowledged { task_id, uuid }),
            ..bare(event::Type::Acknowledged)
        }
    }

    pub(crate) fn message(data: Bytes) -> Event {
        Event { message: Some(event::Message { data }), ..bare(event::Type::Message) }
    }
}
