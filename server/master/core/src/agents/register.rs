//! Registration of new agents and re-registration of known ones.

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::Arc;

use allocator::Ledger;
use model::v1::resources_from_v1;
use model::{AgentId, Conversion, FrameworkId, Resources, TaskId, TaskState};
use prost::Message as _;
use proto::link::{
    AgentDescription, HeldExecutor, HeldTask, Register, Registered, Reregister, Reregistered,
    Terms, master_frame, refused,
};
use proto::mesos::v1 as pb;
use tracing::{info, warn};

use crate::agents::release::warn_if_too_old;
use crate::agents::{Agent, Agents};
use crate::command::LinkId;
use crate::effect::Effect;
use crate::master::Master;
use crate::record::{Admission, AgentRecord};
use crate::switches::Machine;
use crate::validation::MAX_BYTES;

impl Master {
    /// Admits a new agent, or an agent that missed the reply to its first registration.
    pub(crate) fn register(&mut self, link: LinkId, register: Register) {
        self.counters.messages_register_slave += 1;
        let Some(total) = self.check_agent(link, &register.agent, &register.converted) else {
            return;
        };
        if let Some(id) = self.agents.by_nonce.get(&register.nonce).cloned() {
            self.admit(link, id.clone(), register.agent, total, None);
            self.adopt_operations(&id, &[]);
            return;
        }
        self.remove_others_at(&register.agent);
        let id = AgentId::generate(format_args!(
            "{}-S{}",
            self.config.master.id, self.id_counters.agents
        ));
        self.id_counters.agents += 1;
        self.counters.slave_registrations += 1;
        let agent = Agent {
            id: id.clone(),
            description: Arc::new(with_id(register.agent, &id)),
            link: Some(link),
            registered_at: self.wall,
            reregistered_at: None,
            admitted_at: self.wall,
            disconnected_at: None,
            nearly_full_disk: None,
            ledger: Ledger::new(total.clone()),
            tasks: imbl::OrdSet::new(),
            executors: imbl::OrdSet::new(),
            offers: imbl::OrdSet::new(),
            operations: imbl::OrdMap::new(),
            nonce: register.nonce,
        };
        info!(agent.id = %id, "agent `{id}` at {} registered with {total}", agent.pid());
        warn_if_too_old(&agent.description);
        self.effects.push(Effect::Persist(agent.record(Admission::Admitted).put()));
        self.agents.index_nonce(&agent.nonce, &id);
        self.insert(agent);
        self.connect(&id, link);
        let terms = self.terms();
        let master = Some(self.config.master.clone());
        let registered =
            Registered { agent_id: pb::AgentId { value: id.to_string() }, terms, master };
        self.send_frame(link, master_frame::Body::Registered(registered));
    }

    /// Re-registers an agent, along with the tasks and executors that it reports.
    pub(crate) fn reregister(&mut self, link: LinkId, reregister: Reregister) {
        self.counters.messages_reregister_slave += 1;
        let Ok(id) = AgentId::parse(&reregister.agent_id.value) else {
            let message = format!("agent id '{}' is invalid", reregister.agent_id.value);
            self.refuse_agent(link, refused::Reason::Invalid, message);
            return;
        };
        if self.agents.gone.contains_key(&id) {
            let message = format!("agent {id} has been marked gone by an operator");
            self.refuse_agent(link, refused::Reason::AgentGone, message);
            return;
        }
        let Some(total) = self.check_agent(link, &reregister.agent, &reregister.converted) else {
            return;
        };
        if !self.agents.is_known(&id) {
            // If the agent is unknown, the registry was lost, so restore the framework records from the agent's report.
            // If the agent is known, the registry is intact. In that case, any framework that is not in the registry
            // was removed on purpose, so the agent must kill that framework's tasks.
            self.restore_frameworks(&reregister.frameworks);
        }
        self.admit(
            link,
            id.clone(),
            reregister.agent,
            total,
            Some((&reregister.tasks, &reregister.executors)),
        );
        self.adopt_operations(&id, &reregister.operations);
    }

