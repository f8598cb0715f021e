//! Tests the operator API in JSON and protobuf, and related endpoints. `EKIDEN_BLESS=1` rewrites the golden file.

use std::io::Write as _;
use std::path::Path;

use axum::body::Body;
use axum::http::Request;
use axum::response::Response;
use fixtures::metrics::assert_serves_packaged_metrics;
use http_body_util::BodyExt as _;
use prost::Message as _;
use proto::mesos::v1::TaskState;
use proto::mesos::v1::agent::{self, Call, ProcessIo, call};
use proto::recordio;
use serde_json::{Value, json};
use tempfile::TempDir;
use tower::ServiceExt as _;
use web::operator::transport::Media;

use super::master::{Connection, Master, docker_task};
use super::{Engine, Running, config};

const SANDBOX: &str = "/frameworks/F-0000/executors/web/runs/latest";

impl Running {
    async fn post(&self, media: Media, call: &Value) -> Response {
        let text = call.to_string();
        let body = match media {
            Media::Json => text.into_bytes(),
            Media::Protobuf => serde_json::from_str::<Call>(&text).unwrap().encode_to_vec(),
        };
        let request = Request::post("/api/v1").header("content-type", media.content_type());
        let request = if call["type"] == "ATTACH_CONTAINER_OUTPUT" {
            request
                .header("accept", "application/recordio")
                .header("message-accept", media.content_type())
        } else {
            request.header("accept", media.content_type())
        };
        self.router.clone().oneshot(request.body(Body::from(body)).unwrap()).await.unwrap()
    }

    /// Makes a call and returns the decoded response. If the response contains no API message, returns its HTTP status
    /// and body instead.
    pub(super) async fn call(&self, media: Media, call: &Value) -> Value {
        let response = self.post(media, call).await;
        if response.headers().contains_key("message-content-type") {
            return json!(records(media, response).await);
        }
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        if status != 200 || body.is_empty() {
            return json!({"status": status, "text": String::from_utf8_lossy(&body)});
        }
        json!(media.decode::<agent::Response>(&body).unwrap())
    }
}

async fn records(media: Media, response: Response) -> Vec<ProcessIo> {
    let mut decoder = recordio::Decoder::new(1 << 20);
    decoder.feed(&response.into_body().collect().await.unwrap().to_bytes());
    let frames = std::iter::from_fn(|| decoder.next_frame().unwrap());
    frames.map(|frame| media.decode(&frame).unwrap()).collect()
}

/// Starts a task, and returns the call arguments that identify its container.
async fn launch(connection: &mut Connection, task: &str) -> Value {
    connection.run(docker_task(task, "image", "true", 31_000)).await;
    let status = connection.update_to(TaskState::TaskRunning).await;
    json!({"container_id": status.container_status.unwrap().container_id})
}

/// Masks the values that vary between runs, machines and builds.
fn mask(value: &mut Value) {
    const VARYING: [&str; 10] = [
        "build_date",
        "build_time",
        "build_user",
        "container_id",
        "gid",
        "mode",
        "mtime",
        "timestamp",
        "uid",
        "uuid",
    ];
    match value {
        Value::Array(items) => items.iter_mut().for_each(mask),
        Value::Object(members) => {
            members.retain(|key, _| key != "git_sha");
            let metric = members.get("name").and_then(Value::as_str).unwrap_or_default();
            let varies = metric.starts_with("system/") || metric.ends_with("_secs");
            for (key, member) in members {
                if VARYING.contains(&key.as_str()) || (varies && key == "value") {
                    *member = json!("varies");
                }
                mask(member);
            }
        }
        _ => {}
    }
}

/// One call of every type, followed by some that are invalid.
fn all_calls(ended: &Value) -> Vec<Value> {
    let call = |kind: &str, arguments: Value| {
        let mut call = json!({"type": kind});
        if !arguments.is_null() {
            call[kind.to_lowercase()] = arguments;
        }
        call
    };
    let file = format!("{SANDBOX}/data/bytes");
    let kinds = (0..100).filter_map(|number: i32| call::Type::try_from(number).ok());
    let valid = kinds.map(|kind| {
        let arguments = match kind.as_str_name() {
            "GET_METRICS" => json!({}),
            "SET_LOGGING_LEVEL" => json!({"level": 0, "duration": {"nanoseconds": 1}}),
            "LIST_FILES" => json!({"path": format!("{SANDBOX}/data")}),
            "READ_FILE" => json!({"path": file, "offset": 1, "length": 2}),
            "WAIT_CONTAINER" | "ATTACH_CONTAINER_OUTPUT" => ended.clone(),
            _ => Value::Null,
        };
        call(kind.as_str_name(), arguments)
    });
    let invalid = [
        json!({}),
        call("READ_FILE", Value::Null),
        call("READ_FILE", json!({"path": file, "offset": u64::MAX})),
        call("LIST_FILES", json!({"path": format!("{SANDBOX}/..")})),
        call("SET_LOGGING_LEVEL", json!({"level": 1, "duration": {"nanoseconds": -1}})),
        call("WAIT_CONTAINER", json!({"container_id": {"value": "unknown"}})),
    ];
    valid.chain(invalid).collect()
}

