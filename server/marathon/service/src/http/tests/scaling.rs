//! `autoscale`, as clients of the API see it.

use serde_json::{Value, json};

use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, accepted};

const PUT: &str = "PUT /v2/apps/shop/web?force=true";

fn web() -> Value {
    json!({"cmd": "a", "autoscale": {"min": 2, "max": 8, "cpuPercent": 70}})
}

#[tokio::test]
async fn only_an_update_of_nothing_but_instances_sets_the_number() {
    let api = TestMarathon::leading().1;
    expect(&api, PUT, web(), 201).await;
    expect(&api, PUT, json!({"instances": 5}), 200).await;
    assert!(expect(&api, PUT, json!({"instances": 9}), 422).await.contains("between 2 and 8"));
    expect(&api, PUT, json!({"cmd": "b", "instances": 3}), 200).await;
    expect(&api, &format!("{PUT}&partialUpdate=false"), json!({"cmd": "c"}), 200).await;
    let app = accepted(&api, "GET", "/v2/apps/shop/web", None).await["app"].take();
    assert_eq!(
        (&app["instances"], &app["cmd"], app.get("autoscale")),
        (&json!(5), &json!("c"), None)
    );

    let listed =
        accepted(&api, "GET", "/ekiden/v1/scaling?scope=/shop", None).await["apps"][0].take();
    assert_eq!([&listed["instances"], &listed["autoscale"]["max"]], [5, 8]);
    assert_eq!(
        [&listed["course"]["steps"][0]["from"], &listed["course"]["steps"][0]["to"]],
        [2, 5]
    );
    let stranger = with_role(&api, deployer("/blog"));
    assert_eq!(accepted(&stranger, "GET", "/ekiden/v1/scaling", None).await, json!({"apps": []}));
}
