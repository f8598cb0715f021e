//! Tells the frameworks that follow the agents which ones there are, and what operators have done to them.

use std::collections::{BTreeMap, BTreeSet};

use model::protocol::Addressee;
use model::roster::{Entry, Notice, Standing};
use model::{AgentId, FrameworkId, copying};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::{Event, event};

use crate::master::Master;
use crate::offers::attributes_of;
use crate::update::events;

/// As many as an event has offers, which say the same about each agent.
const AGENTS_PER_NOTICE: usize = 64;
const GONE_PER_NOTICE: usize = 4_096;

#[derive(Debug, Default)]
pub(crate) struct Roster {
    followers: BTreeSet<FrameworkId>,
    /// Each agent's standing at its last review, unless that was the default.
    standings: BTreeMap<AgentId, Standing>,
    /// The agents that the current command has changed.
    changed: BTreeSet<AgentId>,
}

impl Roster {
    /// Notes that an agent has come, gone, or described itself anew.
    pub(crate) fn note(&mut self, agent: &AgentId) {
        self.changed.insert(agent.clone());
    }
}

impl Master {
    /// Lists all agents for a framework that has just subscribed, and keeps it informed from then on.
    pub(crate) fn send_roster(&mut self, framework: &FrameworkId) {
        self.roster.followers.insert(framework.clone());
        let all = Vec::from_iter(self.agents.registered.keys().chain(self.agents.recovered.keys()));
        let mut notices =
            Vec::from_iter(all.chunks(AGENTS_PER_NOTICE).map(|it| self.notice(it, false)));
        let gone = Vec::from_iter(self.agents.gone.keys());
        notices.extend(gone.chunks(GONE_PER_NOTICE).map(|it| farewell(it, false)));
        notices.push(self.notice(&[], true));
        for notice in notices {
            self.send_event_to(framework, notice);
        }
    }

    pub(crate) fn send_roster_changes(&mut self) {
        let changed = std::mem::take(&mut self.roster.changed);
        for agents in Vec::from_iter(&changed).chunks(AGENTS_PER_NOTICE) {
            self.roster
                .followers
                .retain(|id| self.frameworks.get(id).is_some_and(|it| it.follows_agents()));
            let mut gone = agents.to_vec();
            gone.retain(|it| self.agents.gone.contains_key(*it));
            for framework in self.roster.followers.clone() {
                self.send_event_to(&framework, self.notice(agents, true));
                if !gone.is_empty() {
                    self.send_event_to(&framework, farewell(&gone, true));
                }
            }
        }
    }

    /// Notes a change of the agent's standing. Returns whether it has just ceased to be emptying.
    pub(crate) fn review_standing(&mut self, agent: &AgentId) -> bool {
        let (before, now) =
            (self.roster.standings.remove(agent).unwrap_or_default(), self.standing(agent));
        if now != Standing::default() {
            self.roster.standings.insert(agent.clone(), now);
        }
        if now != before {
            self.roster.note(agent);
        }
        before.is_emptying && !now.is_emptying
    }

    fn standing(&self, agent: &AgentId) -> Standing {
        Standing {
            is_deactivated: self.switches.is_deactivated(agent),
            is_emptying: self.is_emptying(agent),
            window: self
                .agents
                .description(agent)
                .and_then(|it| self.switches.maintenance.window_of(it)),
        }
    }

    fn notice(&self, agents: &[&AgentId], is_complete: bool) -> Event {
        let agents = agents.iter().map(|&id| (id.clone(), self.entry(id))).collect();
        message(&Notice { agents, is_complete, gone: Vec::new() })
    }

    fn entry(&self, id: &AgentId) -> Option<Entry> {
        let agent =
            self.agents.description(id).filter(|_| !self.agents.unreachable.contains_key(id))?;
        let info = pb::AgentInfo {
            hostname: agent.info.hostname.clone(),
            attributes: attributes_of(agent),
            domain: agent.info.domain.clone(),
            ..pb::AgentInfo::default()
        };
        let address = agent.address.ip().parse().ok();
        Some(Entry { info, standing: self.standing(id), address, presence: self.presence_of(id) })
    }
}

fn farewell(gone: &[&AgentId], is_complete: bool) -> Event {
    let gone = gone.iter().map(|&id| id.clone()).collect();
    message(&Notice { agents: Vec::new(), is_complete, gone })
}

fn message(notice: &Notice) -> Event {
    events::message(event::Message {
        agent_id: pb::AgentId { value: Addressee::Roster.id().to_owned() },
        executor_id: pb::ExecutorId { value: Addressee::Roster.id().to_owned() },
        data: copying::encode(notice),
    })
}
