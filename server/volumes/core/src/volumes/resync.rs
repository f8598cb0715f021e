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
use crate::volumes::handlers::DiskHandler;
use crate::{Event, Lifecycle, Records, VolumeSet};

/// The agents that have joined since the backup are not on the master's list. They try to connect every 2 s.
const SHORTEST: Duration = Duration::from_secs(5);
/// By default, the master declares the agents lost that have not come back by then.
const LONGEST: Duration = Duration::from_secs(65);
const POLL: Duration = Duration::from_millis(500);
/// How long a new leader keeps volumes at least. Its clock may be ahead, or its records from an old backup.
const MIN_RETENTION: Duration = Duration::from_secs(86_400);

impl DiskHandler<'_> {
    /// See [`crate::Volumes::resume`].
    pub(super) fn resume(&mut self) {
        for set in Vec::from_iter(self.sets.all().cloned()) {
            if self.resync.is_under_way() {
                self.mark_unverified(Arc::unwrap_or_clone(set));
            } else {
                self.store().put(Arc::unwrap_or_clone(set));
            }
        }
        self.promote_newest_sets();
        self.ownership().announce_convertible();
    }

    /// Marks a restored set as unverified and cancels its transfer, which may have finished after the backup was taken.
    fn mark_unverified(&mut self, mut set: VolumeSet) {
        if set.lifecycle == Lifecycle::Incoming {
            set.lifecycle = self.env.kept(self.cx, Reason::Found);
        }
        if set.is_described() {
            set.disk.is_unverified = true;
            let copies = Arc::make_mut(&mut set.copies);
            (copies.transfer, copies.lease) = (None, Lease::Unsure);
            copies.series = copies.former.take().or(copies.series.take());
            self.view().require_listing(&mut set, false);
            self.store().put_unrevised(set);
        }
    }

    /// Goes on waiting for those of these agents whose machines have not answered during the resync.
    pub(super) fn await_agents(&mut self, agents: Vec<(AgentId, Arc<str>)>) {
        let listed = self.inspections.agents.values();
        let answered = BTreeSet::from_iter(listed.filter(|it| it.has_answered).map(|it| &it.host));
        self.resync.await_agents(agents.into_iter().filter(|(_, host)| !answered.contains(host)));
        self.cx.persist(self.resync.record());
    }

    /// See [`crate::Volumes::agents_gone`].
    pub(super) fn agents_gone(&mut self, gone: &[AgentId]) {
        self.stop_awaiting(|agent, _| gone.contains(agent));
    }

    /// `agent` has answered, which also counts for earlier agents on its machine.
    pub(super) fn note_answer(&mut self, agent: &AgentId) {
        let own = self.inspections.host_of(agent);
        self.stop_awaiting(|_, host| *host == own);
    }

    fn stop_awaiting(&mut self, is_settled: impl Fn(&AgentId, &Arc<str>) -> bool) {
        if self.resync.stop_awaiting(is_settled) {
            // In this order, a failover in between leaves no set that waits for nobody.
            if !self.resync.awaits_agents() {
                self.mark_sets(false);
                self.cx.want_offers();
            }
            self.cx.persist(self.resync.record());
        }
    }

    fn mark_sets(&mut self, awaits_agents: bool) {
        let differs =
            |it: &&Arc<VolumeSet>| it.disk.awaits_agents != (awaits_agents && it.is_held());
        for set in Vec::from_iter(self.sets.all().filter(differs).cloned()) {
            let mut set = Arc::unwrap_or_clone(set);
            set.disk.awaits_agents ^= true;
            self.store().put(set);
        }
    }

    pub(super) fn review_resync(&mut self) {
        if !self.resync.is_under_way() || !self.cx.is_connected {
            return;
        }
        let have_all_answered = self.inspections.is_complete
            && self.inspections.agents.values().all(|it| it.open.is_none());
        if self.cx.now < self.env.connected_at + if have_all_answered { SHORTEST } else { LONGEST }
        {
            return self.cx.timers.arm(self.cx.now + POLL, Timer::Resync);
        }
        tracing::info!(
            "the agents have been asked for their volumes; going on with what they have"
        );
        self.resync.finish();
        let listed = self.inspections.agents.iter();
        self.await_agents(listed.map(|(id, it)| (id.clone(), Arc::clone(&it.host))).collect());
        self.resync.unsettle(self.inventory.sets.keys().cloned());
        self.promote_newest_sets();
        self.mark_sets(self.resync.awaits_agents());
        self.sets.labels().for_each(|it| self.copying.wake(it.clone()));
        self.ownership().announce_convertible();
        self.cx.emit(Event::Resynced);
        self.cx.want_offers();
    }

    /// See [`crate::Volumes::restore`].
    pub(super) fn restore(&mut self, records: Records) {
        records.sets.into_iter().for_each(|set| self.restore_set(set));
        for (agent, name, discard) in records.discards {
            self.copying.add_discard(self.cx.now, &agent, name, discard);
        }
        self.inventory.protections = records.protections;
        self.inventory.default_protection = records.default_protection;
        self.pending.names.extend(records.requested.keys().cloned());
        self.inventory.requested = records.requested.clone();
        self.inventory.internal.aliases = records.aliases;
        records.requested.keys().for_each(|path| self.store().index_host_volume(path));
        self.resync.restore(records.generation, records.awaited);
    }

    /// Adds a set that was read from its record.
    fn restore_set(&mut self, mut set: VolumeSet) {
        if let Lifecycle::Kept { until, .. } = &mut set.lifecycle {
            *until = self
                .cx
                .wall_after(MIN_RETENTION.min(self.env.settings.keep_volumes_for))
                .max(*until);
        }
        self.resync.unsettle(set.owner.is_name().then(|| set.owner.clone()));
        self.store().insert(set);
    }
}
