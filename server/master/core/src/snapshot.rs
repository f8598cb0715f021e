//! State for readers: an immutable snapshot that costs O(1) to take.

use std::sync::Arc;

use imbl::{OrdMap, Vector};
use model::roster::Presence;
use model::{AgentId, ExecutorId, FrameworkId, OfferId, Role, TaskId, Timestamp};
use proto::mesos::v1 as pb;
use proto::mesos::v1::FrameworkInfo;

use crate::agents::{Agent, UnreachableAgent};
use crate::config::Config;
use crate::counters::Counters;
use crate::executors::Executor;
use crate::frameworks::Framework;
use crate::offers::Offer;
use crate::record::AgentRecord;
use crate::silence::Doubt;
use crate::switches::{InverseOffer, InverseOfferAnswer, Switches};
use crate::tasks::Task;
use crate::view::role_names;

/// The master's state after a command.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// Identity and settings of the master.
    pub config: Arc<Config>,
    /// When it was elected.
    pub elected_at: Timestamp,
    /// Number of open event streams of the operator API.
    pub subscribers: usize,
    /// Registered agents, connected or not.
    pub agents: OrdMap<AgentId, Arc<Agent>>,
    /// Agents admitted by an earlier leader that have not re-registered yet.
    pub recovered_agents: OrdMap<AgentId, Arc<AgentRecord>>,
    /// Unreachable agents, which may come back.
    pub unreachable_agents: OrdMap<AgentId, Arc<UnreachableAgent>>,
    /// The agents whose machines have to be sounded.
    pub doubts: OrdMap<AgentId, Doubt>,
    /// Agents that an operator has marked gone, and when.
    pub gone_agents: OrdMap<AgentId, Timestamp>,
    /// Frameworks that have not been removed.
    pub frameworks: OrdMap<FrameworkId, Arc<Framework>>,
    /// Frameworks that have been removed, oldest first.
    pub completed_frameworks: Vector<Arc<Framework>>,
    /// Outstanding offers.
    pub offers: OrdMap<OfferId, Arc<Offer>>,
    /// Outstanding inverse offers.
    pub inverse_offers: OrdMap<OfferId, Arc<InverseOffer>>,
    /// The answers that frameworks have given to inverse offers. [`Self::maintenance_status`] lists these answers by
    /// machine.
    pub inverse_offer_answers: OrdMap<(AgentId, FrameworkId), InverseOfferAnswer>,
    /// Weights, quotas, deactivated and draining agents, and maintenance.
    pub switches: Switches,
    /// Counters since this master was elected.
    pub counters: Counters,
    /// Roles to omit from role listings for this reader.
    pub hidden_roles: Vec<String>,
    /// Whether `/state` leaves out the flags for this reader.
    pub hides_flags: bool,
}

impl Snapshot {
    /// The agents whose machines are suspect or seem lost, and which are not unreachable yet.
    pub fn absences(&self) -> impl Iterator<Item = (&AgentId, Presence)> {
        let all = self.doubts.iter().map(|(id, it)| (id, it.presence));
        all.filter(|(_, it)| *it != Presence::Present)
    }

    /// Whether an agent's machine answers.
    pub fn presence_of(&self, id: &AgentId) -> Presence {
        self.doubts.get(id).map(|it| it.presence).unwrap_or_default()
    }

    /// Whether an agent has a link, and its machine has not fallen silent behind it.
    pub fn is_in_touch(&self, id: &AgentId) -> bool {
        self.agents.get(id).is_some_and(|it| it.link.is_some())
            && self.presence_of(id) == Presence::Present
    }

    /// Looks up a task. A task can be found until it has ended and its final update has been acknowledged.
    pub fn task(&self, framework: &FrameworkId, task: &TaskId) -> Option<&Arc<Task>> {
        self.frameworks.get(framework)?.tasks.get(task)
    }

    /// Returns the tasks of all frameworks, except those on unreachable agents. A task is listed until it has ended and
    /// its final update has been acknowledged.
    pub fn tasks(&self) -> impl Iterator<Item = &Arc<Task>> {
        self.frameworks.values().flat_map(|framework| framework.tasks.values())
    }

    /// Looks up a custom executor that has not ended.
    pub fn executor(
        &self,
        framework: &FrameworkId,
        agent: &AgentId,
        id: &ExecutorId,
    ) -> Option<&Arc<Executor>> {
        self.frameworks.get(framework)?.executor(agent, id)
    }

    /// Returns the custom executors of all frameworks.
    pub fn executors(&self) -> impl Iterator<Item = &Arc<Executor>> {
        self.frameworks.values().flat_map(|framework| framework.executors.values())
    }

    /// Returns the custom executors on one agent.
    pub fn executors_on<'a>(&'a self, agent: &'a Agent) -> impl Iterator<Item = &'a Arc<Executor>> {
        agent.executors.iter().filter_map(|(framework, id)| self.executor(framework, &agent.id, id))
    }