    /// Marks the agent as registered and connected, regardless of its previous state.
    ///
    /// `held` lists what the agent reports. It is `None` for an agent that missed the reply to its first
    /// registration. Such an agent has no id or tasks yet, so it gets the same reply as a new agent.
    fn admit(
        &mut self,
        link: LinkId,
        id: AgentId,
        description: AgentDescription,
        total: Resources,
        held: Option<(&[HeldTask], &[HeldExecutor])>,
    ) {
        let description = with_id(description, &id);
        self.counters.slave_reregistrations += 1;
        let was_unreachable = self.agents.unreachable.contains_key(&id);
        if self.agents.registered.contains_key(&id) {
            self.replace_link(&id, link, description, total);
        } else {
            self.readmit(&id, link, description, total);
        }
        self.connect(&id, link);
        let agent_id = pb::AgentId { value: id.to_string() };
        let master = Some(self.config.master.clone());
        let terms = self.terms();
        let answer = match held {
            Some(_) => master_frame::Body::Reregistered(Reregistered { agent_id, terms, master }),
            None => master_frame::Body::Registered(Registered { agent_id, terms, master }),
        };
        self.send_frame(link, answer);
        self.reconcile_agent_tasks(&id, link, held.unwrap_or_default(), was_unreachable);
        self.review_offering(&id);
        self.resume_drain(&id);
    }

    /// Replaces the link of an agent that is already registered; the newest connection wins.
    fn replace_link(
        &mut self,
        id: &AgentId,
        link: LinkId,
        description: AgentDescription,
        total: Resources,
    ) {
        if self.agents.by_address.get(&Agents::address(&description)) != Some(id) {
            self.remove_others_at(&description);
        }
        self.rescind_agents_offers(id);
        self.set_total(id, total);
        let wall = self.wall;
        let Some(agent) = self.agents.get_mut(id) else { return };
        let old_link = agent.link.replace(link);
        let old_address = Agents::address(&agent.description);
        let has_changed = *agent.description != description;
        agent.description = Arc::new(description);
        agent.reregistered_at = Some(wall);
        agent.disconnected_at = None;
        let (record, address) =
            (agent.record(Admission::Admitted), Agents::address(&agent.description));
        if let Some(old) = old_link.filter(|old| *old != link) {
            self.agents.by_link.remove(&old);
            self.effects.push(Effect::CloseLink { link: old });
        }
        if has_changed {
            self.effects.push(Effect::Persist(record.put()));
            self.agents.by_address.remove(&old_address);
            self.agents.by_address.insert(address, id.clone());
            self.publish_agent_added(id);
            self.roster.note(id);
        }
        info!(agent.id = %id, "agent `{id}` reconnected");
    }

    /// Readmits an agent that was recovered from its record, was unreachable, or is unknown because the registry was
    /// lost.
    fn readmit(
        &mut self,
        id: &AgentId,
        link: LinkId,
        description: AgentDescription,
        total: Resources,
    ) {
        self.remove_others_at(&description);
        let recovered = self.agents.recovered.remove(id).map(|record| (*record).clone());
        let unreachable = self.agents.take_unreachable(id).map(|agent| agent.record.clone());
        let old = recovered.or(unreachable);
        let record = AgentRecord {
            id: id.clone(),
            description,
            nonce: old.as_ref().map(|old| old.nonce.clone()).unwrap_or_default(),
            admitted_at: old.as_ref().map_or(self.wall, |old| old.admitted_at),
            admission: Admission::Admitted,
        };
        if old.as_ref() != Some(&record) {
            self.effects.push(Effect::Persist(record.put()));
        }
        info!(agent.id = %id, "agent `{id}` re-registered");
        warn_if_too_old(&record.description);
        self.insert(Agent {
            id: id.clone(),
            description: Arc::new(record.description),
            link: Some(link),
            registered_at: self.wall,
            reregistered_at: Some(self.wall),
            admitted_at: record.admitted_at,
            disconnected_at: None,
            nearly_full_disk: None,
            ledger: Ledger::new(total),
            tasks: imbl::OrdSet::new(),
            executors: imbl::OrdSet::new(),
            offers: imbl::OrdSet::new(),
            operations: imbl::OrdMap::new(),
            nonce: record.nonce,
        });
    }

    fn insert(&mut self, agent: Agent) {
        self.agents.by_address.insert(Agents::address(&agent.description), agent.id.clone());
        let id = agent.id.clone();
        self.allocator.add_agent(id.clone(), agent.ledger.total().clone());
        self.agents.registered.insert(id.clone(), Arc::new(agent));
        self.publish_agent_added(&id);
        self.roster.note(&id);
    }

