//! Takes a move or a restore through its phases.
//!
//! **Invariants:**
//! * The new residence takes over only once the old instance has surely ended: its agent has said so, its lease has run
//!   out, or a person has given their word.
//! * A transfer that fails leaves the old residence as it was. It is committed by the write that makes the new one held.

use std::sync::Arc;
use std::time::Duration;

use model::AppId;
use model::copying::{Order, Outcome};
use wire::volumes::{Activity, Reason};

use crate::copies::{Copies, Lease, Phase, Purpose, Series, Transfer};
use crate::marathon::Marathon;
use crate::residence::{Residence, Standing};

/// The wait before a transfer that nobody has asked for is tried again.
pub(super) const RETRY: Duration = Duration::from_secs(10);

impl Marathon {
    /// Begins the move or the restore that the app's protection calls for. Returns whether it has.
    pub(super) fn begin_due_transfer(&mut self, home: &Residence) -> bool {
        let snapshot = self
            .state
            .restorable(home, None)
            .map(|it| it.wish.id)
            .filter(|_| self.needs_rescue(home));
        let purpose = match snapshot {
            Some(snapshot) => Purpose::Rescue { snapshot },
            // One at a time, so that a replicated database keeps its quorum.
            None if self.needs_move(home) && !self.copying.is_awaited_by(&home.app) => {
                Purpose::Move
            }
            None => return false,
        };
        let failed_at = home.copies.problems.get(&purpose.activity()).map(|(at, _)| at.as_millis());
        let is_due = failed_at.is_none_or(|at| self.has_waited(&home.label, at, RETRY));
        if is_due {
            self.begin_transfer(home, purpose, home.app.clone(), None);
        }
        is_due
    }

    pub(super) fn is_in_the_way(&self, home: &Residence) -> bool {
        let is_there = self
            .state
            .tenant(home)
            .is_some_and(|it| it.condition.is_active() && !it.condition.is_unreachable());
        is_there && home.is_held() && self.vacating.includes(&home.agent)
    }

    pub(super) fn needs_move(&self, home: &Residence) -> bool {
        self.state.protection_of(&home.app).move_on_drain
            && home.is_confirmed
            && self.is_in_the_way(home)
    }

    fn needs_rescue(&self, home: &Residence) -> bool {
        let is_down = self.state.tenant(home).is_some_and(|it| {
            it.is_wanted()
                && (it.condition.is_unreachable()
                    || (it.waits_for_launch() && self.is_fenced(&home.agent)))
        });
        is_down && home.copies.lease == Lease::On
    }

    pub(super) fn begin_transfer(
        &mut self,
        home: &Residence,
        purpose: Purpose,
        app: AppId,
        host: Option<String>,
    ) {
        tracing::info!(
            "transferring the volumes of {} on {} to {app}: {purpose:?}",
            home.instance,
            home.host
        );
        let taken = purpose.snapshot().and_then(|id| home.copies.snapshot(Some(id)));
        let from = taken.map(|it| it.copies.clone()).unwrap_or_default();
        let (id, since, phase) = (self.entropy.random_uuid(), self.wall(), purpose.first_phase());
        let transfer = Transfer { id, since, purpose, app, host, target: None, phase, from };
        self.change_copies(home, |it| it.transfer = Some(transfer));
    }

    pub(super) fn advance_transfer(&mut self, home: &Residence, transfer: &Transfer) {
        let target = transfer.target.as_ref().map(|(label, _)| self.residence(label));
        match target {
            Some(Some(target))
                if matches!(target.standing, Standing::Held | Standing::Kept { .. }) =>
            {
                self.retire(home, transfer)
            }
            _ if self.is_pointless(home, transfer) => self.abandon(home, None),
            None => self.await_place(home, transfer),
            Some(Some(target)) if target.standing == Standing::Incoming => {
                match self.work(home, transfer, &target) {
                    None => {}
                    Some(Ok(outcome)) => self.end_phase(home, transfer.clone(), &target, outcome),
                    Some(Err(problem)) => self.abandon(home, Some(problem)),
                }
            }
            Some(_) => self.abandon(
                home,
                Some("the new agent has not made the volumes; try again".to_owned()),
            ),
        }
    }

    fn is_pointless(&self, home: &Residence, transfer: &Transfer) -> bool {
        let has_app = self.state.tree.get(&transfer.app).is_some_and(|it| home.can_serve(&it.spec));
        !has_app
            || match transfer.purpose {
                Purpose::Move | Purpose::Restore { .. } => !home.is_held(),
                Purpose::Rescue { .. } => !self.needs_rescue(home),
                Purpose::Copy { .. } => home.copies.series.is_none(),
            }
    }

