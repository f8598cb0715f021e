//! What happens after a restore of the masters, whose records may be days behind the disks.
//!
//! **Invariant:** during the resync no instance with volumes starts. A set stays unverified beyond that until its own agent
//! has answered, and is neither used nor deleted meanwhile. Nothing starts on it until all agents of the backup have answered
//! or are gone, since any of them may have its successor, unless a person accepts it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::AgentId;
use wire::volumes::Reason;

use crate::copies::Lease;
use crate::parts::Timer;
use crate::{Context, Event, Lifecycle, VolumeSet, Volumes};

/// The agents that have joined since the backup are not on the master's list. They try to connect every 2 s.
const SHORTEST: Duration = Duration::from_secs(5);
/// By default, the master declares the agents lost that have not come back by then.
const LONGEST: Duration = Duration::from_secs(65);
const POLL: Duration = Duration::from_millis(500);

impl Volumes {
    /// Takes up the records that have been restored. They are doubted if the masters have been restored from a backup.
    pub fn resume(&mut self, cx: &mut Context) {
        for set in Vec::from_iter(self.sets.all().cloned()) {
            if self.is_resyncing() {
                self.doubt_record(cx, Arc::unwrap_or_clone(set));
            } else {
                self.store(cx, Arc::unwrap_or_clone(set));
            }
        }
        self.promote_newest_sets(cx);
        self.announce_convertible(cx);
    }

    /// Begins or ends the time in which the off-site repository may only be read.
    pub fn rehearse(&mut self, cx: &mut Context, is_on: bool) {
        self.inventory.is_rehearsal = is_on;
        self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        cx.want_offers();
    }

    /// Whether the masters have been restored, and the agents are still being asked what they have.
    pub fn is_resyncing(&self) -> bool {
        self.resync.is_under_way()
    }

    /// Nothing that was under way at the time of the backup goes on: it may have ended long ago, in any way.
    fn doubt_record(&mut self, cx: &mut Context, mut set: VolumeSet) {
        if set.lifecycle == Lifecycle::Incoming {
            set.lifecycle = self.kept(cx, Reason::Found);
        }
        if set.is_described() {
            set.disk.is_unverified = true;
            let copies = Arc::make_mut(&mut set.copies);
            (copies.transfer, copies.lease) = (None, Lease::Unsure);
            copies.series = copies.former.take().or(copies.series.take());
            self.doubt_snapshots(&mut set, false);
            self.store_unrevised(cx, set);
        }
    }

    /// Goes on waiting for those of these agents whose machines have not answered during the resync.
    pub(super) fn await_agents(&mut self, cx: &mut Context, agents: Vec<(AgentId, Arc<str>)>) {
        let listed = self.inspections.agents.values();
        let answered = BTreeSet::from_iter(listed.filter(|it| it.has_answered).map(|it| &it.host));
        self.resync.await_agents(agents.into_iter().filter(|(_, host)| !answered.contains(host)));
        cx.persist(self.resync.record());
    }

    /// An operator has removed these agents for good.
    pub fn agents_gone(&mut self, cx: &mut Context, gone: &[AgentId]) {
        self.stop_awaiting(cx, |agent, _| gone.contains(agent));
    }

    /// `agent` has answered, and speaks for earlier agents on its machine too.
    pub(super) fn note_answer(&mut self, cx: &mut Context, agent: &AgentId) {
        let own = self.host_of(agent);
        self.stop_awaiting(cx, |_, host| *host == own);
    }

    fn stop_awaiting(
        &mut self,
        cx: &mut Context,
        is_settled: impl Fn(&AgentId, &Arc<str>) -> bool,
    ) {
        if self.resync.stop_awaiting(is_settled) {
            // In this order, a failover in between leaves no set that waits for nobody.
            if !self.resync.awaits_agents() {
                self.mark_sets(cx, false);
                cx.want_offers();
            }
            cx.persist(self.resync.record());
        }
    }

    fn mark_sets(&mut self, cx: &mut Context, awaits_agents: bool) {
        let differs =
            |it: &&Arc<VolumeSet>| it.disk.awaits_agents != (awaits_agents && it.is_held());
        for set in Vec::from_iter(self.sets.all().filter(differs).cloned()) {
            let mut set = Arc::unwrap_or_clone(set);
            set.disk.awaits_agents ^= true;
            self.store(cx, set);
        }
    }

    pub(super) fn review_resync(&mut self, cx: &mut Context) {
        if !self.is_resyncing() || !cx.is_connected {
            return;
        }
        let have_all_answered = self.inspections.is_complete
            && self.inspections.agents.values().all(|it| it.open.is_none());
        if cx.now < self.env.connected_at + if have_all_answered { SHORTEST } else { LONGEST } {
            return cx.timers.arm(cx.now + POLL, Timer::Resync);
        }
        tracing::info!(
            "the agents have been asked for their volumes; going on with what they have"
        );
        self.resync.finish();
        let listed = self.inspections.agents.iter();
        self.await_agents(cx, listed.map(|(id, it)| (id.clone(), Arc::clone(&it.host))).collect());
        self.resync.unsettle(self.inventory.sets.keys().cloned());
        self.promote_newest_sets(cx);
        self.mark_sets(cx, self.resync.awaits_agents());
        self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        self.announce_convertible(cx);
        cx.emit(Event::Resynced);
        cx.want_offers();
    }
}
