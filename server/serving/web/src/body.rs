//! Enforces time and size limits on request bodies, and drains unread bodies.
//!
//! A handler may respond without reading the whole body, but most clients finish sending the body before they read the
//! response. So this module reads and discards the rest of the body. Otherwise the client would get a broken pipe
//! instead of the response, and the next request on the connection would fail.

use std::error::Error as StdError;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::header::EXPECT;
use axum::http::{Extensions, StatusCode};
use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt as _;
use hyper::body::{Frame, SizeHint};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Sleep;

/// Bodies up to this size are read without a permit from the `LARGE` semaphore.
const SMALL: usize = 1 << 20;
/// Limits how many request bodies larger than `SMALL` are processed at once. Parsing a body takes far more memory than
/// the body itself.
static LARGE: Semaphore = Semaphore::const_new(6);
/// How long a request with a body above `SMALL` waits for a permit.
const PERMIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Time-outs for reading request bodies.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timeouts {
    /// Longest time without receiving any data.
    pub(super) stall: Duration,
    /// Time limit for receiving a whole body, so that a client cannot keep the request open forever by trickling bytes.
    pub(super) whole: Duration,
    /// Time limit for draining the rest of a body after responding.
    pub(super) leftover: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            stall: Duration::from_secs(30),
            whole: Duration::from_secs(600),
            leftover: Duration::from_secs(30),
        }
    }
}

/// Applies the time-outs in `timeouts` to the body of `request`. The returned flag becomes true if the connection
/// cannot be reused.
pub(super) fn supervise(mut request: Request, timeouts: Timeouts) -> (Request, Arc<AtomicBool>) {
    let must_close = Arc::new(AtomicBool::new(false));
    if request.body().is_end_stream() {
        return (request, must_close);
    }
    let expects_continue = request.headers().contains_key(EXPECT);
    let exemptions = Arc::new(Exemptions::default());
    request.extensions_mut().insert(Arc::clone(&exemptions));
    let request = request.map(|body| {
        Body::new(Upload {
            remaining: body.size_hint().exact(),
            body: Some(body),
            may_send: !expects_continue,
            deadline: Box::pin(tokio::time::sleep(timeouts.whole)),
            stalled: None,
            exemptions,
            timeouts,
            must_close: Arc::clone(&must_close),
            runtime: Handle::current(),
        })
    });
    (request, must_close)
}

/// Request extension: the time limits from which the body is exempt.
#[derive(Debug, Default)]
struct Exemptions {
    may_stall: AtomicBool,
    may_be_long: AtomicBool,
}

/// Lifts the time limits from a request's body, which is a stream such as somebody's keystrokes. The handler must have
/// another way to end the request.
pub fn allow_endless_body(request: &Extensions) {
    if let Some(exemptions) = request.get::<Arc<Exemptions>>() {
        exemptions.may_stall.store(true, Ordering::Relaxed);
    }
}

/// Lets a request's body, such as the files of a volume, take any time as long as it does not stall.
pub fn allow_long_body(request: &Extensions) {
    if let Some(exemptions) = request.get::<Arc<Exemptions>>() {
        exemptions.may_be_long.store(true, Ordering::Relaxed);
    }
}

/// The body has stalled, or was not complete after [`Timeouts::whole`].
#[derive(Debug, thiserror::Error)]
#[error("timed out reading the body")]
struct Overdue;

/// A request body that is being streamed to a handler.
struct Upload {
    /// `None` once the body has ended.
    body: Option<Body>,
    /// How many bytes are still to come, if the client has announced the length.
    remaining: Option<u64>,
    /// Whether the client may send the body. With `Expect: 100-continue`, this is false until the
    /// server starts reading.
    may_send: bool,
    deadline: Pin<Box<Sleep>>,
    /// Runs while the handler waits for the next frame.
    stalled: Option<Pin<Box<Sleep>>>,
    exemptions: Arc<Exemptions>,
    timeouts: Timeouts,
    must_close: Arc<AtomicBool>,
    runtime: Handle,
}

impl Upload {
    fn is_overdue(&mut self, context: &mut Context<'_>) -> bool {
        if self.exemptions.may_stall.load(Ordering::Relaxed) {
            return false;
        }
        let stall = self.timeouts.stall;
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(tokio::time::sleep(stall)));
        let is_limited = !self.exemptions.may_be_long.load(Ordering::Relaxed);
        (is_limited && self.deadline.as_mut().poll(context).is_ready())
            || stalled.as_mut().poll(context).is_ready()
    }
}

