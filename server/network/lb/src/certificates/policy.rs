//! Decides which certificates are served, shared and ordered. It has no I/O and no clock.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use http::uri::Authority;
use model::Timestamp;
use net::certificate::{names, renewal_ms};
use wire::certificates::{Certificate, Order, Source, State};

use super::advice::Advice;

/// Back-off after the first failure. It triples with each further failure, so that retries stay within Let's Encrypt's
/// limit of five failures an hour.
const FIRST_BACKOFF: Duration = Duration::from_secs(30);
/// Let's Encrypt pauses a host that keeps failing more often than once a day.
const MAX_BACKOFF: Duration = Duration::from_secs(24 * 3_600);
/// How long before an operator's certificate expires another is ordered. Tools such as certbot renew earlier.
const MAX_LEAD_MS: i64 = 7 * 86_400_000;

/// The name that a certificate for this virtual host must cover.
pub(super) fn host_of(vhost: &str) -> String {
    let authority = vhost.parse::<Authority>();
    authority.as_ref().map_or(vhost, Authority::host).trim_end_matches('.').to_ascii_lowercase()
}

/// Whether a challenge can prove control of this host name.
pub(super) fn is_orderable(host: &str) -> bool {
    host.parse::<IpAddr>().is_err()
        && host
            .trim_prefix("*.")
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '-'))
}

fn wildcard_for(host: &str) -> Option<String> {
    host.split_once('.').map(|(_, parent)| format!("*.{parent}"))
}

fn is_valid(certificate: &Certificate, now: Timestamp) -> bool {
    (certificate.not_before_ms..certificate.not_after_ms).contains(&now.as_millis())
}

fn is_issued(name: &str) -> bool {
    names::source(name) == Some(Source::Acme)
}

/// Whether the certificate in a local file should replace the stored certificate for the same hosts. True if the file
/// has been edited since startup, or if the file's certificate is newer. If a file always replaced the stored
/// certificate, two balancers with different files would keep overwriting each other's certificate.
pub(super) fn replaces(own: &Certificate, is_edited: bool, stored: Option<&Certificate>) -> bool {
    stored.is_none_or(|stored| {
        own != stored && (is_edited || own.not_before_ms > stored.not_before_ms)
    })
}

/// Selects the best certificate for each host. The preferences, in order: valid over invalid, operator-supplied over
/// ACME, exact name over wildcard, and newer over older. Each comes with the filters that leave HAProxy no choice,
/// because HAProxy ignores dates, and prefers an ECDSA wildcard even to an exact name with RSA.
pub(super) fn served<'a>(
    own: &[&'a Certificate],
    state: &'a State,
    now: Timestamp,
) -> Vec<(&'a Certificate, Vec<String>)> {
    let stored =
        state.certificates.iter().map(|(name, certificate)| (is_issued(name), certificate));
    let mut ranked: Vec<_> = stored
        .chain(own.iter().map(|certificate| (false, *certificate)))
        .map(|(is_issued, certificate)| ((!is_valid(certificate, now), is_issued), certificate))
        .collect();
    ranked.sort_by_key(|(rank, certificate)| (*rank, Reverse(certificate.not_before_ms)));
    let (mut winners, mut served) = (BTreeMap::new(), Vec::new());
    for (rank, certificate) in ranked {
        let mut won = certificate.hosts.clone();
        won.retain(|host| {
            let wildcard = wildcard_for(host).and_then(|name| winners.get(&name));
            !winners.contains_key(host) && wildcard.is_none_or(|(other, _)| *other >= rank)
        });
        if !won.is_empty() {
            winners.extend(won.iter().map(|host| (host.clone(), (rank, served.len()))));
            served.push((certificate, won));
        }
    }
    for (host, (_, at)) in &winners {
        if let Some((_, wider)) =
            wildcard_for(host).and_then(|name| winners.get(&name)).filter(|(_, wider)| wider != at)
        {
            served[*wider].1.push(format!("!{host}"));
        }
    }
    for (_, filters) in &mut served {
        // A common name can be any text.
        filters
            .retain(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || "!*.-_".contains(c)));
    }
    // Compat: as in marathon-lb, the first of `--ssl_certs` is the default.
    served.sort_by_key(|(certificate, _)| {
        own.first().is_none_or(|first| first.hosts != certificate.hosts)
    });
    served
}

