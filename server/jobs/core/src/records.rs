//! What is stored: the framework's id, and for each job its definition, its ledger and its runs.

use std::sync::Arc;

use model::cause::EndCause;
use model::stored;
use model::{FrameworkId, RecordWrite, Timestamp};
use run_spec::{InvalidDefinition, spell_out_relative_paths};
use serde::{Deserialize, Serialize};
use wire::jobs as json;

use crate::definition::Rules;
use crate::job::Ledger;
use crate::{Defaults, Definition, Job, JobId, Run, Snapshot};

/// All records are below this path.
pub const PREFIX: &str = "/jobs";

/// In postcard. A new version of a record is a new variant at the end.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Framework(FrameworkId),
    FormerDefinition(Stored),
    Ledger(JobId, Ledger),
    Run(JobId, Arc<Run>),
    Definition(Stored),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Stored {
    job: JobId,
    json: String,
    defaults: Defaults,
    version: Timestamp,
}

impl Record {
    pub(crate) fn of(definition: &Definition) -> Self {
        let (job, json) = (definition.id().clone(), serde_json::json!(definition.json).to_string());
        let stored = Stored {
            job,
            json,
            defaults: definition.defaults.clone(),
            version: definition.task.version,
        };
        match definition.rules {
            Rules::Current => Self::Definition(stored),
            Rules::Former | Rules::Outdated => Self::FormerDefinition(stored),
        }
    }

    /// A run is followed by the cause of each attempt that has ended. Earlier versions stop before those, and read the messages.
    pub(crate) fn put(&self) -> RecordWrite {
        let attempts = if let Self::Run(_, run) = self { &run.attempts[..] } else { &[] };
        let ends = attempts.iter().filter_map(|it| it.end.as_ref());
        let causes = Vec::from_iter(ends.map(|it| it.cause.as_ref().map(EndCause::to_string)));
        let value = match causes.is_empty() {
            true => postcard::to_vec(self),
            false => postcard::to_vec(&(self, causes)),
        };
        RecordWrite::put(self.path(), value.expect("every list in a record has a length"))
    }

    pub(crate) fn delete(&self) -> RecordWrite {
        RecordWrite::delete(self.path())
    }

    fn path(&self) -> String {
        match self {
            Self::Framework(_) => format!("{PREFIX}/framework"),
            Self::Definition(it) | Self::FormerDefinition(it) => {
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
        let (record, rest) = stored::decode_first(value)?;
        match record {
            Record::Framework(id) => self.framework = Some(id),
            Record::FormerDefinition(it) => self.load_definition(it, Definition::parse_former)?,
            Record::Definition(it) => self.load_definition(it, Definition::parse)?,
            Record::Ledger(job, ledger) => {
                Arc::make_mut(self.jobs.get_mut(&job).ok_or(orphan)?).ledger = ledger
            }
            Record::Run(job, mut run) => {
                let causes: Vec<Option<&str>> = stored::decode(rest).unwrap_or_default();
                let ends =
                    Arc::make_mut(&mut run).attempts.iter_mut().filter_map(|it| it.end.as_mut());
                for (at, end) in ends.enumerate() {
                    let named = causes.get(at).copied().flatten();
                    end.cause = EndCause::recorded(named, &end.state, &end.message);
                }
                Arc::make_mut(self.jobs.get_mut(&job).ok_or(orphan)?).runs.insert(run.number, run);
            }
        }
        Ok(())
    }

    fn load_definition(
        &mut self,
        stored: Stored,
        parse: fn(json::Definition, Defaults, Timestamp) -> Result<Definition, InvalidDefinition>,
    ) -> Result<(), Box<dyn std::error::Error>> {
        let Stored { job, json, defaults, version } = stored;
        let mut definition = parse(serde_json::from_str(&json)?, defaults.clone(), version);
        if definition.is_err() {
            let mut former: serde_json::Value = serde_json::from_str(&json)?;
            if former.get_mut("task").is_some_and(spell_out_relative_paths) {
                definition = parse(serde_json::from_value(former)?, defaults, version);
            }
        }
        self.jobs.insert(job, Arc::new(Job::new(Arc::new(definition?))));
        Ok(())
    }
}
