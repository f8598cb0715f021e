//! A node's `--node_dir`: its secret, its token, the masters that it knows, and the files of an `--ssl_dir`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use bytes::Bytes;
use host::clock::Clock;
use host::settings_file;
use http::header::AUTHORIZATION;
use http::{Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use tokio::time::timeout;
use wire::machines::{NODE_PATH, NodeName};
use wire::members::MasterList;

use crate::tls::{self, AUTHORITY_FILE, CERTIFICATE_FILE, Endpoint, Role, Settings};
use crate::{client, masters};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The folder, which need not exist.
#[derive(Debug, Clone)]
pub struct NodeFolder(PathBuf);

/// What the cluster says to a node about itself.
#[derive(Debug)]
pub enum Reply {
    Accepted(StatusCode, Bytes),
    Refused(String),
    /// The node does not belong to the cluster.
    Unknown,
}

impl NodeFolder {
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    pub fn secret_file(&self) -> PathBuf {
        self.0.join("secret")
    }

    /// It is written last, so a folder that has it is complete.
    pub fn token_file(&self) -> PathBuf {
        self.0.join("token")
    }

    pub fn masters_file(&self) -> PathBuf {
        self.0.join(masters::FILE)
    }

    pub fn certificate_file(&self) -> PathBuf {
        self.0.join(CERTIFICATE_FILE)
    }

    pub fn name(&self) -> Result<NodeName> {
        super::claimant(&self.token()?).with_context(|| {
            format!(
                "{} is not a node's token; delete it, and run `ekiden join` again",
                self.token_file().display()
            )
        })
    }

    pub fn masters(&self) -> Option<MasterList> {
        masters::remembered(&self.masters_file())
    }

    fn token(&self) -> Result<String> {
        settings_file::secret(&self.token_file()).map_err(anyhow::Error::msg)
    }

    /// Asks one master after the other about this node. All such requests can be repeated.
    pub async fn ask(&self, method: Method, query: &str) -> Result<Reply> {
        let request = Request::builder().method(method).uri(format!("{NODE_PATH}{query}"));
        let request = request.header(AUTHORIZATION, format!("Bearer {}", self.token()?));
        let (request, endpoint) = (request.body(Bytes::new())?, self.endpoint()?);
        let list = self
            .masters()
            .with_context(|| format!("cannot read {}", self.masters_file().display()))?;
        let mut problems = Vec::new();
        for master in list.on_port(list.port) {
            match Box::pin(exchange(endpoint.clone(), &master, request.clone())).await {
                Ok(reply) => return Ok(reply),
                Err(error) => problems.push(format!("{master}: {error}")),
            }
        }
        Err(anyhow!("no master can answer ({})", problems.join("; ")))
    }

    /// Leaves out a certificate that has expired, since the token is enough to get a new one.
    fn endpoint(&self) -> Result<Option<Arc<Endpoint>>> {
        if !self.0.join(AUTHORITY_FILE).exists() {
            return Ok(tls::cluster());
        }
        let settings = Settings::of_folder(Role::Client, &self.0);
        Endpoint::new(settings.clone(), Clock.wall())
            .or_else(|_| Endpoint::new(Settings { identity: None, ..settings }, Clock.wall()))
            .map(Some)
    }
}

async fn exchange(
    endpoint: Option<Arc<Endpoint>>,
    master: &str,
    request: Request<Bytes>,
) -> Result<Reply> {
    let stream =
        timeout(CONNECT_TIMEOUT, tls::connect_with(endpoint, master, Role::Master)).await??;
    let (head, body) =
        timeout(RESPONSE_TIMEOUT, client::send(stream, request)).await??.into_parts();
    let body = timeout(RESPONSE_TIMEOUT, body.collect()).await??.to_bytes();
    match head.status {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Ok(Reply::Unknown),
        status if status.is_success() => Ok(Reply::Accepted(status, body)),
        status if status.is_client_error() => Ok(Reply::Refused(client::message(status, &body))),
        status => Err(anyhow!(client::message(status, &body))),
    }
}