/// The host whose certificate should be ordered now. Hosts whose orders keep failing come last.
pub(super) fn due<'a>(
    hosts: &'a BTreeSet<String>,
    state: &State,
    advice: &Advice,
    now: Timestamp,
) -> Option<&'a String> {
    let mut covered = BTreeSet::new();
    for (name, certificate) in &state.certificates {
        let is_current = if is_issued(name) {
            now.as_millis() < renewal_ms(certificate) && !advice.urges(name, certificate, now)
        } else {
            let lead = MAX_LEAD_MS.min((certificate.not_after_ms - certificate.not_before_ms) / 10);
            is_valid(certificate, now) && now.as_millis() < certificate.not_after_ms - lead
        };
        if is_current {
            covered.extend(&certificate.hosts);
        }
    }
    let order = |host: &str| state.orders.get(&names::of_order(host));
    hosts
        .iter()
        .filter(|host| !covered.contains(host))
        .filter(|host| wildcard_for(host).is_none_or(|name| !covered.contains(&name)))
        .filter(|host| order(host).is_none_or(|order| order.blocked_until_ms <= now.as_millis()))
        .min_by_key(|host| order(host).map_or(0, |order| order.failures))
}

/// Clears the certificate order's challenges and blocks the order for the duration `time`. No load balancer may start
/// work on a blocked order.
pub(super) fn blocked(order: Order, now: Timestamp, time: Duration) -> Order {
    let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
    let blocked_until_ms = now.as_millis().saturating_add(millis);
    Order { blocked_until_ms, challenges: BTreeMap::new(), ..order }
}

/// Returns the order updated with one more failed attempt.
pub(super) fn failed(order: Order, error: &str, now: Timestamp) -> Order {
    let backoff =
        FIRST_BACKOFF.saturating_mul(3_u32.saturating_pow(order.failures)).min(MAX_BACKOFF);
    let backoff =
        retry_after(error, now).map_or(backoff, |wait| wait.clamp(FIRST_BACKOFF, 7 * MAX_BACKOFF));
    let (failures, error) = (order.failures.saturating_add(1), Some(format!("{error:.1000}")));
    blocked(Order { failures, error, ..order }, now, backoff)
}

/// How long a rate limit lasts. Let's Encrypt repeats `Retry-After` in its message, and the ACME library passes on only
/// the message.
fn retry_after(error: &str, now: Timestamp) -> Option<Duration> {
    let (time, _) = error.split_once("retry after ")?.1.split_once(" UTC")?;
    let until = Timestamp::parse(&format!("{time}Z")).ok()?;
    Some(Duration::from_millis(u64::try_from(until.as_millis() - now.as_millis()).ok()?))
}

#[cfg(test)]
mod tests {
    use wire::certificates::Confidential;

    use super::*;

    const DAY: i64 = 86_400_000;

    fn at(millis: i64) -> Timestamp {
        Timestamp::from_millis(millis)
    }

    fn certificate(host: &str, not_before_ms: i64, not_after_ms: i64) -> Certificate {
        let (hosts, pem) = (vec![host.to_owned()], Confidential(String::new()));
        Certificate { hosts, not_before_ms, not_after_ms, pem }
    }

    fn state(all: &[(&str, &Certificate)]) -> State {
        let named = all.iter().map(|&(name, certificate)| (name.to_owned(), certificate.clone()));
        State { certificates: named.collect(), ..State::default() }
    }

    fn is_due(host: &str, state: &State, millis: i64) -> bool {
        due(&BTreeSet::from([host.to_owned()]), state, &Advice::default(), at(millis)).is_some()
    }

    #[test]
    fn a_certificate_is_renewed_at_two_thirds_of_its_lifetime_or_half_of_a_short_one() {
        for (days, due) in [(90, 60), (6, 3)] {
            let state = state(&[("acme:a.test", &certificate("a.test", 0, days * DAY))]);
            assert_eq!(
                [due * DAY - 1, due * DAY].map(|now| is_due("a.test", &state, now)),
                [false, true]
            );
        }
    }

    #[test]
    fn a_certificate_is_renewed_early_if_the_authority_advises_it() {
        let (hosts, mut advice) = (BTreeSet::from(["a.test".to_owned()]), Advice::default());
        let [revoked, successor] = [0, 5 * DAY]
            .map(|start| state(&[("acme:a.test", &certificate("a.test", start, 90 * DAY))]));
        let (name, certificate) = advice.next(&revoked, at(4 * DAY)).unwrap();
        advice.record(name, certificate, Some(5 * DAY), at(4 * DAY));
        assert_eq!(
            [4 * DAY + 1, 5 * DAY].map(|now| advice.next(&revoked, at(now)).is_some()),
            [false, true]
        );
        let is_due = |state, now| due(&hosts, state, &advice, at(now)).is_some();
        assert_eq!(
            [is_due(&revoked, 4 * DAY), is_due(&revoked, 5 * DAY), is_due(&successor, 6 * DAY)],
            [false, true, false]
        );
    }

