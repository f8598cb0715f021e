//! The concerns of masters and certificates, the requests to the other leader, and who sees what.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::routing::get;
use axum::{Json, Router};
use serde_json::{Value, json};
use web::auth::policy::samples::{denied, deployer, user};
use web::auth::{Login, Role};
use wire::attention::{Leader, Severity, Shortage, Witness};
use wire::members::{self, Member, Status};

use super::*;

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
            hosts: Vec::new(),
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
