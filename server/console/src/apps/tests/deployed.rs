//! The view of a group from which compose files are translated.

use axum::Extension;
use serde_json::{Value, json};
use web::auth::policy::samples::deployer;
use web::auth::{Caller, Identity, Role};
use wire::projects::{DEPLOYED_PATH, Deployed};

use super::project::{draft, file};
use super::{Core, command};
use crate::tests::get;

const SHOP: &str = "
services:
  web: {image: web, environment: {WORD: tiger}, depends_on: {seed: {condition: service_completed_successfully}}}
  seed: {image: web, restart: 'no'}
";

#[tokio::test]
async fn only_those_who_may_deploy_a_group_get_its_view() {
    let core = Core::new();
    core.send(&core.console().propose(draft(file(SHOP, json!({})))).await.unwrap());
    for id in ["/shop/mine", "/shop/eu/inner", "/bank/vault"] {
        core.create(&command(id), 1);
    }
    let ask = async |caller: Caller, group: &str| {
        get(core.router().layer(Extension(caller)), &format!("{DEPLOYED_PATH}{group}"), &[]).await
    };
    let own = ask(deployer(), "/shop").await;
    let Deployed { apps, jobs, other_apps, .. } = super::json(&own.body);
    assert_eq!(Vec::from_iter(apps.keys().chain(jobs.keys())), ["web", "seed"]);
    assert_eq!(apps["web"]["env"]["WORD"], "tiger");
    assert_eq!(other_apps, ["/shop/mine"]);
    assert!(!own.body.contains("bank"), "{}", own.body);

    let identity = Identity::User { name: "vic".to_owned(), role: Role::Viewer };
    for (caller, group) in [(deployer(), "/bank"), (Caller { identity, acls: None }, "/shop")] {
        let refused = ask(caller, group).await;
        assert_eq!(refused.status, 403, "{group}: {}", refused.body);
        assert!(super::json::<Value>(&refused.body)["message"].is_string(), "{}", refused.body);
    }
}
