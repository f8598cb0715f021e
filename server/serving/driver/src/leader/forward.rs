//! Forwards requests to the leading master, so that clients can use any master.
//!
//! During an election, a request waits for the new leader. If none is elected in time, this master responds with its
//! own error or page.
//!
//! Invariant: a write request is retried only if the first attempt is certain to have had no effect.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use bytes::Bytes;
use coordination::{Cluster, Election, Session};
use futures_util::{StreamExt as _, stream};
use host::cluster_secret::ClusterSecret;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use model::Epoch;
use net::client;
use net::tls::{self, Role};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;
use web::relay::{self, Relayed};

/// How long a request waits for a reachable leader.
const LEADER_WAIT: Duration = Duration::from_secs(5);
/// How long a request to a single master waits for that to be ready.
const LEASE_WAIT: Duration = Duration::from_secs(1);
/// Shortest pause between two attempts.
const RETRY: Duration = Duration::from_millis(5);
/// After a leader change, how long to keep waiting for the former leader's response to a request that cannot be
/// retried.
const FORMER_LEADER_TIMEOUT: Duration = Duration::from_millis(250);
/// The largest body that any forwarded endpoint takes.
const MAX_BODY: usize = 40 << 20;

/// Forwards requests to the leader of one election.
pub struct Forwarder {
    pub election: Election,
    pub session: Session,
    pub cluster: Cluster,
    /// Whether the service runs in this process and holds its lease.
    pub is_ready: Box<dyn Fn() -> bool + Send + Sync>,
    pub key: Arc<ClusterSecret>,
    /// `HOST:PORT` of this server.
    pub address: String,
    pub stop: CancellationToken,
}

impl fmt::Debug for Forwarder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Forwarder").finish_non_exhaustive()
    }
}

/// A leader on another master.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Remote {
    epoch: Epoch,
    address: String,
}

/// How one attempt ended.
enum Attempt {
    Answered(Response),
    /// The request had no effect, so it is safe to retry.
    Repeatable,
}

impl Forwarder {
    /// Wraps all routes of `router` in the forwarding middleware.
    pub fn before(self, router: Router) -> Router {
        router.layer(from_fn_with_state(Arc::new(self), handle))
    }

    /// Whether this master is in contact with other masters. Always false in a single-master cluster.
    fn has_peers(&self) -> bool {
        self.cluster.members().borrow().len() > 1
    }

    /// A single master forwards nothing, but when it is short of processor time, it too can lack its lease for a moment.
    /// A script can ask again, while a person would get a page without data, so the consoles wait longer.
    async fn await_own_lease(&self, path: &str) {
        let is_console = path == "/" || path.starts_with("/ui");
        let deadline = Instant::now() + if is_console { LEADER_WAIT } else { LEASE_WAIT };
        let is_single = || self.cluster.members().borrow().len() == 1;
        while is_single() && !(self.is_ready)() && Instant::now() < deadline {
            sleep(RETRY).await;
        }
    }

    fn handles_locally(&self) -> bool {
        !self.has_peers() || ((self.is_ready)() && !self.stop.is_cancelled())
    }

    fn remote(&self) -> Option<Remote> {
        let leader = self.session.election(self.election).borrow().clone()?;
        let address = match self.election {
            Election::Mesos => net::discovery::master_address(&leader.content)?,
            Election::Marathon => String::from_utf8_lossy(&leader.content).into_owned(),
        };
        (self.has_peers() && leader.session != Some(self.session.id()))
            .then_some(Remote { epoch: leader.epoch, address })
    }

    /// Resolves once the forwarding target differs from `known`. A target of `None` means that requests are handled
    /// locally.
    async fn leader_changed(&self, known: Option<&Remote>) {
        let (mut election, mut members) =
            (self.session.election(self.election), self.cluster.members());
        while self.remote().as_ref() == known {
            tokio::select! {
                Ok(()) = election.changed() => {}
                Ok(()) = members.changed() => {}
                else => return,
            }
        }
    }

    async fn attempt(
        self: &Arc<Self>,
        leader: Remote,
        head: &Parts,
        body: impl FnOnce() -> Body,
        deadline: Instant,
    ) -> Attempt {
        let endpoint = match self.election {
            Election::Mesos => tls::cluster(),
            Election::Marathon => tls::marathon(),
        };
        let connected = tokio::select! {
            connected = timeout_at(deadline, tls::connect_with(endpoint, &leader.address, Role::Master)) => connected,
            () = self.leader_changed(Some(&leader)) => return Attempt::Repeatable,
        };
        let Ok(Ok(stream)) = connected else { return Attempt::Repeatable };
        let is_read = head.method.is_safe();
        let mut head = head.clone();
        remove_hop_by_hop(&mut head.headers);
        head.version = http::Version::HTTP_11;
        relay::sign(&self.key, &mut head);
        let abandoned = async {
            self.leader_changed(Some(&leader)).await;
            sleep(if is_read { Duration::ZERO } else { FORMER_LEADER_TIMEOUT }).await;
        };
        let response = tokio::select! {
            response = client::send_streamed(stream, Request::from_parts(head, body())) => response.ok(),
            () = abandoned => None,
        };
        match response {
            Some(response) if response.status() == StatusCode::MISDIRECTED_REQUEST => {
                Attempt::Repeatable
            }
            Some(response) => Attempt::Answered(self.pass_back(response.map(Body::new), leader)),
            None if is_read => Attempt::Repeatable,
            None => Attempt::Answered(error(
                StatusCode::SERVICE_UNAVAILABLE,
                "the leader was lost during the change; check whether the change was stored before you try again",
            )),
        }
    }

