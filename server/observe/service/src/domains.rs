//! Judges each leg of a domain from what the cluster knows already. Does no I/O.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::Arc;

use console_data::domains::{DomainRow, RecentTraffic, Record, Target};
use lb::Unserved;
use marathon_core::domains::Entry;
use marathon_core::run_spec::WebPort;
use marathon_core::snapshot::App;
use net::certificate::names;
use wire::certificates::Source as Origin;
use wire::consumers::Balancer;
use wire::domains::checks::{AppCheck, BalancerCheck, CertificateCheck, Checks, NameCheck};
use wire::domains::requests::Figures;
use wire::domains::{Https, Name, Settings, Source, covers};
use wire::routes;

use crate::attention::edge::{Certificates, Validity};

const DAY_MS: i64 = 86_400_000;

/// A balancer that is in contact.
#[derive(Debug)]
pub struct Heard {
    pub name: String,
    pub balancer: Arc<Balancer>,
    /// Why it cannot do its work.
    pub problem: Option<String>,
}

/// What all domains have in common.
#[derive(Debug)]
pub struct Surroundings {
    pub balancers: Vec<Heard>,
    /// The names of those that are listed, but not in contact.
    pub silent: Vec<String>,
    pub certificates: Arc<Certificates>,
    pub settings: Settings,
    pub now_ms: i64,
}

/// The host to look up for a domain, if that tells anything.
pub fn looked_up(entry: &Entry) -> Option<&str> {
    let is_plain = Name::parse(entry.host()).is_ok_and(|it| !it.is_wildcard());
    (is_plain && !entry.proxied).then(|| entry.host())
}

/// The name under which balancers count and log its requests.
pub fn logged_as(entry: &Entry) -> &str {
    let host = entry.name.split('/').next().filter(|_| entry.source == Source::Label);
    host.unwrap_or(&entry.name)
}

/// The balancers that are meant to serve a domain, each with why it does not.
type Responsible<'a> = Vec<(&'a Heard, Result<(), String>)>;

impl Surroundings {
    /// Those of all balancers together.
    pub fn figures(&self, entry: &Entry) -> Option<Figures> {
        let all = self.balancers.iter().filter_map(|it| it.balancer.domains.get(logged_as(entry)));
        all.copied().reduce(Figures::plus)
    }

    /// `addresses` are those of its host, once they are known.
    pub fn row(
        &self,
        entry: &Entry,
        app: Option<(&App, &routes::App)>,
        addresses: Option<Vec<IpAddr>>,
        traffic: Option<RecentTraffic>,
    ) -> DomainRow {
        let index = app.zip(entry.port).and_then(|((_, routes), port)| match port {
            WebPort::Declared(index, _) => (index < routes.ports.len()).then_some(index),
            WebPort::Undeclared(number) => {
                routes.ports.iter().position(|it| it.undeclared == Some(number))
            }
        });
        let port = app.zip(index);
        let (responsible, balancers) =
            self.balancers(entry, port.map(|((_, it), index)| (it, index)));
        let own = responsible.iter().flat_map(|(it, _)| records_of(it));
        let public = self
            .settings
            .public_addresses
            .iter()
            .map(|&address| Record { address, balancer: None });
        let (own, public) = (Vec::from_iter(own), Vec::from_iter(public));
        let checks = Checks {
            name: name(entry, addresses, &[&own[..], &public].concat()),
            certificate: self.certificate(entry, &responsible),
            balancers,
            app: match (app, port) {
                (None, _) => AppCheck::Missing,
                (_, None) => AppCheck::NoPort,
                (Some((app, _)), _) if app.is_asleep => AppCheck::Asleep,
                (_, Some(((app, routes), index))) => {
                    instances(routes.ports[index].targets.len(), app.wanted(), traffic.as_ref())
                }
            },
        };
        let target = port.map(|((app, _), port_index)| {
            let mut ports = app.definition.spec.web_ports().into_iter();
            let port = entry
                .port
                .and_then(WebPort::number)
                .or_else(|| ports.find(|it| it.0 == port_index)?.1);
            Target { app: entry.app.to_string(), port_index, port, is_any: false }
        });
        DomainRow {
            name: entry.name.clone(),
            app: entry.app.to_string(),
            source: entry.source,
            target,
            https: entry.https,
            redirect: entry.redirect,
            proxied: entry.proxied,
            settings: entry.settings.clone(),
            alias_of: entry.alias_of.as_ref().map(Name::to_string),
            url: url(
                entry,
                &checks,
                responsible.iter().find(|it| it.1.is_ok()).map(|it| &*it.0.balancer),
            ),
            broken: checks.broken(),
            checks,
            records: if public.is_empty() { own } else { public },
            traffic,
            answers: self.figures(entry).map(Into::into),
        }
    }

