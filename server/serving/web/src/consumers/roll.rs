//! Decides what is stored about the consumers, from what a leader has heard. Does no I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use model::{Instant, Timestamp};
use wire::consumers::{Consumer, Kind, SILENT};

/// How long a balancer or name server may say nothing.
pub(super) const SILENCE: Duration = Duration::from_secs(15);

pub(super) type Key = (Kind, String);

/// The last word from or about a consumer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Word {
    Alive { problem: Option<String>, at: Instant },
    Gone,
}

/// What one leadership knows.
#[derive(Debug)]
pub(super) struct Roll<'a> {
    /// The kinds that report to this leader.
    pub(super) kinds: &'a [Kind],
    pub(super) leads_since: Instant,
    pub(super) stored: &'a BTreeMap<Key, Consumer>,
    pub(super) heard: &'a BTreeMap<Key, Word>,
}

impl Roll<'_> {
    /// The entries to store, and with `None` those to delete.
    pub(super) fn changes(&self, now: Instant, wall: Timestamp) -> Vec<(Key, Option<Consumer>)> {
        let unheard = self.stored.keys().filter(|key| !self.heard.contains_key(*key));
        let change = |key: &Key| {
            let (stored, (kind, name)) = (self.stored.get(key), key.clone());
            let (problem, at) = match self.heard.get(key) {
                Some(Word::Gone) => return stored.map(|_| None),
                _ if !self.kinds.contains(&kind) => return None,
                // A webhook is spoken for by this process, which does so only when something changes.
                Some(Word::Alive { problem, at })
                    if kind == Kind::Webhook || now < *at + SILENCE =>
                {
                    (problem.clone(), now)
                }
                Some(Word::Alive { at, .. }) => (Some(SILENT.to_owned()), *at),
                None if now < self.leads_since + SILENCE => return None,
                None if kind == Kind::Webhook => return Some(None),
                None => (Some(SILENT.to_owned()), self.leads_since),
            };
            let ago = i64::try_from(now.duration_since(at).as_millis()).unwrap_or(0);
            let since = Timestamp::from_millis(wall.as_millis() - ago).to_rfc3339_millis();
            stored.is_none_or(|stored| stored.problem != problem).then_some(Some(Consumer {
                kind,
                name,
                problem,
                since,
            }))
        };
        self.heard
            .keys()
            .chain(unheard)
            .filter_map(|key| Some((key.clone(), change(key)?)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies the changes at `second` of a leadership, and describes what is stored then.
    fn after(
        stored: &mut BTreeMap<Key, Consumer>,
        heard: &[(Kind, Option<&str>)],
        second: u64,
    ) -> Vec<String> {
        let start = host::clock::Clock.now();
        let word = |problem: Option<&str>| match problem {
            Some("gone") => Word::Gone,
            problem => Word::Alive { problem: problem.map(str::to_owned), at: start },
        };
        let heard =
            heard.iter().map(|(kind, problem)| ((*kind, "a".to_owned()), word(*problem))).collect();
        let roll = Roll {
            kinds: &[Kind::Balancer, Kind::Webhook],
            leads_since: start,
            stored,
            heard: &heard,
        };
        for (key, consumer) in roll.changes(
            start + Duration::from_secs(second),
            Timestamp::from_millis(1_000 * second.cast_signed()),
        ) {
            match consumer {
                Some(consumer) => stored.insert(key, consumer),
                None => stored.remove(&key),
            };
        }
        stored
            .values()
            .map(|it| {
                format!(
                    "{} {:.15} {}",
                    it.kind,
                    it.problem.as_deref().unwrap_or("ok"),
                    &it.since[17..19]
                )
            })
            .collect()
    }

    #[test]
    fn a_problem_or_a_silence_is_stored_once_with_its_time() {
        let stored = &mut BTreeMap::new();
        assert_eq!(
            after(stored, &[(Kind::Balancer, None), (Kind::NameServer, None)], 1),
            ["balancer ok 01"]
        );
        assert_eq!(after(stored, &[(Kind::Balancer, None)], 14), ["balancer ok 01"]);
        assert_eq!(
            after(stored, &[(Kind::Balancer, Some("disk full"))], 5),
            ["balancer disk full 05"]
        );
        assert_eq!(after(stored, &[(Kind::Balancer, None)], 15), ["balancer the masters no  00"]);
        assert_eq!(after(stored, &[(Kind::Balancer, Some("gone"))], 16), [""; 0]);
    }

    #[test]
    fn a_new_leader_waits_and_then_keeps_the_silent_but_drops_former_webhooks() {
        let stored = &mut BTreeMap::new();
        let all = after(stored, &[(Kind::Balancer, None), (Kind::Webhook, None)], 1);
        assert_eq!(after(stored, &[], 14), all);
        assert_eq!(after(stored, &[], 15), ["balancer the masters no  00"]);
    }
}
