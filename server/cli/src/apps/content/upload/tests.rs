//! Uploads to a stand-in for the store, which answers from a list.

use std::fs;

use model::release::VERSION;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use web::auth::Login;

use super::*;
use crate::apps::content::Trees;

const PROBE: &str = "/ping";

/// Gives each request the next answer, where the status 0 is a broken connection. Returns their first lines.
async fn serve(listener: TcpListener, answers: Vec<(u16, String)>) -> Vec<String> {
    let (mut answers, mut seen) = (answers.into_iter().peekable(), Vec::new());
    while answers.peek().is_some() {
        let mut stream = BufReader::new(listener.accept().await.unwrap().0);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await.unwrap() > 0 {}
        let length = head.lines().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body).await.unwrap();
        while head.starts_with("POST") && !body.ends_with(b"\r\n0\r\n\r\n") {
            assert!(stream.read_until(b'\n', &mut body).await.unwrap() > 0);
        }
        let (status, text) = if head.contains(PROBE) {
            (200, String::new())
        } else {
            seen.extend(head.lines().next().map(str::to_owned));
            answers.next().unwrap()
        };
        if status > 0 {
            let response = format!(
                "HTTP/1.1 {status} X\r\nserver: ekiden/{VERSION}\r\ncontent-length: {}\r\n\r\n{text}",
                text.len()
            );
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    }
    seen
}

/// Uploads a file that was read with the text `abc`, and now has `now`.
async fn upload(now: &str, answers: Vec<(u16, String)>) -> (Result<()>, Vec<String>) {
    let top = tempfile::tempdir().unwrap();
    let trees = Trees::new(top.path().into());
    fs::write(top.path().join("a"), "abc").unwrap();
    let root = trees.scan("a", None).unwrap().digest;
    fs::write(top.path().join("a"), now).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let client = Client::new(vec![address], PROBE, Login::default());
    let claim = Claim { group: "/shop".into(), name: "a".into(), ..Claim::default() };
    let sending = Box::pin(send(&client, root, &claim, Load::Tree(trees.get(root).unwrap())));
    tokio::join!(sending, serve(listener, answers))
}

fn lack(offset: u64) -> (u16, String) {
    let blobs = [json!({"digest": hash::of(b"abc"), "offset": offset})];
    (202, json!({"agent": "s1", "blobs": blobs}).to_string())
}

#[tokio::test]
async fn an_upload_goes_on_after_a_broken_connection() {
    let held = (200, json!(Item::default()).to_string());
    let answers = vec![lack(0), (0, String::new()), lack(2), (200, String::new()), held];
    let (outcome, seen) = upload("abc", answers).await;
    outcome.unwrap();
    assert!(seen[3].contains("/blobs?group=%2Fshop&agent=s1 "), "{seen:?}");
}

#[tokio::test]
async fn a_file_that_has_changed_meanwhile_is_named() {
    for (now, words) in [("abd", "/a has changed meanwhile"), ("abc", "wrong digest")] {
        let (outcome, _) = upload(now, vec![lack(0), (422, "wrong digest".into())]).await;
        let error = format!("{:#}", outcome.unwrap_err());
        assert!(error.contains(words), "{error}");
    }
}
