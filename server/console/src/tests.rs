//! Tests that send complete requests to the consoles, which answer from the sample cluster.

mod accounts;
mod audit;
mod history;
pub(crate) mod usage;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request, StatusCode};
use http_body_util::BodyExt;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use super::samples::{NOW, SampleCluster, stdout};
use super::{ChangeFeed, ConsoleConfig, cluster_router};

pub(super) fn config() -> ConsoleConfig {
    ConsoleConfig {
        serves_both: true,
        form_token: super::security::nonce().into(),
        cluster_port: 5050,
        apps_port: 8080,
        // Long enough that no page is sent without its data, even on a busy machine.
        deadline: Duration::from_secs(30),
        wall_ms: Arc::new(|| NOW),
        stop: CancellationToken::new(),
        marathon: None,
        alerts: None,
        bell: None,
        master: None,
        registrar: None,
        machines: None,
        trusts_deployers: false,
        masters: None,
        exposure: web::auth::Exposure::default(),
    }
}

pub(super) fn cluster() -> Router {
    cluster_router(Arc::new(SampleCluster::default()), ChangeFeed::new().1, config())
}

pub(super) struct TestResponse {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: String,
}

pub(super) async fn get(router: Router, path: &str, headers: &[(&str, &str)]) -> TestResponse {
    let mut request = Request::builder().uri(path).header("host", "127.0.0.1:5050");
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    send(router, request.body(Body::empty()).unwrap()).await
}

pub(super) async fn send(router: Router, request: Request<Body>) -> TestResponse {
    let response = router.oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    TestResponse {
        status: parts.status,
        headers: parts.headers,
        body: String::from_utf8_lossy(&body).into_owned(),
    }
}

pub(super) fn assert_has(page: &TestResponse, parts: &[&str]) {
    for part in parts {
        assert!(page.body.contains(part), "the page lacks {part:?}:\n{}", page.body);
    }
}

#[tokio::test]
async fn a_file_is_searched_forwards_or_backwards_from_an_offset() {
    let search = async |query: &str| {
        let path = format!("/ui/api/v1/agents/S1/files/search?path=%2Fsandbox%2Fstdout&{query}");
        get(cluster(), &path, &[]).await
    };
    let text = stdout();
    let first = text.find("日志").unwrap();
    let answer = search("text=%E6%97%A5%E5%BF%97").await;
    let expected = format!("{{\"found\":{first},\"next\":null,\"size\":{}}}", text.len());
    assert_eq!((answer.status, answer.body), (StatusCode::OK, expected));
    let last = text.rfind("GET").unwrap();
    let answer = search(&format!("text=GET&offset={}&back=true", text.len())).await;
    assert_has(&answer, &[&format!("\"found\":{last},")]);
    for invalid in ["text=x&offset=-1", "text=x&offset=many", "text=x&back=up"] {
        assert_eq!(search(invalid).await.status, StatusCode::BAD_REQUEST, "{invalid}");
    }
}

#[tokio::test]
async fn the_home_page_is_complete_without_javascript() {
    let page = get(cluster(), "/", &[]).await;
    assert_eq!(page.status, StatusCode::OK);
    assert!(!page.body.contains("Unreachable Tasks"), "an empty table takes room");
    let tasks = get(cluster(), "/ui/tasks", &[]).await;
    assert_has(&tasks, &["table-active-tasks", "No unreachable tasks.", "table-completed-tasks"]);
    assert_has(
        &page,
        &[
            "<!DOCTYPE html>",
            "lang=\"en\"",
            "data-theme=\"system\"",
            "data-testid=\"table-active-tasks\"",
            "data-testid=\"table-completed-tasks\"",
            "nginx.instance-f1a121be…",
            "182.48.115.239",
            "<td>6.8<",
            "3 days ago",
            "href=\"//127.0.0.1:8080/ui/apps\"",
        ],
    );
    assert_eq!(page.body.matches("data-testid=\"row\"").count(), 9);
    assert_eq!(
        page.body.matches("from history").count(),
        1,
        "one task ended under an earlier master"
    );
}

