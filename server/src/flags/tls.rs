//! The `--ssl_…` flags of every server. Mesos sets these options through libprocess environment variables, which are
//! supported too.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use anyhow::{Result, bail, ensure};
use net::tls::{self, ClientCheck, Identity, Role, ServerCheck, Settings};
use rustls::version::{TLS12, TLS13};
use tracing::warn;

use super::declare::flags;
use super::{Flag, FlagSet as _, MarathonFlags};

flags! {
    /// Flags for TLS.
    pub(crate) struct TlsFlags {
        /// Turns mutual TLS on, using a folder from `ekiden ca` or any folder that contains `ca.pem`, `cert.pem` and
        /// `key.pem`.
        ssl_dir: Option<PathBuf> => guard();
        /// Turns TLS on, with the files that the other `--ssl_…` flags name.
        ssl_enabled: Option<bool> => variables(&["LIBPROCESS_SSL_ENABLED", "SSL_ENABLED"]);
        /// Also accepts plaintext connections, and falls back to plaintext for servers without TLS.
        ssl_support_downgrade: bool = "false"
            => variables(&["LIBPROCESS_SSL_SUPPORT_DOWNGRADE", "SSL_SUPPORT_DOWNGRADE"]);
        /// PEM file with the certificate of this process, followed by its issuers.
        ssl_cert_file: Option<PathBuf> => guard(), variables(&["LIBPROCESS_SSL_CERT_FILE"]);
        /// Certificate to use if a key is set but `--ssl_cert_file` is not. This flag is read from `SSL_CERT_FILE`. It
        /// is only a fallback, because OpenSSL uses the same variable for trusted CA certificates.
        ssl_fallback_cert_file: Option<PathBuf> => variables(&["SSL_CERT_FILE"]), hidden();
        /// PEM file that contains the certificate's key. The key must not have a passphrase.
        ssl_key_file: Option<PathBuf> => guard(), variables(&["LIBPROCESS_SSL_KEY_FILE", "SSL_KEY_FILE"]);
        /// PEM file that contains the certificate authorities to trust.
        ssl_ca_file: Option<PathBuf> => guard(), variables(&["LIBPROCESS_SSL_CA_FILE", "SSL_CA_FILE"]);
        /// Directory of PEM files that contain the certificate authorities to trust.
        ssl_ca_dir: Option<PathBuf> => guard(), variables(&["LIBPROCESS_SSL_CA_DIR", "SSL_CA_DIR"]);
        /// Verifies server certificates. On by default, except on a master or agent that has no CA configured.
        ssl_verify_server_cert: Option<bool> => aliases(&["ssl_verify_cert"]),
            variables(&["LIBPROCESS_SSL_VERIFY_SERVER_CERT", "LIBPROCESS_SSL_VERIFY_CERT", "SSL_VERIFY_SERVER_CERT", "SSL_VERIFY_CERT"]);
        /// Requires a certificate from every client, including browsers.
        ssl_require_client_cert: bool = "false" => aliases(&["ssl_require_cert"]),
            variables(&["LIBPROCESS_SSL_REQUIRE_CLIENT_CERT", "LIBPROCESS_SSL_REQUIRE_CERT", "SSL_REQUIRE_CLIENT_CERT", "SSL_REQUIRE_CERT"]);
        /// Maximum number of issuer certificates in a peer's certificate chain.
        ssl_verify_depth: usize = "4" => aliases(&["ssl_verification_depth"]),
            variables(&["LIBPROCESS_SSL_VERIFY_DEPTH", "LIBPROCESS_SSL_VERIFICATION_DEPTH", "SSL_VERIFY_DEPTH", "SSL_VERIFICATION_DEPTH"]);
        /// Ciphers for TLS 1.2, as a colon-separated list of OpenSSL names. Only ECDHE ciphers with AES-GCM or ChaCha20
        /// are supported.
        ssl_ciphers: Option<String> => guard(), variables(&["LIBPROCESS_SSL_CIPHERS", "SSL_CIPHERS"]);
        /// Curves for the key exchange, separated by colons: `X25519`, `P-256` or `P-384`.
        ssl_ecdh_curves: String = "auto"
            => variables(&["LIBPROCESS_SSL_ECDH_CURVES", "LIBPROCESS_SSL_ECDH_CURVE", "SSL_ECDH_CURVES", "SSL_ECDH_CURVE"]);
        /// Allows TLS 1.2.
        ssl_enable_tls_v1_2: bool = "true" => variables(&["LIBPROCESS_SSL_ENABLE_TLS_V1_2", "SSL_ENABLE_TLS_V1_2"]);
        /// Allows TLS 1.3.
        // Compat: off by default in Mesos.
        ssl_enable_tls_v1_3: bool = "true" => variables(&["LIBPROCESS_SSL_ENABLE_TLS_V1_3", "SSL_ENABLE_TLS_V1_3"]);
    }
}

