//! The records of jobs.

mod schedules;

use std::net::IpAddr;

use jobs_core::Defaults;
use model::Timestamp;
use model::cause::EndCause;
use model::stored::{self, to_record};
use serde_json::Value;
use wire::jobs as json;

use crate::definitions::spell_out_relative_paths;
use crate::earlier::{Outcome, Time};

earlier! {
    enum Record {
        Framework { id: String },
        /// Stored before 0.26.0.
        FormerDefinition(Definition),
        Ledger(String, Ledger),
        Run(String, Run),
        Definition(Definition),
    }
    struct Definition {
        job: String, json: String, defaults: Context, version: Time,
        #[serde(skip_deserializing)] is_rescheduled: bool,
    }
    struct Context { role: String, network: Option<String> }
    struct Ledger {
        last_number: u64, cursors: Vec<Time>, ready: Vec<String>, successes: Tally, failures: Tally,
        failures_in_a_row: u64,
    }
    struct Tally { count: u64, last_at: Option<Time> }
    struct Run {
        number: u64, id: String, instance: String, trigger: Trigger, due_at: Time, phase: Phase,
        started_at: Option<Time>, attempts: Vec<Attempt>, launches: u64, deadline_seconds: Option<u32>,
    }
    enum Trigger {
        Schedule { starting_deadline_seconds: u32 },
        User { name: Option<String>, arguments: Option<String> },
        Job(String),
        Deployment(String),
    }
    enum Phase { InDoubt, Queued, Waiting, Launched, Resting(Period), Stopping(Ending), Ended(Ending, Time) }
    struct Period { since: Time, seconds: u32 }
    enum Ending { Succeeded, Failed, TimedOut, Missed, Skipped, Stopped }
    struct Attempt {
        number: u64, task: String, framework: String, agent: String, host: String, launched_at: Time,
        is_attached: bool, addresses: Vec<IpAddr>, has_arrived: bool, has_started: bool,
        unreachable_since: Option<Time>, end: Option<End>,
    }
    struct End { at: Time, state: String, message: String, #[serde(skip_deserializing)] cause: Option<EndCause> }
}

pub(crate) fn convert(value: &[u8]) -> Outcome<Vec<u8>> {
    let (record, rest) = stored::decode_first(value)?;
    Ok(to_record(&match record {
        Record::FormerDefinition(it) => Record::Definition(definition(it, true)?),
        Record::Definition(it) => Record::Definition(definition(it, false)?),
        Record::Run(job, mut run) => {
            // From 0.29.0 on, the cause of each attempt that had ended followed the run.
            let causes: Vec<Option<&str>> = stored::decode(rest).unwrap_or_default();
            for (at, end) in run.attempts.iter_mut().filter_map(|it| it.end.as_mut()).enumerate() {
                let named = causes.get(at).copied().flatten();
                end.cause = EndCause::recorded(named, &end.state, &end.message);
            }
            Record::Run(job, run)
        }
        same @ (Record::Framework { .. } | Record::Ledger(..)) => same,
    }))
}

fn definition(mut record: Definition, is_former: bool) -> Outcome<Definition> {
    let mut job: json::Definition = serde_json::from_str(&record.json)?;
    let version = Timestamp::from_millis(record.version);
    job.schedules.iter_mut().for_each(crate::cron::respell);
    record.is_rescheduled = is_former && schedules::correct(&mut job, version);

    let Context { role, network } = &record.defaults;
    let defaults = Defaults { role: role.clone().into(), network: network.clone() };
    if jobs_core::Definition::parse(job.clone(), defaults, version).is_err() {
        let mut task = Value::Object(job.task);
        spell_out_relative_paths(&mut task);
        job.task = serde_json::from_value(task)?;
    }
    Ok(Definition { json: serde_json::to_string(&job)?, ..record })
}
