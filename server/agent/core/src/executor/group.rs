//! What sets a default executor and its members apart from other executors.
//!
//! A default executor runs no program of its framework. It owns a sandbox, and a container only if its tasks share a
//! namespace that is not the host's: the *holder*. Each of its tasks is a *member*, which is a built-in executor with a
//! [`Parent`]. The members that came with one launch are a *group*.

use model::{ContainerId, ExecutorId};
use proto::mesos::v1;
use serde::{Deserialize, Serialize};

use crate::container::ContainerName;
use crate::linux_info::Sharing;
use crate::task::StatusChange;

/// The default executor of a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The name of its container, whether or not it has one.
    pub name: ContainerName,
    /// Its id.
    pub id: ExecutorId,
    /// The id of its container.
    pub container: ContainerId,
    /// Whether it only holds the network or the Docker volumes of a lone command. No master or framework knows of such an executor.
    pub is_hidden: bool,
}

/// Why the agent ends a member that nobody has asked it to kill.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sentence {
    /// For the member's last update.
    pub(crate) reason: String,
    /// Whether that update is TASK_FAILED rather than TASK_KILLED, because no other task of the group is to blame.
    pub(crate) is_failure: bool,
}

/// What the agent knows of a default executor, in addition to what it knows of any executor of a framework.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Holding {
    /// The holder's addresses; empty in the host's network.
    pub(crate) addresses: Vec<String>,
    /// How the holder has ended, while members are still alive.
    pub(crate) loss: Option<StatusChange>,
}

/// Whether a container asks for a network other than the host's.
pub(crate) fn has_own_network(container: Option<&v1::ContainerInfo>) -> bool {
    let mut networks = container.into_iter().flat_map(|it| &it.network_infos);
    networks.any(|it| !matches!(it.name(), "" | "host"))
}

/// The volumes that Docker's drivers provide, which are mounted only while a container of the engine uses them.
pub(crate) fn engine_volumes(
    container: Option<&v1::ContainerInfo>,
) -> impl Iterator<Item = (&str, &v1::Volume)> {
    container.into_iter().flat_map(|it| &it.volumes).filter_map(|volume| {
        let source = volume.source.as_ref().filter(|_| volume.host_path.is_none())?;
        Some((source.docker_volume.as_ref()?.name.as_str(), volume))
    })
}

/// Whether a container without an image needs something that only the engine can provide.
pub(crate) fn needs_engine(container: Option<&v1::ContainerInfo>) -> bool {
    has_own_network(container) || engine_volumes(container).next().is_some()
}

/// Whether a default executor with these first tasks needs a holder.
pub(crate) fn needs_holder(executor: &v1::ExecutorInfo, tasks: &[v1::TaskInfo]) -> bool {
    let own = Sharing::of(executor.container.as_ref());
    let needs_namespace = |task: &v1::TaskInfo| {
        let wanted = Sharing::of(task.container.as_ref());
        (wanted.ipc == Some(true) && own.ipc != Some(true))
            || (wanted.pid == Some(true) && own.pid != Some(true))
    };
    needs_engine(executor.container.as_ref()) || tasks.iter().any(needs_namespace)
}

/// The hidden executor that holds the network and the Docker volumes of a lone command.
pub(crate) fn holder_of(task: &v1::TaskInfo, id: &ExecutorId) -> v1::ExecutorInfo {
    let held = |(index, (_, volume)): (usize, (_, &v1::Volume))| v1::Volume {
        container_path: format!("/volumes/{index}"),
        ..volume.clone()
    };
    let container = task.container.as_ref().map(|it| v1::ContainerInfo {
        r#type: it.r#type,
        hostname: it.hostname.clone(),
        network_infos: it.network_infos.clone(),
        volumes: engine_volumes(Some(it)).enumerate().map(held).collect(),
        ..v1::ContainerInfo::default()
    });
    v1::ExecutorInfo {
        r#type: Some(v1::executor_info::Type::Default.into()),
        executor_id: v1::ExecutorId { value: id.to_string() },
        resources: task.resources.iter().filter(|it| it.name == "ports").cloned().collect(),
        container,
        ..v1::ExecutorInfo::default()
    }
}
