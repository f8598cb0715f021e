//! Requests that change something.

use axum::body::Body;
use axum::http::Request;
use coordination::NoSpace;
use marathon_core::Settings;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::{TestMarathon, get, nginx, raw, send};

/// The deployment id, which must appear in both the response header and the body.
fn deployment(answer: &super::TestResponse) -> String {
    let id = answer.header("marathon-deployment-id").to_owned();
    assert_eq!(id.len(), 36, "{answer:?}");
    assert_eq!(answer.json()["deploymentId"], id);
    id
}

#[tokio::test]
async fn creating_an_app_returns_the_same_response_as_marathon() {
    let (_cluster, api) = TestMarathon::leading();
    let answer = send(&api, "POST", "/v2/apps", Some(nginx())).await;
    assert_eq!(answer.status, 201, "{}", answer.text);
    let id = answer.header("marathon-deployment-id").to_owned();
    assert_eq!(answer.header("location"), "http://10.0.0.1:8080/nginx");
    assert_eq!(answer.header("x-marathon-leader"), "http://10.0.0.1:8080");
    assert_eq!(answer.header("content-type"), "application/json");
    let body = answer.json();
    assert_eq!(
        body,
        json!({
            "id": "/nginx", "backoffFactor": 1.15, "backoffSeconds": 1,
            "constraints": [["hostname", "UNIQUE"]],
            "container": {
                "type": "DOCKER",
                "docker": {"forcePullImage": false, "image": "docker.io/nginx", "parameters": [], "privileged": false},
                "volumes": [],
                "portMappings": [{"containerPort": 80, "hostPort": 0, "labels": {}, "protocol": "tcp", "servicePort": 0}],
            },
            "cpus": 0.2, "disk": 0.0, "executor": "", "instances": 1, "labels": {},
            "maxLaunchDelaySeconds": 300, "mem": 32.0, "gpus": 0,
            "networks": [{"mode": "container/bridge"}], "requirePorts": false,
            "upgradeStrategy": {"maximumOverCapacity": 1.0, "minimumHealthCapacity": 1.0},
            "version": body["version"], "killSelection": "YOUNGEST_FIRST",
            "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0}, "role": "*",
            "tasksStaged": 0, "tasksRunning": 0, "tasksHealthy": 0, "tasksUnhealthy": 0,
            "deployments": [{"id": id}],
        })
    );
    let stored = get(&api, "/v2/apps/nginx").await.json();
    assert_eq!(stored["app"]["container"]["portMappings"][0]["servicePort"], 10_000);
    assert_eq!(stored["app"]["versionInfo"]["lastScalingAt"], body["version"]);
}

