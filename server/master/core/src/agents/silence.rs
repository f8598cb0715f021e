//! Tells a lost machine from a silent agent, long before the agent is unreachable.
//!
//! An agent's process may be frozen, starved or restarting while its containers serve on. So only the silence of the
//! machine's kernel counts. The service sounds the machines in rounds: it checks that what it sends on a link is
//! acknowledged, and knocks at the port of every agent that is in doubt. Rounds are counted, not time, because the master
//! can stall too.
//!
//! **Invariant:** nothing here is stored, and no task changes its state.

use std::time::Duration;

use model::AgentId;
use model::roster::Presence;
use tracing::{info, warn};

use crate::command::LinkId;
use crate::master::Master;

/// How long a machine has to answer in each round.
pub const ROUND: Duration = Duration::from_millis(250);
/// While more agents are in doubt, as after the failover of a large cluster, nobody is knocked at.
pub const MAX_DOUBTS: usize = 256;
const SUSPECT_AFTER: u32 = 5;
/// With a fifth of the packets lost each way, one round in eight is silent, and this many in a row never are.
const LOST_AFTER: u32 = 16;
/// From here on, a machine counts towards an outage. A single silent round is only a lost packet.
const MISSING_AFTER: u32 = 2;

/// What one round has found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sounding {
    /// The links on which the agent's kernel has acknowledged nothing.
    pub unacknowledged: Vec<LinkId>,
    /// The agents in doubt whose machines have given a sign of life.
    pub answered: Vec<AgentId>,
    /// Those that have been asked in vain.
    pub silent: Vec<AgentId>,
}

/// An agent that has no link, or whose link has fallen silent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Doubt {
    /// What frameworks that follow the agents have been told.
    pub presence: Presence,
    /// In a row. `None` while silence would prove nothing: the machine has just closed the link, and a firewall may
    /// drop the knocks.
    silent_rounds: Option<u32>,
}

impl Doubt {
    pub(super) const FRESH: Self = Self { presence: Presence::Present, silent_rounds: Some(0) };

    fn is_missing(self) -> bool {
        self.silent_rounds >= Some(MISSING_AFTER)
    }

    fn verdict(self) -> Presence {
        match self.silent_rounds {
            Some(LOST_AFTER..) => Presence::Lost,
            Some(SUSPECT_AFTER..) => Presence::Suspect,
            Some(_) | None => Presence::Present,
        }
    }
}

impl Master {
    pub(crate) fn sounded(&mut self, Sounding { unacknowledged, answered, silent }: Sounding) {
        for id in &silent {
            if let Some(doubt) = self.agents.doubts.get_mut(id) {
                doubt.silent_rounds = doubt.silent_rounds.map(|it| it.saturating_add(1));
            }
        }
        for link in unacknowledged {
            if let Some(id) = self.agents.of_link(link).map(|it| it.id.clone()) {
                let first = Doubt { silent_rounds: Some(1), ..Doubt::FRESH };
                self.agents.doubts.entry(id).or_insert(first);
            }
        }
        for id in &answered {
            if self.agents.link(id).is_some() {
                self.end_doubt(id);
            } else if let Some(doubt) = self.agents.doubts.get_mut(id) {
                doubt.silent_rounds = Some(0);
            }
        }
        self.judge_doubts();
    }

    fn judge_doubts(&mut self) {
        let (doubts, is_outage) = (self.agents.doubts.clone(), self.is_outage());
        for (id, mut doubt) in doubts {
            // The count starts over, since machines do not all come back from an outage in the same round.
            if is_outage && doubt.presence != Presence::Lost {
                doubt.silent_rounds = doubt.silent_rounds.map(|it| it.min(MISSING_AFTER));
            }
            let presence = doubt.verdict().min(self.config.gravest_presence);
            self.agents.doubts.insert(id.clone(), Doubt { presence, ..doubt });
            if presence != doubt.presence {
                self.presence_changed(&id);
            }
        }
    }

    /// Whether so many machines are silent that the network, or this master, is the likelier cause.
    fn is_outage(&self) -> bool {
        let all = self.agents.registered.len() + self.agents.recovered.len();
        let missing = self.agents.doubts.values().filter(|it| it.is_missing()).count();
        self.agents.doubts.len() > MAX_DOUBTS || (missing > 1 && 3 * missing > all)
    }

    /// Notes a sign of life from the agent itself.
    pub(super) fn end_doubt(&mut self, id: &AgentId) {
        // A removal copies the map's root, which a snapshot shares, even if it finds nothing.
        if self.agents.doubts.contains_key(id)
            && self.agents.doubts.remove(id).is_some_and(|it| it.presence != Presence::Present)
        {
            self.presence_changed(id);
        }
    }

    pub(crate) fn presence_of(&self, id: &AgentId) -> Presence {
        self.agents.doubts.get(id).map(|it| it.presence).unwrap_or_default()
    }

    /// Lets the allocator offer the agent's resources, unless something speaks against that.
    pub(crate) fn review_offering(&mut self, id: &AgentId) {
        let is_active = self.agents.link(id).is_some()
            && !self.switches.is_deactivated(id)
            && self.presence_of(id) == Presence::Present;
        self.allocator.set_agent_active(id, is_active);
    }

    fn presence_changed(&mut self, id: &AgentId) {
        let presence = self.presence_of(id);
        match presence {
            Presence::Present => {
                info!(agent.id = %id, "the machine of agent `{id}` is no longer suspect")
            }
            Presence::Suspect => {
                warn!(agent.id = %id, "the machine of agent `{id}` does not answer; it gets no traffic and no new tasks");
            }
            Presence::Lost => {
                warn!(agent.id = %id, "the machine of agent `{id}` seems lost; apps that may overlap are replaced now");
            }
        }
        self.review_offering(id);
        if presence != Presence::Present {
            self.rescind_agents_offers(id);
        }
        self.roster.note(id);
    }
}

#[cfg(test)]
mod tests;