    /// Removes any other agent registered at the same address, since two agents cannot listen on the same host and
    /// port.
    fn remove_others_at(&mut self, description: &AgentDescription) {
        let address = Agents::address(description);
        if let Some(other) = self.agents.by_address.get(&address).cloned() {
            self.counters.slave_removals_reason_registered += 1;
            self.remove_agent(&other, "a new agent registered at the same address");
        }
    }

    /// Validates a registering agent and returns its total resources. On failure, refuses the agent and returns `None`.
    fn check_agent(
        &mut self,
        link: LinkId,
        description: &AgentDescription,
        converted: &[pb::Resource],
    ) -> Option<Resources> {
        let machine = Machine::of(description);
        if self.switches.maintenance.down().contains(&machine) {
            let message = format!("machine {machine} is down for maintenance");
            self.refuse_agent(link, refused::Reason::AgentGone, message);
            return None;
        }
        let problem = match total_of(description, converted) {
            Err(error) => error.to_string(),
            Ok(_) if description.info.hostname.is_empty() => "agent has no hostname".to_owned(),
            Ok(_) if description.encoded_len() > MAX_BYTES => {
                format!("agent description is larger than {MAX_BYTES} bytes")
            }
            Ok(total) => return Some(total),
        };
        warn!("refused an agent at {}: {problem}", description.info.hostname);
        self.refuse_agent(link, refused::Reason::Invalid, problem);
        None
    }

    pub(crate) fn terms(&self) -> Terms {
        let millis = self.config.ping_timeout.as_millis();
        Terms {
            ping_timeout_ms: u64::try_from(millis).unwrap_or(u64::MAX),
            max_pings: self.config.max_pings,
        }
    }

    /// Reconciles the master's lists of tasks and executors on this agent with those that the agent reports.
    ///
    /// Messages on the link arrive in order and the agent's list is complete, so a task missing from that list either
    /// never reached the agent or no longer exists.
    fn reconcile_agent_tasks(
        &mut self,
        id: &AgentId,
        link: LinkId,
        (held, executors): (&[HeldTask], &[HeldExecutor]),
        was_unreachable: bool,
    ) {
        let reported: BTreeSet<(FrameworkId, TaskId)> = held
            .iter()
            .map(|held| &held.task)
            .filter_map(|task| {
                FrameworkId::named(&task.framework_id.value).zip(TaskId::named(&task.task_id.value))
            })
            .collect();
        let known: Vec<_> = self
            .agents
            .get(id)
            .map_or_else(Vec::new, |agent| agent.tasks.iter().cloned().collect());
        for (framework, task) in known.into_iter().filter(|key| !reported.contains(key)) {
            let was_started = self
                .frameworks
                .task(&framework, &task)
                .is_some_and(|task| task.state != TaskState::Staging);
            let state = if was_started { TaskState::Gone } else { TaskState::Dropped };
            self.lose_task(
                &framework,
                &task,
                state,
                "Reconciliation: Task is unknown to the agent",
            );
        }
        self.reconcile_executors(id, link, executors);
        // Add the reported tasks last, since they may use ports freed by the tasks that were just removed.
        for task in held {
            self.adopt_reported_task(id, link, &task.task, was_unreachable);
        }
        self.end_missing_tasks(id, &reported);
        self.send_waiting_kills(id, link);
    }

    /// Ends the unreachable tasks that the returning agent no longer reports.
    fn end_missing_tasks(&mut self, id: &AgentId, reported: &BTreeSet<(FrameworkId, TaskId)>) {
        let unreachable = self.agents.unreachable_tasks.remove(id).unwrap_or_default();
        for (framework, task) in unreachable.into_iter().filter(|key| !reported.contains(key)) {
            self.end_unreachable_task(
                &framework,
                &task,
                "Reconciliation: Task is unknown to the agent",
            );
        }
    }
}

/// What an agent declares, with the reservations and volumes that it has stored.
fn total_of(
    description: &AgentDescription,
    converted: &[pb::Resource],
) -> Result<Resources, Box<dyn Error>> {
    let declared = resources_from_v1(&description.info.resources)?;
    Ok(Conversion::restoring(resources_from_v1(converted)?)?.apply(&declared)?)
}

pub(crate) fn with_id(mut description: AgentDescription, id: &AgentId) -> AgentDescription {
    description.info.id = Some(pb::AgentId { value: id.to_string() });
    description
}
