//! How a master calls an agent for a client.
//!
//! Every master does this itself, with the address from its replica of the agent's record. So a session does not depend
//! on which master leads. The agent learns who the client is, decides what it may do, and has its calls audited.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use axum::body::Body;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{self, HeaderMap, Method, StatusCode};
use axum::response::Response;
use coordination::Session;
use host::address::authority;
use master_core::record::{Admission, AgentRecord, Record};
use model::AgentId;
use net::client;
use net::tls::{self, Role};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use web::auth::{Accounts, Login, Revocation};
use web::offsite::SealedBackup;
use web::operator::transport::Rejection;
use wire::offsite::AGENT_PATH;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a call under way checks that its agent is still a member. The connection to a dead machine stays open.
const MEMBER_CHECK: Duration = Duration::from_secs(1);

/// Looks up an agent's record.
type Records = Box<dyn Fn(&AgentId) -> Option<AgentRecord> + Send + Sync>;

/// Passes calls on to agents.
pub struct Relay {
    pub(super) records: Records,
    pub(super) accounts: Option<Accounts>,
    pub(super) stop: CancellationToken,
}

/// Why a call must not go on.
pub(super) enum Interruption {
    AgentLost(Rejection),
    Revoked,
    Stopping,
}

impl Relay {
    pub fn new(session: Session, accounts: Option<Accounts>, stop: CancellationToken) -> Self {
        let records = move |id: &AgentId| {
            let loaded = session.load(&AgentRecord::path(id));
            // Any master relays, also while one of the previous release leads.
            let (path, value) = migrations::as_today(loaded.iter()).pop_first()?;
            let Ok(Record::Agent(record)) = Record::read(&path, &value) else { return None };
            Some(*record)
        };
        Self { records: Box::new(records), accounts, stop }
    }

    /// Calls the agent's operator API with the rights of the sender of `client`.
    pub(super) async fn call(
        &self,
        agent: &AgentId,
        client: &Parts,
        headers: HeaderMap,
        body: Body,
    ) -> Result<Response, Rejection> {
        // With the id in the signed part of the request, the token is of no use at another agent.
        let id = utf8_percent_encode(agent.as_str(), NON_ALPHANUMERIC);
        let request = Request::post(format!("/api/v1?agent_id={id}"));
        let request = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
        let login = self.accounts.clone().map(|accounts| Login::on_behalf_of(accounts, client));
        self.send(agent, login, request.body(body)).await
    }

    /// Reads the agent's `/state` with the master's own rights.
    pub(super) async fn state(&self, agent: &AgentId) -> Result<Response, Rejection> {
        let login = self.accounts.clone().map(Login::Ticket);
        self.send(agent, login, Request::get("/state").body(Body::empty())).await
    }

    /// Has the agent store a backup of the masters, or delete those of its key. The master is at `from`.
    pub(crate) async fn backup(
        &self,
        agent: &AgentId,
        from: IpAddr,
        method: Method,
        backup: &SealedBackup,
    ) -> Result<Response, Rejection> {
        let id = utf8_percent_encode(agent.as_str(), NON_ALPHANUMERIC);
        let body =
            if method == Method::PUT { backup.content.clone().into() } else { Body::empty() };
        let request = Request::builder()
            .method(method)
            .uri(format!("{AGENT_PATH}?agent_id={id}&name={}", backup.name));
        let login = self.accounts.clone().map(|accounts| Login::of_master_at(accounts, from));
        self.send(agent, login, request.body(body)).await
    }

    /// Resolves when a call must not go on.
    pub(super) async fn interruption(
        self: Arc<Self>,
        agent: AgentId,
        revocation: Revocation,
    ) -> Interruption {
        let lost = async {
            loop {
                sleep(MEMBER_CHECK).await;
                if let Err(rejection) = self.address(&agent) {
                    return rejection;
                }
            }
        };
        tokio::select! {
            rejection = lost => Interruption::AgentLost(rejection),
            () = revocation.happened() => Interruption::Revoked,
            () = self.stop.cancelled() => Interruption::Stopping,
        }
    }

    fn address(&self, agent: &AgentId) -> Result<String, Rejection> {
        let AgentRecord { description, admission, .. } =
            (self.records)(agent).ok_or_else(|| unknown(agent.as_str()))?;
        if admission != Admission::Admitted {
            let text = format!("the agent `{agent}` is unreachable or gone");
            return Err(Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text));
        }
        let host = description.address.ip.unwrap_or(description.info.hostname);
        Ok(authority(&host, description.address.port))
    }

    async fn send(
        &self,
        agent: &AgentId,
        login: Option<Login>,
        request: http::Result<Request>,
    ) -> Result<Response, Rejection> {
        let address = self.address(agent)?;
        let send = async {
            let connected = tls::connect_with(tls::cluster(), &address, Role::Agent);
            let stream = timeout(CONNECT_TIMEOUT, connected).await??;
            let request = login.unwrap_or_default().sign(request.map_err(io::Error::other)?);
            client::send_streamed(stream, request).await
        };
        let answered = Box::pin(send).await.map_err(|error| {
            let text = format!("this master gets no answer from the agent at {address}: {error}");
            Rejection::new(StatusCode::BAD_GATEWAY, text)
        })?;
        Ok(answered.map(Body::new))
    }
}

impl fmt::Debug for Relay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Relay").finish_non_exhaustive()
    }
}

impl From<Interruption> for Rejection {
    fn from(interruption: Interruption) -> Self {
        match interruption {
            Interruption::AgentLost(rejection) => rejection,
            Interruption::Revoked => {
                Self::new(StatusCode::UNAUTHORIZED, "the credentials are no longer valid")
            }
            Interruption::Stopping => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, "this master is stopping")
            }
        }
    }
}

pub(super) fn unknown(agent: &str) -> Rejection {
    Rejection::new(StatusCode::NOT_FOUND, format!("there is no agent `{agent}`; see /slaves"))
}
