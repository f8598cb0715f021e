//! Agents: registration, connections (called links), loss and return.
//!
//! An agent is in exactly one of `registered`, `recovered`, `unreachable` and `gone`. Each transition is stored before
//! agents or frameworks are notified.

mod gone;
mod link;
mod lost;
mod register;
pub(crate) mod release;
mod removals;
pub mod silence;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use allocator::Ledger;
use bytes::Bytes;
use imbl::{OrdMap, OrdSet};
use model::{AgentId, ExecutorId, FrameworkId, OfferId, TaskId, Timestamp};
use proto::link::AgentDescription;
use proto::mesos::v1::{Address, AgentInfo, KillPolicy, Operation, Url};

use crate::command::LinkId;
use crate::record::{Admission, AgentRecord};
use crate::tasks::Task;

pub(crate) use self::register::with_id;

/// A machine that runs tasks and has registered with this leader.
#[derive(Debug, Clone)]
pub struct Agent {
    /// Agent id.
    pub id: AgentId,
    /// Description sent by the agent.
    pub description: Arc<AgentDescription>,
    /// Current connection; `None` while the agent is disconnected and may still come back.
    pub link: Option<LinkId>,
    /// When it registered with this leader.
    pub registered_at: Timestamp,
    /// When it last re-registered.
    pub reregistered_at: Option<Timestamp>,
    /// When it was first admitted to the cluster.
    pub admitted_at: Timestamp,
    /// When it disconnected.
    pub disconnected_at: Option<Timestamp>,
    /// How much of its disk is in use, in percent; `None` while there is room to spare.
    pub nearly_full_disk: Option<u32>,
    /// Its resources: a read-only copy of the allocator's ledger.
    pub ledger: Ledger,
    /// Tasks that have not ended, or whose final update has not been acknowledged.
    pub tasks: OrdSet<(FrameworkId, TaskId)>,
    /// Custom executors that have not ended.
    pub executors: OrdSet<(FrameworkId, ExecutorId)>,
    /// Outstanding offers.
    pub offers: OrdSet<OfferId>,
    /// Operations that it has not confirmed, or whose outcome has not been acknowledged, by uuid.
    pub operations: OrdMap<Bytes, Arc<Operation>>,
    /// Nonce from the agent's first registration; identifies the agent if it misses the reply and retries.
    pub(crate) nonce: Bytes,
}

impl Agent {
    /// Returns the `AgentInfo` that the agent sent.
    pub fn info(&self) -> &AgentInfo {
        &self.description.info
    }

    /// Returns the address of its HTTP API.
    pub fn address(&self) -> &Address {
        &self.description.address
    }

    /// Returns the host name that it reports.
    pub fn hostname(&self) -> &str {
        &self.description.info.hostname
    }

    /// Returns the port of its HTTP API.
    pub fn port(&self) -> i32 {
        self.description.address.port
    }

    /// Returns the IP address of the agent's HTTP API, or the agent's host name if it reports no IP address.
    pub fn ip(&self) -> &str {
        self.description.address.ip.as_deref().unwrap_or(&self.description.info.hostname)
    }

    /// Returns the address in the form that Mesos clients parse: `slave(1)@10.0.0.21:5051`.
    pub fn pid(&self) -> String {
        format!("slave(1)@{}:{}", self.ip(), self.port())
    }

    /// Returns the URL of the agent's HTTP API, as included in offers.
    pub fn url(&self) -> Url {
        Url {
            scheme: "http".to_owned(),
            address: Address {
                hostname: Some(self.hostname().to_owned()),
                ip: Some(self.ip().to_owned()),
                port: self.port(),
            },
            path: Some("/slave(1)".to_owned()),
            ..Url::default()
        }
    }

    /// Whether its link is open.
    pub const fn is_connected(&self) -> bool {
        self.link.is_some()
    }

    pub(crate) fn record(&self, admission: Admission) -> AgentRecord {
        AgentRecord {
            id: self.id.clone(),
            description: (*self.description).clone(),
            nonce: self.nonce.clone(),
            admitted_at: self.admitted_at,
            admission,
        }
    }
}

/// An agent that was marked unreachable.
#[derive(Debug, Clone)]
pub struct UnreachableAgent {
    /// Its stored record.
    pub record: AgentRecord,
    /// When it was marked unreachable.
    pub since: Timestamp,
}

/// Ping state of an agent; not part of [`Agent`], since it changes all the time and readers do not need it.
#[derive(Debug, Default)]
pub(crate) struct Liveness {
    unanswered: u32,
    sequence: u64,
}

/// A kill request that is deferred until the agent that may be running the task reconnects.
#[derive(Debug)]
pub(crate) struct WaitingKill {
    /// The agent specified in the KILL call, if any.
    pub(crate) agent: Option<AgentId>,
    pub(crate) policy: Option<KillPolicy>,
}

