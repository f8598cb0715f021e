//! Serves a [`Site`] on a socket.
//!
//! A connection that sends no request for [`IDLE_TIMEOUT`] is closed. Connections beyond [`MAX_CONNECTIONS`] wait in
//! the kernel's queue. Upgraded connections (used for the agent link) do not count towards that limit. When `stop` is
//! cancelled, the server stops accepting connections, closes idle ones, and lets requests in progress finish.

mod idle;
mod one_way;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{ConnectInfo, Request};
use axum::response::{IntoResponse as _, Response};
use futures_util::TryFutureExt as _;
use futures_util::future::BoxFuture;
use host::connections::Ends;
use host::local_user::LocalUser;
use http::{HeaderValue, StatusCode};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use net::tls::{Caller, Role, Stream};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt as _;
use tracing::{debug, warn};

use self::idle::IdleTimer;
pub use self::idle::KeepOpen;
use self::one_way::OneWay;
use super::Site;
use super::bulk::{self, Mover};
use super::guard::FORWARDED_PROTO;
use super::libprocess;
use crate::auth::Sender;

/// How long a client may take to send the headers of its next request, including the idle time before the first byte.
///
/// Load balancers and clients keep idle connections for 60 to 90 seconds. This time-out is longer, so that the client
/// closes the connection before the server does. If the server closed first, a request sent at that moment would be
/// lost.
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);
const MAX_CONNECTIONS: usize = 16_384;
/// Length of the listen backlog, capped by `net.core.somaxconn`. The backlog is large because after a master fails, all
/// its agents and clients reconnect at once.
const BACKLOG: u32 = 32_768;
/// How long to pause after a failed accept (out of file descriptors), so that the loop does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Request extension that marks a request received over TLS.
#[derive(Debug, Clone, Copy)]
pub struct Encrypted;

/// Response extension: the connection is closed as soon as the token is cancelled, with whatever it has not sent yet.
#[derive(Debug, Clone)]
pub(crate) struct HangUp(pub(crate) CancellationToken);

/// An address that the server could not listen on.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}: {}", cause(source))]
pub struct BindError {
    address: SocketAddr,
    source: std::io::Error,
}

fn cause(error: &std::io::Error) -> String {
    match error.kind() {
        std::io::ErrorKind::AddrInUse => {
            "another program already listens there; stop it or choose another port".to_owned()
        }
        std::io::ErrorKind::AddrNotAvailable => {
            "this machine does not have that address".to_owned()
        }
        std::io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        _ => error.to_string(),
    }
}

/// Binds `address`.
pub async fn bind(address: SocketAddr) -> Result<TcpListener, BindError> {
    open(address).map_err(|source| BindError { address, source })
}

