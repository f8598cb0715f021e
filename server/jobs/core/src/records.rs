//! What is stored: the framework's id, and for each job its definition, its ledger and its runs.

use std::sync::Arc;

use model::stored::from_record;
use model::{FrameworkId, RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};

use crate::job::Ledger;
use crate::{Defaults, Definition, Job, JobId, Run, Snapshot};

/// All records are below this path.
pub const PREFIX: &str = "/jobs";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Framework { id: FrameworkId },
    Definition(Stored),
    Ledger(JobId, Ledger),
    Run(JobId, Arc<Run>),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Stored {
    job: JobId,
    json: String,
    defaults: Defaults,
    version: Timestamp,
    is_rescheduled: bool,
}

impl Record {
    pub(crate) fn of(definition: &Definition) -> Self {
        Self::Definition(Stored {
            job: definition.id().clone(),
            json: serde_json::json!(definition.json).to_string(),
            defaults: definition.defaults.clone(),
            version: definition.task.version,
            is_rescheduled: definition.is_rescheduled,
        })
    }

    pub(crate) fn put(&self) -> RecordWrite {
        RecordWrite::of(&self.path(), self)
    }

    pub(crate) fn delete(&self) -> RecordWrite {
        RecordWrite::delete(self.path())
    }

    fn path(&self) -> String {
        match self {
            Self::Framework { .. } => format!("{PREFIX}/framework"),
            Self::Definition(it) => {
                format!("{PREFIX}/definitions/{}", it.job.safe_path())
            }
            Self::Ledger(job, _) => format!("{PREFIX}/ledgers/{}", job.safe_path()),
            Self::Run(job, run) => format!("{PREFIX}/runs/{}.{}", job.safe_path(), run.number),
        }
    }
}

impl Snapshot {
    /// Adds a stored record. They must come in the order of their paths.
    ///
    /// # Errors
    /// If it cannot be read, or its job has no definition.
    pub fn load(&mut self, value: &[u8]) -> Result<(), Box<dyn std::error::Error>> {
        if value.is_empty() {
            return Ok(()); // A folder.
        }
        let orphan = "its job has no definition";
        match from_record(value)? {
            Record::Framework { id } => self.framework = Some(id),
            Record::Definition(Stored { job, json, defaults, version, is_rescheduled }) => {
                let parsed = Definition::parse(serde_json::from_str(&json)?, defaults, version)?;
                let definition = Arc::new(Definition { is_rescheduled, ..parsed });
                self.jobs.insert(job, Arc::new(Job::new(definition)));
            }
            Record::Ledger(job, ledger) => {
                Arc::make_mut(self.jobs.get_mut(&job).ok_or(orphan)?).ledger = ledger
            }
            Record::Run(job, run) => {
                Arc::make_mut(self.jobs.get_mut(&job).ok_or(orphan)?).runs.insert(run.number, run);
            }
        }
        Ok(())
    }
}
