//! `POST /ekiden/v1/agents/ID/api/v1`: passes the calls of a session on to an agent, for clients that reach only masters.
//!
//! Every master does this itself, with the address from its replica of the agent's record. So a session does not depend
//! on which master leads. The agent learns who the client is, decides what it may do, and has its calls audited.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::extract::{Extension, Path, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use coordination::Session;
use futures_util::{StreamExt as _, stream};
use host::address::authority;
use host::tasks;
use master_core::record::{Admission, AgentRecord, Record};
use model::AgentId;
use net::client;
use net::tls::{self, Role};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use proto::mesos::v1::agent::Call;
use proto::mesos::v1::agent::call::Type;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use web::auth::{Accounts, HeedsRevocation, Login, Revocation};
use web::operator::transport::{self, MAX_AGENT_CALL, Media, Rejection};

pub(super) const PATH: &str = "/ekiden/v1/agents/{agent}/api/v1";
/// The only headers that are passed on, in either direction.
const HEADERS: [&str; 5] =
    ["content-type", "message-content-type", "accept", "message-accept", "x-accel-buffering"];
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a call under way checks that its agent is still a member. The connection to a dead machine stays open.
const MEMBER_CHECK: Duration = Duration::from_secs(1);

/// Looks up an agent's record.
type Records = Box<dyn Fn(&AgentId) -> Option<AgentRecord> + Send + Sync>;

/// Passes calls on to agents.
pub(crate) struct Relay {
    pub(super) records: Records,
    pub(super) accounts: Option<Accounts>,
    pub(super) stop: CancellationToken,
}

impl Relay {
    pub(crate) fn new(
        session: Session,
        accounts: Option<Accounts>,
        stop: CancellationToken,
    ) -> Self {
        let records = move |id: &AgentId| {
            let loaded = session.load(&AgentRecord::path(id));
            let (path, value) = loaded.iter().next()?;
            let Ok(Record::Agent(record)) = Record::read(path, value) else { return None };
            Some(*record)
        };
        Self { records: Box::new(records), accounts, stop }
    }

    pub(crate) fn route(self) -> Router {
        Router::new().route(PATH, any(answer)).with_state(Arc::new(self))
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

    async fn send(&self, agent: &AgentId, head: &Parts, body: Body) -> Result<Response, Rejection> {
        let address = self.address(agent)?;
        let send = async {
            let connected = tls::connect_with(tls::cluster(), &address, Role::Agent);
            let stream = timeout(CONNECT_TIMEOUT, connected).await??;
            // With the id in the signed part of the request, the token is of no use at another agent.
            let uri = format!(
                "/api/v1?agent_id={}",
                utf8_percent_encode(agent.as_str(), NON_ALPHANUMERIC)
            );
            let mut request = Request::post(uri).body(body).map_err(io::Error::other)?;
            *request.headers_mut() = passed_on(&head.headers);
            let login = self.accounts.clone().map(|accounts| Login::on_behalf_of(accounts, head));
            client::send_streamed(stream, login.unwrap_or_default().sign(request)).await
        };
        let answered = send.await.map_err(|error| {
            let text = format!("this master gets no answer from the agent at {address}: {error}");
            Rejection::new(StatusCode::BAD_GATEWAY, text)
        })?;
        let (answer, body) = answered.into_parts();
        let mut response = Response::new(Body::new(body));
        (*response.status_mut(), *response.headers_mut()) =
            (answer.status, passed_on(&answer.headers));
        Ok(response)
    }

    /// Resolves when a call must not go on.
    async fn interruption(self: Arc<Self>, agent: AgentId, revocation: Revocation) -> Rejection {
        let lost = async {
            loop {
                sleep(MEMBER_CHECK).await;
                if let Err(rejection) = self.address(&agent) {
                    return rejection;
                }
            }
        };
        tokio::select! {
            rejection = lost => rejection,
            () = revocation.happened() => Rejection::new(StatusCode::UNAUTHORIZED, "the credentials are no longer valid"),
            () = self.stop.cancelled() => Rejection::new(StatusCode::SERVICE_UNAVAILABLE, "this master is stopping"),
        }
    }
}

async fn answer(
    State(relay): State<Arc<Relay>>,
    Path(agent): Path<String>,
    request: Request,
) -> Result<Response, Rejection> {
    let agent = AgentId::named(&agent).ok_or_else(|| unknown(&agent))?;
    let (head, body) = request.into_parts();
    let body = checked(&head, body).await?;
    let revocation = Revocation::of(&head.extensions);
    let mut interruption = Box::pin(Arc::clone(&relay).interruption(agent.clone(), revocation));
    let response = tokio::select! {
        response = Box::pin(relay.send(&agent, &head, body)) => response?,
        rejection = &mut interruption => return Err(rejection),
    };
    let is_stream = response.body().size_hint().exact().is_none();
    let response =
        if is_stream { response.map(|body| until(interruption, body)) } else { response };
    Ok((Extension(HeedsRevocation), response).into_response())
}

/// Makes sure that the body is a call of a session. The agent's other calls would bypass the audit trail.
async fn checked(head: &Parts, body: Body) -> Result<Body, Rejection> {
    transport::require_post(head)?;
    // Agents take only ATTACH_CONTAINER_INPUT in this form, and put a time limit on its first record.
    if transport::is_streamed(&head.headers) {
        web::allow_endless_body(&head.extensions);
        return Ok(body);
    }
    let media = Media::of_content(&head.headers)?;
    let bytes = web::read(body, MAX_AGENT_CALL).await?.clone();
    match media.decode::<Call>(&bytes)?.r#type() {
        Type::LaunchNestedContainerSession
        | Type::AttachContainerInput
        | Type::WaitContainer
        | Type::WaitNestedContainer
        | Type::KillContainer
        | Type::KillNestedContainer => {}
        kind => {
            let text = format!(
                "masters pass on only the calls of sessions; send {} to the agent itself",
                kind.as_str_name()
            );
            return Err(Rejection::new(StatusCode::BAD_REQUEST, text));
        }
    }
    Ok(bytes.into())
}

/// Fails a streamed answer at `interruption`. A task reads it, so that the connection to the agent is closed, and the
/// session with it, even while the client reads nothing.
fn until(interruption: impl Future<Output = Rejection> + Send + 'static, body: Body) -> Body {
    let (sender, mut parts) = mpsc::channel(1);
    let reader = tasks::owned(async move {
        let pass_on = async {
            let mut body = body.into_data_stream();
            while let Some(part) = body.next().await
                && sender.send(part).await.is_ok()
            {}
        };
        tokio::select! {
            () = pass_on => true,
            _ = interruption => false,
        }
    });
    let failure = stream::once(reader).filter_map(async |is_whole| {
        (!is_whole.unwrap_or(false)).then(|| Err(axum::Error::new("the session was interrupted")))
    });
    Body::from_stream(stream::poll_fn(move |context| parts.poll_recv(context)).chain(failure))
}

fn passed_on(headers: &HeaderMap) -> HeaderMap {
    let kept = headers.iter().filter(|(name, _)| HEADERS.contains(&name.as_str()));
    kept.map(|(name, value)| (name.clone(), value.clone())).collect()
}

fn unknown(agent: &str) -> Rejection {
    Rejection::new(StatusCode::NOT_FOUND, format!("there is no agent `{agent}`; see /slaves"))
}
