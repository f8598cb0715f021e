//! Reads and validates an endpoint's PEM files. Errors never include file contents, which may contain a private key.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use model::Timestamp;
use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedCipherSuite};

use super::verifier::Verifier;
use super::{ClientCheck, Identity, Role, Settings};

/// A file's inode, size and time of last change, used to detect modifications.
type Stamp = (u64, u64, i64, i64);

/// The TLS configuration that was loaded from the files.
pub(super) struct Loaded {
    pub(super) client: Arc<ClientConfig>,
    /// The server configuration; `None` if this process has no certificate.
    pub(super) server: Option<Arc<ServerConfig>>,
    /// When the served certificate expires.
    pub(super) expiry: Option<Timestamp>,
    /// The role to assume for a peer whose certificate has no role. If our own certificate has a role, this is
    /// `Client`, so that a peer without a role is not accepted as a master. If our own certificate has no role either,
    /// this is `None`.
    pub(super) default_role: Option<Role>,
    stamps: Vec<Stamp>,
}

/// This process's own certificate.
struct Own {
    certified: Arc<CertifiedKey>,
    role: Option<Role>,
    expiry: Timestamp,
}

impl Loaded {
    pub(super) fn read(settings: &Settings, now: Timestamp) -> Result<Self> {
        // Record the files' metadata before reading their contents. If a file changes while we read it, the next
        // refresh then sees different metadata and reloads the file.
        let stamps = stamps(settings);
        let read = |files: &Identity| Own::read(files, settings, now);
        let identity = settings.identity.as_ref().map(read).transpose()?;
        let keystore = settings.keystore.as_ref().map(read).transpose()?;
        let mut roots = roots(&settings.authorities)?;
        roots.add_parsable_certificates(settings.pinned_authority.clone());
        let served = keystore.as_ref().or(identity.as_ref());
        let server = served.map(|own| server(settings, own, roots.clone())).transpose()?;

        let shared = keystore.as_ref().map(|own| own.certified.cert.clone()).unwrap_or_default();
        let pinned = Vec::from_iter(shared.first().cloned());
        roots.add_parsable_certificates(shared.into_iter().skip(1));
        let algorithms = settings.provider.signature_verification_algorithms;
        let verifier = Verifier { check: settings.servers, roots, pinned, algorithms };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&settings.provider))
            .with_protocol_versions(&settings.versions)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut client = match &identity {
            Some(own) => builder.with_client_cert_resolver(own.resolver()),
            None => builder.with_no_client_auth(),
        };
        client.resumption = Resumption::disabled();
        Ok(Self {
            client: Arc::new(client),
            server,
            expiry: served.map(|own| own.expiry),
            default_role: served.and_then(|own| own.role).and(Some(Role::Client)),
            stamps,
        })
    }

    pub(super) fn is_current(&self, settings: &Settings) -> bool {
        self.stamps == stamps(settings)
    }
}

impl Own {
    fn read(files: &Identity, settings: &Settings, now: Timestamp) -> Result<Self> {
        let (path, key_path) = (files.certificate.display(), files.key.display());
        let chain = certificates(&files.certificate)?;
        let (start, expiry) =
            validity(&chain[0]).with_context(|| format!("{path} is not valid X.509"))?;
        ensure!(now <= expiry, "the certificate in {path} expired at {expiry}; renew it");
        ensure!(
            start <= now,
            "the certificate in {path} is not valid before {start}; check this machine's clock"
        );
        let role = Role::of(&chain[0]);
        if let Err(problem) = settings.role.check(role) {
            bail!("cannot use {path}: {problem}");
        }
        let key = PrivateKeyDer::from_pem_slice(&pem(&files.key)?).ok().with_context(|| {
            format!("{key_path} has no readable private key; if the key has a passphrase, remove that with `openssl pkey`")
        })?;
        let key = crate::certificate::key::completed(&key, &chain[..1]);
        match CertifiedKey::from_der(chain, key, &settings.provider) {
            Ok(certified) => Ok(Self { certified: Arc::new(certified), role, expiry }),
            Err(rustls::Error::InconsistentKeys(_)) => {
                bail!("the key in {key_path} does not belong to the first certificate in {path}")
            }
            Err(error) => bail!(
                "cannot use {path} with {key_path}: {error}; expected X.509 version 3 with RSA of 2048 to 4096 bits, P-256, P-384 or Ed25519"
            ),
        }
    }

    fn resolver(&self) -> Arc<SingleCertAndKey> {
        Arc::new(SingleCertAndKey::from(Arc::clone(&self.certified)))
    }

