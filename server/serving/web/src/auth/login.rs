//! The credentials that our own clients send.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use host::clock::Clock;
use host::settings_file;
use http::header::AUTHORIZATION;
use http::request::Parts;
use http::{HeaderValue, Method, Request, Uri};
use tracing::warn;

use super::agents::request_line;
use super::delegation::Delegation;
use super::{Accounts, Caller, Credential, gate};

/// The source of the `Authorization` header that a client sends.
#[derive(Debug, Clone, Default)]
pub enum Login {
    #[default]
    None,
    Fixed(HeaderValue),
    /// A file that holds the credentials. It is read for each request, so the credentials can be replaced without a
    /// restart.
    File(PathBuf),
    /// The credentials that a master uses to call another master.
    Master(Accounts),
    /// The credentials that a master uses to read from an agent. The master sends a ticket, which is a short-lived
    /// token that the agent cannot reuse for a different request.
    Ticket(Accounts),
    /// The credentials that a master uses to POST to an agent in a client's name.
    Delegated(Accounts, Delegation),
}

impl Login {
    pub fn password(name: &str, password: &str) -> Self {
        let pair = STANDARD.encode(format!("{name}:{password}"));
        Self::Fixed(header("Basic", &pair).expect("base64 is valid in a header"))
    }

    pub fn token(token: &str) -> Option<Self> {
        let is_token = !token.is_empty() && !token.starts_with('{');
        header("Bearer", token).filter(|_| is_token).map(Self::Fixed)
    }

    /// Acts for the sender of `request`, with that sender's rights.
    pub fn on_behalf_of(accounts: Accounts, request: &Parts) -> Self {
        let identity = Caller::of(&request.extensions).identity;
        Self::Delegated(accounts, Delegation { identity, client: gate::client(request) })
    }

    /// The same with the rights of the cluster itself, for the master at `address`.
    pub fn of_master_at(accounts: Accounts, address: std::net::IpAddr) -> Self {
        Self::Delegated(
            accounts,
            Delegation { identity: super::Identity::Cluster, client: address },
        )
    }

    /// Reads a file that contains either a token, or a name and a password.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let text = settings_file::secret(path).map_err(anyhow::Error::msg)?;
        let password = Credential::parse(&text).as_ref().map(Self::from);
        password
            .or_else(|| Self::token(&text))
            .with_context(|| format!("{} must contain a token or `NAME:PASSWORD`", path.display()))
    }

    /// Creates a login that reads its credentials from `--credentials_file`. The file need not exist yet.
    pub fn following(path: Option<&Path>) -> Self {
        let Some(path) = path else { return Self::None };
        if let Err(error) = Self::read(path) {
            warn!("sending requests without credentials for now: {error:#}");
        }
        Self::File(path.to_owned())
    }

    /// Adds the credentials to a request.
    pub fn sign<B>(&self, mut request: Request<B>) -> Request<B> {
        if let Some(value) = self.value(request.method(), request.uri()) {
            request.headers_mut().insert(AUTHORIZATION, value);
        }
        request
    }

    fn value(&self, method: &Method, uri: &Uri) -> Option<HeaderValue> {
        match self {
            Self::None => None,
            Self::Fixed(value) => Some(value.clone()),
            Self::File(path) => Self::read(path).ok()?.value(method, uri),
            Self::Master(accounts) => header("Bearer", &accounts.operator_token()?.0),
            Self::Ticket(accounts) => header("Bearer", &super::agents::ticket(accounts, uri)?),
            Self::Delegated(accounts, delegation) => {
                let (request, now) = (request_line(method, uri), Clock.wall().as_millis());
                header("Bearer", &delegation.token(accounts, &request, now)?)
            }
        }
    }
}

impl From<&Credential> for Login {
    fn from(credential: &Credential) -> Self {
        Self::password(&credential.principal, &credential.secret.0)
    }
}

fn header(scheme: &str, value: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(format!("{scheme} {value}")).ok()?;
    value.set_sensitive(true);
    Some(value)
}
