//! The agents that must not get new data, for all apps or for one.

use std::collections::{BTreeMap, BTreeSet};

use model::{AgentId, AppId};

#[derive(Debug, Default)]
pub(crate) struct AgentRules {
    /// The agents that are being drained, or are due for maintenance.
    vacated: BTreeSet<AgentId>,
    /// The agents on which each app may not start yet.
    withheld: BTreeMap<AppId, BTreeSet<AgentId>>,
}

impl AgentRules {
    pub(crate) fn set_vacated(&mut self, agent: &AgentId, is_vacated: bool) {
        if is_vacated {
            self.vacated.insert(agent.clone());
        } else {
            self.vacated.remove(agent);
        }
    }

    pub(crate) fn is_vacated(&self, agent: &AgentId) -> bool {
        self.vacated.contains(agent)
    }

    /// This replaces what was withheld before.
    pub(crate) fn withhold(&mut self, agents: BTreeMap<AppId, BTreeSet<AgentId>>) {
        self.withheld = agents;
    }

    pub(crate) fn withholds(&self, app: &AppId, agent: &AgentId) -> bool {
        self.withheld.get(app).is_some_and(|it| it.contains(agent))
    }
}
