//! Jobs and their runs. Times that end in `Ms` are milliseconds since 1970.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// `GET` returns a [`List`]. Followed by an id, it is one [`Job`], and takes a [`Definition`].
pub const PATH: &str = "/ekiden/v1/jobs";
/// Followed by the id of a job: `POST` starts a [`Run`], and `DELETE` stops runs.
pub const RUNS_PATH: &str = "/ekiden/v1/runs";
/// The value of `retries` that sets no limit.
pub const UNLIMITED: i64 = -1;
/// The `obstacle` of a run whose agent does not answer.
pub const UNREACHABLE: &str = "AgentUnreachable";

/// What runs, and when.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Definition {
    /// Like that of an app, without dots.
    pub id: String,
    /// For people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// Its tasks have them too.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// When runs are due.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<Schedule>,
    /// It runs whenever all these jobs have succeeded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// The apps, groups and jobs that come before it in a deployment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dependencies: Vec<String>,
    /// Suspends `schedules` and `after`. If it is absent, the job stays as it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,
    /// What becomes of a run while another is active.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overlap: Option<Overlap>,
    /// How many attempts may follow the first, or [`UNLIMITED`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<i64>,
    /// The pause before the first of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_delay_seconds: Option<u32>,
    /// The pause doubles until it is this long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_retry_delay_seconds: Option<u32>,
    /// How long a run may take, with all its attempts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_seconds: Option<u32>,
    /// Whether the jobs after it run even if it fails.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub soft_error: Option<bool>,
    /// Whether it gets free resources before other jobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub high_priority: Option<bool>,
    /// The app or job of which it is a one-off container. It then runs once, for a client, and is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub one_off: Option<String>,
    /// The members of an app that say what runs, and where.
    pub task: Map<String, Value>,
}

impl Definition {
    /// The same, without the values of its variables and files. See [`crate::hidden::masked`] for `other`.
    #[must_use]
    pub fn masked(&self, other: &Self) -> Self {
        Self { task: crate::hidden::masked(&self.task, &other.task), ..self.clone() }
    }
}

/// When runs are due: by `cron`, once `at` a time, or `every` so often.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Schedule {
    /// Its name in Metronome's API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Minute, hour, day, month, weekday, and perhaps the year.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cron: Option<String>,
    /// The only time, or with `every` the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// A period, such as `90m` or `P1D`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every: Option<String>,
    /// How many runs `every` makes in all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub times: Option<u32>,
    /// By default that of `at`, or else UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timezone: Option<String>,
    /// How late a run may start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starting_deadline_seconds: Option<u32>,
    /// Takes the place of the job's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overlap: Option<Overlap>,
    /// True by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
}

/// What becomes of a run while another of its job is active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Overlap {
    /// It does not start.
    #[default]
    Skip,
    /// It starts after the other.
    Queue,
    /// The other is stopped first.
    Replace,
    /// Both run.
    Allow,
}

/// All jobs, by id.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct List {
    /// Each with its latest runs.
    pub jobs: Vec<Job>,
}

/// How a job is doing.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Job {
    /// Its id.
    pub id: String,
    /// When its definition last changed.
    pub version: String,
    /// The beginning of its command, or else its image.
    pub command: String,
    /// Those of its definition that are enabled.
    pub schedules: Vec<Schedule>,
    /// As in its definition, with absolute ids.
    pub after: Vec<String>,
    /// As in its definition.
    pub paused: bool,
    /// Whether an upgrade has changed the meaning of a schedule since the job was last stored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rescheduled: bool,
    /// Whether it is a one-off container, and so no member of its group's project.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub one_off: bool,
    /// When the next run is due.
    pub next_run_ms: Option<u64>,
    /// How many runs have not ended.
    pub active: usize,
    /// How many have ever succeeded.
    pub successes: u64,
    /// How many have ever failed, timed out or been missed.
    pub failures: u64,
    /// Newest first.
    pub runs: Vec<Run>,
    /// Not in a list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub definition: Option<Definition>,
}

impl Job {
    /// The newest run that was not skipped.
    pub fn last_run(&self) -> Option<&Run> {
        self.runs.iter().find(|it| it.state != State::Skipped).or(self.runs.first())
    }
}

/// One run of a job.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Run {
    /// Counts the runs of its job, from 1.
    pub number: u64,
    /// Its due time in UTC. A tag follows, unless it comes from a schedule.
    pub id: String,
    /// Why it exists.
    pub trigger: Trigger,
    /// The user, the job or the deployment that has asked for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// How far it has got.
    pub state: State,
    /// When it was due, or asked for.
    pub due_ms: u64,
    /// When its first attempt was launched.
    pub started_ms: Option<u64>,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// What holds it up: a reason of `/v2/queue`, such as `InsufficientCpus`, or [`UNREACHABLE`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// Why it waits, or has not succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The status of its last attempt, if it has failed with one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exit_status: Option<i32>,
    /// The latest, oldest first. Not in a list.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub attempts: Vec<Attempt>,
}

impl Run {
    /// How long it took, or has taken until `now_ms`.
    pub fn took_ms(&self, now_ms: u64) -> Option<u64> {
        Some(self.ended_ms.unwrap_or(now_ms).saturating_sub(self.started_ms?))
    }
}

/// Why a run exists.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Trigger {
    /// It was due.
    #[default]
    Schedule,
    /// Somebody has asked for it.
    User,
    /// The jobs before it have succeeded.
    Job,
    /// A deployment waits for it.
    Deployment,
}

/// How far a run has got.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum State {
    /// It waits for an earlier run.
    Queued,
    /// It waits for an agent with room.
    #[default]
    Waiting,
    /// Its task has been launched.
    Starting,
    /// Its task runs.
    Running,
    /// It waits for its next attempt.
    Retrying,
    /// Its task is being killed.
    Stopping,
    /// Its task has ended with status 0.
    Succeeded,
    /// Its last attempt has failed.
    Failed,
    /// It has exceeded its deadline.
    TimedOut,
    /// It could not start within its starting deadline.
    Missed,
    /// Another run was in its way.
    Skipped,
    /// Somebody has stopped it, or a later run has replaced it.
    Stopped,
}

impl State {
    /// Whether it needs attention.
    pub fn is_failure(self) -> bool {
        matches!(self, Self::Failed | Self::TimedOut | Self::Missed)
    }
}

/// One task of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Attempt {
    /// From 1.
    pub number: u64,
    /// The task's id.
    pub task: String,
    /// The id of its agent, until it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// The host name of its agent.
    pub host: String,
    /// When it was launched.
    pub launched_ms: u64,
    /// When it ended.
    pub ended_ms: Option<u64>,
    /// What Mesos said about its end.
    pub message: Option<String>,
}
