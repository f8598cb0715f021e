//! Frameworks: subscription, failover and removal.

mod constraints;
mod offer_filters;
mod subscribe;
mod teardown;
#[cfg(test)]
mod tests;
mod unreachable;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use allocator::Abilities;
use imbl::{OrdMap, OrdSet, Vector};
use model::protocol::OwnLabel;
use model::v1::ReservedBy;
use model::{
    AgentId, ExecutorId, FrameworkId, Instant, OfferId, Resources, Role, TaskId, Timestamp,
};
use proto::mesos::v1::framework_info::capability;
use proto::mesos::v1::{AgentInfo, FrameworkInfo, MasterInfo};

use crate::command::StreamId;
use crate::convert::Form;
use crate::executors::Executor;
use crate::record::FrameworkRecord;
use crate::tasks::Task;

pub use constraints::{InvalidConstraints, OfferConstraints};
pub(crate) use offer_filters::minimums_of;
pub use unreachable::UnreachableTasks;

/// Whether and how a framework is connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Connection {
    /// Connected through this stream.
    Subscribed(StreamId),
    /// Disconnected since this time.
    Disconnected(Instant),
    /// The master recovered the framework at this time, from a stored record or from an agent's report. The framework
    /// has not resubscribed since then.
    Recovered(Instant),
}

/// Capabilities that a framework declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a capability in Mesos")]
pub struct Capabilities {
    /// The framework understands the task states that replace TASK_LOST.
    pub partition_aware: bool,
    /// The framework uses the `roles` list instead of a single role.
    pub multi_role: bool,
    /// It wants to receive TASK_KILLING.
    pub task_killing_state: bool,
    /// It accepts offers of agents with GPUs.
    pub gpu_resources: bool,
    /// It supports hierarchical reservation refinement.
    pub reservation_refinement: bool,
    /// It can use shared volumes.
    pub shared_resources: bool,
    /// It accepts offers of agents in other regions than the master's.
    pub region_aware: bool,
}

impl Capabilities {
    /// Reads the capabilities of a `FrameworkInfo` and ignores unknown ones.
    pub fn of(info: &FrameworkInfo) -> Self {
        let has = |wanted: capability::Type| {
            info.capabilities.iter().any(|capability| capability.r#type == Some(wanted.into()))
        };
        Self {
            partition_aware: has(capability::Type::PartitionAware),
            multi_role: has(capability::Type::MultiRole),
            task_killing_state: has(capability::Type::TaskKillingState),
            gpu_resources: has(capability::Type::GpuResources),
            reservation_refinement: has(capability::Type::ReservationRefinement),
            shared_resources: has(capability::Type::SharedResources),
            region_aware: has(capability::Type::RegionAware),
        }
    }

    /// Those that decide what it is offered.
    pub(crate) const fn abilities(self) -> Abilities {
        Abilities {
            gpus: self.gpu_resources,
            refinement: self.reservation_refinement,
            sharing: self.shared_resources,
        }
    }
}

/// A scheduler that has subscribed at some time and has not been removed.
#[derive(Debug, Clone)]
pub struct Framework {
    /// Framework id.
    pub id: FrameworkId,
    /// Its `FrameworkInfo`, with `id` set.
    pub info: Arc<FrameworkInfo>,
    /// Capabilities that it declares.
    pub capabilities: Capabilities,
    /// Constraints on which agents it wants offers from.
    pub constraints: Arc<OfferConstraints>,
    /// Whether and how it is connected.
    pub connection: Connection,
    /// The address of its scheduler, for `/state`.
    pub pid: Option<String>,
    /// When it first subscribed.
    pub registered_at: Timestamp,
    /// When the framework last resubscribed.
    pub reregistered_at: Option<Timestamp>,
    /// When it was removed or last disconnected.
    pub unregistered_at: Option<Timestamp>,
    /// Tasks that have not ended, or whose final update has not been acknowledged.
    pub tasks: OrdMap<TaskId, Arc<Task>>,
    /// Tasks on unreachable agents.
    pub unreachable_tasks: UnreachableTasks,
    /// Tasks that have ended, oldest first.
    pub completed_tasks: Vector<Arc<Task>>,
    /// Custom executors that have not ended, with or without tasks.
    pub executors: OrdMap<(AgentId, ExecutorId), Arc<Executor>>,
    /// Outstanding offers.
    pub offers: OrdSet<OfferId>,
}

impl Framework {
    pub(crate) fn new(
        id: FrameworkId,
        info: FrameworkInfo,
        connection: Connection,
        registered_at: Timestamp,
    ) -> Self {
        Self {
            id,
            capabilities: Capabilities::of(&info),
            constraints: Arc::default(),
            pid: None,
            info: Arc::new(info),
            connection,
            registered_at,
            reregistered_at: None,
            unregistered_at: None,
            tasks: OrdMap::new(),
            unreachable_tasks: UnreachableTasks::default(),
            completed_tasks: Vector::new(),
            executors: OrdMap::new(),
            offers: OrdSet::new(),
        }
    }

