//! What all views say about an executor: its description, and the resources that it holds.

use std::collections::BTreeMap;

use agent_core::{Executor, Phase, Snapshot, Task};
use model::v1::{resources_from_v1, resources_to_v1};
use model::{Quantity, Resources, Scalar};
use proto::mesos::v1;

/// Resources shown for a built-in executor, in addition to those of its task: 0.1 CPUs and 32 MB.
const ALLOWANCE_THOUSANDTHS: [(&str, i64); 2] = [("cpus", 100), ("mem", 32_000)];

/// Longest command text that is shown in full.
const MAX_COMMAND_LENGTH: usize = 15;

/// The executor's description. That of a built-in executor is made up from its task, as in Mesos.
pub(super) fn info(snapshot: &Snapshot, executor: &Executor) -> v1::ExecutorInfo {
    if let Some(custom) = &executor.custom {
        return v1::ExecutorInfo::clone(&custom.info);
    }
    let task = snapshot.tasks_of(executor).next().map(|task| &*task.info);
    let allowance =
        ALLOWANCE_THOUSANDTHS.into_iter().fold(Resources::new(), |all, (name, amount)| {
            all.with(
                name,
                Quantity::Scalar(Scalar::from_thousandths(amount).unwrap_or(Scalar::ZERO)),
            )
        });
    let id = &executor.id;
    v1::ExecutorInfo {
        executor_id: v1::ExecutorId { value: id.to_string() },
        framework_id: Some(v1::FrameworkId { value: executor.framework.to_string() }),
        name: task
            .map(|task| format!("Command Executor (Task: {id}) (Command: {})", command(task))),
        source: Some(id.to_string()),
        resources: resources_to_v1(&allowance, None),
        labels: task.and_then(|task| task.labels.clone()),
        discovery: task.and_then(|task| task.discovery.clone()),
        ..v1::ExecutorInfo::default()
    }
}

/// The executors that frameworks know, each with the members that are shown as its tasks. A member whose default
/// executor has been forgotten, or may not be seen, stands for itself.
pub(super) fn shown(snapshot: &Snapshot) -> Vec<(&Executor, Vec<&Executor>)> {
    let mut all: BTreeMap<_, (&Executor, Vec<&Executor>)> = BTreeMap::new();
    for executor in snapshot.executors.values().filter(|it| !it.is_hidden()) {
        let parent = executor.shown_parent().and_then(|it| snapshot.executors.get(&it.name));
        let owner = parent.unwrap_or(executor);
        let (_, members) = all.entry(&owner.name).or_insert((owner, Vec::new()));
        members.extend(parent.map(|_| &**executor));
    }
    all.into_values().collect()
}

/// What the master has booked for an executor and its live tasks.
pub(crate) fn allocated(snapshot: &Snapshot, executor: &Executor) -> Resources {
    let live = snapshot.tasks_of(executor).filter(|task| !task.state.is_terminal());
    let own = executor.custom.as_ref().map(|custom| &custom.info.resources);
    let all = own.into_iter().chain(live.map(|task| &task.info.resources));
    sum(all.map(|resources| resources_from_v1(resources).unwrap_or_default()))
}

/// What the master has booked on this agent.
pub(super) fn all_allocated(snapshot: &Snapshot) -> Resources {
    sum(snapshot.live_executors().map(|executor| allocated(snapshot, executor)))
}

/// Whether a task still waits for its executor.
pub(super) fn is_queued(executor: &Executor, task: &Task) -> bool {
    match &executor.custom {
        Some(custom) => custom.queued.contains(&task.number),
        None => executor.phase == Phase::Pulling,
    }
}

/// The sum of all resources; a port that two tasks hold is counted once.
pub(super) fn sum(all: impl Iterator<Item = Resources>) -> Resources {
    all.fold(Resources::new(), |sum, more| sum.reported_with(&more))
}

/// The command as shown in the executor's name. Long text is cut to twelve characters.
fn command(info: &v1::TaskInfo) -> String {
    let Some(command) = &info.command else {
        return "NO EXECUTABLE".to_owned();
    };
    let abbreviate = |text: &str| {
        if text.chars().count() <= MAX_COMMAND_LENGTH {
            return text.to_owned();
        }
        let beginning: String = text.chars().take(MAX_COMMAND_LENGTH - 3).collect();
        format!("{beginning}...")
    };
    match (command.shell.unwrap_or(true), &command.value) {
        (true, None) => "NO COMMAND".to_owned(),
        (true, Some(value)) => format!("sh -c '{}'", abbreviate(value)),
        (false, None) => "NO EXECUTABLE".to_owned(),
        (false, Some(value)) => {
            let argv: Vec<&str> = [value.as_str()]
                .into_iter()
                .chain(command.arguments.iter().map(String::as_str))
                .collect();
            format!("[{}]", abbreviate(&argv.join(", ")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_shared_by_two_tasks_is_counted_once_and_the_rest_is_summed() {
        let resources = |text: &str| Resources::parse(text).unwrap();
        let tasks = [
            resources("cpus:1;mem:32;ports:[31000-31001]"),
            resources("cpus:2;mem:64;ports:[31001-31002]"),
        ];
        let all = resources("cpus:3;mem:96;ports:[31000-31002]");
        assert_eq!(sum(tasks.into_iter()), all);
    }

    #[test]
    fn the_executor_name_shows_the_abbreviated_command() {
        let info =
            |command: Option<v1::CommandInfo>| v1::TaskInfo { command, ..v1::TaskInfo::default() };
        let shell = |text: &str| v1::CommandInfo {
            value: Some(text.to_owned()),
            ..v1::CommandInfo::default()
        };
        assert_eq!(command(&info(None)), "NO EXECUTABLE");
        assert_eq!(command(&info(Some(shell("sleep 5; echo done")))), "sh -c 'sleep 5; ech...'");
        let image = v1::CommandInfo { shell: Some(false), ..v1::CommandInfo::default() };
        assert_eq!(command(&info(Some(image))), "NO EXECUTABLE");
    }
}