const OBSOLETE: &[&str] = &["this protocol is no longer safe; only TLS 1.2 and 1.3 are supported"];
const NAMES: &[&str] = &[
    "a server's certificate must contain the exact name or IP address that was used to reach it; reverse DNS is not used",
];

pub(super) const UNSUPPORTED: &[Flag] = &[
    Flag::refused("ssl_enable_ssl_v3", OBSOLETE)
        .switch("false")
        .variables(&["LIBPROCESS_SSL_ENABLE_SSL_V3", "SSL_ENABLE_SSL_V3"]),
    Flag::refused("ssl_enable_tls_v1_0", OBSOLETE)
        .switch("false")
        .variables(&["LIBPROCESS_SSL_ENABLE_TLS_V1_0", "SSL_ENABLE_TLS_V1_0"]),
    Flag::refused("ssl_enable_tls_v1_1", OBSOLETE)
        .switch("false")
        .variables(&["LIBPROCESS_SSL_ENABLE_TLS_V1_1", "SSL_ENABLE_TLS_V1_1"]),
    Flag::refused("ssl_hostname_validation_scheme", NAMES).default("openssl").variables(&[
        "LIBPROCESS_SSL_HOSTNAME_VALIDATION_SCHEME",
        "SSL_HOSTNAME_VALIDATION_SCHEME",
    ]),
    Flag::refused("ssl_verify_ipadd", NAMES)
        .switch("true")
        .variables(&["LIBPROCESS_SSL_VERIFY_IPADD", "SSL_VERIFY_IPADD"]),
];

/// The effective TLS flag values. They are global because the TLS configuration is process-wide.
static INSTALLED: OnceLock<BTreeMap<String, String>> = OnceLock::new();

/// The values for `/flags`.
pub(super) fn installed() -> BTreeMap<String, String> {
    INSTALLED.get().cloned().unwrap_or_default()
}

impl TlsFlags {
    /// Turns TLS on for a process in this role, if the flags ask for TLS or the process was given an `https://`
    /// address.
    pub(crate) fn install(&self, role: Role, is_https: bool) -> Result<()> {
        let settings = self.settings(role, is_https)?;
        let effective = Self {
            ssl_enabled: Some(settings.is_some()),
            ssl_verify_server_cert: settings.as_ref().map(|it| it.servers != ServerCheck::Nothing),
            ..self.clone()
        };
        let _ = INSTALLED.set(effective.shown());
        let Some(settings) = settings else { return Ok(()) };
        if settings.servers == ServerCheck::Nothing {
            warn!(
                "server certificates are not being verified; set --ssl_ca_file and --ssl_verify_server_cert"
            );
        }
        if settings.allows_plain {
            warn!(
                "--ssl_support_downgrade allows connections without TLS; remove this flag once all machines have TLS"
            );
        }
        tls::install(settings)
    }

