//! Who may put what on the cluster's network.

use serde_json::{Value, json};
use web::auth::Role;

use super::TestMarathon;
use super::description::routes;
use super::roles::{deployer, expect, with_role};

fn with_vip(vip: &str) -> Value {
    let container = json!({"docker": {"image": "a"}, "portMappings": [{"labels": {"VIP_0": vip}}]});
    json!({"instances": 0, "networks": [{"name": "ekiden"}], "container": container})
}

#[tokio::test]
async fn a_deployer_cannot_take_the_vips_of_others() {
    let operator = routes().await;
    expect(&operator, "PUT /v2/apps/a", with_vip("10.80.0.1:53"), 422).await;
    expect(&operator, "PUT /v2/apps/shopping/db", with_vip("/shopping/db:1"), 201).await;
    expect(&operator, "PUT /v2/apps/shop/granted", with_vip("/db:1"), 201).await;
    let dana = with_role(&operator, deployer("/shop"));
    for (vip, status) in
        [("/blog:1", 403), ("192.0.2.1:1", 403), ("/shop/pingdb:1", 403), ("/shop/db:1", 201)]
    {
        expect(&dana, "PUT /v2/apps/shop/db", with_vip(vip), status).await;
    }
    expect(&dana, "PUT /v2/apps/shop/granted", with_vip("/db:2"), 200).await;
}

#[tokio::test]
async fn only_an_operator_isolates() {
    let (put, get) = ("PUT /ekiden/v1/network/isolation", "GET /ekiden/v1/network/isolation");
    let state = |isolated| json!({"isolated": isolated});
    let operator = TestMarathon::leading().1;
    for is_isolated in [true, false] {
        expect(&operator, put, state(is_isolated), 200).await;
        for role in [Role::Viewer, deployer("/")] {
            let user = with_role(&operator, role);
            expect(&user, put, state(!is_isolated), 403).await;
            let seen = expect(&user, get, Value::Null, 200).await;
            assert_eq!(serde_json::from_str::<Value>(&seen).unwrap(), state(is_isolated));
        }
    }
}

#[tokio::test]
async fn a_deployers_one_off_container_is_in_the_zones_that_an_operator_has_given_its_app() {
    let operator = TestMarathon::leading().1;
    let task = json!({"container": {"docker": {"image": "a"}}, "networks": [{"name": "ekiden"}],
        "service": {"network": {"zones": {"blog_default": {}}}}});
    let mut app = task.clone();
    app["instances"] = json!(0);
    expect(&operator, "PUT /v2/apps/shop/guest", app, 201).await;
    let dana = with_role(&operator, deployer("/shop"));
    expect(&dana, "POST /ekiden/v1/one-offs/shop/guest", Value::Null, 201).await;
    for (name, origin) in [("db", "/shop/guest"), ("other-run-0000000a", "/shop/other")] {
        let job = json!({"oneOff": origin, "task": task});
        let refusal = expect(&dana, &format!("PUT /ekiden/v1/jobs/shop/{name}"), job, 403).await;
        assert!(refusal.contains("blog_default"), "{refusal}");
    }
}
