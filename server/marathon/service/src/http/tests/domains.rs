//! Domains, as clients of the API, deployers and balancers see them.

use axum::Router;
use net::certificate::seal::Purpose;
use serde_json::{Value, json};
use wire::certificates::{STORE_PATH, Sealed, State};

use super::cluster::seal;
use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, accepted, get};

const SETTINGS: &str = "PUT /ekiden/v1/domain-settings";

fn app(ports: &[u16], more: Value) -> Value {
    let mappings =
        Vec::from_iter(ports.iter().map(|it| json!({"containerPort": it, "hostPort": 0})));
    let mut app = json!({"cpus": 0.1, "networks": [{"mode": "container/bridge"}],
        "container": {"type": "DOCKER", "docker": {"image": "nginx"}, "portMappings": mappings}});
    more.as_object().into_iter().flatten().for_each(|(name, it)| app[name] = it.clone());
    app
}

async fn put(api: &Router, id: &str, more: Value, status: u16) -> String {
    expect(
        api,
        &format!("PUT /v2/apps{id}?force=true&partialUpdate=false"),
        app(&[80], more),
        status,
    )
    .await
}

async fn add(api: &Router, name: &str, app: &str, status: u16) -> String {
    expect(
        api,
        &format!("PUT /ekiden/v1/domains/{name}"),
        json!({"app": app, "https": "own"}),
        status,
    )
    .await
}

/// What the balancers are told: `NAME APP INDEX`.
async fn routed(api: &Router) -> Vec<String> {
    let routes = accepted(api, "GET", "/ekiden/v1/routes", None).await;
    let text = |it: &Value| it.as_str().unwrap().to_owned();
    let of_app =
        |app: &Value| {
            let all = app["domains"].as_array().into_iter().flatten();
            Vec::from_iter(all.map(|it| {
                format!("{} {} {}", text(&it["name"]), text(&app["id"]), it["port_index"])
            }))
        };
    routes["apps"].as_array().unwrap().iter().flat_map(of_app).collect()
}

#[tokio::test]
async fn an_added_domain_restarts_nothing_and_outlasts_all_that_happens_to_its_app() {
    let (cluster, api) = TestMarathon::leading();
    put(&api, "/shop/web", json!({}), 201).await;
    // The app is still locked by its first deployment.
    add(&api, "Shop.test.", "/shop/web", 204).await;
    cluster.run_on("S0");
    let before = accepted(&api, "GET", "/v2/apps/shop/web", None).await;
    add(&api, "shop.test/api", "/shop/web", 204).await;
    assert_eq!(accepted(&api, "GET", "/v2/apps/shop/web", None).await, before);
    assert!(cluster.killed().is_empty());

    let mut web = app(&[9000, 80], json!({"id": "web", "domains": []}));
    expect(&api, "PUT /ekiden/v1/projects/shop", json!({"group": {"apps": [web]}}), 200).await;
    assert_eq!(routed(&api).await, ["shop.test /shop/web 1", "shop.test/api /shop/web 1"]);
    expect(&api, "DELETE /ekiden/v1/projects/shop?force=true", Value::Null, 200).await;
    cluster.recover();
    assert!(routed(&api).await.is_empty());
    web["container"]["portMappings"] = json!([{"containerPort": 9000}]);
    expect(
        &api,
        "PUT /v2/apps/shop/web?force=true",
        json!({"container": web["container"], "networks": web["networks"]}),
        201,
    )
    .await;
    assert!(routed(&api).await.is_empty(), "another port is exposed in place of port 80");
    put(&api, "/shop/web", json!({}), 200).await;
    expect(&api, "DELETE /ekiden/v1/domains/SHOP.test/api", Value::Null, 204).await;
    assert_eq!(routed(&api).await, ["shop.test /shop/web 0"]);
}

