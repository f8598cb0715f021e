//! The armed timers of one core. They fire in the order of their times, and never early.

use std::collections::BTreeMap;

use model::Instant;

pub(crate) struct Timers<T>(BTreeMap<Instant, Vec<T>>);

impl<T: PartialEq> Timers<T> {
    pub(crate) const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// Repeating the last timer of a time changes nothing, so a core may ask for its next wake-up again and again.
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
