//! Tests the sign-in page, the actions available to each role, and the secrets pages.

use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode, Uri};
use axum::{Extension, Json, Router, routing};
use serde_json::json;
use tower::ServiceExt as _;
use web::auth::{Caller, Identity, Role};

use super::waiting_and_running;
use crate::tests::{assert_has, cluster, config, get};
use crate::{ChangeFeed, ConsoleConfig, apps_router};

const TOKEN: &str = "token-of-the-forms";

/// A console whose Marathon has one secret and is unable to restart the app that uses the secret.
fn console(role: Role) -> Router {
    let list =
        || async { Json(json!({"secrets": [{"path": "/shop/db", "used_by": ["/shop/web"]}]})) };
    let set = |uri: Uri, value: String| async move {
        assert_eq!(value, " open\nsesame\n");
        if uri.query() == Some("restart=true") {
            (StatusCode::CONFLICT, Json(json!({"message": "locked", "deployments": [{"id": "d"}]})))
        } else {
            (StatusCode::OK, Json(json!({})))
        }
    };
    let marathon = Router::new()
        .route("/ekiden/v1/secrets", routing::get(list))
        .route("/ekiden/v1/secrets/shop/db", routing::put(set));
    let config = ConsoleConfig { marathon: Some(marathon), form_token: TOKEN.into(), ..config() };
    let caller = Caller { identity: Identity::User { name: "ann".to_owned(), role }, acls: None };
    apps_router(Arc::new(waiting_and_running().console()), ChangeFeed::new().1, config)
        .layer(Extension(caller))
}

#[tokio::test]
async fn the_sign_in_page_has_a_form_and_nothing_about_the_cluster() {
    for router in [cluster(), console(Role::Operator)] {
        let page =
            get(router.clone(), "/ui/sign-in?next=%2Fui%2Fa%3Fq%3Db&problem=wrong", &[]).await;
        assert_eq!(page.status, StatusCode::OK);
        assert_has(
            &page,
            &[
                "value=\"/ui/a?q=b\"",
                "current-password",
                "password is wrong",
                "deployments&quot;:0",
            ],
        );
        for part in [TOKEN, "http-equiv", "hydrate", "navbar"] {
            assert!(!page.body.contains(part), "{part}");
        }
        let page = get(router, "/ui/sign-in?problem=throttled", &[("accept-language", "zh")]).await;
        assert_has(&page, &["一分钟后重试"]);
    }
}

#[tokio::test]
async fn a_viewer_sees_no_controls_that_change_anything() {
    let (viewer, operator) = (console(Role::Viewer), console(Role::Operator));
    for path in [
        "/ui/apps",
        "/ui/apps?modal=new-app",
        "/ui/apps?modal=new-database",
        "/ui/apps/nginx?modal=run",
        "/ui/apps/nginx?modal=scale",
        "/ui/apps/nginx/-/configuration",
        "/ui/apps/nginx/-/strategy",
        "/ui/apps/nginx/-/debug",
        "/ui/deployments",
        "/ui/secrets",
    ] {
        let controls = [
            "<dialog",
            "btn-restart",
            "btn-kill",
            "btn-create",
            "btn-scale",
            "btn-edit",
            "btn-pause",
            "btn-rollback",
            "row-menu",
            "strategy-save",
            "set-secret",
        ];
        let page = get(viewer.clone(), path, &[]).await;
        assert_has(&page, &[">ann<", ">Viewer<", "/ui/do/sign-out"]);
        assert_eq!(controls.iter().find(|control| page.body.contains(**control)), None, "{path}");
        let page = get(operator.clone(), path, &[]).await;
        assert!(controls.iter().any(|control| page.body.contains(*control)), "{path}");
    }
}

#[tokio::test]
async fn a_deployers_forms_are_prefilled_with_their_group() {
    let router = console(Role::Deployer { groups: vec!["/shop".to_owned(), "/team/a".to_owned()] });
    for (path, group) in [
        ("/ui/apps?modal=new-app", "/shop/"),
        ("/ui/apps?modal=new-app&group=/team", "/team/a/"),
        ("/ui/apps?modal=new-app&group=/shop/eu", "/shop/eu/"),
        ("/ui/jobs?modal=create-job", "/shop/"),
        ("/ui/apps?modal=new-database", "/shop/db"),
        ("/ui/secrets?modal=set-secret", "/shop/"),
    ] {
        assert_has(&get(router.clone(), path, &[]).await, &[&format!("value=\"{group}\"")]);
    }
}

#[tokio::test]
async fn a_secret_keeps_its_line_breaks_and_is_never_echoed() {
    let router = console(Role::Operator);
    assert_has(&get(router.clone(), "/ui/secrets", &[]).await, &["href=\"/ui/apps/shop/web\""]);
    for (fields, status) in
        [("path=/shop/db", 303), ("path=/shop/db&restart=true", 409), ("path=/shop/", 422)]
    {
        let form = format!("token={TOKEN}&{fields}&value=+open%0D%0Asesame%0D%0A");
        let request = Request::post("/ui/do/set-secret").header("sec-fetch-site", "same-origin");
        let answer = router.clone().oneshot(request.body(Body::from(form)).unwrap()).await.unwrap();
        assert_eq!(answer.status().as_u16(), status, "{fields}");
        let page = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        assert!(!String::from_utf8_lossy(&page).contains("sesame"), "{fields}");
    }
}
