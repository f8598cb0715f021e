//! Gives the mounts of a container the options that its task's label has for them.

use model::mounting::{Mounting, Relabel};
use model::protocol::OwnLabel;
use proto::mesos::v1::TaskInfo;

use super::Spec;
use crate::container::{ContainerSpec, VolumeMount};
use crate::docker_task::{Unrunnable, unsupported};
use crate::engine_options::{Mount, MountKind};

const KEY: &str = OwnLabel::Mounts.key();

/// What lies in `work_dir` is the agent's, and other containers may mount it too.
pub(super) fn apply(program: &TaskInfo, spec: &mut Spec, work_dir: &str) -> Result<(), Unrunnable> {
    let label = OwnLabel::Mounts.value_in(program.labels.as_ref());
    let mut mounting: Mounting = serde_json::from_str(label.unwrap_or("{}"))
        .or_else(|error| unsupported(format!("the label {KEY} cannot be read: {error}")))?;
    let Spec::Docker(spec) = spec else {
        return if mounting.options.is_empty() {
            Ok(())
        } else {
            unsupported(format!("the label {KEY} needs a container with an image"))
        };
    };
    for (target, mut options) in std::mem::take(&mut mounting.options) {
        if let Some(mount) = of_engine(spec, &target) {
            mount.subpath = options.subpath.map(|it| it.as_str().to_owned());
            mount.no_copy = options.no_copy;
            continue;
        }
        let Some(volume) = spec.volumes.iter().find(|it| it.target == target) else {
            return unsupported(format!("the label {KEY} names `{target}`, where no volume is"));
        };
        if volume.source.starts_with(work_dir) {
            options.relabel = options.relabel.map(|_| Relabel::Shared);
        }
        mounting.options.insert(target, options);
    }
    spec.options.mounting = mounting;
    Ok(())
}

/// The engine's own volume at `target`, in the form that takes options.
fn of_engine<'a>(spec: &'a mut ContainerSpec, target: &str) -> Option<&'a mut Mount> {
    let is_it = |it: &VolumeMount| it.target == target && !it.source.starts_with('/');
    if let Some(at) = spec.volumes.iter().position(is_it) {
        let VolumeMount { source, target, is_writable } = spec.volumes.remove(at);
        spec.options.mounts.push(Mount {
            kind: MountKind::Volume,
            source: Some(source),
            target,
            is_read_only: !is_writable,
            driver: spec.options.volume_driver.clone(),
            ..Mount::default()
        });
    }
    spec.options.mounts.iter_mut().find(|it| it.target == target && it.kind == MountKind::Volume)
}
