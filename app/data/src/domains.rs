//! The list of domains, which the console's page and `ekiden domain` both read.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use wire::domains::checks::{Checks, Leg};
use wire::domains::requests::{Figures, Request};
use wire::domains::{Authority, Https, RouteSettings, Source};

use crate::{ListQuery, Page, Read, ReadUrl, Spark, escape, query_pairs};

/// A request for the list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DomainsQuery {
    pub list: ListQuery,
    /// Only the domains of this app or group; empty for all.
    pub scope: String,
    /// The name of the domain to return as [`Domains::chosen`].
    pub domain: String,
    /// Whether its name is looked up again, although the last answer is recent.
    pub is_fresh: bool,
    /// Whether to list the ports to which a domain can lead, and of which app or group.
    pub targets: Option<String>,
    /// Whether to list the latest requests to the chosen domain, and above which number.
    pub requests: Option<u64>,
}

impl DomainsQuery {
    /// The one state by which the list can be filtered.
    pub const BROKEN: &str = "broken";

    pub fn from_query(query: &str) -> Self {
        let mut found = Self { list: ListQuery::from_query(query, ""), ..Self::default() };
        for (name, value) in query_pairs(query) {
            match name.as_str() {
                "scope" => found.scope = value,
                "domain" => found.domain = value,
                "fresh" => found.is_fresh = value == "true",
                "targets" => found.targets = Some(value),
                "requests" => found.requests = Some(value.parse().unwrap_or(0)),
                _ => {}
            }
        }
        found
    }

    /// The address of the answer.
    pub fn path(&self) -> String {
        format!("{}?{}", Self::PATH, self.to_query())
    }
}

impl Read for DomainsQuery {
    const PATH: &str = wire::domains::PATH;
    type Answer = Domains;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let given = [("scope", &self.scope), ("domain", &self.domain)];
        let given = given.into_iter().filter(|it| !it.1.is_empty());
        let given = given.chain(self.targets.iter().map(|it| ("targets", it)));
        let given: String = given.map(|(name, it)| format!("&{name}={}", escape(it))).collect();
        let fresh = if self.is_fresh { "&fresh=true" } else { "" };
        let requests = self.requests.map(|it| format!("&requests={it}")).unwrap_or_default();
        format!("{}{given}{fresh}{requests}", self.list.to_query(""))
    }
}

/// `GET /ekiden/v1/domains`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Domains {
    /// By name.
    pub page: Page<DomainRow>,
    /// The one that was asked for; `None` if there is none of that name.
    pub chosen: Option<DomainRow>,
    /// The balancers that are in contact.
    pub balancers: Vec<Entrance>,
    /// The names of the balancers that are out of contact.
    pub silent: Vec<String>,
    /// The stored authority. Only operators get its `email` and `root`.
    pub authority: Option<Authority>,
    /// The addresses that stand in for those of the balancers.
    pub public_addresses: Vec<IpAddr>,
    /// Only if they were asked for, and at most [`Self::MAX_TARGETS`].
    pub targets: Vec<Target>,
    /// Only if they were asked for. The oldest comes first.
    #[serde(default)]
    pub requests: Vec<Request>,
    /// Whether every balancer reaches the containers on the cluster's network, so that a domain needs no host port.
    #[serde(default)]
    pub reaches_containers: bool,
}

impl Domains {
    pub const MAX_TARGETS: usize = 500;

    /// Whether certificates can be ordered, or could be once a balancer runs.
    pub fn has_authority(&self) -> bool {
        self.authority.is_some() || self.balancers.iter().any(|it| it.own_authority.is_some())
    }
}

/// A domain, and how it works.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DomainRow {
    pub name: String,
    pub app: String,
    pub source: Source,
    /// `None` if the app lacks the port.
    pub target: Option<Target>,
    pub https: Https,
    pub redirect: bool,
    pub proxied: bool,
    /// A viewer gets a mask for the password.
    #[serde(default)]
    pub settings: RouteSettings,
    /// The domain to which it redirects.
    #[serde(default)]
    pub alias_of: Option<String>,
    /// Where a browser reaches it; `None` for a wildcard.
    pub url: Option<String>,
    pub checks: Checks,
    /// The first leg at which requests end.
    pub broken: Option<Leg>,
    /// The addresses that its name should have.
    pub records: Vec<Record>,
    /// That of its whole app.
    pub traffic: Option<RecentTraffic>,
    /// Its own requests; `None` if it has had none for five minutes.
    #[serde(default)]
    pub answers: Option<Answers>,
}

/// The requests to a domain in the last five minutes, through all balancers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answers {
    pub requests: u64,
    /// Those that the app has answered with a status from 500 on, or not at all.
    pub errors: u32,
    /// Half of the answers have begun within this time.
    pub median_ms: u32,
    /// The same for 95 %.
    pub p95_ms: u32,
}

impl From<Figures> for Answers {
    fn from(Figures { all, .. }: Figures) -> Self {
        let [median_ms, p95_ms] = [50, 95].map(|it| all.percentile_ms(it));
        Self { requests: all.requests(), errors: all.errors, median_ms, p95_ms }
    }
}

/// A port to which a domain can lead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    pub app: String,
    pub port_index: usize,
    /// The container's port, if it has one of its own.
    pub port: Option<u16>,
    /// Whether it stands for any port of an app that declares none.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_any: bool,
}

/// An address for a name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub address: IpAddr,
    /// Whose it is; `None` for a public one.
    pub balancer: Option<String>,
}

/// A balancer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entrance {
    pub name: String,
    /// The directory in its `--acme_directory`, which it uses in place of the stored one.
    pub own_authority: Option<String>,
}

/// The requests to an app through the balancers.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RecentTraffic {
    /// Per second.
    pub requests: Spark,
    /// Their present share that gets a 5xx, in percent; `None` without requests.
    pub error_percent: Option<f64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_round_trips() {
        let query = DomainsQuery {
            list: ListQuery { q: "a&b".to_owned(), page: 2, ..ListQuery::default() },
            scope: "/shop".to_owned(),
            domain: "*.test/a".to_owned(),
            is_fresh: true,
            targets: Some(String::new()),
            requests: Some(7),
        };
        assert_eq!(DomainsQuery::from_query(query.path().split_once('?').unwrap().1), query);
    }
}
