//! The HTTP client used by all commands that manage a running cluster.
//!
//! Invariant: a request goes to a second server only if the first server redirects it. A failed request is never
//! retried, so no change is made twice.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use bytes::Bytes;
use host::address::MasterAddress;
use http::header::{ACCEPT, CONTENT_TYPE, LOCATION};
use http::{Method, Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use net::{client, tls};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;
use web::auth::Login;

/// How long to wait for one server before asking the next.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Time limit for a response; long enough to download the backup of a large cluster.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);
const MAX_REDIRECTS: usize = 3;

/// Sends requests to the first available server in a list.
#[derive(Debug)]
pub struct Client {
    addresses: Vec<String>,
    /// The path that is requested to check whether a server is available. The request fails if the server cannot reach
    /// a leader.
    probe: &'static str,
    login: Login,
}

impl Client {
    /// A client for the Mesos master's port, with the user's credentials.
    pub fn masters(masters: &MasterAddress) -> Result<Self> {
        Ok(Self::masters_with(masters, user_login()?))
    }

    /// A client for the Mesos master's port.
    pub fn masters_with(masters: &MasterAddress, login: Login) -> Self {
        Self { addresses: masters.addresses(), probe: wire::members::PATH, login }
    }

    /// A client for Marathon at any of these `HOST:PORT` addresses, with the user's credentials.
    pub fn marathon(addresses: Vec<String>) -> Result<Self> {
        Ok(Self { addresses, probe: "/v2/leader", login: user_login()? })
    }

    /// A client of the masters with the same login, which is not asked for again.
    pub(crate) fn for_masters(&self, masters: &MasterAddress) -> Self {
        Self::masters_with(masters, self.login.clone())
    }

    /// Reads JSON.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        let body = self.call(Method::GET, path, Vec::new()).await?;
        serde_json::from_slice(&body)
            .with_context(|| format!("cannot parse the response to {path}"))
    }

    /// Sends `body` as JSON.
    pub async fn send(&self, method: Method, path: &str, body: &impl Serialize) -> Result<Bytes> {
        self.call(method, path, serde_json::to_vec(body)?).await
    }

    /// Returns the body of a successful response. Any other response becomes an error that contains the server's
    /// message.
    pub async fn call(&self, method: Method, path: &str, json: Vec<u8>) -> Result<Bytes> {
        let request = self.request(method, path, json)?;
        let mut address = self.available().await?.to_owned();
        for _ in 0..=MAX_REDIRECTS {
            let response = exchange(&address, request.clone(), RESPONSE_TIMEOUT).await;
            let response = response.with_context(|| format!("the request to {address} failed"))?;
            if response.status().is_success() {
                return Ok(response.into_body());
            }
            address = leader(&response).ok_or_else(|| failure(&response))?;
        }
        bail!("the masters do not agree on a leader; try again")
    }

    async fn available(&self) -> Result<&str> {
        let probe = self.request(Method::GET, self.probe, Vec::new())?;
        let mut problems = Vec::new();
        for address in &self.addresses {
            let problem = match exchange(address, probe.clone(), PROBE_TIMEOUT).await {
                Ok(response) if response.status().is_server_error() => failure(&response),
                Ok(response) if response.status() == StatusCode::UNAUTHORIZED => {
                    return Err(failure(&response));
                }
                Ok(_) => return Ok(address),
                Err(error) => error,
            };
            problems.push(format!("{address}: {problem}"));
        }
        bail!("no master is available; use --master to try others\n  {}", problems.join("\n  "))
    }

    fn request(&self, method: Method, path: &str, json: Vec<u8>) -> Result<Request<Bytes>> {
        let request = Request::builder().method(method).uri(path);
        let request =
            request.header(CONTENT_TYPE, "application/json").header(ACCEPT, "application/json");
        Ok(self.login.sign(request.body(json.into())?))
    }
}

/// Reads the user's credentials from environment variables, falling back to the credentials file.
fn user_login() -> Result<Login> {
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    if let Some(token) = variable("EKIDEN_TOKEN") {
        return Login::token(&token).context("EKIDEN_TOKEN is not a valid token");
    }
    if let Some(name) = variable("EKIDEN_USER") {
        let password = match variable("EKIDEN_PASSWORD") {
            Some(password) => password,
            None => rpassword::prompt_password(format!("Password for {name}: "))
                .context("cannot ask for the password; set EKIDEN_PASSWORD")?,
        };
        return Ok(Login::password(&name, &password));
    }
    let default =
        variable("HOME").map(|home| PathBuf::from(home).join(".config/ekiden/credentials"));
    let given = variable("EKIDEN_CREDENTIALS_FILE").map(PathBuf::from);
    given
        .or(default.filter(|path| path.exists()))
        .map_or(Ok(Login::None), |path| Login::read(&path))
}

async fn exchange(
    address: &str,
    request: Request<Bytes>,
    limit: Duration,
) -> Result<Response<Bytes>> {
    let response = async {
        let stream = tls::connect(address).await?;
        let (head, body) = client::send(stream, request).await?.into_parts();
        anyhow::Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
    };
    let response = timeout(limit, Box::pin(response)).await;
    response.map_err(|_| anyhow!("no answer within {} s", limit.as_secs()))?
}

/// The `HOST:PORT` that a follower redirects to.
fn leader(response: &Response<Bytes>) -> Option<String> {
    let location = response.headers().get(LOCATION)?.to_str().ok()?;
    Some(location.split_once("//")?.1.split('/').next()?.to_owned())
}

fn failure(response: &Response<Bytes>) -> anyhow::Error {
    let text = String::from_utf8_lossy(response.body());
    let json: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    match (response.status(), json["message"].as_str().unwrap_or(text.trim())) {
        (StatusCode::UNAUTHORIZED, message) => {
            anyhow!("{message}; set EKIDEN_USER, EKIDEN_TOKEN or EKIDEN_CREDENTIALS_FILE")
        }
        (status, "") => anyhow!("the server returned {status}"),
        (_, message) => {
            let details = json["details"].as_array().into_iter().flatten();
            let reasons = details.filter_map(|it| {
                Some(format!("\n  {}: {}", it["path"].as_str()?, it["errors"][0].as_str()?))
            });
            anyhow!("{message}{}", reasons.collect::<String>())
        }
    }
}
