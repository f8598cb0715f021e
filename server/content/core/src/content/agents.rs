//! The talks with the agents: greetings, surveys, requests and reports.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::content::Digest;
use model::content::messages::{Order, Report, Request, Status};
use model::{AgentId, AppId, Instant};

use super::jobs::Urgency;
use super::{Content, Timer};
use crate::{Agent, Context, Event, Item, Kind};

/// How long the answers to a greeting of all agents are waited for.
const ROLL_CALL: Duration = Duration::from_secs(10);
const REPEAT: Duration = Duration::from_secs(3);
const SURVEY_INTERVAL: Duration = Duration::from_secs(600);
/// Each request brings a report, so the same answer to its wants must not follow at once.
const ANSWER_INTERVAL: Duration = Duration::from_secs(1);
/// How many of an agent's wants are answered at a time.
const MAX_WANTS: usize = 256;

type Sources = Vec<(Digest, Result<Vec<String>, String>)>;

/// An agent on the roster whose version has a store.
#[derive(Debug, Clone)]
pub struct Member {
    pub host: Arc<str>,
    /// Whether it gets no new tasks, as during and after a drain.
    pub is_deactivated: bool,
}

/// What readers need not know of an agent.
#[derive(Debug, Default)]
pub(super) struct Peer {
    /// The id of its open survey.
    survey: Option<u64>,
    wants: Vec<Digest>,
    /// What it was last told about those, and when.
    answered: Option<(Sources, Instant)>,
    /// The apps that have written copies on it.
    pub(super) apps: Vec<AppId>,
}

impl Content {
    /// The master has accepted the subscription. Its roster follows.
    pub fn connected(&mut self, cx: &mut Context) {
        Vec::from_iter(self.peers.keys().cloned()).iter().for_each(|it| self.drop_agent(cx, it));
        self.is_complete = false;
        self.call_roll(cx);
    }

    /// The connection to the master has ended.
    pub fn disconnected(&mut self) {
        self.is_complete = false;
    }

    /// The master has listed some agents. One without an entry is lost, or has no store.
    pub fn agents_listed(
        &mut self,
        cx: &mut Context,
        agents: Vec<(AgentId, Option<Member>)>,
        is_complete: bool,
    ) {
        for (id, member) in agents {
            self.due.extend(self.state.held_by(&id));
            let Some(Member { host, is_deactivated }) = member else {
                self.drop_agent(cx, &id);
                continue;
            };
            let known =
                self.state.agents.get(&id).map(|it| (it.address.clone(), it.platform.clone()));
            let (address, platform) = known.unwrap_or_default();
            let agent = Agent { host, is_deactivated, is_heard: false, address, platform };
            self.state.agents.insert(id.clone(), agent);
            self.peers.entry(id.clone()).or_default();
            self.greet(cx, &id);
        }
        if is_complete && !self.is_complete {
            self.due.extend(self.state.items.keys());
        }
        self.is_complete = is_complete;
    }

    pub(super) fn call_roll(&mut self, cx: &mut Context) {
        self.state.is_calling = self.state.is_awake;
        if self.state.is_awake && cx.is_connected {
            cx.join_role();
            cx.timers.arm(cx.now + ROLL_CALL, Timer::RollCall);
            Vec::from_iter(self.peers.keys().cloned()).iter().for_each(|it| self.greet(cx, it));
        }
    }

    pub(super) fn end_roll_call(&mut self, cx: &mut Context) {
        if std::mem::take(&mut self.state.is_calling) {
            cx.timers.disarm(&Timer::RollCall);
            self.due.append(&mut self.short);
            cx.emit(Event::CopiesReported);
        }
    }

    /// The agent's process may be new, and its disk empty.
    fn greet(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.state.is_awake {
            // The copies that have made these a surplus may be gone by now.
            self.due.extend(self.jobs.cancel_all(agent, |it| it == Urgency::Release));
            self.unheard.insert(agent.clone());
            self.survey(cx, agent);
        }
    }

