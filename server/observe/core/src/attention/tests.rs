//! Causes that are read from messages, and the join of the two leaders' concerns.

use serde_json::{Value, json};
use wire::attention::Shortage;

use super::*;

#[test]
fn the_cause_is_read_from_the_messages_of_ekiden_and_of_mesos() {
    let launch = |text: &str| format!("Failed to launch container: {text}");
    let kind = |kind: &str| json!({"kind": kind});
    let memory = json!({"kind": "out_of_memory", "limit": 32.0});
    for (message, expected) in [
        ("Memory limit exceeded: Requested: 64MB Maximum Used: 64MB".to_owned(), memory.clone()),
        (
            "Container exited with status 137: it needed more memory than its limit".to_owned(),
            memory,
        ),
        (
            "Container exited with status 137".to_owned(),
            json!({"kind": "exit_status", "status": 137}),
        ),
        (
            "Command exited with status 2; starting another process failed".to_owned(),
            json!({"kind": "exit_status", "status": 2}),
        ),
        (
            "Command terminated with signal Bus error".to_owned(),
            json!({"kind": "signal", "signal": "Bus error"}),
        ),
        (
            launch("failed to pull image `a:1`: manifest for a:1 not found: manifest unknown"),
            json!({"kind": "image_not_found", "image": "a:1"}),
        ),
        (
            launch("failed to pull image `not found`: connection refused"),
            json!({"kind": "pull_failed", "image": "not found"}),
        ),
        (
            launch("Failed to fetch `http://h/a.tgz`: 404"),
            json!({"kind": "fetch_failed", "uri": "http://h/a.tgz"}),
        ),
        (
            launch(&format!(
                "failed to pull image `ekiden.invalid/a@sha256:{}`: cannot get 111111111111 from the cluster's store: no agent that can be reached holds it",
                "1".repeat(64)
            )),
            json!({"kind": "image_not_found", "image": "ekiden.invalid/a@sha256:111111111111…"}),
        ),
        (
            launch(
                "failed to pull image `ekiden.invalid/a`: cannot get 111111111111 from the cluster's store: from the agent at h:5051: timed out",
            ),
            json!({"kind": "pull_failed", "image": "ekiden.invalid/a"}),
        ),
        // For files, this cause shows the message, which has the reason.
        (
            launch("cannot get 111111111111 from the cluster's store: no other agent has it"),
            kind("launch_failed"),
        ),
        (launch("tar exited with status 2"), kind("launch_failed")),
        (String::new(), kind("failed")),
    ] {
        assert_eq!(json!(read("TASK_FAILED", &message)), expected, "{message}");
    }
    assert_eq!(read("TASK_ERROR", "no Docker here"), Some(Cause::LaunchFailed));
    for state in ["TASK_KILLED", "TASK_GONE_BY_OPERATOR", "TASK_UNREACHABLE"] {
        assert_eq!(read(state, "Container exited with status 137"), None);
    }
}

/// The cause of a task whose agent has named none.
fn read(state: &str, message: &str) -> Option<Cause> {
    failure::cause(&model::cause::EndCause::recorded(None, state, message)?, Some(32.0))
}

fn app(id: &str, running: u32, cause: Cause) -> Concern {
    Concern::new(Severity::Warning, Subject::App { id: id.to_owned(), running, wanted: 2 }, cause)
}

fn unplaced(id: &str, running: u32) -> Concern {
    app(id, running, Cause::NoPlace { instances: 1, why: Shortage::OnEveryHost })
}

fn agent(cause: Value) -> Concern {
    let subject = Subject::Agent { id: "S1".to_owned(), host: "node".to_owned(), name: None };
    Concern::new(Severity::Warning, subject, serde_json::from_value(cause).unwrap())
}

fn drain() -> Concern {
    agent(json!({"kind": "drain_stuck", "deadline_ms": 600, "apps": ["/bank/a", "/shop/web"]}))
}

fn causes(concerns: &[Concern]) -> Value {
    concerns.iter().map(|it| json!(it.cause)).collect()
}

