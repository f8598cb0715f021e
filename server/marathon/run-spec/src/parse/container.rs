//! Validates a container's type, image and volumes.

use std::path::{Component, Path};

use wire::marathon::{PostedApp, PostedContainer, PostedVolume};

use super::{docker, unsupported, volumes};
use crate::{Container, Violations};

/// A container without a type has type DOCKER.
pub(super) fn is_docker(container: &PostedContainer) -> bool {
    container.kind.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case("DOCKER"))
}

/// Whether there is an image, which may have its own command.
pub(super) fn has_image(container: &PostedContainer) -> bool {
    let image = container.docker.as_ref().and_then(|docker| docker.image.as_deref());
    is_docker(container) || image.is_some_and(|image| !image.trim().is_empty())
}

/// Parses the container; adds any violations to `errors`.
pub(super) fn parse(posted: &PostedApp, errors: &mut Violations) -> Option<Container> {
    let container = posted.container.as_ref()?;
    if is_docker(container) {
        let Some(docker) = &container.docker else {
            errors.add("/container/docker", "not defined");
            return None;
        };
        let docker = Some(docker::parse(docker, errors));
        return Some(Container { docker, volumes: volumes::parse(container, errors) });
    }
    check_no_image(container, errors);
    let volumes = volumes::parse(container, errors);
    for (index, volume) in container.volumes.iter().flatten().enumerate() {
        check_no_parent(index, volume, errors);
    }
    Some(Container { docker: None, volumes })
}

/// Refuses image settings in a MESOS container. They would have no effect, because the agent's built-in containerizer
/// only runs commands.
fn check_no_image(container: &PostedContainer, errors: &mut Violations) {
    let error = unsupported::text("an image in the MESOS containerizer");
    errors.forbid(has_image(container), "/container/type", error);
    let Some(docker) = &container.docker else { return };
    let has_parameters = docker.parameters.as_ref().is_some_and(|given| !given.is_empty());
    for (name, is_given) in [
        ("forcePullImage", docker.force_pull_image == Some(true)),
        ("parameters", has_parameters),
        ("privileged", docker.privileged == Some(true)),
    ] {
        let path = format!("/container/docker/{name}");
        errors.forbid(is_given, path, "is only supported with container type DOCKER");
    }
}

/// Refuses `..` in the volume paths of a MESOS container. The agent would reject such a path, because symbolic links
/// can change what the path resolves to.
fn check_no_parent(index: usize, volume: &PostedVolume, errors: &mut Violations) {
    for (name, text) in [("containerPath", &volume.container_path), ("hostPath", &volume.host_path)]
    {
        let text = text.as_deref().unwrap_or_default();
        let has_parent = Path::new(text).components().any(|part| part == Component::ParentDir);
        let path = format!("/container/volumes({index})/{name}");
        errors.forbid(has_parent, path, "must not contain `..`");
    }
}
