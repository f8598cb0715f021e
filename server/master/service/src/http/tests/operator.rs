//! The operator API: every call in JSON and in protobuf, and the event stream.
//!
//! `EKIDEN_BLESS=1` rewrites the golden files.

use std::path::Path;

use proto::mesos::v1::master as api;

use super::*;

fn post(media: &str) -> request::Builder {
    Request::builder()
        .method(Method::POST)
        .uri("/api/v1")
        .header(header::CONTENT_TYPE, media)
        .header(header::ACCEPT, media)
}

async fn send_call(cluster: &TestService, media: &str, call: &Value) -> Response {
    let encoded = if media == JSON {
        call.to_string().into_bytes()
    } else {
        serde_json::from_value::<api::Call>(call.clone()).unwrap().encode_to_vec()
    };
    cluster.send(post(media), encoded).await
}

pub(super) async fn subscribe(cluster: &TestService, media: &str) -> Events {
    let response = send_call(cluster, media, &json!({"type": "SUBSCRIBE"})).await;
    assert_eq!(response.headers()[header::CONTENT_TYPE], media);
    Events { body: response.into_body(), decoder: Decoder::new(1 << 20), is_json: media == JSON }
}

/// Runs a task that uses all of an agent's resources, so that the master makes no further offers. Returns the open
/// connections.
pub(super) async fn run_task(cluster: &TestService) -> (Agent, Events) {
    let mut agent = cluster.agent().await;
    let (stream, mut events) = cluster.subscribe(JSON).await;
    let offer = loop {
        if let Some(mut offers) = events.next().await.offers {
            break offers.offers.remove(0);
        }
    };
    let task = json!({"name": "web", "task_id": {"value": "t"}, "agent_id": offer.agent_id,
        "resources": offer.resources, "command": {"value": "sleep 60"}});
    let accept = json!({"type": "ACCEPT", "framework_id": offer.framework_id, "accept": {
        "offer_ids": [offer.id], "operations": [{"type": "LAUNCH", "launch": {"task_infos": [task]}}]}});
    assert_eq!(cluster.post(Some(&stream), &accept).await.0, 202);
    let status = pb::TaskStatus {
        task_id: pb::TaskId { value: "t".to_owned() },
        state: TaskState::Running.number(),
        uuid: Some(Bytes::from_static(&[0x40; 16])),
        ..pb::TaskStatus::default()
    };
    let update =
        link::UpdateStatus { framework_id: offer.framework_id, latest_state: status.state, status };
    agent.send(agent_frame::Body::UpdateStatus(update)).await;
    cluster.until(|state| state.tasks().any(|task| task.state == TaskState::Running)).await;
    (agent, events)
}

/// Returns a call of this type, with arguments if it needs any.
pub(super) fn sample(name: &str) -> Value {
    let arguments = match name {
        "GET_METRICS" => json!({}),
        "SET_LOGGING_LEVEL" => json!({"level": 0, "duration": {"nanoseconds": 1}}),
        "LIST_FILES" => json!({"path": "/nothing"}),
        "READ_FILE" => json!({"path": "/nothing", "offset": 0}),
        "TEARDOWN" => json!({"framework_id": {"value": "m-0000"}}),
        "UPDATE_WEIGHTS" => json!({"weight_infos": [{"role": "web", "weight": 2.5}]}),
        "DEACTIVATE_AGENT" | "REACTIVATE_AGENT" | "MARK_AGENT_GONE" => {
            json!({"agent_id": {"value": "m-S0"}})
        }
        "DRAIN_AGENT" => {
            json!({"agent_id": {"value": "m-S0"}, "max_grace_period": {"seconds": 30, "nanos": 5}})
        }
        "UPDATE_MAINTENANCE_SCHEDULE" => json!({"schedule": {"windows": [window("node1")]}}),
        "START_MAINTENANCE" | "STOP_MAINTENANCE" => json!({"machines": machines("node1")}),
        _ => return json!({"type": name}),
    };
    json!({"type": name, (name.to_lowercase()): arguments})
}

pub(super) fn machines(host: &str) -> Value {
    json!([{"hostname": host, "ip": "127.0.0.21"}])
}

pub(super) fn window(host: &str) -> Value {
    json!({"machine_ids": machines(host), "unavailability": {
        "start": {"nanoseconds": 4_000_000_000_000_000_001_i64}, "duration": {"nanoseconds": 60}}})
}

/// Removes values that vary between runs: timestamps and metrics. Only two of the metrics are kept.
fn redact(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(redact),
        Value::Object(fields) => {
            for (key, field) in fields {
                match key.as_str() {
                    "nanoseconds" | "timestamp" | "start_time" | "elected_time"
                    | "registered_time" | "reregistered_time"
                        if field.is_number() =>
                    {
                        *field = json!(0)
                    }
                    // Keep these times: the test's calls set them, so they do not vary.
                    "unavailability" | "max_grace_period" => {}
                    "metrics" => field.as_array_mut().unwrap().retain(|metric| {
                        metric["name"] == "master/elected"
                            || metric["name"] == "master/tasks_running"
                    }),
                    _ => redact(field),
                }
            }
        }
        _ => {}
    }
}

