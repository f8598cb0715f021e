//! One-off containers.

use serde_json::Value::Null;
use serde_json::json;
use web::auth::Role;
use wire::jobs::{List, PATH};

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, get};

#[tokio::test]
async fn a_deployer_runs_only_what_it_could_define_in_its_groups() {
    let api = TestMarathon::leading().1;
    let image = json!({"docker": {"image": "db", "network": "BRIDGE"}});
    let mut of_host = image.clone();
    of_host["volumes"] = json!([{"containerPath": "/host", "hostPath": "/", "mode": "RW"}]);
    expect(&api, "PUT /v2/apps/shop/db", json!({"container": image, "instances": 0}), 201).await;
    expect(&api, "PUT /v2/apps/shop/host", json!({"container": of_host, "instances": 0}), 201)
        .await;
    expect(&api, "PUT /ekiden/v1/jobs/shop/seed", json!({"task": {"container": image}}), 200).await;
    let service = json!({"machine": {"networkOf": "host"}});
    let beside = json!({"container": {"docker": {"image": "db"}}, "instances": 0, "portDefinitions": [], "service": service});
    expect(&api, "PUT /v2/apps/shop/side", beside, 201).await;
    let [owner, other, viewer] =
        [deployer("/shop"), deployer("/blog"), Role::Viewer].map(|it| with_role(&api, it));
    for (caller, name, body, status, words) in [
        (&owner, "db", json!({"command": ["id"], "user": "0"}), 201, "/shop/db-run-"),
        (&owner, "seed", Null, 201, "/shop/seed-run-"),
        (&api, "host", Null, 201, "/shop/host-run-"),
        (&owner, "host", Null, 403, "can give access to the agent"),
        (&owner, "side", Null, 403, "'/shop/host' has"),
        (&owner, "db", json!({"privileged": true}), 422, "privileged"),
        (&owner, "gone", Null, 404, "no app or job"),
        (&other, "db", Null, 403, "outside your groups"),
        (&other, "gone", Null, 403, "outside your groups"),
        (&viewer, "db", Null, 403, "viewer"),
    ] {
        let text =
            expect(caller, &format!("POST /ekiden/v1/one-offs/shop/{name}"), body, status).await;
        assert!(text.contains(words), "{name}: {text}");
    }
    let List { jobs } = serde_json::from_value(get(&api, PATH).await.json()).unwrap();
    assert_eq!(Vec::from_iter(jobs.iter().map(|it| it.active)), [1, 1, 0, 1]);
}
