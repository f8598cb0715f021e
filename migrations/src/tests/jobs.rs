//! The records of jobs.

use std::sync::Arc;

use jobs_core::Job;
use model::Timestamp;
use model::cause::EndCause;
use serde_json::{Value, json};

use super::marathon::loaded;
use super::*;

/// 1 January 2027.
const STORED_AT: i64 = 1_798_761_600_000;
/// The variant of a definition from before 0.26.0, and that of a later one.
const FORMER: u32 = 1;
const LATER: u32 = 4;

fn of_json(variant: u32, json: &Value) -> Vec<u8> {
    bytes((variant, "/g/report", json.to_string(), "*", Some("default"), STORED_AT))
}

pub(super) fn definition(variant: u32, schedule: &Value) -> Vec<u8> {
    let task = json!({"cmd": "true"});
    let job = json!({"id": "/g/report", "task": task, "overlap": "allow", "schedules": [schedule]});
    of_json(variant, &job)
}

fn run(number: u64) -> Vec<u8> {
    let end = Some((9_i64, "TASK_FAILED", "Container exited with status 3"));
    let addresses = vec![(0_u32, [10_u8, 0, 0, 2])];
    let attempt =
        (1_u64, "t", "F", "S0", "h", 7_i64, true, addresses, false, true, Some(8_i64), end);
    let (trigger, phase) = ((1_u32, Some("dana"), Some("-v")), (6_u32, 1_u32, 9_i64));
    let run =
        (number, "r", "i", trigger, 5_i64, phase, Some(6_i64), vec![attempt], 2_u64, Some(60_u32));
    bytes((3_u32, "/g/report", run))
}

pub(super) fn earlier() -> Records {
    let (successes, failures) = ((3_u64, Some(4_i64)), (2_u64, Some(9_i64)));
    let ledger = (2_u64, vec![STORED_AT], vec!["/parent"], successes, failures, 1_u64);
    records(
        "/jobs",
        [
            ("framework", first("F")),
            ("definitions/g_report", definition(LATER, &json!({"cron": "0 0 * * jan"}))),
            ("ledgers/g_report", bytes((2_u32, "/g/report", ledger))),
            ("runs/g_report.1", run(1)),
            ("runs/g_report.2", [run(2), bytes(vec![Some("out_of_memory")])].concat()),
        ],
    )
}

fn job(records: Records) -> Arc<Job> {
    loaded(records).jobs.jobs.values().next().unwrap().clone()
}

#[test]
fn a_job_loads_with_its_ledger_and_the_causes_of_its_attempts() {
    assert_eq!(loaded(earlier()).jobs.framework, Some("F".into()));
    let job = job(earlier());
    assert_eq!(job.last_success(), Some(Timestamp::from_millis(4)));
    assert_shows(&job, &["failures_in_a_row: 1", r#"network: Some("default")"#]);
    let causes = job.runs.values().map(|it| it.attempts[0].end.clone().unwrap().cause);
    assert_eq!(Vec::from_iter(causes), [Some(EndCause::Exited(3)), Some(EndCause::OutOfMemory)]);
    assert_shows(
        &job.runs[&1],
        &[
            r#"User { name: Some("dana"), arguments: Some("-v") }"#,
            "Ended(Failed",
            "started_at: Some",
            "is_attached: true, addresses: [10.0.0.2], has_arrived: false, has_started: true, unreachable_since: Some",
            "launches: 2, deadline_seconds: Some(60)",
        ],
    );
}

#[test]
fn a_refused_schedule_is_respelled_in_its_job_and_in_the_history_of_its_project() {
    assert_eq!(job(earlier()).definition.json.schedules[0].cron.as_deref(), Some("0 0 * * 1"));
    assert_shows(&loaded(marathon::later()).changes, &["0 0 * 1 *"]);
}

#[test]
fn a_stored_schedule_whose_meaning_has_changed_is_marked() {
    for (schedule, has_changed, next) in [
        (json!({"id": "s", "overlap": "allow", "cron": "0 9 1-7 * 1"}), true, "01-04"),
        (json!({"cron": "0 3 */1 * 3"}), true, "01-06"),
        (json!({"at": "2026-03-01T02:00:00+08:00", "every": "P1M"}), true, "01-31"),
        (json!({"at": "2026-03-01T02:00:00+08:00", "every": "P1D"}), false, "01-01"),
        (json!({"cron": "0 9 1-7 * 1"}), false, "01-01"),
        (json!({"cron": "30 2 * * *", "timezone": "Europe/Berlin"}), false, "01-01"),
        (json!({"cron": "@daily"}), false, "01-02"),
    ] {
        let [former, later] = [FORMER, LATER].map(|variant| {
            job(records("/jobs", [("definitions/g_report", definition(variant, &schedule))]))
        });
        assert_eq!(former.definition.is_rescheduled(), has_changed, "{schedule}");
        assert!(!later.definition.is_rescheduled(), "{schedule}");
        let due = former.definition.schedules[0].next_after(Timestamp::from_millis(STORED_AT));
        assert_eq!(&due.unwrap().to_string()[5..10], next, "{schedule}");
    }
}

#[test]
fn a_path_of_a_job_that_looks_like_a_copy_still_loads() {
    let volumes = json!([{"containerPath": "/data", "hostPath": "copy:x", "mode": "RW"}]);
    let task = json!({"container": {"docker": {"image": "x"}, "volumes": volumes}});
    let record = of_json(LATER, &json!({"id": "/g/report", "task": task}));
    let job = job(records("/jobs", [("definitions/g_report", record)]));
    assert_shows(job.definition.spec(), &[r#"Host("./copy:x")"#]);
}