/// Compares `actual` with a golden file. Each test runs once with JSON and once with protobuf. Only the JSON run may
/// update the file, which ensures that the protobuf run is checked against the JSON result.
pub(super) fn assert_golden(name: &str, media: &str, mut actual: Vec<Value>) {
    actual.iter_mut().for_each(redact);
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/http/tests/golden");
    if media == JSON && std::env::var_os("EKIDEN_BLESS").is_some() {
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(name), serde_json::to_string_pretty(&actual).unwrap() + "\n")
            .unwrap();
    }
    let golden = std::fs::read(folder.join(name)).expect("write the file with EKIDEN_BLESS=1");
    let golden: Vec<Value> = serde_json::from_slice(&golden).unwrap();
    assert_eq!(actual.len(), golden.len(), "{media}");
    for (actual, golden) in actual.iter().zip(&golden) {
        assert_eq!(actual, golden, "{media}");
    }
}

/// Sends the sample call of type `name`, and returns the call together with the response.
async fn exchange(cluster: &TestService, media: &str, name: &str) -> Value {
    let call = sample(name);
    let response = send_call(cluster, media, &call).await;
    let status = response.status().as_u16();
    let is_message =
        response.headers().get(header::CONTENT_TYPE).is_some_and(|value| value == media);
    let bytes = body(response).await;
    let answer: Value = match (is_message, media) {
        (true, JSON) => serde_json::from_slice(&bytes).unwrap(),
        (true, _) => json!(api::Response::decode(bytes).unwrap()),
        (false, _) => json!(String::from_utf8_lossy(&bytes)),
    };
    json!({"call": call, "status": status, "answer": answer})
}

#[tokio::test]
async fn operator_actions_match_the_golden_file_in_both_encodings() {
    for media in [JSON, PROTOBUF] {
        let mut conversation = Vec::new();
        for names in [
            "UPDATE_WEIGHTS GET_WEIGHTS GET_ROLES",
            "DEACTIVATE_AGENT GET_AGENTS REACTIVATE_AGENT DRAIN_AGENT GET_AGENTS MARK_AGENT_GONE GET_AGENTS",
            "UPDATE_MAINTENANCE_SCHEDULE GET_MAINTENANCE_SCHEDULE GET_MAINTENANCE_STATUS START_MAINTENANCE \
             GET_MAINTENANCE_STATUS STOP_MAINTENANCE GET_MAINTENANCE_SCHEDULE",
        ] {
            let cluster = cluster().await;
            let _connections = run_task(&cluster).await;
            for name in names.split(' ') {
                let step = exchange(&cluster, media, name).await;
                assert_eq!(step["status"], 200, "{step}");
                conversation.push(step);
            }
        }
        assert_golden("operator-switches.json", media, conversation);
    }
}

#[tokio::test]
async fn every_call_matches_the_golden_file_in_both_encodings() {
    for media in [JSON, PROTOBUF] {
        let mut conversation = Vec::new();
        let types = (0..100).filter_map(|number: i32| api::call::Type::try_from(number).ok());
        for name in types.map(|r#type| r#type.as_str_name()).filter(|name| *name != "SUBSCRIBE") {
            let cluster = cluster().await;
            let _connections = run_task(&cluster).await;
            conversation.push(exchange(&cluster, media, name).await);
        }
        assert_golden("operator-calls.json", media, conversation);
    }
}

#[tokio::test]
async fn the_log_is_read_in_both_encodings() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = elect(follower_with_log(folder.path()), InstantJournal).await;
    let call = json!({"type": "READ_FILE", "read_file": {"path": "/master/log", "offset": 1}});
    let json = body(send_call(&cluster, JSON, &call).await).await;
    let answer =
        api::Response::decode(body(send_call(&cluster, PROTOBUF, &call).await).await).unwrap();
    assert_eq!(answer, serde_json::from_slice(&json).unwrap());
    assert_eq!(json!(answer)["read_file"], json!({"size": 8, "data": "bGVjdGVkCg=="}));
}

