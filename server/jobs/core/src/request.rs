//! What clients can ask for, and why it may be refused.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{PathId, Timestamp};
use wire::jobs::Overlap;

use crate::{Definition, Job, JobId, Snapshot};

pub(crate) const MAX_JOBS: usize = 10_000;
/// How many runs of one job can be active.
pub(crate) const MAX_ACTIVE: usize = 1_000;
const MAX_ARGUMENT_BYTES: usize = 16 << 10;

/// A client's request.
#[derive(Debug, Clone)]
pub enum Request {
    /// Creates a job, or replaces its definition. Tasks that run are left alone.
    Put {
        definition: Arc<Definition>,
        expected: Expected,
    },
    Remove {
        job: JobId,
        stops_runs: bool,
    },
    Run {
        job: JobId,
        user: Option<String>,
        arguments: Option<String>,
    },
    /// Stops the run with this number, or all.
    Stop {
        job: JobId,
        run: Option<u64>,
    },
    /// Records a success without running anything.
    MarkSucceeded {
        job: JobId,
        user: Option<String>,
    },
}

/// What the client believes to be stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    Absent,
    Version(Timestamp),
}

/// Why nothing has changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("there is no job '{0}'; `ekiden job list` shows those that you may see")]
    Unknown(JobId),
    #[error("job '{0}' has no run `{1}`; `ekiden job list {0}` shows those that are kept")]
    RunUnknown(JobId, String),
    #[error("'{0}' is a job already; choose another id")]
    Exists(JobId),
    #[error("'{0}' is an app or a pod already; choose another id")]
    IsApp(JobId),
    #[error("another request has changed job '{0}'; read it again")]
    Outdated(JobId),
    #[error("run #{1} of job '{0}' has not ended; wait for it, or stop it")]
    Active(JobId, u64),
    #[error("'{1}' waits for job '{0}'; take it out of the `after` or `dependencies` there first")]
    Needed(JobId, PathId),
    #[error("job '{0}' has {MAX_ACTIVE} active runs, which is the limit; wait for one, or stop it")]
    TooManyRuns(JobId),
    #[error(
        "'{0}' would be a one-off container, which runs once and cannot change; use `ekiden run`"
    )]
    OneOff(JobId),
    #[error("there are {MAX_JOBS} jobs, which is the limit; remove one first")]
    TooManyJobs,
    #[error(
        "this cluster has been restored, and runs no job; if the old cluster is gone, run `ekiden offsite confirm`"
    )]
    Held,
    #[error("job '{0}' is to run after '{1}', which is no job; create that first")]
    ParentUnknown(JobId, JobId),
    #[error("job '{0}' would run after itself; check its `after`, and that of '{1}'")]
    Cycle(JobId, JobId),
    #[error("`{text}` would never be due; give a time that exists and has not passed")]
    NeverDue { path: String, text: String },
    #[error("the arguments must have at most {MAX_ARGUMENT_BYTES} bytes, got {0}")]
    LongArguments(usize),
}

impl Refusal {
    /// The member of a definition that it is about, if that is only one.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most are about no member")]
    pub fn path(&self) -> Option<String> {
        match self {
            Self::ParentUnknown(..) | Self::Cycle(..) => Some("/after".to_owned()),
            Self::NeverDue { path, .. } => Some(path.clone()),
            _ => None,
        }
    }

    /// The HTTP status.
    pub fn status(&self) -> u16 {
        match self {
            Self::Unknown(_) | Self::RunUnknown(..) => 404,
            Self::Exists(_)
            | Self::IsApp(_)
            | Self::Outdated(_)
            | Self::Active(..)
            | Self::Needed(..)
            | Self::Held
            | Self::OneOff(_)
            | Self::TooManyRuns(_) => 409,
            Self::TooManyJobs
            | Self::ParentUnknown(..)
            | Self::Cycle(..)
            | Self::NeverDue { .. }
            | Self::LongArguments(_) => 422,
        }
    }
}

