//! The leases of instances that are restored elsewhere without anybody asking.
//!
//! A lease ends [`LEASE`] after a time that its agent has reported. So it has surely ended once the agent has been silent
//! for a little longer than that. A new leader counts the silence from its own start.
//!
//! **Invariant:** a record says [`Lease::On`] only from the agent's confirmation until before it is told otherwise.

use std::time::Duration;

use model::AgentId;
use model::copying::LeaseStatus;
use wire::volumes::{Activity, LEASE_SECONDS};

use crate::copies::Lease;
use crate::volumes::handlers::{CopyHandler, View};
use crate::{Context, VolumeSet};

pub(super) const LEASE: Duration = Duration::from_secs(LEASE_SECONDS as u64);
/// For a clock that is 10 % slow, and for the kill itself.
const MARGIN: Duration = Duration::from_secs(4);

impl CopyHandler<'_> {
    /// Returns whether the record has changed.
    pub(super) fn advance_lease(&mut self, set: &VolumeSet) -> bool {
        let is_wanted = self.view().wants_lease(set);
        let statuses =
            set.volumes.iter().map(|it| self.copying.lease_status(&set.agent, &it.id, is_wanted));
        let are_all = |status: LeaseStatus| statuses.clone().all(|it| it == Some(&status));
        let is_absent = statuses.clone().any(|it| it == Some(&LeaseStatus::Absent));
        let failure = statuses
            .clone()
            .find_map(|it| if let LeaseStatus::Failed(why) = it? { Some(why) } else { None });
        let lease = match (is_wanted, set.copies.lease) {
            (true, Lease::Off) | (false, Lease::On) => Lease::Unsure,
            (true, _) if are_all(LeaseStatus::Guarded) => Lease::On,
            (true, _) if is_absent || failure.is_some() => Lease::Unsure,
            (false, Lease::Unsure) if are_all(LeaseStatus::Absent) => Lease::Off,
            (_, unchanged) => unchanged,
        };
        let known = set.copies.problems.get(&Activity::Lease).map(|(_, it)| it.clone());
        let problem = failure.map(|it| format!("{}: {it}", set.host)).or_else(|| known.clone());
        let problem = problem.filter(|_| is_wanted && lease != Lease::On);
        let has_changed = lease != set.copies.lease || problem.is_some() != known.is_some();
        if has_changed {
            self.store().finish_activity(set, Activity::Lease, problem, |it| it.lease = lease);
            self.copying.channels.mark_due(&set.agent);
        }
        has_changed
    }
}

impl View<'_> {
    /// Whether every lease of an agent has ended.
    pub(super) fn is_fenced(&self, cx: &Context, agent: &AgentId) -> bool {
        self.copying.channels.silence(cx, agent) >= LEASE + MARGIN
    }

    pub(super) fn wants_lease(&self, set: &VolumeSet) -> bool {
        set.is_held()
            && set.is_confirmed
            && self.inventory.protection_of(&set.owner).restore_on_loss
    }

    /// Whether the agent would refuse a launch only because it has restarted, and has not got the lease again yet.
    pub(in crate::volumes) fn awaits_lease(&self, set: &VolumeSet) -> bool {
        let mut statuses =
            set.volumes.iter().map(|it| self.copying.lease_status(&set.agent, &it.id, true));
        set.copies.lease == Lease::On
            && statuses.any(|it| matches!(it, None | Some(LeaseStatus::Pending)))
    }
}
