//! Tests dialog forms by submitting them as a browser does when JavaScript is disabled.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use tower::ServiceExt;

use super::waiting_and_running;
use crate::tests::config;
use crate::{ChangeFeed, ConsoleConfig, apps_router};

/// Requests that Marathon's API received: method, address and body.
type Requests = Arc<Mutex<Vec<String>>>;

/// A console backed by a fake Marathon API. That API rejects any request that does not set `force`.
fn console(requests: &Requests) -> Router {
    let requests = Arc::clone(requests);
    let handler = move |request: Request<Body>| async move {
        let (head, body) = request.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let body = String::from_utf8_lossy(&body);
        requests.lock().unwrap().push(format!("{} {} {body}", head.method, head.uri));
        if head.uri.query() == Some("force=true") {
            return axum::Json(serde_json::json!({"deploymentId": "d2"})).into_response();
        }
        let locked = serde_json::json!({"message": "locked <b>", "deployments": [{"id": "d1"}]});
        (StatusCode::CONFLICT, axum::Json(locked)).into_response()
    };
    let marathon = Some(Router::new().fallback(handler));
    let console = waiting_and_running().console();
    apps_router(Arc::new(console), ChangeFeed::new().1, ConsoleConfig { marathon, ..config() })
}

async fn text_of(response: Response) -> String {
    String::from_utf8(response.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap()
}

async fn dialog(router: &Router) -> String {
    let page = Request::get("/ui/apps/nginx?sort=started&modal=scale").header("host", "m:8080");
    text_of(router.clone().oneshot(page.body(Body::empty()).unwrap()).await.unwrap()).await
}

fn token_of(page: &str) -> &str {
    let (_, rest) = page.split_once("name=\"token\" value=\"").unwrap();
    rest.split('"').next().unwrap()
}

async fn send(router: &Router, origin: &str, form: String) -> Response {
    let request = Request::post("/ui/do/scale").header("host", "m:8080").header("origin", origin);
    let request = request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    router.clone().oneshot(request.body(Body::from(form)).unwrap()).await.unwrap()
}

#[tokio::test]
async fn a_dialog_form_works_without_javascript() {
    let requests = Requests::default();
    let router = console(&requests);
    let page = dialog(&router).await;
    assert!(page.contains("action=\"/ui/do/scale\""), "{page}");
    // Leaving the dialog returns to the page as it was.
    let (before, _) = page.split_once("data-testid=\"dialog-leave\"").unwrap();
    let link = &before[before.rfind('<').unwrap()..];
    assert!(link.contains("href=\"/ui/apps/nginx?sort=started\""), "{link}");
    assert!(
        !page.contains("http-equiv=\"refresh\""),
        "a refresh would discard what the user has typed"
    );
    let form = format!("token={}&subject=%2Fnginx&typed=3", token_of(&page));
    // A running deployment blocks the change, so the response page offers to force the change.
    let refused = send(&router, "http://m:8080", form.clone()).await;
    assert_eq!(refused.status(), StatusCode::CONFLICT);
    let refused = text_of(refused).await;
    assert!(
        refused.contains("locked &lt;b&gt;") && refused.contains("name=\"force\""),
        "{refused}"
    );
    let done = send(&router, "http://m:8080", format!("{form}&force=true")).await;
    assert_eq!(
        (done.status(), &done.headers()[header::LOCATION]),
        (StatusCode::SEE_OTHER, "/ui/apps/nginx".parse().as_ref().unwrap())
    );
    assert_eq!(
        *requests.lock().unwrap(),
        [
            "PUT /v2/apps/nginx {\"instances\": 3}",
            "PUT /v2/apps/nginx?force=true {\"instances\": 3}"
        ]
    );
}

#[tokio::test]
async fn the_scale_dialog_sets_and_removes_autoscale_without_javascript() {
    let requests = Requests::default();
    let router = console(&requests);
    let page = dialog(&router).await;
    let rule = "min=1&max=8&metric=requestsInFlight&target=20&scaleDownAfterSeconds=";
    for name in rule.split('&').filter_map(|it| it.split('=').next()).chain(["automatic"]) {
        assert!(page.contains(&format!("name=\"{name}\"")), "{name}");
    }
    let on = serde_json::json!({"min": 1, "max": 8, "requestsInFlight": 20});
    for (more, autoscale) in [("automatic=true", on), ("was_automatic=true", serde_json::json!({}))]
    {
        let form =
            format!("token={}&subject=%2Fnginx&force=true&typed=3&{rule}&{more}", token_of(&page));
        assert_eq!(send(&router, "http://m:8080", form).await.status(), StatusCode::SEE_OTHER);
        let sent = requests.lock().unwrap().pop().unwrap();
        let body: serde_json::Value =
            super::json(sent.strip_prefix("PUT /v2/apps/nginx?force=true ").unwrap());
        assert_eq!(body, serde_json::json!({"instances": 3, "autoscale": autoscale}));
    }
}

#[tokio::test]
async fn a_cross_site_form_or_one_without_the_token_is_refused() {
    let requests = Requests::default();
    let router = console(&requests);
    let page = dialog(&router).await;
    let token = token_of(&page);
    for (origin, form) in [
        ("http://evil.example", format!("token={token}&subject=%2Fnginx&typed=0")),
        ("http://m:8080", "token=guessed&subject=%2Fnginx&typed=0".to_owned()),
        ("http://m:8080", "subject=%2Fnginx&typed=0".to_owned()),
    ] {
        assert_eq!(send(&router, origin, form).await.status(), StatusCode::FORBIDDEN, "{origin}");
    }
    assert!(requests.lock().unwrap().is_empty(), "no request may reach Marathon");
}
