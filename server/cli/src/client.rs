//! The HTTP client used by all commands that manage a running cluster.
//!
//! Invariant: a change goes to a second server only if the first server redirects it. Only [`Client::read`] and
//! [`Client::repeat`] repeat a request, so no change is made twice.

mod failure;
mod release;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use bytes::Bytes;
use futures_util::future::join_all;
use host::address::MasterAddress;
use http::header::{ACCEPT, CONTENT_TYPE, LOCATION};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use net::client::{self, Body, Upload};
use net::tls;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};
use web::auth::Login;

pub(crate) use self::failure::Failure;
use crate::cluster::credentials;

/// How long to wait for one server before asking the next.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Time limit for a response; long enough to download the backup of a large cluster.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);
/// Time limit for a response that another master could give too.
const READ_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the masters may take to find a new leader.
pub(crate) const FAILOVER: Duration = Duration::from_secs(20);
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(250);
const MAX_REDIRECTS: usize = 3;

/// Sends requests to the first available server in a list.
#[derive(Debug)]
pub struct Client {
    addresses: Vec<String>,
    /// The position of the server that was available last time. It is asked first, so a dead one delays only once.
    preferred: AtomicUsize,
    /// Whether any server has ever answered. Until then, a wrong address is likelier than a failover.
    had_contact: AtomicBool,
    /// The cluster's version, once that has been found to suit this program.
    release: OnceLock<String>,
    /// The path that is requested to check whether a server is available. The request fails if the server cannot reach
    /// a leader.
    probe: &'static str,
    login: Login,
}

impl Client {
    /// A client for the Mesos master's port, with the credentials in the user's variables or file.
    pub fn masters(masters: &MasterAddress) -> Result<Self> {
        Ok(Self::masters_with(masters, credentials::of_user()?.unwrap_or_default()))
    }

    /// A client for the Mesos master's port.
    pub fn masters_with(masters: &MasterAddress, login: Login) -> Self {
        Self::new(masters.addresses(), wire::members::PATH, login)
    }

    pub(crate) fn new(addresses: Vec<String>, probe: &'static str, login: Login) -> Self {
        Self {
            addresses,
            preferred: 0.into(),
            had_contact: false.into(),
            release: OnceLock::new(),
            probe,
            login,
        }
    }

    /// Adds those of `addresses` that are new.
    pub(crate) fn add(&mut self, mut addresses: Vec<String>) {
        addresses.retain(|it| !self.addresses.contains(it));
        self.addresses.extend(addresses);
    }

    /// `HOST:PORT` of each server.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// A client for one server of the same cluster.
    pub fn only(&self, address: &str) -> Self {
        Self::new(vec![address.to_owned()], self.probe, self.login.clone())
    }

