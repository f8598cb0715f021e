//! Turns the persistent volumes in a task's resources into mounts of their folders.

use std::path::Path;

use model::v1::resources_from_v1;
use proto::mesos::v1::volume::Mode;
use proto::mesos::v1::{ContainerInfo, TaskInfo, Volume, container_info};

use crate::docker_task::Unrunnable;
use crate::holdings::Holdings;

/// Adds the mounts to the program's container, and returns the folders.
pub(super) fn mount(
    program: &mut TaskInfo,
    holdings: &Holdings,
    work_dir: &str,
) -> Result<Vec<String>, Unrunnable> {
    let disks: Vec<_> = program.resources.iter().filter(|it| it.disk.is_some()).cloned().collect();
    let disks =
        resources_from_v1(&disks).map_err(|error| Unrunnable::Unsupported(error.to_string()))?;
    let mut folders = Vec::new();
    for (kind, volume) in disks.volumes() {
        let unknown =
            || Unrunnable::Unsupported(format!("this agent has no volume `{}`", volume.id));
        let folder = holdings.folder(kind).ok_or_else(unknown)?.path(work_dir);
        let plain = || ContainerInfo {
            r#type: container_info::Type::Mesos.into(),
            ..ContainerInfo::default()
        };
        let mounts = &mut program.container.get_or_insert_with(plain).volumes;
        let at = Path::new(&volume.container_path);
        if mounts.iter().any(|it| Path::new(&it.container_path) == at) {
            return Err(Unrunnable::Unsupported(format!(
                "two volumes have the `container_path` `{}`; give each its own",
                at.display()
            )));
        }
        // Compat: a relative `host_path` that names the volume's place in the sandbox mounts the volume a second time.
        for alias in mounts.iter_mut().filter(|_| at.is_relative()) {
            let Ok(below) = Path::new(alias.host_path().trim_start_matches("./")).strip_prefix(at)
            else {
                continue;
            };
            if below.components().next().is_some() {
                // A task could have left a link there, which would lead the mount to anywhere on the host.
                return Err(Unrunnable::Unsupported(format!(
                    "`host_path` `{}` lies inside a persistent volume; mount all of `{}`",
                    alias.host_path(),
                    at.display()
                )));
            }
            alias.host_path = Some(folder.clone());
            alias.set_mode(if volume.is_writable { alias.mode() } else { Mode::Ro });
        }
        let mode = if volume.is_writable { Mode::Rw } else { Mode::Ro }.into();
        mounts.insert(
            folders.len(),
            Volume {
                mode,
                container_path: volume.container_path.clone(),
                host_path: Some(folder.clone()),
                ..Volume::default()
            },
        );
        folders.push(folder);
    }
    if let Some(container) = &mut program.container {
        // An outer volume would hide one that was mounted inside its path before it.
        container.volumes[..folders.len()].sort_by_key(|it| it.container_path.len());
    }
    Ok(folders)
}
