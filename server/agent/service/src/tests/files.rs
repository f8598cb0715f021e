//! The endpoints of the agent, as clients call them.

use axum::http::{Request, StatusCode, header};
use http_body_util::BodyExt;
use proto::mesos::v1::TaskState;
use tempfile::TempDir;

use super::master::{Master, docker_task};
use super::{Engine, Running, config};

/// Starts an agent with a sandbox whose `stdout` has this content. Also returns the path of the sandbox.
async fn with_sandbox(folder: &TempDir, stdout: &[u8]) -> (Running, String) {
    let master = Master::listen().await;
    let agent = Running::start(config(folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    connection.run(docker_task("web.1", "image", "true", 31_000)).await;
    connection.update_to(TaskState::TaskRunning).await;
    let state = agent.json("/state.json").await;
    let directory =
        state["frameworks"][0]["executors"][0]["directory"].as_str().unwrap().to_owned();
    std::fs::write(format!("{directory}/stdout"), stdout).unwrap();
    (agent, directory)
}

#[tokio::test]
async fn a_sandbox_can_be_browsed_at_the_directory_that_state_reports() {
    let folder = TempDir::new().unwrap();
    let (agent, directory) = with_sandbox(&folder, b"hello").await;
    let entries = agent.json(&format!("/files/browse?path={directory}")).await;
    assert_eq!(entries[0]["path"], format!("{directory}/stderr"));
    assert_eq!(entries[1]["path"], format!("{directory}/stdout"));
    assert_eq!(entries[1]["size"], 5);
    assert_eq!(entries[1]["mode"], "-rw-r--r--");
    let latest = "/frameworks/F-0000/executors/web.1/runs/latest";
    let entries = agent.json(&format!("/files/browse.json?path={latest}")).await;
    assert_eq!(entries[1]["path"], format!("{latest}/stdout"));
    agent.stop().await;
}

#[tokio::test]
async fn folder_pages_and_non_utf8_names_can_be_requested_over_http() {
    use std::os::unix::ffi::OsStrExt as _;
    let folder = TempDir::new().unwrap();
    let (agent, directory) = with_sandbox(&folder, b"hello").await;
    let page = agent.json(&format!("/files/list?path={directory}&limit=1&offset=1")).await;
    assert_eq!(page["rows"][0]["path"], format!("{directory}/stdout"));
    assert_eq!((&page["total"], &page["page"]), (&2.into(), &2.into()));
    let name = std::ffi::OsStr::from_bytes(b"\xc8\xd5.log");
    std::fs::write(std::path::Path::new(&directory).join(name), "in GBK").unwrap();
    let read = format!("/files/read?path={directory}/%C8%D5.log&offset=0");
    assert_eq!(agent.json(&read).await["data"], "in GBK");
    agent.stop().await;
}

#[tokio::test]
async fn a_file_is_read_in_chunks() {
    let folder = TempDir::new().unwrap();
    let (agent, directory) = with_sandbox(&folder, &[b'x'; 70_000]).await;
    let read =
        async |rest: &str| agent.json(&format!("/files/read?path={directory}/stdout{rest}")).await;
    assert_eq!(read("&offset=-1").await, serde_json::json!({"offset": 70_000, "data": ""}));
    assert_eq!(read("").await["offset"], 70_000);
    assert_eq!(read("&offset=3&length=5").await, serde_json::json!({"offset": 3, "data": "xxxxx"}));
    assert_eq!(read("&offset=0").await["data"].as_str().unwrap().len(), 65_536);
    assert_eq!(read("&offset=0&length=-1").await["data"].as_str().unwrap().len(), 65_536);
    assert_eq!(read("&offset=90000").await, serde_json::json!({"offset": 90_000, "data": ""}));
    agent.stop().await;
}

#[tokio::test]
async fn errors_have_the_same_codes_and_texts_as_in_mesos() {
    let folder = TempDir::new().unwrap();
    let (agent, directory) = with_sandbox(&folder, &[0xff, b'a']).await;
    let text = async |path: String| agent.text(&path).await;
    let bad = StatusCode::BAD_REQUEST;
    assert_eq!(
        text("/files/read".to_owned()).await,
        (bad, "Expecting 'path=value' in query.".to_owned())
    );
    assert_eq!(text("/files/browse?path=".to_owned()).await.0, bad);
    assert_eq!(
        text(format!("/files/read?path={directory}")).await,
        (bad, "Cannot read a directory.".to_owned())
    );
    assert_eq!(
        text(format!("/files/download?path={directory}")).await,
        (bad, "Cannot download a directory.".to_owned())
    );
    assert_eq!(text(format!("/files/read?path={directory}/stdout&offset=-2")).await.0, bad);
    assert_eq!(text(format!("/files/read?path={directory}/stdout&offset=x")).await.0, bad);
    assert_eq!(
        text(format!("/files/read?path={directory}/nothing")).await.0,
        StatusCode::NOT_FOUND
    );
    assert_eq!(text("/files/read?path=/etc/passwd".to_owned()).await.0, StatusCode::NOT_FOUND);
    let binary = agent.json(&format!("/files/read?path={directory}/stdout&offset=0")).await;
    assert_eq!(binary["data"], "\u{fffd}a");
    let (status, body) = text("/nothing".to_owned()).await;
    assert_eq!(status, StatusCode::NOT_FOUND);
    assert!(body.starts_with('{'), "{body}");
    agent.stop().await;
}

#[tokio::test]
async fn a_download_returns_the_whole_file_or_the_requested_range() {
    let folder = TempDir::new().unwrap();
    let content: Vec<u8> = (0..=255).cycle().take(300_000).collect();
    let (agent, directory) = with_sandbox(&folder, &content).await;
    let path = format!("/files/download?path={directory}/stdout");
    let response = agent.get(&path).await;
    assert_eq!(response.headers()[header::CONTENT_DISPOSITION], "attachment; filename=stdout");
    assert_eq!(response.headers()[header::CONTENT_TYPE], "application/octet-stream");
    assert_eq!(response.headers()[header::CONTENT_LENGTH], "300000");
    assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), content);
    let request = Request::get(&path).header(header::RANGE, "bytes=10-19");
    let request = request.body(axum::body::Body::empty()).unwrap();
    let response = tower::ServiceExt::oneshot(agent.router.clone(), request).await.unwrap();
    assert_eq!(response.status(), StatusCode::PARTIAL_CONTENT);
    assert_eq!(response.headers()[header::CONTENT_RANGE], "bytes 10-19/300000");
    assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), content[10..20]);
    agent.stop().await;
}

