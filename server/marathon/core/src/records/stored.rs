//! The serialized form of each record. To change a format, add a variant to [`Stored`]; never edit an existing one.

use std::net::IpAddr;
use std::sync::Arc;

use model::cause::EndCause;
use model::standing::Standing;
use model::{AgentId, AppId, Attributes, InstanceId, Role, TaskId, TaskState, Timestamp};
use serde::{Deserialize, Serialize};

use crate::instance::{Condition, Goal, Instance, Run, Task};
use crate::run_spec::{RunSpec, VersionInfo, VersionedRunSpec};
use crate::snapshot::TaskFailure;

/// A value with the version of its format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Stored<T> {
    /// The first format.
    V1(T),
}

/// A value that a later format has added to. It is written in the first format whenever there is no addition.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Extended<T, More> {
    /// As [`Stored::V1`].
    V1(T),
    /// Of a pod.
    V2(T, More),
}

/// A stored app definition: its canonical JSON and its version timestamps.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Definition {
    json: Vec<u8>,
    version: Timestamp,
    info: VersionInfo,
}

impl From<&VersionedRunSpec> for Definition {
    fn from(from: &VersionedRunSpec) -> Self {
        Self { json: from.spec.to_record(), version: from.version, info: from.info }
    }
}

impl Definition {
    pub(super) fn restore(self, app: &AppId) -> Result<VersionedRunSpec, String> {
        let spec = RunSpec::restore(&self.json).map_err(|refusal| format!("{refusal:?}"))?;
        if spec.id() != app {
            return Err(format!("it defines app `{}` instead of `{app}`", spec.id()));
        }
        Ok(VersionedRunSpec { spec, version: self.version, info: self.info })
    }
}

/// The last failure of an app.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Failure {
    task: TaskId,
    state: String,
    message: String,
    host: String,
    agent: Option<AgentId>,
    version: Timestamp,
    timestamp: Timestamp,
}

impl From<&TaskFailure> for Failure {
    fn from(from: &TaskFailure) -> Self {
        Self {
            task: from.task.clone(),
            state: from.state.name().to_owned(),
            message: from.message.clone(),
            host: from.host.clone(),
            agent: from.agent.clone(),
            version: from.version,
            timestamp: from.timestamp,
        }
    }
}

impl Failure {
    pub(super) fn restore(self, cause: Option<&str>) -> Result<TaskFailure, String> {
        Ok(TaskFailure {
            cause: EndCause::recorded(cause, &self.state, &self.message),
            state: task_state(&self.state)?,
            task: self.task,
            message: self.message,
            host: self.host,
            agent: self.agent,
            version: self.version,
            timestamp: self.timestamp,
        })
    }
}

/// The record of an instance. It is written in the earliest format that holds all of it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum InstanceRecord {
    V1(StoredInstance),
    /// With several tasks.
    V2(StoredInstance, Vec<StoredTask>),
    /// With its number, and the task whose namespaces it uses.
    V3(StoredInstance, Option<u32>, Option<TaskId>),
}

impl From<&Instance> for InstanceRecord {
    fn from(from: &Instance) -> Self {
        let standing = from.run.as_ref().map(|it| it.standing.clone());
        match (StoredTask::all_of(from), standing.filter(|it| *it != Standing::default())) {
            // A pod is no service.
            (Some(tasks), _) => Self::V2(from.into(), tasks),
            (None, Some(it)) => Self::V3(from.into(), it.number, it.guest_of),
            (None, None) => Self::V1(from.into()),
        }
    }
}

impl InstanceRecord {
    pub(super) fn restore(self, id: InstanceId) -> Result<Instance, String> {
        match self {
            Self::V1(stored) => stored.restore(id, Vec::new()),
            Self::V2(stored, tasks) => stored.restore(id, tasks),
            Self::V3(stored, number, guest_of) => {
                let mut instance = stored.restore(id, Vec::new())?;
                if let Some(run) = &mut instance.run {
                    run.standing = Standing { number, guest_of, ..Standing::default() };
                }
                Ok(instance)
            }
        }
    }
}

/// An instance that was launched at least once.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredInstance {
    app: AppId,
    version: Timestamp,
    decommissioned: bool,
    condition: String,
    since: Timestamp,
    incarnation: u64,
    run: Option<StoredRun>,
    healthy: Option<bool>,
}

/// A run with the id and state of its first task, which is all that an app needs.
#[derive(Debug, Serialize, Deserialize)]
struct StoredRun {
    id: TaskId,
    agent: AgentId,
    host: Arc<str>,
    attributes: Attributes,
    role: Role,
    state: Option<String>,
    staged_at: Timestamp,
    started_at: Option<Timestamp>,
    ports: Vec<u16>,
    addresses: Vec<IpAddr>,
}

