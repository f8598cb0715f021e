//! Which snapshots stay. Periods without a snapshot do not count, so a schedule that has stopped thins nothing.

use std::collections::BTreeSet;

use model::copying::Place;
use serde::{Deserialize, Serialize};

use super::SnapshotRequest;

const NEWEST: usize = 5;
const MANUAL: usize = 10;
const HOUR_MS: i64 = 3_600_000;
/// The length of a period, and for how many of them the newest snapshot stays.
const PERIODS: [(i64, usize); 3] = [(HOUR_MS, 24), (24 * HOUR_MS, 7), (7 * 24 * HOUR_MS, 4)];

/// Bounds the record while a repository refuses deletions. The snapshots that drop out stay in that repository.
const MAX_UNWANTED: usize = 500;

/// The copies of snapshots that have been thinned out, and are still in their repositories. Nothing else is deleted there.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Unwanted(Vec<(Place, Vec<String>)>);

impl Unwanted {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn add(&mut self, copies: Vec<(Place, Vec<String>)>) {
        self.0.extend(copies);
        self.0.drain(..self.0.len().saturating_sub(MAX_UNWANTED));
    }

    /// Removes the copies in these places, and returns their parts.
    pub(crate) fn take(&mut self, places: &[Place]) -> Vec<String> {
        let there = self.0.extract_if(.., |(place, _)| places.contains(place));
        there.flat_map(|(_, parts)| parts).collect()
    }
}

/// The ids of those that stay.
pub(crate) fn survivors<'a>(
    newest_first: impl Iterator<Item = &'a SnapshotRequest> + Clone,
) -> BTreeSet<i64> {
    let ids = newest_first.clone().map(|it| it.id);
    let manual = newest_first.filter(|it| it.is_manual).map(|it| it.id).take(MANUAL);
    let mut kept: BTreeSet<_> = ids.clone().take(NEWEST).chain(manual).collect();
    for (length, count) in PERIODS {
        let mut seen = BTreeSet::new();
        kept.extend(ids.clone().filter(|id| seen.insert(id.div_euclid(length))).take(count));
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_months_of_snapshots_thin_out_to_hours_days_and_weeks() {
        let (mut all, step) = (Vec::new(), HOUR_MS / 4);
        for number in 0..56 * 24 * 4 {
            all.insert(
                0,
                SnapshotRequest {
                    id: number * step,
                    is_manual: number == 3,
                    ..SnapshotRequest::default()
                },
            );
            let kept = survivors(all.iter());
            all.retain(|it| kept.contains(&it.id));
        }
        let ages: Vec<_> = all.iter().map(|it| (all[0].id - it.id) / step).collect();
        let (hours, days) = ((2..24).map(|it| it * 4), (1..7).map(|it| it * 96));
        let expected = (0..5).chain(hours).chain(days).chain([672, 1_344, 2_016, 5_372]);
        assert_eq!(ages, Vec::from_iter(expected));
    }
}