#[tokio::test]
async fn an_id_can_be_taken_only_once() {
    let (_cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let second = send(&api, "POST", "/v2/apps", Some(nginx())).await;
    assert_eq!(second.error(), (409, "An app with id [/nginx] already exists.".to_owned()));
}

#[tokio::test]
async fn validation_errors_give_the_path_and_the_reason() {
    let (_cluster, api) = TestMarathon::leading();
    let refused = send(&api, "POST", "/v2/apps", Some(json!({"id": 1}))).await;
    assert_eq!(refused.status, 422);
    assert_eq!(
        refused.json(),
        json!({"message": "Invalid JSON", "details": [{"path": "/id",
            "errors": ["error.expected.jsstring"], "explanations": ["must be text in quotes, got `1`"]}]})
    );
    let negative = json!({"id": "/a", "mem": -1, "container": {"docker": {"image": "a"}}});
    let refused = send(&api, "PUT", "/v2/apps/a", Some(negative)).await;
    assert_eq!(refused.json()["details"][0]["errors"], json!(["error.min"]));
    let pattern = send(&api, "PUT", "/v2/apps/Foo_Bar", Some(json!({}))).await;
    assert_eq!(pattern.json()["details"][0]["path"], "/id");
    for (body, message) in
        [("{\"id\":", "Invalid JSON"), ("", "Please specify data in JSON format")]
    {
        let request = Request::post("/v2/apps")
            .header("content-type", "application/json; charset=utf-8")
            .body(Body::from(body));
        let answer = raw(&api, request.unwrap()).await;
        assert_eq!(answer.error(), (400, message.to_owned()));
        assert!(answer.json()["details"].is_string());
    }
}

#[tokio::test]
async fn a_body_needs_a_json_content_type_and_has_a_size_limit() {
    let (_cluster, api) = TestMarathon::leading();
    let post = |headers: &[(&str, &str)]| {
        let mut request = Request::post("/v2/apps").header("host", "10.0.0.1:8080");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        raw(&api, request.body(Body::from(nginx().to_string())).unwrap())
    };
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let message = "the body must be JSON with the header 'Content-Type: application/json', not application/x-www-form-urlencoded";
    assert_eq!(post(&form).await.error(), (415, message.to_owned()));
    let own_page = ("origin", "http://10.0.0.1:8080");
    assert_eq!(post(&[own_page]).await.status, 415);
    assert_eq!(post(&[("content-type", "text/plain")]).await.status, 415);
    assert_eq!(post(&[]).await.status, 201, "only browsers must send a content type");
    let huge = Request::post("/v2/apps")
        .header("content-type", "application/json")
        .body(Body::from(" ".repeat((40 << 20) + 1)));
    let message = "the body is larger than 40 MiB, the limit of this endpoint".to_owned();
    assert_eq!(raw(&api, huge.unwrap()).await.error(), (413, message));
}

#[tokio::test]
async fn scaling_starts_a_deployment_and_locks_the_app() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    assert_eq!(cluster.run_on("S1").len(), 1);
    assert_eq!(
        get(&api, "/v2/deployments").await.json(),
        json!([]),
        "the first deployment is complete"
    );
    let scaled = send(&api, "PUT", "/v2/apps/nginx", Some(json!({"instances": 2}))).await;
    assert_eq!(scaled.status, 200);
    let id = deployment(&scaled);
    let running = get(&api, "/v2/deployments").await.json();
    assert_eq!((&running[0]["id"], &running[0]["totalSteps"]), (&json!(id), &json!(1)));
    let locked = send(&api, "PUT", "/v2/apps/nginx", Some(json!({"instances": 3}))).await;
    assert_eq!(locked.status, 409);
    assert_eq!(locked.json()["deployments"], json!([{"id": id}]));
    let forced =
        send(&api, "PUT", "/v2/apps/nginx?force=true", Some(json!({"instances": 1}))).await;
    assert_eq!(forced.status, 200, "{}", forced.text);
}

#[tokio::test]
async fn a_waiting_app_is_in_the_queue_with_its_reasons() {
    let (cluster, api) = TestMarathon::leading();
    let app = json!({"instances": 2});
    let body =
        nginx().as_object().unwrap().clone().into_iter().chain(app.as_object().unwrap().clone());
    send(&api, "POST", "/v2/apps", Some(Value::Object(body.collect()))).await;
    assert_eq!(cluster.run_on("S1").len(), 1, "UNIQUE allows one per host");
    assert!(cluster.run_on("S1").is_empty());
    let queue = get(&api, "/v2/queue?embed=lastUnusedOffers").await.json();
    let item = &queue["queue"][0];
    assert_eq!((&item["count"], &item["app"]["id"]), (&json!(1), &json!("/nginx")));
    assert_eq!(item["lastUnusedOffers"][0]["reason"], json!(["UnfulfilledConstraint"]));
    assert_eq!(cluster.run_on("S2").len(), 1);
    assert_eq!(get(&api, "/v2/queue").await.json(), json!({"queue": []}));
    let delay = send(&api, "DELETE", "/v2/queue//nginx/delay", None).await;
    assert_eq!(delay.error(), (404, "Application /nginx not found in tasks queue.".to_owned()));
}

