//! Which copies leave a holder whose disk is filling up.
//!
//! **Invariant:** a snapshot that a person has asked for stays.

use model::copying::Place;

use super::{Series, Taken};

/// How far an eviction goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// The newest copy in the place stays, unless another machine has that snapshot or a newer one.
    Older,
    All,
}

impl Series {
    /// The ids of the snapshots whose copies may leave `place`. The volume is on `host`.
    pub(crate) fn evictable(&self, place: &Place, host: &str, reach: Reach) -> Vec<i64> {
        let is_safe_without = |taken: &Taken| {
            let mut others = self.holders_of(taken).filter(|it| it.place.as_ref() != Some(place));
            taken.is_offsite() || others.any(|it| *it.host != *host)
        };
        let newest = self.taken.iter().rfind(|it| it.is_at(place) || is_safe_without(it));
        let last = newest.filter(|it| reach == Reach::Older && !is_safe_without(it));
        let automatic = self.taken.iter().filter(|it| it.is_at(place) && !it.request.is_manual);
        automatic.filter(|it| Some(*it) != last).map(|it| it.request.id).collect()
    }

    /// Gives up the copies of these snapshots in `place`.
    pub(crate) fn evict(&mut self, place: &Place, ids: &[i64]) {
        for taken in self.taken.iter_mut().filter(|it| ids.contains(&it.request.id)) {
            self.unwanted.add(taken.copies.extract_if(.., |(at, _)| at == place).collect());
        }
        self.taken.retain(|it| !it.copies.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use model::AgentId;

    use super::*;
    use crate::copies::{Duty, Holder, SnapshotRequest};

    fn place(host: &str) -> Place {
        if host == "offsite" { Place::Offsite } else { Place::Agent(host.to_owned()) }
    }

    /// Each snapshot is given as the hosts that have it, with `manual` among them for one by hand. Ids count from 0.
    fn series(snapshots: &[&str]) -> Series {
        let holder = |host: &str| Holder {
            agent: AgentId::named(host).unwrap(),
            host: host.into(),
            place: Some(place(host)),
            duty: Duty::Retired,
        };
        let taken = |(id, words): (i64, &&str)| {
            let hosts = words.split(' ').filter(|it| *it != "manual");
            Taken {
                request: SnapshotRequest {
                    id,
                    is_manual: words.contains("manual"),
                    ..SnapshotRequest::default()
                },
                added_bytes: 0,
                pause_ms: 0,
                copies: hosts.map(|it| (place(it), vec![format!("{it}-{id}")])).collect(),
            }
        };
        Series {
            holders: ["own", "full", "other"].map(holder).into(),
            taken: (0..).zip(snapshots).map(taken).collect(),
            ..Series::default()
        }
    }

    #[test]
    fn the_newest_copy_on_another_machine_goes_last_and_one_by_hand_never() {
        for (snapshots, older, all) in [
            (&["full", "full", "full"][..], &[0, 1][..], &[0, 1, 2][..]),
            (&["full manual", "full", "full"], &[1], &[1, 2]),
            (&["full", "full manual"], &[0], &[0]),
            (&["full", "full", "other"], &[0, 1], &[0, 1]),
            (&["full", "full offsite"], &[0, 1], &[0, 1]),
            (&["other", "full"], &[], &[1]),
            (&["full", "full", "own"], &[0], &[0, 1]),
        ] {
            let evictable = |reach| series(snapshots).evictable(&place("full"), "own", reach);
            assert_eq!([Reach::Older, Reach::All].map(evictable), [older, all], "{snapshots:?}");
        }
    }

    #[test]
    fn an_evicted_snapshot_stays_listed_only_if_another_place_has_it() {
        let mut series = series(&["full", "full other", "full"]);
        series.evict(&place("full"), &[0, 1]);
        let left = Vec::from_iter(series.taken.iter().map(|it| (it.request.id, it.copies.len())));
        assert_eq!(left, [(1, 1), (2, 1)]);
        assert_eq!(series.unwanted.take(&[place("full")]), ["full-0", "full-1"]);
    }
}
