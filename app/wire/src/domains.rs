//! Domains: the names under which load balancers serve apps.
//!
//! A domain comes from one of three [`Source`]s. One that is added here is no part of a definition, so no deployment,
//! rollback or client of `/v2` touches it.

pub mod checks;
mod name;
pub mod requests;
mod settings;

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

pub use self::name::{InvalidName, Name, covers};
pub use self::settings::{InvalidSetting, RouteSettings, is_network, is_quick_hash};

/// `GET` lists all domains with their checks. Below it, `PUT NAME` takes an [`Addition`], and `DELETE NAME` removes one.
pub const PATH: &str = "/ekiden/v1/domains";
/// `GET` returns [`Settings`], and `PUT` replaces them.
pub const SETTINGS_PATH: &str = "/ekiden/v1/domain-settings";
/// The page in the application console.
pub const PAGE: &str = "/ui/domains";
/// The most domains in a definition, and the most that can be added to one app.
pub const MAX_PER_APP: usize = 100;
/// The balancers that serve the domains of a port without `HAPROXY_GROUP`.
pub const DEFAULT_GROUP: &str = "external";
/// The directory of Let's Encrypt.
pub const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// One domain of an app. This is stored, both in definitions and by itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Domain {
    /// A host, perhaps with a path.
    pub name: Name,
    /// The container's port. Without it and `port_index`, the first port that balancers reach is meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// Which of the app's ports it is, counted from 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port_index: Option<usize>,
    /// Where its certificate comes from.
    #[serde(default)]
    pub https: Https,
    /// Whether HTTP is redirected to HTTPS once there is a certificate.
    #[serde(default = "yes")]
    pub redirect: bool,
    /// Whether the name leads to a proxy in front of the balancers, so that its addresses say nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub proxied: bool,
    /// What balancers do with its requests.
    #[serde(default, skip_serializing_if = "RouteSettings::is_empty")]
    pub settings: RouteSettings,
}

fn yes() -> bool {
    true
}

impl Domain {
    /// With the defaults.
    pub fn named(name: Name) -> Self {
        let (port, port_index, https, settings) = Default::default();
        Self { name, port, port_index, https, redirect: true, proxied: false, settings }
    }

    /// Its own name, and those of its aliases.
    pub fn names(&self) -> impl Iterator<Item = Name> {
        let aliases = self.settings.aliases.iter().map(|it| self.name.at(it));
        [self.name.clone()].into_iter().chain(aliases)
    }

    /// What is wrong with it, whatever its app.
    pub fn flaw(&self) -> Option<String> {
        let name = &self.name;
        if self.port.is_some() && self.port_index.is_some() {
            Some(format!(
                "the domain {name} has both a port and the index of one; give one of them"
            ))
        } else {
            self.settings
                .check(name)
                .err()
                .map(|why| format!("in the settings of the domain {name}, {why}"))
        }
    }

    /// Whether HTTP is to be redirected.
    pub fn redirects(&self) -> bool {
        self.redirect && self.https != Https::None
    }
}

/// Where the certificate of a domain comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Https {
    /// It is ordered and renewed by ACME, unless an uploaded one covers the host.
    #[default]
    Auto,
    /// From an upload or a balancer's file. None is ordered.
    Own,
    /// It needs none.
    None,
}

impl Https {
    /// In the order of a form.
    pub const ALL: [Self; 3] = [Self::Auto, Self::Own, Self::None];

    /// As in JSON.
    pub fn name(self) -> &'static str {
        ["auto", "own", "none"][self as usize]
    }

    /// The reverse of [`Self::name`].
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }
}

/// Where a domain is written down. Of two with the same name and app, the first in this order counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// In a record of its own.
    Added,
    /// In the member `domains` of the app's definition.
    Definition,
    /// In marathon-lb's label `HAPROXY_n_VHOST`.
    Label,
}

/// The request that adds a domain, or changes one that was added. The members are those of [`Domain`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Addition {
    /// The id of an app or a pod.
    pub app: String,
    /// See [`Domain::port`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// See [`Domain::port_index`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port_index: Option<usize>,
    /// See [`Domain::https`].
    #[serde(default)]
    pub https: Https,
    /// See [`Domain::redirect`].
    #[serde(default = "yes")]
    pub redirect: bool,
    /// See [`Domain::proxied`].
    #[serde(default)]
    pub proxied: bool,
    /// See [`Domain::settings`].
    #[serde(default, skip_serializing_if = "RouteSettings::is_empty")]
    pub settings: RouteSettings,
}

impl Addition {
    /// The domain that it asks for.
    pub fn domain(self, name: Name) -> Domain {
        let Self { port, port_index, https, redirect, proxied, settings, .. } = self;
        Domain { name, port, port_index, https, redirect, proxied, settings }
    }
}

/// What holds for all domains. This is stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    /// Where certificates are ordered by the balancers that have no `--acme_directory`.
    pub authority: Option<Authority>,
    /// The addresses under which clients reach the balancers, if those are not their own.
    pub public_addresses: Vec<IpAddr>,
}

/// An ACME certificate authority.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Authority {
    /// The URL of its directory.
    pub directory: String,
    /// Where it sends notices.
    #[serde(default)]
    pub email: Option<String>,
    /// The root certificate to trust when connecting to a private one, as PEM.
    #[serde(default)]
    pub root: Option<String>,
    /// Must be true, since balancers say so in the operator's name.
    #[serde(default)]
    pub agrees_to_terms: bool,
}

impl Settings {
    /// The most [`Self::public_addresses`].
    pub const MAX_ADDRESSES: usize = 100;
    /// The longest [`Authority::root`].
    pub const MAX_ROOT_BYTES: usize = 16 << 10;
}
