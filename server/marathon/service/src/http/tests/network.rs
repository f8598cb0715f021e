//! Who may put what on the cluster's network.

use std::sync::Arc;

use axum::Router;
use model::formats;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::TestMarathon;
use super::description::routes;
use super::roles::{deployer, expect, with_role};
use crate::http::{Api, router};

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
async fn the_network_waits_until_every_master_knows_it() {
    let mut api = Api::new(TestMarathon::leading().0, CancellationToken::new());
    api.require = Arc::new(|format| format.require(formats::NETWORK.level - 1));
    let refusal =
        expect(&router(api, Router::new()), "PUT /v2/apps/a", with_vip("/a:1"), 422).await;
    assert!(refusal.contains("version 0.18.0"), "{refusal}");
}
