//! A newcomer's requests to the master of its invitation.
//!
//! Invariant: if the token names an authority, nothing is sent to a server that lacks a master's certificate from it.

use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use bytes::Bytes;
use host::clock::Clock;
use host::trouble::Trouble;
use http::{Method, StatusCode};
use net::certificate::seal::Purpose;
use net::client;
use net::joining::{Invitation, JoinToken};
use net::tls::{self, Endpoint, Role, first_contact};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};

use super::{standing, tell};

const TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Exchange {
    token: JoinToken,
    master: String,
    endpoint: Option<Arc<Endpoint>>,
}

impl Exchange {
    pub(super) async fn open(Invitation { token, master }: Invitation) -> Result<Self> {
        let master = master.to_string();
        standing::connect(master.clone()).await.map_err(|error| {
            anyhow!("cannot connect to {master} ({error}); start that master and open its port in the firewall, or name another master after the `@`")
        })?;
        let mut endpoint = None;
        if let Some(expected) = &token.authority {
            let presented = match first_contact::authority(&master).await {
                Err(error) if error.downcast_ref().is_some_and(is_lost) => {
                    return Err(lost(&master, error));
                }
                presented => presented.ok(),
            };
            let presented = presented.filter(|it| it.fingerprint == *expected).with_context(|| {
                format!("{master} is not a master of the token's cluster, so nothing was sent to it; check the host after the `@`")
            })?;
            endpoint = Some(presented.trusted()?);
        }
        Ok(Self { token, master, endpoint })
    }

    /// Waits through an election. The masters take the same request twice as one.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        path: &str,
        question: &impl Serialize,
    ) -> Result<T> {
        let (master, envelope) = (&self.master, self.token.close(Purpose::Joining(path), question));
        let (json, deadline) =
            (Bytes::from(serde_json::to_vec(&envelope)?), Instant::now() + TIMEOUT);
        let mut trouble = Trouble::default();
        let (status, body) = loop {
            let answer = timeout(TIMEOUT, Box::pin(self.post(path, json.clone()))).await;
            let answer = answer.map_err(|_| lost(master, "timed out"))??;
            if !matches!(answer.0.as_u16(), 502 | 503) || Instant::now() >= deadline {
                break answer;
            }
            let reason = client::message(answer.0, &answer.1);
            if trouble.failed(&reason) {
                tell(format_args!("warning: trying again: {reason}"));
            }
            sleep(PAUSE).await;
        };
        match status.as_u16() {
            401 | 404 | 405 => bail!("{master} takes no tokens; name the Mesos port of a master"),
            400 if self.endpoint.is_none() => bail!(
                "the token is for a cluster without TLS, or has lost its end; copy the whole line again"
            ),
            _ => ensure!(status.is_success(), client::message(status, &body)),
        }
        let answer = serde_json::from_slice(&body).ok();
        answer
            .and_then(|answer| self.token.open(Purpose::Answer(&envelope.sealed), &answer))
            .with_context(|| {
                format!(
                    "{master} is not a master of the token's cluster; check the host after the `@`"
                )
            })
    }

    async fn post(&self, path: &str, json: Bytes) -> Result<(StatusCode, Bytes)> {
        let stream = tls::connect_with(self.endpoint.clone(), &self.master, Role::Master).await;
        let stream = stream.map_err(|error| {
            if is_lost(&error) {
                return lost(&self.master, error);
            }
            // Masters renew their certificates, so one that seems to be out of date points to this machine.
            anyhow!(
                "check the port after the `@`, and this machine's clock, which says {}: {error}",
                Clock.wall()
            )
        })?;
        client::call(stream, Method::POST, path, json).await.map_err(|it| lost(&self.master, it))
    }
}

/// Whether a server has died or hangs, which says nothing about whose it is.
fn is_lost(error: &io::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionRefused, ConnectionReset, TimedOut, UnexpectedEof};
    matches!(
        error.kind(),
        BrokenPipe | ConnectionRefused | ConnectionReset | TimedOut | UnexpectedEof
    )
}

fn lost(master: &str, reason: impl Display) -> anyhow::Error {
    anyhow!("{master} does not answer ({reason}); name another master after the `@`")
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    const PART: &str = "0123456789abcdef0123456789abcdef";

    /// Why joining fails at a server that gives every request this answer, and then hangs up.
    async fn failure(token: &str, answer: &[u8]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let invitation = format!("{token}@{}", listener.local_addr().unwrap()).parse().unwrap();
        let serve = async {
            loop {
                let (mut socket, _) = listener.accept().await.unwrap();
                if socket.read(&mut vec![0; 1 << 16]).await.unwrap() > 0 {
                    socket.write_all(answer).await.unwrap();
                }
            }
        };
        let join = async { Exchange::open(invitation).await?.ask::<()>("/terms", &()).await };
        tokio::select! {
            outcome = Box::pin(join) => outcome.unwrap_err().to_string(),
            never = serve => never,
        }
    }

    #[tokio::test]
    async fn a_master_that_hangs_up_is_not_taken_for_a_stranger() {
        let (plain, with_tls) = (format!("01234567.{PART}"), format!("01234567.{PART}.{PART}"));
        for token in [&plain, &with_tls] {
            let failure = failure(token, b"").await;
            assert!(failure.ends_with("name another master after the `@`"), "{failure}");
        }
        let failure = failure(&with_tls, b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
        assert!(failure.contains("is not a master of the token's cluster"), "{failure}");
    }
}