    fn drop_agent(&mut self, cx: &mut Context, agent: &AgentId) {
        self.note_copies(cx, agent, Vec::new());
        for root in self.jobs.cancel_all(agent, |_| true) {
            self.note_jobs_of(root);
        }
        self.peers.remove(agent);
        self.unheard.remove(agent);
        self.state.agents.remove(agent);
        cx.timers.disarm(&Timer::Survey(agent.clone()));
    }

    /// Has `agent` report again. An open survey is replaced, since its result may be older than the reason for this one.
    pub fn survey(&mut self, cx: &mut Context, agent: &AgentId) {
        let Some(peer) = self.peers.get_mut(agent) else { return };
        if let Some(open) = peer.survey {
            self.jobs.remove(agent, open);
        }
        peer.survey = Some(self.jobs.add(agent, Urgency::Survey, Order::Survey));
        cx.timers.arm(cx.now + SURVEY_INTERVAL, Timer::Survey(agent.clone()));
    }

    /// Whether `agent` has yet to answer a survey.
    pub fn is_surveying(&self, agent: &AgentId) -> bool {
        self.peers.get(agent).is_some_and(|peer| peer.survey.is_some())
    }

    pub(super) fn survey_holder(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.state.held_by(agent).next().is_some() || self.unheard.contains(agent) {
            self.survey(cx, agent);
        } else {
            cx.timers.arm(cx.now + SURVEY_INTERVAL, Timer::Survey(agent.clone()));
        }
    }

    /// An agent has reported.
    pub fn reported(&mut self, cx: &mut Context, id: &AgentId, report: Report) {
        let Report { address, platform, jobs, mut wants, needs_survey, volumes, copies } = report;
        let Some(agent) = self.state.agents.get(id).filter(|_| self.state.is_awake) else { return };
        if (&*agent.address, &*agent.platform) != (&*address, &*platform) {
            let agent =
                Agent { address: address.into(), platform: platform.into(), ..agent.clone() };
            self.state.agents.insert(id.clone(), agent);
        }
        self.note_copies(cx, id, copies);
        self.note_volumes(cx, id, volumes);
        let survey = self.peers.get(id).and_then(|it| it.survey);
        // The survey may have been made before any of the other jobs ended.
        let (surveys, others): (Vec<_>, Vec<_>) =
            jobs.into_iter().partition(|it| Some(it.0) == survey);
        for (job, status) in surveys.into_iter().chain(others) {
            if status != Status::Running
                && let Some(order) = self.jobs.remove(id, job)
            {
                self.job_ended(cx, id, order, status);
            }
        }
        if needs_survey && survey.is_none() {
            self.survey(cx, id);
        }
        wants.truncate(MAX_WANTS);
        let sources = self.sources_for(id, &wants);
        let Some(peer) = self.peers.get_mut(id) else { return };
        peer.wants = wants;
        let is_fresh =
            |(told, at): &(Sources, Instant)| *told == sources && cx.now < *at + ANSWER_INTERVAL;
        if !sources.is_empty() && !peer.answered.as_ref().is_some_and(is_fresh) {
            self.jobs.repeat(id.clone());
        }
    }

    fn job_ended(&mut self, cx: &mut Context, agent: &AgentId, order: Order, status: Status) {
        let outcome = match status {
            Status::Failed(reason) => Err(reason.chars().take(1_000).collect::<String>()),
            Status::Found(found) => Ok(found),
            Status::Done | Status::Running => Ok(Vec::new()),
        };
        match order {
            Order::Survey => {
                self.peers.entry(agent.clone()).or_default().survey = None;
                cx.emit_all(
                    self.state.has_unwritten(agent).then(|| Event::Surveyed(agent.clone())),
                );
                match outcome {
                    Ok(found) => self.surveyed(cx, agent, found.into_iter().collect()),
                    Err(reason) => {
                        tracing::warn!("the agent {agent} cannot list its store: {reason}");
                        cx.timers.arm(cx.now + ROLL_CALL, Timer::Survey(agent.clone()));
                    }
                }
            }
            Order::Hold(root, _) | Order::Restore(root) => {
                self.copy_ended(cx, agent, root, outcome.map(drop))
            }
            // If it has failed, the next survey finds the root again.
            Order::Release(roots) => self.due.extend(roots),
            Order::Save(root) => self.save_ended(cx, agent, root, outcome.map(drop)),
            Order::Forget(roots) => self.forgetting_ended(cx, &roots, outcome.map(drop)),
        }
    }

