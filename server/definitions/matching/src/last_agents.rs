//! The agents on which an app has run, and whether it declines the offer of another agent for one of theirs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, Instant};

/// How long the offers of other agents are declined, if such an agent offers nothing. A full one does not.
const PATIENCE: Duration = Duration::from_secs(5);

/// How many instances of an app each agent has, or has had.
pub type Counts = BTreeMap<AgentId, usize>;

/// Those of one app.
#[derive(Debug, Default)]
pub struct LastAgents {
    last: Counts,
    /// Those of `last` that have no instance of the present definition.
    vacant: Counts,
    /// The agents that have had no room since instances have been waiting.
    full: BTreeSet<AgentId>,
    /// When the first offer was declined in that time.
    since: Option<Instant>,
}

impl LastAgents {
    /// The app wants so many instances. `present` has those that run with its present definition, and `earlier` the others.
    pub fn update(&mut self, wanted: usize, present: &Counts, earlier: &Counts) {
        let count_of = |all: &Counts, agent| all.get(agent).copied().unwrap_or(0);
        // A suspended app remembers all that it has had.
        let most = if wanted == 0 { self.last.values().sum::<usize>().max(1) } else { wanted };
        let (mut room, mut last) = (most, Counts::new());
        for (agent, count) in present.iter().chain(earlier).chain(&self.last) {
            let more = count.saturating_sub(count_of(&last, agent)).min(room);
            room -= more;
            if more > 0 {
                *last.entry(agent.clone()).or_default() += more;
            }
        }
        let vacant = last.iter().map(|(agent, count)| {
            (agent.clone(), count.saturating_sub(present.get(agent).copied().unwrap_or(0)))
        });
        self.vacant = vacant.filter(|(_, count)| *count > 0).collect();
        self.last = last;
    }

    /// No instance waits any more.
    pub fn end_wait(&mut self) {
        (self.full, self.since) = Default::default();
    }

    /// Until when an offer of `agent` is declined, if it is.
    pub fn declines(
        &mut self,
        agent: &AgentId,
        now: Instant,
        is_active: impl Fn(&AgentId) -> bool,
    ) -> Option<Instant> {
        let mut open = self.vacant.keys().filter(|it| !self.full.contains(*it));
        if self.vacant.contains_key(agent) || !open.any(is_active) {
            return None;
        }
        Some(*self.since.get_or_insert(now) + PATIENCE).filter(|until| now < *until)
    }

    /// An instance has been tried on `agent`. Returns whether the offers that were declined may be of use now.
    pub fn tried(&mut self, agent: &AgentId, fits: bool) -> bool {
        let Some(count) = self.vacant.get_mut(agent) else { return false };
        *count -= usize::from(fits);
        if *count == 0 {
            self.vacant.remove(agent);
        }
        (fits || self.full.insert(agent.clone())) && self.since.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(agents: &[&'static str]) -> Counts {
        agents.iter().map(|it| (AgentId::from(*it), 1)).collect()
    }

    fn accepted(known: &mut LastAgents, seconds: u64) -> Vec<&'static str> {
        let mut all = vec!["a", "b", "c"];
        all.retain(|it| {
            known.declines(&(*it).into(), Instant::from_secs(seconds), |_| true).is_none()
        });
        all
    }

    #[test]
    fn each_instance_goes_back_until_its_agent_is_full_or_has_offered_nothing_for_a_while() {
        let mut known = LastAgents::default();
        known.update(2, &counts(&["a", "b"]), &Counts::new());
        for wanted in [0, 2] {
            known.update(wanted, &Counts::new(), &Counts::new());
        }
        assert_eq!(accepted(&mut known, 1), ["a", "b"]);
        known.tried(&"a".into(), true);
        assert_eq!((accepted(&mut known, 2), accepted(&mut known, 6).len()), (vec!["b"], 3));
        assert!(known.tried(&"b".into(), false));
        assert_eq!(accepted(&mut known, 2).len(), 3);

        // The instance that has moved belongs to its new agent.
        known.update(2, &counts(&["a", "c"]), &Counts::new());
        known.end_wait();
        known.update(2, &counts(&["a"]), &Counts::new());
        assert_eq!(accepted(&mut known, 9), ["c"]);
    }
}
