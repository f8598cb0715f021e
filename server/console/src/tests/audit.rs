//! The audit trail's page and API.

use axum::Extension;
use store::{AuditRecord, Record};
use web::audit::samples::Recorder;
use web::auth::{Caller, Identity, Role};

use super::*;

async fn site(role: Role) -> (Router, Recorder) {
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    for (id, user, app) in [(1, "ann", "/first"), (2, "bob", "/second"), (3, "ann", "/third")] {
        recorder.history.record(Record::Audit(Box::new(AuditRecord {
            id,
            recorded_ms: id,
            user: Some(user.to_owned()),
            subjects: vec![app.to_owned()],
            changes: vec![format!("v{id}")],
            outcome: "done".to_owned(),
            ..AuditRecord::default()
        })));
    }
    recorder.lines(3).await;
    let caller = Caller { identity: Identity::User { name: "eve".to_owned(), role }, acls: None };
    let router = cluster_router(Arc::new(SampleCluster::default()), ChangeFeed::new().1, config())
        .merge(observe::history::audit::routes(recorder.history.clone()))
        .layer(Extension(recorder.history.clone()))
        .layer(Extension(caller));
    (router, recorder)
}

#[tokio::test]
async fn the_audit_page_keeps_its_filter_while_paging_and_links_to_changes() {
    let (site, _recorder) = site(Role::Operator).await;
    let page = get(site.clone(), "/ui/audit?user=ann&q=&limit=1", &[]).await;
    assert_has(
        &page,
        &["/third", ":8080/ui/changes/v3", "user=ann&amp;", "cursor=3-3", "value=\"ann\""],
    );
    let page = get(site, "/ui/audit?user=ann&cursor=3-3", &[("accept-language", "zh-CN")]).await;
    assert_has(&page, &["/first", "审计日志", "最新"]);
    assert_eq!(page.body.matches("data-testid=\"row\"").count(), 1);
}

#[tokio::test]
async fn the_audit_api_filters_records_and_rejects_invalid_parameters() {
    let (site, _recorder) = site(Role::Operator).await;
    for (query, status, rows) in [
        ("q=SECOND", 200, 1),
        ("since_ms=1&until_ms=3", 200, 2),
        ("outcome=refused", 200, 0),
        ("client_ip=192.0.2.1", 200, 0),
        ("outcome=good", 400, 0),
        ("who=ann", 400, 0),
        ("cursor=x", 400, 0),
    ] {
        let answer = get(site.clone(), &format!("/ekiden/v1/audit?{query}"), &[]).await;
        assert_eq!(
            (answer.status.as_u16(), answer.body.matches("at_ms").count()),
            (status, rows),
            "{query}"
        );
    }
}

#[tokio::test]
async fn a_viewer_cannot_read_the_audit_trail() {
    let (site, _recorder) = site(Role::Viewer).await;
    for path in ["/ui/audit", "/ui/api/v1/audit", "/ekiden/v1/audit"] {
        let answer = get(site.clone(), path, &[]).await;
        assert!(
            answer.body.contains("only operators") && !answer.body.contains("/third"),
            "{path}"
        );
    }
}

#[tokio::test]
async fn an_app_is_found_in_a_change_that_was_too_large_to_list_it() {
    let (site, recorder) = site(Role::Operator).await;
    let subjects = vec!["/big".to_owned()];
    let large =
        AuditRecord { id: 4, recorded_ms: 4, subjects, omitted: 1_900, ..AuditRecord::default() };
    recorder.history.record(Record::Audit(Box::new(large)));
    recorder.lines(4).await;
    for (app, rows) in [("/big/z", 1), ("/bigger/z", 0), ("/first/z", 0)] {
        let answer = get(site.clone(), &format!("/ekiden/v1/audit?q={app}"), &[]).await;
        assert_eq!(answer.body.matches("at_ms").count(), rows, "{app}");
    }
}
