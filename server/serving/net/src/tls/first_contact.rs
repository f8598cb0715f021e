//! Learns the authority of a server that this machine does not trust yet.
//!
//! Anybody can present any authority, so the first connection proves nothing, and nothing is sent on it. The caller
//! compares the fingerprint with one that it got another way, and then connects again, trusting only that authority.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use host::clock::Clock;
use rustls::pki_types::CertificateDer;
use tokio::time::timeout;

pub use super::fingerprint::Fingerprint;
use super::{Endpoint, Role, ServerCheck, Settings};

const TIMEOUT: Duration = Duration::from_secs(10);

/// The last certificate of a server's chain.
#[derive(Debug, Clone)]
pub struct Presented {
    pub pem: String,
    pub fingerprint: Fingerprint,
    certificate: CertificateDer<'static>,
}

impl Presented {
    /// An endpoint that trusts only this authority.
    pub fn trusted(&self) -> Result<Arc<Endpoint>> {
        let pinned_authority = Some(self.certificate.clone());
        Endpoint::new(Settings { pinned_authority, ..Settings::new(Role::Client) }, Clock.wall())
    }
}

/// The authority that the server at `HOST:PORT` claims to have its certificate from.
pub async fn authority(address: &str) -> Result<Presented> {
    let settings = Settings { servers: ServerCheck::Nothing, ..Settings::new(Role::Client) };
    let endpoint = Endpoint::new(settings, Clock.wall())?;
    let silence = format!("no answer within {} s", TIMEOUT.as_secs());
    let chain = timeout(TIMEOUT, Box::pin(endpoint.chain_of(address))).await;
    let mut chain = chain.map_err(|_| io::Error::new(io::ErrorKind::TimedOut, silence))??;
    let certificate = chain.pop().context("it sent no certificate")?;
    let lines: String =
        certificate.chunks(48).map(|it| BASE64_STANDARD.encode(it) + "\n").collect();
    Ok(Presented {
        pem: format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n"),
        fingerprint: Fingerprint::of_certificate(&certificate)
            .context("its certificate is damaged")?,
        certificate,
    })
}
