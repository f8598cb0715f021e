//! Filters the master's state by the caller's permissions, so that the rendering code needs no access checks.

use std::sync::Arc;

use master_core::{Change, Executor, Snapshot};
use model::identity::task_of_executor;
use model::users::user_of;
use proto::mesos::v1::{FrameworkInfo, Task};
use web::auth::Caller;
use web::auth::policy::Action;
use web::auth::policy::values::{hidden_in_executor, hidden_in_task};

/// The part of `snapshot` that the caller may see; the same `Arc` if nothing is hidden.
///
/// Filtering scans every task, so call this from a thread that may block.
pub fn visible(caller: &Caller, snapshot: &Arc<Snapshot>) -> Arc<Snapshot> {
    let mut shown = Arc::clone(snapshot);
    if !caller.may_on_all(Action::ViewFramework) {
        Arc::make_mut(&mut shown).retain_frameworks(|info| sees_framework(caller, info));
    }
    if !caller.may_on_all_tasks(Action::ViewTask) {
        Arc::make_mut(&mut shown).retain_tasks(|info, task| sees_task(caller, info, task));
    }
    if !caller.may_on_all_tasks(Action::ViewExecutor) {
        Arc::make_mut(&mut shown).retain_executors(|info, it| sees_executor(caller, info, it));
    }
    if !caller.may_on_all(Action::ViewRole) {
        Arc::make_mut(&mut shown)
            .retain_roles(|role| caller.check(Action::ViewRole, Some(role)).is_ok());
    }
    if !snapshot.switches.quotas.is_empty() && !caller.may_on_all(Action::GetQuota) {
        Arc::make_mut(&mut shown)
            .retain_quotas(|role| caller.check(Action::GetQuota, Some(role)).is_ok());
    }
    if !caller.may_on_all(Action::ViewFlags) {
        Arc::make_mut(&mut shown).hides_flags = true;
    }
    if caller.sees_values() {
        return shown;
    }
    shown.redescribed(hidden_in_task, hidden_in_executor).map_or(shown, Arc::new)
}

/// The change without the values that the caller may not see; `None` if it has none.
pub(super) fn without_values(caller: &Caller, change: &Change) -> Option<Change> {
    let Change::TaskAdded { framework, task } = change else { return None };
    let description = (!caller.sees_values()).then(|| hidden_in_task(&task.description))??;
    let mut task = Arc::clone(task);
    Arc::make_mut(&mut task).description = Arc::new(description);
    Some(Change::TaskAdded { framework: Arc::clone(framework), task })
}

/// Whether the caller may see all of a change.
pub(super) fn sees_change(caller: &Caller, change: &Change) -> bool {
    match change {
        // The state has to go through `visible`.
        Change::Subscribed(_) => false,
        Change::TaskAdded { framework, task } => sees_task(caller, framework, &task.description),
        Change::TaskUpdated { framework, description, .. } => {
            sees_task(caller, framework, description)
        }
        Change::FrameworkAdded(framework) | Change::FrameworkUpdated(framework) => {
            sees_framework(caller, &framework.framework_info)
        }
        Change::FrameworkRemoved(info) => sees_framework(caller, info),
        Change::AgentAdded(_) | Change::AgentRemoved(_) => true,
    }
}

fn sees_framework(caller: &Caller, info: &FrameworkInfo) -> bool {
    caller.check(Action::ViewFramework, Some(user_of(None, info))).is_ok()
}

fn sees_task(caller: &Caller, framework: &FrameworkInfo, task: &Task) -> bool {
    let user = user_of(task.user.as_deref(), framework);
    sees_framework(caller, framework)
        && caller.check_task(Action::ViewTask, &task.task_id.value, Some(user)).is_ok()
}

/// A deployer sees the executors of the tasks that it may see.
fn sees_executor(caller: &Caller, framework: &FrameworkInfo, executor: &Executor) -> bool {
    let (task, user) = (task_of_executor(&executor.id), user_of(executor.user(), framework));
    caller.check_task(Action::ViewExecutor, task, Some(user)).is_ok()
}
