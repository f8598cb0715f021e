//! Follows the master's list of agents, asks them for inventories, and handles their reports.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::AgentId;
use model::content::Digest;
use model::content::messages::{Order, Report, Status};

use super::agents::{Priority, Sources};
use super::{Content, Timer};
use crate::{Agent, Context, Event, Item, Kind};

/// How long discovery waits for the agents that have not answered.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(10);
const INVENTORY_INTERVAL: Duration = Duration::from_secs(600);
/// How long after a failed inventory the next one is ordered.
const INVENTORY_RETRY: Duration = Duration::from_secs(10);
/// How many of an agent's wants are answered at a time.
const MAX_WANTS: usize = 256;
const MAX_REASON_CHARS: usize = 1_000;

/// An agent that the master lists, and whose version has a store.
#[derive(Debug, Clone)]
pub struct Member {
    pub host: Arc<str>,
    /// Whether it gets no new tasks, as during and after a drain.
    pub is_deactivated: bool,
}

impl Content {
    /// The master has accepted the subscription. Its list of agents follows.
    pub fn connected(&mut self, cx: &mut Context) {
        for agent in self.agents.ids() {
            self.remove_agent(cx, &agent);
        }
        self.knows_all_agents = false;
        self.start_discovery(cx);
    }

    /// The connection to the master has ended.
    pub fn disconnected(&mut self) {
        self.knows_all_agents = false;
    }

    /// The master has listed some agents. One without an entry is lost, or has no store.
    pub fn agents_listed(
        &mut self,
        cx: &mut Context,
        agents: Vec<(AgentId, Option<Member>)>,
        is_complete: bool,
    ) {
        for (id, member) in agents {
            self.replication.enqueue(self.snapshot.held_by(&id).copied());
            let Some(Member { host, is_deactivated }) = member else {
                self.remove_agent(cx, &id);
                continue;
            };
            let known = self.snapshot.agents.get(&id);
            let (address, platform) =
                known.map(|old| (old.address.clone(), old.platform.clone())).unwrap_or_default();
            let agent = Agent { host, is_deactivated, is_heard: false, address, platform };
            self.snapshot.agents.insert(id.clone(), agent);
            self.agents.open(&id, cx.now);
            self.verify(cx, &id);
        }
        if is_complete && !self.knows_all_agents {
            self.replication.enqueue(self.snapshot.items.keys().copied());
        }
        self.knows_all_agents = is_complete;
    }

    /// Asks `agent` for an inventory. An open one is replaced, since its result may be older than the reason for this one.
    pub fn survey(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.agents.order_inventory(agent) {
            cx.timers.arm(cx.now + INVENTORY_INTERVAL, Timer::Inventory(agent.clone()));
        }
    }

    /// Whether `agent` has yet to send an inventory that it was asked for.
    pub fn is_surveying(&self, agent: &AgentId) -> bool {
        self.agents.open_inventory(agent).is_some()
    }

    /// Handles an agent's report.
    pub fn reported(&mut self, cx: &mut Context, id: &AgentId, report: Report) {
        let Report { address, platform, jobs: statuses, mut wants, needs_survey, volumes, copies } =
            report;
        if !self.snapshot.is_awake {
            return;
        }
        let Some(agent) = self.snapshot.agents.get(id) else { return };
        if (&*agent.address, &*agent.platform) != (&*address, &*platform) {
            let agent =
                Agent { address: address.into(), platform: platform.into(), ..agent.clone() };
            self.snapshot.agents.insert(id.clone(), agent);
        }
        self.record_folders(cx, id, copies);
        self.record_unwritten(cx, id, volumes);
        let inventory = self.agents.open_inventory(id);
        // The inventory comes first, since it may have been taken before any of the other orders ended.
        let (inventories, others): (Vec<_>, Vec<_>) =
            statuses.into_iter().partition(|(order_id, _)| Some(*order_id) == inventory);
        for (order_id, status) in inventories.into_iter().chain(others) {
            if status != Status::Running
                && let Some(order) = self.agents.remove_order(id, order_id)
            {
                self.order_ended(cx, id, order, status);
            }
        }
        if needs_survey && inventory.is_none() {
            self.survey(cx, id);
        }
        wants.truncate(MAX_WANTS);
        let sources = self.sources_for(id, &wants);
        self.agents.set_wants(id, wants, &sources, cx.now);
    }

    /// Asks all agents for their inventories, if the store is in use.
    pub(super) fn start_discovery(&mut self, cx: &mut Context) {
        self.snapshot.is_calling = self.snapshot.is_awake;
        if self.snapshot.is_awake && cx.is_connected {
            cx.join_role();
            cx.timers.arm(cx.now + DISCOVERY_TIMEOUT, Timer::Discovery);
            for agent in self.agents.ids() {
                self.verify(cx, &agent);
            }
        }
    }

    pub(super) fn end_discovery(&mut self, cx: &mut Context) {
        if self.snapshot.is_calling {
            self.snapshot.is_calling = false;
            cx.timers.disarm(&Timer::Discovery);
            self.replication.unblock_all();
            cx.emit(Event::CopiesReported);
        }
    }

