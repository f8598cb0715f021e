//! Custom executors, as listed with their framework.

use proto::mesos::v1::CommandInfo;
use serde_json::{Value, json};
use wire::mesos::v0;

use crate::executors::Executor;
use crate::view::amounts::summary;
use crate::view::tasks::labels;

pub(super) fn executor(executor: &Executor) -> v0::Executor {
    let info = &executor.info;
    v0::Executor {
        executor_id: executor.id.to_string(),
        name: info.name().to_owned(),
        framework_id: executor.framework.to_string(),
        command: info.command.as_ref().map(command),
        resources: summary(&executor.resources),
        role: executor.held().map(|(role, _)| role.to_string()),
        labels: labels(info.labels.as_ref()),
        kind: info.r#type.map(|_| info.r#type().as_str_name().to_owned()),
        slave_id: executor.agent.to_string(),
    }
}

/// Compat: unlike a task's container, the command is not in the v1 format. Its arguments are called `argv`.
fn command(command: &CommandInfo) -> Value {
    let uris = command.uris.iter();
    let uris = uris.map(|uri| json!({"value": uri.value, "executable": uri.executable()}));
    let mut object = json!({"argv": command.arguments, "uris": uris.collect::<Vec<_>>()});
    let optional = [
        ("shell", json!(command.shell)),
        ("value", json!(command.value)),
        ("environment", json!(command.environment)),
    ];
    for (name, value) in optional.into_iter().filter(|(_, value)| !value.is_null()) {
        object[name] = value;
    }
    object
}
