//! The state machine itself: its state, and how it processes a command.
//!
//! A command changes the state and marks the apps that it touched. [`Marathon::settle`] then reconciles each of these
//! apps against the app's deployment or definition, until there is nothing left to do. `effects` collects the I/O for
//! the caller to perform; durable writes come before the effects that depend on them.

mod absences;
mod autoscaling;
mod blame;
mod changes;
mod content;
mod conversion;
mod deployments;
mod documents;
mod domains;
mod draining;
mod endings;
mod every_agent;
mod instances;
mod job_gates;
mod jobs;
mod kills;
mod last_agents;
mod machine_ports;
mod machines;
mod mounts;
mod network;
mod numbers;
mod offers;
mod overdue;
mod overlapping;
mod own_volumes;
mod pending;
mod port_waits;
mod probing;
mod projects;
mod rebalancing;
mod reconciling;
mod recovery;
mod redo;
mod retention;
mod rollouts;
mod sleeping;
mod stages;
mod start_order;
mod statuses;
mod subscription;
mod vacating;
mod volumes;
mod writes;

use std::collections::BTreeMap;

use model::{AppId, Instant, RequestId, Timestamp};
use runtime::{Core, Now, Output};
use volumes_core::Volumes;
use wire::marathon::Event;

use crate::command::Command;
use crate::effect::{Call, Effect, Refusal, Reply};
use crate::entropy::Entropy;
use crate::settings::Settings;
use crate::snapshot::Snapshot;
use crate::timers::{Timer, Timers};
use matching::backoff::Backoffs;
use matching::launches::Launches;

pub use recovery::Start;

