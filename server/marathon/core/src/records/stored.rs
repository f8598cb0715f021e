//! The records of definitions, failures and instances. Task states and conditions are stored under their public names.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use model::cause::EndCause;
use model::standing::Standing;
use model::{AgentId, AppId, Attributes, InstanceId, Role, TaskId, TaskState, Timestamp};
use serde::{Deserialize, Serialize};

use crate::instance::{Condition, Goal, Instance, Run, Task};
use crate::run_spec::{RunSpec, VersionInfo, VersionedRunSpec};
use crate::snapshot::TaskFailure;

/// A stored app definition: its canonical JSON and its version timestamps.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Definition {
    json: Bytes,
    version: Timestamp,
    info: VersionInfo,
}

impl From<&VersionedRunSpec> for Definition {
    fn from(from: &VersionedRunSpec) -> Self {
        Self { json: from.spec.to_record().into(), version: from.version, info: from.info }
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
pub(super) struct Failure<'a> {
    task: TaskId,
    state: &'a str,
    cause: Option<EndCause>,
    message: String,
    host: String,
    agent: Option<AgentId>,
    version: Timestamp,
    timestamp: Timestamp,
}

impl From<&TaskFailure> for Failure<'_> {
    fn from(from: &TaskFailure) -> Self {
        Self {
            task: from.task.clone(),
            state: from.state.name(),
            cause: from.cause.clone(),
            message: from.message.clone(),
            host: from.host.clone(),
            agent: from.agent.clone(),
            version: from.version,
            timestamp: from.timestamp,
        }
    }
}

impl Failure<'_> {
    pub(super) fn restore(self) -> Result<TaskFailure, String> {
        Ok(TaskFailure {
            cause: self.cause,
            state: task_state(self.state)?,
            task: self.task,
            message: self.message,
            host: self.host,
            agent: self.agent,
            version: self.version,
            timestamp: self.timestamp,
        })
    }
}

/// An instance that was launched at least once.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredInstance<'a> {
    app: AppId,
    version: Timestamp,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    decommissioned: bool,
    condition: &'a str,
    since: Timestamp,
    incarnation: u64,
    run: Option<StoredRun<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    healthy: Option<bool>,
}

/// A run with the id and state of its first task, which is all that an app needs.
#[derive(Debug, Serialize, Deserialize)]
struct StoredRun<'a> {
    id: TaskId,
    agent: AgentId,
    host: &'a str,
    attributes: Attributes,
    role: Role,
    state: Option<&'a str>,
    staged_at: Timestamp,
    started_at: Option<Timestamp>,
    ports: Vec<u16>,
    addresses: Vec<IpAddr>,
    /// Only if there are several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    tasks: Vec<StoredTask<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    number: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guest_of: Option<TaskId>,
}

impl<'a> From<&'a Instance> for StoredInstance<'a> {
    fn from(from: &'a Instance) -> Self {
        Self {
            app: from.app.clone(),
            version: from.version,
            decommissioned: from.goal == Goal::Decommissioned,
            condition: from.condition.name(),
            since: from.since,
            incarnation: from.incarnation,
            run: from.run.as_ref().map(|run| StoredRun::of(run, from.condition)),
            healthy: from.healthy,
        }
    }
}

impl StoredInstance<'_> {
    pub(super) fn restore(self, id: InstanceId) -> Result<Instance, String> {
        let condition = condition_named(self.condition)?;
        Ok(Instance {
            id,
            app: self.app,
            version: self.version,
            goal: if self.decommissioned { Goal::Decommissioned } else { Goal::Running },
            condition,
            since: self.since,
            incarnation: self.incarnation,
            run: self.run.map(|it| it.restore(condition, self.since)).transpose()?,
            healthy: self.healthy,
            exits: Default::default(),
            checks: Default::default(),
            volumes: Vec::new(),
            data_since: None,
        })
    }
}

impl<'a> StoredRun<'a> {
    /// `condition` is that of its instance.
    fn of(from: &'a Run, condition: Condition) -> Self {
        let several = if from.tasks.len() > 1 { &from.tasks[..] } else { &[] };
        Self {
            id: from.lead().clone(),
            agent: from.agent.clone(),
            host: &from.host,
            attributes: (*from.attributes).clone(),
            role: from.role.clone(),
            state: from.tasks[0].state.map(|state| state.name()),
            staged_at: from.staged_at,
            started_at: from.started_at,
            ports: from.ports.clone(),
            addresses: from.addresses.clone(),
            tasks: several.iter().map(|task| StoredTask::of(task, condition)).collect(),
            number: from.standing.number,
            guest_of: from.standing.guest_of.clone(),
        }
    }

    /// A single task has the condition of its instance.
    fn restore(self, condition: Condition, since: Timestamp) -> Result<Run, String> {
        let mut tasks =
            self.tasks.into_iter().map(StoredTask::restore).collect::<Result<Vec<_>, _>>()?;
        if tasks.is_empty() {
            let state = self.state.map(task_state).transpose()?;
            tasks = vec![Task::new(self.id, condition, state, since)];
        }
        Ok(Run {
            agent: self.agent,
            host: self.host.into(),
            attributes: Arc::new(self.attributes),
            role: self.role,
            staged_at: self.staged_at,
            standing: Standing {
                number: self.number,
                guest_of: self.guest_of,
                ..Standing::default()
            },
            started_at: self.started_at,
            ports: self.ports,
            addresses: self.addresses,
            tasks,
        })
    }
}

/// One of several tasks of a run.
#[derive(Debug, Serialize, Deserialize)]
struct StoredTask<'a> {
    id: TaskId,
    condition: &'a str,
    state: Option<&'a str>,
    since: Timestamp,
}

impl StoredTask<'_> {
    fn of(task: &Task, of_instance: Condition) -> Self {
        // A kill that has only been decided on must last too.
        let is_killed = of_instance == Condition::Killing && task.condition.life_stage().is_some();
        let condition = if is_killed { Condition::Killing } else { task.condition };
        Self {
            id: task.id.clone(),
            condition: condition.name(),
            state: task.state.map(|state| state.name()),
            since: task.since,
        }
    }

    fn restore(self) -> Result<Task, String> {
        let state = self.state.map(task_state).transpose()?;
        Ok(Task::new(self.id, condition_named(self.condition)?, state, self.since))
    }
}

fn task_state(name: &str) -> Result<TaskState, String> {
    TaskState::from_name(name).ok_or_else(|| format!("unknown task state `{name}`"))
}

fn condition_named(name: &str) -> Result<Condition, String> {
    [
        Condition::Scheduled,
        Condition::Provisioned,
        Condition::Staging,
        Condition::Starting,
        Condition::Running,
        Condition::Killing,
        Condition::Unreachable,
        Condition::UnreachableInactive,
        Condition::Finished,
        Condition::Killed,
        Condition::Failed,
        Condition::Error,
        Condition::Gone,
        Condition::Dropped,
        Condition::Unknown,
    ]
    .into_iter()
    .find(|condition| condition.name() == name)
    .ok_or_else(|| format!("unknown condition `{name}`"))
}
