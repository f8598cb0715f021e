//! The plan for a pasted compose file.

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use console_data::compose::{PATH, Plan};
use tower::ServiceExt as _;
use web::auth::policy::samples::deployer;

use super::{Core, Router, command};

async fn plan(router: &Router, group: &str, members: &str) -> Plan {
    let text = format!("services: {{a: {{image: i, {members}}}}}");
    let body = serde_json::json!({"text": text, "group": group, "lang": "zh-CN"}).to_string();
    let request =
        Request::post(PATH).header("host", "m:8080").header("content-type", "application/json");
    let answer = router.clone().oneshot(request.body(Body::from(body)).unwrap()).await.unwrap();
    serde_json::from_slice(&to_bytes(answer.into_body(), usize::MAX).await.unwrap()).unwrap()
}

#[tokio::test]
async fn a_pasted_file_gets_neither_the_files_nor_the_variables_of_the_master() {
    let plan = plan(&Core::new().router(), "", "user: $PATH, env_file: /etc/passwd").await;
    assert_eq!([plan.variables, plan.files], [["PATH"], ["/etc/passwd"]]);
    assert!(plan.refusal.unwrap().text.starts_with("缺少文件") && plan.requests.is_empty());
}

#[tokio::test]
async fn a_deployer_gets_requests_only_within_its_rights_and_learns_of_no_other_app() {
    let core = Core::new();
    core.create(&command("/bank/a"), 1);
    let router = core.router().layer(Extension(deployer()));
    for (group, members, is_allowed) in [
        ("/shop", "ports: ['80:80'], volumes: ['data:/data'], scale: 2", true),
        ("/shop", "privileged: true, restart: 'no'", false),
        ("/bank", "", false),
    ] {
        let Plan { requests, refusal, fit, .. } = plan(&router, group, members).await;
        assert_eq!(
            (refusal, !requests.is_empty(), fit.unwrap().beyond.is_none()),
            (None, is_allowed, is_allowed)
        );
    }
}

#[tokio::test]
async fn a_wrong_group_takes_no_field_away() {
    let plan = plan(&Core::new().router(), "我的 店", "user: $WHO").await;
    assert!(plan.variables == ["WHO"] && plan.refusal.unwrap().text.starts_with("分组"));
}
