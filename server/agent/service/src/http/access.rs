//! The permissions that are required for the agent's endpoints and calls.
//!
//! Each check returns a snapshot filtered down to what the caller may see. A new endpoint or call does not compile
//! until it is listed here.

use std::sync::Arc;

use agent_core::session::{Purpose, SessionSpec};
use agent_core::{Executor, Snapshot};
use axum::extract::Request;
use model::confinement::{DockerSettings, host_access};
use model::identity::task_of_executor;
use model::standing::Standing;
use model::users::{acl_name, user_of};
use proto::mesos::v1::agent::Call;
use proto::mesos::v1::agent::call::Type;
use proto::mesos::v1::{CommandInfo, ContainerId, ContainerInfo};
use web::auth::Caller;
use web::auth::policy::values::{hidden_in_executor, hidden_in_task_info};
use web::auth::policy::{Action, Forbidden, SessionTarget};
use web::files;
use web::query::Query;

use super::{Endpoint, served};

/// Permissions needed to see a task in the agent's state, which nests tasks under their executor and framework.
const STATE: &[Action] = &[Action::ViewFramework, Action::ViewExecutor, Action::ViewTask];

pub(super) fn check_endpoint(
    caller: &Caller,
    endpoint: Endpoint,
    request: &Request,
    query: &Query,
    all: Arc<Snapshot>,
) -> Result<Arc<Snapshot>, Forbidden> {
    let listing = |path: &str, action: Action| {
        caller.check_endpoint(path).map(|()| visible(caller, &[action], &all))
    };
    match endpoint {
        // Calls are authorised separately, in `check_call`. Executors have tokens instead of accounts.
        Endpoint::Calls | Endpoint::Executors => {}
        Endpoint::Version
        | Endpoint::Health
        | Endpoint::System
        | Endpoint::Help
        | Endpoint::Unknown => {}
        Endpoint::Flags => caller.check(Action::ViewFlags, None)?,
        Endpoint::Metrics => caller.check_endpoint("/metrics/snapshot")?,
        Endpoint::Logging => caller.check_toggle(request)?,
        Endpoint::Browse
        | Endpoint::List
        | Endpoint::Read
        | Endpoint::Search
        | Endpoint::Download => check_file(caller, files::path_in(query), &all)?,
        // The handler refuses a request that cannot be parsed.
        Endpoint::Lines => {
            for path in files::LinesRequest::parse(query).iter().flat_map(|it| it.outputs()) {
                check_file(caller, &path, &all)?;
            }
        }
        Endpoint::State => return Ok(visible(caller, STATE, &all)),
        Endpoint::Prometheus => return listing("/metrics/snapshot", Action::ViewContainer),
        Endpoint::Statistics => return listing("/monitor/statistics", Action::ViewContainer),
        Endpoint::Containers => return listing("/containers", Action::ViewContainer),
        Endpoint::ServedFiles => return listing("/files/debug", Action::AccessSandbox),
    }
    Ok(all)
}