/// Requests a range; returns the status, `Content-Range` and the body.
async fn get_range(agent: &Running, path: &str, range: &str) -> (StatusCode, String, Vec<u8>) {
    let request = Request::get(path).header(header::RANGE, range);
    let request = request.body(axum::body::Body::empty()).unwrap();
    let response = tower::ServiceExt::oneshot(agent.router.clone(), request).await.unwrap();
    let content_range = response.headers().get(header::CONTENT_RANGE);
    let content_range =
        content_range.map(|value| value.to_str().unwrap().to_owned()).unwrap_or_default();
    let status = response.status();
    (status, content_range, response.into_body().collect().await.unwrap().to_bytes().to_vec())
}

/// Checks that `request` is kept waiting, then calls `change` and returns the response.
async fn answered_after<T>(request: impl Future<Output = T>, change: impl FnOnce()) -> T {
    let mut request = Box::pin(request);
    // Wait a while to check that the request stays pending. A single poll would prove nothing, because every request is
    // briefly pending while the requested file is being opened.
    let early = tokio::time::timeout(std::time::Duration::from_millis(200), &mut request).await;
    assert!(early.is_err(), "the request was answered before the file changed");
    change();
    request.await
}

#[tokio::test]
async fn a_reader_at_the_end_of_a_file_is_answered_when_it_grows() {
    let folder = TempDir::new().unwrap();
    let (agent, directory) = with_sandbox(&folder, b"one\n").await;
    let path = format!("/files/download?path={directory}/stdout");
    let (outside, empty) = (StatusCode::RANGE_NOT_SATISFIABLE, Vec::new());
    let now = get_range(&agent, &path, "bytes=4-").await;
    assert_eq!(now, (outside, "bytes */4".to_owned(), empty.clone()));

    let waiting = format!("{path}&wait=5");
    let append = || {
        let file = std::fs::File::options().append(true).open(format!("{directory}/stdout"));
        std::io::Write::write_all(&mut file.unwrap(), b"two\n").unwrap();
    };
    let later = answered_after(get_range(&agent, &waiting, "bytes=4-"), append).await;
    assert_eq!(later, (StatusCode::PARTIAL_CONTENT, "bytes 4-7/8".to_owned(), b"two\n".to_vec()));

    // Replace `stdout` with a new file, as log rotation does. Do it atomically, so that `stdout` is never missing or
    // empty.
    let rotate = || {
        let name = format!("{directory}/stdout");
        let new = format!("{name}.new");
        std::fs::write(&new, b"new").unwrap();
        std::fs::hard_link(&name, format!("{name}.1")).unwrap();
        std::fs::rename(&new, &name).unwrap();
    };
    let rotated = answered_after(get_range(&agent, &waiting, "bytes=8-"), rotate).await;
    assert_eq!(rotated, (outside, "bytes */3".to_owned(), empty.clone()));
    // A request that arrives after the rotation is answered without waiting.
    let late = tokio::time::timeout(
        std::time::Duration::from_secs(4),
        get_range(&agent, &waiting, "bytes=8-"),
    );
    assert_eq!(late.await.unwrap(), (outside, "bytes */3".to_owned(), empty));
    agent.stop().await;
}

#[tokio::test]
async fn jsonp_health_and_flags_are_served() {
    let folder = TempDir::new().unwrap();
    let (agent, _) = with_sandbox(&folder, b"").await;
    let response = agent.get("/version?jsonp=angular.callbacks._0").await;
    assert_eq!(response.headers()[header::CONTENT_TYPE], "text/javascript");
    let body = response.into_body().collect().await.unwrap().to_bytes();
    assert!(body.starts_with(b"angular.callbacks._0({\"version\":\"1.11.0\""), "{body:?}");
    assert_eq!(agent.text("/health").await, (StatusCode::OK, String::new()));
    assert_eq!(agent.json("/flags").await["flags"]["port"], "5051");
    agent.stop().await;
}
