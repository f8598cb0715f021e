//! Sends requests to Marathon through any of several masters, starting with the master that responded most recently.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use futures_util::future::select_ok;
use host::address::Server;
use http::header::{CONTENT_TYPE, HeaderValue};
use http::{HeaderMap, Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use net::masters::{Known, Lookout};
use net::tls::{self, Role, Stream};
use tokio::net::{UdpSocket, lookup_host};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use web::auth::Login;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a master has to accept a connection before the next one is asked too. A lost machine says nothing at all.
const HEAD_START: Duration = Duration::from_millis(200);
/// Timeout for response headers. It is longer than a long poll, but short enough that this balancer can try another
/// master before Marathon considers the balancer dead.
const HEAD_TIMEOUT: Duration = Duration::from_secs(7);
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Marathon does not accept this balancer's credentials.
#[derive(Debug, thiserror::Error)]
#[error(
    "Marathon refuses this balancer; put a valid token of the role `balancer` into --credentials_file"
)]
pub(crate) struct Unauthorized;

/// Marathon's API; cheap to clone.
#[derive(Debug, Clone)]
pub struct Client {
    masters: Known,
    preferred: watch::Sender<usize>,
    login: Login,
}

impl Client {
    /// A client for URLs of the form `http://HOST:PORT` or `https://HOST:PORT`.
    pub fn new(urls: &[String]) -> Result<Self> {
        ensure!(!urls.is_empty(), "expected at least one URL such as http://10.0.0.1:8080");
        let masters = urls.iter().zip(1..).map(|(url, number)| {
            let port = if url.starts_with("https://") { 443 } else { 80 };
            let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
            let server = rest.and_then(|rest| Server::parse(rest.trim_end_matches('/'), port).ok());
            // Keep the URL out of the error message, because it may contain a password.
            server.map(|server| server.to_string()).with_context(|| {
                format!(
                    "URL {number} must have the form http://HOST:PORT or https://HOST:PORT, without a user or a path"
                )
            })
        });
        Ok(Self {
            masters: Known::fixed(masters.collect::<Result<_>>()?),
            preferred: watch::Sender::default(),
            login: Login::None,
        })
    }

    /// Sends these credentials with every request.
    pub fn with_login(self, login: Login) -> Self {
        Self { login, ..self }
    }

    /// Also uses the masters that the cluster names, for as long as the returned work runs. `file` remembers them.
    pub(crate) fn learning(self, file: PathBuf) -> (Self, impl Future<Output = ()>) {
        let (configured, file) = (self.masters.addresses(), Some(file));
        let (masters, work) = Lookout { configured, port: |list| list.http_port, file }.start();
        (Self { masters, ..self }, work)
    }

    /// The masters that it knows of.
    pub(crate) fn masters(&self) -> Known {
        self.masters.clone()
    }

    /// The address from which this machine reaches Marathon; `None` if that is a loopback address.
    pub(crate) async fn own_ip(&self) -> Option<IpAddr> {
        let masters = self.masters.addresses();
        let master = &masters[*self.preferred.borrow() % masters.len()];
        let master = timeout(CONNECT_TIMEOUT, lookup_host(master)).await.ok()?.ok()?.next()?;
        source_for(master).await.filter(|ip| !ip.is_loopback())
    }

    /// Resolves once a request has turned to another master than the present one, which may have gone with its machine.
    pub(crate) fn turned(&self) -> impl Future<Output = ()> + use<> {
        let mut preferred = self.preferred.subscribe();
        async move { drop(preferred.changed().await) }
    }

    /// Tries each master in turn until the request reaches the leader. If all fail, returns the last outcome.
    ///
    /// A request that may already have reached Marathon is retried only if its method is idempotent.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        mut headers: HeaderMap,
        json: Option<Bytes>,
    ) -> Result<(StatusCode, Bytes)> {
        if json.is_some() {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        }
        let mut request =
            Request::builder().method(method).uri(path).body(json.unwrap_or_default())?;
        *request.headers_mut() = headers;
        let request = self.login.sign(request);
        let masters = self.masters.addresses();
        let first = *self.preferred.borrow() % masters.len();
        let mut untried = Vec::from_iter((first..masters.len()).chain(0..first));
        let mut outcome = Err(anyhow!("no master is known"));
        while !untried.is_empty() {
            let attempts = (0..).zip(&untried).map(|(turn, &index)| {
                let master = &masters[index];
                Box::pin(async move {
                    if turn > 0 {
                        sleep(HEAD_START * turn).await;
                    }
                    let stream = connect(master).await;
                    anyhow::Ok((
                        index,
                        stream
                            .with_context(|| format!("cannot connect to Marathon at {master}"))?,
                    ))
                })
            });
            let (index, stream) = select_ok(Vec::from_iter(attempts)).await?.0;
            untried.retain(|it| *it != index);
            let master = &masters[index];
            outcome = exchange(stream, request.clone())
                .await
                .with_context(|| format!("Marathon at {master} did not answer"));
            if outcome.as_ref().is_ok_and(|(status, _)| !matches!(status.as_u16(), 502 | 503)) {
                self.preferred.send_if_modified(|it| std::mem::replace(it, index) != index);
                break;
            }
            if !request.method().is_idempotent() {
                break;
            }
        }
        outcome
    }
}

/// The address from which this machine would send to `target`.
pub(crate) async fn source_for(target: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if target.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    // Connecting a UDP socket chooses the route, and sends nothing.
    let socket = UdpSocket::bind((any, 0)).await.ok()?;
    socket.connect(target).await.ok()?;
    Some(socket.local_addr().ok()?.ip())
}

async fn connect(master: &str) -> Result<Stream> {
    // Accept a server that presents an agent's certificate, because a standalone Marathon may not have a master's
    // certificate.
    Ok(timeout(CONNECT_TIMEOUT, tls::connect_with(tls::cluster(), master, Role::Agent)).await??)
}

async fn exchange(stream: Stream, request: Request<Bytes>) -> Result<(StatusCode, Bytes)> {
    let (head, body) =
        timeout(HEAD_TIMEOUT, net::client::send(stream, request)).await??.into_parts();
    Ok((head.status, timeout(BODY_TIMEOUT, body.collect()).await??.to_bytes()))
}