    /// Does the work of the present phase, and returns its result once there is one.
    fn work(
        &mut self,
        home: &Residence,
        transfer: &Transfer,
        target: &Residence,
    ) -> Option<Result<Outcome, String>> {
        let from = transfer.from.clone();
        let send = |is_final: bool| {
            from.first()
                .cloned()
                .map(|(to, parts)| Order::Send { to, after: is_final.then_some(parts) })
        };
        let (of, order) = match transfer.phase {
            Phase::Open => (target, Order::Hold),
            Phase::Send => (home, send(false)?),
            Phase::SendRest => (home, send(true)?),
            Phase::Fetch => (target, Order::Fill { from, is_final: false }),
            Phase::Fill => (target, Order::Fill { from, is_final: true }),
            Phase::Stop if self.has_surely_ended(home, transfer.purpose) => {
                return Some(Ok(Outcome::Done));
            }
            Phase::Stop
                if matches!(transfer.purpose, Purpose::Rescue { .. }) || self.stop_tenant(home) =>
            {
                return None;
            }
            Phase::Stop => (home, Order::AwaitIdle),
        };
        let series = home.copies.series.as_ref().filter(|_| transfer.purpose != Purpose::Move);
        let id = format!("{}/{:?}", transfer.id, transfer.phase);
        let job = super::job(id.clone(), series.map_or(&transfer.id, |it| &it.id), Some(of), order);
        let result = self.pursue(&home.label, (&of.agent, &of.host), job);
        let is_at_target = of.label == target.label;
        if is_at_target && matches!(result, Some(Err(_))) {
            self.copying.peers.blame(&target.agent, self.now);
        } else if is_at_target
            && !target.is_confirmed
            && self.copying.talks.status(&of.agent, &id).is_some()
        {
            self.store_residence(Residence { is_confirmed: true, ..target.clone() });
        }
        result
    }

    /// Whether an instance whose agent cannot say so is known to run no longer.
    fn has_surely_ended(&self, home: &Residence, purpose: Purpose) -> bool {
        let has_expired = home.copies.lease == Lease::On && self.is_fenced(&home.agent);
        match purpose {
            Purpose::Restore { machine_is_off: true, .. } if self.state.is_lost(home) => true,
            Purpose::Restore { .. } | Purpose::Rescue { .. } => has_expired,
            Purpose::Move | Purpose::Copy { .. } => false,
        }
    }

    /// Kills the task of a residence, and returns whether its end has to be awaited.
    fn stop_tenant(&mut self, home: &Residence) -> bool {
        // The agent says when these have ended.
        self.evict_borrowers(home);
        let live = self
            .state
            .tenant(home)
            .filter(|it| it.condition.is_active() && !it.condition.is_unreachable());
        let Some(tenant) = live.cloned() else { return false };
        if let Some(run) =
            tenant.run.as_ref().filter(|_| tenant.is_wanted() && !self.is_being_killed(&tenant))
        {
            self.kill(run);
            self.pending.touch(&home.app);
        }
        true
    }

    fn end_phase(
        &mut self,
        home: &Residence,
        mut transfer: Transfer,
        target: &Residence,
        outcome: Outcome,
    ) {
        match outcome {
            Outcome::Done => {}
            Outcome::Held(place) => transfer.from = vec![(place, Vec::new())],
            Outcome::Copied { copies, .. } => {
                transfer.from = copies
                    .into_iter()
                    .filter_map(|(place, it)| Some((place, it.ok()?.parts)))
                    .collect();
            }
        }
        let Some(phase) = transfer.purpose.phase_after(transfer.phase) else {
            self.hand_over(home, &transfer, target);
            return self.retire(home, &transfer);
        };
        self.change_copies(home, |it| it.transfer = Some(Transfer { phase, ..transfer }));
    }

    /// Commits a transfer.
    fn hand_over(&mut self, home: &Residence, transfer: &Transfer, target: &Residence) {
        tracing::info!(
            "{} on {} has the data of {} now",
            target.instance,
            target.host,
            home.instance
        );
        let held = Residence {
            standing: Standing::Held,
            is_confirmed: true,
            turn: self.register.turn,
            ..target.clone()
        };
        if matches!(transfer.purpose, Purpose::Copy { .. }) {
            let has_vacancy = self
                .state
                .tree
                .get(&transfer.app)
                .is_some_and(|it| self.state.has_vacancy(&it.spec));
            return if has_vacancy {
                self.store_residence(held)
            } else {
                self.keep(&held, Reason::Restored)
            };
        }
        let series = home.copies.series.clone().map(|it| Series {
            base: transfer.purpose.snapshot().or(it.base),
            complete_up_to: None,
            ..it
        });
        let copies = Arc::new(Copies { series, ..Copies::default() });
        let suspended = self.state.tenant(home).is_none().then_some(home);
        let Residence { turn, was_running, created_at, .. } = *suspended.unwrap_or(&held);
        self.store_residence(Residence { copies, turn, was_running, created_at, ..held });
    }

    /// Completes a transfer that has been committed.
    fn retire(&mut self, home: &Residence, transfer: &Transfer) {
        let reason = match transfer.purpose {
            Purpose::Copy { .. } => {
                return self.conclude(home, Activity::Restore, None, |it| it.transfer = None);
            }
            Purpose::Move => Reason::Moved,
            Purpose::Restore { .. }
                if !self.state.is_lost(home) && !self.is_fenced(&home.agent) =>
            {
                Reason::Replaced
            }
            Purpose::Restore { .. } | Purpose::Rescue { .. } => Reason::Lost,
        };
        let copies = Copies {
            lease: home.copies.lease,
            is_away: reason == Reason::Lost,
            ..Copies::default()
        };
        self.keep(&Residence { copies: Arc::new(copies), ..home.clone() }, reason);
    }

    /// Ends a transfer that has not been committed. Its volumes have never been used, so they go at once.
    pub(super) fn abandon(&mut self, home: &Residence, problem: Option<String>) {
        let Some(transfer) = &home.copies.transfer else { return };
        if let Some(target) = transfer.target.as_ref().and_then(|(label, _)| self.residence(label))
        {
            self.delete_residence(&target);
        }
        self.conclude(home, transfer.purpose.activity(), problem, |it| it.transfer = None);
        // Offers have been declined while the instance was halted, or while its app awaited the data.
        self.survey();
        self.pending.touch(&home.app);
    }
}