    /// Without its `port`, any balancer could be the one for a domain, and the fault lies with the app.
    fn balancers(
        &self,
        entry: &Entry,
        port: Option<(&routes::App, usize)>,
    ) -> (Responsible<'_>, BalancerCheck) {
        let (mut responsible, mut other) = (Vec::new(), None);
        for heard in &self.balancers {
            let is_label = entry.source == Source::Label;
            match port
                .map_or(Ok(()), |(app, index)| lb::serving(app, index, is_label, &heard.balancer))
            {
                Err(Unserved::OtherGroup(group)) => other = Some(group),
                Err(Unserved::Because(reason)) => responsible.push((heard, Err(reason))),
                Ok(()) => responsible.push((heard, trouble(entry, heard).map_or(Ok(()), Err))),
            }
        }
        let serving = responsible.iter().filter(|it| it.1.is_ok()).count();
        let failing =
            responsible.iter().find_map(|(it, outcome)| Some((it, outcome.clone().err()?)));
        let check = match (failing, responsible.first()) {
            (Some((it, reason)), _) => {
                BalancerCheck::Failing { balancer: it.name.clone(), reason, serving }
            }
            (None, Some((Heard { balancer, .. }, _))) => BalancerCheck::Serving {
                count: serving,
                http_port: balancer.http_port,
                https_port: (entry.https != Https::None && has_https(balancer))
                    .then_some(balancer.https_port),
            },
            (None, None) => match (self.silent.first(), other) {
                (Some(name), _) => BalancerCheck::Silent { balancer: name.clone() },
                (None, Some(group)) => BalancerCheck::OtherGroup { group },
                (None, None) => BalancerCheck::Missing,
            },
        };
        (responsible, check)
    }

    fn certificate(&self, entry: &Entry, responsible: &Responsible<'_>) -> CertificateCheck {
        let (host, stored) = (entry.host(), self.best_certificate(entry.host()));
        let abilities =
            || responsible.iter().filter_map(|(it, _)| Some((it, it.balancer.abilities.as_ref()?)));
        let is_ordered = entry.https == Https::Auto && Name::parse(host).is_ok();
        let has_authority =
            self.settings.authority.is_some() || abilities().any(|it| it.1.own_authority.is_some());
        let order = self.certificates.orders.get(host);
        let gets_one = stored.is_some() || (is_ordered && (has_authority || order.is_some()));
        // Only its redirect says that a label wants HTTPS.
        if entry.https == Https::None
            || (entry.source == Source::Label && !entry.redirect && !gets_one)
        {
            return CertificateCheck::Off;
        }
        if let Some((heard, _)) = abilities().find(|it| !it.1.reads_certificates && !it.1.has_https)
        {
            return CertificateCheck::NoSecret { balancer: heard.name.clone() };
        }
        match (stored, order.and_then(|it| Some((it.error.clone()?, it.blocked_until_ms)))) {
            (Some(it), _) => CertificateCheck::Present {
                name: it.name.clone(),
                source: names::source(&it.name).unwrap_or(Origin::Upload),
                days_left: (it.until_ms - self.now_ms).div_euclid(DAY_MS),
                is_due: self.now_ms >= it.due_ms(),
                error: it.error.clone(),
            },
            _ if !is_ordered => CertificateCheck::NotUploaded,
            (_, Some((error, next_ms))) => CertificateCheck::Failed { error, next_ms },
            _ if !gets_one => CertificateCheck::NoAuthority,
            _ if responsible.iter().any(|it| it.1.is_ok()) => CertificateCheck::Ordering,
            _ => CertificateCheck::Waiting,
        }
    }

