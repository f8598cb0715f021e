//! The volumes of commands.
//!
//! Source: apache/mesos: src/slave/containerizer/mesos/isolators/volume/host_path.cpp.

use std::path::{Component, Path};

use proto::mesos::v1::volume::Mode;
use proto::mesos::v1::{ContainerInfo, Volume};

use super::unsupported;
use crate::container::VolumeMount;
use crate::docker_task::Unrunnable;
use crate::executor::group::engine_volumes;

/// The host paths of a command; relative paths are relative to its sandbox.
pub(super) fn bound(container: Option<&ContainerInfo>) -> Result<Vec<VolumeMount>, Unrunnable> {
    let all = container.into_iter().flat_map(|container| &container.volumes);
    all.filter(|it| engine_volumes(container).all(|(_, held)| held != *it)).map(volume).collect()
}

/// The Docker volumes of a command, by their names.
pub(super) fn held(
    container: Option<&ContainerInfo>,
    has_own_holder: bool,
) -> Result<Vec<VolumeMount>, Unrunnable> {
    let mount = |(name, volume): (&str, &Volume)| {
        if !has_own_holder {
            return unsupported(format!(
                "the Docker volume `{name}` needs an image, or a task that has no executor"
            ));
        }
        let (source, is_writable) = (name.to_owned(), volume.mode() == Mode::Rw);
        Ok(VolumeMount { source, target: path(&volume.container_path)?, is_writable })
    };
    engine_volumes(container).map(mount).collect()
}

fn volume(volume: &Volume) -> Result<VolumeMount, Unrunnable> {
    let target = path(&volume.container_path)?;
    let Some(source) = &volume.host_path else {
        return unsupported(format!("volume `{target}` of a command has no `host_path`"));
    };
    let source = path(source)?;
    if !source.starts_with('/') && !target.starts_with('/') {
        return unsupported(format!(
            "Both host_path '{source}' and container_path '{target}' of a volume are relative"
        ));
    }
    Ok(VolumeMount { source, target, is_writable: volume.mode == Mode::Rw as i32 })
}

fn path(text: &str) -> Result<String, Unrunnable> {
    if text.is_empty() || text.contains('\0') {
        return unsupported("a volume has a path that is empty or contains a NUL");
    }
    if Path::new(text).components().any(|part| part == Component::ParentDir) {
        return unsupported(format!("volume path `{text}` contains `..`"));
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bind_one(
        source: Option<&str>,
        target: &str,
        mode: Mode,
    ) -> Result<Vec<VolumeMount>, Unrunnable> {
        let volume = Volume {
            mode: mode as i32,
            container_path: target.to_owned(),
            host_path: source.map(str::to_owned),
            ..Volume::default()
        };
        bound(Some(&ContainerInfo { volumes: vec![volume], ..ContainerInfo::default() }))
    }

    #[test]
    fn host_and_sandbox_paths_can_be_mounted() {
        assert_eq!(bound(None), Ok(Vec::new()));
        let text = str::to_owned;
        let expected =
            VolumeMount { source: text("/srv"), target: text("data/x"), is_writable: false };
        assert_eq!(bind_one(Some("/srv"), "data/x", Mode::Ro), Ok(vec![expected]));
        let expected = VolumeMount { source: text("own"), target: text("/opt"), is_writable: true };
        assert_eq!(bind_one(Some("own"), "/opt", Mode::Rw), Ok(vec![expected]));
    }

    #[test]
    fn invalid_volumes_are_refused_with_the_reason() {
        let refusal = |source, target| bind_one(source, target, Mode::Rw).unwrap_err().to_string();
        assert!(refusal(None, "x").contains("no `host_path`"));
        assert!(refusal(Some("a"), "b").contains("are relative"));
        assert!(refusal(Some("/a"), "../b").contains("`..`"));
        assert!(refusal(Some("/a/../b"), "b").contains("`..`"));
        assert!(refusal(Some("/a"), "").contains("empty"));
    }
}
