//! Takes a move or a restore through its phases.
//!
//! **Invariants:**
//! * The new set takes over only once the old instance has surely ended: its agent has said so, its lease has run
//!   out, or an operator has confirmed that the machine is off.
//! * A transfer that fails leaves the old set as it was. It is committed by the write that makes the new one held.

use std::sync::Arc;
use std::time::Duration;

use model::copying::{Order, Outcome};
use wire::volumes::{Activity, Reason};

use crate::copies::{Copies, Lease, Phase, Purpose, Series, SnapshotRequest, Transfer};
use crate::volumes::handlers::CopyHandler;
use crate::{Event, Lifecycle, VolumeSet};

/// The wait before a transfer that nobody has asked for is tried again.
pub(super) const RETRY: Duration = Duration::from_secs(10);
/// How long a transfer looks for an agent.
const SEARCH: Duration = Duration::from_secs(15);

impl CopyHandler<'_> {
    /// Begins the move or the restore that the app's protection calls for. Returns whether it has.
    pub(super) fn begin_due_transfer(&mut self, set: &VolumeSet) -> bool {
        let purpose = match self.due_rescue(set) {
            Some(rescue) => rescue,
            // One at a time, so that a replicated database keeps its quorum.
            None if self.needs_move(set) && !self.copying.is_awaited_by(&set.owner) => {
                Purpose::Move
            }
            None => return false,
        };
        let failed_at = set.copies.problems.get(&purpose.activity()).map(|(at, _)| at.as_millis());
        let is_due = failed_at.is_none_or(|at| self.jobs().has_elapsed(&set.label, at, RETRY));
        let others = if purpose == Purpose::Move {
            self.inventory.moving_with(set).ok()
        } else {
            let all = self.inventory.neighbours(set);
            // Which snapshot they all have is known only once their repositories have been read.
            let is_known = all.iter().flat_map(|it| &it.copies.series).all(|it| !it.awaits_listing);
            let idle =
                all.into_iter().filter(|it| it.copies.transfer.is_none() && it.doubt().is_none());
            is_known.then(|| {
                idle.filter_map(|it| self.due_rescue(&it).map(|purpose| (it, purpose))).collect()
            })
        };
        others.filter(|_| is_due).inspect(|it| self.begin_group(set, purpose, it, None)).is_some()
    }

    fn due_rescue(&self, set: &VolumeSet) -> Option<Purpose> {
        let snapshot = self.inventory.restorable(set, None)?.request.id;
        (self.needs_rescue(set) && self.may_rescue(set, snapshot))
            .then_some(Purpose::Rescue { snapshot })
    }

    pub(super) fn is_in_the_way(&self, set: &VolumeSet) -> bool {
        let is_there =
            self.inventory.attachment(set).is_some_and(|it| it.has_task() && !it.is_unreachable());
        is_there
            && set.is_held()
            && self.env.agents.is_vacated(&set.agent)
            && !self.inventory.is_of_its_machine(&set.owner)
    }

    pub(super) fn needs_move(&self, set: &VolumeSet) -> bool {
        self.inventory.protection_of(&set.owner).move_on_drain
            && set.is_confirmed
            && self.is_in_the_way(set)
    }

    fn needs_rescue(&self, set: &VolumeSet) -> bool {
        let is_down = self.inventory.attachment(set).is_some_and(|it| {
            it.is_wanted
                && (it.is_unreachable()
                    || (it.waits_for_launch() && self.view().is_fenced(self.cx, &set.agent)))
        });
        is_down && set.copies.lease == Lease::On
    }

    /// Whether the machine has been waited for long enough, and `snapshot` lacks few enough writes.
    fn may_rescue(&self, set: &VolumeSet, snapshot: i64) -> bool {
        let (protection, silence) = (
            self.inventory.protection_of(&set.owner),
            self.copying.channels.silence(self.cx, &set.agent),
        );
        let age = Duration::from_millis(self.cx.wall.as_millis().abs_diff(snapshot));
        let seconds = |it: u32| Duration::from_secs(it.into());
        protection.restore_after_seconds.is_none_or(|it| silence >= seconds(it))
            && protection
                .max_loss_seconds
                .is_none_or(|it| age.saturating_sub(silence) <= seconds(it))
    }

    /// A transfer for the set's own owner.
    pub(super) fn new_transfer(
        &mut self,
        set: &VolumeSet,
        purpose: Purpose,
        host: Option<String>,
    ) -> Transfer {
        let taken = purpose.snapshot().and_then(|id| set.copies.snapshot(Some(id)));
        let from = taken.map(|it| it.copies.clone()).unwrap_or_default();
        let (id, since, phase) = (self.entropy.random_uuid(), self.cx.wall, purpose.first_phase());
        Transfer {
            id,
            since,
            purpose,
            owner: set.owner.clone(),
            group: Vec::new(),
            host,
            target: None,
            phase,
            from,
        }
    }

    pub(super) fn begin_transfer(&mut self, set: &VolumeSet, transfer: Transfer) {
        tracing::info!(
            "transferring the volumes of {} on {} to {}: {:?}",
            set.instance,
            set.host,
            transfer.owner,
            transfer.purpose
        );
        self.store().change_copies(set, |it| it.transfer = Some(transfer));
    }

    pub(super) fn advance_transfer(&mut self, set: &VolumeSet, transfer: &Transfer) {
        let target = transfer.target.as_ref().map(|(label, _)| self.sets.get(label).cloned());
        match target {
            Some(Some(target)) if target.label == set.label => self.fill_unused(set, transfer),
            Some(Some(target))
                if matches!(target.lifecycle, Lifecycle::Held | Lifecycle::Kept { .. }) =>
            {
                self.retire_source(set, transfer)
            }
            _ if self.is_obsolete(set, transfer) => self.abort_transfer(set, None),
            None => self.await_place(set, transfer),
            Some(Some(_)) if self.is_ahead(transfer) => {}
            Some(Some(target)) if target.lifecycle == Lifecycle::Incoming => {
                match self.run_phase(set, transfer, &target) {
                    None => {}
                    Some(Ok(outcome)) => self.end_phase(set, transfer.clone(), &target, outcome),
                    Some(Err(problem)) => {
                        self.abort_transfer(set, Some(problem));
                        self.snapshots().verify_after(&set.label, transfer);
                    }
                }
            }
            Some(_) => self.abort_transfer(
                set,
                Some("the new agent has not made the volumes; try again".to_owned()),
            ),
        }
    }

    fn is_obsolete(&self, set: &VolumeSet, transfer: &Transfer) -> bool {
        !self.view().can_take(&transfer.owner, set)
            || self.leaves_any_behind(transfer)
            || match transfer.purpose {
                // The commit of another transfer of the group changes what the users wait for.
                Purpose::Rescue { .. }
                    if transfer.phase != Phase::Ready || self.is_ahead(transfer) =>
                {
                    !self.needs_rescue(set)
                }
                Purpose::Move
                | Purpose::Restore { .. }
                | Purpose::Rescue { .. }
                | Purpose::Import => !set.is_held(),
                Purpose::Copy { snapshot } => set.copies.snapshot(Some(snapshot)).is_none(),
            }
    }

    /// Does the work of the present phase, and returns its result once there is one.
    fn run_phase(
        &mut self,
        set: &VolumeSet,
        transfer: &Transfer,
        target: &VolumeSet,
    ) -> Option<Result<Outcome, String>> {
        let from = transfer.from.clone();
        let send = |is_final: bool| {
            from.first()
                .cloned()
                .map(|(to, parts)| Order::Send { to, after: is_final.then_some(parts) })
        };
        let (of, order) = match transfer.phase {
            Phase::Open => (target, Order::Hold),
            Phase::Send => (set, send(false)?),
            Phase::SendRest => (set, send(true)?),
            Phase::Fetch => (target, Order::Fill { from, is_final: false }),
            Phase::Ready => return Some(Ok(Outcome::Done)),
            Phase::Fill if transfer.purpose == Purpose::Import => (target, Order::Import),
            Phase::Fill => (target, Order::Fill { from, is_final: true }),
            Phase::Stop if self.has_surely_ended(set, transfer.purpose) => {
                return Some(Ok(Outcome::Done));
            }
            Phase::Stop
                if matches!(transfer.purpose, Purpose::Rescue { .. }) || self.stop_users(set) =>
            {
                return None;
            }
            Phase::Stop => (set, Order::AwaitIdle),
        };
        let series =
            transfer.purpose.snapshot().and_then(|id| set.copies.find(Some(id))).map(|(it, _)| it);
        let id = format!("{}/{:?}", transfer.id, transfer.phase);
        let job = super::job(id.clone(), series.map_or(&transfer.id, |it| &it.id), Some(of), order);
        let result = self.jobs().run_job(&set.label, (&of.agent, &of.host), job);
        let is_at_target = of.label == target.label;
        if is_at_target && matches!(result, Some(Err(_))) {
            self.copying.peers.note_failure(&target.agent, self.cx.now);
        } else if is_at_target
            && !target.is_confirmed
            && self.copying.job_status(&of.agent, &id).is_some()
        {
            self.store().put(VolumeSet { is_confirmed: true, ..target.clone() });
        }
        result
    }

    /// Whether an instance whose agent cannot say so is known to run no longer.
    fn has_surely_ended(&self, set: &VolumeSet, purpose: Purpose) -> bool {
        let has_expired =
            set.copies.lease == Lease::On && self.view().is_fenced(self.cx, &set.agent);
        match purpose {
            Purpose::Restore { machine_is_off: true, .. } if self.inventory.is_lost(set) => true,
            // The agent may not even know the volumes any more.
            Purpose::Restore { .. }
                if set.disk.fault.is_some() && !self.inventory.has_task(set) =>
            {
                true
            }
            Purpose::Restore { .. } | Purpose::Rescue { .. } => has_expired,
            Purpose::Move | Purpose::Copy { .. } | Purpose::Import => false,
        }
    }

    /// Kills the task of a set, and returns whether its end has to be awaited.
    fn stop_users(&mut self, set: &VolumeSet) -> bool {
        // The agent says when these have ended.
        self.store().evict_users(set);
        let is_live =
            self.inventory.attachment(set).is_some_and(|it| it.has_task() && !it.is_unreachable());
        self.cx.emit_all(is_live.then(|| Event::Stop(set.instance.clone())));
        is_live
    }

    fn end_phase(
        &mut self,
        set: &VolumeSet,
        mut transfer: Transfer,
        target: &VolumeSet,
        outcome: Outcome,
    ) {
        match outcome {
            Outcome::Done | Outcome::Listed(_) | Outcome::Fingerprints(_) => {}
            Outcome::Held(place) => transfer.from = vec![(place, Vec::new())],
            Outcome::Copied { copies, .. } => {
                transfer.from = copies
                    .into_iter()
                    .filter_map(|(place, it)| Some((place, it.ok()?.parts)))
                    .collect();
            }
        }
        self.view()
            .others_in_group(&transfer)
            .iter()
            .for_each(|(it, _)| self.copying.wake(it.label.clone()));
        let last =
            (!transfer.group.is_empty() && transfer.phase != Phase::Ready).then_some(Phase::Ready);
        let Some(phase) = transfer.purpose.phase_after(transfer.phase).or(last) else {
            self.commit_transfer(set, &transfer, target);
            return self.retire_source(set, &transfer);
        };
        self.store().change_copies(set, |it| it.transfer = Some(Transfer { phase, ..transfer }));
    }

    /// Commits a transfer.
    fn commit_transfer(&mut self, set: &VolumeSet, transfer: &Transfer, target: &VolumeSet) {
        tracing::info!(
            "{} on {} has the data of {} now",
            target.instance,
            target.host,
            set.instance
        );
        self.cx.emit(Event::Filled(target.agent.clone()));
        if !matches!(transfer.purpose, Purpose::Copy { .. }) {
            self.store().evict_users(set);
        }
        let held = VolumeSet {
            lifecycle: Lifecycle::Held,
            is_confirmed: true,
            turn: self.sets.turn(),
            ..target.clone()
        };
        if matches!(transfer.purpose, Purpose::Copy { .. }) {
            let has_vacancy = self.view().has_vacancy(&transfer.owner);
            return if has_vacancy {
                self.store().put(held)
            } else {
                self.store().keep(&held, Reason::Restored)
            };
        }
        let series = set.copies.series.clone().map(|it| Series {
            base: transfer.purpose.snapshot().or(it.base),
            complete_up_to: None,
            ..it
        });
        let copies = Arc::new(Copies {
            series,
            inherited: set.copies.inherited.clone(),
            ..Copies::default()
        });
        let suspended = self.inventory.attachment(set).is_none().then_some(set);
        let VolumeSet { turn, was_running, .. } = *suspended.unwrap_or(&held);
        let (lineage, created_at) = (self.view().successor_of(set), set.created_at);
        self.store().put(VolumeSet { copies, lineage, turn, was_running, created_at, ..held });
    }

    /// Completes a transfer that has been committed.
    fn retire_source(&mut self, set: &VolumeSet, transfer: &Transfer) {
        let reason = match transfer.purpose {
            Purpose::Copy { .. } => {
                return self
                    .store()
                    .finish_activity(set, Activity::Restore, None, |it| it.transfer = None);
            }
            // Its machine belongs to the cluster from which this one was restored. If the disk turns up, it describes itself.
            Purpose::Restore { .. } if set.copies.is_away => {
                return self.store().forget(&set.label);
            }
            Purpose::Move => Reason::Moved,
            Purpose::Import => Reason::Replaced,
            Purpose::Restore { .. }
                if !self.inventory.is_lost(set) && !self.view().is_fenced(self.cx, &set.agent) =>
            {
                Reason::Replaced
            }
            Purpose::Restore { .. } | Purpose::Rescue { .. } => Reason::Lost,
        };
        let copies = Copies {
            lease: set.copies.lease,
            is_away: reason == Reason::Lost,
            forked_at: transfer.purpose.snapshot(),
            ..Copies::default()
        };
        self.store().keep(&VolumeSet { copies: Arc::new(copies), ..set.clone() }, reason);
        // All snapshots so far show the data that has been replaced, and a rescue would bring that back.
        if transfer.purpose == Purpose::Import
            && let Some(new) =
                transfer.target.as_ref().and_then(|(label, _)| self.sets.get(label).cloned())
            && new.copies.series.is_some()
        {
            self.snapshots().request_snapshots(&new, |_| SnapshotRequest::default());
        }
    }

    /// Ends a transfer that has not been committed. Its volumes have never been used, so they go at once.
    pub(in crate::volumes) fn abort_transfer(&mut self, set: &VolumeSet, problem: Option<String>) {
        let Some(transfer) = &set.copies.transfer else { return };
        for (other, its) in self.view().others_in_group(transfer) {
            self.abort_one(&other, &its, problem.as_ref().map(|it| format!("{}: {it}", set.owner)));
        }
        self.abort_one(set, transfer, problem);
    }

    fn abort_one(&mut self, set: &VolumeSet, transfer: &Transfer, problem: Option<String>) {
        let mut set = set.clone();
        match transfer.target.as_ref().and_then(|(label, _)| self.sets.get(label).cloned()) {
            // The agent may have filled it in this moment.
            Some(target) if target.label == set.label => set.incarnation += 1,
            Some(target) if target.is_described() => return,
            Some(target) => self.store().delete(&target),
            None => {}
        }
        self.store()
            .finish_activity(&set, transfer.purpose.activity(), problem, |it| it.transfer = None);
        // Offers have been declined while the instance was halted, or while its app awaited the data.
        self.pending.scan_offers(self.cx);
        self.store().notify_users(&set.owner);
    }

    fn await_place(&mut self, set: &VolumeSet, transfer: &Transfer) {
        if !self.jobs().collect_offers_for(&set.label, SEARCH) {
            return;
        }
        let reasons: Vec<_> =
            self.copying.state(&set.label).rejections.iter().map(|it| it.name()).collect();
        let problem = match (&transfer.host, reasons.join(", ")) {
            (Some(host), reasons) if reasons.is_empty() && **host == *set.host => format!(
                "its agent {host} has offered nothing; if that machine is down, try again once `ekiden volume list` shows it as lost"
            ),
            (Some(host), reasons) if reasons.is_empty() => {
                format!(
                    "no agent named `{host}` has offered anything; check the name, and that the agent is active"
                )
            }
            (None, reasons) if reasons.is_empty() => {
                "no other agent has offered anything; add one, or reactivate one".to_owned()
            }
            (Some(host), reasons) => format!(
                "the instance does not fit on {host} ({reasons}); make room, or name another agent"
            ),
            (None, reasons) => format!(
                "the instance fits on no other agent ({reasons}); make room, or loosen its constraints"
            ),
        };
        self.abort_transfer(set, Some(problem));
    }
}