    /// Returns the roles in which it may hold resources.
    pub fn roles(&self) -> Vec<Role> {
        roles_of(&self.info)
    }

    /// Whether it takes offers of `agent` in `role` from `master`, as far as its constraints and regions go.
    pub(crate) fn wants(&self, role: &Role, agent: &AgentInfo, master: &MasterInfo) -> bool {
        let [own, other] = [&master.domain, &agent.domain]
            .map(|domain| Some(&domain.as_ref()?.fault_domain.as_ref()?.region.name));
        let is_remote = own.zip(other).is_some_and(|(own, other)| own != other);
        (self.capabilities.region_aware || !is_remote) && self.constraints.allow(role, agent)
    }

    /// Looks up a custom executor.
    pub fn executor(&self, agent: &AgentId, id: &ExecutorId) -> Option<&Arc<Executor>> {
        self.executors.get(&(agent.clone(), id.clone()))
    }

    /// Returns the task whose built-in executor has this id on this agent.
    pub(crate) fn built_in_task(&self, agent: &AgentId, id: &ExecutorId) -> Option<&Arc<Task>> {
        let task = self.tasks.get(id.as_str());
        task.filter(|task| task.agent == *agent && task.executor_id().is_none())
    }

    /// Returns the resources that each of its tasks and executors holds, with their role.
    pub fn held(&self) -> impl Iterator<Item = (&Role, &Resources)> {
        let tasks = self.tasks.values().filter_map(|task| task.held());
        tasks.chain(self.executors.values().filter_map(|executor| executor.held()))
    }

    /// Returns the agents on which it has tasks or executors.
    pub(crate) fn agents(&self) -> BTreeSet<&AgentId> {
        let of_executors = self.executors.keys().map(|(agent, _)| agent);
        self.tasks.values().map(|task| &task.agent).chain(of_executors).collect()
    }

    /// Whether the framework has the label that opts in to launch progress updates.
    pub(crate) fn wants_progress(&self) -> bool {
        OwnLabel::Progress.is_on_in(self.info.labels.as_ref())
    }

    /// Whether the framework declares, through a label, that it moves its own tasks off draining agents.
    pub fn moves_tasks(&self) -> bool {
        OwnLabel::MovesTasks.is_on_in(self.info.labels.as_ref())
    }

    pub(crate) fn follows_agents(&self) -> bool {
        OwnLabel::FollowsAgents.is_on_in(self.info.labels.as_ref())
    }

    /// Returns its stream while it is connected.
    pub const fn stream(&self) -> Option<&StreamId> {
        match &self.connection {
            Connection::Subscribed(stream) => Some(stream),
            Connection::Disconnected(_) | Connection::Recovered(_) => None,
        }
    }

    /// Whether it is connected.
    pub const fn is_connected(&self) -> bool {
        self.stream().is_some()
    }

    /// Whether the framework was recovered from a record or an agent's report, and has not resubscribed yet.
    pub const fn is_recovered(&self) -> bool {
        matches!(self.connection, Connection::Recovered(_))
    }

