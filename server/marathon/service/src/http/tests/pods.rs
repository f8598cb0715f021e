//! `/v2/pods`, and pods and roles in the other routes.

use serde_json::{Value, json};

use super::roles::{deployer, expect, with_role};
use super::streams::open;
use super::{TestMarathon, accepted, column, get, send};

fn pod(id: &str) -> Value {
    let container = |name| json!({"name": name, "resources": {"cpus": 0.1}, "image": {"id": "nginx"}, "endpoints": [{"name": name}]});
    json!({"id": id, "containers": [container("web"), container("side")]})
}

#[tokio::test]
async fn a_pod_is_created_read_changed_and_destroyed() {
    let (cluster, api) = TestMarathon::leading();
    let mut events = open(&api, "/v2/events?event_type=pod_created_event&event_type=pod_updated_event&event_type=pod_deleted_event").await;
    let created = send(&api, "POST", "/v2/pods", Some(pod("/shop/site"))).await;
    assert_eq!(
        (created.status.as_u16(), created.header("marathon-deployment-id").len()),
        (201, 36)
    );
    assert_eq!(get(&api, "/v2/queue").await.json()["queue"][0]["pod"], created.json());
    let tasks = cluster.run_on("S1");

    let status = get(&api, "/v2/pods/shop/site::status").await.json();
    assert_eq!((&status["status"], &status["spec"]), (&json!("STABLE"), &created.json()));
    assert_eq!(column(&status["instances"][0]["containers"], "containerId"), json!(tasks));
    assert_eq!(get(&api, "/v2/pods/::status").await.json(), json!([status]));
    assert_eq!(get(&api, "/v2/pods").await.json(), json!([created.json()]));

    for setting in ["protection", "strategies"] {
        expect(&api, &format!("GET /ekiden/v1/{setting}/shop/site"), Value::Null, 200).await;
    }

    let negative = json!({"scaling": {"instances": -1}});
    let refused = send(&api, "PATCH", "/v2/pods/shop/site", Some(negative)).await.json();
    assert_eq!(column(&refused["details"], "path"), json!(["/scaling/instances"]));
    accepted(&api, "PATCH", "/v2/pods/shop/site", Some(json!({"scaling": {"instances": 2}}))).await;
    expect(&api, "PUT /v2/pods/shop/site", created.json(), 409).await;
    accepted(&api, "PUT", "/v2/pods/shop/site?force=true", Some(created.json())).await;
    let versions = get(&api, "/v2/pods/shop/site::versions").await.json();
    let second =
        get(&api, &format!("/v2/pods/shop/site::versions/{}", versions[1].as_str().unwrap())).await;
    assert_eq!(second.json()["scaling"]["instances"], 2);

    expect(&api, "DELETE /v2/pods/shop/site?force=true", Value::Null, 202).await;
    expect(&api, "GET /v2/pods/shop/site", Value::Null, 404).await;
    assert_eq!(get(&api, "/v2/pods/shop/site::status").await.json()["status"], "TERMINAL");
    for wanted in ["created", "updated", "updated", "deleted"] {
        assert_eq!(events.next().await.unwrap().0, format!("pod_{wanted}_event"));
    }
}

#[tokio::test]
async fn killing_an_instance_kills_all_its_tasks() {
    for is_list in [false, true] {
        let (cluster, api) = TestMarathon::leading();
        accepted(&api, "POST", "/v2/pods", Some(pod("/site"))).await;
        let tasks = cluster.run_on("S1");
        let instance = get(&api, "/v2/pods/site::status").await.json()["instances"][0].take();
        let id = instance["id"].as_str().unwrap();
        let answer = if is_list {
            accepted(&api, "DELETE", "/v2/pods/site::instances", Some(json!([id, "other"]))).await
                [0]
            .take()
        } else {
            accepted(&api, "DELETE", &format!("/v2/pods/site::instances/{id}"), None).await
        };
        assert_eq!((answer, cluster.killed().len()), (instance, tasks.len()));
    }
}

