//! The `TaskInfo` of an app with a custom executor.

use model::protocol::OwnLabel;
use model::v1::resources_to_v1;
use proto::mesos::v1;
use run_spec::Executor;

use crate::{Launch, custom_executor_of, share};

/// Moves the command, the container and the executor's resources from `info` to an executor of its own. Checks and the
/// kill policy stay with the task, for the executor to carry out.
pub(super) fn hand_over(
    mut info: v1::TaskInfo,
    executor: &Executor,
    launch: &Launch,
) -> Option<v1::TaskInfo> {
    let spec = launch.spec();
    let own = share(&launch.resources, &matching::wanted_by_executor(spec))?;
    info.resources = resources_to_v1(&launch.resources.checked_sub(&own)?, Some(&launch.role));
    let command = v1::CommandInfo {
        shell: Some(true),
        value: Some(executor.shell_command(&spec.workload().command)),
        arguments: Vec::new(),
        ..info.command.take()?
    };
    // Its only task must end when it is killed, or a deployment would wait for ever.
    let enforce = OwnLabel::EnforceKills.with("true");
    let executor = v1::ExecutorInfo {
        labels: Some(v1::Labels { labels: vec![enforce] }),
        executor_id: v1::ExecutorId { value: custom_executor_of(launch.lead()) },
        command: Some(command),
        container: info.container.take(),
        resources: resources_to_v1(&own, Some(&launch.role)),
        ..v1::ExecutorInfo::default()
    };
    info.executor = Some(executor.into());
    // Compat: the original Marathon sent the app until 2016, and executors of that time read it. A definition has only
    // the paths of its secrets.
    info.data = Some(serde_json::to_vec(&run_spec::render::app(&launch.definition)).ok()?.into());
    Some(info)
}
