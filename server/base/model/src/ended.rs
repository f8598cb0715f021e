//! What masters and agents remember of a task that has ended.
//!
//! They keep a fixed number of ended tasks, and an app that keeps failing soon fills that number with copies of its
//! definition. So each list and each text of an ended task is limited to [`MAX_PART`] bytes. Ids, states and resources
//! always stay.

use prost::Message;
use proto::mesos::v1::{CommandInfo, ContainerInfo, ExecutorInfo, Task, TaskInfo};

/// The most bytes that are kept of one list or text, such as the labels.
pub const MAX_PART: usize = 16 << 10;

/// What a master keeps of `task`; `None` if that is all of it.
pub fn task(task: &Task) -> Option<Task> {
    let mut task = is_long(task).then(|| task.clone())?;
    task.user.iter_mut().chain([&mut task.name]).for_each(shorten_text);
    task.labels.iter_mut().for_each(|labels| shorten_list(&mut labels.labels));
    task.container.iter_mut().for_each(shorten_container);
    task.discovery.take_if(|it| is_long(it));
    task.health_check.take_if(|it| is_long(it));
    Some(task)
}

/// What an agent keeps of `task`; `None` if that is all of it.
pub fn task_info(task: &TaskInfo) -> Option<TaskInfo> {
    let mut task = is_long(task).then(|| task.clone())?;
    shorten_text(&mut task.name);
    task.labels.iter_mut().for_each(|labels| shorten_list(&mut labels.labels));
    task.container.iter_mut().for_each(shorten_container);
    task.command.iter_mut().for_each(shorten_command);
    task.discovery.take_if(|it| is_long(it));
    task.health_check.take_if(|it| is_long(it));
    task.check.take_if(|it| is_long(it));
    task.data.take_if(|it| is_long(it));
    task.executor.iter_mut().for_each(|executor| shorten_executor(executor));
    Some(task)
}

/// What an agent keeps of `executor`.
pub fn executor_info(executor: &ExecutorInfo) -> ExecutorInfo {
    let mut executor = executor.clone();
    shorten_executor(&mut executor);
    executor
}

fn shorten_executor(executor: &mut ExecutorInfo) {
    executor.name.iter_mut().chain(&mut executor.source).for_each(shorten_text);
    executor.labels.iter_mut().for_each(|labels| shorten_list(&mut labels.labels));
    executor.container.iter_mut().for_each(shorten_container);
    executor.command.iter_mut().for_each(shorten_command);
    executor.discovery.take_if(|it| is_long(it));
    executor.data.take_if(|it| is_long(it));
}

fn shorten_command(command: &mut CommandInfo) {
    command.value.iter_mut().chain(&mut command.user).for_each(shorten_text);
    command.environment.iter_mut().for_each(|it| shorten_list(&mut it.variables));
    shorten_list(&mut command.arguments);
    shorten_list(&mut command.uris);
}

fn shorten_container(container: &mut ContainerInfo) {
    container.hostname.iter_mut().for_each(shorten_text);
    shorten_list(&mut container.volumes);
    shorten_list(&mut container.network_infos);
    if let Some(docker) = &mut container.docker {
        shorten_text(&mut docker.image);
        shorten_list(&mut docker.parameters);
        shorten_list(&mut docker.port_mappings);
    }
}

fn is_long(part: &impl Message) -> bool {
    part.encoded_len() > MAX_PART
}

fn shorten_text(text: &mut String) {
    text.truncate(text.floor_char_boundary(MAX_PART));
    text.shrink_to_fit();
}

/// Keeps the entries that fit, so that one long entry does not take the short ones with it.
fn shorten_list(list: &mut Vec<impl Message>) {
    let mut room = MAX_PART;
    list.retain(|entry| {
        // Even an empty entry takes a tag and a length.
        let left = room.checked_sub(entry.encoded_len() + 2);
        room = left.unwrap_or(room);
        left.is_some()
    });
    list.shrink_to_fit();
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn with_text(text: &str) -> Value {
        let command = json!({"value": text, "arguments": [text], "uris": [{"value": text}],
            "environment": {"variables": [{"name": "A", "value": text}]}});
        json!({"name": "t", "task_id": {"value": "t"}, "agent_id": {"value": "S"},
            "framework_id": {"value": "F"}, "state": "TASK_FAILED", "data": text, "command": command,
            "executor": {"executor_id": {"value": "e"}, "data": text, "command": {"arguments": [text]}},
            "labels": {"labels": [{"key": "long", "value": text}, {"key": "short", "value": "x"}]},
            "discovery": {"visibility": "FRAMEWORK", "name": text}, "health_check": {"command": command},
            "container": {"type": "DOCKER", "volumes": [{"mode": "RO", "container_path": text}],
                "docker": {"image": "nginx", "parameters": [{"key": "label", "value": text}]}}})
    }

    #[test]
    fn only_the_long_parts_of_a_task_are_dropped() {
        let (short, long) = (with_text("abcd"), with_text(&"x".repeat(100_000)));
        assert_eq!(task(&serde_json::from_value(short.clone()).unwrap()), None);
        assert_eq!(task_info(&serde_json::from_value(short).unwrap()), None);

        let kept = task(&serde_json::from_value(long.clone()).unwrap()).unwrap();
        assert!(kept.encoded_len() < 100, "{}", kept.encoded_len());
        assert_eq!(kept.labels.unwrap().labels[0].key, "short");
        let kept = task_info(&serde_json::from_value(long).unwrap()).unwrap();
        assert!(kept.encoded_len() < MAX_PART + 120, "{}", kept.encoded_len());
        assert_eq!(kept.container.unwrap().docker.unwrap().image, "nginx");
    }
}
