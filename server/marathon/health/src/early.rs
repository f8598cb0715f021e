//! Probes a new task between its regular probes, so that it gets traffic as soon as it listens.
//!
//! **Invariant:** of an early probe only a success counts, so no task is killed sooner than by its interval.

use std::time::Duration;

use model::Instant;

/// For how long after its start a task is probed early, and how often.
const PAUSES: [(Duration, Duration); 3] = [
    (Duration::from_secs(2), Duration::from_millis(100)),
    (Duration::from_secs(60), Duration::from_millis(250)),
    (Duration::from_secs(600), Duration::from_secs(2)),
];
/// Between any two early probes, so that thousands of launches do not crowd out the regular ones.
const SPACING: Duration = Duration::from_millis(2);

/// A check that has not passed yet.
#[derive(Debug, Clone, Copy)]
pub struct Awaited {
    /// When its task was found running.
    pub since: Instant,
    /// When its next regular probe is due. Any probe before that is early.
    pub regular: Instant,
}

/// Spreads the early probes of all tasks.
#[derive(Debug, Clone, Copy, Default)]
pub struct Pacer {
    free_from: Instant,
}

impl Pacer {
    /// When to probe next.
    pub fn next(&mut self, Awaited { since, regular }: Awaited, now: Instant) -> Instant {
        let age = now.duration_since(since);
        let Some((_, pause)) = PAUSES.into_iter().find(|(until, _)| age < *until) else {
            return regular;
        };
        let at = (now + pause).max(self.free_from);
        if at + pause > regular {
            return regular;
        }
        self.free_from = self.free_from.max(now) + SPACING;
        at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn early_probes_grow_rarer_give_way_to_regular_ones_and_are_spread_in_a_crowd() {
        let at = Instant::from_millis;
        let next = |now, regular| {
            Pacer::default().next(Awaited { since: at(0), regular: at(regular) }, at(now))
        };
        assert_eq!(
            [next(0, 5_000), next(3_000, 5_000), next(4_600, 5_000)],
            [at(100), at(3_250), at(5_000)]
        );
        assert_eq!([next(70_000, 125_000), next(610_000, 665_000)], [at(72_000), at(665_000)]);

        let (mut pacer, awaited) = (Pacer::default(), Awaited { since: at(0), regular: at(5_000) });
        let all = Vec::from_iter((0..10_000).map(|_| pacer.next(awaited, at(0))));
        assert_eq!(all.iter().filter(|it| **it < at(1_000)).count(), 500);
        assert!(all.iter().all(|it| *it <= at(5_000)));
    }
}
