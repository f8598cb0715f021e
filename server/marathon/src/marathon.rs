//! The state machine itself: its state, and how it processes a command.
//!
//! A command changes the state and marks the apps that it touched. [`Marathon::settle`] then reconciles each of
//! them with its deployment or its definition until there is nothing left to do. `effects` collects everything
//! that must happen outside; durable writes come before the effects that depend on them.

mod deployments;
mod groups;
mod instances;
mod kills;
mod offers;
mod overdue;
mod probing;
mod recovery;
mod redo;
mod statuses;
mod subscription;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{AppId, InstanceId, Instant, RequestId, Timestamp};
use runtime::{Core, Now, Output};
use wire::marathon::Event;

use crate::backoff::Backoffs;
use crate::command::Command;
use crate::effect::{Call, Effect, Refusal, Reply};
use crate::entropy::Entropy;
use crate::identity::DeploymentId;
use crate::queue::OfferStatistics;
use crate::settings::Settings;
use crate::snapshot::Snapshot;
use crate::timers::{Timer, Timers};
use crate::tree::Tree;

pub use recovery::Start;

/// Marathon's state machine.
#[derive(Debug)]
pub struct Marathon {
    settings: Settings,
    entropy: Entropy,
    /// What readers see, which is most of the core's state.
    state: Snapshot,
    /// The definitions of `state.apps`.
    tree: Tree,
    now: Instant,
    writes: writes::Writes,
    effects: Vec<Effect>,
    timers: Timers,
    /// The time requested by the last `Effect::WakeAt`.
    wakes_at: Option<Instant>,
    tallies: BTreeMap<AppId, instances::Tally>,
    /// Instances waiting to be launched, by app.
    waiting: BTreeMap<AppId, BTreeSet<InstanceId>>,
    /// Apps in `waiting` whose back-off is over.
    launchable: BTreeSet<AppId>,
    /// The app whose instance was last placed on an offer.
    last_placed: Option<AppId>,
    backoffs: Backoffs,
    statistics: BTreeMap<AppId, Arc<OfferStatistics>>,
    kills: kills::Orders,
    probes: probing::Probes,
    subscription: subscription::Subscription,
    /// Instances with changes that have not been written yet.
    unwritten: BTreeSet<InstanceId>,
    /// Apps to reconcile before the command is done.
    touched: BTreeSet<AppId>,
    /// Apps that hit the per-command limit on decommissioning instances; the next command handles the rest.
    postponed: BTreeSet<AppId>,
    /// How many more instances this command may decommission.
    decommissions_left: usize,
    /// For each deployment, the apps whose action in the current step has not reached its target yet.
    unfinished: BTreeMap<DeploymentId, BTreeSet<AppId>>,
    /// The number of parts in which each deployment is stored.
    stored_parts: BTreeMap<DeploymentId, u32>,
    /// Deployments whose current step is done.
    stepping: BTreeSet<DeploymentId>,
    /// Apps whose queue entry may have changed.
    requeued: BTreeSet<AppId>,
}

/// How far the wall clock may drift from the monotonic clock before the core resynchronizes.
const WALL_CLOCK_TOLERANCE_MS: u64 = 100;

impl Core for Marathon {
    type Command = Command;
    type Effect = Effect;
    type Write = model::RecordWrite;
    type Timer = ();
    type Snapshot = Snapshot;

    fn handle(&mut self, now: Now, command: Command) -> Vec<Effect> {
        // Resynchronizing means visiting every instance.
        if self.state.clock.read(now.instant).as_millis().abs_diff(now.wall.as_millis())
            > WALL_CLOCK_TOLERANCE_MS
        {
            self.now = self.now.max(now.instant);
            self.read_wall_clock(now.wall);
        }
        self.apply(now.instant, command)
    }

    fn snapshot(&self) -> Self::Snapshot {
        Self::snapshot(self)
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "every other effect is for the driver")]
    fn classify(effect: Effect) -> Output<Self::Write, Self::Timer, Effect> {
        match effect {
            Effect::Persist(write) => write.into(),
            Effect::WakeAt(at) => Output::Timer(at, ()),
            other => Output::Other(other),
        }
    }

    fn timer_fired((): ()) -> Command {
        Command::Tick
    }
}

