//! Gives the kernels of the agents something to acknowledge.
//!
//! A beat is a frame without a body. Agents of every version ignore it, so neither core hears of it. The links take turns,
//! which keeps the cost the same in a cluster of any size. In a large one, the core's pings come round sooner, and serve
//! instead.

use std::ops::Bound::{Excluded, Unbounded};
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use host::connections::Ends;
use master_core::LinkId;
use proto::link::MasterFrame;

use super::Links;

const BEATS_PER_ROUND: usize = 16;
/// With more links than this, a turn would take longer than the usual interval between pings.
const MAX_LINKS: usize = 12 * BEATS_PER_ROUND;

#[derive(Debug, Default)]
pub(super) struct Beats {
    /// The link whose turn it was last.
    last: Option<LinkId>,
    /// The links that have been pinged in this round; `None` while nobody asks for them.
    pinged: Option<Vec<LinkId>>,
}

impl Links {
    /// Sends the beats of a round. Returns the links that should be acknowledged by its end.
    pub(crate) fn beat(&self) -> Vec<LinkId> {
        let (last, pinged) = {
            let mut beats = self.beats.lock().unwrap_or_else(PoisonError::into_inner);
            (beats.last, beats.pinged.replace(Vec::new()))
        };
        let (turn, mut asked) = (self.turn_after(last), pinged.unwrap_or_default());
        self.beats.lock().unwrap_or_else(PoisonError::into_inner).last = turn.last().map(|it| it.0);
        for (id, epoch) in turn {
            self.send(id, Box::new(MasterFrame { epoch, link: id.0, body: None }));
            asked.push(id);
        }
        asked
    }

    fn turn_after(&self, last: Option<LinkId>) -> Vec<(LinkId, u64)> {
        let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let last = last.unwrap_or(LinkId(0));
        let ring = open.range((Excluded(last), Unbounded)).chain(open.range(..=last));
        let count = if open.len() > MAX_LINKS { 0 } else { BEATS_PER_ROUND };
        // A master cannot outlive its own machine.
        let remote = ring
            .filter(|(_, it)| it.ends.is_some_and(|it| !it.peer.ip().to_canonical().is_loopback()));
        let turn = remote.filter_map(|(id, link)| {
            let epoch = link.epoch?;
            link.is_heard.store(false, Ordering::Relaxed);
            Some((*id, epoch))
        });
        turn.take(count).collect()
    }

    pub(super) fn note_ping(&self, id: LinkId) {
        if let Some(pinged) = &mut self.beats.lock().unwrap_or_else(PoisonError::into_inner).pinged
        {
            pinged.push(id);
        }
    }

    /// The connection of a link, unless a frame has come since its last ping or beat.
    pub(crate) fn unanswered(&self, id: LinkId) -> Option<Ends> {
        let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.get(&id).filter(|it| !it.is_heard.load(Ordering::Relaxed))?.ends
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proto::link::{Ping, master_frame};

    use super::*;
    use crate::links::Outgoing;

    fn admitted(count: usize) -> (Links, Vec<(LinkId, Outgoing)>) {
        let address = ([192, 0, 2, 1], 5_050).into();
        let (links, ends) = (Links::default(), Ends { local: address, peer: address });
        let all = Vec::from_iter((0..count).map(|_| links.open(Some(ends))));
        for (id, _) in &all {
            links.send(*id, Box::default());
        }
        (links, all)
    }

    #[test]
    fn links_take_turns_and_none_gets_a_beat_before_its_admission() {
        let (links, all) = admitted(3 * BEATS_PER_ROUND);
        let (_unregistered, _frames) = links.open(links.unanswered(all[0].0));
        let rounds = [links.beat(), links.beat(), links.beat(), links.beat()];
        assert!(rounds.iter().all(|it| it.len() == BEATS_PER_ROUND));
        let beaten = BTreeSet::from_iter(rounds.concat());
        assert_eq!(beaten, all.iter().map(|it| it.0).collect());
    }

    #[test]
    fn a_large_cluster_gets_no_beats_and_only_its_unanswered_pings_are_looked_into() {
        let (links, all) = admitted(MAX_LINKS + 1);
        assert_eq!(links.beat(), []);
        for (id, _) in &all[..2] {
            let body = Some(master_frame::Body::Ping(Ping { sequence: 1 }));
            links.send(*id, Box::new(MasterFrame { body, ..MasterFrame::default() }));
        }
        all[0].1.is_heard.store(true, Ordering::Relaxed);
        let asked = links.beat();
        assert_eq!(
            Vec::from_iter(asked.iter().map(|it| links.unanswered(*it).is_some())),
            [false, true]
        );
    }
}
