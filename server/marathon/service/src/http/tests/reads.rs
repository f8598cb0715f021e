//! Requests that only read.

use axum::body::Body;
use axum::http::Request;
use marathon_core::Settings;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::{TestMarathon, get, nginx, raw, send};

#[tokio::test]
async fn lists_are_filtered() {
    let (_cluster, api) = TestMarathon::leading();
    for (id, cmd, tier) in [("/web/a", "run A", "web"), ("/db/b", "run B", "db")] {
        let app = json!({"id": id, "cmd": cmd, "labels": {"tier": tier}, "container": {"docker": {"image": "a"}}});
        assert_eq!(send(&api, "POST", "/v2/apps", Some(app)).await.status, 201);
    }
    let ids = async |query: &str| {
        let body = get(&api, &format!("/v2/apps?{query}")).await.json();
        let ids = body["apps"].as_array().unwrap().iter();
        ids.map(|app| app["id"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(ids("").await, ["/db/b", "/web/a"]);
    assert_eq!(ids("id=WEB").await, ["/web/a"]);
    assert_eq!(ids("cmd=run%20b").await, ["/db/b"]);
    assert_eq!(ids("label=tier==web").await, ["/web/a"]);
    assert!(ids("label=tier!=web&id=a").await.is_empty());
    let bad = get(&api, "/v2/apps?label=tier%20in%20web").await;
    assert_eq!(bad.status, 422);
    assert!(bad.error().1.starts_with("Can not parse label selector"));
    assert_eq!(get(&api, "/v2/apps/*").await.json()["*"].as_array().unwrap().len(), 2);
    assert_eq!(get(&api, "/v2/apps/web/*").await.json()["*"][0]["id"], "/web/a");
    assert_eq!(get(&api, "/v2/apps/none/*").await.status, 404);
}

#[tokio::test]
async fn tasks_are_listed_as_json_and_as_text() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let task = cluster.run_on("S1").remove(0);
    let listed = get(&api, "/v2/tasks").await.json();
    assert_eq!(listed["tasks"][0]["id"], task.as_str());
    assert_eq!(listed["tasks"][0]["servicePorts"], json!([10_000]));
    let port = listed["tasks"][0]["ports"][0].as_u64().unwrap();
    assert!((31_000..=32_000).contains(&port));
    assert_eq!(get(&api, "/v2/tasks?status=staging").await.json(), json!({"tasks": []}));
    assert_eq!(
        get(&api, "/v2/apps/nginx/tasks").await.json()["tasks"][0]["servicePorts"],
        json!([])
    );
    let text = Request::get("/v2/tasks").header("accept", "text/plain").body(Body::empty());
    let text = raw(&api, text.unwrap()).await;
    assert_eq!(text.header("content-type"), "text/plain");
    assert_eq!(text.text, format!("nginx\t10000\thost-S1:{port}\t\n"));
    let app = get(&api, "/v2/apps/nginx").await.json();
    assert_eq!((&app["app"]["tasksRunning"], &app["app"]["deployments"]), (&json!(1), &json!([])));
}

#[tokio::test]
async fn apps_are_nested_in_groups_by_their_id_path() {
    let (_cluster, api) = TestMarathon::leading();
    assert_eq!(get(&api, "/v2/groups").await.json()["groups"], json!([]));
    for id in ["/top", "/web/a", "/web/eu/b", "/web-x"] {
        let app = json!({"id": id, "cmd": "sleep 1"});
        assert_eq!(send(&api, "POST", "/v2/apps", Some(app)).await.status, 201);
    }
    let ids = |list: &Value| {
        let ids =
            list.as_array().unwrap().iter().map(|item| item["id"].as_str().unwrap().to_owned());
        ids.collect::<Vec<_>>()
    };
    let root = get(&api, "/v2/groups").await.json();
    assert_eq!(
        (&root["id"], &root["pods"], &root["dependencies"]),
        (&json!("/"), &json!([]), &json!([]))
    );
    assert_eq!(
        (ids(&root["apps"]), ids(&root["groups"])),
        (vec!["/top".into(), "/web-x".into()], vec!["/web".into()])
    );
    assert_eq!(root["apps"][0].get("tasksRunning"), None, "only requested members are included");
    let web =
        get(&api, "/v2/groups//web/?embed=group.groups&embed=group.apps&embed=group.apps.counts")
            .await
            .json();
    assert_eq!(ids(&web["groups"][0]["apps"]), ["/web/eu/b"]);
    assert_eq!((web.get("pods"), &web["apps"][0]["tasksRunning"]), (None, &json!(0)));
    assert_eq!(ids(&get(&api, "/v2/groups/web/apps").await.json()), ["/web/a"]);
}

#[tokio::test]
async fn task_stats_are_embedded_on_request() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    assert_eq!(
        get(&api, "/v2/apps?embed=apps.taskStats").await.json()["apps"][0]["taskStats"],
        json!({})
    );
    cluster.run_on("S1");
    let stats =
        get(&api, "/v2/apps?embed=apps.taskStats").await.json()["apps"][0]["taskStats"].clone();
    let counts = json!({"staged": 0, "running": 1, "healthy": 0, "unhealthy": 0});
    for name in ["startedAfterLastScaling", "withLatestConfig", "totalSummary"] {
        assert_eq!(stats[name]["stats"]["counts"], counts, "{name} in {stats}");
        assert!(stats[name]["stats"]["lifeTime"]["medianSeconds"].is_number(), "{name} in {stats}");
    }
    assert_eq!(stats.get("withOutdatedConfig"), None);
    assert_eq!(get(&api, "/v2/apps").await.json()["apps"][0].get("taskStats"), None);
}

#[tokio::test]
async fn marathon_1_4_fields_are_added_when_enabled() {
    let settings = Settings { old_app_form: true, ..Settings::default() };
    let (_cluster, api) = TestMarathon::start_with(settings, true, CancellationToken::new());
    let mut posted = nginx();
    posted["uris"] = json!(["http://files/a.tgz"]);
    let created = send(&api, "POST", "/v2/apps", Some(posted)).await.json();
    let version = created["version"].as_str().unwrap();
    let version = get(&api, &format!("/v2/apps/nginx/versions/{version}")).await.json();
    let listed = get(&api, "/v2/apps").await.json()["apps"][0].clone();
    let single = get(&api, "/v2/apps/nginx").await.json()["app"].clone();
    let queued = get(&api, "/v2/queue").await.json()["queue"][0]["app"].clone();
    for app in [&version, &listed, &single, &queued] {
        assert_eq!(app["container"]["docker"]["network"], "BRIDGE", "{app}");
        assert_eq!(app["container"]["docker"]["portMappings"][0]["containerPort"], 80);
        assert_eq!(
            (&app["ports"], &app["uris"]),
            (&json!([10_000]), &json!(["http://files/a.tgz"]))
        );
        assert_eq!((&app["healthChecks"], &app["cmd"]), (&json!([]), &json!(null)));
        assert_eq!(app["networks"][0]["mode"], "container/bridge", "the current members are kept");
    }
    // A client can send the app back exactly as it was returned.
    let mut resubmitted = single.clone();
    resubmitted.as_object_mut().unwrap().remove("version");
    let put = send(&api, "PUT", "/v2/apps/nginx?force=true", Some(resubmitted)).await;
    assert_eq!(put.status, 200, "{}", put.text);
    let after = get(&api, "/v2/apps/nginx").await.json()["app"]["version"].clone();
    assert_eq!(after, single["version"], "nothing has changed");
}

#[tokio::test]
async fn info_leader_ping_and_metrics_describe_this_marathon() {
    let (_cluster, api) = TestMarathon::leading();
    let info = get(&api, "/v2/info").await.json();
    assert_eq!((&info["version"], &info["elected"]), (&json!("1.11.24"), &json!(true)));
    assert_eq!(info["frameworkId"], "f-0000");
    assert_eq!(info["marathon_config"]["mesos_leader_ui_url"], "http://10.0.0.1:5050/");
    assert_eq!(get(&api, "/v2/leader").await.json(), json!({"leader": "10.0.0.1:8080"}));
    let pong = get(&api, "/ping").await;
    assert_eq!((pong.text.as_str(), pong.header("content-type")), ("pong", "text/plain"));
    let json = Request::get("/ping").header("accept", "application/json").body(Body::empty());
    assert_eq!(raw(&api, json.unwrap()).await.text, "\"pong\"");
    let metrics = get(&api, "/metrics").await.json();
    assert_eq!(metrics["gauges"]["marathon.apps.active.gauge"]["value"], 0);
}

#[tokio::test]
async fn a_trailing_slash_is_ignored() {
    let (_cluster, api) = TestMarathon::leading();
    for path in ["apps", "tasks", "queue", "deployments", "info", "leader"] {
        let answers = (
            get(&api, &format!("/v2/{path}")).await.text,
            get(&api, &format!("/v2/{path}/?x=y")).await.text,
        );
        assert!(answers.0.starts_with('{') || answers.0.starts_with('['), "{path}: {}", answers.0);
        assert_eq!(answers.0, answers.1, "{path}");
    }
}

#[tokio::test]
async fn an_event_stream_request_without_the_accept_header_gets_a_hint() {
    let (_cluster, api) = TestMarathon::leading();
    let (status, message) = get(&api, "/v2/events").await.error();
    assert_eq!(status, 405);
    assert!(message.ends_with("'Accept: text/event-stream'"), "{message}");
}

#[tokio::test]
async fn errors_are_json_and_never_html() {
    let (_cluster, api) = TestMarathon::leading();
    for (method, path, status, message) in [
        ("GET", "/v2/nope", 404, "URI not found: /v2/nope"),
        ("GET", "/nope", 404, "URI not found: /nope"),
        ("PUT", "/v2/groups", 400, "Please specify data in JSON format"),
        ("GET", "/v2/groups/none", 404, "Group '/none' does not exist"),
        ("POST", "/v2/artifacts", 501, "POST /v2/artifacts is not supported yet"),
        ("DELETE", "/v2/apps", 405, "Method Not Allowed"),
        ("POST", "/v2/apps/nginx", 405, "Method Not Allowed"),
        ("POST", "/v2/events", 405, "Method Not Allowed"),
        ("GET", "/v2/apps/Bad_Id", 404, "App '/Bad_Id' does not exist"),
        ("GET", "/v2/apps?embed=x&label=%20", 422, ""),
        (
            "GET",
            "/v2/apps/x/versions/yesterday",
            422,
            "Invalid timestamp provided 'yesterday'. Expecting ISO-8601 datetime string.",
        ),
    ] {
        let answer = send(&api, method, path, None).await;
        assert_eq!(answer.header("content-type"), "application/json", "{method} {path}");
        let (found, text) = answer.error();
        assert_eq!(found, status, "{method} {path}: {text}");
        assert!(message.is_empty() || text == message, "{method} {path}: {text}");
    }
}

#[tokio::test]
async fn a_standby_answers_that_it_does_not_know_the_leader() {
    let api = TestMarathon::standby();
    for (method, path) in
        [("GET", "/v2/apps"), ("POST", "/v2/apps/a/restart"), ("GET", "/v2/tasks")]
    {
        let answer = send(&api, method, path, None).await;
        assert_eq!(answer.error(), (503, "Could not determine the current leader".to_owned()));
    }
    assert_eq!(get(&api, "/ping").await.status, 200);
    assert_eq!(get(&api, "/v2/info").await.json()["elected"], false);
    assert_eq!(get(&api, "/v2/leader").await.error(), (404, "There is no leader".to_owned()));
}

#[tokio::test]
async fn responses_can_be_pretty_printed_and_have_marathons_headers() {
    let (_cluster, api) = TestMarathon::leading();
    let answer = get(&api, "/v2/apps?pretty").await;
    assert_eq!(answer.text, "{\n  \"apps\": []\n}");
    assert_eq!(answer.header("cache-control"), "no-cache, no-store, must-revalidate");
    assert_eq!(answer.header("x-frame-options"), "DENY");
    assert_eq!(get(&api, "/v2/apps?pretty=false").await.text, "{\"apps\":[]}");
}
