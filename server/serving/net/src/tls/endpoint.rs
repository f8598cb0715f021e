//! A TLS endpoint: performs client and server handshakes, using the latest valid content of its PEM files.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fmt, io};

use arc_swap::ArcSwap;
use host::clock::Clock;
use model::Timestamp;
use rustls::pki_types::{CertificateDer, ServerName};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tracing::{info, warn};

use super::explain::{cause, explained};
use super::files::Loaded;
use super::{ClientCheck, Fingerprint, Role, Settings, Stream, stream};

/// The first byte that a TLS client sends.
const HANDSHAKE_RECORD: u8 = 0x16;
const REFRESH: Duration = Duration::from_secs(1);
/// Number of refreshes (checks of the certificate files) after which the same warning may be logged again.
const QUIET_REFRESHES: u32 = 600;
/// Maximum number of connection warnings per period, so that clients cannot flood the log. A period lasts
/// `QUIET_REFRESHES` times `REFRESH`.
const MAX_WARNINGS: usize = 100;
const EXPIRY_NOTICE_MS: i64 = 14 * 24 * 60 * 60 * 1_000;
/// How long a rejected client is given to read the TLS alert before the connection is closed.
const LINGER: Duration = Duration::from_secs(1);
const REVOKED: &str = "the certificate belongs to a machine that was removed from the cluster; run `ekiden leave` there, and join again with a new token";

/// TLS certificates and rules for a listening port, and for outgoing connections to the same service on other nodes.
pub struct Endpoint {
    settings: Settings,
    loaded: ArcSwap<Loaded>,
    revoked: ArcSwap<BTreeSet<Fingerprint>>,
    warnings: Mutex<BTreeSet<String>>,
}

/// A client's identity, as established by the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// The client does not use TLS.
    Plain,
    Anonymous,
    /// The client has a valid certificate. The role is `None` if the cluster's certificates do not use roles.
    Certified(Option<Role>),
    /// The client's certificate would be valid, but its node has been removed.
    Revoked,
}

impl Endpoint {
    pub fn new(settings: Settings, now: Timestamp) -> anyhow::Result<Arc<Self>> {
        let loaded = ArcSwap::from_pointee(Loaded::read(&settings, now)?);
        Ok(Arc::new(Self {
            settings,
            loaded,
            revoked: ArcSwap::default(),
            warnings: Mutex::default(),
        }))
    }