    fn surveyed(&mut self, cx: &mut Context, agent: &AgentId, found: BTreeMap<Digest, u64>) {
        for root in
            Vec::from_iter(self.state.held_by(agent).filter(|it| !found.contains_key(it)).copied())
        {
            tracing::warn!("the agent {agent} no longer holds {root}");
            self.update(cx, root, |it| it.holders.retain(|it| it != agent));
        }
        for (root, bytes) in found {
            if self.jobs.releasing(&root).any(|it| it == agent) {
                continue;
            }
            if !self.state.items.contains_key(&root) {
                self.state.set(root, Some(Item::new(bytes, Kind::Unknown, cx.wall)));
            }
            self.update(cx, root, |it| it.holders.extend([agent.clone()]));
        }
        if self.unheard.remove(agent) {
            self.state.agents.get_mut(agent).into_iter().for_each(|it| it.is_heard = true);
            self.due.extend(self.state.held_by(agent));
            // Otherwise each answer to a roll call would cost a look at all of those.
            if !self.state.is_calling {
                self.due.append(&mut self.short);
            }
        }
    }

    fn sources_for(&self, agent: &AgentId, wants: &[Digest]) -> Sources {
        wants.iter().filter_map(|root| Some((*root, self.sources_of(agent, root)?))).collect()
    }

    /// `None` while some may still turn up.
    fn sources_of(&self, asker: &AgentId, root: &Digest) -> Option<Result<Vec<String>, String>> {
        let others = self.state.sources(root).filter(|(id, _)| *id != asker);
        let addresses = Vec::from_iter(others.map(|(_, it)| it.address.to_string()));
        // A copy may have reached the asker while its launch has been waiting, and no other agent need ever get one.
        let mut holders = self.state.live_holders(root).peekable();
        let is_only_holder = holders.peek().is_some() && holders.all(|(id, _)| id == asker);
        if !addresses.is_empty() || (is_only_holder && self.is_complete && !self.state.is_calling) {
            return Some(Ok(addresses));
        }
        let may_come = !self.is_complete
            || self.state.is_calling
            || self.state.live_holders(root).next().is_some()
            || self.state.is_copying(root)
            || self.due.contains(root);
        let problem = self.state.problem_of(root).map(|it| format!(" ({it})")).unwrap_or_default();
        (!may_come).then(|| {
            Err(format!(
                "no agent that can be reached holds {root}{problem}; run `ekiden deploy` or `ekiden image push` again to upload it"
            ))
        })
    }

    pub(super) fn send_requests(&mut self, cx: &mut Context) {
        for agent in self.jobs.take_outdated() {
            let Some(peer) = self.peers.get(&agent).filter(|_| cx.is_connected) else { continue };
            let (jobs, sources) = (self.jobs.listed(&agent), self.sources_for(&agent, &peer.wants));
            if jobs.is_empty() {
                cx.timers.disarm(&Timer::Repeat(agent.clone()));
            } else {
                cx.timers.arm(cx.now + REPEAT, Timer::Repeat(agent.clone()));
            }
            self.peers.entry(agent.clone()).or_default().answered = Some((sources.clone(), cx.now));
            cx.send(&agent, Request { jobs, sources, ..Request::default() });
        }
    }
}