    /// Like [`Self::install`], for a process that runs Marathon.
    pub(crate) fn install_with_marathon(&self, role: Role, marathon: &MarathonFlags) -> Result<()> {
        let is_https = marathon.master.as_ref().is_some_and(|master| master.is_https());
        self.install(role, is_https)?;
        if !marathon.has_https_port() {
            return Ok(());
        }
        let mut settings = match self.settings(role, is_https)? {
            Some(settings) => settings,
            None => self.with_limits(Settings::new(role))?,
        };
        settings.allows_plain = false;
        if let Some(path) = &marathon.ssl_keystore_path {
            settings.keystore = Some(Identity { certificate: path.clone(), key: path.clone() });
            settings.servers = ServerCheck::IssuerAndName;
        }
        ensure!(
            settings.keystore.is_some() || settings.identity.is_some(),
            "--https_port, --https_address and --disable_http need a certificate; set --ssl_keystore_path or --ssl_dir"
        );
        if marathon.leader_proxy_ssl_ignore_hostname && settings.servers != ServerCheck::Nothing {
            settings.servers = ServerCheck::Issuer;
        }
        tls::install_marathon_https(settings, marathon.disable_http)
    }

    fn settings(&self, role: Role, is_https: bool) -> Result<Option<Settings>> {
        if !self.is_on(role, is_https)? {
            return Ok(None);
        }
        let mut settings = self.with_limits(self.files(role)?)?;
        let has_authority = !settings.authorities.is_empty();
        if self.ssl_require_client_cert {
            ensure!(
                role != Role::Client,
                "--ssl_require_client_cert is for masters, agents and Marathon; this program uses TLS only to reach them"
            );
            ensure!(
                has_authority,
                "--ssl_require_client_cert needs a certificate authority; set --ssl_ca_file"
            );
            ensure!(
                !self.ssl_support_downgrade,
                "--ssl_support_downgrade would let clients avoid --ssl_require_client_cert; remove one of them"
            );
            settings.clients = ClientCheck::Everybody;
        }
        if self.ssl_verify_server_cert.unwrap_or(has_authority || role == Role::Client) {
            return Ok(Some(settings.or_system_authorities()));
        }
        Ok(Some(Settings { servers: ServerCheck::Nothing, ..settings }))
    }

    fn is_on(&self, role: Role, is_https: bool) -> Result<bool> {
        let has_authority = self.ssl_ca_file.is_some() || self.ssl_ca_dir.is_some();
        let is_implied = self.ssl_dir.is_some() || is_https;
        let demands_checks =
            self.ssl_require_client_cert || self.ssl_verify_server_cert == Some(true);
        if let Some(is_on) = self.ssl_enabled {
            ensure!(
                is_on || !demands_checks,
                "--ssl_require_client_cert and --ssl_verify_server_cert need TLS; remove them, or set --ssl_enabled to true"
            );
            ensure!(
                is_on || !is_implied,
                "--ssl_dir and https:// addresses need TLS; remove --ssl_enabled=false"
            );
            return Ok(is_on);
        }
        let is_on = is_implied || (role == Role::Client && has_authority);
        let expects_tls = has_authority
            || self.ssl_cert_file.is_some()
            || self.ssl_key_file.is_some()
            || demands_checks;
        ensure!(
            is_on || !expects_tls,
            "certificates are configured, but TLS is off; set --ssl_enabled or LIBPROCESS_SSL_ENABLED to true, or to false to run without TLS"
        );
        Ok(is_on)
    }

