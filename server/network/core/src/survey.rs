//! Finds the agent for an instance that opens ports of its machine, by asking those that could run it.
//!
//! An agent on which the ports are free is best, and among those the one that the app has just left, so that its
//! address stays. Nobody knows whether a better offer is still to come, so each worse one is taken after a longer wait.
//!
//! **Invariant:** no offer is withheld for good, whatever message is lost. Nothing of this is stored.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, AppId, Instant};
use overlay::ports::{Answer, Question, Socket};
use run_spec::RunSpec;

/// How long an answer or a better agent is awaited.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long further offers are awaited if all agents so far have a port taken.
const CONFLICT_DELAY: Duration = Duration::from_secs(1);
/// How long answers count. It exceeds the longest wait, so that an app which fits nowhere stops asking.
const ROUND_DURATION: Duration = Duration::from_secs(15);

/// What is known for the apps that wait.
#[derive(Debug, Default)]
pub struct Survey {
    rounds: BTreeMap<AppId, Round>,
    /// The agents on which instances have ended that have no successor yet.
    vacated: BTreeMap<AppId, BTreeSet<AgentId>>,
}

#[derive(Debug)]
struct Round {
    id: u64,
    since: Instant,
    /// All choices of all claims.
    sockets: Vec<Socket>,
    /// The first choice of each.
    wanted: Vec<Socket>,
    asked_agents: BTreeMap<AgentId, AskedAgent>,
    /// The ports of the app's own instances, which may not have opened them yet.
    held: BTreeMap<AgentId, BTreeSet<Socket>>,
}

#[derive(Debug)]
struct AskedAgent {
    asked_at: Instant,
    /// Whether the instance could run nowhere else.
    is_bound: bool,
    /// `None` until the agent has answered.
    taken: Option<BTreeSet<Socket>>,
}

/// An agent that has room for an instance.
#[derive(Debug, Clone, Copy)]
pub struct Candidate<'a> {
    /// Its id.
    pub agent: &'a AgentId,
    /// Whether the instance could run nowhere else.
    pub is_bound: bool,
}

impl Survey {
    /// Forgets the apps that no longer wait, and those that no longer exist.
    pub fn tidy(&mut self, waits: impl Fn(&AppId) -> bool, exists: impl Fn(&AppId) -> bool) {
        self.rounds.retain(|app, _| waits(app));
        self.vacated.retain(|app, _| exists(app));
    }

    /// Prepares for a batch of offers. `held` has the ports of the app's instances; `id` is unlike any before it.
    pub fn begin(
        &mut self,
        spec: &RunSpec,
        held: BTreeMap<AgentId, BTreeSet<Socket>>,
        (now, id): (Instant, u64),
    ) {
        let sockets = Vec::from_iter(spec.machine_ports().flat_map(|it| it.choices()));
        let wanted = spec.machine_ports().filter_map(|it| it.choices().next()).collect();
        let round = match self.rounds.remove(spec.id()) {
            Some(it) if it.sockets == sockets && now < it.since + ROUND_DURATION => {
                Round { held, ..it }
            }
            Some(_) | None => {
                Round { id, since: now, sockets, wanted, asked_agents: BTreeMap::new(), held }
            }
        };
        self.rounds.insert(spec.id().clone(), round);
    }

    /// What to ask an agent, unless it has been asked.
    pub fn ask(&mut self, app: &AppId, candidate: Candidate<'_>, now: Instant) -> Option<Question> {
        let round = self.rounds.get_mut(app)?;
        if let Some(asked) = round.asked_agents.get_mut(candidate.agent) {
            asked.is_bound = candidate.is_bound;
            return None;
        }
        let asked = AskedAgent { asked_at: now, is_bound: candidate.is_bound, taken: None };
        round.asked_agents.insert(candidate.agent.clone(), asked);
        Some(Question { id: round.id, sockets: round.sockets.clone() })
    }

