//! Timers that a core keeps itself. Unlike those of the pipeline, they can be moved and cancelled.

use std::collections::{BTreeMap, BTreeSet};

use model::Instant;

/// The armed timers, ordered by time; each is armed at most once.
#[derive(Debug, Clone)]
pub struct Deadlines<T, At = Instant> {
    by_deadline: BTreeSet<(At, T)>,
    deadlines: BTreeMap<T, At>,
}

impl<T, At> Default for Deadlines<T, At> {
    fn default() -> Self {
        Self { by_deadline: BTreeSet::new(), deadlines: BTreeMap::new() }
    }
}

impl<T: Ord + Clone, At: Ord + Copy> Deadlines<T, At> {
    /// Arms `timer`, replacing its deadline if it is already armed.
    pub fn arm(&mut self, at: At, timer: T) {
        if let Some(before) = self.deadlines.insert(timer.clone(), at) {
            self.by_deadline.remove(&(before, timer.clone()));
        }
        self.by_deadline.insert((at, timer));
    }

    /// Arms `timer`, unless it is armed for an earlier time.
    pub fn arm_by(&mut self, at: At, timer: T) {
        self.arm(self.deadlines.get(&timer).map_or(at, |before| at.min(*before)), timer);
    }

    /// Whether `timer` is armed.
    pub fn contains(&self, timer: &T) -> bool {
        self.deadlines.contains_key(timer)
    }

    /// Removes and returns the first timer that is due.
    pub fn take_due(&mut self, now: At) -> Option<T> {
        if self.by_deadline.first()?.0 > now {
            return None;
        }
        let (_, timer) = self.by_deadline.pop_first()?;
        self.deadlines.remove(&timer);
        Some(timer)
    }

    /// The time of the next timer.
    pub fn next(&self) -> Option<At> {
        self.by_deadline.first().map(|(at, _)| *at)
    }

    /// Cancels `timer` if it is armed.
    pub fn disarm(&mut self, timer: &T) {
        if let Some(at) = self.deadlines.remove(timer) {
            self.by_deadline.remove(&(at, timer.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rearmed_timer_fires_once_at_its_new_deadline() {
        let mut timers = Deadlines::default();
        timers.arm(Instant::from_secs(5), "kills");
        timers.arm(Instant::from_secs(3), "survey");
        timers.arm(Instant::from_secs(9), "kills");
        timers.disarm(&"confirm");
        assert_eq!(timers.next(), Some(Instant::from_secs(3)));
        assert_eq!(timers.take_due(Instant::from_secs(8)), Some("survey"));
        assert_eq!(timers.take_due(Instant::from_secs(8)), None);
        assert_eq!(timers.take_due(Instant::from_secs(9)), Some("kills"));
        assert_eq!(timers.next(), None);
        timers.arm(Instant::from_secs(10), "kills");
        timers.disarm(&"kills");
        assert_eq!(timers.next(), None);
    }
}
