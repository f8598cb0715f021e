//! TLS for the ports of masters and agents, and for the connections between our processes.
//!
//! A process installs its settings once, before it opens any socket. From then on [`connect`] and [`Connector`] encrypt
//! every connection, so no caller has to know whether the cluster uses TLS.

pub mod algorithms;
pub mod authority;
mod connector;
mod endpoint;
mod explain;
mod files;
mod fingerprint;
pub mod first_contact;
mod peers;
pub mod request;
mod role;
mod settings;
mod stream;
mod trust;
mod verifier;

use std::io;
use std::sync::{Arc, OnceLock};

pub use self::connector::Connector;
pub use self::endpoint::{Caller, Endpoint};
pub use self::explain::with_causes;
pub use self::fingerprint::Fingerprint;
pub use self::role::Role;
pub use self::settings::{
    AUTHORITY_FILE, CERTIFICATE_FILE, ClientCheck, Identity, KEY_FILE, ServerCheck, Settings,
    provider,
};
pub use self::stream::Stream;
pub use self::trust::Trust;

static CLUSTER: OnceLock<Arc<Endpoint>> = OnceLock::new();
static MARATHON_HTTPS: OnceLock<MarathonHttps> = OnceLock::new();

/// Marathon's `--https_port`.
struct MarathonHttps {
    endpoint: Arc<Endpoint>,
    is_only_port: bool,
}

/// Turns TLS on for this process. Only the first call has an effect.
pub fn install(settings: Settings) -> anyhow::Result<()> {
    let _ = CLUSTER.set(Endpoint::watched(settings)?);
    Ok(())
}

/// Sets up Marathon's `--https_port`.
pub fn install_marathon_https(settings: Settings, is_only_port: bool) -> anyhow::Result<()> {
    let endpoint = Endpoint::watched(settings)?;
    let _ = MARATHON_HTTPS.set(MarathonHttps { endpoint, is_only_port });
    Ok(())
}

/// The cluster's TLS endpoint; `None` if TLS is disabled.
pub fn cluster() -> Option<Arc<Endpoint>> {
    CLUSTER.get().cloned()
}

/// The TLS endpoint for Marathon's `--https_port`; `None` if that port is disabled.
pub fn marathon_https() -> Option<Arc<Endpoint>> {
    MARATHON_HTTPS.get().map(|https| Arc::clone(&https.endpoint))
}

/// The TLS endpoint for Marathon's advertised port, if that port uses TLS.
pub fn marathon() -> Option<Arc<Endpoint>> {
    let is_only_port = MARATHON_HTTPS.get().is_some_and(|https| https.is_only_port);
    if is_only_port { marathon_https() } else { cluster() }
}

/// The scheme in URLs of masters and agents.
pub fn scheme() -> &'static str {
    if cluster().is_some() { "https" } else { "http" }
}

/// The scheme in URLs of Marathon.
pub fn marathon_scheme() -> &'static str {
    if marathon().is_some() { "https" } else { "http" }
}

/// Connects to the master at `HOST:PORT`.
pub async fn connect(address: &str) -> io::Result<Stream> {
    connect_with(cluster(), address, Role::Master).await
}

/// Connects to a server and requires that its certificate grants at least `role`. Uses plain TCP if `endpoint` is
/// `None`.
pub async fn connect_with(
    endpoint: Option<Arc<Endpoint>>,
    address: &str,
    role: Role,
) -> io::Result<Stream> {
    match endpoint {
        // Box the handshake future, which is large and would otherwise inflate every caller's future.
        Some(endpoint) => Box::pin(endpoint.dial(address, role)).await,
        None => Stream::connect_plain(address).await,
    }
}