    /// Creates an endpoint that watches its files for changes until the current runtime shuts down.
    pub(super) fn watched(settings: Settings) -> anyhow::Result<Arc<Self>> {
        let endpoint = Self::new(settings, Clock.wall())?;
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(Arc::clone(&endpoint).watch());
        }
        Ok(endpoint)
    }

    async fn watch(self: Arc<Self>) {
        loop {
            for _ in 0..QUIET_REFRESHES {
                tokio::time::sleep(REFRESH).await;
                let this = Arc::clone(&self);
                let refreshed = tokio::task::spawn_blocking(move || this.refresh(Clock.wall()));
                if let Ok(Some(warning)) = refreshed.await
                    && self.warnings().insert(warning.clone())
                {
                    warn!("{warning}");
                }
            }
            self.warnings().clear();
        }
    }

    /// Reloads the TLS files if they have changed. Returns a warning if they cannot be loaded, or if the certificate is
    /// close to expiry or has expired.
    pub fn refresh(&self, now: Timestamp) -> Option<String> {
        if !self.loaded.load().is_current(&self.settings) {
            match Loaded::read(&self.settings, now) {
                Ok(loaded) => self.loaded.store(Arc::new(loaded)),
                Err(error) => return Some(format!("keeping the previous TLS files: {error:#}")),
            }
            info!("the TLS files have changed; new connections use the new files");
            self.warnings().clear();
        }
        let expiry = self.loaded.load().expiry?;
        let files = self.settings.keystore.as_ref().or(self.settings.identity.as_ref())?;
        (expiry.as_millis() - now.as_millis() < EXPIRY_NOTICE_MS).then(|| {
            format!("{} is valid only until {expiry}; renew it", files.certificate.display())
        })
    }

    /// Connects to `HOST:PORT`. The server's certificate must match the host name and grant at least `role`.
    pub(super) async fn dial(&self, address: &str, role: Role) -> io::Result<Stream> {
        let name = name_in(address)?;
        let (socket, peer) = stream::open(address).await?;
        let connector = TlsConnector::from(Arc::clone(&self.loaded.load().client));
        let handshake = Box::pin(async {
            let stream = connector.connect(name, socket).await?;
            let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
            if self.is_revoked(chain) {
                return Err(io::Error::other(REVOKED));
            }
            role.check(self.role_in(chain)?).map_err(io::Error::other)?;
            io::Result::Ok(Stream::new(stream, peer))
        });
        match self.with_timeout(handshake).await {
            Ok(stream) => Ok(stream),
            Err(error) if self.settings.allows_plain && is_from_plain_server(&error) => {
                Stream::connect_plain(address).await
            }
            Err(error) => {
                // Log the error here, because most callers ignore the error and move on to the next master.
                let error = explained(error);
                let message = format!("could not open a TLS connection to {address}: {error}");
                self.warn(message.clone());
                Err(io::Error::new(error.kind(), message))
            }
        }
    }

    /// The certificates that the server at `HOST:PORT` sends.
    pub(super) async fn chain_of(&self, address: &str) -> io::Result<Vec<CertificateDer<'static>>> {
        let (socket, _) = stream::open(address).await?;
        let connector = TlsConnector::from(Arc::clone(&self.loaded.load().client));
        let stream = connector.connect(name_in(address)?, socket).await.map_err(explained)?;
        Ok(stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec())
    }

    /// Performs the TLS handshake if the client starts one; otherwise returns a plain stream. Call [`Self::admit`]
    /// before serving the client.
    pub async fn answer(&self, socket: TcpStream) -> io::Result<(Stream, Caller)> {
        self.with_timeout(Box::pin(self.handshake(socket))).await
    }

    async fn handshake(&self, socket: TcpStream) -> io::Result<(Stream, Caller)> {
        let (peer, mut first) = (socket.peer_addr()?, [0]);
        if socket.peek(&mut first).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if first != [HANDSHAKE_RECORD] {
            return Ok((Stream::new(socket, peer), Caller::Plain));
        }
        let config = self.loaded.load().server.clone();
        let config = config.ok_or_else(|| io::Error::other("there is no certificate to serve"))?;
        let report = |error: &io::Error| {
            self.warn(format!("could not accept a TLS connection from {}: {error}", peer.ip()))
        };
        let (error, mut socket) =
            match TlsAcceptor::from(config).accept(socket).into_fallible().await {
                Ok(stream) => {
                    let caller = match stream.get_ref().1.peer_certificates() {
                        Some(chain) if self.is_revoked(chain) => Caller::Revoked,
                        Some(chain) => Caller::Certified(self.role_in(chain).inspect_err(report)?),
                        None => Caller::Anonymous,
                    };
                    return Ok((Stream::new(stream, peer), caller));
                }
                Err((error, _)) if cause(&error).is_none() => return Err(error),
                Err((error, socket)) => (explained(error), socket),
            };
        report(&error);
        // Read and discard any remaining input. Closing a socket that has unread data would reset the connection, and
        // the client might then miss the TLS alert.
        let _ = socket.shutdown().await;
        let _ = timeout(LINGER, tokio::io::copy(&mut socket, &mut tokio::io::sink())).await;
        Err(error)
    }

    /// Checks that `caller` may be served, and that it may act in `role` if one is given.
    pub fn admit(&self, caller: Caller, role: Option<Role>) -> Result<(), String> {
        match (caller, role) {
            (Caller::Plain, _) if !self.settings.allows_plain => Err(
                "this port requires TLS; use https:// in the address, or give `ekiden` the flag --ssl_dir".to_owned(),
            ),
            (Caller::Anonymous, Some(role)) if self.settings.clients != ClientCheck::Nobody => {
                Err(format!("a client certificate is required; issue one with `ekiden ca --{role}`"))
            }
            (Caller::Revoked, _) => Err(REVOKED.to_owned()),
            (Caller::Certified(found), Some(role)) => role.check(found),
            _ => Ok(()),
        }
    }

    /// Refuses the certificates of these keys in all later handshakes.
    pub fn set_revoked(&self, keys: Arc<BTreeSet<Fingerprint>>) {
        self.revoked.store(keys);
    }

    fn is_revoked(&self, chain: &[CertificateDer<'_>]) -> bool {
        let revoked = self.revoked.load();
        let own = chain.first().filter(|_| !revoked.is_empty());
        own.and_then(|it| Fingerprint::of_certificate(it)).is_some_and(|it| revoked.contains(&it))
    }

    /// Logs a problem with a connection, unless it was logged recently.
    pub(super) fn warn(&self, message: String) {
        let mut warnings = self.warnings();
        if warnings.len() < MAX_WARNINGS && !warnings.contains(&message) {
            warn!("{message}");
            warnings.insert(message);
        }
    }

    fn warnings(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the role named in a certificate chain that has already been verified. Fails if the chain is too long.
    fn role_in(&self, chain: &[CertificateDer<'_>]) -> io::Result<Option<Role>> {
        let (issuers, max) = (chain.len().saturating_sub(1), self.settings.max_issuers);
        if issuers > max {
            return Err(io::Error::other(format!(
                "its certificate chain has {issuers} issuer certificates, but --ssl_verify_depth is {max}"
            )));
        }
        Ok(chain.first().and_then(|own| Role::of(own)).or(self.loaded.load().default_role))
    }

    async fn with_timeout<T>(
        &self,
        handshake: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        let limit = self.settings.handshake_timeout;
        timeout(limit, handshake).await.map_err(|_| {
            io::Error::new(io::ErrorKind::TimedOut, format!("the handshake took over {limit:?}"))
        })?
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").field("role", &self.settings.role).finish_non_exhaustive()
    }
}

fn name_in(address: &str) -> io::Result<ServerName<'static>> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)
}

/// Whether the error suggests a non-TLS server, which answers a handshake in its own protocol or disconnects.
fn is_from_plain_server(error: &io::Error) -> bool {
    matches!(cause(error), Some(rustls::Error::InvalidMessage(_)))
        || matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset)
}
