//! Takes a move or a restore through its phases.
//!
//! **Invariants:**
//! * The new set takes over only once the old instance has surely ended: its agent has said so, its lease has run
//!   out, or a person has given their word.
//! * A transfer that fails leaves the old set as it was. It is committed by the write that makes the new one held.

use std::sync::Arc;
use std::time::Duration;

use model::copying::{Order, Outcome};
use wire::volumes::{Activity, Reason};

use crate::copies::SnapshotRequest;
use crate::copies::{Copies, Lease, Phase, Purpose, Series, Transfer};
use crate::{Context, Event, Lifecycle, VolumeSet, Volumes};

/// The wait before a transfer that nobody has asked for is tried again.
pub(super) const RETRY: Duration = Duration::from_secs(10);

impl Volumes {
    /// Begins the move or the restore that the app's protection calls for. Returns whether it has.
    pub(super) fn begin_due_transfer(&mut self, cx: &mut Context, set: &VolumeSet) -> bool {
        let purpose = match self.due_rescue(cx, set) {
            Some(rescue) => rescue,
            // One at a time, so that a replicated database keeps its quorum.
            None if self.needs_move(set) && !self.copying.is_awaited_by(&set.owner) => {
                Purpose::Move
            }
            None => return false,
        };
        let failed_at = set.copies.problems.get(&purpose.activity()).map(|(at, _)| at.as_millis());
        let is_due = failed_at.is_none_or(|at| self.has_waited(cx, &set.label, at, RETRY));
        let others = if purpose == Purpose::Move {
            self.inventory.moving_with(set).ok()
        } else {
            let all = self.inventory.neighbours(set);
            // Which snapshot they all have is known only once their repositories have been read.
            let is_known = all.iter().flat_map(|it| &it.copies.series).all(|it| !it.awaits_listing);
            let idle =
                all.into_iter().filter(|it| it.copies.transfer.is_none() && it.doubt().is_none());
            is_known.then(|| {
                idle.filter_map(|it| self.due_rescue(cx, &it).map(|purpose| (it, purpose)))
                    .collect()
            })
        };
        others
            .filter(|_| is_due)
            .inspect(|it| self.begin_group(cx, set, purpose, it, None))
            .is_some()
    }

    fn due_rescue(&self, cx: &Context, set: &VolumeSet) -> Option<Purpose> {
        let snapshot = self.inventory.restorable(set, None)?.request.id;
        (self.needs_rescue(cx, set) && self.may_rescue(cx, set, snapshot))
            .then_some(Purpose::Rescue { snapshot })
    }

    pub(super) fn is_in_the_way(&self, set: &VolumeSet) -> bool {
        let is_there =
            self.inventory.attachment(set).is_some_and(|it| it.has_task() && !it.is_unreachable());
        is_there
            && set.is_held()
            && self.agents.is_vacated(&set.agent)
            && !self.inventory.is_of_its_machine(&set.owner)
    }

    pub(super) fn needs_move(&self, set: &VolumeSet) -> bool {
        self.inventory.protection_of(&set.owner).move_on_drain
            && set.is_confirmed
            && self.is_in_the_way(set)
    }

    fn needs_rescue(&self, cx: &Context, set: &VolumeSet) -> bool {
        let is_down = self.inventory.attachment(set).is_some_and(|it| {
            it.is_wanted
                && (it.is_unreachable()
                    || (it.waits_for_launch() && self.is_fenced(cx, &set.agent)))
        });
        is_down && set.copies.lease == Lease::On
    }

    /// Whether the machine has been waited for long enough, and `snapshot` lacks few enough writes.
    fn may_rescue(&self, cx: &Context, set: &VolumeSet, snapshot: i64) -> bool {
        let (protection, silence) =
            (self.inventory.protection_of(&set.owner), self.silence_of(cx, &set.agent));
        let age = Duration::from_millis(cx.wall.as_millis().abs_diff(snapshot));
        let seconds = |it: u32| Duration::from_secs(it.into());
        protection.restore_after_seconds.is_none_or(|it| silence >= seconds(it))
            && protection
                .max_loss_seconds
                .is_none_or(|it| age.saturating_sub(silence) <= seconds(it))
    }

