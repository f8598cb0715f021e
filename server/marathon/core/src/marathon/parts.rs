//! Runs a command on a part, and routes its events to the parts that they concern.
//!
//! All five run in the same way: the part gets its context and what it may read, its snapshot is published, and then its
//! effects are carried out in order. An event is handled completely before the next, so the writes that it causes keep their
//! place among the others.

use std::collections::BTreeSet;

use content_core::{Content, Needs};
use jobs_core::Jobs;
use model::content::Digest;
use model::{AgentId, AppId, InstanceId, Instant, Role};
use network_core::Network;
use runtime::{Effect as PartEffect, Now};
use volumes_core::Volumes;

use super::Marathon;
use super::outbox::Stage;
use crate::apps::handlers::{AppsHandler, View};
use crate::apps::{self, OtherParts};
use crate::effect::{Call, Effect};
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

impl Marathon {
    pub(super) fn with_apps<T>(&mut self, command: impl FnOnce(&mut AppsHandler<'_>) -> T) -> T {
        let others = Others { volumes: &self.volumes, network: &self.network };
        let (answer, effects) = self.apps.run(|apps, cx| {
            command(&mut apps.handler(cx, &mut self.state, &self.settings, &others))
        });
        self.carry_out(effects, |agent, notice| Call::Network { agent, notice }, Self::on_apps);
        answer
    }

    pub(super) fn with_jobs<T>(
        &mut self,
        command: impl FnOnce(&mut Jobs, &mut jobs_core::Context) -> T,
    ) -> T {
        let (answer, effects) = self.jobs.run(command);
        self.state.jobs = self.jobs.snapshot().clone();
        self.carry_out(effects, |_, never| match never {}, Self::on_jobs);
        answer
    }

    pub(super) fn with_volumes<T>(
        &mut self,
        command: impl FnOnce(&mut Volumes, &mut volumes_core::Context) -> T,
    ) -> T {
        let (answer, effects) = self.volumes.run(command);
        self.state.volumes = self.volumes.inventory().clone();
        // Jobs wait for volumes too, and get their offers over a subscription of their own.
        if effects.contains(&PartEffect::WantOffers) {
            self.jobs.get_mut().revive();
        }
        self.carry_out(
            effects,
            |agent, request| Call::Volumes { agent, request },
            Self::on_volumes,
        );
        answer
    }

    pub(super) fn with_content<T>(
        &mut self,
        command: impl FnOnce(&mut Content, &mut content_core::Context, &dyn Needs) -> T,
    ) -> T {
        let needs = Definitions { state: &self.state, volumes: &self.volumes };
        let (answer, effects) = self.content.run(|content, cx| {
            let answer = command(content, cx, &needs);
            content.settle(cx);
            answer
        });
        self.state.content = self.content.snapshot().clone();
        self.carry_out(
            effects,
            |agent, request| Call::Content { agent, request },
            Self::on_content,
        );
        answer
    }

    pub(super) fn with_network(
        &mut self,
        command: impl FnOnce(&mut Network, &mut network_core::Context, &Snapshot),
    ) {
        let ((), effects) = self.network.run(|network, cx| command(network, cx, &self.state));
        self.state.network = self.network.snapshot().clone();
        self.carry_out(effects, |agent, notice| Call::Network { agent, notice }, Self::on_network);
    }

    /// For questions about apps.
    pub(super) fn view(&self) -> View<'_> {
        self.apps.view(self.apps.context(), &self.state, &self.settings)
    }

    /// Tells all parts the time, and whether their messages can be sent.
    pub(super) fn set_clocks(&mut self) {
        let now = Now { instant: self.now, wall: self.wall() };
        let is_connected = self.subscription.is_connected;
        self.apps.set_clock(now, is_connected);
        self.jobs.set_clock(now, is_connected);
        self.volumes.set_clock(now, is_connected);
        self.content.set_clock(now, is_connected);
        self.network.set_clock(now, is_connected);
    }

    /// Jobs have had their turn before the command, since they also follow the wall clock.
    pub(super) fn fire_timers(&mut self) {
        if self.volumes.is_due() {
            self.with_volumes(Volumes::tick);
        }
        while self.apps.is_due() {
            self.with_apps(|apps| apps.fire_timer());
        }
        if self.network.is_due() {
            self.with_network(|network, cx, apps| network.tick(cx, apps));
        }
        if self.content.is_due() {
            self.with_content(Content::tick);
        }
    }