pub(super) fn check_call(
    caller: &Caller,
    call: &Call,
    all: Arc<Snapshot>,
) -> Result<Arc<Snapshot>, Forbidden> {
    let listing = |actions: &[Action]| visible(caller, actions, &all);
    match call.r#type() {
        // The agent may know no more of an operation's framework than its id.
        Type::GetOperations if !caller.may_on_all(Action::ViewFramework) => {
            return Ok(Arc::new(Snapshot {
                holdings: Default::default(),
                ..Snapshot::clone(&all)
            }));
        }
        Type::GetHealth
        | Type::GetOperations
        | Type::GetVersion
        | Type::GetLoggingLevel
        | Type::GetAgent
        | Type::GetResourceProviders => {}
        Type::GetFlags => caller.check(Action::ViewFlags, None)?,
        Type::GetMetrics => caller.check_endpoint("/metrics/snapshot")?,
        Type::SetLoggingLevel => caller.check(Action::SetLogLevel, None)?,
        Type::ListFiles => {
            call.list_files.iter().try_for_each(|it| check_file(caller, &it.path, &all))?
        }
        Type::ReadFile => {
            call.read_file.iter().try_for_each(|it| check_file(caller, &it.path, &all))?
        }
        Type::WaitContainer | Type::WaitNestedContainer => {
            for it in call.wait_container.iter().chain(&call.wait_nested_container) {
                check_container(caller, Action::WaitContainer, Some(&it.container_id), &all)?;
            }
        }
        Type::AttachContainerOutput => {
            let id = call.attach_container_output.as_ref().map(|it| &it.container_id);
            check_container(caller, Action::AttachContainerOutput, id, &all)?;
        }
        Type::GetState => return Ok(listing(STATE)),
        Type::GetFrameworks => return Ok(listing(&[Action::ViewFramework])),
        Type::GetExecutors => return Ok(listing(&[Action::ViewFramework, Action::ViewExecutor])),
        Type::GetTasks => return Ok(listing(&[Action::ViewFramework, Action::ViewTask])),
        Type::GetContainers => return Ok(listing(&[Action::ViewContainer])),
        // Their handlers check these, once they have found the session or its task.
        Type::LaunchNestedContainerSession
        | Type::LaunchNestedContainer
        | Type::LaunchContainer
        | Type::RemoveNestedContainer
        | Type::RemoveContainer
        | Type::AttachContainerInput
        | Type::KillNestedContainer
        | Type::KillContainer => {}
        // These are not supported.
        Type::Unknown
        | Type::AddResourceProviderConfig
        | Type::UpdateResourceProviderConfig
        | Type::RemoveResourceProviderConfig
        | Type::MarkResourceProviderGone
        | Type::PruneImages => caller.check_operator()?,
    }
    Ok(all)
}

/// Filters the snapshot down to the executors on which the caller may perform all `actions`, with their tasks.
/// Frameworks need no filtering here, because views omit any framework that has no executors.
fn visible(caller: &Caller, actions: &[Action], all: &Arc<Snapshot>) -> Arc<Snapshot> {
    let mut shown = Arc::clone(all);
    for &action in actions.iter().filter(|&&action| !caller.may_on_all_tasks(action)) {
        for executor in all.executors.values() {
            if check_executor(caller, action, executor, all).is_err() {
                let shown = Arc::make_mut(&mut shown);
                shown.executors.remove(&executor.name);
                for key in executor.task_keys() {
                    shown.tasks.remove(&key);
                }
            }
        }
    }
    if !caller.sees_values() {
        hide_values(Arc::make_mut(&mut shown));
    }
    shown
}

fn hide_values(shown: &mut Snapshot) {
    for (key, mut task) in shown.tasks.clone() {
        if let Some(info) = hidden_in_task_info(&task.info) {
            Arc::make_mut(&mut task).info = Arc::new(info);
            shown.tasks.insert(key, task);
        }
    }
    for (name, mut executor) in shown.executors.clone() {
        if let Some(info) = executor.custom.as_ref().and_then(|it| hidden_in_executor(&it.info))
            && let Some(custom) = &mut Arc::make_mut(&mut executor).custom
        {
            custom.info = Arc::new(info);
            shown.executors.insert(name, executor);
        }
    }
}

/// Checks that the caller may perform `action` on a container. An unknown container passes this check, so that
/// the API call goes on to return 404.
fn check_container(
    caller: &Caller,
    action: Action,
    id: Option<&ContainerId>,
    all: &Snapshot,
) -> Result<(), Forbidden> {
    let executor =
        id.and_then(|id| all.executors.values().find(|it| it.container.as_str() == id.value));
    executor.map_or(Ok(()), |executor| check_executor(caller, action, executor, all))
}

fn check_executor(
    caller: &Caller,
    action: Action,
    executor: &Executor,
    all: &Snapshot,
) -> Result<(), Forbidden> {
    caller.check_task(action, task_of(executor), user(action, executor, all))
}

