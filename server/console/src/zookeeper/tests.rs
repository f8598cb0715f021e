//! Lookups in a sample tree, and the pages rendered from them.

use axum::http::StatusCode;
use bytes::Bytes;
use console_data::escape;
use serde_json::json;
use zookeeper_core::{Command, CreateMode, Entry, NodeId, Operation, Outcome, Write, name};

use super::*;
use crate::tests::{TestResponse, assert_has, cluster, get};

const MARKUP: &str = "/</title><img src=x>";

/// The tree of the sample cluster.
pub(crate) fn sample() -> StateMachine {
    let create = |path: &str, data: &str, mode| Operation::Create {
        path: path.into(),
        data: Bytes::copy_from_slice(data.as_bytes()),
        mode,
    };
    let mut operations = vec![
        create("/jobs", "", CreateMode::Persistent),
        create("/lock", &"x".repeat(40_000), CreateMode::Ephemeral),
        create("/<", "", CreateMode::Persistent),
        create(MARKUP, "</script><img src=y>", CreateMode::Persistent),
    ];
    operations
        .extend((0..120).map(|n| create(&format!("/jobs/Job-{n:03}"), "", CreateMode::Persistent)));
    let session = SessionId(0xab);
    let write =
        Write { session, sequence: 0, answered: 0, fence: None, operations, records: Vec::new() };
    let mut state = StateMachine::default();
    for command in [Command::OpenSession { session, node: NodeId(2) }, Command::Write(write)] {
        let outcome = state.apply(1, &Entry { time: Timestamp::from_millis(1_000), command });
        assert!(matches!(outcome, Outcome::Applied { .. }), "{outcome:?}");
    }
    state
}

fn found(query: &str) -> ZnodeDetail {
    look_up(&sample(), &ZnodeQuery::from_query(query)).node.unwrap()
}

async fn page(path: &str) -> TestResponse {
    get(cluster(), &format!("/ui/zookeeper?path={}", escape(path)), &[]).await
}

#[test]
fn children_are_filtered_ordered_and_paged() {
    for (query, expected, matching) in [
        ("page=2", ["Job-002", "Job-003"], 120),
        ("page=999", ["Job-118", "Job-119"], 120),
        ("sort=name", ["Job-119", "Job-118"], 120),
        ("q=jOB-05&page=2", ["Job-052", "Job-053"], 10),
    ] {
        let page = found(&format!("path=/jobs&size=2&{query}")).content.unwrap().children;
        let names: Vec<_> = page.rows.iter().map(|row| name(&row.path)).collect();
        assert_eq!(
            (names, page.matching, page.total),
            (expected.to_vec(), matching, 120),
            "{query}"
        );
    }
}

#[test]
fn a_protected_node_reveals_no_data_children_or_hashes() {
    let state = sample();
    let acl = json!([
        {"permissions": 31, "scheme": "digest", "id": "ann:secret-hash"},
        {"permissions": 2, "scheme": "world", "id": "anyone"},
    ]);
    let node = Znode {
        data: Some(Bytes::from_static(b"secret-data")),
        acl: serde_json::from_value(acl).unwrap(),
        ..state.client().get("/jobs").unwrap().clone()
    };
    let sent = json!(detail(&state, &node, &ZnodeQuery::from_query("path=/jobs"))).to_string();
    assert!(sent.contains("digest:ann:x"), "{sent}");
    assert!(!sent.contains("secret") && !sent.contains("Job-"), "{sent}");
}

#[test]
fn null_data_differs_from_empty_data() {
    let length = |data| {
        let node = Znode { data, ..Znode::default() };
        let shown = detail(&StateMachine::default(), &node, &ZnodeQuery::from_query(""));
        shown.content.unwrap().data.map(|data| data.length)
    };
    assert_eq!((length(None), length(Some(Bytes::new()))), (None, Some(0)));
}

#[tokio::test]
async fn the_page_is_complete_without_javascript() {
    assert_has(
        &page("/jobs").await,
        &["The data is empty", "1-50 of 120", "path=%2Fjobs%2FJob-049"],
    );
    assert_has(
        &page("/lock").await,
        &["Ephemeral", "0xab", "The master itself", "32,768 of 40,000"],
    );
}

#[tokio::test]
async fn a_missing_node_is_explained() {
    let missing = page("/jobs/gone/deeper").await;
    assert_eq!(missing.status, StatusCode::NOT_FOUND);
    assert_has(&missing, &["This node does not exist", "Go to /jobs<"]);
    assert_has(&page("/jobs/../lock").await, &["This is not a valid path"]);
}

#[tokio::test]
async fn markup_in_names_and_data_stays_text() {
    let page = page(MARKUP).await;
    assert_has(&page, &["<title>/&lt;/title>&lt;img src=x>", "&lt;img src=y"]);
    assert!(!page.body.contains("<img"), "{}", page.body);
}

#[tokio::test]
async fn a_very_deep_path_makes_a_page_of_bounded_size() {
    assert!(page(&"/a".repeat(2_000)).await.body.len() < 500_000);
}