/// Like [`bind`], but returns the raw I/O error.
pub fn open(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    // Accepted sockets inherit both.
    socket.set_nodelay(true)?;
    net::keepalive::enable(&socket)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Serves `site` on `listener` until `stop` is cancelled.
pub fn serve(
    listener: TcpListener,
    site: Site,
    tracker: TaskTracker,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    // The code of an `async fn` is compiled in every crate that awaits it. Boxed, the HTTP server is compiled only
    // here.
    Box::pin(accept(listener, site, tracker, stop))
}

async fn accept(listener: TcpListener, site: Site, tracker: TaskTracker, stop: CancellationToken) {
    let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let is_port_local = listener.local_addr().is_ok_and(|it| it.ip().is_loopback());
    loop {
        let permit = tokio::select! {
            () = stop.cancelled() => return,
            permit = Arc::clone(&slots).acquire_owned() => permit,
        };
        let Ok(permit) = permit else { return };
        let accepted = tokio::select! {
            () = stop.cancelled() => return,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok((stream, peer)) => {
                let (mover, moves) = bulk::mover();
                let connection = Box::pin(connection(
                    stream,
                    (peer, is_port_local),
                    site.clone(),
                    mover,
                    stop.clone(),
                ));
                tracker.spawn(async move {
                    moves.drive(connection).await;
                    drop(permit);
                });
            }
            Err(error) => {
                warn!(%error, "could not accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

async fn connection(
    stream: TcpStream,
    (peer, is_port_local): (SocketAddr, bool),
    site: Site,
    mover: Mover,
    stop: CancellationToken,
) {
    if let Err(error) = stream.set_nodelay(true) {
        debug!(%peer, %error, "could not set TCP_NODELAY: {error}");
    }
    let ends = stream.local_addr().ok().map(|local| Ends { local, peer });
    let user = match ends {
        Some(ends) => LocalUser::of(ends).await,
        None => None,
    };
    let sender = Sender { address: peer.ip(), user, is_port_local };
    let (stream, caller) = match &site.tls {
        None => (Stream::new(stream, peer), Caller::Plain),
        Some(tls) => match stop.run_until_cancelled(tls.answer(stream)).await {
            Some(Ok(accepted)) => accepted,
            Some(Err(error)) => {
                debug!(%peer, %error, "could not accept a TLS connection from {peer}: {error}");
                return;
            }
            None => return,
        },
    };
    let (hang_up, hang_ups) = watch::channel(None);
    let timer = IdleTimer::default();
    let idle = timer.clone();
    let (stream, messages) = OneWay::new(stream);
    let service = tower::service_fn(move |mut request: Request<Incoming>| {
        if let Some(ends) = ends.filter(|_| request.uri().path() == proto::link::PATH) {
            request.extensions_mut().insert(ends);
        }
        request.extensions_mut().insert(sender);
        let (hang_up, idle) = (hang_up.clone(), idle.clone());
        let handling = messages.begin(request.headers());
        respond(site.clone(), mover.clone(), peer, caller, request.map(Body::new)).map_ok(
            move |mut response| {
                drop(handling);
                hang_up.send_replace(response.extensions_mut().remove::<HangUp>());
                idle.follow(response.extensions_mut().remove());
                response
            },
        )
    });
    let mut builder = hyper::server::conn::http1::Builder::new();
    // Half-close is disabled so that an event stream ends when its client disconnects, not at the next heartbeat.
    builder.timer(timer).header_read_timeout(IDLE_TIMEOUT).half_close(false);
    let connection = builder
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(service))
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);
    let ended = tokio::select! {
        ended = connection.as_mut() => ended,
        () = hung_up(hang_ups) => return,
        () = stop.cancelled() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        debug!(%peer, %error, "connection from {peer} ended: {error}");
    }
}

/// Waits until the [`HangUp`] of the connection's latest response is cancelled.
async fn hung_up(mut latest: watch::Receiver<Option<HangUp>>) {
    loop {
        let current = latest.borrow_and_update().clone();
        let cancelled = async {
            match current {
                Some(HangUp(token)) => token.cancelled().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = cancelled => return,
            Ok(()) = latest.changed() => {}
        }
    }
}

async fn respond(
    site: Site,
    mover: Mover,
    peer: SocketAddr,
    caller: Caller,
    mut request: Request,
) -> Result<Response, !> {
    if let Some(tls) = &site.tls
        && let Err(message) = tls.admit(caller, role_for(request.uri().path()))
    {
        let status =
            if caller == Caller::Plain { StatusCode::BAD_REQUEST } else { StatusCode::FORBIDDEN };
        return Ok((status, axum::Json(serde_json::json!({ "message": message }))).into_response());
    }
    request.extensions_mut().insert(ConnectInfo(peer));
    if caller != Caller::Plain {
        request.extensions_mut().insert(Encrypted);
        // Handlers build URLs from this header. If the request is forwarded to the leader, the header is forwarded too.
        request.headers_mut().entry(FORWARDED_PROTO).or_insert(HeaderValue::from_static("https"));
    }
    let response = site.router.oneshot(request).await?;
    Ok(mover.prepare(response).await)
}

/// The role that a client's certificate must have to access `path` when mutual TLS is enabled. Only the endpoints for
/// agents and frameworks require a role. An alias of an endpoint requires the same role as the endpoint itself.
fn role_for(path: &str) -> Option<Role> {
    if path == proto::link::PATH {
        return Some(Role::Agent);
    }
    if libprocess::name_in(path, libprocess::MASTER).is_some() {
        return Some(Role::Client);
    }
    let path = percent_encoding::percent_decode_str(path).decode_utf8_lossy();
    let segments = path.split('/').filter(|segment| !matches!(*segment, "" | "master"));
    segments.take(3).eq(["api", "v1", "scheduler"]).then_some(Role::Client)
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::super::Access;
    use super::*;

    async fn answer(address: SocketAddr) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").await.unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).await.unwrap();
        text
    }

    #[tokio::test]
    async fn requests_are_served_until_the_server_is_stopped() {
        // No other test uses this IP address, so no other test can take over the port after this test's server has
        // released it.
        let listener = bind("127.0.0.250:0".parse().unwrap()).await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new().route(
            "/",
            get(|ConnectInfo(peer): ConnectInfo<SocketAddr>| async move { peer.ip().to_string() }),
        );
        let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
        let server = tokio::spawn(serve(
            listener,
            Site::new(router, Access::default()),
            tracker.clone(),
            stop.clone(),
        ));
        assert!(answer(address).await.ends_with("127.0.0.1"));
        stop.cancel();
        server.await.unwrap();
        tracker.close();
        tracker.wait().await;
        assert!(TcpStream::connect(address).await.is_err());
    }

    /// Sends a signal when it is dropped. A response body is dropped once the client stops reading.
    struct Dropped(Option<tokio::sync::oneshot::Sender<()>>);

    impl Drop for Dropped {
        fn drop(&mut self) {
            let _ = self.0.take().map(|sender| sender.send(()));
        }
    }

    #[tokio::test]
    async fn a_stream_ends_as_soon_as_its_client_disconnects() {
        let listener = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let address = listener.local_addr().unwrap();
        let (sender, dropped) = tokio::sync::oneshot::channel();
        let body = Arc::new(std::sync::Mutex::new(Some(Dropped(Some(sender)))));
        let router = Router::new().route(
            "/",
            get(move || async move {
                let guard = body.lock().unwrap().take();
                Body::from_stream(futures_util::stream::unfold(
                    (guard, true),
                    |(guard, is_first)| async move {
                        if !is_first {
                            std::future::pending::<()>().await;
                        }
                        Some((Ok::<_, !>("first"), (guard, false)))
                    },
                ))
            }),
        );
        let stop = CancellationToken::new();
        let server = tokio::spawn(serve(
            listener,
            Site::new(router, Access::default()),
            TaskTracker::new(),
            stop.clone(),
        ));
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
        let mut buffer = [0; 1_024];
        assert!(stream.read(&mut buffer).await.unwrap() > 0);
        drop(stream);
        tokio::time::timeout(Duration::from_secs(10), dropped).await.unwrap().unwrap();
        stop.cancel();
        server.await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_connection_is_closed_unless_its_last_answer_keeps_it_open() {
        let listener = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new()
            .route("/", get(async || ()))
            .route("/keep", get(async || axum::Extension(KeepOpen)));
        let (site, stop) = (Site::new(router, Access::default()), CancellationToken::new());
        tokio::spawn(serve(listener, site, TaskTracker::new(), stop.clone()));
        // The paused clock jumps whenever nothing is ready, so it must run while the request is under way.
        for (path, is_closed) in [("/", true), ("/keep", false)] {
            tokio::time::resume();
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream
                .write_all(format!("GET {path} HTTP/1.1\r\nHost: a\r\n\r\n").as_bytes())
                .await
                .unwrap();
            let mut answer = Vec::new();
            while !answer.ends_with(b"\r\n\r\n") {
                answer.push(stream.read_u8().await.unwrap());
            }
            tokio::time::pause();
            tokio::time::sleep(IDLE_TIMEOUT * 100).await;
            tokio::time::resume();
            let _closed = stream.write_all(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n").await;
            assert_eq!(stream.read_u8().await.is_err(), is_closed, "{path}");
            tokio::time::pause();
        }
        stop.cancel();
    }

    #[test]
    fn load_balancers_and_clients_close_idle_connections_first() {
        // nginx and AWS load balancers close idle connections after 60 seconds, and Go programs after 90.
        assert!(IDLE_TIMEOUT > Duration::from_secs(90));
    }

    #[tokio::test]
    async fn the_error_for_a_port_in_use_explains_the_cause() {
        let holder = bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let error = bind(holder.local_addr().unwrap()).await.unwrap_err();
        assert!(error.to_string().contains("another program already listens there"), "{error}");
    }
}