/// All agents known to this leader.
#[derive(Debug, Default)]
pub(crate) struct Agents {
    pub(crate) registered: OrdMap<AgentId, Arc<Agent>>,
    pub(crate) recovered: OrdMap<AgentId, Arc<AgentRecord>>,
    pub(crate) unreachable: OrdMap<AgentId, Arc<UnreachableAgent>>,
    pub(crate) gone: OrdMap<AgentId, Timestamp>,
    /// The registered and recovered agents whose machines are being sounded.
    pub(crate) doubts: OrdMap<AgentId, silence::Doubt>,
    pub(crate) waiting_kills: BTreeMap<(FrameworkId, TaskId), WaitingKill>,
    /// Index of `waiting_kills` by agent. An entry may be stale, because its kill request may have been sent or
    /// replaced after the entry was added.
    pub(crate) kills_by_agent: BTreeMap<AgentId, BTreeSet<(FrameworkId, TaskId)>>,
    by_link: BTreeMap<LinkId, AgentId>,
    by_nonce: BTreeMap<Bytes, AgentId>,
    by_address: BTreeMap<(String, i32), AgentId>,
    liveness: BTreeMap<AgentId, Liveness>,
    /// Latest link of each registered agent, open or closed.
    last_links: BTreeMap<AgentId, LinkId>,
    /// Unreachable agents, oldest first, so that the oldest can be forgotten when there are too many.
    unreachable_since: BTreeSet<(Timestamp, AgentId)>,
    /// Tasks of unreachable agents, by agent.
    pub(crate) unreachable_tasks: BTreeMap<AgentId, BTreeSet<(FrameworkId, TaskId)>>,
    is_prune_timer_armed: bool,
    removals: removals::Removals,
}

impl Agents {
    /// Returns the agent that chose `nonce` at its first registration.
    pub(crate) fn id_of_nonce(&self, nonce: &Bytes) -> Option<AgentId> {
        self.by_nonce.get(nonce).cloned()
    }

    /// Returns the registered agent at `address`.
    pub(crate) fn at_address(&self, address: &(String, i32)) -> Option<&AgentId> {
        self.by_address.get(address)
    }

    pub(crate) fn get(&self, id: &AgentId) -> Option<&Arc<Agent>> {
        self.registered.get(id)
    }

    /// Returns the link of an agent that is connected.
    pub(crate) fn link(&self, id: &AgentId) -> Option<LinkId> {
        self.get(id)?.link
    }

    /// Returns the description of a registered, recovered or unreachable agent.
    pub(crate) fn description(&self, id: &AgentId) -> Option<&AgentDescription> {
        let registered = self.registered.get(id).map(|agent| &*agent.description);
        registered
            .or_else(|| self.recovered.get(id).map(|record| &record.description))
            .or_else(|| self.unreachable.get(id).map(|agent| &agent.record.description))
    }

    /// Returns the agent mutably, without affecting the snapshots that readers hold.
    pub(crate) fn get_mut(&mut self, id: &AgentId) -> Option<&mut Agent> {
        self.registered.get_mut(id).map(Arc::make_mut)
    }

    /// Returns the agent that is connected through `link`; `None` if `link` is not the agent's current link.
    pub(crate) fn of_link(&self, link: LinkId) -> Option<&Arc<Agent>> {
        let agent = self.registered.get(self.by_link.get(&link)?)?;
        (agent.link == Some(link)).then_some(agent)
    }

    fn last_link(&self, id: &AgentId) -> Option<LinkId> {
        self.last_links.get(id).copied()
    }

    pub(crate) fn address(description: &AgentDescription) -> (String, i32) {
        let ip = description.address.ip.clone();
        (ip.unwrap_or_else(|| description.info.hostname.clone()), description.address.port)
    }

    /// Restores an agent from the record that an earlier leader stored.
    pub(crate) fn recover(&mut self, record: AgentRecord) {
        // Do not index the nonce of an agent that is marked gone. A new agent may since have registered from the same
        // work directory, and that agent has the same nonce but a different id.
        if !matches!(record.admission, Admission::Gone(_)) {
            self.index_nonce(&record.nonce, &record.id);
        }
        match record.admission {
            Admission::Admitted => {
                self.doubts.insert(record.id.clone(), silence::Doubt::FRESH);
                self.recovered.insert(record.id.clone(), Arc::new(record));
            }
            Admission::Unreachable(since) => self.put_unreachable(record, since),
            Admission::Gone(since) => {
                self.gone.insert(record.id, since);
            }
        }
    }

    /// Indexes the agent by its nonce, unless the nonce is empty. An agent has an empty nonce if it was restored after
    /// the registry was lost.
    fn index_nonce(&mut self, nonce: &Bytes, id: &AgentId) {
        if !nonce.is_empty() {
            self.by_nonce.insert(nonce.clone(), id.clone());
        }
    }

    /// Whether the retained records show that an agent with this id was admitted.
    fn is_known(&self, id: &AgentId) -> bool {
        self.registered.contains_key(id)
            || self.recovered.contains_key(id)
            || self.unreachable.contains_key(id)
            || self.gone.contains_key(id)
    }

    fn put_unreachable(&mut self, record: AgentRecord, since: Timestamp) {
        self.unreachable_since.insert((since, record.id.clone()));
        self.unreachable.insert(record.id.clone(), Arc::new(UnreachableAgent { record, since }));
    }

    fn take_unreachable(&mut self, id: &AgentId) -> Option<Arc<UnreachableAgent>> {
        let agent = self.unreachable.remove(id)?;
        self.unreachable_since.remove(&(agent.since, id.clone()));
        Some(agent)
    }

    /// Forgets a task of an unreachable agent, so that a later task with the same id is not attributed to that agent.
    pub(crate) fn forget_unreachable_task(&mut self, task: &Task) {
        let Some(tasks) = self.unreachable_tasks.get_mut(&task.agent) else { return };
        tasks.remove(&(task.framework.clone(), task.id.clone()));
        if tasks.is_empty() {
            self.unreachable_tasks.remove(&task.agent);
        }
    }
}
