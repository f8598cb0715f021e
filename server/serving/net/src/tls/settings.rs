//! TLS settings: the certificate files to use, and the requirements for the peer.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use rustls::SupportedProtocolVersion;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{cipher_suite, kx_group};
use rustls::pki_types::CertificateDer;

use super::Role;

pub const AUTHORITY_FILE: &str = "ca.pem";
pub const CERTIFICATE_FILE: &str = "cert.pem";
pub const KEY_FILE: &str = "key.pem";
/// Paths of the system CA certificates on Debian and Red Hat.
const SYSTEM_AUTHORITIES: [&str; 2] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"];

/// The PEM files that contain a certificate chain and its key. Both may be in the same file.
#[derive(Debug, Clone)]
pub struct Identity {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// What is checked in a server's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerCheck {
    Nothing,
    Issuer,
    IssuerAndName,
}

/// Which clients need a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientCheck {
    Nobody,
    /// Masters, agents and frameworks.
    Members,
    Everybody,
}

/// The settings of an [`Endpoint`](super::Endpoint).
#[derive(Debug, Clone)]
pub struct Settings {
    /// The role of this process.
    pub role: Role,
    pub identity: Option<Identity>,
    /// Marathon's keystore: a certificate to serve instead of `identity`. As in Marathon, other servers that present
    /// the keystore's certificates are trusted.
    pub keystore: Option<Identity>,
    /// The trusted CA certificates, as PEM files or directories of PEM files.
    pub authorities: Vec<PathBuf>,
    /// One more, which is not in a file.
    pub pinned_authority: Option<CertificateDer<'static>>,
    pub servers: ServerCheck,
    pub clients: ClientCheck,
    /// Maximum number of issuer certificates that the peer may send in addition to its own certificate.
    pub max_issuers: usize,
    pub allows_plain: bool,
    pub versions: Vec<&'static SupportedProtocolVersion>,
    pub provider: Arc<CryptoProvider>,
    pub handshake_timeout: Duration,
}

impl Settings {
    /// Settings without any files.
    pub fn new(role: Role) -> Self {
        Self {
            role,
            identity: None,
            keystore: None,
            authorities: Vec::new(),
            pinned_authority: None,
            servers: ServerCheck::IssuerAndName,
            clients: ClientCheck::Nobody,
            max_issuers: 4,
            allows_plain: false,
            versions: rustls::ALL_VERSIONS.to_vec(),
            provider: Arc::new(super::algorithms::all()),
            handshake_timeout: Duration::from_secs(10),
        }
    }

    /// Settings for mutual TLS, using a certificate folder created by `ekiden ca`.
    pub fn of_folder(role: Role, folder: &Path) -> Self {
        let (certificate, key) = (folder.join(CERTIFICATE_FILE), folder.join(KEY_FILE));
        Self {
            identity: Some(Identity { certificate, key }),
            authorities: vec![folder.join(AUTHORITY_FILE)],
            clients: ClientCheck::Members,
            ..Self::new(role)
        }
    }

    /// Falls back to the system CA certificates if no CAs are configured.
    pub fn or_system_authorities(mut self) -> Self {
        if self.authorities.is_empty() {
            let mut known = SYSTEM_AUTHORITIES.into_iter().map(PathBuf::from);
            self.authorities.extend(known.find(|path| path.exists()));
        }
        self
    }
}

/// Builds a crypto provider from OpenSSL-style cipher and curve lists. As in OpenSSL, `ciphers`
/// does not affect TLS 1.3.
pub fn provider(ciphers: Option<&str>, curves: &str) -> anyhow::Result<CryptoProvider> {
    let mut provider = super::algorithms::all();
    if let Some(ciphers) = ciphers {
        let known = [
            (
                "ECDHE-ECDSA-AES128-GCM-SHA256",
                cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
            ),
            (
                "ECDHE-ECDSA-AES256-GCM-SHA384",
                cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
            ),
            (
                "ECDHE-ECDSA-CHACHA20-POLY1305",
                cipher_suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
            ),
            ("ECDHE-RSA-AES128-GCM-SHA256", cipher_suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256),
            ("ECDHE-RSA-AES256-GCM-SHA384", cipher_suite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384),
            (
                "ECDHE-RSA-CHACHA20-POLY1305",
                cipher_suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
            ),
        ];
        provider.cipher_suites.retain(|suite| suite.tls13().is_some());
        provider.cipher_suites.extend(choose(ciphers, &known).context("--ssl_ciphers")?);
    }
    if curves != "auto" {
        let known = [
            ("X25519", kx_group::X25519),
            ("P-256", kx_group::SECP256R1),
            ("prime256v1", kx_group::SECP256R1),
            ("P-384", kx_group::SECP384R1),
            ("secp384r1", kx_group::SECP384R1),
        ];
        provider.kx_groups = choose(curves, &known).context("--ssl_ecdh_curves")?;
    }
    Ok(provider)
}

fn choose<T: Copy>(list: &str, known: &[(&str, T)]) -> anyhow::Result<Vec<T>> {
    let find = |wanted: &str| {
        let found = known.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted.trim()));
        found.map(|(_, value)| *value).with_context(|| {
            let names: Vec<_> = known.iter().map(|(name, _)| *name).collect();
            // Anything but a name may be the content of the wrong file.
            let is_name = wanted.chars().all(|c| c.is_ascii_alphanumeric() || "-_+!@ ".contains(c));
            format!(
                "`{}` is not supported; choose from {}",
                if is_name { wanted } else { "***" },
                names.join(":")
            )
        })
    };
    list.split([':', ',']).map(find).collect()
}