    /// The one that balancers choose.
    fn best_certificate(&self, host: &str) -> Option<&Validity> {
        let all =
            self.certificates.all.iter().filter(|it| it.hosts.iter().any(|it| covers(it, host)));
        all.min_by_key(|it| {
            let is_valid = (it.from_ms..it.until_ms).contains(&self.now_ms);
            let is_issued = names::source(&it.name) == Some(Origin::Acme);
            (!is_valid, is_issued, !it.hosts.iter().any(|it| it == host), Reverse(it.from_ms))
        })
    }
}

/// Without a health check, an instance counts as ready even if nothing listens on the port. Only its traffic shows that.
fn instances(ready: usize, wanted: u32, traffic: Option<&RecentTraffic>) -> AppCheck {
    if ready > 0 && traffic.and_then(|it| it.error_percent).is_some_and(|it| it >= 100.0) {
        return AppCheck::Failing;
    }
    AppCheck::Instances { ready, wanted: wanted as usize }
}

fn has_https(balancer: &Balancer) -> bool {
    balancer.abilities.as_ref().is_some_and(|it| it.has_https)
}

/// What keeps a balancer from serving a domain that it has taken.
fn trouble(entry: &Entry, Heard { balancer, problem, .. }: &Heard) -> Option<String> {
    let is_taken = entry.https != Https::None
        && balancer.abilities.as_ref().is_some_and(|it| it.is_https_taken);
    problem
        .clone()
        .or_else(|| is_taken.then(|| format!("another program has port {}", balancer.https_port)))
}

fn records_of(Heard { name, balancer, .. }: &Heard) -> impl Iterator<Item = Record> {
    let mut all = Vec::from_iter(
        balancer
            .ips
            .iter()
            .filter_map(|it| if it.is_unspecified() { balancer.own_ip } else { Some(*it) }),
    );
    all.dedup();
    all.into_iter().map(|address| Record { address, balancer: Some(name.clone()) })
}

fn name(entry: &Entry, addresses: Option<Vec<IpAddr>>, records: &[Record]) -> NameCheck {
    let addresses = match addresses {
        _ if looked_up(entry).is_none() => return NameCheck::Skipped,
        None => return NameCheck::Asking,
        Some(none) if none.is_empty() => return NameCheck::Unknown,
        Some(addresses) if records.is_empty() => return NameCheck::Found { addresses },
        Some(addresses) => addresses,
    };
    let (right, wrong): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|it| records.iter().any(|record| record.address == *it));
    if wrong.is_empty() {
        NameCheck::Right { addresses: right }
    } else {
        NameCheck::Elsewhere { addresses: wrong, is_partly: !right.is_empty() }
    }
}

/// With the ports of a `balancer` that serves it, or else the usual ones.
fn url(entry: &Entry, checks: &Checks, balancer: Option<&Balancer>) -> Option<String> {
    let has_certificate =
        matches!(checks.certificate, CertificateCheck::Present { days_left: 0.., .. });
    let is_secure = (has_certificate && balancer.is_none_or(has_https))
        || (entry.source == Source::Label && entry.redirect);
    let (scheme, usual) = if is_secure { ("https", 443) } else { ("http", 80) };
    let port = balancer.map_or(usual, |it| if is_secure { it.https_port } else { it.http_port });
    let (host, path) = entry.name.split_once('/').unwrap_or((&entry.name, ""));
    let port = if port == usual || host.contains(':') { String::new() } else { format!(":{port}") };
    // A label can have anything in place of a host.
    let is_plain = host.chars().all(|it| it.is_ascii_alphanumeric() || "-._:".contains(it));
    is_plain.then(|| format!("{scheme}://{host}{port}/{path}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_whose_requests_all_fail_is_broken_although_its_instances_run() {
        let check = |ready, error_percent| {
            instances(ready, 1, Some(&RecentTraffic { error_percent, ..RecentTraffic::default() }))
        };
        assert_eq!(check(1, Some(100.0)), AppCheck::Failing);
        for (ready, percent) in [(1, Some(50.0)), (1, None), (0, Some(100.0))] {
            assert_eq!(check(ready, percent), AppCheck::Instances { ready, wanted: 1 });
        }
    }
}