    /// How long the framework may stay disconnected before it is removed and its tasks are killed.
    pub fn failover_timeout(&self) -> Duration {
        let seconds = self.info.failover_timeout.unwrap_or(0.0);
        Duration::try_from_secs_f64(seconds).unwrap_or(Duration::ZERO)
    }

    /// Returns the resource format that the framework expects.
    pub(crate) fn form<'a>(&self, role: &'a Role) -> Form<'a> {
        Form {
            allocated_to: self.capabilities.multi_role.then_some(role),
            reservations: if self.capabilities.reservation_refinement {
                ReservedBy::List
            } else {
                ReservedBy::Role
            },
        }
    }

    /// Adds a finished task to the history, keeping only the latest `limit` tasks.
    pub(crate) fn complete(&mut self, mut task: Arc<Task>, limit: usize) {
        if task.pending.is_some() {
            Arc::make_mut(&mut task).pending = None; // Its `data` may be large.
        }
        if let Some(kept) = model::ended::task(&task.description) {
            Arc::make_mut(&mut task).description = Arc::new(kept);
        }
        self.completed_tasks.push_back(task);
        while self.completed_tasks.len() > limit {
            self.completed_tasks.pop_front();
        }
    }

    pub(crate) fn record(&self, epoch: u64) -> FrameworkRecord {
        FrameworkRecord {
            id: self.id.clone(),
            info: (*self.info).clone(),
            epoch,
            registered_at: self.registered_at,
        }
    }
}

/// Returns the roles named in a `FrameworkInfo`.
pub fn roles_of(info: &FrameworkInfo) -> Vec<Role> {
    if Capabilities::of(info).multi_role {
        return info.roles.iter().map(|role| Role::from(role.as_str())).collect();
    }
    vec![info.role.as_deref().map_or_else(Role::any, Role::from)]
}

/// All frameworks.
#[derive(Debug, Default)]
pub(crate) struct Frameworks {
    pub(crate) known: OrdMap<FrameworkId, Arc<Framework>>,
    pub(crate) completed: Vector<Arc<Framework>>,
    pub(crate) by_stream: BTreeMap<StreamId, FrameworkId>,
}

impl Frameworks {
    pub(crate) fn get(&self, id: &FrameworkId) -> Option<&Arc<Framework>> {
        self.known.get(id)
    }

    /// Returns the framework mutably, without affecting the snapshots that readers hold.
    pub(crate) fn get_mut(&mut self, id: &FrameworkId) -> Option<&mut Framework> {
        self.known.get_mut(id).map(Arc::make_mut)
    }

    pub(crate) fn task(&self, framework: &FrameworkId, task: &TaskId) -> Option<&Arc<Task>> {
        self.known.get(framework)?.tasks.get(task)
    }

    pub(crate) fn task_mut(&mut self, framework: &FrameworkId, task: &TaskId) -> Option<&mut Task> {
        self.get_mut(framework)?.tasks.get_mut(task).map(Arc::make_mut)
    }

    pub(crate) fn executor(
        &self,
        framework: &FrameworkId,
        agent: &AgentId,
        id: &ExecutorId,
    ) -> Option<&Arc<Executor>> {
        self.get(framework)?.executor(agent, id)
    }

    pub(crate) fn executor_mut(
        &mut self,
        framework: &FrameworkId,
        agent: &AgentId,
        id: &ExecutorId,
    ) -> Option<&mut Executor> {
        self.get_mut(framework)?.executors.get_mut(&(agent.clone(), id.clone())).map(Arc::make_mut)
    }

    pub(crate) fn moves_tasks(&self, id: &FrameworkId) -> bool {
        self.get(id).is_some_and(|framework| framework.moves_tasks())
    }

    pub(crate) fn is_completed(&self, id: &FrameworkId) -> bool {
        self.completed.iter().any(|framework| framework.id == *id)
    }

    /// Returns the streams of all connected frameworks.
    pub(crate) fn streams(&self) -> Vec<StreamId> {
        self.by_stream.keys().cloned().collect()
    }
}