impl Request {
    /// The job that it concerns.
    pub fn job(&self) -> &JobId {
        match self {
            Self::Put { definition, .. } => definition.id(),
            Self::Remove { job, .. }
            | Self::Run { job, .. }
            | Self::Stop { job, .. }
            | Self::MarkSucceeded { job, .. } => job,
        }
    }
}

impl Snapshot {
    /// Checks a request without carrying it out.
    ///
    /// # Errors
    /// If it would be refused at `now`.
    pub fn check(&self, request: &Request, now: Timestamp) -> Result<(), Refusal> {
        let (id, job) = (request.job(), self.find(request.job()));
        self.check_one_off(request)?;
        match request {
            Request::Put { definition, expected } => {
                match (expected, &job) {
                    (Expected::Absent, Err(_)) if self.jobs.len() >= MAX_JOBS => {
                        return Err(Refusal::TooManyJobs);
                    }
                    (Expected::Absent, Err(_)) => {}
                    (Expected::Version(version), Ok(job)) if job.version() == *version => {}
                    _ => return Err(Refusal::Outdated(id.clone())),
                }
                check_schedules(definition, job.ok(), now)?;
                self.check_parents(definition)
            }
            Request::Remove { stops_runs, .. } => {
                if let Some(child) = self.jobs.values().find(|it| it.definition.after.contains(id))
                {
                    return Err(Refusal::Needed(id.clone(), child.id().clone()));
                }
                if *stops_runs { job.map(drop) } else { check_idle(job?) }
            }
            Request::Run { arguments: Some(text), .. } if text.len() > MAX_ARGUMENT_BYTES => {
                Err(Refusal::LongArguments(text.len()))
            }
            Request::Run { .. } => match job? {
                _ if self.is_held => Err(Refusal::Held),
                job if job.definition.json.overlap.unwrap_or_default() == Overlap::Skip => {
                    check_idle(job)
                }
                job if job.active().count() >= MAX_ACTIVE => Err(Refusal::TooManyRuns(id.clone())),
                _ => Ok(()),
            },
            Request::Stop { .. } | Request::MarkSucceeded { .. } => job.map(drop),
        }
    }

    pub(crate) fn check_parents(&self, definition: &Definition) -> Result<(), Refusal> {
        let id = definition.id();
        let (mut open, mut seen) = (vec![definition], BTreeSet::new());
        while let Some(child) = open.pop() {
            if child.after.contains(id) {
                return Err(Refusal::Cycle(id.clone(), child.id().clone()));
            }
            for parent in child.after.iter().filter(|it| seen.insert(*it)) {
                let unknown = || Refusal::ParentUnknown(id.clone(), parent.clone());
                open.push(&self.jobs.get(parent).ok_or_else(unknown)?.definition);
            }
        }
        Ok(())
    }
}

fn check_idle(job: &Job) -> Result<(), Refusal> {
    job.active().next().map_or(Ok(()), |run| Err(Refusal::Active(job.id().clone(), run.number)))
}

/// Compat: `times` may be used up, since that is how Chronos' users write a job that runs only on demand.
pub(crate) fn check_schedules(
    new: &Definition,
    old: Option<&Arc<Job>>,
    now: Timestamp,
) -> Result<(), Refusal> {
    let kept = old.map_or(&[][..], |it| &it.definition.schedules);
    for (at, it) in new.schedules.iter().enumerate() {
        let is_new = !kept.iter().any(|old| old.has_times_of(it));
        if is_new && it.json.times.is_none() && it.next_after(it.beginning(now)).is_none() {
            let (member, text) =
                if it.json.cron.is_some() { ("cron", &it.json.cron) } else { ("at", &it.json.at) };
            return Err(Refusal::NeverDue {
                path: format!("/schedules({at})/{member}"),
                text: text.clone().unwrap_or_default(),
            });
        }
    }
    Ok(())
}
