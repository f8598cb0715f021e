//! How far the records have been checked against the disks since the masters were restored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::copying::Stamp;
use model::{AgentId, RecordWrite};

use crate::{Owner, records};

/// Keeps the record small. With so many absent, an operator is at work anyway.
const MAX_AWAITED: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Resync {
    /// The cluster's generation, which rises with every restore.
    generation: u64,
    /// The generation in which the agents have last been asked for their disks.
    checked: u64,
    /// The agents of a restored backup that have neither answered nor been marked gone, with their host names.
    awaited: BTreeMap<AgentId, Arc<str>>,
    /// The owners that may not hold the newest of their sets.
    unsettled: BTreeSet<Owner>,
}

impl Resync {
    pub(crate) fn new(generation: u64) -> Self {
        Self { generation, ..Self::default() }
    }

    pub(crate) fn restore(&mut self, checked: u64, awaited: BTreeMap<AgentId, Arc<str>>) {
        (self.checked, self.awaited) = (checked, awaited);
    }

    pub(crate) fn record(&self) -> RecordWrite {
        records::put_resync(self.checked, &self.awaited)
    }

    pub(crate) const fn is_under_way(&self) -> bool {
        self.generation != self.checked
    }

    pub(crate) const fn was_ever_restored(&self) -> bool {
        self.generation > 0
    }

    pub(crate) const fn finish(&mut self) {
        self.checked = self.generation;
    }

    /// A stamp that outranks `stamp`, and all that the masters have forgotten with a restore.
    pub(crate) fn next(&self, stamp: Stamp) -> Stamp {
        stamp.next(self.generation)
    }

    pub(crate) fn awaits_agents(&self) -> bool {
        !self.awaited.is_empty()
    }

    pub(crate) fn await_agents(&mut self, agents: impl Iterator<Item = (AgentId, Arc<str>)>) {
        self.awaited.extend(agents.take(MAX_AWAITED.saturating_sub(self.awaited.len())));
    }

    /// Returns whether any of the awaited agents was settled.
    pub(crate) fn stop_awaiting(
        &mut self,
        is_settled: impl Fn(&AgentId, &Arc<str>) -> bool,
    ) -> bool {
        self.awaited.extract_if(.., |agent, host| is_settled(agent, host)).count() > 0
    }

    pub(crate) fn unsettle(&mut self, owners: impl IntoIterator<Item = Owner>) {
        self.unsettled.extend(owners);
    }

    /// There is none during a resync, since a newer set may still turn up.
    pub(crate) fn next_unsettled(&mut self) -> Option<Owner> {
        if self.is_under_way() { None } else { self.unsettled.pop_first() }
    }
}

#[cfg(test)]
mod tests {
    use model::AppId;

    use super::*;
    use crate::Records;

    fn agents(count: usize) -> impl Iterator<Item = (AgentId, Arc<str>)> {
        (0..count).map(|it| (AgentId::generate(format_args!("S{it}")), format!("host{it}").into()))
    }

    /// What a new leader in `generation` makes of the record of `old`.
    fn successor(old: &Resync, generation: u64) -> Resync {
        let (write, mut records, mut new) =
            (old.record(), Records::default(), Resync::new(generation));
        records.add(&write.path, &write.value.unwrap()).unwrap();
        new.restore(records.generation, records.awaited);
        new
    }

    #[test]
    fn a_failover_goes_on_awaiting_agents_and_only_a_restore_begins_anew() {
        let mut resync = Resync::new(1);
        resync.await_agents(agents(2));
        assert!(successor(&resync, 1).is_under_way());
        resync.finish();
        assert!(successor(&resync, 2).is_under_way());

        let mut next = successor(&resync, 1);
        assert!(!next.is_under_way() && next.stop_awaiting(|_, host| &**host == "host0"));
        assert!(!next.stop_awaiting(|_, host| &**host == "host0") && next.awaits_agents());
        assert!(next.stop_awaiting(|_, _| true) && !next.awaits_agents());
    }

    #[test]
    fn no_owner_is_settled_before_the_agents_have_been_asked() {
        let (mut resync, owner) = (Resync::new(1), Owner::App(AppId::parse("/db").unwrap()));
        resync.unsettle([owner.clone()]);
        assert_eq!(resync.next_unsettled(), None);
        resync.finish();
        assert_eq!([resync.next_unsettled(), resync.next_unsettled()], [Some(owner), None]);
    }

    #[test]
    fn restored_masters_outrank_what_they_have_forgotten() {
        let forgotten = (0..9).fold(Stamp::ZERO, |stamp, _| Resync::new(0).next(stamp));
        assert!(Resync::new(1).next(Stamp::ZERO) > forgotten);
    }

    #[test]
    fn the_record_stays_small_however_many_agents_are_absent() {
        let mut resync = Resync::new(1);
        resync.await_agents(agents(20_000));
        assert!(resync.record().value.unwrap().len() < 64 << 10);
    }
}