    pub(super) fn next_timer(&self) -> Option<Instant> {
        let all = [
            self.subscription.next_revive(),
            self.apps.next_timer(),
            self.jobs.next_timer(),
            self.volumes.next_timer(),
            self.content.next_timer(),
            self.network.next_timer(),
        ];
        all.into_iter().flatten().min()
    }

    fn carry_out<M, E>(
        &mut self,
        effects: Vec<PartEffect<M, E>>,
        to_call: fn(AgentId, M) -> Call,
        route: fn(&mut Self, E),
    ) {
        for effect in effects {
            match effect {
                PartEffect::Persist(write) => self.outbox.write(Stage::FollowUp, write),
                PartEffect::PersistAhead(write) => self.outbox.write(Stage::Definition, write),
                PartEffect::Send(agent, message) => self.outbox.call(to_call(agent, message)),
                PartEffect::JoinRole => self.join(&Role::from(model::copying::ROLE)),
                PartEffect::WantOffers => self.subscription.wants_offers = true,
                PartEffect::Emit(event) => route(self, event),
            }
        }
    }

    fn on_apps(&mut self, event: apps::Event) {
        use apps::Event;
        match event {
            Event::Output(effect) => self.outbox.push(effect),
            Event::Commit(write) => self.outbox.write(Stage::Commit, write),
            Event::RoleNeeded(role) => self.join(&role),

            Event::Defined(app, definition) => {
                self.volumes.get_mut().define(&app, definition.as_ref())
            }
            Event::Recreated(spec, destroyed_at) => {
                self.with_volumes(|volumes, cx| volumes.reclaim(cx, &spec, destroyed_at))
            }
            Event::Forgotten(app) => {
                self.with_volumes(|volumes, cx| volumes.forget_owner(cx, &(&app).into()))
            }
            Event::DataUsersChanged(pairs) => {
                self.with_volumes(|volumes, cx| volumes.note_change(cx, &pairs))
            }
            Event::VolumeRenamed(rename) => {
                self.with_volumes(|volumes, cx| volumes.rename(cx, &rename))
            }
            Event::JobsChanged(batch, receipt) => self.impose_jobs(&batch, receipt),
            // These two go back to the apps, which have to see the jobs as the change has left them.
            Event::Removed(definitions) => {
                self.with_apps(|apps| apps.documents().drop_policies_of(&definitions))
            }
            Event::StepChanged(deployment) => {
                self.with_apps(|apps| apps.deployments().review_gate(&deployment))
            }

            Event::RunsDue(deployment, due) => self.with_jobs(|jobs, cx| {
                jobs.hold(deployment.as_str());
                due.iter().for_each(|job| jobs.run_for(cx, deployment.as_str(), job));
            }),
            Event::DeploymentEnded(deployment, awaited) => {
                self.with_jobs(|jobs, cx| jobs.release(cx, deployment.as_str(), &awaited))
            }
            Event::VolumesDropped(paths) => paths.iter().for_each(|path| self.delete_volume(path)),

            Event::Attached(instance, attachment) => {
                self.with_volumes(|volumes, cx| volumes.attach(cx, &instance, attachment))
            }
            Event::Stopping(instance) => {
                self.with_volumes(|volumes, cx| volumes.stopping(cx, &instance))
            }
            Event::Wiped(instance) => self.with_volumes(|volumes, cx| volumes.wipe(cx, &instance)),
            Event::ResidentStarted(instance) => {
                self.with_volumes(|volumes, cx| volumes.task_started(cx, &instance))
            }
            Event::ResidentUnreachable => {
                let time = self.settings.reconciliation_interval;
                self.with_volumes(|volumes, cx| volumes.scan_offers_for(cx, time));
            }
            Event::Reconciling(roles) => {
                self.with_volumes(|volumes, cx| volumes.scan_roles(cx, roles))
            }
            Event::TaskEnded(instance) => {
                self.with_volumes(|volumes, cx| volumes.task_ended(cx, &instance))
            }
            Event::EndHandled(instance, task, call) => self.acknowledge_end(&instance, task, call),
            Event::StrayTask { task, agent, is_alive } => {
                self.with_apps(|apps| apps.placement().note_stray(&task, agent.as_ref()));
                let running_on = agent.as_ref().filter(|_| is_alive);
                self.with_volumes(|volumes, cx| volumes.note_stray(cx, &task, running_on));
            }

            Event::Vacating(agent, is_vacated) => {
                if is_vacated {
                    self.ask_for_writes(&agent);
                }
                self.volumes.get_mut().set_vacated(&agent, is_vacated);
            }
            Event::OffersWithheld(agents) => self.volumes.get_mut().withhold(agents),

            Event::EndpointsChanged(app) => self.review_network_of(&app),
            Event::Withdrawing(task) => self.network.get_mut().withdraw(&task),
            Event::BalancerAt(name, address) => {
                self.with_network(|network, cx, _| network.balancer_at(cx, &name, address))
            }
            Event::RelayProbe(agent, probe) => {
                self.with_network(|network, cx, _| network.relay_probe(cx, &agent, probe))
            }
        }
    }

