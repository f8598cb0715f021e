//! What requests and readers cost must be in proportion to their size.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, BodyDataStream};
use axum::http::Request;
use fixtures::cost::{Meter, assert_proportional};
use futures_util::StreamExt as _;
use model::TaskState;
use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use web::streams::Budget;
use wire::marathon::Event;

use super::roles::{deployer, with_role};
use super::{TestMarathon, accepted, get};
use crate::http::Backend as _;
use crate::{Events, MarathonConfig};

fixtures::count_allocations!();

/// A leader whose readers may fall behind by all events of a test.
fn leader() -> (Arc<TestMarathon>, Router) {
    let mut config = MarathonConfig::new("10.0.0.1", 8080);
    config.event_stream_capacity = 1 << 14;
    TestMarathon::configured(config, true, CancellationToken::new())
}

async fn open(api: &Router, query: &str) -> BodyDataStream {
    let request = Request::get(format!("/v2/events?{query}")).header("accept", "text/event-stream");
    let response = api.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    response.into_body().into_data_stream()
}

/// Reads all events so far, without keeping them.
async fn read_all(cluster: &TestMarathon, readers: &mut [BodyDataStream]) {
    // Even a deployer gets this event.
    cluster.publish(Event::AppTerminated(wire::marathon::AppTerminated {
        app_id: "/g/last".to_owned(),
        timestamp: "the end".to_owned(),
    }));
    for reader in readers {
        while !reader.next().await.unwrap().unwrap().ends_with(b"the end\"}\r\n\r\n") {}
    }
}

/// Starts and stops tasks until no deployment is left.
fn finish(cluster: &TestMarathon) {
    while !cluster.snapshot().unwrap().deployments.is_empty() {
        cluster.killed().iter().for_each(|task| cluster.report(task, "S1", TaskState::Killed));
        cluster.run_on("S1");
    }
}

fn app(number: usize, instances: u32, dependencies: &[String]) -> Value {
    json!({"id": format!("a{number}"), "cmd": "true", "cpus": 0.01, "mem": 1, "portDefinitions": [],
        "instances": instances, "dependencies": dependencies})
}

/// Takes the group `/g` from its creation to its deletion.
async fn life_of(group: Value, meter: &mut Meter) {
    let (cluster, api) = leader();
    let limited = with_role(&api, deployer("/g"));
    let mut readers =
        [open(&api, "").await, open(&api, "plan-format=light").await, open(&limited, "").await];
    meter.start();
    accepted(&api, "PUT", "/v2/groups/g?dryRun=true", Some(group.clone())).await;
    meter.allocated("the preview");
    let created = accepted(&api, "PUT", "/v2/groups/g", Some(group)).await;
    meter.allocated("the request");
    let change = format!("/ekiden/v1/changes/{}", created["version"].as_str().unwrap());
    for path in ["/v2/groups", "/v2/apps", "/v2/deployments", "/v2/queue", change.as_str()] {
        assert_eq!(get(&api, path).await.status, 200);
        assert_eq!(get(&limited, path).await.status, 200);
    }
    meter.allocated("rendering");
    cluster.recover();
    meter.allocated("recovery");
    finish(&cluster);
    meter.allocated("the deployment");
    read_all(&cluster, &mut readers).await;
    meter.allocated("its events");
    accepted(&api, "PUT", "/v2/groups/g", Some(json!({"scaleBy": 2}))).await;
    finish(&cluster);
    meter.allocated("scaling");
    accepted(&api, "DELETE", "/v2/groups/g", None).await;
    finish(&cluster);
    read_all(&cluster, &mut readers).await;
    meter.allocated("deletion");
}

/// Checks a shape of group with and without instances.
fn check(size: usize, group: impl Fn(usize, u32) -> Value) {
    for instances in [0, 1] {
        assert_proportional(size, async |size, meter| life_of(group(size, instances), meter).await);
    }
}

#[test]
fn a_wide_plan() {
    check(
        20,
        |size, instances| json!({"apps": (0..size).map(|number| app(number, instances, &[])).collect::<Value>()}),
    );
}

#[test]
fn a_chained_plan() {
    check(30, |size, instances| {
        let link = |number| app(number, instances, &[format!("a{}", number + 1)]);
        json!({"apps": (0..size).map(link).collect::<Value>()})
    });
}

#[test]
fn a_deep_plan() {
    check(3, |depth, instances| {
        (0..depth).fold(json!({"id": "g"}), |inner, level| {
            let apps: Value =
                (0..3).map(|number| app(number, instances, &["g".to_owned()])).collect();
            let id = if level + 1 == depth { "." } else { "g" };
            json!({"id": id, "apps": apps, "groups": [inner]})
        })
    });
}

#[test]
fn many_apps_in_a_group_with_many_dependencies() {
    assert_proportional(100, async |size, meter| {
        let (_cluster, api) = leader();
        let others: Value = (0..size).map(|number| format!("/o{number}")).collect();
        let apps: Value = (0..size).map(|number| app(number, 0, &[])).collect();
        let group = json!({"dependencies": others, "apps": apps});
        meter.start();
        accepted(&api, "PUT", "/v2/groups/g?dryRun=true", Some(group)).await;
        meter.allocated("planning");
    });
}

#[test]
fn long_labels_and_long_lists() {
    assert_proportional(100, async |size, meter| {
        let names = || (0..size).map(|number| format!("N{number}"));
        let mut labels: Map<_, _> = names().map(|name| (name, json!("x"))).collect();
        let mut app = app(0, 1, &names().map(|name| name.to_lowercase()).collect::<Vec<_>>());
        app["env"] = labels.clone().into();
        labels.insert("long".to_owned(), "x".repeat(200 * size).into());
        app["labels"] = labels.into();
        app["fetch"] = names().map(|name| json!({"uri": format!("/{name}")})).collect();
        app["constraints"] = names().map(|name| json!(["hostname", "UNLIKE", name])).collect();
        app["portDefinitions"] = (0..size / 10).map(|_| json!({"port": 0})).collect();
        life_of(json!({"apps": [app]}), meter).await;
    });
}

async fn post_label(api: &Router, number: usize, bytes: usize) {
    let mut app = app(number, 0, &[]);
    app["labels"] = json!({"long": "x".repeat(bytes)});
    accepted(api, "POST", "/v2/apps", Some(app)).await;
}

#[test]
fn many_readers_share_a_large_event() {
    assert_proportional(10, async |size, meter| {
        let (cluster, api) = leader();
        let mut readers = Vec::new();
        for _ in 0..size {
            readers.push(open(&api, "").await);
        }
        read_all(&cluster, &mut readers).await;
        meter.start();
        post_label(&api, 0, 5_000 * size).await;
        read_all(&cluster, &mut readers).await;
        meter.allocated("the events");
    });
}

#[tokio::test]
async fn a_stalled_reader_is_cut_off_by_the_budget_and_one_that_reads_is_not() {
    let budget = Budget::new(1 << 20);
    let events = Events::within(budget.clone(), 1_024);
    let (mut stalled, mut reading) = (events.subscribe(), events.subscribe());
    for _ in 0..20 {
        events.publish(Event::SchedulerDisconnected { timestamp: "x".repeat(100_000) });
        assert!(reading.next().await.is_some());
    }
    assert_eq!(stalled.next().await, None);
    assert_eq!(budget.used(), 0);
}