#[tokio::test]
async fn every_call_matches_its_golden_response_in_json_and_protobuf() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    let ended = launch(&mut connection, "old").await;
    connection.kill("old").await;
    connection.update_to(TaskState::TaskKilled).await;
    launch(&mut connection, "web").await;
    connection.settle().await;
    let data = folder.path().join(format!("work/slaves/S0{SANDBOX}/data"));
    std::fs::create_dir(&data).unwrap();
    std::fs::write(data.join("bytes"), b"a\xff\xfez").unwrap();

    let mut exchanges = Vec::new();
    for call in all_calls(&ended) {
        let mut json = json!([call, agent.call(Media::Json, &call).await]);
        let mut protobuf = json!([call, agent.call(Media::Protobuf, &call).await]);
        mask(&mut json);
        mask(&mut protobuf);
        assert_eq!(json, protobuf);
        exchanges.push(json);
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/calls.json");
    if std::env::var_os("EKIDEN_BLESS").is_some() {
        let lines: Vec<_> = exchanges.iter().map(Value::to_string).collect();
        std::fs::write(&path, format!("[\n{}\n]\n", lines.join(",\n"))).unwrap();
    }
    let golden = std::fs::read(&path).expect("write the file with EKIDEN_BLESS=1");
    let golden: Vec<Value> = serde_json::from_slice(&golden).unwrap();
    assert_eq!(exchanges.len(), golden.len());
    for (exchange, expected) in exchanges.iter().zip(&golden) {
        assert_eq!(exchange, expected);
    }
    agent.stop().await;
}

#[tokio::test]
async fn attached_output_starts_now_survives_a_rotation_and_ends_with_the_task() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    let container = launch(&mut connection, "web").await;
    let stdout = folder.path().join(format!("work/slaves/S0{SANDBOX}/stdout"));
    let mut file = std::fs::File::create(&stdout).unwrap();
    file.write_all(b"earlier ").unwrap();
    let call = json!({"type": "ATTACH_CONTAINER_OUTPUT", "attach_container_output": container});
    let response = agent.post(Media::Protobuf, &call).await;
    file.write_all(b"one ").unwrap();
    std::fs::rename(&stdout, stdout.with_extension("1")).unwrap();
    std::fs::write(&stdout, "two").unwrap();
    connection.kill("web").await;
    let records = records(Media::Protobuf, response).await;
    let output: Vec<u8> = records.into_iter().filter_map(|it| it.data?.data).flatten().collect();
    assert_eq!(output, b"one two");
    agent.stop().await;
}

#[tokio::test]
async fn the_endpoints_answer_and_have_help_pages() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let mut config = config(&folder, &master, Engine::NoOp);
    config.flags.push(("log_dir".to_owned(), folder.path().display().to_string()));
    std::fs::write(folder.path().join("mesos-slave.INFO"), "started").unwrap();
    let agent = Running::start(config).await;
    let (mut connection, _) = master.admit().await;
    launch(&mut connection, "web").await;
    for path in [
        "/containers",
        "/files/debug",
        "/flags",
        "/help",
        "/logging/toggle",
        "/metrics",
        "/slave(1)/monitor/statistics",
        "/system/stats.json",
    ] {
        assert_eq!(agent.get(path).await.status(), 200, "{path}");
        assert_eq!(agent.get(&format!("/help{path}")).await.status(), 200, "{path}");
    }
    for path in [
        "/containers?executor_id=web",
        "/containers?container_id=c&framework_id=F",
        "/metrics/snapshot?timeout=soon",
    ] {
        assert_eq!(agent.get(path).await.status(), 400, "{path}");
    }
    let found = agent.json("/containers?framework_id=F-0000&executor_id=web").await;
    assert_eq!(found[0]["source"], "web");
    assert_eq!(agent.json("/containers?container_id=other").await, json!([]));
    assert_eq!(agent.json("/monitor/statistics").await, json!([]), "nothing really runs");
    assert_eq!(agent.json("/files/read?path=/slave/log&offset=0").await["data"], "started");
    assert_serves_packaged_metrics("mesos_agent_", &agent.text("/metrics").await.1);
    agent.stop().await;
}