    #[test]
    fn a_rate_limit_is_waited_for() {
        let error = "too many certificates (50) already issued, retry after 1970-01-01 03:22:00 UTC: see the limits";
        assert_eq!(failed(Order::default(), error, at(0)).blocked_until_ms, 202 * 60_000);
    }

    #[test]
    fn nothing_is_ordered_while_the_operators_certificate_covers_the_host() {
        let state = state(&[("all", &certificate("*.test", 0, 90))]);
        assert!(!is_due("a.test", &state, 80) && is_due("a.test", &state, 81));
        assert!(is_due("b.a.test", &state, 1) && is_due("test", &state, 1));
    }

    #[test]
    fn an_order_is_taken_over_when_its_lease_ends() {
        let mut state = state(&[]);
        let order = blocked(Order::default(), at(0), Duration::from_secs(1));
        state.orders.insert(names::of_order("a.test"), order);
        assert!(!is_due("a.test", &state, 999) && is_due("a.test", &state, 1_000));
    }

    #[test]
    fn the_backoff_triples_after_each_failure_up_to_a_day() {
        let wait = |failures| {
            failed(Order { failures, ..Order::default() }, "no", at(0)).blocked_until_ms / 1_000
        };
        assert_eq!([0, 1, 2, 6, u32::MAX].map(wait), [30, 90, 270, 21_870, 86_400]);
    }

    #[test]
    fn each_host_gets_its_best_certificate() {
        let (exact, all) = (certificate("a.test", 0, 50), certificate("*.test", 1, 70));
        let issued = certificate("a.test", 2, 90);
        let state = state(&[("exact", &exact), ("all", &all), ("acme:a.test", &issued)]);
        assert_eq!(
            served(&[], &state, at(10)),
            [
                (&all, vec!["*.test".to_owned(), "!a.test".to_owned()]),
                (&exact, exact.hosts.clone())
            ]
        );
        assert_eq!(filters(&[&exact], &state, 10), ["a.test", "*.test !a.test"]);
        assert_eq!(served(&[], &state, at(60)), [(&all, all.hosts.clone())]);
        assert_eq!(served(&[], &state, at(80))[0].0, &issued);
    }

    #[test]
    fn balancers_with_different_files_agree_on_the_newer_one() {
        let (old, new) = (certificate("a.test", 0, 90), certificate("a.test", 5, 90));
        assert!(replaces(&new, false, Some(&old)) && !replaces(&old, false, Some(&new)));
        assert!(replaces(&old, true, Some(&new)) && !replaces(&old, true, Some(&old)));
        assert_eq!(
            served(&[&old], &state(&[("file:a", &new)]), at(10)),
            [(&new, new.hosts.clone())]
        );
    }

    #[test]
    fn only_plain_names_are_ordered() {
        assert_eq!(host_of("Shop.Test.:8443"), "shop.test");
        assert!(is_orderable("shop-1.test") && is_orderable("*.test"));
        assert!(!["a.*.test", "192.0.2.1", "[::1]"].into_iter().any(is_orderable));
    }

    fn filters(own: &[&Certificate], state: &State, millis: i64) -> Vec<String> {
        served(own, state, at(millis)).into_iter().map(|(_, filters)| filters.join(" ")).collect()
    }

    #[test]
    fn an_expired_certificate_is_served_only_for_hosts_that_have_no_other() {
        let hosts = vec!["st.test".to_owned(), "www.st.test".to_owned()];
        let (file, issued) =
            (Certificate { hosts, ..certificate("", 0, 5) }, certificate("st.test", 4, 90));
        assert_eq!(
            filters(&[&file], &state(&[("acme:st.test", &issued)]), 10),
            ["www.st.test", "st.test"]
        );
        let (all, exact) = (certificate("*.shop.test", 0, 5), certificate("www.shop.test", 0, 90));
        assert_eq!(
            filters(&[], &state(&[("all", &all), ("www", &exact)]), 10),
            ["www.shop.test", "*.shop.test !www.shop.test"]
        );
    }
}
