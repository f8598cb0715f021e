//! `POST /api/v1/executor`: the API of custom executors, in JSON or protobuf.
//!
//! Accounts mean nothing here. A caller is the executor that its token names, or, where no token is required, the one
//! that it claims to be.

use std::time::Duration;

use agent_core::container::ContainerName;
use agent_core::{CallRefusal, ExecutorCall};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use proto::mesos::v1::executor::{Event, event};
use web::auth::MasterCheck;
use web::listen::KeepOpen;
use web::operator::transport::{self, Media, Rejection};

use crate::executor_calls::{ExecutorCalls, Subscription};
use crate::tokens::{self, Tokens};

/// Maximum size of a call in bytes. A subscription lists the tasks and updates that the executor holds, with their data.
pub(crate) const MAX_CALL: usize = 64 << 20;

/// The pause after which a silent stream gets a heartbeat, as in Mesos.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30 * 60);

/// What the API works with.
#[derive(Clone)]
pub(crate) struct ExecutorApi {
    pub(crate) calls: ExecutorCalls,
    pub(crate) tokens: Tokens,
    /// Whether tokens are required even while the cluster has no accounts.
    pub(crate) requires_tokens: bool,
    /// Knows whether it has.
    pub(crate) callers: MasterCheck,
}

impl ExecutorApi {
    pub(super) async fn answer(&self, request: Request) -> Response {
        let mut response = self.call(request).await.into_response();
        if response.status() == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Bearer realm=\"mesos-agent-executor\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }

    async fn call(&self, request: Request) -> Result<Response, Rejection> {
        let (head, body) = request.into_parts();
        let proof = self.proof(&head.headers)?;
        let has_proof = proof.is_some();
        let call = transport::read_call(&head, body, MAX_CALL).await?;
        let call = ExecutorCall::parse(call, proof).map_err(rejection)?;
        let media = Media::accepted(&head.headers).or((!call.subscribes()).then_some(Media::Json));
        let media = media.ok_or_else(Rejection::not_acceptable)?;
        Ok(match self.calls.call(call).await.ok_or_else(stopping)?.map_err(rejection)? {
            Some(subscription) => self.stream(subscription, media, has_proof),
            // Hours may pass until the executor's next update, which pymesos loses if the connection has been closed.
            None => (StatusCode::ACCEPTED, axum::Extension(KeepOpen)).into_response(),
        })
    }

    /// `None` if executors may do without.
    pub(crate) fn why_tokens_are_needed(&self) -> Option<&'static str> {
        if self.requires_tokens {
            return Some("The agent runs with --authenticate_http_executors");
        }
        self.callers.has_accounts().then_some("The cluster has accounts")
    }

    /// The container that the caller's token names. A token is checked even where none is required.
    fn proof(&self, headers: &HeaderMap) -> Result<Option<ContainerName>, Rejection> {
        let credentials =
            headers.get(header::AUTHORIZATION).and_then(|it| it.to_str().ok()?.split_once(' '));
        let problem = match credentials.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
        {
            Some((_, token)) => match self.tokens.verify(token.trim()) {
                Some(name) => return Ok(Some(name)),
                None => "This agent has not issued that token".to_owned(),
            },
            None => match self.why_tokens_are_needed() {
                Some(reason) => format!("{reason}, so executors need a token"),
                None => return Ok(None),
            },
        };
        let text =
            format!("{problem}; send the header `Authorization: Bearer ${}`", tokens::VARIABLE);
        Err(Rejection::new(StatusCode::UNAUTHORIZED, text))
    }

    /// Sends each event in a chunk of its own, since some clients take only one from each.
    fn stream(&self, subscription: Subscription, media: Media, has_proof: bool) -> Response {
        let reader = subscription.reader.clone();
        let records = stream::unfold(subscription, move |mut subscription| async move {
            let record =
                match tokio::time::timeout(HEARTBEAT_INTERVAL, subscription.events.recv()).await {
                    Ok(queued) => media.record(&*queued?.0),
                    Err(_silence) => media.record(&Event {
                        r#type: Some(event::Type::Heartbeat.into()),
                        ..Event::default()
                    }),
                };
            Some((Ok::<_, !>(subscription.reader.charged(record)), subscription))
        });
        let (calls, callers) = (self.calls.clone(), self.callers.clone());
        let ends = async move {
            tokio::select! {
                () = calls.stopped() => {}
                () = callers.wait_for_accounts(true), if !has_proof => {}
            }
        };
        let body = Body::from_stream(records.take_until(ends));
        let mut response = ([(header::CONTENT_TYPE, media.content_type())], body).into_response();
        reader.guard(&mut response);
        response
    }
}

pub(crate) fn stopping() -> Rejection {
    Rejection::new(StatusCode::SERVICE_UNAVAILABLE, "The agent is stopping")
}

pub(crate) fn rejection(refusal: CallRefusal) -> Rejection {
    let status = match refusal {
        CallRefusal::Invalid(_) | CallRefusal::UnknownFramework | CallRefusal::UnknownExecutor => {
            StatusCode::BAD_REQUEST
        }
        CallRefusal::ForeignToken | CallRefusal::ForeignTask(_) | CallRefusal::NotSubscribed => {
            StatusCode::FORBIDDEN
        }
        CallRefusal::Backlog(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    Rejection::new(status, refusal.to_string())
}