    fn files(&self, role: Role) -> Result<Settings> {
        let key = self.ssl_key_file.clone();
        let fallback = self.ssl_fallback_cert_file.as_ref().filter(|_| key.is_some());
        let certificate = self.ssl_cert_file.as_ref().or(fallback).cloned();
        let mut settings = match (&self.ssl_dir, certificate, key) {
            (Some(folder), None, None) => Settings::of_folder(role, folder),
            (Some(_), ..) => bail!(
                "--ssl_dir contains the certificate and its key; remove --ssl_cert_file and --ssl_key_file"
            ),
            (None, Some(certificate), Some(key)) => {
                Settings { identity: Some(Identity { certificate, key }), ..Settings::new(role) }
            }
            (None, None, None) if role == Role::Client => Settings::new(role),
            (None, ..) => bail!(
                "TLS needs both --ssl_cert_file and --ssl_key_file, or --ssl_dir with a folder from `ekiden ca`"
            ),
        };
        settings.authorities.extend(self.ssl_ca_file.iter().chain(&self.ssl_ca_dir).cloned());
        Ok(settings)
    }

    fn with_limits(&self, settings: Settings) -> Result<Settings> {
        let versions = [
            self.ssl_enable_tls_v1_3.then_some(&TLS13),
            self.ssl_enable_tls_v1_2.then_some(&TLS12),
        ];
        let versions: Vec<_> = versions.into_iter().flatten().collect();
        ensure!(!versions.is_empty(), "set --ssl_enable_tls_v1_2 or --ssl_enable_tls_v1_3 to true");
        Ok(Settings {
            versions,
            provider: Arc::new(tls::provider(self.ssl_ciphers.as_deref(), &self.ssl_ecdh_curves)?),
            max_issuers: self.ssl_verify_depth,
            allows_plain: self.ssl_support_downgrade,
            ..settings
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::{Sources, master};

    fn settings(variables: &str) -> Result<Option<Settings>> {
        let pairs = variables.split(' ').map(|pair| pair.split_once('=').unwrap());
        let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let sources = Sources { args: vec!["--config_root=/nowhere".to_owned()], variables };
        master(&sources).unwrap().tls.settings(Role::Master, false)
    }

    #[test]
    fn ssl_cert_file_variable_is_only_a_fallback_for_a_key_without_a_certificate() {
        assert!(settings("SSL_CERT_FILE=/a").unwrap().is_none());
        for (variables, file) in [
            ("SSL_CERT_FILE=/a MESOS_SSL_DIR=/d", "/d/cert.pem"),
            ("SSL_CERT_FILE=/a SSL_ENABLED=1 SSL_KEY_FILE=/k", "/a"),
            ("LIBPROCESS_SSL_CERT_FILE=/b SSL_CERT_FILE=/a SSL_ENABLED=1 SSL_KEY_FILE=/k", "/b"),
        ] {
            let identity = settings(variables).unwrap().unwrap().identity.unwrap();
            assert_eq!(identity.certificate.to_str(), Some(file));
        }
    }

    #[test]
    fn invalid_tls_settings_prevent_startup() {
        for (variables, reason) in [
            ("LIBPROCESS_SSL_ENABLED=1 SSL_ENABLED=0", "needs both"),
            ("LIBPROCESS_SSL_REQUIRE_CERT=1", "TLS is off"),
            ("SSL_REQUIRE_CERT=1 SSL_ENABLED=0", "need TLS"),
            ("MESOS_SSL_DIR=/d SSL_ENABLED=0", "remove --ssl_enabled=false"),
            ("MESOS_SSL_DIR=/d SSL_REQUIRE_CERT=1 SSL_SUPPORT_DOWNGRADE=1", "remove one"),
            ("MESOS_SSL_DIR=/d SSL_CIPHERS=AES128-SHA", "`AES128-SHA` is not supported"),
            ("MESOS_SSL_DIR=/d SSL_ECDH_CURVES=P-521", "choose from X25519"),
            ("MESOS_SSL_DIR=/d SSL_ENABLE_TLS_V1_2=0 SSL_ENABLE_TLS_V1_3=0", "to true"),
        ] {
            let error = format!("{:#}", settings(variables).unwrap_err());
            assert!(error.contains(reason), "{variables}: {error}");
        }
    }
}
