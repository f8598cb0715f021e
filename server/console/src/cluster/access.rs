//! Authorization checks for the cluster console. Agents trust the console, so the console decides who may read their
//! files.

use std::sync::Arc;

use console_data::TaskRow;
use kit::backend::ConsoleError;
use marathon_core::identity::task_of_custom_executor;
use master_core::{Framework, Snapshot, Task};
use model::users::user_of;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden, Sandbox};

use super::executors;

/// Filters the snapshot down to the parts that the caller may see.
pub(super) fn visible(caller: &Caller, snapshot: &Arc<Snapshot>) -> Arc<Snapshot> {
    let mut shown = master_service::visible(caller, snapshot);
    // Pages show the maintenance schedule and status together, so check both permissions.
    let actions = [Action::GetMaintenanceSchedule, Action::GetMaintenanceStatus];
    if !actions.into_iter().all(|action| caller.may_on_all(action)) {
        Arc::make_mut(&mut shown).switches.maintenance = Arc::default();
    }
    shown
}

/// Checks access to a path on an agent. A sandbox is open to those who may read the files of its executor's tasks.
/// `earlier` has the tasks that ended under previous leaders.
pub(super) fn check_file(
    caller: &Caller,
    snapshot: &Snapshot,
    earlier: &[TaskRow],
    agent: &str,
    path: &str,
) -> Result<(), Forbidden> {
    let check = |task: &str, user| caller.check_task(Action::AccessSandbox, task, user);
    caller.check_sandboxes(path, |sandbox| {
        let executor = sandbox.task;
        if caller.may_on_all_tasks(Action::AccessSandbox) {
            return Ok(());
        }
        if let Some((framework, task)) = task_in(snapshot, agent, sandbox) {
            let user = user_of(task.description.user.as_deref(), &framework.info);
            return check(task.id.as_str(), Some(user));
        }
        let is_here =
            |it: &&TaskRow| it.executor_id == executor && it.framework_id == sandbox.framework;
        if let Some(task) = earlier.iter().find(is_here) {
            return check(&task.id, None);
        }
        // Without its task there is no telling whether the executor was a custom one of Marathon or a built-in one.
        check(executor, None)?;
        task_of_custom_executor(executor).map_or(Ok(()), |task| check(task.as_str(), None))
    })
}

/// A task that has run in the sandbox, and its framework.
fn task_in<'a>(
    snapshot: &'a Snapshot,
    agent: &str,
    sandbox: Sandbox<'_>,
) -> Option<(&'a Framework, &'a Task)> {
    let framework = executors::framework_named(snapshot, sandbox.framework)?;
    // Most executors have the id of their task, which saves the search.
    let named = framework.tasks.get(sandbox.task).into_iter();
    let mut tasks =
        named.chain(framework.tasks.values()).chain(framework.completed_tasks.iter().rev());
    let task = tasks.find(|task| {
        observe_core::task_rows::executor_of(task) == sandbox.task
            && task.agent.as_str() == agent
            && sandbox.container.is_none_or(|container| has_run_in(task, container))
    })?;
    Some((framework, task))
}

fn has_run_in(task: &Task, container: &str) -> bool {
    let statuses = task.statuses.iter().flat_map(|status| &status.container_status);
    statuses.flat_map(|status| &status.container_id).any(|id| id.value == container)
}

pub(super) fn refusal(forbidden: Forbidden) -> ConsoleError {
    ConsoleError::Forbidden { message: forbidden.to_string() }
}

#[cfg(test)]
mod tests {
    use console_data::{TasksQuery, ZnodeQuery};
    use tokio::sync::watch;
    use web::auth::Role;
    use web::auth::policy::samples::{denied, deployer, user};

    use super::*;
    use crate::ForCaller as _;
    use crate::cluster::tests::master;
    use crate::cluster::{ClusterConsole, ProcessFacts};

    #[tokio::test]
    async fn tasks_files_and_znodes_depend_on_the_caller() {
        let (_publish, published) = watch::channel(Some(Arc::new(master().snapshot())));
        let shared = Arc::new(ClusterConsole::new(published, ProcessFacts::default()));
        let runs = "/frameworks/m-0000/executors/nginx.1/runs";
        for (caller, expected) in [
            (user(Role::Operator), [true; 5]),
            (user(Role::Viewer), [true, true, true, false, false]),
            (deployer(), [false; 5]),
            (denied(Action::AccessSandbox, Some("root")), [true, false, false, true, true]),
            (denied(Action::AccessSandbox, Some("www")), [true, true, false, true, true]),
        ] {
            let console = Arc::clone(&shared).for_caller(&caller);
            let found = [
                console.tasks(TasksQuery::default()).await.unwrap().total == 1,
                console.files_of("m-S0", &format!("{runs}/latest/stdout")).is_ok(),
                console.files_of("m-S0", &format!("{runs}/forgotten/stdout")).is_ok(),
                console.files_of("m-S0", "/slave/log").is_ok(),
                console.znode(ZnodeQuery::from_query("")).await.is_ok(),
            ];
            assert_eq!(found, expected, "{caller:?}");
        }
    }
}
