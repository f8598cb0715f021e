//! Hides values in the messages of Mesos, as [`wire::hidden`] does in definitions.
//!
//! Each function returns `None` if there is nothing to hide, so that a state without values is shared and not copied.

use proto::mesos::v1::{CommandInfo, ContainerInfo, ExecutorInfo, Task, TaskInfo};
use wire::hidden::{HIDDEN, masked_arguments, masked_option, masked_text};

pub fn hidden_in_task(task: &Task) -> Option<Task> {
    let docker = task.container.as_ref().and_then(|it| it.docker.as_ref());
    let mut options = docker.into_iter().flat_map(|it| &it.parameters);
    let check = task.health_check.as_ref().and_then(|it| it.command.as_ref());
    // Most tasks have neither, and there may be 200,000.
    if check.is_none() && !options.any(|it| masked_option(&it.key, &it.value) != it.value) {
        return None;
    }
    let mut shown = task.clone();
    shown.container.iter_mut().for_each(hide_in_container);
    shown.health_check.iter_mut().flat_map(|it| &mut it.command).for_each(hide_in_command);
    (shown != *task).then_some(shown)
}

/// `data` is whatever a framework tells its executor, such as the settings of a Spark job.
pub fn hidden_in_executor(executor: &ExecutorInfo) -> Option<ExecutorInfo> {
    let mut shown = ExecutorInfo { data: None, ..executor.clone() };
    shown.command.iter_mut().for_each(hide_in_command);
    shown.container.iter_mut().for_each(hide_in_container);
    (shown != *executor).then_some(shown)
}

pub fn hidden_in_task_info(task: &TaskInfo) -> Option<TaskInfo> {
    let mut shown = TaskInfo { data: None, ..task.clone() };
    let health = shown.health_check.iter_mut().flat_map(|it| &mut it.command);
    let check = shown.check.iter_mut().flat_map(|it| &mut it.command).map(|it| &mut it.command);
    shown.command.iter_mut().chain(health).chain(check).for_each(hide_in_command);
    shown.container.iter_mut().for_each(hide_in_container);
    if let Some(executor) = shown.executor.as_deref().and_then(hidden_in_executor) {
        shown.executor = Some(Box::new(executor));
    }
    (shown != *task).then_some(shown)
}

fn hide_in_command(command: &mut CommandInfo) {
    let variables = command.environment.iter_mut().flat_map(|it| &mut it.variables);
    variables.flat_map(|it| &mut it.value).for_each(|it| HIDDEN.clone_into(it));
    let uris = command.uris.iter_mut().map(|it| &mut it.value);
    uris.chain(&mut command.value).for_each(|it| *it = masked_text(it));
    command.arguments = masked_arguments(&command.arguments);
}

fn hide_in_container(container: &mut ContainerInfo) {
    for option in container.docker.iter_mut().flat_map(|it| &mut it.parameters) {
        option.value = masked_option(&option.key, &option.value);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn no_value_is_left_in_a_task_or_its_executor() {
        let command = json!({
            "value": "run --token hunter2",
            "arguments": ["run", "--password", "hunter2"],
            "uris": [{"value": "https://a:hunter2@host/file"}],
            "environment": {"variables": [{"name": "NAME", "value": "hunter2"}]},
        });
        let docker = json!({"image": "i", "parameters": [{"key": "env", "value": "A=hunter2"}]});
        let (id, container) = (json!({"value": "1"}), json!({"type": "DOCKER", "docker": docker}));
        let all = json!({
            "name": "t", "task_id": id, "agent_id": id, "framework_id": id, "state": "TASK_RUNNING",
            "command": command, "container": container, "data": "aHVudGVyMg==",
            "health_check": {"command": command}, "check": {"command": {"command": command}},
            "executor": {"executor_id": id, "command": command, "container": container, "data": "aHVudGVyMg=="},
        });
        let info = hidden_in_task_info(&from_value(all.clone()).unwrap()).unwrap();
        let task = hidden_in_task(&from_value(all).unwrap()).unwrap();
        for shown in [format!("{info:?}"), format!("{task:?}")] {
            assert!(shown.contains("NAME") && !shown.contains("hunter2"), "{shown}");
        }
        assert_eq!((hidden_in_task_info(&info), hidden_in_task(&task)), (None, None));
    }
}