    fn on_jobs(&mut self, event: jobs_core::Event) {
        match event {
            jobs_core::Event::Call(call) => self.outbox.push(Effect::JobsCall(call.into())),
            jobs_core::Event::Changed(job) => self.review_job(&job),
        }
    }

    fn on_volumes(&mut self, event: volumes_core::Event) {
        use volumes_core::Event;
        match event {
            Event::Changed(app) => self.touch(&app),
            Event::Evict(app, agent, number) => {
                self.with_apps(|apps| apps.placement().evict(&app, &agent, number))
            }
            Event::Stop(instance) => {
                self.with_apps(|apps| apps.placement().stop_for_transfer(&instance))
            }
            Event::Decommission(instance) => {
                self.with_apps(|apps| apps.instances().decommission(&instance))
            }
            Event::Resynced => self.with_apps(|apps| apps.instances().reconcile_tasks()),
            Event::Filled(agent) => self.with_content(|content, cx, _| content.survey(cx, &agent)),
            Event::MoveEnded(label) => self.send_withheld_acknowledgements(&label),
        }
    }

    fn on_content(&mut self, event: content_core::Event) {
        use content_core::Event;
        match event {
            Event::CopiesReported => self.adopt_copies(),
            Event::Seeded(agent, reported) => self.note_writes(&agent, &reported),
            Event::ReviewTies(agent) => self.review_unwritten(&agent),
            Event::Surveyed(agent) => self.free_users_at(&agent),
        }
    }

    fn on_network(&mut self, event: network_core::Event) {
        match event {
            network_core::Event::Reroute => self.state.reroute(),
            network_core::Event::Withdrawn(task) => {
                self.with_apps(|apps| apps.instances().confirm_withdrawn(&task))
            }
        }
    }
}

/// What apps may read of the other parts.
struct Others<'a> {
    volumes: &'a Volumes,
    network: &'a Network,
}

impl OtherParts for Others<'_> {
    fn is_published(&self, app: &AppId) -> bool {
        self.network.publishes(app)
    }

    fn volume_role_count(&self) -> usize {
        self.volumes.roles().len()
    }

    fn was_paused_since(&self, instance: &InstanceId, time: Instant) -> bool {
        self.volumes.was_paused_since(instance, time)
    }

    fn is_resyncing(&self) -> bool {
        self.volumes.is_resyncing()
    }

    fn users_at(&self, agent: &AgentId) -> Vec<AppId> {
        self.volumes.users_at(agent)
    }

    fn moving_volumes(&self) -> Vec<(&AppId, &AgentId)> {
        self.volumes.moving().collect()
    }
}

/// What the content store may read of them.
struct Definitions<'a> {
    state: &'a Snapshot,
    volumes: &'a Volumes,
}

impl Needs for Definitions<'_> {
    fn roots(&self) -> BTreeSet<Digest> {
        self.state.stored_specs().flat_map(RunSpec::roots).map(|root| root.digest).collect()
    }

    fn is_resyncing(&self) -> bool {
        self.volumes.is_resyncing()
    }
}