    /// What a server sends. The cluster's own authority is appended, so that a newcomer can learn it.
    fn served(&self, settings: &Settings) -> Arc<SingleCertAndKey> {
        let mut served = CertifiedKey::clone(&self.certified);
        if self.role.is_some() && served.cert.len() == 1 && settings.max_issuers > 0 {
            let files = settings.authorities.iter().filter_map(|path| certificates(path).ok());
            let issuer = files.flatten().find(|it| has_issued(it, &served.cert[0]));
            served.cert.extend(issuer);
        }
        Arc::new(SingleCertAndKey::from(Arc::new(served)))
    }
}

fn server(settings: &Settings, own: &Own, roots: RootCertStore) -> Result<Arc<ServerConfig>> {
    let is_usable = |suite: &SupportedCipherSuite| {
        settings.versions.contains(&suite.version())
            && suite.usable_for_signature_algorithm(own.certified.key.algorithm())
    };
    ensure!(
        settings.provider.cipher_suites.iter().any(is_usable),
        "no cipher in --ssl_ciphers is compatible with the certificate's key; add one that is, or allow TLS 1.3"
    );
    let provider = || Arc::clone(&settings.provider);
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider());
    let verifier = match settings.clients {
        ClientCheck::Nobody => WebPkiClientVerifier::no_client_auth(),
        ClientCheck::Members => verifier.allow_unauthenticated().build()?,
        ClientCheck::Everybody => verifier.build()?,
    };
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&settings.versions)?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(own.served(settings));
    // Disable session resumption. A resumed session skips certificate verification, so it would accept a certificate
    // that has expired in the meantime.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}

fn has_issued(issuer: &[u8], certificate: &[u8]) -> bool {
    use x509_parser::parse_x509_certificate as parse;
    let (Ok((_, issuer)), Ok((_, certificate))) = (parse(issuer), parse(certificate)) else {
        return false;
    };
    issuer.subject().as_raw() == certificate.issuer().as_raw()
}

pub(super) fn validity(certificate: &[u8]) -> Option<(Timestamp, Timestamp)> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    let times = [parsed.validity().not_before, parsed.validity().not_after];
    Some(times.map(|time| Timestamp::from_millis(time.timestamp() * 1_000)).into())
}

fn roots(authorities: &[PathBuf]) -> Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for path in authorities {
        let found = if path.is_dir() {
            // Skip files that fail to load, because CA directories also contain files that are not certificates.
            entries(path).iter().filter_map(|file| certificates(file).ok()).flatten().collect()
        } else {
            certificates(path)?
        };
        let (added, _) = roots.add_parsable_certificates(found);
        ensure!(added > 0, "{} contains no CA certificate", path.display());
    }
    Ok(roots)
}

/// Reads the certificates in a file; fails if there are none.
pub(super) fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&pem(path)?).collect();
    found.ok().filter(|found| !found.is_empty()).with_context(|| {
        format!("{} contains no certificate in PEM format, or a damaged one", path.display())
    })
}

fn pem(path: &Path) -> Result<Vec<u8>> {
    let name = path.display();
    let bytes = std::fs::read(path).with_context(|| format!("cannot read {name}"))?;
    match bytes.as_slice() {
        [0xfe, 0xed, 0xfe, 0xed, ..] | [0xce, 0xce, 0xce, 0xce, ..] => bail!(
            "{name} is a Java keystore, but a PEM file is needed; convert it with `keytool -importkeystore -srckeystore {name} -destkeystore keystore.p12 -deststoretype PKCS12 && openssl pkcs12 -in keystore.p12 -nodes -out keystore.pem`"
        ),
        [0x30, 0x80..=0x84, ..] => bail!(
            "{name} is binary, but a PEM file is needed; convert PKCS #12 with `openssl pkcs12 -in {name} -nodes -out keystore.pem`, or a certificate with `openssl x509 -inform DER -in {name} -out cert.pem`"
        ),
        _ => Ok(bytes),
    }
}

/// Lists a directory in sorted order; empty if `path` is a file.
pub(super) fn entries(path: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

fn stamps(settings: &Settings) -> Vec<Stamp> {
    let own = settings.identity.iter().chain(&settings.keystore);
    own.flat_map(|files| [files.certificate.clone(), files.key.clone()])
        .chain(settings.authorities.iter().cloned())
        .chain(settings.authorities.iter().flat_map(|path| entries(path)))
        .filter_map(|path| path.metadata().ok())
        .map(|file| (file.ino(), file.size(), file.ctime(), file.ctime_nsec()))
        .collect()
}
