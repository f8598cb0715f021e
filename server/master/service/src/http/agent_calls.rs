//! `POST /ekiden/v1/agents/ID/api/v1`: passes the calls of a session on to an agent, for clients that reach only masters.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::extract::{Extension, Path, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use futures_util::{StreamExt as _, stream};
use host::tasks;
use model::AgentId;
use proto::mesos::v1::agent::Call;
use proto::mesos::v1::agent::call::Type;
use tokio::sync::mpsc;
use web::auth::{HeedsRevocation, Revocation};
use web::operator::transport::{self, MAX_AGENT_CALL, Media, Rejection};

use super::relay::{Interruption, Relay, unknown};

pub(super) const PATH: &str = "/ekiden/v1/agents/{agent}/api/v1";
/// The only headers that are passed on, in either direction.
const HEADERS: [&str; 5] =
    ["content-type", "message-content-type", "accept", "message-accept", "x-accel-buffering"];

pub(crate) fn route(relay: Arc<Relay>) -> Router {
    Router::new().route(PATH, any(answer)).with_state(relay)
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
    let mut response = tokio::select! {
        response = Box::pin(relay.call(&agent, &head, passed_on(&head.headers), body)) => response?,
        interruption = &mut interruption => return Err(interruption.into()),
    };
    *response.headers_mut() = passed_on(response.headers());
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
        | Type::LaunchContainer
        | Type::LaunchNestedContainer
        | Type::RemoveContainer
        | Type::RemoveNestedContainer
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
fn until(interruption: impl Future<Output = Interruption> + Send + 'static, body: Body) -> Body {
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
