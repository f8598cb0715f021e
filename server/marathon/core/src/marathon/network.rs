//! Runs the core of the cluster's network, so that its writes are committed with ours.

use std::sync::Arc;

use model::copying::ROLE;
use model::{AgentId, AppId, AttributeValue, RequestId, Role, TaskId, TaskState};
use network_core::{Effect, Network};
use overlay::messages::Report;

use super::Marathon;
use crate::effect::{Call, Reply};
use crate::offer::{self, Offer};
use crate::snapshot::Snapshot;

impl Marathon {
    /// Gives the network a command, and carries out the effects.
    pub(super) fn with_network(&mut self, command: impl FnOnce(&mut Network, &Snapshot)) {
        self.network.advance(self.clocks());
        command(&mut self.network, &self.state);
        self.state.network = self.network.snapshot().clone();
        for effect in self.network.take_effects() {
            match effect {
                Effect::Persist(write) => self.persist(write),
                Effect::JoinRole => self.join(&Role::from(ROLE)),
                Effect::Tell(agent, notice) => self.call(Call::Network { agent, notice }),
                Effect::WantOffers => self.subscription.wants_offers = true,
                Effect::Reroute => self.reroute(),
                Effect::Withdrawn(task) => self.confirm_withdrawn(&task),
            }
        }
    }

    /// Notes that the definition, the instances or the traffic of `app` may have changed.
    pub(super) fn review_network_of(&mut self, app: &AppId) {
        let spec = self.state.tree.get(app).map(|it| &it.spec);
        let has_vips = || spec.is_some_and(|it| it.vips().next().is_some());
        let is_relevant = self.network.publishes(app)
            || spec.is_some_and(|it| it.is_attached())
            || self.state.is_attached_job(app)
            || (self.network.has_clients() && has_vips());
        if is_relevant {
            self.with_network(|network, _| network.app_changed(app));
        }
    }

    pub(super) fn isolate(&mut self, request: RequestId, isolation: overlay::settings::Isolation) {
        self.confirm(request, |core| {
            core.with_network(|network, _| network.isolate(isolation));
            Ok(())
        });
    }

    pub(super) fn encrypt(&mut self, request: RequestId, is_encrypted: bool) {
        self.with_network(|network, apps| network.encrypt(is_encrypted, apps));
        self.reply(request, Reply::Done);
    }

    pub(super) fn network_reported(&mut self, agent: &AgentId, report: Report) {
        match report {
            Report::Refusals(all) => self.with_network(|network, _| network.refused(all)),
            Report::Here(socket, progress) => {
                self.with_network(|network, apps| network.reported(agent, socket, progress, apps));
            }
            Report::Settings(settings) => {
                self.with_network(|network, apps| network.adopt(agent, &settings, apps));
            }
            Report::CanEncrypt => self.network.can_encrypt(agent),
            Report::PortsTried(answer) => self.ports_tried(agent, &answer),
            Report::Probed(term, id, outcome) if term == self.network.term() => {
                self.probed(id, outcome)
            }
            Report::Probed(..) => {}
        }
    }

    /// Marks an offer whose agent would only fail the apps on the network.
    pub(super) fn mark_if_detached(&self, offer: &mut Offer) {
        if self.state.network.is_broken_on(&offer.agent) {
            Arc::make_mut(&mut offer.attributes)
                .push(offer::DETACHED, AttributeValue::Text("true".into()));
        }
    }

    /// Returns whether `task` may get connections, and so has to wait for [`Self::confirm_withdrawn`].
    pub(super) fn withdraw(&mut self, task: &TaskId) -> bool {
        let Some(instance) = self.state.instance_of_task(task).cloned() else { return false };
        // Whatever the map says of it, an agent may still have that of an earlier leader.
        let is_attached =
            self.state.definition_of(&instance).is_some_and(|it| it.spec.is_attached());
        let is_served = instance.task_state() == Some(TaskState::Running)
            && (is_attached || self.network.publishes(&instance.app));
        if is_served {
            self.network.withdraw(task);
            self.review_network_of(&instance.app);
        }
        is_served
    }
}
