//! Who may do what with volumes, and how requests about them are refused.

use axum::Router;
use model::{Role, TaskState};
use serde_json::{Value, json};
use volumes_core::ROLE;

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, get};

fn with_volumes(id: &str, volumes: &Value) -> Value {
    json!({"id": id, "cpus": 0.1, "container": {"docker": {"image": "postgres"}, "volumes": volumes}})
}

fn database(id: &str) -> Value {
    let volumes = json!([
        {"containerPath": "data", "mode": "RW", "persistent": {"size": 100}},
        {"containerPath": "/var/lib/data", "hostPath": "data", "mode": "RW"},
    ]);
    with_volumes(id, &volumes)
}

fn external(id: &str) -> Value {
    let volume = json!({"name": "media", "provider": "dvdi", "options": {"dvdi/driver": "local"}});
    with_volumes(id, &json!([{"containerPath": "/media", "external": volume}]))
}

/// Starts a database, and returns the path of its volume.
async fn start(cluster: &TestMarathon, api: &Router, id: &str) -> String {
    expect(api, "POST /v2/apps", database(id), 201).await;
    cluster.report(&cluster.offer_to(Role::from(ROLE), "S1")[0], "S1", TaskState::Running);
    let tasks = get(api, &format!("/v2/apps{id}/tasks")).await.json();
    format!("/ekiden/v1/volumes/{}", tasks["tasks"][0]["localVolumes"][0]["uuid"].as_str().unwrap())
}

#[tokio::test]
async fn a_deployer_uses_the_persistent_volumes_of_its_groups_and_no_others() {
    let (cluster, api) = TestMarathon::leading();
    let dana = with_role(&api, deployer("/shop"));
    let foreign = start(&cluster, &api, "/bank/db").await;
    let own = start(&cluster, &dana, "/shop/db").await;
    expect(&dana, &format!("POST {foreign}/wipe"), Value::Null, 404).await;
    expect(&api, &format!("POST {foreign}/wipe"), Value::Null, 204).await;
    expect(&dana, &format!("POST {own}/wipe"), Value::Null, 204).await;
    cluster.killed().iter().for_each(|task| cluster.report(task, "S1", TaskState::Killed));

    expect(&dana, &format!("POST {foreign}/give"), json!({"app": "/shop/db"}), 404).await;
    expect(&dana, &format!("POST {own}/give"), json!({"app": "/bank/db"}), 403).await;
    expect(&dana, &format!("DELETE {own}"), Value::Null, 403).await;
    expect(&dana, &format!("POST {own}/give"), json!({"app": "/shop/db"}), 204).await;
}

#[tokio::test]
async fn external_volumes_and_other_host_paths_are_for_operators() {
    let (_, api) = TestMarathon::leading();
    let dana = with_role(&api, deployer("/shop"));
    let mut beside = database("/shop/db");
    beside["container"]["volumes"][1]["hostPath"] = json!("./other");
    for (app, reason) in
        [(external("/shop/media"), "external volume `media`"), (beside, "host volume `./other`")]
    {
        assert!(expect(&dana, "POST /v2/apps", app.clone(), 403).await.contains(reason));
        expect(&api, "POST /v2/apps", app, 201).await;
    }
}

#[tokio::test]
async fn a_volume_is_neither_deleted_nor_given_while_its_instance_has_it() {
    let (cluster, api) = TestMarathon::leading();
    let volume = start(&cluster, &api, "/db").await;
    let (give, delete) = (format!("POST {volume}/give"), format!("DELETE {volume}"));
    assert!(expect(&api, &delete, Value::Null, 409).await.contains("wipe that instance first"));
    expect(&api, "DELETE /v2/apps/db/tasks?wipe=true", Value::Null, 200).await;
    assert!(expect(&api, &give, json!({"app": "/db"}), 409).await.contains("still stopping"));
    cluster.report(&cluster.killed()[0], "S1", TaskState::Killed);
    expect(&api, &give, json!({"app": "/nothing"}), 404).await;
    expect(&api, &give, json!({"app": "/db", "replace": "x"}), 422).await;
    expect(&api, &delete, Value::Null, 204).await;
    assert!(expect(&api, &give, json!({"app": "/db"}), 409).await.contains("being deleted"));
}

