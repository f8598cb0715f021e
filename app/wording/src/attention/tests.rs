//! Every cause has its sentences in both languages.

use serde_json::{Value, json};
use wire::attention::{Severity, Witness};

use super::*;

const NOW: u64 = 1_000_000;

fn concern(cause: Value) -> Concern {
    let subject = Subject::App { id: "/a".to_owned(), running: 0, wanted: 1 };
    let task = Witness {
        id: String::new(),
        host: "10.0.0.1".to_owned(),
        attempt: 4,
        next_attempt_ms: Some(NOW + 40_000),
        output: None,
    };
    let cause = serde_json::from_value(cause).unwrap();
    Concern { task: Some(task), ..Concern::new(Severity::Critical, subject, cause) }
}

fn read(lang: Lang, concern: &Concern) -> String {
    format!("{} | {}", predicate(lang, &concern.cause, NOW), evidence(lang, concern, NOW))
}

#[test]
fn each_cause_is_one_sentence_with_its_evidence() {
    let too_little = json!({"kind": "too_little", "resource": "mem", "needed": 16384, "most": 11776, "host": "n6"});
    for (cause, expected) in [
        (
            json!({"kind": "out_of_memory", "limit": 32}),
            "runs out of memory at 32 MiB | Attempt 4; 0 of 1 running. Next attempt in 40 s.",
        ),
        (
            json!({"kind": "no_place", "instances": 1, "why": too_little}),
            "has no place for 1 instance | It needs 16 GiB of memory. The most that is free is 11.5 GiB, on n6.",
        ),
        (
            json!({"kind": "check_in_grace", "check": "GET :80/", "finding": "refused", "until_ms": NOW + 240_000}),
            "is starting, and has not passed its health check yet | GET :80/ on 10.0.0.1: refused. Failures count in 4 min.",
        ),
        (
            json!({"kind": "drain_stuck", "deadline_ms": NOW + 600_000, "apps": ["/n"], "why": {"kind": "on_every_host"}}),
            "cannot finish its drain | No other place for /n. Every available agent already runs one (hostname:UNIQUE). What is left is killed in 10 min.",
        ),
        (
            json!({"kind": "agent_lost", "tasks": 6, "apps": ["/a", "/b", "/c", "/d", "/e"]}),
            "does not answer | It had 6 tasks. Still short of instances: /a, /b, /c and 2 more.",
        ),
        (
            json!({"kind": "volume_lost", "host": "n4", "snapshot_ms": NOW - 600_000, "is_restoring": false}),
            "has its data on n4, which does not answer | The latest snapshot is 10 min old. Bring the agent back, or restore that snapshot elsewhere and lose what was written since.",
        ),
        (
            json!({"kind": "volume_lost", "host": "n4", "snapshot_ms": null, "is_restoring": false, "has_new_agent": true}),
            "has its data on an earlier installation of n4 | There is no snapshot. Put the agent's earlier folder `volumes` back and restart it, or wipe the volume to go on without this data.",
        ),
        (
            json!({"kind": "at_maximum", "needed": 12}),
            "is held at its maximum | Its load needs 12 instances.",
        ),
        (
            json!({"kind": "load_unknown", "balancer": "n1:9090"}),
            "lacks figures to scale by | The balancer n1:9090 does not report them.",
        ),
        (
            json!({"kind": "snapshot_overdue", "snapshot_ms": null}),
            "is overdue for a snapshot | There is no snapshot.",
        ),
        (
            json!({"kind": "rolled_back", "because": {"kind": "exit_status", "status": 1}}),
            "had its last change rolled back | The version before it runs. The new one: Exit status 1.",
        ),
    ] {
        let concern = concern(cause);
        assert_eq!(read(Lang::En, &concern), expected);
        let chinese =
            format!("{} {}", read(Lang::ZhCn, &concern), brief(Lang::ZhCn, &concern.cause));
        assert_eq!(crate::flaw("", expected, &chinese), None, "{chinese}");
        assert!(![" the ", " is ", " of "].iter().any(|it| chinese.contains(it)), "{chinese}");
    }
}

#[test]
fn a_certificate_expires_in_days_and_then_has_expired() {
    let at = |expires_ms| predicate(Lang::En, &Cause::CertificateExpiring { expires_ms }, NOW);
    assert_eq!([at(NOW + 12 * 86_400_000), at(NOW)], ["expires in 12 days", "has expired"]);
}