    /// A transfer for the set's own owner.
    pub(super) fn new_transfer(
        &mut self,
        cx: &Context,
        set: &VolumeSet,
        purpose: Purpose,
        host: Option<String>,
    ) -> Transfer {
        let taken = purpose.snapshot().and_then(|id| set.copies.snapshot(Some(id)));
        let from = taken.map(|it| it.copies.clone()).unwrap_or_default();
        let (id, since, phase) = (self.env.entropy.random_uuid(), cx.wall, purpose.first_phase());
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

    pub(super) fn begin_transfer(&mut self, cx: &mut Context, set: &VolumeSet, transfer: Transfer) {
        tracing::info!(
            "transferring the volumes of {} on {} to {}: {:?}",
            set.instance,
            set.host,
            transfer.owner,
            transfer.purpose
        );
        self.change_copies(cx, set, |it| it.transfer = Some(transfer));
    }

    pub(super) fn advance_transfer(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        transfer: &Transfer,
    ) {
        let target = transfer.target.as_ref().map(|(label, _)| self.set(label));
        match target {
            Some(Some(target)) if target.label == set.label => self.fill_unused(cx, set, transfer),
            Some(Some(target))
                if matches!(target.lifecycle, Lifecycle::Held | Lifecycle::Kept { .. }) =>
            {
                self.retire(cx, set, transfer)
            }
            _ if self.is_pointless(cx, set, transfer) => self.abandon(cx, set, None),
            None => self.await_place(cx, set, transfer),
            Some(Some(_)) if self.is_ahead(transfer) => {}
            Some(Some(target)) if target.lifecycle == Lifecycle::Incoming => {
                match self.work(cx, set, transfer, &target) {
                    None => {}
                    Some(Ok(outcome)) => {
                        self.end_phase(cx, set, transfer.clone(), &target, outcome)
                    }
                    Some(Err(problem)) => {
                        self.abandon(cx, set, Some(problem));
                        self.verify_after(cx, &set.label, transfer);
                    }
                }
            }
            Some(_) => self.abandon(
                cx,
                set,
                Some("the new agent has not made the volumes; try again".to_owned()),
            ),
        }
    }

    fn is_pointless(&self, cx: &Context, set: &VolumeSet, transfer: &Transfer) -> bool {
        !self.can_take(&transfer.owner, set)
            || self.leaves_any_behind(transfer)
            || match transfer.purpose {
                // The commit of a companion changes what the users wait for.
                Purpose::Rescue { .. }
                    if transfer.phase != Phase::Ready || self.is_ahead(transfer) =>
                {
                    !self.needs_rescue(cx, set)
                }
                Purpose::Move
                | Purpose::Restore { .. }
                | Purpose::Rescue { .. }
                | Purpose::Import => !set.is_held(),
                Purpose::Copy { snapshot } => set.copies.snapshot(Some(snapshot)).is_none(),
            }
    }

    /// Does the work of the present phase, and returns its result once there is one.
    fn work(
        &mut self,
        cx: &mut Context,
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
            Phase::Stop if self.has_surely_ended(cx, set, transfer.purpose) => {
                return Some(Ok(Outcome::Done));
            }
            Phase::Stop
                if matches!(transfer.purpose, Purpose::Rescue { .. })
                    || self.stop_users(cx, set) =>
            {
                return None;
            }
            Phase::Stop => (set, Order::AwaitIdle),
        };
        let series =
            transfer.purpose.snapshot().and_then(|id| set.copies.find(Some(id))).map(|(it, _)| it);
        let id = format!("{}/{:?}", transfer.id, transfer.phase);
        let job = super::job(id.clone(), series.map_or(&transfer.id, |it| &it.id), Some(of), order);
        let result = self.pursue(cx, &set.label, (&of.agent, &of.host), job);
        let is_at_target = of.label == target.label;
        if is_at_target && matches!(result, Some(Err(_))) {
            self.copying.peers.blame(&target.agent, cx.now);
        } else if is_at_target
            && !target.is_confirmed
            && self.copying.channels.status(&of.agent, &id).is_some()
        {
            self.store(cx, VolumeSet { is_confirmed: true, ..target.clone() });
        }
        result
    }

    /// Whether an instance whose agent cannot say so is known to run no longer.
    fn has_surely_ended(&self, cx: &Context, set: &VolumeSet, purpose: Purpose) -> bool {
        let has_expired = set.copies.lease == Lease::On && self.is_fenced(cx, &set.agent);
        match purpose {
            Purpose::Restore { machine_is_off: true, .. } if self.inventory.is_lost(set) => true,
            // The agent may not even know the volumes any more.
            Purpose::Restore { .. } if set.disk.fault.is_some() && !self.has_task(set) => true,
            Purpose::Restore { .. } | Purpose::Rescue { .. } => has_expired,
            Purpose::Move | Purpose::Copy { .. } | Purpose::Import => false,
        }
    }