#[test]
fn a_drain_is_stuck_only_if_an_app_cannot_leave_or_its_deadline_has_passed() {
    assert_eq!(join::joined(vec![drain()], 600), []);
    assert_eq!(causes(&join::joined(vec![drain()], 601))[0]["apps"], json!([]));
    let stuck = json!({"kind": "drain_stuck", "deadline_ms": 600, "apps": ["/shop/web"], "why": {"kind": "on_every_host"}});
    assert_eq!(causes(&join::joined(vec![unplaced("/shop/web", 2), drain()], 0)), json!([stuck]));
    assert_eq!(
        join::joined(vec![unplaced("/shop/web", 1), drain()], 0).len(),
        2,
        "it also lacks an instance"
    );
}

#[test]
fn a_drain_is_stuck_at_once_if_an_instance_has_its_data_there() {
    let why = json!({"kind": "with_data", "host": "a", "why": null});
    let cause = json!({"kind": "drain_stuck", "deadline_ms": 600, "apps": ["/db"], "why": why});
    assert_eq!(causes(&join::joined(vec![agent(cause.clone())], 0)), json!([cause]));
}

#[test]
fn a_lost_agent_is_critical_while_one_of_its_apps_is_short() {
    let lost = || agent(json!({"kind": "agent_lost", "tasks": 2, "apps": ["/a", "/b"]}));
    assert_eq!(join::joined(vec![lost()], 0)[0].severity, Severity::Warning);
    let all = join::joined(vec![unplaced("/b", 1), lost()], 0);
    assert_eq!((all[0].severity, &causes(&all)[0]["apps"]), (Severity::Critical, &json!(["/b"])));
}

#[test]
fn a_guarantee_is_named_only_while_it_leaves_an_app_too_little() {
    let cause = |it: Value| serde_json::from_value(it).unwrap();
    let why =
        json!({"kind": "too_little", "resource": "cpus", "needed": 2, "most": 1, "host": "n"});
    let waiting = app("/a", 1, cause(json!({"kind": "no_place", "instances": 1, "why": why})));
    for (resource, spare, is_named) in [("cpus", 1, true), ("cpus", 5, false), ("mem", 0, false)] {
        let kept = json!({"kind": "kept_free", "resource": resource, "amount": 9, "spare": spare, "apps": []});
        let role =
            Concern::new(Severity::Warning, Subject::Role { name: "db".into() }, cause(kept));
        let all = join::joined(vec![waiting.clone(), unplaced("/b", 1), role], 0);
        assert_eq!(
            all.iter().any(|it| json!(it.cause)["apps"] == json!(["/a"])),
            is_named,
            "{all:?}"
        );
    }
}

#[test]
fn a_named_volume_that_holds_a_draining_agent_is_one_row_that_offers_its_move() {
    let drain =
        agent(json!({"kind": "drain_stuck", "deadline_ms": 600, "apps": ["/db"], "why": null}));
    let why = json!({"kind": "with_data", "host": "node", "why": {"kind": "maintenance"}});
    let cause =
        serde_json::from_value(json!({"kind": "no_place", "instances": 1, "why": why})).unwrap();
    let all = join::joined(vec![drain, app("/db", 2, cause)], 0);
    assert_eq!(all.len(), 1, "{all:?}");
    assert_eq!(all[0].fixes[0], Fix::Move { host: "node".to_owned() });
}

#[test]
fn an_instance_that_moves_with_its_data_does_not_hold_a_draining_agent() {
    let is_held = |host: &str, severity| {
        let why = json!({"kind": "with_data", "host": "node", "why": null});
        let drain = json!({"kind": "drain_stuck", "deadline_ms": 600, "apps": ["/db"], "why": why});
        let moving = app("/db", 2, Cause::Moving { host: host.to_owned(), to: None });
        let all = join::joined(vec![agent(drain), Concern { severity, ..moving }], 0);
        all.iter().any(|it| matches!(it.cause, Cause::DrainStuck { .. }))
    };
    assert!(!is_held("node", Severity::Notice));
    assert!(is_held("node", Severity::Warning), "the move finds no room");
    assert!(is_held("other", Severity::Notice));
}