#[tokio::test]
async fn the_event_stream_matches_the_golden_file_in_both_encodings() {
    for media in [JSON, PROTOBUF] {
        let cluster = cluster().await;
        let mut events = subscribe(&cluster, media).await;
        let _connections = run_task(&cluster).await;
        assert_eq!(send_call(&cluster, media, &sample("TEARDOWN")).await.status(), StatusCode::OK);
        assert_eq!(
            send_call(&cluster, media, &sample("MARK_AGENT_GONE")).await.status(),
            StatusCode::OK
        );
        let mut actual = Vec::new();
        for expected in [
            "SUBSCRIBED",
            "HEARTBEAT",
            "AGENT_ADDED",
            "FRAMEWORK_ADDED",
            "TASK_ADDED",
            "TASK_UPDATED",
            "TASK_UPDATED",
            "FRAMEWORK_REMOVED",
            "AGENT_REMOVED",
        ] {
            let event: api::Event = events.record().await;
            assert_eq!(event.r#type().as_str_name(), expected);
            actual.push(json!(event));
        }
        assert_golden("operator-events.json", media, actual);
        cluster.shared.leading().unwrap().ended.cancel();
        assert!(events.ends().await, "the stream ends with the leadership");
    }
}

#[tokio::test]
async fn a_subscriber_that_disconnects_is_removed() {
    let cluster = cluster().await;
    let events = subscribe(&cluster, JSON).await;
    cluster.until(|state| state.subscribers == 1).await;
    drop(events);
    cluster.until(|state| state.subscribers == 0).await;
}

#[tokio::test]
async fn get_state_includes_the_top_level_lists_even_if_they_are_empty() {
    let cluster = cluster().await;
    let answer = body(send_call(&cluster, JSON, &sample("GET_STATE")).await).await;
    let expected = json!({
        "get_tasks": {"tasks": [], "unreachable_tasks": [], "completed_tasks": []},
        "get_executors": {"executors": []},
        "get_frameworks": {"frameworks": [], "completed_frameworks": []},
        "get_agents": {"agents": [], "recovered_agents": []},
    });
    assert_eq!(serde_json::from_slice::<Value>(&answer).unwrap()["get_state"], expected);
}

#[tokio::test]
async fn bad_calls_are_refused_with_the_reason() {
    let cluster = cluster().await;
    let negative = r#"{"type": "SET_LOGGING_LEVEL",
        "set_logging_level": {"level": 1, "duration": {"nanoseconds": -1}}}"#;
    let teardown = sample("TEARDOWN").to_string();
    let drain = r#"{"type": "DRAIN_AGENT",
        "drain_agent": {"agent_id": {"value": "S"}, "max_grace_period": "10mins"}}"#;
    let grace = r#"'drain_agent.max_grace_period': invalid type: string "10mins", expected an object such as {"seconds": 600}"#;
    let level = r#"{"set_logging_level": {"level": 1, "duration": "1mins"}}"#;
    let gone = r#"{"mark_agent_gone": {"agent_id": "S"}}"#;
    let weight = r#"{"update_weights": {"weight_infos": [{"weight": "heavy"}]}}"#;
    for (media, call, status, reason) in [
        ("text/html", "{}", 415, "Expecting 'Content-Type' of"),
        (JSON, "{", 400, "Failed to parse body into JSON"),
        (PROTOBUF, "{", 400, "Failed to parse body into Call protobuf"),
        (JSON, r#"{"type": 1}"#, 400, "Failed to convert JSON into Call protobuf"),
        (JSON, r#"{"type": "GET_TEA"}"#, 400, "master::Call: Expecting 'type' to be present"),
        (PROTOBUF, "\x08\x7f", 400, "Expecting 'type' to be present"),
        (JSON, r#"{"type": "GET_METRICS"}"#, 400, "Expecting 'get_metrics' to be present"),
        (JSON, drain, 400, grace),
        (JSON, level, 400, r#"such as {"nanoseconds": "#),
        (JSON, gone, 400, r#"such as {"value": "#),
        (JSON, weight, 400, "'update_weights.weight_infos[0].weight': invalid value"),
        (JSON, negative, 400, "must not be negative"),
        (JSON, teardown.as_str(), 400, "No framework found with specified ID"),
    ] {
        let answer = status_and_text(cluster.send(post(media), call.to_owned()).await).await;
        assert!(answer.0 == status && answer.1.contains(reason), "{call}: {answer:?}");
    }
    assert_eq!(cluster.get("/api/v1").await.headers()[header::ALLOW], "POST");
    let html = TestService::call(None).uri("/api/v1").header(header::ACCEPT, "text/html");
    assert_eq!(status_and_text(cluster.send(html, teardown).await).await.0, 406);
}

#[tokio::test]
async fn a_follower_redirects_calls_to_the_leader() {
    let follower = follower();
    assert_eq!(status_and_text(follower.send(post(JSON), "{}").await).await.0, 503);
    let mut info = follower.shared.config.info(&MasterId::from("other"));
    (info.pid, info.hostname) = (Some("master@10.0.0.12:5050".into()), Some("master2".into()));
    follower.leader.send_replace(Some(serde_json::to_vec(&info).unwrap().into()));
    let response = follower.send(post(JSON).uri("/api/v1/operator"), "{}").await;
    assert_eq!(response.status(), StatusCode::TEMPORARY_REDIRECT);
    assert_eq!(response.headers()[header::LOCATION], "//master2:5050/api/v1/operator");
}