#[tokio::test]
async fn full_definitions_and_versions_can_be_put() {
    let (cluster, api) = TestMarathon::leading();
    let created = send(&api, "PUT", "/v2/apps/web/nginx", Some(nginx())).await;
    assert_eq!(created.status, 201, "{}", created.text);
    assert_eq!(created.header("location"), "http://10.0.0.1:8080/web/nginx");
    cluster.run_on("S1");
    let first = get(&api, "/v2/apps//web/nginx").await.json()["app"].clone();
    let unchanged =
        send(&api, "PUT", "/v2/apps/web/nginx?partialUpdate=false", Some(nginx())).await;
    deployment(&unchanged);
    assert_eq!(get(&api, "/v2/apps/web/nginx").await.json()["app"]["version"], first["version"]);
    let labelled =
        send(&api, "PUT", "/v2/apps/web/nginx", Some(json!({"labels": {"a": "b"}}))).await;
    deployment(&labelled);
    let versions = get(&api, "/v2/apps/web/nginx/versions").await.json();
    assert_eq!(versions["versions"].as_array().unwrap().len(), 2);
    assert_eq!(versions["versions"][1], first["version"]);
    let path = format!("/v2/apps/web/nginx/versions/{}", first["version"].as_str().unwrap());
    assert_eq!(get(&api, &path).await.json()["labels"], json!({}));
    let both = json!({"version": first["version"], "instances": 2});
    let refused = send(&api, "PUT", "/v2/apps/web/nginx", Some(both)).await;
    assert_eq!(
        refused.json()["details"][0]["errors"],
        json!(["The 'version' field may only be combined with the 'id' field."])
    );
    let rollback = json!({"version": first["version"]});
    let rolled = send(&api, "PUT", "/v2/apps/web/nginx?force=true", Some(rollback)).await;
    assert_eq!(rolled.status, 200, "{}", rolled.text);
    assert_eq!(get(&api, "/v2/apps/web/nginx").await.json()["app"]["labels"], json!({}));
}

#[tokio::test]
async fn several_apps_change_in_one_deployment() {
    let (_cluster, api) = TestMarathon::leading();
    let app = |id: &str| json!({"id": id, "container": {"docker": {"image": "a"}}});
    let all = send(&api, "PUT", "/v2/apps", Some(json!([app("/a"), app("/b")]))).await;
    deployment(&all);
    assert_eq!(get(&api, "/v2/apps").await.json()["apps"].as_array().unwrap().len(), 2);
    let nameless = send(&api, "PUT", "/v2/apps", Some(json!([{"instances": 1}]))).await;
    assert_eq!(
        nameless.error(),
        (422, "requirement failed: App Update must have app id set".to_owned())
    );
    let unknown = send(&api, "PATCH", "/v2/apps/c", Some(json!({"instances": 1}))).await;
    assert_eq!(unknown.error(), (404, "App '/c' does not exist".to_owned()));
}

#[tokio::test]
async fn restart_and_destroy_start_deployments() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let old = cluster.run_on("S1");
    let restart = send(&api, "POST", "/v2/apps/nginx/restart", None).await;
    assert_eq!(restart.status, 200, "{}", restart.text);
    deployment(&restart);
    let new = cluster.run_on("S2");
    assert_eq!(cluster.killed(), old);
    cluster.report(&old[0], "S1", model::TaskState::Killed);
    let destroyed = send(&api, "DELETE", "/v2/apps/nginx", None).await;
    assert_eq!(destroyed.status, 200);
    deployment(&destroyed);
    let gone = get(&api, "/v2/apps/nginx").await;
    assert_eq!(gone.json(), json!({"message": "App '/nginx' does not exist", "details": []}));
    assert!(cluster.killed().contains(&new[0]));
    for (method, path) in [("DELETE", "/v2/apps/nope"), ("POST", "/v2/apps/nope/restart")] {
        let missing = send(&api, method, path, None).await;
        assert_eq!(missing.json(), json!({"message": "App '/nope' does not exist"}), "{method}");
        assert_eq!(missing.status, 404);
    }
}

