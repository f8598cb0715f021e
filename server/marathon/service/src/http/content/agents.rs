//! Finds the agents that have a store, and calls them.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::{HeaderValue, Request, StatusCode, header};
use content_core::{Agent, Change};
use marathon_core::Snapshot;
use model::content::calls;
use net::tls::{self, Role};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};

use crate::http::Api;
use crate::http::error::ApiError;
use crate::secrets::content_token;

/// How long a request waits for the roster, and for agents that have just been greeted.
const PATIENCE: Duration = Duration::from_secs(3);
pub(super) const POLL: Duration = Duration::from_millis(10);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For a call that fetches nothing.
pub(super) const SHORT_CALL: Duration = Duration::from_secs(120);
/// For one that may pull an image, or fetch a tree.
pub(super) const LONG_CALL: Duration = Duration::from_secs(3_600);
const MAX_PROBLEM_BYTES: usize = 16 << 10;
/// A tree may lack a blob for each of its files.
const MAX_ANSWER_BYTES: usize = 64 << 20;

impl Api {
    /// Waits a moment for a state that `is_ready` accepts, and returns the latest one.
    async fn state_when(
        &self,
        is_ready: impl Fn(&Snapshot) -> bool,
    ) -> Result<Arc<Snapshot>, ApiError> {
        let deadline = Instant::now() + PATIENCE.min(self.leader_wait * 2);
        loop {
            let state = self.unfiltered_snapshot().await?;
            if is_ready(&state) || Instant::now() >= deadline {
                return Ok(state);
            }
            sleep(POLL).await;
        }
    }

    /// Why the store takes nothing now. This wakes nothing.
    pub(super) async fn why_unavailable(&self) -> Result<Option<String>, ApiError> {
        if self.backend.config().seal.is_none() {
            let reason = "the store needs the cluster secret, and this Marathon has none; give all masters the same --cluster_secret_file";
            return Ok(Some(reason.to_owned()));
        }
        let has_taker =
            |state: &Snapshot| state.content.agents.values().any(|it| !it.is_deactivated);
        let state = self.state_when(|it| it.roster.is_complete || has_taker(it)).await?;
        Ok(if has_taker(&state) {
            None
        } else if state.roster.is_complete {
            Some(
                "no active agent has a store; start one with `ekiden join`, or upgrade it"
                    .to_owned(),
            )
        } else {
            Some("the Mesos master has not listed its agents; the store needs a master of Ekiden that Marathon is subscribed to".to_owned())
        })
    }

    /// The caller's view, once the agents have said where they are.
    pub(super) async fn awake(&self) -> Result<Arc<Snapshot>, ApiError> {
        if !self.unfiltered_snapshot().await?.content.is_awake {
            self.require_store().await?;
            self.change_content(Change::Wake).await?;
        }
        self.state_when(|it| {
            !it.content.is_calling && it.content.agents.values().any(|it| it.is_heard)
        })
        .await?;
        self.snapshot().await
    }

    pub(super) async fn require_store(&self) -> Result<(), ApiError> {
        self.why_unavailable().await?.map_or(Ok(()), |it| Err(ApiError::unprocessable(it)))
    }

    /// Makes one of the [`calls`] whose question and answer are JSON.
    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        agent: &Agent,
        (name, limit): (&str, Duration),
        question: &impl Serialize,
    ) -> Result<T, ApiError> {
        let question = Body::from(model::copying::encode(question));
        let exchange = async {
            let body = self.send(agent, name, None, question).await?;
            let bytes =
                to_bytes(body, MAX_ANSWER_BYTES).await.map_err(|it| no_answer(agent, it))?;
            serde_json::from_slice(&bytes).map_err(|it| no_answer(agent, it))
        };
        timeout(limit, exchange).await.map_err(|it| no_answer(agent, it))?
    }

    /// Streams `body` to an agent, and returns the body of a success. A refusal that is about the request keeps its status.
    pub(super) async fn send(
        &self,
        agent: &Agent,
        name: &str,
        encoding: Option<&HeaderValue>,
        body: Body,
    ) -> Result<Body, ApiError> {
        if agent.address.is_empty() {
            return Err(no_answer(agent, "it has not reported yet"));
        }
        let mut request = Request::post(format!("{}{name}", calls::PATH))
            .header(calls::TOKEN, content_token(self.seal()?));
        if !name.starts_with(calls::UPLOAD) {
            request = request.header(header::CONTENT_TYPE, "application/json");
        } else if let Some(encoding) = encoding {
            request = request.header(header::CONTENT_ENCODING, encoding);
        }
        let request = request.body(body).map_err(|it| no_answer(agent, it))?;
        let sent = Box::pin(async {
            let connecting = tls::connect_with(tls::cluster(), &agent.address, Role::Agent);
            net::client::send_streamed(timeout(CONNECT_TIMEOUT, connecting).await??, request).await
        });
        let (head, body) =
            sent.await.map_err(|it| no_answer(agent, it))?.map(Body::new).into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        let problem = to_bytes(body, MAX_PROBLEM_BYTES).await.unwrap_or_default();
        let problem = format!("{}: {}", agent.host, String::from_utf8_lossy(&problem).trim());
        Err(match head.status {
            StatusCode::NOT_FOUND
            | StatusCode::UNPROCESSABLE_ENTITY
            | StatusCode::INSUFFICIENT_STORAGE => ApiError::new(head.status, problem),
            other => ApiError::bad_gateway(format!("an agent has answered {other}: {problem}")),
        })
    }
}

fn no_answer(agent: &Agent, reason: impl std::fmt::Display) -> ApiError {
    ApiError::bad_gateway(format!("no answer from the agent {}: {reason}", agent.host))
}
