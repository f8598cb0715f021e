//! Sends requests with `curl`, as the guide does.

mod direct;

use std::{collections::BTreeMap, process::Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

/// The response of a server.
#[derive(Debug, Clone)]
pub struct Reply {
    /// The status code.
    pub status: u16,
    /// Header values by lower-case name.
    pub headers: BTreeMap<String, String>,
    /// The body as text.
    pub body: String,
}

impl Reply {
    /// Parses the body as JSON; fails unless the content type is JSON.
    pub fn json(&self) -> Result<Value> {
        let kind = self.headers.get("content-type").map_or("", String::as_str);
        ensure!(
            kind.starts_with("application/json"),
            "the content type is `{kind}` instead of JSON: `{}`",
            self.body
        );
        serde_json::from_str(&self.body).with_context(|| format!("invalid JSON: `{}`", self.body))
    }

    /// Returns the JSON body; fails unless the response has this status.
    pub fn expect(&self, status: u16) -> Result<Value> {
        ensure!(self.status == status, "status {} instead of {status}: {}", self.status, self.body);
        self.json()
    }
}

/// Runs `curl` with `args` and parses the response that it prints.
pub async fn curl(args: &[&str]) -> Result<Reply> {
    let mut command = Command::new("curl");
    command
        .args(["--silent", "--show-error", "--include", "--max-time", "30", "--noproxy", "*"])
        .args(args);
    let output = command
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await
        .context("could not start `curl`")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "`curl {}`: {}", args.join(" "), errors.trim());
    parse(&String::from_utf8_lossy(&output.stdout))
}

/// `GET url`, without starting `curl` where that is possible.
pub async fn get(url: &str) -> Result<Reply> {
    let Some((server, path)) = direct::target(url) else { return curl(&[url]).await };
    Box::pin(direct::get(server, path)).await.with_context(|| format!("GET {url}"))
}

/// Like [`get`], but follows a master's redirect to the leader.
pub async fn get_from_leader(url: &str) -> Result<Reply> {
    match get(url).await? {
        Reply { status: 307, headers, .. } => get(&format!("http:{}", headers["location"])).await,
        reply => Ok(reply),
    }
}

/// Sends `body` as JSON.
pub async fn send(method: &str, url: &str, body: &Value) -> Result<Reply> {
    curl(&["-X", method, url, "-H", "Content-Type: application/json", "-d", &body.to_string()])
        .await
}

/// `DELETE url`.
pub async fn delete(url: &str) -> Result<Reply> {
    curl(&["-X", "DELETE", url]).await
}

fn parse(text: &str) -> Result<Reply> {
    let (head, body) =
        text.split_once("\r\n\r\n").with_context(|| format!("not an HTTP response: `{text}`"))?;
    let mut lines = head.lines();
    let status: u16 = lines
        .next()
        .and_then(|line| line.split_whitespace().nth(1))
        .and_then(|code| code.parse().ok())
        .with_context(|| format!("the response does not start with a status line: `{head}`"))?;
    if status == 100 {
        // An interim response; the final one follows.
        return parse(body);
    }
    let headers = lines.filter_map(|line| line.split_once(':'));
    let headers =
        headers.map(|(name, value)| (name.to_lowercase(), value.trim().to_owned())).collect();
    Ok(Reply { status, headers, body: body.to_owned() })
}
