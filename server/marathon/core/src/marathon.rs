//! The scheduler: it hosts the parts for apps, jobs, volumes, content and the network, and passes commands to them.
//!
//! The scheduler owns the clock, the subscription to the master, the list of agents, and the writes of the present command. A
//! part changes only its own state, and reports what concerns others as events, which [`parts`] routes. After each command,
//! [`review`] reconciles the apps that the command has touched, until nothing is left to do. The writes of all parts then go into
//! the log together, before any other effect.

mod content;
mod jobs;
mod network;
mod offers;
mod outbox;
mod parts;
mod recovery;
mod review;
mod subscription;
mod volumes;

use content_core::Content;
use jobs_core::Jobs;
use model::{Instant, RequestId, Timestamp};
use network_core::Network;
use runtime::{Core, Hosted, Now, Output};
use volumes_core::Volumes;

use self::outbox::Outbox;
pub use self::recovery::Start;
use self::subscription::Subscription;
use crate::apps::Apps;
use crate::apps::handlers::AppsHandler;
use crate::command::{ChangeApps, ChangeGroup, Command};
use crate::edit::Edit;
use crate::effect::{Effect, Refusal, Reply};
use crate::settings::Settings;
use crate::snapshot::Snapshot;
use crate::wall_clock::WallClock;

