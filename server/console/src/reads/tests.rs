//! Tests that every declared read is registered, and that its URL reaches its function unchanged.

use std::collections::BTreeSet;
use std::fmt::Debug;

use axum::http::{Method, StatusCode};
use console_data::accounts::UserQuery;
use console_data::manual::ChapterQuery;
use console_data::project::FatesQuery;
use console_data::{
    AgentQuery, ExecutorQuery, FolderQuery, FrameworkQuery, HomeQuery, ListQuery, LogQuery,
    MaintenanceQuery, PartQuery, RolesQuery, SandboxPathQuery, SearchQuery, TaskScope, TasksQuery,
    VolumesQuery,
};

use super::*;
use crate::apps::AppsConsole;
use crate::cluster::ClusterConsole;
use crate::tests::{cluster, get as fetch, send};

/// The names of the types that implement `Read` in the files below `folder`.
fn declared_in(folder: &std::path::Path) -> Vec<String> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            names.extend(declared_in(&path));
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        let headers = text.lines().filter_map(|line| line.strip_prefix("impl Read for "));
        names.extend(headers.map(|header| header.trim_end_matches(" {").to_owned()));
    }
    names
}

#[test]
fn every_declared_read_is_registered_on_a_console() {
    let tables = [ClusterConsole::reads(), AppsConsole::reads()];
    let type_names = tables.iter().flat_map(Reads::type_names);
    let registered: BTreeSet<_> = type_names.filter_map(|name| name.rsplit("::").next()).collect();

    let sources = concat!(env!("CARGO_MANIFEST_DIR"), "/../../app/data/src");
    let declared = declared_in(sources.as_ref());
    assert!(declared.iter().any(|name| name == "AgentQuery"), "no declarations in {sources}");
    for name in declared {
        assert!(
            registered.contains(name.as_str()),
            "add a function for `{name}` to `Console::reads`"
        );
    }
}

/// Sends the URL of `query` through a router with its routes, and compares what is parsed there.
async fn assert_round_trip<R: Read + Debug>(query: R) {
    let parse = async |Path(path_params): Path<HashMap<String, String>>, request: Parts| {
        format!("{:?}", R::parse(&read_url(path_params, &request)).unwrap())
    };
    let mut router = Router::new();
    for path in [R::PATH].iter().chain(R::OTHER_PATHS) {
        router = router.route(path, get(parse));
    }
    let url = query.url();
    assert_eq!(fetch(router, &url, &[]).await.body, format!("{query:?}"), "{url}");
}

#[tokio::test]
async fn the_server_parses_the_url_of_a_read_into_the_same_read() {
    let odd = |name: &str| format!("{name} /?&=%+{{id}}日");
    let list = || ListQuery { q: odd("q"), page: 2, ..ListQuery::default() };
    let (agent, path) = (|| odd("agent"), || odd("path"));
    let (framework, executor) = (|| odd("framework"), || odd("executor"));

    assert_round_trip(AgentQuery { id: agent() }).await;
    assert_round_trip(UserQuery { name: odd("name") }).await;
    assert_round_trip(HomeQuery { completed: list(), ..HomeQuery::default() }).await;
    assert_round_trip(TasksQuery { scope: TaskScope::Completed, list: list() }).await;
    assert_round_trip(RolesQuery { list: list(), subject: odd("role") }).await;
    assert_round_trip(MaintenanceQuery { list: list(), from: Some(7), ..Default::default() }).await;
    assert_round_trip(VolumesQuery { within: vec![odd("a"), odd("b")], ..Default::default() })
        .await;
    assert_round_trip(FatesQuery { group: odd("group"), with_volumes: true }).await;
    assert_round_trip(ChapterQuery { name: odd("name"), text: odd("text") }).await;
    assert_round_trip(LogQuery::new(odd("app"), "q=a").with("limit", "5")).await;
    for agent in [None, Some(agent())] {
        let lists = "c-q=a".to_owned();
        assert_round_trip(FrameworkQuery { agent, framework: framework(), lists }).await;
    }
    let lists = String::new();
    assert_round_trip(ExecutorQuery {
        agent: agent(),
        framework: framework(),
        executor: executor(),
        lists,
    })
    .await;
    assert_round_trip(SandboxPathQuery {
        agent: agent(),
        framework: framework(),
        executor: executor(),
    })
    .await;
    assert_round_trip(FolderQuery { agent: agent(), path: path(), list: list() }).await;
    assert_round_trip(PartQuery { agent: agent(), path: path(), offset: -1, length: 9, wait: 2 })
        .await;
    assert_round_trip(SearchQuery {
        agent: agent(),
        path: path(),
        text: odd("text"),
        offset: 5,
        is_backward: true,
    })
    .await;
}

#[tokio::test]
async fn a_route_has_the_headers_and_errors_of_its_registration() {
    let with_etag = fetch(cluster(), "/ui/api/v1/cluster", &[]).await;
    let etag = with_etag.headers["etag"].to_str().unwrap();
    let again = fetch(cluster(), "/ui/api/v1/cluster", &[("if-none-match", etag)]).await;
    assert_eq!(again.status, StatusCode::NOT_MODIFIED);

    let plain = fetch(cluster(), "/ui/api/v1/use", &[]).await;
    assert_eq!((plain.status, plain.headers.get("etag")), (StatusCode::OK, None));

    // The cluster console has the route of the alerts, but no source for them.
    let missing = fetch(cluster(), "/ui/api/v1/alerts", &[]).await;
    let error: ConsoleError = serde_json::from_str(&missing.body).unwrap();
    assert_eq!(missing.status, StatusCode::NOT_FOUND);
    assert_eq!(error, ConsoleError::NotFound { what: "`/ui/api/v1/alerts`".to_owned() });

    let post = Request::builder().method(Method::POST).uri("/ui/api/v1/cluster");
    let refused = send(cluster(), post.body(axum::body::Body::empty()).unwrap()).await;
    assert_eq!(refused.status, StatusCode::METHOD_NOT_ALLOWED);
}
