//! What viewers, deployers and operators may see and change.

use axum::{Extension, Router};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use web::auth::{Caller, Identity, Role};

use super::description::{description, example_body, routes};
use super::streams::open;
use super::{TestMarathon, accepted, get, send};
use crate::http::{Api, Backend as _, router};

pub(super) fn with_role(api: &Router, role: Role) -> Router {
    let identity = Identity::User { name: "dana".to_owned(), role };
    api.clone().layer(Extension(Caller { identity, acls: None }))
}

pub(super) fn deployer(group: &str) -> Role {
    Role::Deployer { groups: vec![group.to_owned()] }
}

fn app(id: &str) -> Value {
    json!({"id": id, "cpus": 0.1, "container": {"type": "DOCKER", "docker": {"image": "nginx"}}})
}

/// Sends a request such as `GET /ping`; a null body is left out.
pub(super) async fn expect(api: &Router, request: &str, body: Value, status: u16) -> String {
    let (method, path) = request.split_once(' ').unwrap();
    let answer = send(api, method, path, Some(body).filter(|body| !body.is_null())).await;
    assert_eq!(answer.status, status, "{request}: {}", answer.text);
    answer.text
}

#[tokio::test]
async fn every_described_operation_respects_every_role() {
    let description = description().await;
    for role in [Role::Viewer, deployer("/other"), deployer("/shop"), Role::Operator] {
        let unlimited = routes().await;
        let before = get(&unlimited, "/v2/groups").await.text;
        let api = with_role(&unlimited, role.clone());
        for operation in description.operations() {
            let (template, path) = (operation.path, operation.example_target());
            let method = &*operation.method.to_uppercase();
            let answer = send(&api, method, &path, example_body(&operation)).await;
            let context = format!("{role}: {method} {path}: {} {}", answer.status, answer.text);

            let is_ruled_out = match (&role, operation.text("x-role")) {
                (Role::Operator, _) => false,
                // Of what a balancer may do, users may only read the routes.
                (_, "balancer") => template != "/ekiden/v1/routes",
                (Role::Viewer, "deployer") | (_, "operator") => true,
                _ => false,
            };
            let is_refused = answer.status == 403 && answer.text.contains("`dana` is a");
            assert_eq!(is_refused, is_ruled_out, "{context}");
            if role == deployer("/other") && answer.status == 200 {
                let is_documentation =
                    ["openapi", "schemas", "help"].iter().any(|word| path.contains(word));
                assert!(is_documentation || !answer.text.contains("shop"), "{context}");
            }
            if !role.may_deploy("/shop") {
                assert_eq!(get(&unlimited, "/v2/groups").await.text, before, "{context}");
            }
        }
    }
}

#[tokio::test]
async fn a_deployer_manages_only_the_named_volumes_of_its_groups() {
    let (api, path) = (routes().await, "/ekiden/v1/volumes/%2Fshop%2Fdata");
    let [own, other] = ["/shop", "/other"].map(|it| with_role(&api, deployer(it)));
    for (method, body, status) in [("PUT", json!({"size": 1}), 202), ("DELETE", Value::Null, 204)] {
        let request = format!("{method} {path}");
        expect(&other, &request, body.clone(), 403).await;
        expect(&own, &request, body, status).await;
    }
}

#[tokio::test]
async fn an_unlisted_route_is_for_operators_only() {
    let new = Router::new().route("/new", axum::routing::get(|| async { "new" }));
    let api = router(Api::new(TestMarathon::leading().0, CancellationToken::new()), new);
    for (role, status) in [(Role::Viewer, 403), (deployer("/"), 403), (Role::Operator, 200)] {
        expect(&with_role(&api, role), "GET /new", Value::Null, status).await;
    }
}