impl HttpBody for Upload {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let upload = self.get_mut();
        upload.may_send = true;
        let is_overdue = upload.is_overdue(context);
        let frame = match &mut upload.body {
            None => return Poll::Ready(None),
            Some(_) if is_overdue => Some(Err(axum::Error::new(Overdue))),
            Some(body) => ready!(Pin::new(body).poll_frame(context)),
        };
        upload.stalled = None;
        match &frame {
            Some(Ok(frame)) => {
                let length = frame.data_ref().map_or(0, |data| data.len() as u64);
                upload.remaining =
                    upload.remaining.map(|remaining| remaining.saturating_sub(length));
            }
            Some(Err(_)) => {
                upload.body = None;
                upload.must_close.store(true, Ordering::Release);
            }
            None => upload.body = None,
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_none() || self.remaining == Some(0)
    }

    fn size_hint(&self) -> SizeHint {
        self.remaining.map_or_else(SizeHint::default, SizeHint::with_exact)
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if self.is_end_stream() {
            return;
        }
        let Some(mut body) = self.body.take() else { return };
        if !self.may_send {
            self.must_close.store(true, Ordering::Release);
            return;
        }
        let leftover = self.timeouts.leftover;
        self.runtime.spawn(async move {
            let rest = async { while let Some(Ok(_)) = body.frame().await {} };
            // If the client is still sending after the time-out, the connection is closed.
            let _ = tokio::time::timeout(leftover, rest).await;
        });
    }
}

/// Why a body could not be read.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    #[error("the body is larger than {}, the limit of this endpoint", size(*.limit))]
    TooLarge { limit: usize },
    #[error("timed out reading the body")]
    Stalled,
    #[error("the body was cut off before it was complete: {0}")]
    Broken(String),
    #[error("too many large requests are in progress; try again later")]
    Busy,
}

fn size(bytes: usize) -> String {
    if bytes >= 1 << 20 { format!("{} MiB", bytes >> 20) } else { format!("{} KiB", bytes >> 10) }
}

impl BodyError {
    /// The HTTP status for this error.
    pub fn status(&self) -> StatusCode {
        match self {
            Self::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Stalled => StatusCode::REQUEST_TIMEOUT,
            Self::Broken(_) => StatusCode::BAD_REQUEST,
            Self::Busy => StatusCode::SERVICE_UNAVAILABLE,
        }
    }

    /// Explains why a body's stream has failed.
    pub fn of(error: &axum::Error) -> Self {
        let mut cause: Option<&(dyn StdError + 'static)> = Some(error);
        let mut deepest = String::new();
        while let Some(error) = cause {
            if error.is::<Overdue>() {
                return Self::Stalled;
            }
            deepest = error.to_string();
            cause = error.source();
        }
        Self::Broken(deepest)
    }
}

/// A request body that has been read completely. If the body is large, this value holds a semaphore permit that other
/// requests may be waiting for. So drop it as soon as the body is parsed.
#[derive(Debug)]
pub struct Received {
    bytes: Bytes,
    _permit: Option<SemaphorePermit<'static>>,
}

impl Deref for Received {
    type Target = Bytes;

    fn deref(&self) -> &Bytes {
        &self.bytes
    }
}

/// Reads a body of at most `limit` bytes.
pub async fn read(mut body: Body, limit: usize) -> Result<Received, BodyError> {
    let exceeds_limit = |length: usize| length > limit;
    if usize::try_from(body.size_hint().lower()).map_or(true, exceeds_limit) {
        return Err(BodyError::TooLarge { limit });
    }
    let (mut bytes, mut permit) = (BytesMut::new(), None);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| BodyError::of(&error))?;
        let Ok(data) = frame.into_data() else { continue };
        if exceeds_limit(bytes.len() + data.len()) {
            return Err(BodyError::TooLarge { limit });
        }
        if permit.is_none() && bytes.len() + data.len() > SMALL {
            let waited = tokio::time::timeout(PERMIT_TIMEOUT, LARGE.acquire()).await;
            permit = Some(waited.ok().and_then(Result::ok).ok_or(BodyError::Busy)?);
        }
        bytes.extend_from_slice(&data);
    }
    Ok(Received { bytes: bytes.freeze(), _permit: permit })
}
