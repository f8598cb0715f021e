//! Flags of `ekiden domain`.

use std::net::IpAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use model::PathId;
use wire::domains::{Https, Name};

use super::Format;

#[derive(Debug, Subcommand)]
pub enum DomainCommand {
    /// Lists domains, also those in labels, each with its broken leg.
    #[command(alias = "ls")]
    List {
        /// Only those of this app or group.
        #[arg(default_value = "/", value_parser = crate::here::id)]
        id: PathId,
        #[command(flatten)]
        format: Format,
    },
    /// Gives an app a domain, or changes one that was added. No instance restarts.
    Add(Box<AddFlags>),
    /// Changes the settings of a domain that was added, and keeps the others. No instance restarts.
    Set(Box<SetFlags>),
    /// Shows the requests, errors and response times of the last five minutes.
    Status {
        /// Only this domain, or those of this app or group.
        #[arg(default_value = "/", value_name = "DOMAIN|ID")]
        subject: String,
        #[command(flatten)]
        format: Format,
    },
    /// Prints the latest requests to a domain.
    Logs {
        domain: String,
        /// Goes on with new requests.
        #[arg(short, long)]
        follow: bool,
        #[command(flatten)]
        format: Format,
    },
    /// Checks the name, the balancers, the certificate and the app, and fails if one of them is broken.
    Check {
        domain: String,
        #[command(flatten)]
        format: Format,
    },
    /// Removes a domain that was added.
    #[command(alias = "rm")]
    Remove {
        #[arg(value_parser = Name::parse)]
        domain: Name,
    },
    /// Stores a certificate for the domains that it covers.
    Upload {
        /// PEM files with the certificate, its issuers and its key.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// Shows the authority and the public addresses, after changing those that are given.
    Settings(Box<SettingsFlags>),
}

#[derive(Debug, Args)]
pub struct AddFlags {
    /// Such as shop.example.com, example.com/api or '*.example.com'.
    #[arg(value_parser = Name::parse)]
    pub(crate) domain: Name,
    /// The app or pod.
    #[arg(value_parser = crate::here::id)]
    pub(crate) id: PathId,
    /// Any port on which the container listens. By default it is the first that the app declares.
    #[arg(long)]
    pub(crate) port: Option<u16>,
    /// In place of --port: which of the app's ports it is, counted from 0.
    #[arg(long, value_name = "INDEX", conflicts_with = "port")]
    pub(crate) port_index: Option<usize>,
    /// `auto` orders and renews a certificate, `own` uses an uploaded one, and `none` needs none. A new domain gets
    /// `auto`, and any other keeps what it has.
    #[arg(long, value_parser = https)]
    pub(crate) https: Option<Https>,
    /// Uploads these PEM files, and means --https own.
    #[arg(long, value_name = "FILE", value_delimiter = ',', conflicts_with = "agree_to_terms")]
    pub(crate) certificate: Vec<PathBuf>,
    /// Serves HTTP too, rather than redirecting it.
    #[arg(long)]
    pub(crate) no_redirect: bool,
    /// The name leads to a proxy in front of the balancers, and is not checked.
    #[arg(long)]
    pub(crate) proxied: bool,
    /// Takes it from another app to which it was added.
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) route: RouteFlags,
    #[command(flatten)]
    pub(crate) authority: AuthorityFlags,
}

#[derive(Debug, Args)]
pub struct SetFlags {
    #[arg(value_parser = Name::parse)]
    pub(crate) domain: Name,
    #[command(flatten)]
    pub(crate) route: RouteFlags,
    /// Turns these settings off.
    #[arg(long, value_name = "SETTING", value_delimiter = ',')]
    pub(crate) unset: Vec<RouteSetting>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum RouteSetting {
    Aliases,
    Password,
    Allow,
    #[value(alias = "strip_prefix")]
    StripPrefix,
    #[value(alias = "rate_limit")]
    RateLimit,
    Maintenance,
    H2c,
}

#[derive(Debug, Args)]
pub(crate) struct RouteFlags {
    /// Redirects these other hosts to the domain, such as www.example.com.
    #[arg(long, value_name = "HOST", value_delimiter = ',', value_parser = Name::parse)]
    pub(crate) aliases: Option<Vec<Name>>,
    /// Asks visitors for this name and a password, which is read from the terminal or from standard input.
    #[arg(long, value_name = "USER")]
    pub(crate) password: Option<String>,
    /// Serves only these addresses and networks.
    #[arg(long, value_name = "NETWORK", value_delimiter = ',')]
    pub(crate) allow: Option<Vec<String>>,
    /// Passes requests on without the domain's path.
    #[arg(long)]
    pub(crate) strip_prefix: bool,
    /// The most requests a minute from one address.
    #[arg(long, value_name = "REQUESTS")]
    pub(crate) rate_limit: Option<NonZeroU32>,
    /// Shows visitors this notice in place of the app.
    #[arg(long, value_name = "TEXT")]
    pub(crate) maintenance: Option<String>,
    /// Speaks HTTP/2 to the app, as gRPC needs.
    #[arg(long)]
    pub(crate) h2c: bool,
}

#[derive(Debug, Args)]
pub(crate) struct AuthorityFlags {
    /// Agrees to the authority's terms of service, so that certificates are ordered for all domains.
    #[arg(long)]
    pub(crate) agree_to_terms: bool,
    /// Where the authority sends notices.
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) email: Option<String>,
    /// The directory of an ACME authority other than Let's Encrypt.
    #[arg(long, value_name = "URL")]
    pub(crate) directory: Option<String>,
    /// The root certificate to trust when connecting to a private authority.
    #[arg(long, value_name = "FILE")]
    pub(crate) root: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub struct SettingsFlags {
    #[command(flatten)]
    pub(crate) authority: AuthorityFlags,
    /// Orders and renews no more certificates.
    #[arg(long, conflicts_with_all = ["agree_to_terms", "email", "directory", "root"])]
    pub(crate) no_authority: bool,
    /// Where clients reach the balancers, behind NAT or another balancer. Without a value, at their own addresses.
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',', num_args = 0..)]
    pub(crate) public_addresses: Option<Vec<IpAddr>>,
    #[command(flatten)]
    pub(crate) format: Format,
}

fn https(text: &str) -> Result<Https, &'static str> {
    Https::named(text).ok_or("expected auto, own or none")
}
