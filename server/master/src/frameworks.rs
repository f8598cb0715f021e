//! Frameworks: subscription, failover and removal.

mod constraints;
mod subscribe;
mod teardown;
#[cfg(test)]
mod tests;
mod unreachable;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use imbl::{OrdMap, OrdSet, Vector};
use model::{FrameworkId, Instant, OfferId, Role, TaskId, Timestamp};
use wire::mesos::PROGRESS_LABEL;
use wire::mesos::v1::{FrameworkInfo, framework_info::capability};

use crate::command::StreamId;
use crate::convert::{Form, ReservedBy};
use crate::record::FrameworkRecord;
use crate::tasks::Task;

pub use constraints::{InvalidConstraints, OfferConstraints};
pub use unreachable::UnreachableTasks;

/// Whether and how a framework is connected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Connection {
    /// Connected through this stream.
    Subscribed(StreamId),
    /// Disconnected since this time.
    Disconnected(Instant),
    /// Recovered from records or from an agent at this time, and not subscribed since.
    Recovered(Instant),
}

/// Capabilities that a framework declares.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a capability in Mesos")]
pub struct Capabilities {
    /// It understands the states that replace TASK_LOST.
    pub partition_aware: bool,
    /// It uses a list of roles.
    pub multi_role: bool,
    /// It wants to receive TASK_KILLING.
    pub task_killing_state: bool,
    /// It accepts offers of agents with GPUs.
    pub gpu_resources: bool,
    /// It understands stacked reservations.
    pub reservation_refinement: bool,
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
    /// When it first subscribed.
    pub registered_at: Timestamp,
    /// When it last subscribed again.
    pub reregistered_at: Option<Timestamp>,
    /// When it was removed or last disconnected.
    pub unregistered_at: Option<Timestamp>,
    /// Tasks that have not ended, or whose final update has not been acknowledged.
    pub tasks: OrdMap<TaskId, Arc<Task>>,
    /// Tasks on unreachable agents.
    pub unreachable_tasks: UnreachableTasks,
    /// Tasks that have ended, oldest first.
    pub completed_tasks: Vector<Arc<Task>>,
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
            info: Arc::new(info),
            connection,
            registered_at,
            reregistered_at: None,
            unregistered_at: None,
            tasks: OrdMap::new(),
            unreachable_tasks: UnreachableTasks::default(),
            completed_tasks: Vector::new(),
            offers: OrdSet::new(),
        }
    }

    /// Returns the roles in which it may hold resources.
    pub fn roles(&self) -> Vec<Role> {
        roles_of(&self.info)
    }

    /// Whether a label asks for updates on the progress of task launches.
    pub(crate) fn wants_progress(&self) -> bool {
        let mut labels = self.info.labels.iter().flat_map(|labels| &labels.labels);
        labels.any(|label| label.key == PROGRESS_LABEL && label.value() == "true")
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

    /// Whether it is known only from records or agents.
    pub const fn is_recovered(&self) -> bool {
        matches!(self.connection, Connection::Recovered(_))
    }

    /// How long it may stay disconnected before it is removed and its tasks are killed.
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

    /// Adds a task that has ended to the history, which keeps the latest `limit`.
    pub(crate) fn complete(&mut self, mut task: Arc<Task>, limit: usize) {
        if task.pending.is_some() {
            Arc::make_mut(&mut task).pending = None; // Its `data` may be large.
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
pub(crate) fn roles_of(info: &FrameworkInfo) -> Vec<Role> {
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
    by_stream: BTreeMap<StreamId, FrameworkId>,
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

    pub(crate) fn is_completed(&self, id: &FrameworkId) -> bool {
        self.completed.iter().any(|framework| framework.id == *id)
    }

    /// Returns the streams of all connected frameworks.
    pub(crate) fn streams(&self) -> Vec<StreamId> {
        self.by_stream.keys().cloned().collect()
    }
}