impl From<&Instance> for StoredInstance {
    fn from(from: &Instance) -> Self {
        Self {
            app: from.app.clone(),
            version: from.version,
            decommissioned: from.goal == Goal::Decommissioned,
            condition: from.condition.name().to_owned(),
            since: from.since,
            incarnation: from.incarnation,
            run: from.run.as_ref().map(StoredRun::from),
            healthy: from.healthy,
        }
    }
}

impl StoredInstance {
    pub(super) fn restore(
        self,
        id: InstanceId,
        tasks: Vec<StoredTask>,
    ) -> Result<Instance, String> {
        let condition = Condition::from_name(&self.condition)?;
        Ok(Instance {
            id,
            app: self.app,
            version: self.version,
            goal: if self.decommissioned { Goal::Decommissioned } else { Goal::Running },
            condition,
            since: self.since,
            incarnation: self.incarnation,
            run: self.run.map(|it| it.restore(condition, self.since, tasks)).transpose()?,
            healthy: self.healthy,
            exits: Default::default(),
            checks: Default::default(),
            volumes: Vec::new(),
            data_since: None,
        })
    }
}

impl From<&Run> for StoredRun {
    fn from(from: &Run) -> Self {
        Self {
            id: from.lead().clone(),
            agent: from.agent.clone(),
            host: Arc::clone(&from.host),
            attributes: (*from.attributes).clone(),
            role: from.role.clone(),
            state: from.tasks[0].state.map(|state| state.name().to_owned()),
            staged_at: from.staged_at,
            started_at: from.started_at,
            ports: from.ports.clone(),
            addresses: from.addresses.clone(),
        }
    }
}

impl StoredRun {
    /// Without `tasks`, its only task has the condition of its instance.
    fn restore(
        self,
        condition: Condition,
        since: Timestamp,
        tasks: Vec<StoredTask>,
    ) -> Result<Run, String> {
        let mut tasks =
            tasks.into_iter().map(StoredTask::restore).collect::<Result<Vec<_>, _>>()?;
        if tasks.is_empty() {
            let state = self.state.as_deref().map(task_state).transpose()?;
            tasks = vec![Task::new(self.id, condition, state, since)];
        }
        Ok(Run {
            agent: self.agent,
            host: self.host,
            attributes: Arc::new(self.attributes),
            role: self.role,
            staged_at: self.staged_at,
            standing: Default::default(),
            started_at: self.started_at,
            ports: self.ports,
            addresses: self.addresses,
            tasks,
        })
    }
}

/// One of several tasks of a run.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredTask {
    id: TaskId,
    condition: String,
    state: Option<String>,
    since: Timestamp,
}

impl StoredTask {
    /// The tasks of an instance that has several.
    pub(super) fn all_of(instance: &Instance) -> Option<Vec<Self>> {
        let run = instance.run.as_ref().filter(|run| run.tasks.len() > 1)?;
        // A kill that has only been decided on must last too.
        let is_killed = instance.condition == Condition::Killing;
        let stored = |task: &Task| {
            let is_killed = is_killed && task.condition.life_stage().is_some();
            let condition = if is_killed { Condition::Killing } else { task.condition };
            Self {
                id: task.id.clone(),
                condition: condition.name().to_owned(),
                state: task.state.map(|state| state.name().to_owned()),
                since: task.since,
            }
        };
        Some(run.tasks.iter().map(stored).collect())
    }

    fn restore(self) -> Result<Task, String> {
        let state = self.state.as_deref().map(task_state).transpose()?;
        Ok(Task::new(self.id, Condition::from_name(&self.condition)?, state, self.since))
    }
}

fn task_state(name: &str) -> Result<TaskState, String> {
    TaskState::from_name(name).ok_or_else(|| format!("unknown task state `{name}`"))
}

impl Condition {
    fn from_name(name: &str) -> Result<Self, String> {
        [
            Self::Scheduled,
            Self::Provisioned,
            Self::Staging,
            Self::Starting,
            Self::Running,
            Self::Killing,
            Self::Unreachable,
            Self::UnreachableInactive,
            Self::Finished,
            Self::Killed,
            Self::Failed,
            Self::Error,
            Self::Gone,
            Self::Dropped,
            Self::Unknown,
        ]
        .into_iter()
        .find(|condition| condition.name() == name)
        .ok_or_else(|| format!("unknown condition `{name}`"))
    }
}