    /// Whether GET_STATE is certain to answer the same for both snapshots. Does not look at single tasks or agents.
    pub fn has_same_state(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|it| it.completed_frameworks.iter().map(Arc::as_ptr));
        self.agents.ptr_eq(&other.agents)
            && self.recovered_agents.ptr_eq(&other.recovered_agents)
            && self.frameworks.ptr_eq(&other.frameworks)
            && self.offers.ptr_eq(&other.offers)
            && self.inverse_offers.ptr_eq(&other.inverse_offers)
            && own.eq(others)
            && self.switches == other.switches
    }

    /// Hides each framework that `is_shown` rejects, along with its tasks, executors and offers.
    pub fn retain_frameworks(&mut self, is_shown: impl Fn(&FrameworkInfo) -> bool) {
        self.frameworks = filtered(&self.frameworks, |_, framework| is_shown(&framework.info));
        self.completed_frameworks =
            self.completed_frameworks.iter().filter(|it| is_shown(&it.info)).cloned().collect();
        let shown = &self.frameworks;
        self.offers = filtered(&self.offers, |_, offer| shown.contains_key(&offer.framework));
        self.inverse_offers =
            filtered(&self.inverse_offers, |_, offer| shown.contains_key(&offer.framework));
        self.inverse_offer_answers =
            filtered(&self.inverse_offer_answers, |key, _| shown.contains_key(&key.1));
    }

    /// Hides the tasks that `is_shown` rejects. Hidden tasks still count towards each agent's resource totals.
    pub fn retain_tasks(&mut self, is_shown: impl Fn(&FrameworkInfo, &pb::Task) -> bool) {
        let reduce = |framework: &Arc<Framework>| {
            let is_shown = |task: &Task| is_shown(&framework.info, &task.description);
            let mut visible = Framework::clone(framework);
            visible.tasks = filtered(&framework.tasks, |_, task| is_shown(task));
            visible.completed_tasks =
                framework.completed_tasks.iter().filter(|task| is_shown(task)).cloned().collect();
            for task in framework.unreachable_tasks.values().filter(|task| !is_shown(task)) {
                visible.unreachable_tasks.remove(&task.id);
            }
            Arc::new(visible)
        };
        self.frameworks = self.frameworks.iter().map(|(id, it)| (id.clone(), reduce(it))).collect();
        self.completed_frameworks = self.completed_frameworks.iter().map(reduce).collect();
    }

    /// Hides the executors that `is_shown` rejects. They still count towards each agent's resource totals.
    pub fn retain_executors(&mut self, is_shown: impl Fn(&FrameworkInfo, &Executor) -> bool) {
        for (id, framework) in &self.frameworks.clone() {
            let executors = filtered(&framework.executors, |_, it| is_shown(&framework.info, it));
            if executors.len() < framework.executors.len() {
                let visible = Framework { executors, ..Framework::clone(framework) };
                self.frameworks.insert(id.clone(), Arc::new(visible));
            }
        }
    }

    /// Shows tasks and executors as the two functions describe them; `None` if they describe none differently.
    pub fn redescribed(
        &self,
        of_task: impl Fn(&pb::Task) -> Option<pb::Task>,
        of_executor: impl Fn(&pb::ExecutorInfo) -> Option<pb::ExecutorInfo>,
    ) -> Option<Self> {
        let task = |it: &Task| {
            Some(Arc::new(Task { description: Arc::new(of_task(&it.description)?), ..it.clone() }))
        };
        let framework = |old: &Framework| {
            let mut new = None;
            for shown in old.tasks.values().filter_map(|it| task(it)) {
                new.get_or_insert_with(|| old.clone()).tasks.insert(shown.id.clone(), shown);
            }
            for shown in old.unreachable_tasks.values().filter_map(|it| task(it)) {
                new.get_or_insert_with(|| old.clone()).unreachable_tasks.replace(shown);
            }
            for (at, it) in old.completed_tasks.iter().enumerate() {
                if let Some(shown) = task(it) {
                    new.get_or_insert_with(|| old.clone()).completed_tasks.set(at, shown);
                }
            }
            for (key, it) in &old.executors {
                if let Some(info) = of_executor(&it.info) {
                    let shown = Arc::new(Executor { info: Arc::new(info), ..Executor::clone(it) });
                    new.get_or_insert_with(|| old.clone()).executors.insert(key.clone(), shown);
                }
            }
            new.map(Arc::new)
        };
        let mut new = None;
        for (id, it) in &self.frameworks {
            if let Some(shown) = framework(it) {
                new.get_or_insert_with(|| self.clone()).frameworks.insert(id.clone(), shown);
            }
        }
        for (at, it) in self.completed_frameworks.iter().enumerate() {
            if let Some(shown) = framework(it) {
                new.get_or_insert_with(|| self.clone()).completed_frameworks.set(at, shown);
            }
        }
        new
    }

    /// Hides the quota of each role that `is_shown` rejects.
    pub fn retain_quotas(&mut self, is_shown: impl Fn(&str) -> bool) {
        self.switches.quotas = filtered(&self.switches.quotas, |role, _| is_shown(role.as_str()));
    }

    /// Hides each role that `is_shown` rejects, along with its weight and its quota.
    pub fn retain_roles(&mut self, is_shown: impl Fn(&str) -> bool) {
        for role in role_names(self).into_iter().filter(|role| !is_shown(role)) {
            self.switches.weights.remove(&Role::from(role.as_str()));
            self.switches.quotas.remove(role.as_str());
            self.hidden_roles.push(role);
        }
    }
}

fn filtered<K: Ord + Clone, V: Clone>(
    all: &OrdMap<K, V>,
    is_kept: impl Fn(&K, &V) -> bool,
) -> OrdMap<K, V> {
    let entries = all.iter().filter(|&(key, value)| is_kept(key, value));
    entries.map(|(key, value)| (key.clone(), value.clone())).collect()
}