    /// Kills the task of a set, and returns whether its end has to be awaited.
    fn stop_users(&mut self, cx: &mut Context, set: &VolumeSet) -> bool {
        // The agent says when these have ended.
        self.evict_users(cx, set);
        let is_live =
            self.inventory.attachment(set).is_some_and(|it| it.has_task() && !it.is_unreachable());
        cx.emit_all(is_live.then(|| Event::Stop(set.instance.clone())));
        is_live
    }

    fn end_phase(
        &mut self,
        cx: &mut Context,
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
        self.companions(&transfer).iter().for_each(|(it, _)| self.copying.wake(it.label.clone()));
        let last =
            (!transfer.group.is_empty() && transfer.phase != Phase::Ready).then_some(Phase::Ready);
        let Some(phase) = transfer.purpose.phase_after(transfer.phase).or(last) else {
            self.hand_over(cx, set, &transfer, target);
            return self.retire(cx, set, &transfer);
        };
        self.change_copies(cx, set, |it| it.transfer = Some(Transfer { phase, ..transfer }));
    }

    /// Commits a transfer.
    fn hand_over(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        transfer: &Transfer,
        target: &VolumeSet,
    ) {
        tracing::info!(
            "{} on {} has the data of {} now",
            target.instance,
            target.host,
            set.instance
        );
        cx.emit(Event::Filled(target.agent.clone()));
        if !matches!(transfer.purpose, Purpose::Copy { .. }) {
            self.evict_users(cx, set);
        }
        let held = VolumeSet {
            lifecycle: Lifecycle::Held,
            is_confirmed: true,
            turn: self.sets.turn(),
            ..target.clone()
        };
        if matches!(transfer.purpose, Purpose::Copy { .. }) {
            let has_vacancy = self.has_vacancy(&transfer.owner);
            return if has_vacancy {
                self.store(cx, held)
            } else {
                self.keep(cx, &held, Reason::Restored)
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
        let (lineage, created_at) = (self.successor_of(set), set.created_at);
        self.store(cx, VolumeSet { copies, lineage, turn, was_running, created_at, ..held });
    }

    /// Completes a transfer that has been committed.
    fn retire(&mut self, cx: &mut Context, set: &VolumeSet, transfer: &Transfer) {
        let reason = match transfer.purpose {
            Purpose::Copy { .. } => {
                return self.conclude(cx, set, Activity::Restore, None, |it| it.transfer = None);
            }
            // Its machine belongs to the cluster from which this one was restored. If the disk turns up, it describes itself.
            Purpose::Restore { .. } if set.copies.is_away => return self.forget(cx, &set.label),
            Purpose::Move => Reason::Moved,
            Purpose::Import => Reason::Replaced,
            Purpose::Restore { .. }
                if !self.inventory.is_lost(set) && !self.is_fenced(cx, &set.agent) =>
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
        self.keep(cx, &VolumeSet { copies: Arc::new(copies), ..set.clone() }, reason);
        // All snapshots so far show the data that has been replaced, and a rescue would bring that back.
        if transfer.purpose == Purpose::Import
            && let Some(new) = transfer.target.as_ref().and_then(|(label, _)| self.set(label))
            && new.copies.series.is_some()
        {
            self.request_snapshots(cx, &new, |_| SnapshotRequest::default());
        }
    }

    /// Ends a transfer that has not been committed. Its volumes have never been used, so they go at once.
    pub(in crate::volumes) fn abandon(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        problem: Option<String>,
    ) {
        let Some(transfer) = &set.copies.transfer else { return };
        for (other, its) in self.companions(transfer) {
            self.abandon_one(
                cx,
                &other,
                &its,
                problem.as_ref().map(|it| format!("{}: {it}", set.owner)),
            );
        }
        self.abandon_one(cx, set, transfer, problem);
    }

    fn abandon_one(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        transfer: &Transfer,
        problem: Option<String>,
    ) {
        let mut set = set.clone();
        match transfer.target.as_ref().and_then(|(label, _)| self.set(label)) {
            // The agent may have filled it in this moment.
            Some(target) if target.label == set.label => set.incarnation += 1,
            Some(target) if target.is_described() => return,
            Some(target) => self.delete(cx, &target),
            None => {}
        }
        self.conclude(cx, &set, transfer.purpose.activity(), problem, |it| it.transfer = None);
        // Offers have been declined while the instance was halted, or while its app awaited the data.
        self.scan_offers(cx);
        self.announce(cx, &set.owner);
    }
}