/// Guards against a race: the server renders the title after the view, by which time the title's signals may have been
/// disposed.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn concurrently_rendered_pages_all_have_their_title() {
    let site = cluster();
    let pages = (0..400).map(|_| tokio::spawn(get(site.clone(), "/", &[])));
    for page in pages.collect::<Vec<_>>() {
        let page = page.await.unwrap();
        assert_eq!(page.status, StatusCode::OK);
        assert_has(&page, &["<title>prod · Ekiden</title>"]);
    }
}

#[tokio::test]
async fn the_home_page_names_the_server_that_was_opened_and_what_its_figures_mean() {
    let page = get(cluster(), "/", &[]).await;
    assert_has(
        &page,
        &["<dd>127.0.0.1:5050<", "Mesos API 1.11", "since the election", "/ui/masters"],
    );
    assert_has(&get(cluster(), "/ui/masters", &[]).await, &["This is the only master."]);
}

#[tokio::test]
async fn the_address_chooses_the_columns_of_the_roles() {
    let page = get(cluster(), "/ui/roles?hide=gpus,nothing", &[]).await;
    assert_has(&page, &["CPUs<!></th>", "/ui/roles?hide=gpus,disk\"", "/ui/roles?hide=\""]);
    assert!(!page.body.contains("GPUs<!></th>"));
}

#[tokio::test]
async fn language_and_theme_come_from_the_request() {
    let page =
        get(cluster(), "/", &[("accept-language", "zh-CN,zh;q=0.9"), ("cookie", "theme=dark")])
            .await;
    assert_has(
        &page,
        &["lang=\"zh-CN\"", "data-theme=\"dark\"", "活动任务", "已完成任务", "3 天前"],
    );
    let page = get(cluster(), "/", &[("accept-language", "zh-CN"), ("cookie", "lang=en")]).await;
    assert_has(&page, &["lang=\"en\"", "Active Tasks"]);
}

#[tokio::test]
async fn list_filters_come_from_the_url() {
    let page = get(cluster(), "/?q=tomcat&c-q=basic-1", &[]).await;
    assert_eq!(page.body.matches("data-testid=\"row\"").count(), 3);
    assert_has(&page, &["value=\"tomcat\"", "basic-1.instance-c1f07e22…"]);
}

#[tokio::test]
async fn agents_and_frameworks_have_their_pages() {
    assert_has(
        &get(cluster(), "/ui/agents", &[]).await,
        &["data-testid=\"table-agents\"", "…232ffa42fe4f-S2", "rack:b"],
    );
    assert_has(
        &get(cluster(), "/ui/agents/6bc17bcc-433c-425e-b85e-232ffa42fe4f-S2", &[]).await,
        &["182.48.115.239", "nginx.instance-f1a121be…", "31000-32000"],
    );
    assert_has(
        &get(cluster(), "/ui/frameworks", &[]).await,
        &[
            "<a href=\"http://182.48.115.236:8080\" title=\"marathon\"",
            "<a href=\"http://182.48.115.236:8080\" title=\"182.48.115.236\"",
            "No inactive frameworks.",
        ],
    );
}

#[tokio::test]
async fn a_completed_framework_shows_when_it_ended() {
    let page = get(cluster(), "/ui/frameworks", &[]).await;
    let (_, rest) = page.body.split_once("table-completed-frameworks").unwrap();
    let (table, _) = rest.split_once("</table>").unwrap();
    assert!(table.contains("Ended") && table.contains("2 days ago"), "{table}");
    assert!(!table.contains("Re-Registered"), "{table}");
}