#[tokio::test]
async fn tasks_are_killed_by_id_or_host_with_or_without_scaling() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let task = cluster.run_on("S1").remove(0);
    let killed = send(&api, "DELETE", &format!("/v2/apps/nginx/tasks/{task}"), None).await;
    assert_eq!(killed.json()["task"]["id"], task.as_str(), "{}", killed.text);
    assert_eq!(cluster.killed(), std::slice::from_ref(&task));
    let unknown = send(&api, "DELETE", "/v2/apps/nginx/tasks/x", None).await;
    assert_eq!(unknown.error(), (404, "Task 'x' does not exist".to_owned()));
    let both = send(&api, "DELETE", "/v2/apps/nginx/tasks?scale=true&wipe=true", None).await;
    assert_eq!(both.error(), (400, "You cannot use scale and wipe at the same time.".to_owned()));
    cluster.report(&task, "S1", model::TaskState::Killed);
    let task = cluster.run_on("S1").remove(0);
    let elsewhere = send(&api, "DELETE", "/v2/apps/nginx/tasks?host=other", None).await;
    assert_eq!(elsewhere.json(), json!({"tasks": []}));
    let scaled =
        send(&api, "POST", "/v2/tasks/delete?scale=true", Some(json!({"ids": [task.as_str()]})))
            .await;
    deployment(&scaled);
    assert_eq!(get(&api, "/v2/apps/nginx").await.json()["app"]["instances"], 0);
    let malformed = send(&api, "POST", "/v2/tasks/delete", Some(json!({"ids": ["x"]}))).await;
    assert_eq!(
        malformed.error(),
        (
            400,
            "Invalid task id 'x'. [taskId x no valid identifier (of class java.lang.String)]"
                .to_owned()
        )
    );
}

#[tokio::test]
async fn a_task_can_also_be_killed_by_the_id_of_an_earlier_run() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let first = cluster.run_on("S1").remove(0);
    cluster.report(&first, "S1", model::TaskState::Killed);
    let second = cluster.run_on("S1").remove(0);
    assert_ne!(first, second);
    let both = json!({"ids": [first.as_str(), second.as_str()]});
    let killed = send(&api, "POST", "/v2/tasks/delete", Some(both)).await.json();
    let tasks = killed["tasks"].as_array().unwrap();
    assert_eq!((tasks.len(), &tasks[0]["id"]), (1, &json!(second.as_str())), "{killed}");
    assert_eq!(cluster.killed(), std::slice::from_ref(&second));
    let one = send(&api, "DELETE", &format!("/v2/apps/nginx/tasks/{first}"), None).await;
    assert_eq!(one.json()["task"]["id"], second.as_str(), "{}", one.text);
    for (method, path) in [("POST", "/v2/tasks/delete"), ("DELETE", "/v2/apps/nginx/tasks/a.b")] {
        let malformed = send(&api, method, path, Some(json!({"ids": ["a.b"]}))).await;
        assert_eq!(malformed.error(), (422, "Invalid UUID string: b".to_owned()), "{method}");
    }
}

#[tokio::test]
async fn without_a_free_service_port_an_app_is_refused_with_a_suggested_fix() {
    let settings = Settings { service_ports: 10_000..=10_001, ..Settings::default() };
    let (_cluster, api) = TestMarathon::start_with(settings, true, CancellationToken::new());
    let app = |id: &str| json!({"id": id, "cmd": "sleep 1"});
    for id in ["/a", "/b"] {
        assert_eq!(send(&api, "POST", "/v2/apps", Some(app(id))).await.status, 201);
    }
    let refused = send(&api, "POST", "/v2/apps", Some(app("/c"))).await;
    assert_eq!(refused.status, 422, "{}", refused.text);
    let violation = refused.json()["details"][0].clone();
    assert_eq!(
        violation["errors"],
        json!(["All ports in the range [10000-10001) are already in use"])
    );
    let explanation = violation["explanations"][0].as_str().unwrap();
    assert!(
        explanation.contains("--local_port_max") && explanation.contains("\"portDefinitions\": []"),
        "{explanation}"
    );
    let without = json!({"id": "/c", "cmd": "sleep 1", "portDefinitions": []});
    assert_eq!(send(&api, "POST", "/v2/apps", Some(without)).await.status, 201);
}

