//! HTTP connection to one master: the event stream, and the calls that belong to that stream.

use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, CONTENT_TYPE, LOCATION};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use net::client::{self, Pool};
use net::tls::{self, Role};
use prost::Message as _;
use proto::mesos::v1::scheduler::{Call, Event};
use proto::recordio;
use web::auth::Login;
use web::operator::transport::{ACCEPT_POST, ACKNOWLEDGEMENTS, MAX_ACKNOWLEDGEMENTS};

/// Media type of the messages.
const PROTOBUF: &str = "application/x-protobuf";
/// Header that names the stream to which a call belongs.
const STREAM_ID: &str = "mesos-stream-id";
/// Longest wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum size of an event in bytes; enough for offers from many agents, or a status update with its data.
const MAX_EVENT: usize = 64 << 20;
/// Maximum number of bytes to keep from the body of an error response.
const MAX_MESSAGE: usize = 512;

/// Why a subscription or a call failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectionError {
    #[error("the master cannot be reached: {}", tls::with_causes(.0))]
    Unreachable(#[source] hyper_util::client::legacy::Error),
    #[error("the master did not answer within {} s", ANSWER_TIMEOUT.as_secs())]
    NoResponse,
    #[error("the master answered {status}: {message}")]
    Status { status: StatusCode, message: String },
    #[error("the master redirected the request to the leader: {0}")]
    Redirected(String),
    #[error("the answer to SUBSCRIBE has no stream id")]
    NoStreamId,
    #[error("the event stream was interrupted: {0}")]
    Broken(#[source] hyper::Error),
    #[error("the master closed the event stream")]
    Closed,
    #[error("the master has sent nothing for {} s", .0.as_secs())]
    Silent(Duration),
    #[error("the event stream is not valid RecordIO: {0}")]
    Framing(#[from] recordio::Malformed),
    #[error("cannot decode an event: {0}")]
    Event(#[from] prost::DecodeError),
}

impl ConnectionError {
    /// Whether the master has found the call invalid or forbidden.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self, Self::Status { status: StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN, .. })
    }

    /// Whether the master is too busy and has not accepted the call.
    pub(super) fn is_busy(&self) -> bool {
        matches!(self, Self::Status { status: StatusCode::SERVICE_UNAVAILABLE, .. })
    }
}

/// Client for one master. All calls share its keep-alive connections.
pub(super) struct Connection {
    client: Pool,
    address: String,
    login: Login,
}

impl Connection {
    pub(super) fn new(address: &str, login: Login) -> Self {
        let client = client::pool(Role::Master, CONNECT_TIMEOUT);
        Self { client, address: address.to_owned(), login }
    }

    /// `host:port` of the master.
    pub(super) fn address(&self) -> &str {
        &self.address
    }

    /// Opens the event stream.
    pub(super) async fn subscribe(&self, call: &Call) -> Result<Subscription, ConnectionError> {
        let response = self.post(std::slice::from_ref(call), None).await?;
        if response.status() != StatusCode::OK {
            return Err(refusal(response).await);
        }
        let stream_id = response.headers().get(STREAM_ID).and_then(|id| id.to_str().ok());
        let id = stream_id.ok_or(ConnectionError::NoStreamId)?.to_owned();
        let takes_many =
            response.headers().get(ACCEPT_POST).is_some_and(|it| it == ACKNOWLEDGEMENTS);
        let stream =
            Stream { id, max_acknowledgements: if takes_many { MAX_ACKNOWLEDGEMENTS } else { 1 } };
        let decoder = recordio::Decoder::new(MAX_EVENT);
        Ok(Subscription { stream, body: response.into_body(), decoder })
    }

    /// Sends one call or several acknowledgements, and waits until the master has accepted them.
    pub(super) async fn call(
        &self,
        stream: &Stream,
        calls: &[Call],
    ) -> Result<(), ConnectionError> {
        let response = self.post(calls, Some(&stream.id)).await?;
        if response.status().is_success() {
            // Read the empty body to its end, so that the connection can be reused.
            let _ = response.into_body().collect().await;
            return Ok(());
        }
        Err(refusal(response).await)
    }

    async fn post(
        &self,
        calls: &[Call],
        stream_id: Option<&str>,
    ) -> Result<Response<Incoming>, ConnectionError> {
        let record = |call: &Call| recordio::encode(&call.encode_to_vec());
        let (media, body) = match calls {
            [call] => (PROTOBUF, call.encode_to_vec()),
            _ => (ACKNOWLEDGEMENTS, Vec::from_iter(calls.iter().map(record)).concat()),
        };
        let mut request = Request::builder()
            .method(Method::POST)
            .uri(format!("{}://{}/api/v1/scheduler", tls::scheme(), self.address))
            .header(CONTENT_TYPE, media)
            .header(ACCEPT, PROTOBUF);
        if let Some(stream_id) = stream_id {
            request = request.header(STREAM_ID, stream_id);
        }
        let body = Full::new(Bytes::from(body));
        let request = request.body(body).map_err(|error| ConnectionError::Status {
            status: StatusCode::BAD_REQUEST,
            message: format!("`{}` is not a valid address: {error}", self.address),
        })?;
        let request = self.login.sign(request);
        match tokio::time::timeout(ANSWER_TIMEOUT, self.client.request(request)).await {
            Ok(answer) => answer.map_err(ConnectionError::Unreachable),
            Err(_) => Err(ConnectionError::NoResponse),
        }
    }
}

/// Converts an unsuccessful response into an error.
async fn refusal(response: Response<Incoming>) -> ConnectionError {
    let status = response.status();
    let location = response.headers().get(LOCATION).and_then(|to| to.to_str().ok());
    if let (true, Some(location)) = (status.is_redirection(), location) {
        return ConnectionError::Redirected(location.to_owned());
    }
    let body = http_body_util::Limited::new(response.into_body(), MAX_MESSAGE);
    let bytes = body.collect().await.map(http_body_util::Collected::to_bytes).unwrap_or_default();
    ConnectionError::Status { status, message: String::from_utf8_lossy(&bytes).into_owned() }
}

/// What the calls of a subscription need to know.
#[derive(Clone)]
pub(super) struct Stream {
    id: String,
    /// How many the master takes in one request.
    pub(super) max_acknowledgements: usize,
}

/// An open event stream.
pub(super) struct Subscription {
    pub(super) stream: Stream,
    body: Incoming,
    decoder: recordio::Decoder,
}

impl Subscription {
    /// Waits for the next event. Fails if the master sends nothing for `idle_timeout`.
    pub(super) async fn next(&mut self, idle_timeout: Duration) -> Result<Event, ConnectionError> {
        loop {
            if let Some(frame) = self.decoder.next_frame()? {
                return Ok(Event::decode(frame)?);
            }
            let frame = tokio::time::timeout(idle_timeout, self.body.frame());
            match frame.await.map_err(|_| ConnectionError::Silent(idle_timeout))? {
                None => return Err(ConnectionError::Closed),
                Some(Err(error)) => return Err(ConnectionError::Broken(error)),
                Some(Ok(frame)) => {
                    if let Some(data) = frame.data_ref() {
                        self.decoder.feed(data);
                    }
                }
            }
        }
    }
}
