//! Counters of the master, named as in `/metrics/snapshot`.

mod details;

use model::{FrameworkId, TaskState};

pub(crate) use details::Counted;
use details::Details;

/// Monotonic counters, which restart at 0 whenever a leader is elected.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(missing_docs, reason = "each field is the metric master/<name> of Mesos")]
pub struct Counters {
    pub tasks_finished: u64,
    pub tasks_failed: u64,
    pub tasks_killed: u64,
    pub tasks_lost: u64,
    pub tasks_error: u64,
    pub tasks_dropped: u64,
    pub tasks_gone: u64,
    pub tasks_gone_by_operator: u64,
    pub slave_registrations: u64,
    pub slave_reregistrations: u64,
    pub slave_removals: u64,
    pub slave_removals_reason_unhealthy: u64,
    pub slave_removals_reason_registered: u64,
    pub slave_unreachable_scheduled: u64,
    pub slave_unreachable_completed: u64,
    pub slave_unreachable_canceled: u64,
    pub recovery_slave_removals: u64,
    pub dropped_messages: u64,
    pub valid_status_updates: u64,
    pub invalid_status_updates: u64,
    pub valid_status_update_acknowledgements: u64,
    pub invalid_status_update_acknowledgements: u64,
    pub messages_register_framework: u64,
    pub messages_reregister_framework: u64,
    pub messages_unregister_framework: u64,
    pub messages_kill_task: u64,
    pub messages_status_update_acknowledgement: u64,
    pub messages_resource_request: u64,
    pub messages_launch_tasks: u64,
    pub messages_decline_offers: u64,
    pub messages_revive_offers: u64,
    pub messages_suppress_offers: u64,
    pub messages_reconcile_tasks: u64,
    pub messages_framework_to_executor: u64,
    pub valid_framework_to_executor_messages: u64,
    pub invalid_framework_to_executor_messages: u64,
    pub messages_executor_to_framework: u64,
    pub valid_executor_to_framework_messages: u64,
    pub invalid_executor_to_framework_messages: u64,
    pub messages_exited_executor: u64,
    pub messages_register_slave: u64,
    pub messages_reregister_slave: u64,
    pub messages_status_update: u64,
    pub messages_reconcile_operations: u64,
    pub messages_operation_status_update_acknowledgement: u64,
    pub messages_operation_status_update: u64,
    pub valid_operation_status_updates: u64,
    pub valid_operation_status_update_acknowledgements: u64,
    pub allocation_runs: u64,
    /// No metric of Mesos: bookings that contradicted a ledger. Each is a bug, so tests and the simulation insist on 0.
    pub refused_bookings: u64,
    pub(crate) details: Details,
}

impl Counters {
    /// Counts a task that has ended.
    pub(crate) fn task_ended(&mut self, framework: &FrameworkId, state: TaskState) {
        let counter = match state {
            TaskState::Finished => &mut self.tasks_finished,
            TaskState::Failed => &mut self.tasks_failed,
            TaskState::Killed => &mut self.tasks_killed,
            TaskState::Lost => &mut self.tasks_lost,
            TaskState::Error => &mut self.tasks_error,
            TaskState::Dropped => &mut self.tasks_dropped,
            TaskState::Gone => &mut self.tasks_gone,
            TaskState::GoneByOperator => &mut self.tasks_gone_by_operator,
            TaskState::Staging
            | TaskState::Starting
            | TaskState::Running
            | TaskState::Killing
            | TaskState::Unreachable
            | TaskState::Unknown => return,
        };
        *counter += 1;
        self.details.add(framework, Counted::Ended(state), 1);
    }
}
