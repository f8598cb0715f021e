//! Why a change has failed, for programs. People read its `reason`.

use serde::{Deserialize, Serialize};

/// Why a change has failed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// What has happened.
    pub kind: FailureKind,
    /// To which app or job.
    pub id: String,
    /// The agent of the instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// How long the new instances had to get ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seconds: Option<u64>,
    /// The number of the job's run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<u64>,
    /// Why the task has ended, such as `exited:3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task_cause: Option<String>,
}

/// What has made a change fail.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    /// A new instance has ended, or could not be started.
    InstanceEnded,
    /// A new instance has failed a health check.
    Unhealthy,
    /// The new instances were not ready in time.
    NotReady,
    /// A job that apps waited for has not succeeded. Those apps are as before.
    Job,
    /// A job that runs after the apps has not succeeded. Nothing has been taken back.
    JobAfterApps,
    /// A kind of a later version.
    #[default]
    #[serde(other)]
    Unknown,
}

impl Failure {
    /// A failure without details.
    pub fn new(kind: FailureKind, id: &str) -> Self {
        Self { kind, id: id.to_owned(), ..Self::default() }
    }

    /// Whether a job has caused it.
    pub fn is_by_job(&self) -> bool {
        matches!(self.kind, FailureKind::Job | FailureKind::JobAfterApps)
    }

    /// Compat: versions before 0.29.0 store and send only the reason.
    pub fn from_reason(reason: &str) -> Option<Self> {
        let about = |start: &str| reason.strip_prefix(start)?.split_once(' ');
        if let Some((id, rest)) = about("the job ") {
            let is_after = rest.starts_with("did not succeed after the apps,");
            let kind = if is_after { FailureKind::JobAfterApps } else { FailureKind::Job };
            return Some(Self::new(kind, id));
        }
        if let Some((id, _)) = about("the new instances of ") {
            return Some(Self::new(FailureKind::NotReady, id));
        }
        let (id, rest) = about("a new instance of ")?;
        let is_unhealthy = rest.starts_with("became unhealthy on ");
        Some(Self::new(
            if is_unhealthy { FailureKind::Unhealthy } else { FailureKind::InstanceEnded },
            id,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reasons_of_earlier_versions_are_understood() {
        for (reason, kind) in [
            ("the job /a did not succeed in run #1: after the apps,", FailureKind::Job),
            ("the job /a did not succeed after the apps, in run #1: x", FailureKind::JobAfterApps),
            ("the new instances of /a were not ready within 9 s", FailureKind::NotReady),
            ("a new instance of /a became unhealthy on h", FailureKind::Unhealthy),
            ("a new instance of /a failed on h: became unhealthy on h", FailureKind::InstanceEnded),
        ] {
            assert_eq!(Failure::from_reason(reason), Some(Failure::new(kind, "/a")), "{reason}");
        }
    }
}