#[tokio::test]
async fn unknown_pages_and_agents_return_404() {
    for path in ["/ui/nowhere", "/ui/agents/S77"] {
        let page = get(cluster(), path, &[]).await;
        assert_eq!(page.status, StatusCode::NOT_FOUND);
        assert_has(&page, &["data-testid=\"way-back\""]);
    }
    let api = get(cluster(), "/ui/api/v1/nowhere", &[]).await;
    assert_eq!(
        (api.status, api.headers["content-type"].to_str().unwrap()),
        (StatusCode::NOT_FOUND, "application/json")
    );
    assert_eq!(get(cluster(), "/ui/api/v1/agents/S77", &[]).await.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn a_page_whose_data_is_late_is_sent_with_a_notice() {
    let config = ConsoleConfig { deadline: Duration::from_millis(50), ..config() };
    let slow =
        cluster_router(Arc::new(SampleCluster { is_slow: true }), ChangeFeed::new().1, config);
    let page = get(slow, "/", &[]).await;
    assert_eq!(page.status, StatusCode::OK);
    assert_has(&page, &["The data is taking too long."]);
}

#[tokio::test]
async fn pages_have_a_strict_content_security_policy() {
    let page = get(cluster(), "/", &[]).await;
    let policy = page.headers["content-security-policy"].to_str().unwrap();
    assert!(
        policy.contains("frame-ancestors 'none'") && !policy.contains("script-src 'unsafe-inline'"),
        "{policy}"
    );
    assert_eq!(page.headers["x-content-type-options"], "nosniff");
    let nonce = policy.split("'nonce-").nth(1).and_then(|rest| rest.split('\'').next()).unwrap();
    assert!(page.body.matches("<script").count() >= 2, "the page contains the data for hydration");
    // Check each script tag individually. Counting the nonces in the page would not work, because a preload link may
    // carry the nonce too.
    let mut tags = page.body.split("<script").skip(1).filter_map(|rest| rest.split('>').next());
    let attribute = format!("nonce=\"{nonce}\"");
    assert!(tags.all(|tag| tag.contains(&attribute)), "every script carries the nonce");
}

#[tokio::test]
async fn a_task_browse_url_redirects_to_its_sandbox() {
    let base = "/ui/agents/6bc17bcc-433c-425e-b85e-232ffa42fe4f-S2/frameworks/F/executors/E";
    let found = get(cluster(), &format!("{base}/tasks/T/browse"), &[]).await;
    assert_eq!(found.status, StatusCode::SEE_OTHER);
    assert_eq!(
        found.headers["location"],
        "/ui/agents/6bc17bcc-433c-425e-b85e-232ffa42fe4f-S2/browse?path=%2Fsandbox"
    );
}

#[tokio::test]
async fn a_preference_is_kept_in_a_cookie() {
    let kept = get(cluster(), "/ui/preferences?lang=zh&back=%2Fui%2Fagents%3Fq%3Da", &[]).await;
    assert_eq!(kept.status, StatusCode::SEE_OTHER);
    assert_eq!(kept.headers["location"], "/ui/agents?q=a");
    assert!(kept.headers["set-cookie"].to_str().unwrap().starts_with("lang=zh-CN;"));
    assert_eq!(get(cluster(), "/ui/preferences", &[]).await.status, StatusCode::BAD_REQUEST);
}

#[tokio::test]
async fn the_api_gives_the_same_data_as_json() {
    let home = get(cluster(), "/ui/api/v1/home?q=nginx", &[]).await;
    let home: console_data::Home = serde_json::from_str(&home.body).unwrap();
    assert_eq!((home.active.matching, home.active.total), (3, 6));
    let invalid = get(cluster(), "/ui/api/v1/tasks?scope=all", &[]).await;
    assert_eq!(invalid.status, StatusCode::BAD_REQUEST);
}

#[tokio::test]
async fn style_is_served_with_a_hashed_name() {
    let page = get(cluster(), "/", &[]).await;
    let start = page.body.find("/ui/assets/main-").unwrap();
    let href = page.body[start..].split('"').next().unwrap().to_owned();
    let style = get(cluster(), &href, &[]).await;
    assert!(style.body.contains("--sash"));
    assert!(style.headers["cache-control"].to_str().unwrap().contains("immutable"));
}

#[tokio::test]
async fn a_sandbox_page_lists_its_files_and_shows_the_tail_of_the_open_file() {
    let path = "/ui/agents/6bc17bcc-433c-425e-b85e-232ffa42fe4f-S2/browse?path=%2Fsandbox";
    let folder = get(cluster(), path, &[]).await;
    assert_has(
        &folder,
        &["data-testid=\"table-files\"", "data-key=\"/sandbox/stdout\"", "files/download?path="],
    );
    let open = get(cluster(), &format!("{path}&file=stdout"), &[]).await;
    assert_has(&open, &["data-testid=\"log-view\"", "中文日志：容器已启动 &lt;b&gt;", "class=\"e"]);
    let download = "/ui/api/v1/agents/6bc17bcc-433c-425e-b85e-232ffa42fe4f-S2/files/download?path=%2Fsandbox%2Fstdout";
    assert_eq!(get(cluster(), download, &[]).await.body, stdout());
}
