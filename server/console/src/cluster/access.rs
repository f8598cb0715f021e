//! Authorization checks for the cluster console. Agents trust the console, so the console decides who may read their
//! files.

use std::sync::Arc;

use kit::backend::ConsoleError;
use master_core::{Snapshot, Task};
use model::TaskId;
use model::users::user_of;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden};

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

/// Checks access to a path on an agent.
pub(super) fn check_file(
    caller: &Caller,
    snapshot: &Snapshot,
    agent: &str,
    path: &str,
) -> Result<(), Forbidden> {
    caller.check_file(path, |sandbox| {
        let mut frameworks = snapshot.frameworks.values().chain(&snapshot.completed_frameworks);
        let framework = frameworks.find(|framework| framework.id.as_str() == sandbox.framework)?;
        let id = TaskId::named(sandbox.task)?;
        let ended = framework.completed_tasks.iter().rev();
        let task = framework.tasks.get(&id).into_iter().chain(ended).find(|task| {
            task.id == id
                && task.agent.as_str() == agent
                && sandbox.container.is_none_or(|container| has_run_in(task, container))
        })?;
        Some(user_of(task.description.user.as_deref(), &framework.info))
    })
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
    use console_data::{ListQuery, TaskScope, ZnodeQuery};
    use kit::backend::ClusterBackend as _;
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
                console.tasks(TaskScope::Active, ListQuery::default()).await.unwrap().total == 1,
                console.files_of("m-S0", &format!("{runs}/latest/stdout")).is_ok(),
                console.files_of("m-S0", &format!("{runs}/forgotten/stdout")).is_ok(),
                console.files_of("m-S0", "/slave/log").is_ok(),
                console.znode(ZnodeQuery::from_query("")).await.is_ok(),
            ];
            assert_eq!(found, expected, "{caller:?}");
        }
    }
}
