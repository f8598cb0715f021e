//! Causes that are read from messages, the join of the two leaders' concerns, and who sees what.

use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use web::auth::policy::samples::{denied, deployer, user};
use web::auth::{Login, Role};
use wire::attention::{Leader, Severity, Shortage, Witness};
use wire::members::{self, Member, Status};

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
        assert_eq!(
            json!(failure::cause("TASK_FAILED", &message, Some(32.0))),
            expected,
            "{message}"
        );
    }
    assert_eq!(failure::cause("TASK_ERROR", "no Docker here", None), Some(Cause::LaunchFailed));
    for state in ["TASK_KILLED", "TASK_GONE_BY_OPERATOR", "TASK_UNREACHABLE"] {
        assert_eq!(failure::cause(state, "Container exited with status 137", None), None);
    }
}

fn app(id: &str, running: u32, cause: Cause) -> Concern {
    Concern::new(Severity::Warning, Subject::App { id: id.to_owned(), running, wanted: 2 }, cause)
}

fn unplaced(id: &str, running: u32) -> Concern {
    app(id, running, Cause::NoPlace { instances: 1, why: Shortage::OnEveryHost })
}

fn agent(cause: Value) -> Concern {
    let subject = Subject::Agent { id: "S1".to_owned(), host: "node".to_owned() };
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
fn a_master_that_is_down_is_critical_if_no_other_may_fail() {
    let cluster = |size: u64| -> Vec<Member> {
        let status =
            Status { lag: 0, version: String::new(), disk_full: false, lacks_session: false };
        let member = |id| Member {
            id,
            address: format!("m{id}:2888"),
            role: members::Role::Follower,
            leads_mesos: false,
            leads_marathon: false,
            status: (id > 1).then(|| status.clone()),
        };
        (1..=size).map(member).collect()
    };
    for (size, severity) in [(3, Severity::Critical), (5, Severity::Warning)] {
        let [down] = masters::of_members(&cluster(size)).try_into().unwrap();
        assert_eq!(
            (down.severity, down.subject),
            (severity, Subject::Master { id: 1, host: "m1".to_owned() })
        );
    }
}

#[test]
fn a_certificate_needs_attention_in_its_last_quarter_but_not_for_more_than_two_weeks() {
    const DAY: i64 = 86_400_000;
    for (lifetime, left, expected) in [
        (90, 15, None),
        (90, 14, Some(Severity::Warning)),
        (6, 2, None),
        (6, 1, Some(Severity::Warning)),
        (90, 0, Some(Severity::Critical)),
    ] {
        let certificate = edge::Validity {
            name: "shop".to_owned(),
            from_ms: 0,
            until_ms: lifetime * DAY,
            error: None,
        };
        let now = Timestamp::from_millis((lifetime - left) * DAY);
        assert_eq!(
            edge::expiring(&certificate, now, "").map(|it| it.severity),
            expected,
            "{lifetime} {left}"
        );
    }
}

async fn answer(
    caller: &Caller,
    own: Vec<Concern>,
    peer: Option<&Peer>,
    reader: Reader,
) -> Attention {
    let now = Timestamp::from_millis(0);
    let request = Request { about: About::Cluster, reader, caller, sees_apps: true, now };
    request.answer(std::future::ready(own), peer).await
}

#[tokio::test]
async fn each_role_sees_its_own_part() {
    let task = Witness {
        id: "bank_a.instance-f1a121be-2e6d-11ed-9b0c-0242c0a80a03._app.1".to_owned(),
        host: String::new(),
        attempt: 1,
        next_attempt_ms: None,
        output: Some("sesame".to_owned()),
    };
    let balancer = Subject::Balancer { name: "lb:9090".to_owned() };
    let all = vec![
        Concern { task: Some(task), ..unplaced("/bank/a", 1) },
        unplaced("/shop/web", 1),
        drain(),
        agent(json!({"kind": "disk_nearly_full", "used_percent": 95})),
        Concern::new(Severity::Warning, balancer, Cause::BalancerSilent),
    ];
    let words = ["/shop/web", "drain_stuck", "/bank/a", "disk_nearly_full", "lb:9090", "sesame"];
    for (caller, expected) in [
        (user(Role::Operator), [true; 6]),
        (user(Role::Viewer), [true, true, true, true, false, true]),
        (deployer(), [true, true, false, false, false, false]),
        (denied(Action::AccessSandbox, None), [true, true, true, true, true, false]),
    ] {
        let text = json!(answer(&caller, all.clone(), None, Reader::Script).await).to_string();
        assert_eq!(words.map(|word| text.contains(word)), expected, "{caller:?}");
    }
}

#[tokio::test]
async fn many_readers_cause_one_request_to_the_other_leader() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let asked = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&asked);
    let own = move || {
        counter.fetch_add(1, Ordering::Relaxed);
        async { Json([unplaced("/a", 0)]) }
    };
    let router = Router::new().route(OWN_PATH, get(own));
    let _server = host::tasks::owned(async { axum::serve(listener, router).await });
    let peer = Peer::new(Leader::Marathon, Arc::new(move || Some(address.clone())), Login::None);
    let caller = Caller::default();
    let readers = (0..50).map(|_| answer(&caller, Vec::new(), Some(&peer), Reader::Script));
    let answers = futures_util::future::join_all(readers).await;
    assert!(answers.iter().all(|it| it.total == 1 && it.unanswered.is_none()));
    assert_eq!(asked.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_first_page_waits_for_a_busy_leader() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let slowly = async || {
        tokio::time::sleep(3 * peer::PAGE_PATIENCE).await;
        Json([unplaced("/a", 0)])
    };
    let router = Router::new().route(OWN_PATH, get(slowly));
    let _server = host::tasks::owned(async { axum::serve(listener, router).await });
    let peer = Peer::new(Leader::Marathon, Arc::new(move || Some(address.clone())), Login::None);
    let found = answer(&Caller::default(), Vec::new(), Some(&peer), Reader::Page).await;
    assert_eq!((found.total, found.unanswered), (1, None));
}

#[tokio::test]
async fn a_refusal_is_no_answer_unless_it_comes_from_a_foreign_master() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let router = Router::new().fallback(async || axum::http::StatusCode::FORBIDDEN);
    let _server = host::tasks::owned(async { axum::serve(listener, router).await });
    for (leader, expected) in [(Leader::Marathon, Some(Leader::Marathon)), (Leader::Mesos, None)] {
        let address = address.clone();
        let peer = Peer::new(leader, Arc::new(move || Some(address.clone())), Login::None);
        let found = answer(&Caller::default(), Vec::new(), Some(&peer), Reader::Script).await;
        assert_eq!(found.unanswered, expected);
    }
}

#[tokio::test]
async fn a_leader_that_does_not_answer_is_named_but_one_that_never_ran_is_not() {
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = silent.local_addr().unwrap().to_string();
    for (address, reader, expected) in
        [(Some(address), Reader::Page, Some(Leader::Marathon)), (None, Reader::Script, None)]
    {
        let peer = Peer::new(Leader::Marathon, Arc::new(move || address.clone()), Login::None);
        let found = answer(&Caller::default(), vec![unplaced("/a", 0)], Some(&peer), reader).await;
        assert_eq!((found.total, found.unanswered), (1, expected));
    }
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
