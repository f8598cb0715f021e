//! Tests that a dialog's URL and input produce the right requests, and that responses produce the right report.

use super::*;

fn batch(dialog: &str) -> Batch {
    Batch::from_query(&format!("modal={dialog}"), "/shop").unwrap()
}

#[test]
fn each_subject_gets_one_request() {
    for (dialog, input, expected) in [
        ("new-group", " eu/web ", r#"POST /v2/groups {"id":"/shop/eu/web"}"#),
        ("new-group&app=/", "eu", r#"POST /v2/groups {"id":"/eu"}"#),
        ("scale-group", ".5", r#"PUT /v2/groups/shop {"scaleBy": 0.5}"#),
        ("suspend-group", "", r#"PUT /v2/groups/shop {"scaleBy": 0}"#),
        ("destroy-group&app=/shop/eu", "eu", "DELETE /ekiden/v1/projects/shop/eu "),
        ("scale-apps&app=/a", "3", r#"PUT /v2/apps/a {"instances": 3}"#),
        ("restart-apps&app=/a&app=/a", "", "POST /v2/apps/a/restart "),
        ("destroy-apps&app=/b&app=/a", "destroy", "DELETE /v2/apps/a DELETE /v2/apps/b "),
    ] {
        let changes = batch(dialog).changes(Lang::En, input).unwrap();
        let requests = changes.iter().map(|(_, change)| {
            let (method, path, body) = change.request(false);
            format!("{method} {path} {}", body.unwrap_or_default())
        });
        assert_eq!(requests.collect::<String>(), expected);
    }
}

#[test]
fn invalid_input_is_rejected() {
    for (dialog, input) in [
        ("new-group", ""),
        ("new-group", "Web"),
        ("new-group", "../web"),
        ("scale-group", "-1"),
        ("scale-group", "NaN"),
        ("scale-group", "inf"),
        ("destroy-group", "sho"),
        ("destroy-group&app=/", ""),
        ("scale-apps&app=/a", "1.5"),
        ("destroy-apps&app=/a", ""),
        ("destroy-apps&app=/a&app=/../groups", "destroy"),
    ] {
        assert!(batch(dialog).changes(Lang::En, input).is_err(), "{dialog} {input}");
    }
    assert_eq!(Batch::from_query("modal=restart-apps", "/shop"), None);
}

#[test]
fn a_retry_skips_successes_and_forces_only_blocked_requests() {
    let mut report = Report::default();
    let locked = FailedChange { locked_by: vec!["d".to_owned()], ..FailedChange::default() };
    report.record("/a".to_owned(), Ok(Outcome::default()));
    report.record("/b".to_owned(), Err(locked));
    report.record("/c".to_owned(), Err(FailedChange::from_body(502, "")));
    assert_eq!(["/a", "/b", "/c"].map(|app| report.is_due(app)), [false, true, false]);
    report.record("/b".to_owned(), Ok(Outcome::default()));
    assert_eq!(["/a", "/b", "/c"].map(|app| report.is_due(app)), [false, false, true]);
    assert_eq!(
        report.text(Lang::En, Operation::RestartApps),
        "Accepted for 2 of 3 applications.\n/c: HTTP 502"
    );
}

#[test]
fn list_filters_are_kept_unless_a_group_was_created_or_destroyed() {
    let after = |dialog| batch(dialog).success_url(AppsQuery::from_query("group=/shop&label=a:b"));
    assert_eq!(after("restart-apps&app=/shop/a"), "/ui/apps?group=/shop&label=a:b");
    assert_eq!(after("new-group"), "/ui/apps?group=/shop&tab=list");
    assert_eq!(after("destroy-group"), "/ui/apps");
}