#[tokio::test]
async fn a_deployer_neither_sees_nor_changes_the_rest_of_a_shared_deployment() {
    let (cluster, api) = TestMarathon::leading();
    let both = json!([app("/shop/web"), app("/bank/vault")]);
    let started = accepted(&api, "PUT", "/v2/apps", Some(both.clone())).await;
    let [id, version] = ["deploymentId", "version"].map(|name| started[name].as_str().unwrap());
    let dana = with_role(&api, deployer("/shop"));
    let sees_its_part = async |path: &str| {
        let text = get(&dana, path).await.text;
        assert!(text.contains("/shop/web") && !text.contains("bank"), "{path}: {text}");
    };
    for path in ["/v2/apps", "/v2/groups", "/v2/queue", "/v2/deployments", "/ekiden/v1/changes"] {
        sees_its_part(path).await;
    }
    sees_its_part(&format!("/v2/groups/versions/{version}")).await;
    let tasks: Vec<_> = cluster.offer("S1").iter().map(ToString::to_string).collect();
    for (request, body) in [
        ("POST /v2/apps", app("/shopping")),
        ("PUT /v2/apps?force=true", both),
        ("PUT /v2/apps/shop/web?force=true", json!({"instances": 2})),
        ("DELETE /v2/apps/shop/web/tasks?scale=true&force=true", Value::Null),
        ("POST /v2/tasks/delete", json!({"ids": tasks})),
        ("PUT /v2/groups?force=true", json!({"groups": [{"id": "shop"}]})),
        ("PUT /v2/groups?dryRun=true", json!({"scaleBy": 2})),
        ("POST /v2/groups", json!({"id": "/empty"})),
        ("DELETE /v2/queue/bank/vault/delay", Value::Null),
        ("DELETE /ekiden/v1/strategies/bank/vault", Value::Null),
        ("PUT /ekiden/v1/secrets/shop", json!("belongs to the root group")),
    ] {
        expect(&dana, request, body, 403).await;
    }
    for request in [
        format!("DELETE /v2/deployments/{id}"),
        format!("DELETE /v2/deployments/{id}?force=true"),
        format!("POST /ekiden/v1/deployments/{id}/pause"),
        format!("POST /ekiden/v1/changes/{version}/rollback?scope=/&to=before&force=true"),
    ] {
        assert!(!expect(&dana, &request, Value::Null, 403).await.contains("bank"));
    }
    let state = cluster.snapshot().unwrap();
    assert_eq!((state.changes.len(), state.deployments.len(), cluster.killed().len()), (1, 1, 0));
}

#[tokio::test]
async fn a_deployer_works_in_its_group_under_its_name_and_gets_its_events() {
    let (_, api) = TestMarathon::leading();
    let dana = with_role(&api, deployer("/eu/shop"));
    let mut events = open(&dana, "/v2/events").await;
    expect(&api, "POST /v2/apps", app("/bank/vault"), 201).await;
    let started = accepted(&dana, "PUT", "/v2/apps/eu/shop/web", Some(app("/eu/shop/web"))).await;
    assert_eq!(events.next().await.unwrap().0, "event_stream_attached");
    assert_eq!(events.next().await.unwrap().1["groupId"], "/eu/shop");
    assert_eq!(get(&dana, "/ekiden/v1/changes").await.json()["changes"][0]["user"], "dana");
    let cancel = format!("DELETE /v2/deployments/{}", started["deploymentId"].as_str().unwrap());
    expect(&dana, &cancel, Value::Null, 200).await;
    expect(&dana, "PUT /ekiden/v1/secrets/eu/shop/db", json!("value"), 200).await;
}

#[tokio::test]
async fn a_viewer_gets_names_without_values_and_cannot_write_them_back() {
    let (_, api) = TestMarathon::leading();
    let viewer = with_role(&api, Role::Viewer);
    let mut events = open(&viewer, "/v2/events?event_type=deployment_info").await;
    let mut web = app("/shop/web");
    (web["env"], web["configFiles"]) = (json!({"NAME": "tiger"}), json!({"/a.conf": "tiger"}));
    let started = accepted(&api, "PUT", "/v2/apps/shop/web", Some(web)).await;
    let version = started["version"].as_str().unwrap();
    let (change, stored) =
        (format!("/ekiden/v1/changes/{version}"), format!("/v2/apps/shop/web/versions/{version}"));
    for path in
        ["/v2/apps", "/v2/groups?pretty", "/v2/queue", "/ekiden/v1/definitions", &change, &stored]
    {
        let [whole, shown] = [get(&api, path).await.text, get(&viewer, path).await.text];
        assert!(
            whole.contains("tiger") && shown.contains("NAME") && !shown.contains("tiger"),
            "{path}: {shown}"
        );
    }
    let event = events.next().await.unwrap().1.to_string();
    assert!(event.contains("NAME") && !event.contains("tiger"), "{event}");
    let copy = get(&viewer, "/ekiden/v1/definitions/shop/web").await.json();
    expect(&api, "PUT /v2/apps/shop/web?force=true", copy, 422).await;
}