    /// Returns whether the answer was awaited.
    pub fn answered(&mut self, agent: &AgentId, answer: &Answer) -> bool {
        let round = self.rounds.values_mut().find(|it| it.id == answer.id);
        let Some(Round { sockets, asked_agents, .. }) = round else { return false };
        let Some(asked) = asked_agents.get_mut(agent) else { return false };
        let taken = sockets.iter().zip(&answer.are_taken).filter(|(_, is_taken)| **is_taken);
        asked.taken = Some(taken.map(|(it, _)| *it).collect());
        true
    }

    /// The agents whose offers `app` may not use yet, each with the time from which it may.
    pub fn withheld(&self, app: &AppId, now: Instant) -> BTreeMap<AgentId, Instant> {
        let Some(round) = self.rounds.get(app) else { return BTreeMap::new() };
        let nowhere = BTreeSet::new();
        let vacated = self.vacated.get(app).unwrap_or(&nowhere);
        // An agent that has not answered may have all ports free.
        let conflicts = |agent: &AgentId| {
            round.wanted.iter().filter(|socket| round.is_taken(agent, socket)).count()
        };
        let fewest = round.asked_agents.keys().map(conflicts).min().unwrap_or_default();
        let may_return = vacated.iter().any(|agent| conflicts(agent) <= fewest);
        let usable_from = |agent: &AgentId, asked: &AskedAgent| {
            let for_ports = match conflicts(agent) {
                _ if asked.is_bound => return round.since,
                0 => Duration::ZERO,
                count if count == fewest => CONFLICT_DELAY,
                _ => 2 * ANSWER_TIMEOUT,
            };
            let is_moving = may_return && !vacated.contains(agent);
            round.since + for_ports + if is_moving { ANSWER_TIMEOUT } else { Duration::ZERO }
        };
        let all = round.asked_agents.iter().map(|(agent, asked)| {
            let answered =
                asked.taken.as_ref().map_or(asked.asked_at + ANSWER_TIMEOUT, |_| round.since);
            (agent.clone(), usable_from(agent, asked).max(answered))
        });
        all.filter(|(_, from)| *from > now).collect()
    }

    /// Puts the machine's ports in the place of the offered `ports` of an instance that is launched on `agent`. A claim
    /// whose port and spare are both taken keeps the offered one.
    pub fn launch(&mut self, spec: &RunSpec, agent: &AgentId, ports: &mut [u16]) {
        let (mut round, mut chosen) = (self.rounds.get_mut(spec.id()), BTreeSet::<Socket>::new());
        for claimed in spec.machine_ports() {
            let is_free = |socket: &Socket| {
                round.as_ref().is_none_or(|round| !round.is_taken(agent, socket))
                    && chosen.iter().all(|other| !other.overlaps(*socket))
            };
            let free = claimed.choices().find(is_free);
            if let Some((socket, port)) = free.zip(ports.get_mut(claimed.claim.mapping)) {
                *port = socket.port;
                chosen.insert(socket);
            }
        }
        if let Some(round) = &mut round {
            round.held.entry(agent.clone()).or_default().extend(chosen);
        }
        if let Some(vacated) = self.vacated.get_mut(spec.id()) {
            vacated.remove(agent);
        }
    }

    /// An instance with ports of its machine has ended on `agent`, which outdates the answers.
    pub fn ended(&mut self, app: &AppId, agent: &AgentId) {
        self.rounds.remove(app);
        self.vacated.entry(app.clone()).or_default().insert(agent.clone());
    }

    /// No instance of `app` waits any longer.
    pub fn finish(&mut self, app: &AppId) {
        self.rounds.remove(app);
        self.vacated.remove(app);
    }
}

impl Round {
    /// Whether the port is known to be taken.
    fn is_taken(&self, agent: &AgentId, socket: &Socket) -> bool {
        let taken = self.asked_agents.get(agent).and_then(|it| it.taken.as_ref());
        taken.into_iter().chain(self.held.get(agent)).any(|it| it.contains(socket))
    }
}
