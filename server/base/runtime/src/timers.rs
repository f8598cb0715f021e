//! The armed timers of one core. They fire in deadline order, and never early.

use std::collections::BTreeMap;

use model::Instant;

pub(crate) struct Timers<T>(BTreeMap<Instant, Vec<T>>);

impl<T: PartialEq> Timers<T> {
    pub(crate) const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Arms a timer, unless it equals the last timer armed for `at`. A core can therefore request the same wake-up
    /// repeatedly without creating duplicate timers.
    pub(crate) fn arm(&mut self, at: Instant, timer: T) {
        let timers = self.0.entry(at).or_insert_with(|| Vec::with_capacity(1));
        if timers.last() != Some(&timer) {
            timers.push(timer);
        }
    }

    pub(crate) fn next(&self) -> Option<Instant> {
        self.0.keys().next().copied()
    }

    pub(crate) fn take_due(&mut self, now: Instant) -> impl Iterator<Item = T> {
        self.0.extract_if(..=now, |_, _| true).flat_map(|(_, timers)| timers)
    }
}
