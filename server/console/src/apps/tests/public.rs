//! The public routes that the console serves.

use axum::Extension;
use serde_json::Value;
use web::auth::policy::samples::deployer;
use wire::status;

use super::pods::post;
use super::*;

#[tokio::test]
async fn a_deployer_learns_nothing_of_other_groups() {
    let core = Core::new();
    let [_, foreign] = ["/shop/mine", "/bank/vault"].map(|id| {
        core.create(&command(id), 1);
        core.run_on("S1").remove(0)
    });
    let router = core.router().layer(Extension(deployer()));
    let list = get(router.clone(), status::APPS_PATH, &[]).await.body;
    assert!(list.contains("/shop/mine") && !list.contains("bank"), "{list}");
    let sandbox = format!("/frameworks/F-0000/executors/{foreign}/runs/latest");
    for (path, status) in [
        (format!("{}?id=/bank/vault", status::APP_PATH), 404),
        (format!("{}/{foreign}/download/stdout", status::TASKS_PATH), 404),
        (format!("/ekiden/v1/agents/S1/files/download?path={sandbox}/stdout"), 403),
    ] {
        let answer = get(router.clone(), &path, &[]).await;
        assert_eq!(answer.status, status, "{path}: {}", answer.body);
        assert!(json::<Value>(&answer.body)["message"].is_string(), "{path}: {}", answer.body);
    }
    let review = format!("{}?id=/bank/vault", status::REVIEW_PATH);
    assert_eq!(post(router, &review, "{}".to_owned()).await.0, 404);
}
