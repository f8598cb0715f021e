//! Determines the users that a task runs as, for ACL checks.

use proto::mesos::v1::{FrameworkInfo, TaskInfo};

/// Returns the user set on the task, falling back to the framework's user.
pub fn user_of<'a>(task_user: Option<&'a str>, framework: &'a FrameworkInfo) -> &'a str {
    acl_name(task_user.filter(|user| !user.is_empty()).unwrap_or(framework.user.as_str()))
}

/// Returns the user that the task's command names, or else the command of its executor.
pub fn named_user(task: &TaskInfo) -> Option<&str> {
    let command = task.command.as_ref().or_else(|| task.executor.as_ref()?.command.as_ref());
    command?.user.as_deref()
}

/// Returns the Unix users that the framework must be allowed to run as in order to launch this task: the user of the
/// task or its executor, and any user named in Docker's `user` parameter.
pub fn launch_users<'a>(
    task: &'a TaskInfo,
    framework: &'a FrameworkInfo,
) -> impl Iterator<Item = &'a str> {
    let own = named_user(task);
    let of_executor = task.executor.iter().flat_map(|executor| &executor.container);
    let docker = task.container.iter().chain(of_executor).flat_map(|container| &container.docker);
    let parameters = docker.flat_map(|docker| &docker.parameters).filter(|it| it.key == "user");
    std::iter::once(user_of(own, framework)).chain(parameters.map(|it| acl_name(&it.value)))
}

/// Strips the group from `USER:GROUP`. A task without a user runs as the agent's user, which is treated as root.
pub fn acl_name(user: &str) -> &str {
    let user = user.split_once(':').map_or(user, |(user, _)| user);
    if user.is_empty() || user.parse::<i64>() == Ok(0) { "root" } else { user }
}

#[cfg(test)]
mod tests {
    use proto::mesos::v1::container_info::DockerInfo;
    use proto::mesos::v1::{ContainerInfo, Parameter};

    use super::*;

    #[test]
    fn the_docker_user_parameter_needs_permission_too() {
        let parameters = vec![Parameter { key: "user".to_owned(), value: "0:staff".to_owned() }];
        let docker = Some(DockerInfo { parameters, ..DockerInfo::default() });
        let container = Some(ContainerInfo { docker, ..ContainerInfo::default() });
        let task = TaskInfo { container, ..TaskInfo::default() };
        let framework = FrameworkInfo { user: "www".to_owned(), ..FrameworkInfo::default() };
        assert_eq!(launch_users(&task, &framework).collect::<Vec<_>>(), ["www", "root"]);
    }

    #[test]
    fn the_users_of_an_executor_need_permission() {
        let task = serde_json::json!({"name": "t", "task_id": {"value": "t"}, "agent_id": {"value": "S"},
            "executor": {"executor_id": {"value": "e"}, "command": {"user": "spark"},
                "container": {"type": "DOCKER",
                    "docker": {"image": "i", "parameters": [{"key": "user", "value": "0"}]}}}});
        let task = serde_json::from_value(task).unwrap();
        let framework = FrameworkInfo { user: "www".to_owned(), ..FrameworkInfo::default() };
        assert_eq!(launch_users(&task, &framework).collect::<Vec<_>>(), ["spark", "root"]);
    }
}