#[tokio::test]
async fn a_declared_domain_restarts_nothing_and_survives_a_client_of_v2() {
    let (cluster, api) = TestMarathon::leading();
    put(&api, "/shop/web", json!({}), 201).await;
    cluster.run_on("S0");
    put(&api, "/shop/web", json!({"domains": ["shop.test"]}), 200).await;
    assert!(cluster.run_on("S1").is_empty() && cluster.killed().is_empty());
    assert_eq!(accepted(&api, "GET", "/v2/deployments", None).await, json!([]));
    assert!(!get(&api, "/v2/apps/shop/web").await.text.contains("shop.test"));
    put(&api, "/shop/web", json!({"mem": 64}), 200).await;
    let group = json!({"apps": [app(&[80], json!({"id": "web"}))]});
    expect(&api, "PUT /v2/groups/shop?force=true", group, 200).await;
    cluster.recover();
    assert_eq!(routed(&api).await, ["shop.test /shop/web 0"]);
    let refusal = expect(&api, "DELETE /ekiden/v1/domains/shop.test", Value::Null, 409).await;
    assert!(refusal.contains("in the definition of '/shop/web'"), "{refusal}");
    put(&api, "/shop/web", json!({"domains": []}), 200).await;
    assert!(routed(&api).await.is_empty());
}

#[tokio::test]
async fn a_name_leads_to_one_app_and_a_refusal_changes_nothing() {
    let api = TestMarathon::leading().1;
    put(&api, "/a", json!({"labels": {"HAPROXY_0_VHOST": "label.test"}}), 201).await;
    put(&api, "/b", json!({}), 201).await;
    add(&api, "a.test", "/a", 204).await;
    assert!(add(&api, "A.test", "/b", 409).await.contains("leads to '/a'"));
    put(&api, "/b", json!({"domains": ["a.test"]}), 409).await;
    put(&api, "/b", json!({"domains": ["label.test"]}), 409).await;
    add(&api, "label.test?force=true", "/b", 409).await;
    add(&api, "b.test", "/c", 404).await;
    add(&api, "b.test:80", "/b", 422).await;
    expect(&api, "PUT /ekiden/v1/domains/b.test", json!({"app": "/b", "port": 81}), 422).await;
    for (settings, status) in [
        (json!({"aliases": ["a.test"]}), 409),
        (json!({"password": "ann:tiger"}), 422),
        (json!({"strip_prefix": true}), 422),
    ] {
        let body = json!({"app": "/b", "settings": settings});
        expect(&api, "PUT /ekiden/v1/domains/b.test", body, status).await;
    }
    expect(&api, "DELETE /ekiden/v1/domains/b.test", Value::Null, 404).await;
    assert_eq!(routed(&api).await, ["a.test /a 0"]);
    add(&api, "a.test?force=true", "/b", 204).await;
    assert_eq!(routed(&api).await, ["a.test /b 0"]);
}