    /// Reads JSON.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        parse(path, &self.call(Method::GET, path, Vec::new()).await?)
    }

    /// Sends `body` as JSON.
    pub async fn send(&self, method: Method, path: &str, body: &impl Serialize) -> Result<Bytes> {
        self.call(method, path, serde_json::to_vec(body)?).await
    }

    /// Returns the body of a successful response. Any other response becomes an error that contains the server's
    /// message.
    pub async fn call(&self, method: Method, path: &str, json: Vec<u8>) -> Result<Bytes> {
        Ok(self.respond(request(method, path, json)?, RESPONSE_TIMEOUT).await?.into_body())
    }

    /// Sends a request that changes nothing, and repeats it during a failover.
    pub(crate) async fn read<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        json: Vec<u8>,
    ) -> Result<T> {
        let (request, start) = (request(method, path, json)?, Instant::now());
        loop {
            let response = self.respond(request.clone(), READ_TIMEOUT).await;
            let is_patient = self.had_contact.load(Relaxed) && start.elapsed() < FAILOVER;
            match response {
                Err(error) if is_patient && Failure::is_passing(&error) => sleep(RETRY_PAUSE).await,
                response => return parse(path, response?.body()),
            }
        }
    }

    /// Like [`Self::read`], for a request that may take long. So the time for a failover counts from the first failure.
    pub(crate) async fn repeat(
        &self,
        request: Request<Full<Bytes>>,
        limit: Duration,
    ) -> Result<Response<Bytes>> {
        let mut failed = None;
        loop {
            match Box::pin(self.respond(request.clone(), limit)).await {
                Err(error)
                    if Failure::is_passing(&error)
                        && failed.get_or_insert_with(Instant::now).elapsed() < FAILOVER =>
                {
                    sleep(RETRY_PAUSE).await;
                }
                response => return response,
            }
        }
    }

    /// Like [`Self::call`], with the headers.
    pub(crate) async fn respond(
        &self,
        request: Request<Full<Bytes>>,
        limit: Duration,
    ) -> Result<Response<Bytes>> {
        self.respond_with(request, limit, None).await
    }

    /// Like [`Self::respond`], but the status `also` is no failure either.
    pub(crate) async fn respond_with(
        &self,
        request: Request<Full<Bytes>>,
        limit: Duration,
        also: Option<StatusCode>,
    ) -> Result<Response<Bytes>> {
        let mut address = self.available().await?.to_owned();
        for _ in 0..=MAX_REDIRECTS {
            let response = self.exchange(&address, request.clone(), limit).await;
            let response = response.with_context(|| format!("the request to {address} failed"))?;
            if response.status().is_success() || Some(response.status()) == also {
                return Ok(response);
            }
            address = leader(&response).ok_or_else(|| Failure::of(&response))?;
        }
        let message = "the masters do not agree on a leader; try again".to_owned();
        bail!(Failure { status: None, message })
    }

    /// Returns a successful response as soon as it begins. `limit` is for that beginning.
    pub(crate) async fn stream(
        &self,
        request: Request<impl Upload>,
        limit: Duration,
    ) -> Result<Body> {
        let response = within(limit, self.begin(self.available().await?, request)).await?;
        if !response.status().is_success() {
            bail!(Failure::of(&within(READ_TIMEOUT, whole(response)).await?));
        }
        Ok(response.into_body())
    }

    async fn available(&self) -> Result<&str> {
        let probe = request(Method::GET, self.probe, Vec::new())?;
        let mut problems = String::new();
        // Without credentials, only the master on this machine knows that its owner is asking.
        if matches!(self.login, Login::None)
            && self.addresses.len() > 1
            && !self.had_contact.load(Relaxed)
        {
            let own =
                join_all(self.addresses.iter().map(|it| timeout(PROBE_TIMEOUT, is_own(it)))).await;
            self.preferred.store(own.iter().position(|it| *it == Ok(true)).unwrap_or(0), Relaxed);
        }
        let turn = self.addresses.iter().enumerate().cycle().skip(self.preferred.load(Relaxed));
        for (at, address) in turn.take(self.addresses.len()) {
            let problem = match self.exchange(address, probe.clone(), PROBE_TIMEOUT).await {
                Ok(response) if response.status().is_server_error() => Failure::of(&response),
                Ok(response) if response.status() == StatusCode::UNAUTHORIZED => {
                    bail!(Failure::of(&response))
                }
                Ok(response) => {
                    self.check_release(address, &response).await?;
                    self.preferred.store(at, Relaxed);
                    return Ok(address);
                }
                Err(failure) => failure,
            };
            problems += &format!("\n  {address}: {problem}");
        }
        let message = format!(
            "no master is available; use --master or `ekiden login URL` to try others{problems}"
        );
        bail!(Failure { status: None, message })
    }

    async fn exchange(
        &self,
        address: &str,
        request: Request<Full<Bytes>>,
        limit: Duration,
    ) -> Result<Response<Bytes>, Failure> {
        within(limit, async { whole(self.begin(address, request).await?).await }).await
    }

    async fn begin(&self, address: &str, request: Request<impl Upload>) -> Result<Response<Body>> {
        let stream = tls::connect(address).await?;
        let response = client::send_streamed(stream, self.login.sign(request)).await?;
        self.had_contact.store(true, Relaxed);
        Ok(response)
    }
}

/// Whether `HOST:PORT` is on this machine.
async fn is_own(address: &str) -> bool {
    let mut all = tokio::net::lookup_host(address).await.into_iter().flatten();
    all.any(|it| std::net::UdpSocket::bind((it.ip(), 0)).is_ok())
}

/// A request whose body is JSON or empty.
pub(crate) fn request(method: Method, path: &str, json: Vec<u8>) -> Result<Request<Full<Bytes>>> {
    let request = Request::builder().method(method).uri(path);
    let request =
        request.header(CONTENT_TYPE, "application/json").header(ACCEPT, "application/json");
    Ok(request.body(json.into())?)
}

fn parse<T: DeserializeOwned>(path: &str, body: &[u8]) -> Result<T> {
    serde_json::from_slice(body).with_context(|| format!("cannot parse the response to {path}"))
}

async fn whole(response: Response<Body>) -> Result<Response<Bytes>> {
    let (head, body) = response.into_parts();
    Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
}

/// Boxes `work` at once, since a connection would make the future of every caller large.
fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T>>,
) -> impl Future<Output = Result<T, Failure>> {
    let work = Box::pin(timeout(limit, work));
    async move {
        let message = match work.await {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no answer within {} s", limit.as_secs()),
        };
        Err(Failure { status: None, message })
    }
}

/// The `HOST:PORT` that a follower redirects to.
fn leader(response: &Response<Bytes>) -> Option<String> {
    let location = response.headers().get(LOCATION)?.to_str().ok()?;
    Some(location.split_once("//")?.1.split('/').next()?.to_owned())
}