impl Marathon {
    /// Applies one command at `now` and returns the effects to carry out.
    ///
    /// Deterministic: equal state, seed, time and command give equal state and effects.
    pub fn apply(&mut self, now: Instant, command: Command) -> Vec<Effect> {
        self.now = self.now.max(now);
        self.decommissions_left = self.settings.max_instances_per_command;
        match command {
            Command::ChangeApps(change) => self.change_apps(change),
            Command::KillTasks(kill) => self.kill_tasks(kill),
            Command::CancelDeployment { request, deployment, force } => {
                self.cancel_deployment(request, deployment, force);
            }
            Command::ResetDelay { request, app } => self.reset_delay(request, &app),
            Command::Subscribed { framework, master } => self.subscribed(framework, &master),
            Command::Disconnected => self.disconnected(),
            Command::FrameworkRemoved => self.framework_removed(),
            Command::Offers(offers) => self.offers(offers),
            // Offers are answered immediately, so there is nothing to withdraw.
            Command::Rescinded(_) => {}
            Command::Tick => self.wakes_at = None, // This was the wake-up we asked for.
            Command::StatusUpdate(update) => self.status_update(&update),
            Command::Probed { probe, outcome } => self.probed(probe, outcome),
            Command::WallClockRead(wall) => self.read_wall_clock(wall),
        }
        self.fire_timers();
        self.settle();
        self.ask_for_offers();
        self.update_queue();
        self.set_alarm();
        // Writes go first, because any reply or call may depend on them.
        let writes = self.writes.take().into_iter().map(Effect::Persist);
        writes.chain(std::mem::take(&mut self.effects)).collect()
    }

    /// The state that readers may see. Cheap, because its maps are shared.
    pub fn snapshot(&self) -> Snapshot {
        self.state.clone()
    }

    /// The number of tasks that are being killed and have not ended yet.
    pub fn kills_under_way(&self) -> usize {
        self.kills.len()
    }

    /// Reconciles every touched app and advances every deployment whose step is done, until nothing is left to do.
    fn settle(&mut self) {
        loop {
            if let Some(app) = self.touched.pop_first() {
                self.reconcile(&app);
            } else if let Some(deployment) = self.stepping.pop_first() {
                self.advance(&deployment);
            } else {
                return;
            }
        }
    }

    fn fire_timers(&mut self) {
        while let Some(timer) = self.timers.take_due(self.now) {
            match timer {
                Timer::Revive => {} // Handled after every command by `ask_for_offers`.
                Timer::Backoff(app) => self.refresh_launchable(&app),
                Timer::Kills => self.send_kills(),
                Timer::Launch(instance) => self.check_launch(&instance),
                Timer::Unreachable(instance) => self.check_unreachable(&instance),
                Timer::Probe(instance, check) => self.probe(&instance, check),
                Timer::Reconcile => self.reconcile_tasks(),
                Timer::Confirm => self.confirm_tasks(),
                Timer::WriteBehind => self.write_behind(),
                Timer::Postponed => self.touched.append(&mut self.postponed),
            }
        }
    }

    fn set_alarm(&mut self) {
        let next = self.timers.next();
        if let Some(at) = next.filter(|_| next != self.wakes_at) {
            self.effects.push(Effect::WakeAt(at));
        }
        self.wakes_at = next;
    }

    fn wall(&self) -> Timestamp {
        self.state.clock.read(self.now)
    }

    fn publish(&mut self, event: Event) {
        self.effects.push(Effect::Publish(Box::new(event)));
    }

    fn call(&mut self, call: Call) {
        self.effects.push(Effect::Call(call));
    }

    fn reply(&mut self, to: RequestId, reply: Reply) {
        self.effects.push(Effect::Reply { to, reply });
    }

    fn refuse(&mut self, to: RequestId, refusal: Refusal) {
        self.reply(to, Reply::Refused(refusal));
    }
}

#[cfg(test)]
mod tests;