#[tokio::test]
async fn a_deployer_cannot_take_the_domain_of_another_group() {
    let api = TestMarathon::leading().1;
    let theirs = json!({"domains": ["own.test/x"], "labels": {"HAPROXY_0_VHOST": "Label.test:8000,*.wild.test"}});
    put(&api, "/bank/vault", theirs, 201).await;
    put(&api, "/bank/gone", json!({}), 201).await;
    add(&api, "added.test", "/bank/gone", 204).await;
    expect(&api, "DELETE /v2/apps/bank/gone?force=true", Value::Null, 200).await;
    let dana = with_role(&api, deployer("/shop"));
    put(&dana, "/shop", json!({"labels": {"HAPROXY_DEPLOYMENT_GROUP": "site"}}), 403).await;
    put(&dana, "/shop/web", json!({}), 201).await;
    for host in ["added.test", "ADDED.test.", "own.test", "label.test", "a.b.wild.test", "*.test"] {
        let declared = |name: String| json!({"domains": [{"name": name, "https": "none"}]});
        let labelled =
            |hosts: String| json!({"labels": {"HAPROXY_0_VHOST": hosts, "HAPROXY_0_PATH": "/y"}});
        let mut refusals = vec![
            add(&dana, &format!("{host}?force=true"), "/shop/web", 403).await,
            add(&dana, &format!("{host}/y"), "/shop/web", 403).await,
        ];
        for more in [
            declared(host.to_owned()),
            labelled(format!("a.example {host}")),
            labelled(format!("{host}:80")),
        ] {
            refusals.push(put(&dana, "/shop/web", more.clone(), 403).await);
            let mut new = app(&[80], more);
            new["id"] = "new".into();
            refusals.push(
                expect(
                    &dana,
                    "PUT /ekiden/v1/projects/shop?force=true",
                    json!({"group": {"apps": [new]}}),
                    403,
                )
                .await,
            );
        }
        for refusal in refusals {
            assert!(
                refusal.contains("outside your groups") && !refusal.contains("bank"),
                "{refusal}"
            );
        }
    }
    let alias = json!({"app": "/shop/web", "settings": {"aliases": ["a.wild.test"]}});
    expect(&dana, "PUT /ekiden/v1/domains/free.test", alias, 403).await;
    expect(&dana, "DELETE /ekiden/v1/domains/added.test", Value::Null, 404).await;
    add(&dana, "free.test", "/bank/vault", 403).await;
    add(&dana, "free.test", "/shop/web", 204).await;
    assert_eq!(routed(&dana).await, ["free.test /shop/web 0"]);
    expect(&dana, "DELETE /ekiden/v1/domains/free.test", Value::Null, 204).await;
}

#[tokio::test]
async fn a_deployer_keeps_the_part_of_a_host_that_an_operator_has_given_it() {
    let api = TestMarathon::leading().1;
    let labels = |path: &str, weight: &str| json!({"HAPROXY_0_VHOST": "all.test", "HAPROXY_0_PATH": path, "HAPROXY_0_BACKEND_WEIGHT": weight});
    put(&api, "/bank/vault", json!({"labels": labels("/", "1")}), 201).await;
    put(&api, "/shop/web", json!({"labels": labels("/shop", "1")}), 201).await;
    add(&api, "all.test/cart", "/shop/web", 204).await;
    let dana = with_role(&api, deployer("/shop"));
    put(&dana, "/shop/web", json!({"mem": 64, "labels": labels("/shop", "1")}), 200).await;
    put(&dana, "/shop/web", json!({"labels": labels("/login", "1")}), 403).await;
    put(&dana, "/shop/web", json!({"labels": labels("/shop", "9")}), 403).await;
    add(&dana, "all.test/cart", "/shop/web", 204).await;
    add(&dana, "all.test/login", "/shop/web", 403).await;
}

#[tokio::test]
async fn balancers_hear_of_an_authority_only_with_an_agreement() {
    let api = TestMarathon::leading().1;
    let state = async || {
        let sealed: Sealed = serde_json::from_value(get(&api, STORE_PATH).await.json()).unwrap();
        seal(1).open_message::<State>(Purpose::State, &sealed).unwrap()
    };
    let [certificate, key] = fixtures::tls::self_signed("ca.test");
    let good = json!({"directory": "https://ca.test/dir", "email": "a@b", "root": certificate, "agrees_to_terms": true});
    let before = state().await;
    for (member, value) in [
        ("agrees_to_terms", json!(false)),
        ("directory", json!("http://ca.test")),
        ("email", json!("a b@c")),
        ("root", json!(format!("{certificate}{key}"))),
    ] {
        let mut authority = good.clone();
        authority[member] = value;
        assert!(
            expect(&api, SETTINGS, json!({"authority": authority}), 422).await.contains(member)
        );
    }
    assert_eq!(state().await, before);
    expect(&api, SETTINGS, json!({"authority": good}), 200).await;
    let after = state().await;
    assert!(after.tag != before.tag && json!(after.authority) == good, "{after:?}");
}
