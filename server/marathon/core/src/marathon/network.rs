//! Tells the network of changed apps, and sorts the reports that agents send about it.

use std::sync::Arc;

use model::{AgentId, AppId, AttributeValue};
use overlay::messages::Report;

use super::Marathon;
use crate::offer::{self, Offer};
use crate::run_spec::RunSpec;

impl Marathon {
    /// Notes that the definition, the instances or the traffic of `app` may have changed.
    pub(super) fn review_network_of(&mut self, app: &AppId) {
        let spec = self.state.tree.get(app).map(|it| &it.spec);
        let has_vips = || spec.is_some_and(|spec| spec.vips().next().is_some());
        let is_relevant = self.network.publishes(app)
            || spec.is_some_and(RunSpec::is_attached)
            || self.state.is_attached_job(app)
            || (self.network.has_clients() && has_vips());
        if is_relevant {
            self.with_network(|network, cx, _| network.app_changed(cx, app));
        }
    }

    /// Checks of ports and relayed probes travel in the network's messages, but belong to the apps.
    pub(super) fn network_reported(&mut self, agent: &AgentId, report: Report) {
        match report {
            Report::Refusals(all) => self.with_network(|network, cx, _| network.refused(cx, all)),
            Report::Here(socket, progress) => {
                self.with_network(|network, cx, apps| {
                    network.reported(cx, agent, socket, progress, apps)
                });
            }
            Report::Settings(settings) => {
                self.with_network(|network, cx, apps| network.adopt(cx, agent, &settings, apps));
            }
            Report::CanEncrypt => self.network.get_mut().can_encrypt(agent),
            Report::PortsTried(answer) => {
                self.with_apps(|apps| apps.placement().ports_tried(agent, &answer))
            }
            Report::Probed(term, probe, outcome) if term == self.network.term() => {
                self.with_apps(|apps| apps.instances().probed(probe, outcome));
            }
            // It answers an earlier leader, whose probes had the same numbers.
            Report::Probed(..) => {}
        }
    }

    /// Marks the offers of agents on which the network is broken, so that no app that needs it is placed there.
    pub(super) fn mark_detached(&self, offers: &mut [Offer]) {
        for broken in offers.iter_mut().filter(|it| self.state.network.is_broken_on(&it.agent)) {
            Arc::make_mut(&mut broken.attributes)
                .push(offer::DETACHED, AttributeValue::Text("true".into()));
        }
    }
}
