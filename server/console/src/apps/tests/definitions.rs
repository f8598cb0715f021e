//! What the pages show of a definition's passwords and long labels.

use axum::Extension;
use serde_json::json;
use web::auth::{self, Caller, Identity};

use super::*;

#[tokio::test]
async fn a_password_is_hidden_from_all_and_not_even_sent_to_a_viewer() {
    let core = Core::new();
    core.create(
        json!({"id": "/a", "cmd": "x", "env": {"DB_PASSWORD": "hunter2"}}).to_string().as_bytes(),
        0,
    );
    let path = "/ui/apps/a/-/configuration";
    let page = get(core.router(), path, &[]).await;
    assert_has(&page, &["DB_PASSWORD=•••", "btn-reveal", "modal=move-to-secret"]);
    assert_eq!(page.body.matches("hunter2").count(), 1, "only the data for the editor has it");

    let identity = Identity::User { name: "vic".to_owned(), role: auth::Role::Viewer };
    let router = core.router().layer(Extension(Caller { identity, acls: None }));
    for path in [path, "/ui/apps/a", "/ui/api/v1/app?id=/a"] {
        let page = get(router.clone(), path, &[]).await;
        assert_has(&page, &["•••"]);
        assert!(!page.body.contains("hunter2") && !page.body.contains("btn-reveal"), "{path}");
    }
}

#[tokio::test]
async fn a_long_label_is_short_in_lists_and_whole_in_the_definition() {
    let (core, label) = (Core::new(), "x".repeat(50_000));
    core.create(
        json!({"id": "/a", "cmd": "x", "labels": {"big": label}}).to_string().as_bytes(),
        0,
    );
    for instances in [1, 2] {
        core.scale("/a", instances);
        core.run_on("S0");
    }
    for (path, copies) in
        [("/ui/", 0), ("/ui/apps?q=xxx", 0), ("/ui/apps/a", 1), ("/ui/apps/a/-/configuration", 2)]
    {
        let page = get(core.router(), path, &[]).await;
        assert_has(&page, &["big:xxx", "xxx…"]);
        assert_eq!(page.body.matches(&label).count(), copies, "{path}");
    }
    let detail: AppDetail =
        json(&get(core.router(), "/ui/api/v1/app?id=/a&show=configuration", &[]).await.body);
    let versions = detail.with_all_labels().versions;
    assert_eq!(
        versions.iter().filter(|row| row.definition.json()["labels"]["big"] == label).count(),
        3
    );
}
