//! What a name server knows about its resolvers. It has no I/O and no clock.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use model::Instant;

/// How long a resolver that has failed is asked last.
const PENALTY: Duration = Duration::from_secs(30);
/// Fewer failures in a row may be those of a few slow names.
const MAX_FAILURES: u32 = 3;

#[derive(Debug, Default)]
pub(super) struct Health {
    failed: BTreeMap<SocketAddr, Failures>,
}

#[derive(Debug)]
struct Failures {
    count: u32,
    reason: String,
    last_until: Instant,
}

impl Health {
    /// Puts the resolvers that have failed last. When a penalty ends, one query finds out whether it must go on.
    pub(super) fn order(&mut self, resolvers: &mut [SocketAddr], now: Instant) {
        resolvers.sort_by_cached_key(|resolver| {
            self.failed.get_mut(resolver).is_some_and(|failures| {
                let is_last = now < failures.last_until;
                if !is_last {
                    failures.last_until = now + PENALTY;
                }
                is_last
            })
        });
    }

    /// Notes that a resolver has failed, or with `None` that it has answered. Returns whether this is news.
    pub(super) fn note(
        &mut self,
        resolver: SocketAddr,
        reason: Option<String>,
        now: Instant,
    ) -> bool {
        let before = self.failed.remove(&resolver);
        let Some(reason) = reason else { return before.is_some() };
        let (count, is_new) = before.map_or((0, true), |it| (it.count, it.reason != reason));
        self.failed.insert(
            resolver,
            Failures { count: count.saturating_add(1), reason, last_until: now + PENALTY },
        );
        is_new
    }

    /// The resolvers that keep failing, each with its reason.
    pub(super) fn resolver_problems(&self) -> Vec<String> {
        let failing = self.failed.iter().filter(|(_, it)| it.count >= MAX_FAILURES);
        failing
            .map(|(resolver, it)| format!("the resolver {resolver} fails: {}", it.reason))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resolver_that_has_failed_is_asked_last_except_by_one_query_now_and_then() {
        let [dead, living]: [SocketAddr; 2] =
            ["192.0.2.1:53", "192.0.2.2:53"].map(|it| it.parse().unwrap());
        let (mut health, now) = (Health::default(), host::clock::Clock.now());
        let news = [(); 3].map(|()| health.note(dead, Some("no answer".to_owned()), now));
        assert_eq!((news, health.resolver_problems().len()), ([true, false, false], 1));
        let first = [now, now + PENALTY, now + PENALTY].map(|now| {
            let mut resolvers = [dead, living];
            health.order(&mut resolvers, now);
            resolvers[0]
        });
        assert_eq!(first, [living, dead, living]);
        assert!(health.note(dead, None, now) && health.resolver_problems().is_empty());
    }
}
