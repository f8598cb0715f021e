//! Brings an app that writes to a `hostPath` back to the agents on which it has run, while those are active and have room. An app
//! that sleeps finds its image there.
//!
//! Compat: Marathon moves such an app freely, so nothing here makes it wait for a machine. None of this is stored; a new
//! leader learns it from the instances.

use matching::last_agents::Counts;
use model::{AgentId, AppId};

use crate::apps::Timer;
use crate::apps::handlers::PlacementHandler;

impl PlacementHandler<'_> {
    /// Runs before an app is reconciled, while the instances that go are still there.
    pub(crate) fn review_last_agents(&mut self, app: &AppId) {
        let definition = self.state.tree.get(app);
        let Some(definition) = definition.filter(|it| {
            (it.spec.movable_host_path().is_some() || it.spec.sleep().is_some())
                && !it.spec.is_on_every_agent()
        }) else {
            self.agents.last_agents.remove(app);
            return;
        };
        let (mut present, mut earlier) = (Counts::new(), Counts::new());
        for instance in self.state.instances_of(app) {
            let stays = instance.is_wanted()
                && instance.condition.is_active()
                && instance.version >= definition.info.last_config_change_at;
            if let Some(run) = &instance.run {
                *if stays { &mut present } else { &mut earlier }
                    .entry(run.agent.clone())
                    .or_default() += 1;
            }
        }
        let known = self.agents.last_agents.entry(app.clone()).or_default();
        known.update(
            self.state.apps.get(app).map_or(0, |it| it.wanted()) as usize,
            &present,
            &earlier,
        );
        if self.tracking.launches.waiting(app).next().is_none() {
            known.end_wait();
        }
    }

    /// Whether `app` declines an offer of `agent` for one of an agent on which it has run.
    pub(crate) fn awaits_last_agent(&mut self, app: &AppId, agent: &AgentId) -> bool {
        let Some(known) = self.agents.last_agents.get_mut(app) else { return false };
        let roster = &self.state.roster;
        let is_active = |agent: &AgentId| {
            !self.agents.vacating.includes(agent)
                && roster.agents.get(agent).map_or(!roster.is_complete, |it| !it.is_deactivated)
        };
        let until = known.declines(agent, self.cx.now, is_active);
        until.inspect(|it| self.cx.timers.arm(*it, Timer::DeclinedOffers(app.clone()))).is_some()
    }

    /// Notes whether `app` has fitted on `agent`. If it has not, it stops waiting for that agent.
    pub(crate) fn note_attempt(&mut self, app: &AppId, agent: &AgentId, has_fitted: bool) {
        let known = self.agents.last_agents.get_mut(app);
        if known.is_some_and(|known| known.tried(agent, has_fitted)) {
            self.cx.want_offers();
        }
    }
}
