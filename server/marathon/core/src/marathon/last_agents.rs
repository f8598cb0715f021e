//! Brings an app that writes to a `hostPath` back to the agents on which it has run, while those are active and have room.
//!
//! Compat: Marathon moves such an app freely, so nothing here makes it wait for a machine. None of this is stored; a new
//! leader learns it from the instances.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, AppId, Instant};

use super::Marathon;
use crate::timers::Timer;

/// How long the offers of other agents are declined, if such an agent offers nothing. A full one does not.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct LastAgents(BTreeMap<AppId, Preference>);

/// How many instances of an app each agent has, or has had.
type Counts = BTreeMap<AgentId, usize>;

#[derive(Debug, Default)]
struct Preference {
    last: Counts,
    /// Those of `last` that have no instance of the present definition.
    vacant: Counts,
    /// The agents that have had no room since instances have been waiting, and when the first other offer was declined.
    full: BTreeSet<AgentId>,
    since: Option<Instant>,
}

impl Preference {
    /// `present` has the instances with the present definition, and `earlier` the others.
    fn update(&mut self, wanted: usize, present: &Counts, earlier: &Counts) {
        // A suspended app remembers all that it has had.
        let most = if wanted == 0 { self.last.values().sum::<usize>().max(1) } else { wanted };
        let (mut room, mut last) = (most, Counts::new());
        for (agent, count) in present.iter().chain(earlier).chain(&self.last) {
            let more = count.saturating_sub(last.get(agent).copied().unwrap_or(0)).min(room);
            room -= more;
            if more > 0 {
                *last.entry(agent.clone()).or_default() += more;
            }
        }
        self.vacant.clone_from(&last);
        self.vacant.retain(|agent, count| {
            *count = count.saturating_sub(present.get(agent).copied().unwrap_or(0));
            *count > 0
        });
        self.last = last;
    }
}

impl LastAgents {
    /// An instance of `app` has been tried on `agent`. Returns whether the offers that it has declined may be of use now.
    pub(super) fn tried(&mut self, app: &AppId, agent: &AgentId, fits: bool) -> bool {
        let Some(known) = self.0.get_mut(app) else { return false };
        let Some(count) = known.vacant.get_mut(agent).filter(|it| **it > 0) else { return false };
        *count -= usize::from(fits);
        let is_news = fits || known.full.insert(agent.clone());
        is_news && known.since.is_some()
    }
}

impl Marathon {
    /// Runs before an app is reconciled, while the instances that go are still there.
    pub(super) fn review_last_agents(&mut self, app: &AppId) {
        let definition = self.state.tree.get(app);
        let Some(definition) = definition
            .filter(|it| it.spec.movable_host_path().is_some() && !it.spec.is_on_every_agent())
        else {
            self.last_agents.0.remove(app);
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
        let known = self.last_agents.0.entry(app.clone()).or_default();
        known.update(definition.spec.instances() as usize, &present, &earlier);
        if self.launches.waiting(app).next().is_none() {
            (known.full, known.since) = Default::default();
        }
    }

    /// Whether `app` declines an offer of `agent` for one of an agent on which it has run.
    pub(super) fn awaits_last_agent(&mut self, app: &AppId, agent: &AgentId) -> bool {
        let Some(known) = self.last_agents.0.get_mut(app) else { return false };
        let roster = &self.state.roster;
        let is_active = |agent: &AgentId| {
            !self.vacating.includes(agent)
                && roster.agents.get(agent).map_or(!roster.is_complete, |it| !it.is_deactivated)
        };
        let mut open =
            known.vacant.iter().filter(|(it, count)| **count > 0 && !known.full.contains(*it));
        if known.vacant.get(agent).is_some_and(|it| *it > 0) || !open.any(|(it, _)| is_active(it)) {
            return false;
        }
        let until = *known.since.get_or_insert(self.now) + PATIENCE;
        if self.now < until {
            self.timers.arm(until, Timer::DeclinedOffers(app.clone()));
        }
        self.now < until
    }
}
