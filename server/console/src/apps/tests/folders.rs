//! Tests groups shown as folders, the label filter, and forms that act on several applications.

use axum::body::Body;
use axum::http::{Request, Uri};
use http_body_util::BodyExt;
use marathon_core::command::{ChangeGroup, GroupChange, GroupUpdate};
use tower::ServiceExt;

use super::*;
use crate::ConsoleConfig;

fn shop() -> Arc<Core> {
    let core = Core::new();
    for (id, team) in [("/shop/eu/cart", "web"), ("/shop/db", "<b>"), ("/shop-old/cart", "web")] {
        let app = serde_json::json!({"id": id, "cmd": "a", "cpus": 0.1, "labels": {"team": team}});
        core.create(app.to_string().as_bytes(), 2);
    }
    core.run_on("S0");
    core
}

#[tokio::test]
async fn an_empty_group_is_a_folder_too() {
    let core = Core::new();
    core.apply(Command::ChangeGroup(ChangeGroup {
        request: RequestId(1),
        id: AppId::parse("/later").unwrap(),
        change: GroupChange::Create(GroupUpdate::default()),
        force: false,
        caller: None,
    }));
    for (address, expected) in [
        ("/ui/apps", "data-key=\"/later\""),
        ("/ui/apps", "Requested: CPU 0,"),
        ("/ui/group/later", "This group is empty"),
        ("/ui/group/later", "href=\"/ui/apps?group=/later&amp;tab=history\""),
        ("/ui/group/never", "This group does not exist"),
    ] {
        assert_has(&get(core.router(), address, &[]).await, &[expected]);
    }
}

#[tokio::test]
async fn a_label_filter_searches_below_the_open_group() {
    let core = shop();
    let answer = get(core.router(), "/ui/api/v1/apps?group=/shop&label=team:web", &[]).await;
    let list: AppList = json(&answer.body);
    let ids: Vec<_> = list.page.rows.iter().map(|row| row.id.as_str()).collect();
    assert_eq!(ids, ["/shop/eu/cart"]);
    let labels: Vec<_> = list.labels.iter().map(|it| (it.label.as_str(), it.count)).collect();
    assert_eq!(labels, [("team:<b>", 1), ("team:web", 1)]);
    assert_has(&get(core.router(), "/ui/apps", &[]).await, &["team:&lt;b&gt;", "label=team:web"]);
}

#[tokio::test]
async fn the_destroy_group_dialog_also_counts_apps_hidden_by_a_filter() {
    // The fixture has six instances, but its single offer launches only five. The instance that is still waiting
    // belongs to this group, so it is not counted as running.
    for query in ["group=/shop&q=cart", "app=/shop"] {
        let page =
            get(shop().router(), &format!("/ui/apps?modal=destroy-group&{query}"), &[]).await;
        assert_has(
            &page,
            &["2 applications, 1 subgroup, 3 running instances", "/ui/do/destroy-group"],
        );
    }
}

#[tokio::test]
async fn a_form_reports_partial_failure_and_offers_to_force_only_what_was_blocked() {
    let handler = |uri: Uri| async move {
        match uri.path() {
            "/v2/apps/busy/restart" => {
                (StatusCode::CONFLICT, r#"{"message": "locked", "deployments": [{"id": "d"}]}"#)
            }
            "/v2/apps/gone/restart" => (StatusCode::NOT_FOUND, r#"{"message": "no such app"}"#),
            _ => (StatusCode::OK, "{}"),
        }
    };
    let config = ConsoleConfig { marathon: Some(Router::new().fallback(handler)), ..config() };
    let form = format!("token={}&subject=/busy&subject=/gone&subject=/web", config.form_token);
    let router = apps_router(Arc::new(Core::new().console()), ChangeFeed::new().1, config);
    let request = Request::post("/ui/do/restart-apps")
        .header("host", "m:8080")
        .header("origin", "http://m:8080");
    let response = router.oneshot(request.body(Body::from(form)).unwrap()).await.unwrap();
    assert_eq!(response.status(), StatusCode::CONFLICT);
    let page = response.into_body().collect().await.unwrap().to_bytes();
    let page = String::from_utf8_lossy(&page);
    for expected in ["Not all applications", "1 of 3", "/gone: no such app", "value=\"/busy\""] {
        assert!(page.contains(expected), "{expected}: {page}");
    }
    assert!(!page.contains("value=\"/web\"") && !page.contains("value=\"/gone\""), "{page}");
}

#[tokio::test]
async fn a_folder_names_all_that_is_amiss_in_it_or_else_that_it_runs() {
    let core = Core::new();
    core.create(&command("/bad/fine"), 1);
    core.create(&command("/good/web"), 1);
    core.run_on("S0");
    core.create(br#"{"id": "/bad/large", "cmd": "x", "cpus": 99}"#, 1);
    core.create(br#"{"id": "/bad/slow", "cmd": "x", "backoffSeconds": 99}"#, 1);
    core.fail("S0", &core.run_on("S0")[0], "no");
    let page = get(core.router(), "/ui/apps", &[]).await;
    assert_has(&page, &["Delayed 1", "Waiting 1", "group=/good&amp;status=running"]);
    assert!(!page.body.contains("group=/bad&amp;status=running"));
}
