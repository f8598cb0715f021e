//! Flags of `ekiden ca`, and the TLS flags that let other commands use the certificates it issues.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use host::duration::FlagDuration;
use net::tls::authority::Holder;
use net::tls::{self, Role, Settings};

use crate::cluster::Place;

/// Flags of the cluster's certificate authority.
#[derive(Debug, Args)]
#[command(rename_all = "snake_case", group(ArgGroup::new("work").required(true).multiple(true)))]
pub struct CaFlags {
    /// Directory of the certificate authority. It is created on first use.
    #[arg(long, default_value = "ekiden-ca")]
    pub dir: PathBuf,
    /// Masters, separated by spaces. Write each master as a comma-separated list of its host names and IP addresses.
    #[arg(long, group = "work", num_args = 1.., value_name = "NAME,IP")]
    #[arg(value_parser = |text: &str| Holder::parse(Role::Master, text))]
    pub master: Vec<Holder>,
    /// Agents, in the same form.
    #[arg(long, group = "work", num_args = 1.., value_name = "NAME,IP")]
    #[arg(value_parser = |text: &str| Holder::parse(Role::Agent, text))]
    pub agent: Vec<Holder>,
    /// Names of frameworks, load balancers, name servers or people, separated by spaces.
    #[arg(long, group = "work", num_args = 1.., value_name = "NAME")]
    #[arg(value_parser = |text: &str| Holder::parse(Role::Client, text))]
    pub client: Vec<Holder>,
    /// Renews all certificates in the directory.
    #[arg(long, group = "work")]
    pub renew: bool,
    /// How long the new certificates are valid.
    #[arg(long, default_value = "730days")]
    pub valid_for: FlagDuration,
}

// The TLS options that a CLI command uses to connect. This is not a doc comment, because clap would show it as the
// command's help.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct ClientTls {
    /// Connects with TLS, using this folder, which `ekiden ca` has created.
    #[arg(long = "ssl_dir", global = true, help_heading = "Cluster", env = "EKIDEN_SSL_DIR")]
    pub(crate) ssl_dir: Option<PathBuf>,
    /// Connects with TLS, trusting the authority in this PEM file.
    #[arg(
        long = "ssl_ca_file",
        global = true,
        help_heading = "Cluster",
        env = "EKIDEN_SSL_CA_FILE"
    )]
    pub(crate) ssl_ca_file: Option<PathBuf>,
}

impl ClientTls {
    /// Turns TLS on if a flag or the place asks for it. The flags replace the place's own files.
    pub(crate) fn install(&self, place: &Place) -> anyhow::Result<()> {
        let (folder, authority) = match (&self.ssl_dir, &self.ssl_ca_file) {
            (None, None) if !place.is_https => return Ok(()),
            (None, None) => (&place.ssl_dir, &place.authority),
            given => given,
        };
        let mut settings = match folder {
            Some(folder) => Settings::of_folder(Role::Client, folder),
            None => Settings::new(Role::Client),
        };
        settings.authorities.extend(authority.clone());
        tls::install(settings.or_system_authorities())
    }
}
