//! What happens after a restore of the masters, whose records may be days behind the disks.
//!
//! **Invariant:** during the hearing no instance with volumes starts. A set stays unheard beyond that until its own agent
//! has answered, and is neither used nor deleted meanwhile.

use std::sync::Arc;
use std::time::Duration;

use wire::volumes::Reason;

use super::Timer;
use crate::copies::Lease;
use crate::{Effect, Lifecycle, VolumeSet, Volumes, records};

/// The agents that have joined since the backup are not on the master's list. They try to connect every 2 s.
const SHORTEST: Duration = Duration::from_secs(5);
/// By default, the master declares the agents lost that have not come back by then.
const LONGEST: Duration = Duration::from_secs(65);
const POLL: Duration = Duration::from_millis(500);

impl Volumes {
    /// Takes up the records that have been restored. They are doubted if they are from another era.
    pub fn resume(&mut self) {
        for set in Vec::from_iter(self.by_label.values().cloned()) {
            if self.is_hearing() {
                self.doubt_record(Arc::unwrap_or_clone(set));
            } else {
                self.store(Arc::unwrap_or_clone(set));
            }
        }
        self.settle_successions();
        self.announce_convertible();
    }

    /// Begins or ends the time in which the off-site repository may only be read.
    pub fn rehearse(&mut self, is_on: bool) {
        self.inventory.is_rehearsal = is_on;
        self.by_label.keys().for_each(|it| self.copying.wake(it.clone()));
        self.effects.push(Effect::WantOffers);
    }

    /// Whether the masters have been restored, and the agents are still being asked what they have.
    pub fn is_hearing(&self) -> bool {
        self.era != self.heard_era
    }

    /// Nothing that was under way at the time of the backup goes on: it may have ended long ago, in any way.
    fn doubt_record(&mut self, mut set: VolumeSet) {
        if set.lifecycle == Lifecycle::Incoming {
            set.lifecycle = self.kept(Reason::Found);
        }
        if set.is_described() {
            set.disk.is_unheard = true;
            let copies = Arc::make_mut(&mut set.copies);
            (copies.transfer, copies.lease) = (None, Lease::Unsure);
            copies.series = copies.former.take().or(copies.series.take());
            self.doubt_snapshots(&mut set, false);
            self.store_unrevised(set);
        }
    }

    pub(super) fn review_hearing(&mut self) {
        if !self.is_hearing() || !self.is_connected() {
            return;
        }
        let have_all_answered = self.inspections.is_complete
            && self.inspections.agents.values().all(|it| it.open.is_none());
        if self.now < self.connected_at + if have_all_answered { SHORTEST } else { LONGEST } {
            return self.timers.arm(self.now + POLL, Timer::Hearing);
        }
        tracing::info!(
            "the agents have been asked for their volumes; going on with what they have"
        );
        self.heard_era = self.era;
        self.persist(records::put_era(self.era));
        self.unsettled.extend(self.inventory.sets.keys().cloned());
        self.settle_successions();
        self.by_label.keys().for_each(|it| self.copying.wake(it.clone()));
        self.announce_convertible();
        self.effects.extend([Effect::Heard, Effect::WantOffers]);
    }
}