/// Marathon's state machine.
#[derive(Debug)]
pub struct Marathon {
    settings: Settings,
    now: Instant,
    /// What readers see of all parts.
    state: Snapshot,
    subscription: Subscription,
    outbox: Outbox,
    apps: Hosted<Apps>,
    jobs: Hosted<Jobs>,
    volumes: Hosted<Volumes>,
    content: Hosted<Content>,
    network: Hosted<Network>,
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
        self.set_clocks();
        self.apps.get_mut().tracking.pending.begin_command(self.settings.max_instances_per_command);
        self.volumes.get_mut().begin_turn();
        self.with_jobs(Jobs::tick);
        self.dispatch(command);
        self.fire_timers();
        self.settle();
        self.ask_for_offers();
        self.with_volumes(Volumes::send_requests);
        self.with_apps(|apps| {
            apps.instances().update_queue();
            apps.placement().update_arriving();
        });
        self.outbox.wake_at(self.next_timer());
        self.outbox.take()
    }

    /// Returns a read-only snapshot of the state. This is cheap, because the maps are shared rather than copied.
    pub fn snapshot(&self) -> Snapshot {
        self.state.clone()
    }

    /// The number of tasks that are being killed and have not ended yet.
    pub fn kills_in_progress(&self) -> usize {
        self.apps.tracking.kills.len()
    }

    /// Begins or ends a read-only trial of a restored backup. It keeps away from what the old cluster may still use: the
    /// off-site repository, external volumes, and whatever jobs work on. It has to begin before the first command.
    pub fn rehearse(&mut self, is_on: bool) {
        self.with_jobs(|jobs, cx| jobs.set_held(cx, is_on));
        self.with_content(|content, _, _| content.rehearse(is_on));
        self.with_volumes(|volumes, cx| volumes.rehearse(cx, is_on));
    }

    /// See [`Self::rehearse`].
    pub fn is_rehearsal(&self) -> bool {
        self.state.jobs.is_held
    }

    /// Hands a command to the part that it is for.
    fn dispatch(&mut self, command: Command) {
        match command {
            Command::Within { request, scope, command } => match scope.check(&self.state, &command)
            {
                Ok(()) => self.dispatch(*command),
                Err(refusal) => self.outbox.reply(request, Err(refusal)),
            },
            Command::ChangeApps(ChangeApps { request, changes, force, caller }) => {
                let edit = Edit::of_apps(changes);
                let started = self.with_apps(|apps| {
                    apps.deployments().start_change(&edit, force, caller.as_ref())
                });
                self.outbox.reply(request, started.map(Reply::Deploying));
            }
            Command::ChangeGroup(ChangeGroup { request, id, change, force, caller }) => {
                let started = Edit::of_group(&self.state, &id, change).and_then(|edit| {
                    self.with_apps(|apps| {
                        apps.deployments().start_change(&edit, force, caller.as_ref())
                    })
                });
                self.outbox.reply(request, started.map(Reply::Deploying));
            }
            Command::KillTasks(kill) => {
                let outcome = self.with_apps(|apps| apps.kill_tasks(&kill));
                self.outbox.reply(kill.request, outcome);
            }
            Command::CancelDeployment { request, deployment, force, caller } => {
                let outcome = self.with_apps(|apps| {
                    apps.deployments().cancel_deployment(&deployment, force, caller.as_ref())
                });
                self.outbox.reply(request, outcome);
            }
            Command::ControlDeployment { request, deployment, control } => {
                self.ask_apps(request, |apps| {
                    apps.deployments().control_deployment(&deployment, control)
                });
            }
            Command::SetStrategy { request, app, strategy } => {
                self.ask_apps(request, |apps| apps.deployments().set_strategy(&app, strategy));
            }
            Command::ChangeDomain { request, change } => {
                self.ask_apps(request, |apps| apps.documents().change_domain(change));
            }
            Command::PutDocument(put) => {
                self.ask_apps(put.request, |apps| apps.documents().put_document(put));
            }
            Command::Balancer { request, name, report } => {
                self.ask_apps(request, |apps| apps.instances().balancer_reported(&name, report));
            }
            Command::ResetDelay { request, app } => {
                self.ask_apps(request, |apps| apps.instances().reset_delay(&app));
            }
            Command::Autoscale { request, orders } => self.ask_apps(request, |apps| {
                orders.into_iter().for_each(|order| apps.scaling().autoscale(order));
                Ok(())
            }),
            Command::SetAsleep { request, apps: ids, is_asleep } => {
                self.ask_apps(request, |apps| {
                    ids.iter().for_each(|app| apps.scaling().set_asleep(app, is_asleep));
                    Ok(())
                })
            }
            Command::StatusUpdate(update) => {
                self.with_apps(|apps| apps.instances().status_update(&update))
            }
            Command::Probed { probe, outcome } => {
                self.with_apps(|apps| apps.instances().probed(probe, outcome))
            }
            Command::InverseOffers(offers) => {
                self.with_apps(|apps| apps.placement().inverse_offers(offers))
            }
            Command::InverseOfferRescinded(offer) => {
                self.with_apps(|apps| apps.placement().inverse_offer_rescinded(&offer));
            }
            Command::Offers(offers) => self.offers(offers),
            // Offers are accepted or declined immediately, so the core never holds an offer that could be rescinded.
            Command::Rescinded(_) => {}

            Command::Job { request, change } => {
                let outcome = self.change_job(change);
                self.outbox.reply(request, outcome);
            }
            Command::ForJobs(command) => self.dispatch_to_jobs(*command),

            Command::ChangeVolume { request, volume, change } => {
                let outcome = self.with_volumes(|volumes, cx| volumes.change(cx, &volume, change));
                self.outbox.confirm(request, outcome);
            }
            Command::SetProtection { request, app, protection } => {
                let outcome =
                    self.with_volumes(|volumes, cx| volumes.protect(cx, &app, protection));
                self.outbox.confirm(request, outcome);
            }
            Command::BindToMachine { request, id, agent, path } => {
                let outcome = self.bind_to_machine(&id, &agent, path);
                self.outbox.confirm(request, outcome);
            }
            Command::ReleaseMachine { request, id, host } => {
                let outcome = self.release_machine(&id, host.as_deref());
                self.outbox.confirm(request, outcome);
            }
            Command::Reported(agent, report) => {
                self.with_volumes(|volumes, cx| volumes.reported(cx, &agent, report))
            }
            Command::OffsiteMoved => self.with_volumes(Volumes::offsite_moved),
            Command::OffsiteIs(location) => {
                self.with_volumes(|volumes, _| volumes.set_offsite(location.is_some()));
                self.with_content(|content, cx, _| content.offsite_is(cx, location));
            }

            Command::Content { request, change } => {
                let outcome = self.change_content(change);
                self.outbox.confirm(request, outcome);
            }
            Command::ContentReported(agent, report) => self.content_reported(&agent, report),

            Command::Isolate { request, isolation } => {
                self.with_network(|network, cx, _| network.isolate(cx, isolation));
                self.outbox.reply(request, Ok(Reply::Done));
            }
            Command::Encrypt { request, is_encrypted } => {
                self.with_network(|network, cx, apps| network.encrypt(cx, is_encrypted, apps));
                self.outbox.reply(request, Ok(Reply::Done));
            }
            Command::NetworkReported(agent, report) => self.network_reported(&agent, report),

            Command::Subscribed { framework, master } => self.subscribed(framework, &master),
            Command::Disconnected => self.disconnected(),
            Command::FrameworkRemoved => self.framework_removed(),
            Command::AgentsListed { agents, is_complete } => {
                self.agents_listed(agents, is_complete)
            }
            Command::AgentsGone(agents) => self.agents_gone(&agents),
            Command::Resume => self.resume(),
            Command::RehearsalEnded => self.rehearse(false),
            Command::WallClockRead(wall) => self.read_wall_clock(wall),
            Command::Tick => self.outbox.woken(),
        }
    }

    /// Has the apps carry out a request that has no result, and replies.
    fn ask_apps(
        &mut self,
        request: RequestId,
        command: impl FnOnce(&mut AppsHandler<'_>) -> Result<(), Refusal>,
    ) {
        let outcome = self.with_apps(command);
        self.outbox.confirm(request, outcome);
    }

    fn read_wall_clock(&mut self, wall: Timestamp) {
        self.state.clock = WallClock::new(self.now, wall);
        self.set_clocks();
        self.with_apps(|apps| apps.wall_clock_changed());
    }

    fn wall(&self) -> Timestamp {
        self.state.clock.read(self.now)
    }
}

#[cfg(test)]
mod tests;
