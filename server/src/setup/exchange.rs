//! A newcomer's requests to the master of its invitation.
//!
//! Invariant: if the token names an authority, nothing is sent to a server that lacks a master's certificate from it.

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
            let presented = first_contact::authority(&master).await.ok();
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
            let answer = timeout(TIMEOUT, Box::pin(self.post(path, json.clone()))).await.ok();
            let answer = answer.with_context(|| {
                format!("{master} does not answer; name another master after the `@`")
            })??;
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
            401 | 404 | 405 => bail!(
                "{master} takes no tokens; name the Mesos port of a master with version 0.17.0 or later"
            ),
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
        // Masters renew their certificates, so one that seems to be out of date points to this machine.
        let stream = stream.map_err(|error| {
            anyhow!(
                "check the port after the `@`, and this machine's clock, which says {}: {error}",
                Clock.wall()
            )
        })?;
        Ok(client::call(stream, Method::POST, path, json).await?)
    }
}
