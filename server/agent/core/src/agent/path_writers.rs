//! Finds the containers that can write to the paths of the machine that a job works on.

use std::path::Path;

use model::copying::Job;
use proto::mesos::v1::Volume;
use proto::mesos::v1::volume::Mode;

use crate::Agent;
use crate::container::ContainerName;
use crate::executor::Executor;

impl Agent {
    pub(super) fn path_writers<'a>(&'a self, job: &'a Job) -> impl Iterator<Item = &'a Executor> {
        let all = self.executors.values().take_while(|_| !job.host_paths.is_empty());
        all.map(AsRef::as_ref).filter(|it| it.is_live() && self.writes_to_paths(&it.name, job))
    }

    /// A mount of the machine's root does not count. Monitors have one, and often forget `:ro`.
    pub(super) fn writes_to_paths(&self, name: &ContainerName, job: &Job) -> bool {
        let container = self.own_task(name).and_then(|it| it.info.container.as_ref());
        let writable = container
            .into_iter()
            .flat_map(|it| &it.volumes)
            .filter(|it| it.mode == Mode::Rw as i32);
        writable.filter_map(source_of).filter(|it| it.parent().is_some() && it.has_root()).any(
            |source| {
                job.host_paths
                    .values()
                    .any(|it| source.starts_with(&it.path) || it.path.starts_with(source))
            },
        )
    }
}

/// A volume of the engine's own driver can stand for a path.
fn source_of(volume: &Volume) -> Option<&Path> {
    let device = || {
        let options = volume.source.as_ref()?.docker_volume.as_ref()?.driver_options.as_ref()?;
        options.parameter.iter().find(|it| it.key == "device").map(|it| &it.value)
    };
    volume.host_path.as_ref().or_else(device).map(Path::new)
}