#[tokio::test]
async fn a_deployer_copies_only_its_own_volumes_and_gets_no_key() {
    let (cluster, api) = TestMarathon::leading();
    let (dana, viewer) =
        (with_role(&api, deployer("/shop")), with_role(&api, web::auth::Role::Viewer));
    let (foreign, own) =
        (start(&cluster, &api, "/bank/db").await, start(&cluster, &dana, "/shop/db").await);
    for action in ["snapshots", "move", "restore", "cancel", "verify", "accept"] {
        expect(&dana, &format!("POST {foreign}/{action}"), json!({}), 404).await;
        expect(&viewer, &format!("POST {own}/{action}"), json!({}), 403).await;
    }
    expect(&dana, &format!("GET {foreign}/snapshots"), Value::Null, 404).await;
    expect(&viewer, &format!("GET {own}/snapshots"), Value::Null, 200).await;
    expect(&dana, &format!("POST {own}/restore"), json!({"app": "/bank/db"}), 403).await;
    expect(&dana, "PUT /ekiden/v1/protection/bank/db", json!({"offsite": true}), 403).await;
    expect(&dana, "PUT /ekiden/v1/protection/shop/db", json!({"offsite": true}), 200).await;
    for (user, status) in [(&dana, 403), (&api, 200)] {
        expect(user, "PUT /ekiden/v1/default-protection", json!({"copies": 2}), status).await;
    }
    assert_eq!(get(&viewer, "/ekiden/v1/default-protection").await.json()["copies"], 2);
    expect(&dana, &format!("POST {own}/snapshots"), Value::Null, 202).await;
    expect(&dana, &format!("POST {own}/key"), Value::Null, 403).await;
    assert!(expect(&api, &format!("POST {own}/key"), Value::Null, 200).await.contains("password"));
}

#[tokio::test]
async fn a_wrong_request_about_copies_is_told_why_and_changes_nothing() {
    let (cluster, api) = TestMarathon::leading();
    let volume = start(&cluster, &api, "/db").await;
    expect(&api, "POST /v2/apps", json!({"id": "/plain", "cmd": "true"}), 201).await;
    let (protect, restore) = ("PUT /ekiden/v1/protection/db", format!("POST {volume}/restore"));
    for (request, body, status, reason) in [
        (protect, json!({"every_seconds": 9}), 422, "from 10 to"),
        (protect, json!({"copies": 0}), 422, "nowhere"),
        (protect, json!({"restore_on_loss": true}), 422, "every_seconds"),
        (protect, json!({"max_loss_seconds": 1}), 422, "from 10 to"),
        (&format!("POST {volume}/verify"), Value::Null, 409, "no snapshot"),
        (&format!("POST {volume}/accept"), Value::Null, 409, "outdated or superseded"),
        (protect, json!([]), 422, "Invalid JSON"),
        (protect, json!({"every": 60}), 422, "every"),
        ("PUT /ekiden/v1/protection/plain", json!({"copies": 2}), 422, "no persistent volume"),
        (&restore, json!({"app": "/new"}), 409, "no snapshot"),
        (&restore, json!({"snapshot": 1}), 422, "no snapshot 1"),
        (&format!("POST {volume}/move"), json!({"host": ""}), 422, "host name"),
        (&format!("POST {volume}/cancel"), Value::Null, 409, "not being moved"),
    ] {
        let answer = expect(&api, request, body, status).await;
        assert!(answer.contains(reason), "{request}: {answer}");
    }
    expect(&api, "GET /v2/apps/new", Value::Null, 404).await;
    assert_eq!(
        get(&api, "/ekiden/v1/protection/db").await.json(),
        json!(wire::volumes::Protection::default())
    );
}
