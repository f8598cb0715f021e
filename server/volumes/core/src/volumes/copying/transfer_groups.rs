//! The transfers of named volumes. Those of linked volumes form a transfer group.
//!
//! **Invariant:** a transfer group goes to one agent, stops its users once, and is committed only when all of it is ready. If one
//! of its transfers fails, all are given up.

use std::sync::Arc;

use crate::VolumeSet;
use crate::copies::{Phase, Purpose, Transfer};
use crate::volumes::handlers::CopyHandler;

/// A set, and why it is transferred.
pub(super) type Member = (Arc<VolumeSet>, Purpose);

impl CopyHandler<'_> {
    /// Begins the transfer of `set` for its own owner, and those of `others` with it.
    pub(super) fn begin_group(
        &mut self,
        set: &VolumeSet,
        purpose: Purpose,
        others: &[Member],
        host: Option<String>,
    ) {
        // Linked volumes that have been rescued without this one are joined.
        let linked = self.inventory.linked_sets(&set.owner);
        let ahead = linked.iter().find(|it| it.agent != set.agent && !self.inventory.is_lost(it));
        let host = host.or_else(|| ahead.map(|it| it.host.to_string()));
        let own = (!others.is_empty()).then_some(&set.label);
        let group = Vec::from_iter(others.iter().map(|(it, _)| &it.label).chain(own).cloned());
        for (set, purpose) in
            others.iter().map(|(it, purpose)| (&**it, *purpose)).chain([(set, purpose)])
        {
            let transfer =
                Transfer { group: group.clone(), ..self.new_transfer(set, purpose, host.clone()) };
            self.begin_transfer(set, transfer);
        }
    }

    /// Whether a failover has come while a transfer group was begun or given up.
    pub(super) fn leaves_any_behind(&self, transfer: &Transfer) -> bool {
        let mut all = transfer.group.iter().filter_map(|it| self.sets.get(it));
        all.any(|set| {
            set.is_held()
                && set.copies.transfer.as_ref().is_none_or(|own| own.group != transfer.group)
        })
    }

    /// Whether a transfer has to wait until the others have come as far.
    pub(super) fn is_ahead(&self, transfer: &Transfer) -> bool {
        let is_copying = |other: &Transfer| {
            let phases =
                std::iter::successors(Some(other.phase), |phase| other.purpose.phase_after(*phase));
            phases.skip(1).any(|phase| phase == Phase::Stop)
        };
        self.view().others_in_group(transfer).iter().any(|(_, it)| {
            (transfer.phase == Phase::Stop && is_copying(it))
                || (transfer.phase == Phase::Ready && it.phase != Phase::Ready)
        })
    }
}