/// What decides who may open the session `spec` in the executor's container.
pub(super) fn session_target(
    executor: &Executor,
    spec: &SessionSpec,
    all: &Snapshot,
) -> SessionTarget {
    let is_copy = matches!(spec.purpose, Purpose::Copy(_));
    // A copy is made as root, so it reaches what the task's user cannot: all files of those who share a volume with it.
    let shared = || {
        let sharers = is_copy.then(|| all.holdings.sharers(&executor.name))?;
        let access =
            sharers.filter_map(|it| all.executors.get(it)).find_map(|it| access_of(it, all));
        access.map(|it| format!("a volume in common with a task that has {it}"))
    };
    let host_access = access_of(executor, all).or_else(shared);
    // The agent connects as itself, and a server of its machine may trust that where it would not trust the task's user.
    let as_agent =
        (matches!(spec.purpose, Purpose::Connect(_)) && host_access.is_some()).then_some("root");
    SessionTarget {
        task: task_of(executor).to_owned(),
        task_user: user(Action::OpenSessionIn, executor, all).map(str::to_owned),
        user: spec.user.as_deref().or(as_agent).map(|user| acl_name(user).to_owned()),
        host_access,
        is_copy,
    }
}

/// The setting that lets the executor reach beyond its container, if there is one.
fn access_of(executor: &Executor, all: &Snapshot) -> Option<String> {
    own_access(executor, all).or_else(|| {
        let hosts = std::iter::successors(host_of(executor, all), |it| host_of(it, all));
        // A task's id may be used again, so the chain could be a circle.
        let access = hosts.take(all.executors.len()).find_map(|it| own_access(it, all))?;
        Some(format!("a namespace in common with a task that has {access}"))
    })
}

/// The executor whose namespaces this one runs in. Only a label says so, and none of its Docker settings.
fn host_of<'a>(executor: &Executor, all: &'a Snapshot) -> Option<&'a Executor> {
    let task = Standing::of(&all.tasks_of(executor).next()?.info)?.guest_of?;
    all.executors.values().find(|it| it.id.as_str() == task.as_str()).map(Arc::as_ref)
}

fn own_access(executor: &Executor, all: &Snapshot) -> Option<String> {
    let (command, container) = program_of(executor, all);
    // A later task of a custom executor has had no say in its mounts.
    let task = all.tasks_of(executor).next().filter(|_| executor.custom.is_none());
    let resources = task.map_or(&[][..], |it| &it.info.resources);
    let plain = ContainerInfo::default();
    let parent = executor.shown_parent().and_then(|it| all.executors.get(&it.name));
    let group = parent.map(|it| program_of(it, all).1.unwrap_or(&plain));
    host_access(DockerSettings::of_member(command, container, resources, group).as_ref())
}

/// The id of the task that the executor is named after.
fn task_of(executor: &Executor) -> &str {
    if executor.custom.is_some() { task_of_executor(&executor.id) } else { executor.id.as_str() }
}

/// What runs in the executor's container.
fn program_of<'a>(
    executor: &'a Executor,
    all: &'a Snapshot,
) -> (Option<&'a CommandInfo>, Option<&'a ContainerInfo>) {
    match (&executor.custom, all.tasks_of(executor).next()) {
        (Some(custom), _) => (custom.info.command.as_ref(), custom.info.container.as_ref()),
        (None, Some(task)) => (task.info.command.as_ref(), task.info.container.as_ref()),
        (None, None) => (None, None),
    }
}

fn check_file(caller: &Caller, path: &str, all: &Snapshot) -> Result<(), Forbidden> {
    let redirected = served::in_member(all, path);
    caller.check_sandboxes(redirected.as_deref().unwrap_or(path), |sandbox| {
        // The sandbox may belong to a forgotten run of the executor, which may have run as a different user. In that
        // case, the user is unknown.
        let runs = all.executors.values().filter(|it| {
            (it.framework.as_str(), it.id.as_str()) == (sandbox.framework, sandbox.task)
                && sandbox.container.is_none_or(|id| id == it.container.as_str())
        });
        match runs.max_by_key(|it| (it.is_live(), it.end().map(|end| end.at))) {
            Some(latest) => check_executor(caller, Action::AccessSandbox, latest, all),
            None => caller.check_task(Action::AccessSandbox, sandbox.task, None),
        }
    })
}

/// The OS user that the ACL rules for `action` are matched against.
fn user<'a>(action: Action, executor: &'a Executor, all: &'a Snapshot) -> Option<&'a str> {
    let framework = all.frameworks.get(&executor.framework)?;
    let (command, _) = program_of(executor, all);
    let task_user = command.and_then(|command| command.user.as_deref());
    Some(user_of(task_user.filter(|_| action != Action::ViewFramework), framework))
}