#[tokio::test]
async fn only_operators_may_define_apps_with_access_to_the_agent_host() {
    let volumes = json!([{"hostPath": "/data", "containerPath": "/data", "mode": "RO"}]);
    let parameters = json!([{"key": "pid", "value": "host"}]);
    for (reason, definition) in [
        ("outside Docker", json!({"cmd": "x"})),
        ("privileged", json!({"container": {"docker": {"image": "x", "privileged": true}}})),
        ("`/data`", json!({"container": {"docker": {"image": "x"}, "volumes": volumes}})),
        ("`pid`", json!({"container": {"docker": {"image": "x", "parameters": parameters}}})),
        ("`fetch`", json!({"container": {"docker": {"image": "x"}}, "uris": ["/data/a"]})),
    ] {
        let (_, api) = TestMarathon::leading();
        let (dana, put) = (with_role(&api, deployer("/shop")), "PUT /v2/apps/shop/web?force=true");
        assert!(expect(&dana, put, definition.clone(), 403).await.contains(reason), "{reason}");
        expect(&api, put, definition, 201).await;
        expect(&dana, put, json!({"cmd": "y"}), 403).await;
        expect(&dana, put, json!({"instances": 2}), 200).await;
        expect(&dana, "POST /v2/apps/shop/web/restart?force=true", Value::Null, 200).await;
        expect(&dana, "DELETE /v2/apps/shop/web", Value::Null, 200).await;
    }
}

#[tokio::test]
async fn a_trusted_deployer_runs_commands_but_only_in_its_groups() {
    let settings = marathon_core::Settings { trusts_deployers: true, ..Default::default() };
    let (_, api) = TestMarathon::start_with(settings, true, CancellationToken::new());
    let dana = with_role(&api, deployer("/shop"));
    expect(&dana, "PUT /v2/apps/shop/web", json!({"cmd": "x"}), 201).await;
    expect(&dana, "PUT /v2/apps/bank/web", json!({"cmd": "x"}), 403).await;
}

#[tokio::test]
async fn a_deployers_executor_must_run_in_docker() {
    let api = with_role(&TestMarathon::leading().1, deployer("/shop"));
    let outside = json!({"id": "/shop/a", "cmd": "x", "executor": "/opt/run"});
    assert!(expect(&api, "POST /v2/apps", outside, 403).await.contains("outside Docker"));
    let mut inside = app("/shop/a");
    inside["executor"] = json!("/opt/run");
    expect(&api, "POST /v2/apps", inside, 201).await;
}

#[test]
fn a_deployer_gets_the_messages_of_its_own_executors_only() {
    let message = wire::marathon::Event::FrameworkMessage(wire::marathon::FrameworkMessage {
        slave_id: "S".to_owned(),
        executor_id: "marathon-shop_a.instance-1._app.1".to_owned(),
        message: Vec::new(),
        timestamp: String::new(),
    });
    for (group, is_shown) in [("/shop", true), ("/marathon-shop", false)] {
        let scope = marathon_core::access::Scope::from_iter(model::PathId::parse(group));
        assert_eq!(scope.shows_event(&message), is_shown, "{group}");
    }
}

#[tokio::test]
async fn a_deployers_app_gets_the_bridge_and_only_the_secrets_that_are_shared() {
    let operator = routes().await;
    let dana = with_role(&operator, deployer("/team"));
    let created = expect(&dana, "POST /v2/apps", app("/team/web"), 201).await;
    assert!(created.contains("container/bridge"), "{created}");
    let (mut on_host, mut reader) = (app("/team/host"), app("/team/reader"));
    on_host["networks"] = json!([{"mode": "host"}]);
    assert!(expect(&dana, "POST /v2/apps", on_host, 403).await.contains("host's network"));

    reader["secrets"] = json!({"db": {"source": "/db"}});
    reader["env"] = json!({"DB": {"secret": "db"}});
    expect(&operator, "PUT /ekiden/v1/secrets/db", json!("a"), 200).await;
    assert!(expect(&dana, "POST /v2/apps", reader.clone(), 403).await.contains("--shared"));
    expect(&dana, "PUT /ekiden/v1/secrets/db?shared=true", json!("a"), 403).await;
    expect(&operator, "PUT /ekiden/v1/secrets/db?shared=true", json!("a"), 200).await;
    expect(&operator, "PUT /ekiden/v1/secrets/db", json!("b"), 200).await;
    expect(&dana, "POST /v2/apps", reader.clone(), 201).await;

    expect(&operator, "PUT /ekiden/v1/secrets/db?shared=false", json!("c"), 200).await;
    expect(&dana, "PUT /v2/apps/team/reader?force=true", json!({"mem": 99}), 200).await;
    reader["id"] = json!("/team/second");
    expect(&dana, "POST /v2/apps", reader, 403).await;
}