    /// Orders the periodic inventory, unless `agent` is known to hold nothing.
    pub(super) fn refresh_inventory(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.snapshot.held_by(agent).next().is_some() || self.agents.is_unverified(agent) {
            self.survey(cx, agent);
        } else {
            cx.timers.arm(cx.now + INVENTORY_INTERVAL, Timer::Inventory(agent.clone()));
        }
    }

    pub(super) fn send_requests(&mut self, cx: &mut Context) {
        for agent in self.agents.take_due(cx) {
            let sources = self.sources_for(&agent, self.agents.wants(&agent));
            self.agents.send_request(cx, &agent, sources);
        }
    }

    /// Checks the records against the disk of `agent`, which may have restarted with an empty one.
    fn verify(&mut self, cx: &mut Context, agent: &AgentId) {
        if self.snapshot.is_awake {
            // The copies that made these releases safe may be gone by now.
            let kept = self.agents.cancel_where(agent, |priority| priority == Priority::Release);
            self.replication.enqueue(kept);
            self.agents.mark_unverified(agent);
            self.survey(cx, agent);
        }
    }

    fn remove_agent(&mut self, cx: &mut Context, agent: &AgentId) {
        self.record_folders(cx, agent, Vec::new());
        for root in self.agents.close(cx, agent) {
            self.orders_changed(root);
        }
        self.snapshot.agents.remove(agent);
    }

    fn order_ended(&mut self, cx: &mut Context, agent: &AgentId, order: Order, status: Status) {
        let outcome = match status {
            Status::Failed(reason) => {
                Err(reason.chars().take(MAX_REASON_CHARS).collect::<String>())
            }
            Status::Found(held) => Ok(held),
            Status::Done | Status::Running => Ok(Vec::new()),
        };
        match order {
            Order::Survey => {
                if self.snapshot.has_unwritten(agent) {
                    cx.emit(Event::Surveyed(agent.clone()));
                }
                match outcome {
                    Ok(held) => self.apply_inventory(cx, agent, held.into_iter().collect()),
                    Err(reason) => {
                        tracing::warn!("the agent {agent} cannot list its store: {reason}");
                        cx.timers.arm(cx.now + INVENTORY_RETRY, Timer::Inventory(agent.clone()));
                    }
                }
            }
            Order::Hold(root, _) | Order::Restore(root) => {
                self.copy_ended(cx, agent, root, outcome.map(drop))
            }
            // If it has failed, the next inventory lists the root again.
            Order::Release(roots) => self.replication.enqueue(roots),
            Order::Save(root) => self.save_ended(cx, agent, root, outcome.map(drop)),
            Order::Forget(roots) => self.offsite.deletion_ended(cx, &roots, outcome.map(drop)),
        }
    }

    /// Makes the records match what `agent` holds. `held` has the size of each root in bytes.
    fn apply_inventory(&mut self, cx: &mut Context, agent: &AgentId, held: BTreeMap<Digest, u64>) {
        let missing = self.snapshot.held_by(agent).filter(|root| !held.contains_key(root));
        for root in Vec::from_iter(missing.copied()) {
            tracing::warn!("the agent {agent} no longer holds {root}");
            self.remove_holder(cx, root, agent);
        }
        for (root, bytes) in held {
            if self.agents.releasing(&root).any(|releasing| releasing == agent) {
                continue;
            }
            if !self.snapshot.items.contains_key(&root) {
                self.snapshot.set(root, Some(Item::new(bytes, Kind::Unknown, cx.wall)));
            }
            self.add_holder(cx, root, agent);
        }
        if self.agents.mark_verified(agent) {
            self.snapshot.set_verified(agent, true);
            self.replication.enqueue(self.snapshot.held_by(agent).copied());
            // During discovery, the blocked roots are retried once at its end instead of after every inventory.
            if !self.snapshot.is_calling {
                self.replication.unblock_all();
            }
        }
    }

    fn sources_for(&self, agent: &AgentId, wants: &[Digest]) -> Sources {
        wants.iter().filter_map(|root| Some((*root, self.sources_of(agent, root)?))).collect()
    }

    /// Where `asker` can fetch `root`, or why it cannot. `None` while a source may still turn up.
    fn sources_of(&self, asker: &AgentId, root: &Digest) -> Option<Result<Vec<String>, String>> {
        let others = self.snapshot.sources(root).filter(|(id, _)| *id != asker);
        let addresses = Vec::from_iter(others.map(|(_, agent)| agent.address.to_string()));
        let knows_all_holders = self.knows_all_agents && !self.snapshot.is_calling;
        // A copy may have reached the asker while its launch was waiting, and there may never be a second one.
        let mut holders = self.snapshot.live_holders(root).peekable();
        let has_holders = holders.peek().is_some();
        let is_only_holder = has_holders && holders.all(|(id, _)| id == asker);
        if !addresses.is_empty() || (is_only_holder && knows_all_holders) {
            return Some(Ok(addresses));
        }
        if !knows_all_holders
            || has_holders
            || self.snapshot.is_copying(root)
            || self.replication.is_queued(root)
        {
            return None;
        }
        let problem = self
            .snapshot
            .problem_of(root)
            .map(|problem| format!(" ({problem})"))
            .unwrap_or_default();
        Some(Err(format!(
            "no agent that can be reached holds {root}{problem}; run `ekiden deploy` or `ekiden image push` again to upload it"
        )))
    }
}
