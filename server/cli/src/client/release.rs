//! Compares the cluster's release with this program's, before the first request. No command has to expect another API.

use std::cmp::Ordering;

use anyhow::{Result, bail};
use bytes::Bytes;
use http::header::SERVER;
use http::{Method, Response};
use model::release::{self, VERSION};
use serde_json::Value;

use super::{Client, PROBE_TIMEOUT, request};

impl Client {
    /// Fails if the server that has answered the probe is more than one release away.
    pub(super) async fn check_release(&self, address: &str, probe: &Response<Bytes>) -> Result<()> {
        if self.release.get().is_some() {
            return Ok(());
        }
        let named = probe.headers().get(SERVER).and_then(|it| it.to_str().ok());
        let version = match named.and_then(|it| it.strip_prefix("ekiden/")) {
            Some(version) => version.to_owned(),
            None => self.release_of_marathon(address).await.unwrap_or_default(),
        };
        let cure = match release::too_far(&version) {
            Some(Ordering::Less) => "upgrade the cluster, or use its own `ekiden`",
            Some(_) => "upgrade this program",
            None => {
                self.release.get_or_init(|| version);
                return Ok(());
            }
        };
        bail!("{address} runs Ekiden {version}, more than one release from this {VERSION}; {cure}")
    }

    /// Whether the cluster, which has answered already, runs the release before this program's.
    pub(crate) fn is_cluster_older(&self) -> bool {
        self.release.get().is_some_and(|it| release::is_older(it))
    }

    /// A proxy may replace the header, and Marathon's port did not always send it.
    async fn release_of_marathon(&self, address: &str) -> Option<String> {
        let asked = request(Method::GET, "/v2/info", Vec::new()).ok()?;
        let response = self.exchange(address, asked, PROBE_TIMEOUT).await.ok()?;
        let info: Value = serde_json::from_slice(response.body()).ok()?;
        Some(info["buildref"].as_str()?.strip_prefix("ekiden-")?.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;
    use web::auth::Login;

    use super::*;

    /// Gives every request the same answer, and notes its method and path.
    async fn serve(listener: &TcpListener, server: &str, body: &str, asked: &mut Vec<String>) {
        loop {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            asked.push(head.split(" HTTP").next().unwrap().to_owned());
            let length = body.len();
            let answer = format!(
                "HTTP/1.1 200 -\r\nserver: {server}\r\ncontent-length: {length}\r\n\r\n{body}"
            );
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    }

    /// Deletes two things, and returns the outcome and all requests.
    async fn delete_twice(server: &str, buildref: &str) -> (Result<Bytes>, Vec<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let client = Client::new(vec![address], "/ping", Login::None);
        let (body, mut asked) = (format!(r#"{{"buildref": "{buildref}"}}"#), Vec::new());
        let both = async {
            client.call(Method::DELETE, "/a", Vec::new()).await?;
            client.call(Method::DELETE, "/b", Vec::new()).await
        };
        let outcome = tokio::select! {
            outcome = both => outcome,
            () = serve(&listener, server, &body, &mut asked) => unreachable!(),
        };
        (outcome, asked)
    }

    #[tokio::test]
    async fn a_cluster_that_is_too_far_away_is_sent_no_change() {
        for (server, buildref, expected) in [
            ("ekiden/0.17.0", "", "0.17.0, more than one release"),
            ("nginx", "ekiden-0.28.0", "upgrade the cluster"),
            ("ekiden/99.1.0", "", "upgrade this program"),
        ] {
            let (outcome, asked) = delete_twice(server, buildref).await;
            let error = outcome.unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
            assert!(asked.iter().all(|it| it.starts_with("GET ")), "{asked:?}");
        }
    }

    #[tokio::test]
    async fn the_releases_are_compared_once() {
        let (outcome, asked) = delete_twice("nginx", &format!("ekiden-{VERSION}")).await;
        outcome.unwrap();
        assert_eq!(asked, ["GET /ping", "GET /v2/info", "DELETE /a", "GET /ping", "DELETE /b"]);
    }
}
