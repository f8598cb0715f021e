//! The host paths and engine volumes that a Docker task sees.
//!
//! Source: apache/mesos: src/docker/docker.cpp (`Docker::RunOptions::create`).

use std::collections::BTreeMap;

use proto::mesos::v1::container_info::DockerInfo;
use proto::mesos::v1::volume::{Mode, source};
use proto::mesos::v1::{ContainerInfo, Volume};

use super::{LaunchContext, Unrunnable, unsupported};
use crate::container::VolumeMount;
use crate::engine_options::{EngineOptions, Mount, MountKind};

/// Returns the task's volumes. The options have their driver, and those that need more than a name.
pub(super) fn bound(
    container: &ContainerInfo,
    docker: &DockerInfo,
    context: LaunchContext<'_>,
) -> Result<(Vec<VolumeMount>, EngineOptions), Unrunnable> {
    let mut driver = docker.volume_driver.clone().filter(|name| !name.is_empty());
    let mut bound = Vec::with_capacity(container.volumes.len());
    let mut mounts = Vec::new();
    for volume in &container.volumes {
        let source = match (&volume.host_path, &volume.source) {
            (Some(path), _) => host_path(path, volume, driver.is_some(), context)?,
            (None, Some(source)) => {
                let Some((name, own_driver)) = named(source)? else {
                    let (target, container) = (&volume.container_path, context.container_name);
                    tracing::warn!(container.name = %container, "skipping the volume at `{target}` of container `{container}`: \
                        the only volume source that Docker supports is DOCKER_VOLUME");
                    continue;
                };
                match (&driver, own_driver) {
                    (Some(known), Some(other)) if *known != other => {
                        return invalid("Only one volume driver is supported");
                    }
                    (_, Some(other)) => driver = Some(other),
                    (_, None) => {}
                }
                name
            }
            (None, None) => return invalid("Host path or volume source is required"),
        };
        let target = resolve(&volume.container_path, context.sandbox_mount)?;
        let (is_writable, driver_options) =
            (volume.mode == Mode::Rw as i32, driver_options(volume));
        if driver_options.is_empty() {
            bound.push(VolumeMount { source, target, is_writable });
        } else {
            let (kind, source, driver) = (MountKind::Volume, Some(source), driver.clone());
            let is_read_only = !is_writable;
            mounts.push(Mount {
                kind,
                source,
                target,
                is_read_only,
                driver,
                driver_options,
                ..Mount::default()
            });
        }
    }
    Ok((bound, EngineOptions { volume_driver: driver, mounts, ..EngineOptions::default() }))
}

fn driver_options(volume: &Volume) -> BTreeMap<String, String> {
    let source = volume.source.as_ref().filter(|_| volume.host_path.is_none());
    let options = source.and_then(|it| it.docker_volume.as_ref()?.driver_options.as_ref());
    options
        .iter()
        .flat_map(|it| &it.parameter)
        .map(|it| (it.key.clone(), it.value.clone()))
        .collect()
}

fn invalid<T>(text: impl Into<String>) -> Result<T, Unrunnable> {
    Err(Unrunnable::Options(text.into()))
}

/// Returns `path` unchanged if it is absolute, and otherwise resolves it relative to `root`.
fn resolve(path: &str, root: &str) -> Result<String, Unrunnable> {
    if path.is_empty() {
        return invalid("a volume has an empty path");
    }
    Ok(if path.starts_with('/') { path.to_owned() } else { format!("{root}/{path}") })
}

fn host_path(
    path: &str,
    volume: &Volume,
    has_driver: bool,
    context: LaunchContext<'_>,
) -> Result<String, Unrunnable> {
    let is_relative = !path.starts_with('/');
    if is_relative && !volume.container_path.starts_with('/') {
        let target = &volume.container_path;
        return invalid(format!(
            "Both host_path '{path}' and container_path '{target}' of a volume are relative"
        ));
    }
    // With a volume driver, a relative path is the name of a volume.
    if is_relative && has_driver { Ok(path.to_owned()) } else { resolve(path, context.sandbox) }
}

/// Returns the name and driver of a Docker volume. Returns `None` for any other type of source; such sources are
/// skipped, as in Mesos.
fn named(
    source: &proto::mesos::v1::volume::Source,
) -> Result<Option<(String, Option<String>)>, Unrunnable> {
    if source.r#type != Some(source::Type::DockerVolume as i32) {
        return Ok(None);
    }
    let Some(volume) = source.docker_volume.as_ref() else {
        return unsupported("a volume with a source of type DOCKER_VOLUME has no `docker_volume`");
    };
    Ok(Some((volume.name.clone(), volume.driver.clone().filter(|name| !name.is_empty()))))
}