#[tokio::test]
async fn the_routes_of_apps_and_of_pods_point_to_each_other() {
    let (cluster, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/pods", Some(pod("/site"))).await;
    accepted(&api, "PUT", "/v2/apps/app", Some(json!({"cmd": "x", "instances": 0}))).await;
    cluster.run_on("S1");
    assert_eq!(column(&get(&api, "/v2/apps").await.json()["apps"], "id"), json!(["/app"]));
    assert_eq!(get(&api, "/v2/tasks").await.json(), json!({"tasks": []}));
    for (request, body, status, hint) in [
        ("GET /v2/apps/site", Value::Null, 404, "/v2/pods/site"),
        ("DELETE /v2/apps/site", Value::Null, 404, "/v2/pods/site"),
        ("PUT /v2/apps/site", json!({"instances": 0}), 422, "/v2/pods/site"),
        ("POST /v2/apps", json!({"id": "/site", "cmd": "x"}), 409, "/v2/pods/site"),
        ("DELETE /v2/pods/app", Value::Null, 404, "/v2/apps/app"),
        ("PUT /v2/pods/app", pod("/app"), 409, "/v2/apps/app"),
        (
            "PUT /v2/pods/site",
            pod("/other"),
            400,
            "'/site' does not match definition's id ('/other')",
        ),
        ("PATCH /v2/pods/site", json!({"labels": {}}), 422, "use PUT"),
        ("DELETE /v2/pods/site::instances/none", Value::Null, 404, "Instance 'none'"),
    ] {
        assert!(expect(&api, request, body, status).await.contains(hint), "{request}");
    }
}

#[tokio::test]
async fn a_group_with_pods_and_a_role_can_be_read_and_sent_back() {
    let (cluster, api) = TestMarathon::leading();
    let group = json!({"id": "team", "enforceRole": true, "pods": [pod("site")], "apps": [{"id": "a", "cmd": "x"}]});
    accepted(&api, "POST", "/v2/groups", Some(group)).await;
    cluster.recover();
    let read = get(&api, "/v2/groups/team").await.json();
    assert_eq!([&read["pods"][0]["spec"]["role"], &read["apps"][0]["role"]], ["team", "team"]);
    accepted(&api, "PUT", "/v2/groups/team", Some(read.clone())).await;
    assert_eq!(get(&api, "/v2/groups/team").await.json(), read);

    assert_eq!(cluster.offer("S1"), []);
    assert_eq!(cluster.offer_to("team".into(), "S1").len(), 3);
    expect(&api, "PATCH /v2/groups/team", json!({"enforceRole": false}), 200).await;
    assert_eq!(accepted(&api, "POST", "/v2/pods", Some(pod("/team/b"))).await["role"], "*");
}

#[tokio::test]
async fn a_deployers_rules_hold_for_every_container_and_for_the_role_of_the_group() {
    let (_, api) = TestMarathon::leading();
    accepted(&api, "POST", "/v2/groups", Some(json!({"id": "shop", "enforceRole": true}))).await;
    let dana = with_role(&api, deployer("/shop"));
    assert!(
        expect(&dana, "POST /v2/pods", pod("/shop/site"), 403).await.contains("host's network")
    );
    let pod = |id| {
        let mut pod = pod(id);
        pod["containers"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .for_each(|it| it["endpoints"] = json!([]));
        pod
    };
    for (field, value, reason) in [
        ("image", Value::Null, "a command outside Docker in its container `side`"),
        ("linuxInfo", json!({"seccomp": {"unconfined": true}}), "`side`"),
        ("artifacts", json!([{"uri": "/etc/shadow"}]), "`side`"),
        ("volumeMounts", json!([{"name": "root", "mountPath": "/host"}]), "`side`"),
    ] {
        let mut body = pod("/shop/site");
        body["volumes"] =
            json!((field == "volumeMounts").then(|| [json!({"name": "root", "host": "/"})]));
        body["containers"][1]["exec"] = json!({"command": {"shell": "id"}});
        body["containers"][1][field] = value;
        assert!(expect(&dana, "POST /v2/pods", body, 403).await.contains(reason), "{field}");
    }
    expect(&dana, "POST /v2/pods", pod("/bank/site"), 403).await;
    expect(&dana, "POST /v2/pods", pod("/shop/site"), 201).await;
    expect(&dana, "PATCH /v2/groups/shop", json!({"enforceRole": false}), 403).await;
    expect(&dana, "DELETE /v2/groups/shop?force=true", Value::Null, 403).await;
}
