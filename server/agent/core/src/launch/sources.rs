//! Turns the `source`s of a MESOS container's volumes into host paths, and fits a member into its group.
//!
//! Only the agent writes to a default executor's sandbox. Members get mounts of the folders directly in it, so none of
//! them can put a link on the way to another's volume.

use proto::mesos::v1::volume::source::{self, sandbox_path};
use proto::mesos::v1::volume::{Mode, Source};
use proto::mesos::v1::{Resource, TaskInfo, container_info, mount_propagation};

use super::Context;
use crate::docker_task::{Unrunnable, unsupported};
use crate::executor::Executor;
use crate::executor::group::has_own_network;
use crate::holdings::Holdings;

/// What a default executor's sandbox has besides volumes.
const TAKEN_NAMES: [&str; 3] = ["stderr", "stdout", "tasks"];

/// The folders that the volumes need.
#[derive(Debug, Default)]
pub(super) struct Folders {
    /// In the sandbox of the default executor.
    pub(super) shared: Vec<String>,
    /// Of its persistent volumes.
    pub(super) persistent: Vec<String>,
}

/// The persistent volumes of `parent` that `program` mounts.
pub(crate) fn borrowed(program: &TaskInfo, parent: &Executor) -> Vec<Resource> {
    let sources = program.container.iter().flat_map(|it| &it.volumes).flat_map(|it| &it.source);
    let names = sources.filter_map(|it| it.sandbox_path.as_ref());
    let names = names.filter(|it| it.r#type() == sandbox_path::Type::Parent);
    names.filter_map(|it| persistent(parent, &it.path)).cloned().collect()
}

fn persistent<'a>(parent: &'a Executor, name: &str) -> Option<&'a Resource> {
    let place = |it: &'a Resource| Some(it.disk.as_ref()?.volume.as_ref()?.container_path.as_str());
    parent.custom.as_ref()?.info.resources.iter().find(|it| place(it) == Some(name))
}

/// Takes from a member what its default executor provides.
pub(super) fn join(program: &mut TaskInfo, parent: &Executor) -> Result<(), Unrunnable> {
    let Some(container) = &mut program.container else { return Ok(()) };
    if parent.is_hidden() && !has_own_network(Some(container)) {
        return Ok(());
    }
    let has_hostname = container.hostname.take().is_some_and(|it| !it.is_empty());
    let has_network = !std::mem::take(&mut container.network_infos).is_empty();
    if (has_hostname || has_network) && !parent.is_hidden() {
        return unsupported(
            "the tasks of a group share one network; move `network_infos` and `hostname` to the executor's container",
        );
    }
    Ok(())
}

/// Rewrites the volumes of `program`. Those of a Docker task, and Docker volumes, stay as they are.
pub(super) fn resolve(
    program: &mut TaskInfo,
    context: Context<'_>,
    holdings: &Holdings,
) -> Result<Folders, Unrunnable> {
    let mut folders = Folders::default();
    let mesos =
        program.container.iter_mut().filter(|it| it.r#type() == container_info::Type::Mesos);
    for volume in mesos.flat_map(|it| &mut it.volumes) {
        let target = &volume.container_path;
        if volume.image.is_some() {
            return unsupported(format!("volume `{target}` is an `image`, which is not supported"));
        }
        let Some(source) = volume.source.take_if(|it| it.r#type() != source::Type::DockerVolume)
        else {
            continue;
        };
        let (path, is_writable) = host_path(&source, target, context, holdings, &mut folders)?;
        volume.host_path = Some(path);
        if !is_writable {
            volume.set_mode(Mode::Ro);
        }
    }
    Ok(folders)
}

/// The path that a source stands for, and whether it may be written to.
fn host_path(
    source: &Source,
    target: &str,
    context: Context<'_>,
    holdings: &Holdings,
    folders: &mut Folders,
) -> Result<(String, bool), Unrunnable> {
    let refuse = |problem: &str| unsupported(format!("volume `{target}` {problem}"));
    if let Some(host) =
        source.host_path.as_ref().filter(|_| source.r#type() == source::Type::HostPath)
    {
        let mode = host.mount_propagation.map(|it| it.mode());
        if mode == Some(mount_propagation::Mode::Bidirectional) {
            return refuse("asks for BIDIRECTIONAL mount propagation, which is not supported");
        }
        return Ok((host.path.clone(), true));
    }
    let place =
        source.sandbox_path.as_ref().filter(|_| source.r#type() == source::Type::SandboxPath);
    let Some(place) = place else {
        return refuse("needs a source of type HOST_PATH, SANDBOX_PATH, SECRET or DOCKER_VOLUME");
    };
    let name = place.path.as_str();
    if name.is_empty() || name.starts_with('/') || name.split('/').any(|part| part == "..") {
        return refuse("needs a `sandbox_path` that is relative, and has no `..`");
    }
    let parent = match (place.r#type(), context.parent.filter(|it| !it.is_hidden())) {
        (sandbox_path::Type::Self_, _) => return Ok((name.to_owned(), true)),
        (sandbox_path::Type::Parent, Some(parent)) => parent,
        (sandbox_path::Type::Parent | sandbox_path::Type::Unknown, _) => {
            return refuse(
                "needs a `sandbox_path` of type SELF, or of type PARENT in a task group",
            );
        }
    };
    if let Some(resource) = persistent(parent, name) {
        let disk = model::v1::resources_from_v1(std::slice::from_ref(resource)).unwrap_or_default();
        let found = disk.volumes().find_map(|(kind, it)| Some((holdings.folder(kind)?, it)));
        let Some((folder, volume)) = found else {
            return refuse("names a persistent volume that this agent does not have");
        };
        let path = folder.path(&context.settings.work_dir);
        folders.persistent.push(path.clone());
        return Ok((path, volume.is_writable));
    }
    if name.contains(['/', '\0']) || name == "." {
        return refuse("must name a folder directly in the executor's sandbox, without a `/`");
    }
    let suffix = if TAKEN_NAMES.contains(&name) { ".volume" } else { "" };
    let path = format!("{}/{name}{suffix}", parent.sandbox);
    folders.shared.push(path.clone());
    Ok((path, true))
}