/// Marathon's state machine.
#[derive(Debug)]
pub struct Marathon {
    settings: Settings,
    entropy: Entropy,
    /// The state visible to readers, which is most of the core's state.
    state: Snapshot,
    now: Instant,
    writes: writes::Writes,
    effects: Vec<Effect>,
    timers: Timers,
    /// The time requested by the last `Effect::WakeAt`.
    wakes_at: Option<Instant>,
    tallies: BTreeMap<AppId, instances::Tally>,
    launches: Launches,
    rollouts: rollouts::Rollouts,
    pending: pending::Pending,
    backoffs: Backoffs,
    kills: kills::PendingKills,
    drains: draining::Drains,
    moves: rebalancing::Moves,
    vacating: vacating::Vacating,
    following: every_agent::Following,
    forsaken: absences::Forsaken,
    volumes: Volumes,
    network: network_core::Network,
    machine_ports: machine_ports::MachinePorts,
    last_agents: BTreeMap<AppId, matching::last_agents::LastAgents>,
    content: content_core::Content,
    jobs: jobs_core::Jobs,
    probes: probing::Probes,
    subscription: subscription::Subscription,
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
        // Tolerate a small drift between the core's clock and the wall clock, because resynchronising the clock
        // requires a pass over every instance.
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
        self.pending.begin_command(self.settings.max_instances_per_command);
        self.volumes.begin_turn();
        self.jobs.advance(self.clocks());
        match command {
            Command::Within { request, scope, command } => match scope.check(&self.state, &command)
            {
                Ok(()) => return self.apply(now, *command),
                Err(refusal) => self.refuse(request, refusal),
            },
            Command::ChangeApps(change) => self.change_apps(change),
            Command::KillTasks(kill) => self.kill_tasks(kill),
            Command::ChangeVolume { request, volume, change } => {
                self.confirm(request, |core| {
                    Ok(core.with_volumes(|it| it.change(&volume, change))?)
                });
            }
            Command::ChangeGroup(change) => self.change_group(change),
            Command::CancelDeployment { request, deployment, force, caller } => {
                let reply = self.cancel_deployment(&deployment, force, caller.as_ref());
                self.reply(request, reply.unwrap_or_else(Reply::Refused));
            }
            Command::ControlDeployment { request, deployment, control } => {
                self.confirm(request, |core| core.control_deployment(&deployment, control));
            }
            Command::SetStrategy { request, app, strategy } => {
                self.confirm(request, |core| core.set_strategy(&app, strategy));
            }
            Command::ChangeDomain { request, change } => {
                self.confirm(request, |core| core.change_domain(change));
            }
            Command::Autoscale { request, orders } => {
                orders.into_iter().for_each(|it| self.autoscale(it));
                self.reply(request, Reply::Done);
            }
            Command::SetAsleep { request, apps, is_asleep } => {
                apps.iter().for_each(|it| self.set_asleep(it, is_asleep));
                self.reply(request, Reply::Done);
            }
            Command::SetProtection { request, app, protection } => {
                self.confirm(request, |core| {
                    Ok(core.with_volumes(|it| it.protect(&app, protection))?)
                });
            }
            Command::Isolate { request, isolation } => self.isolate(request, isolation),
            Command::Encrypt { request, is_encrypted } => self.encrypt(request, is_encrypted),
            Command::BindToMachine { request, id, agent, path } => {
                self.confirm(request, |core| core.bind_to_machine(&id, &agent, path));
            }
            Command::ReleaseMachine { request, id, host } => {
                self.confirm(request, |core| core.release_machine(&id, host.as_deref()));
            }
            Command::PutDocument(put) => self.confirm(put.request, |core| core.put_document(put)),
            Command::Balancer { request, name, report } => {
                self.confirm(request, |core| core.balancer_reported(&name, report));
            }
            Command::Job { request, change } => self.change_job(request, change),
            Command::Content { request, change } => {
                self.confirm(request, |core| core.change_content(change))
            }
            Command::ForJobs(command) => self.pass_to_jobs(*command),
            Command::ResetDelay { request, app } => self.reset_delay(request, &app),
            Command::Subscribed { framework, master } => self.subscribed(framework, &master),
            Command::Disconnected => self.disconnected(),
            Command::FrameworkRemoved => self.framework_removed(),
            Command::Offers(offers) => self.offers(offers),
            // Offers are accepted or declined immediately, so the core never holds an offer that could be rescinded.
            Command::Rescinded(_) => {}
            Command::InverseOffers(offers) => self.inverse_offers(offers),
            Command::InverseOfferRescinded(offer) => self.inverse_offer_rescinded(&offer),
            Command::AgentsListed { agents, is_complete } => {
                self.agents_listed(agents, is_complete)
            }
            Command::AgentsGone(agents) => {
                self.with_volumes(|it| it.agents_gone(&agents));
                self.with_network(|network, _| network.expel(&agents));
            }
            Command::Tick => self.wakes_at = None, // This was the wake-up we asked for.
            Command::StatusUpdate(update) => self.status_update(&update),
            Command::Reported(agent, report) => self.with_volumes(|it| it.reported(&agent, report)),
            Command::NetworkReported(agent, report) => self.network_reported(&agent, report),
            Command::ContentReported(agent, report) => self.store_reported(&agent, report),
            Command::Probed { probe, outcome } => self.probed(probe, outcome),
            Command::Resume => {
                self.with_volumes(Volumes::resume);
                if self.volumes.is_resyncing() {
                    self.skip_unknown_runs();
                }
            }
            Command::OffsiteMoved => self.with_volumes(Volumes::offsite_moved),
            Command::OffsiteIs(location) => {
                self.with_volumes(|it| it.set_offsite(location.is_some()));
                self.with_content(|it, _| it.offsite_is(location));
            }
            Command::RehearsalEnded => self.rehearse(false),
            Command::WallClockRead(wall) => self.read_wall_clock(wall),
        }
        self.fire_timers();
        self.settle();
        self.ask_for_offers();
        self.with_volumes(Volumes::send_requests);
        self.update_queue();
        self.update_arriving();
        self.set_alarm();
        // Writes go first, because any reply or call may depend on them.
        let writes = self.writes.take().into_iter().map(Effect::Persist);
        writes.chain(std::mem::take(&mut self.effects)).collect()
    }

    /// Returns a read-only snapshot of the state. This is cheap, because the maps are shared rather than copied.
    pub fn snapshot(&self) -> Snapshot {
        self.state.clone()
    }

    /// The number of tasks that are being killed and have not ended yet.
    pub fn kills_in_progress(&self) -> usize {
        self.kills.len()
    }

    /// Reconciles every app that is marked as changed, and advances every deployment whose current step is done.
    /// Repeats until nothing is left to do.
    fn settle(&mut self) {
        loop {
            if let Some(app) = self.pending.next_touched() {
                self.review(&app);
            } else if self.with_volumes(Volumes::reconcile_next) {
                // Its step may have touched an app, which comes first.
            } else if let Some(deployment) = self.rollouts.next_due() {
                self.advance(&deployment);
            } else if !self.settle_jobs() {
                return;
            }
        }
    }

    fn review(&mut self, app: &AppId) {
        self.review_start(app);
        // Which volumes the app has decides which instances can come back.
        self.review_volumes(app);
        self.follow_conversion(app);
        self.review_mounts(app);
        self.review_last_agents(app);
        self.reconcile(app);
        self.prefer_suspended(app);
        // The rest follows from the instances as they are now.
        self.update_vacating(app);
        self.volumes.review_copies(app);
        self.review_role(app);
        self.release_dependants(app);
        self.wake_dependants(app);
        self.review_network_of(app);
        self.review_content_of(app);
    }

    fn fire_timers(&mut self) {
        if self.volumes.next_timer().is_some_and(|at| at <= self.now) {
            self.with_volumes(Volumes::tick);
        }
        while let Some(timer) = self.timers.take_due(self.now) {
            match timer {
                Timer::Revive(_) => {} // Handled after every command by `ask_for_offers`.
                Timer::Backoff(app) => self.refresh_launchable(&app),
                Timer::MachinePorts(_) | Timer::DeclinedOffers(_) => {
                    self.subscription.wants_offers = true
                }
                Timer::Kills => self.send_kills(),
                Timer::Launch(instance) => self.check_launch(&instance),
                Timer::Unreachable(instance) => self.check_unreachable(&instance),
                Timer::Probe(instance, check) => self.probe(&instance, check),
                Timer::Relay(probe) => self.repeat_probe(probe),
                Timer::Reconcile => self.reconcile_tasks(),
                Timer::App(app) => self.pending.touch(&app),
                Timer::Drain(task) => self.end_drain(&task),
                Timer::Balancer(name) => self.forget_balancer(&name),
                Timer::Vacating => self.review_vacating(),
                Timer::InverseOffers => self.stop_vacating_unconfirmed(),
                Timer::Holder(app) => self.destroy_holder(&app),
                Timer::Confirm => self.confirm_tasks(),
                Timer::WriteBehind => self.write_behind(),
                Timer::Postponed => self.pending.resume_postponed(),
            }
        }
        if self.network.next_timer().is_some_and(|at| at <= self.now) {
            self.with_network(|network, apps| network.tick(apps));
        }
        if self.content.next_timer().is_some_and(|at| at <= self.now) {
            self.with_content(|content, needs| content.tick(needs));
        }
    }

    fn set_alarm(&mut self) {
        let timers = [
            self.timers.next(),
            self.jobs.next_timer(),
            self.content.next_timer(),
            self.network.next_timer(),
            self.volumes.next_timer(),
        ];
        let next = timers.into_iter().flatten().min();
        if let Some(at) = next.filter(|_| next != self.wakes_at) {
            self.effects.push(Effect::WakeAt(at));
        }
        self.wakes_at = next;
    }

    fn clocks(&self) -> Now {
        Now { instant: self.now, wall: self.wall() }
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

    /// Runs a request that has no result value, and replies with success or the refusal.
    fn confirm(&mut self, to: RequestId, run: impl FnOnce(&mut Self) -> Result<(), Refusal>) {
        let reply = run(self).map_or_else(Reply::Refused, |()| Reply::Done);
        self.reply(to, reply);
    }

    fn refuse(&mut self, to: RequestId, refusal: Refusal) {
        self.reply(to, Reply::Refused(refusal));
    }
}

#[cfg(test)]
mod tests;