#[tokio::test]
async fn a_deployment_is_rolled_back_or_stopped() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    cluster.run_on("S1");
    let scaled = send(&api, "PUT", "/v2/apps/nginx", Some(json!({"instances": 5}))).await;
    let preview = format!("/ekiden/v1/deployments/{}/rollback", deployment(&scaled));
    let restored = json!({"restored": ["/nginx"], "deleted": []});
    assert_eq!(get(&api, &preview).await.json(), restored);
    let rolled =
        send(&api, "DELETE", &format!("/v2/deployments/{}", deployment(&scaled)), None).await;
    assert_eq!(rolled.status, 200, "{}", rolled.text);
    assert_ne!(deployment(&rolled), deployment(&scaled));
    assert_eq!(get(&api, "/v2/apps/nginx").await.json()["app"]["instances"], 1);
    let scaled =
        send(&api, "PUT", "/v2/apps/nginx?force=true", Some(json!({"instances": 5}))).await;
    let path = format!("/v2/deployments/{}?force=true", deployment(&scaled));
    let stopped = send(&api, "DELETE", &path, None).await;
    assert_eq!((stopped.status.as_u16(), stopped.text.as_str()), (202, ""));
    for (method, path) in
        [("DELETE", "/v2/deployments/nope"), ("GET", "/ekiden/v1/deployments/nope/rollback")]
    {
        let missing = send(&api, method, path, None).await;
        let body = json!({"message": "DeploymentPlan nope does not exist", "details": []});
        assert_eq!((missing.status.as_u16(), missing.json()), (404, body), "{method}");
    }
}

#[tokio::test]
async fn on_a_full_disk_changes_return_503_with_the_reason_and_reads_still_work() {
    let (cluster, api) = TestMarathon::leading();
    assert_eq!(send(&api, "POST", "/v2/apps", Some(nginx())).await.status, 201);
    let cause = "cannot create `/data/log/0000000002.segment`: Too many open files";
    for (no_space, reason) in [
        (NoSpace::Failed(cause.into()), format!("the log cannot grow: {cause}")),
        (NoSpace::DiskFull, "the disk is full: the log cannot grow".to_owned()),
    ] {
        *cluster.no_space.lock().unwrap() = Some(no_space);
        let refused = (503, reason);
        let scaled = Some(json!({"instances": 3}));
        for (method, path, body) in [
            ("PUT", "/v2/apps/nginx?force=true", scaled),
            ("DELETE", "/v2/apps/nginx", None),
            ("POST", "/v2/apps/nginx/restart", None),
            ("POST", "/v2/apps", Some(nginx())),
            ("POST", "/v2/tasks/delete", Some(json!({"ids": []}))),
            ("DELETE", "/v2/deployments/some", None),
            ("DELETE", "/v2/groups", None),
            ("PUT", "/v2/groups/shop", Some(json!({}))),
            ("POST", "/ekiden/v1/changes/some/rollback", None),
            ("POST", "/ekiden/v1/deployments/some/pause", None),
            ("DELETE", "/ekiden/v1/strategies/nginx", None),
            ("DELETE", "/v2/queue/nginx/delay", None),
        ] {
            assert_eq!(send(&api, method, path, body).await.error(), refused, "{method} {path}");
        }
    }
    assert_eq!(get(&api, "/v2/apps/nginx").await.json()["app"]["instances"], 1);
    *cluster.no_space.lock().unwrap() = None;
    let deleted = send(&api, "DELETE", "/v2/apps/nginx?force=true", None).await;
    assert_eq!(deleted.status, 200, "{}", deleted.text);
}

#[tokio::test]
async fn a_refusal_that_is_only_a_sentence_has_a_code() {
    let (_cluster, api) = TestMarathon::leading();
    let post = async |app| send(&api, "POST", "/v2/apps", Some(app)).await.json();
    post(json!({"id": "/a", "cmd": "x"})).await;
    assert_eq!(post(json!({"id": "/a", "cmd": "x"})).await["code"], "app_exists:/a");
    let secret = json!({"id": "/b", "cmd": "x", "secrets": {"s": {"source": "/s"}}, "env": {"S": {"secret": "s"}}});
    for (app, code) in [
        (json!({"id": "/b"}), "no_command"),
        (json!({"cmd": "x"}), "missing:id"),
        (secret, "secret_unknown:/s"),
    ] {
        let refusal = post(app).await;
        assert_eq!(refusal["details"][0]["codes"], json!([code]), "{refusal}");
    }
}
