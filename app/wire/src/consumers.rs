//! The balancers, name servers and webhooks that follow a cluster, and whether they can do their work.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::domains::requests::{Figures, Request};

/// `GET` returns [`Consumers`], on both ports. Below it, `PUT KIND/NAME` takes a [`Heartbeat`], and `DELETE` forgets.
pub const PATH: &str = "/ekiden/v1/consumers";

/// The [`Consumer::problem`] of one that has stopped reporting.
pub const SILENT: &str = "the masters no longer hear from it; check that it runs, reaches them, and has valid credentials";

/// All consumers, by kind and name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consumers {
    /// The list.
    pub consumers: Vec<Consumer>,
}

/// What a consumer is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// `ekiden lb`.
    Balancer,
    /// `ekiden dns`.
    NameServer,
    /// A URL to which Marathon posts events.
    Webhook,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Balancer => "balancer",
            Self::NameServer => "name_server",
            Self::Webhook => "webhook",
        })
    }
}

/// A balancer, name server or webhook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consumer {
    /// What it is.
    pub kind: Kind,
    /// Its machine and port. It stays the same when the consumer restarts.
    pub name: String,
    /// Why it cannot do its work; `None` while it can.
    pub problem: Option<String>,
    /// When `problem` last changed, in RFC 3339. For one that has fallen silent, this is its last contact.
    pub since: String,
}

/// What a balancer or name server says about itself, every few seconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Heartbeat {
    /// Why it cannot do its work.
    pub problem: Option<String>,
    /// Only from a balancer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balancer: Option<Balancer>,
}

/// Where a balancer listens, and what passes through it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Balancer {
    /// The addresses on which it listens.
    pub ips: Vec<IpAddr>,
    /// The address from which it reaches Marathon, unless that is a loopback address.
    pub own_ip: Option<IpAddr>,
    /// The values of `HAPROXY_GROUP` that it serves; `*` stands for all.
    pub groups: Vec<String>,
    /// The port of the virtual hosts.
    pub http_port: u16,
    /// Their port for TLS.
    pub https_port: u16,
    /// Whether labels may hold HAProxy's own configuration.
    pub allows_raw_labels: bool,
    /// The backends whose service port it could not open.
    pub closed: BTreeSet<String>,
    /// The published ports that it knows of, and whether it serves each.
    #[serde(default)]
    pub published: Option<BTreeMap<u16, bool>>,
    /// The backends that HAProxy does not accept.
    pub refused: BTreeSet<String>,
    /// One entry for each app in a canary or blue/green upgrade that it serves as HTTP.
    pub upgrades: Vec<UpgradeTraffic>,
    /// The mean of the requests in flight since about the last heartbeat, in thousandths, for each app that it serves and
    /// that [is counted](crate::routes::App::is_counted). `None` if it cannot tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_flight: Option<BTreeMap<String, u64>>,
    /// What it can do for domains.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abilities: Option<Abilities>,
    /// What has passed through it since it began to serve each app.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub totals: BTreeMap<String, Totals>,
    /// The figures of the domains that have had requests.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub domains: BTreeMap<String, Figures>,
    /// The latest requests to domains since the last heartbeat, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<Request>,
    /// The domains, and the apps with labels, for which it keeps a password or allowed networks that restored masters lack.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_protections: Vec<String>,
}

/// What a balancer can do for domains.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Abilities {
    /// Whether it has the secret that opens the stored certificates.
    pub reads_certificates: bool,
    /// Its `--acme_directory`.
    pub own_authority: Option<String>,
    /// Whether it listens on its port for HTTP.
    pub has_http: bool,
    /// Whether it ends TLS on its port for HTTPS.
    pub has_https: bool,
    /// Whether something else has that port.
    pub is_https_taken: bool,
    /// Whether some apps are reached only on the cluster's network, and its machine is not on that.
    pub is_detached: bool,
    /// Whether it holds the requests to an app that sleeps.
    pub holds_requests: bool,
}

/// Running totals for one app, in this order: its HTTP requests, how many of those got a 5xx, the sum of their response
/// times in milliseconds, and the same first two for the connections to its other ports.
///
/// They have no names, since a heartbeat has them for every app.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals(pub Option<[u64; 3]>, pub [u64; 2]);

impl Totals {
    /// The sum of both.
    #[must_use]
    pub fn plus(self, more: Self) -> Self {
        self.combined(more, u64::saturating_add)
    }

    /// What has been counted after `before`. If a count has fallen, the balancer has started again.
    #[must_use]
    pub fn since(self, before: Self) -> Self {
        let has_fallen = self.0.unwrap_or_default()[0] < before.0.unwrap_or_default()[0]
            || self.1[0] < before.1[0];
        if has_fallen { self } else { self.combined(before, u64::saturating_sub) }
    }

    fn combined(self, other: Self, by: fn(u64, u64) -> u64) -> Self {
        let (own, others) = (self.0.unwrap_or_default(), other.0.unwrap_or_default());
        let requests =
            self.0.or(other.0).map(|_| std::array::from_fn(|at| by(own[at], others[at])));
        Self(requests, std::array::from_fn(|at| by(self.1[at], other.1[at])))
    }
}

impl Balancer {
    /// The most entries in each of its lists.
    pub const MAX_ENTRIES: usize = 1_000;
    /// The most entries in [`Self::in_flight`] and in [`Self::totals`], which have a limit of their own.
    pub const MAX_COUNTED: usize = 20_000;

    /// Whether its lists keep to [`Self::MAX_ENTRIES`].
    pub fn is_within_limits(&self) -> bool {
        [
            self.ips.len(),
            self.groups.len(),
            self.closed.len(),
            self.refused.len(),
            self.published.as_ref().map_or(0, BTreeMap::len),
            self.upgrades.len(),
            self.domains.len(),
            self.requests.len(),
            self.lost_protections.len(),
        ]
        .iter()
        .all(|length| *length <= Self::MAX_ENTRIES)
            && self.in_flight.as_ref().is_none_or(|it| it.len() <= Self::MAX_COUNTED)
            && self.totals.len() <= Self::MAX_COUNTED
    }
}

/// The requests to both versions of an app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradeTraffic {
    /// The app's id.
    pub app: String,
    /// As in [`crate::routes::Upgrade`].
    pub version: String,
    /// Those to the old instances.
    pub old: Traffic,
    /// Those to the new instances.
    pub new: Traffic,
}

/// The HTTP requests to some instances.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// The rate over the last half minute.
    pub per_minute: u64,
    /// The requests of the last five minutes.
    pub requests: u64,
    /// How many of those got a status of 5xx, or no answer.
    pub errors: u64,
    /// The sum of their response times.
    pub total_ms: u64,
}

impl Traffic {
    /// The requests of both.
    #[must_use]
    pub fn plus(self, more: Self) -> Self {
        Self {
            per_minute: self.per_minute.saturating_add(more.per_minute),
            requests: self.requests.saturating_add(more.requests),
            errors: self.errors.saturating_add(more.errors),
            total_ms: self.total_ms.saturating_add(more.total_ms),
        }
    }
}