    /// Forwards a body that is too large to hold, and so can be sent only once.
    async fn upload(self: &Arc<Self>, head: &Parts, body: Body) -> Response {
        if let Some(leader) = self.remote().filter(|_| head.extensions.get::<Relayed>().is_none())
            && let Attempt::Answered(response) =
                self.attempt(leader, head, || body, Instant::now() + LEADER_WAIT).await
        {
            return response;
        }
        error(StatusCode::SERVICE_UNAVAILABLE, "the leader is changing; try again")
    }

    fn pass_back(self: &Arc<Self>, mut response: Response, leader: Remote) -> Response {
        remove_hop_by_hop(response.headers_mut());
        if self.election == Election::Marathon
            && let Ok(via) = HeaderValue::try_from(format!("1.1 {}", self.address))
        {
            response.headers_mut().append("x-marathon-via", via);
        }
        if is_event_stream(&response) {
            return self.end_with_leadership(response, Some(leader));
        }
        // Abort the response body if the leader changes. Without this, the client would hang if the old leader's
        // machine had died.
        let this = Arc::clone(self);
        response.map(|body| {
            let state = (body.into_data_stream(), this, leader);
            Body::from_stream(stream::try_unfold(state, |(mut body, this, leader)| async move {
                let lost = async {
                    this.leader_changed(Some(&leader)).await;
                    sleep(FORMER_LEADER_TIMEOUT).await;
                };
                let part = tokio::select! {
                    biased;
                    part = body.next() => part.transpose()?,
                    () = lost => return Err(axum::Error::new("the leader was lost")),
                };
                Ok(part.map(|part| (part, (body, this, leader))))
            }))
        })
    }

    /// Ends an event stream when the master that sends it loses the leadership, so that the client reconnects.
    fn end_with_leadership(
        self: &Arc<Self>,
        response: Response,
        source: Option<Remote>,
    ) -> Response {
        let this = Arc::clone(self);
        let ended = async move {
            this.stop.run_until_cancelled(this.leader_changed(source.as_ref())).await
        };
        response.map(|body| {
            Body::from_stream(
                body.into_data_stream()
                    .take_while(|part| std::future::ready(part.is_ok()))
                    .take_until(ended),
            )
        })
    }

    async fn handle_locally(self: &Arc<Self>, request: Request, next: Next) -> Response {
        let response = next.run(request).await;
        if is_event_stream(&response) { self.end_with_leadership(response, None) } else { response }
    }
}

async fn handle(State(forwarder): State<Arc<Forwarder>>, request: Request, next: Next) -> Response {
    forwarder.await_own_lease(request.uri().path()).await;
    if forwarder.handles_locally() {
        return forwarder.handle_locally(request, next).await;
    }
    let (head, body) = request.into_parts();
    if is_upload(head.uri.path()) {
        // The leader decides how long it may take.
        web::allow_long_body(&head.extensions);
        return Box::pin(forwarder.upload(&head, body)).await;
    }
    let body = match web::read(body, MAX_BODY).await {
        Ok(body) => body,
        Err(problem) => return error(problem.status(), &problem.to_string()),
    };
    if head.extensions.get::<Relayed>().is_some() {
        return error(StatusCode::MISDIRECTED_REQUEST, "this master is not the leader");
    }
    let started = Instant::now();
    let deadline = started + LEADER_WAIT;
    while !forwarder.handles_locally() && Instant::now() < deadline {
        if let Some(leader) = forwarder.remote()
            && let Attempt::Answered(response) =
                forwarder.attempt(leader, &head, || Bytes::clone(&body).into(), deadline).await
        {
            return response;
        }
        sleep(RETRY.max(started.elapsed() / 20)).await;
    }
    if let Some(Remote { address, .. }) = forwarder.remote() {
        return error(
            StatusCode::BAD_GATEWAY,
            &format!("this master gets no answer from the leader at {address}; ask another master"),
        );
    }
    let request = Request::from_parts(head, Body::from(Bytes::clone(&body)));
    // Drop `body` first. A large request body holds a semaphore permit until it is dropped. The local handler reads the
    // request body again, and needs a permit of its own to do so.
    drop(body);
    forwarder.handle_locally(request, next).await
}

fn is_upload(path: &str) -> bool {
    (path.starts_with(wire::volumes::PATH) && path.ends_with("/import"))
        || (path.starts_with(wire::content::PATH) && path.ends_with("/blobs"))
}

fn is_event_stream(response: &Response) -> bool {
    response
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream"))
}

fn remove_hop_by_hop(headers: &mut HeaderMap) {
    for name in ["connection", "expect", "keep-alive", "te", "transfer-encoding", "upgrade"] {
        headers.remove(name);
    }
}

fn error(status: StatusCode, message: &str) -> Response {
    (status, Json(serde_json::json!({ "message": message }))).into_response()
}
