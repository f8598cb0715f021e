//! Validates a container's type, image and volumes.

use std::path::{Component, Path};

use wire::marathon::{PostedApp, PostedContainer, PostedVolume};

use super::{docker, is_blank, linux, volumes};
use crate::{Container, Containerizer, Docker, Linux, Violations};

/// A container without a type has type DOCKER.
pub(crate) fn is_docker(container: &PostedContainer) -> bool {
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
    let linux = linux::parse(container.linux_info.as_ref(), "/container/linuxInfo", errors);
    let credential = container.docker.as_ref().and_then(|it| it.credential.as_ref());
    let error =
        "is not supported; put a Docker configuration into a secret, and name that in `pullConfig`";
    errors.forbid(
        credential.is_some_and(|it| !is_blank(it)),
        "/container/docker/credential",
        error,
    );
    if is_docker(container) {
        let Some(docker) = &container.docker else {
            errors.add("/container/docker", "not defined");
            return None;
        };
        let error = "pullConfig is not supported with Docker containerizer";
        errors.forbid(docker.pull_config.is_some(), "/container/docker/pullConfig", error);
        let error = "needs the container type MESOS; DOCKER has the parameters `security-opt`, `ipc` and `shm-size`";
        errors.forbid(linux != Linux::default(), "/container/linuxInfo", error);
        let (docker, volumes) =
            (Some(docker::parse(docker, errors)), volumes::parse(container, errors));
        return Some(Container { containerizer: Containerizer::Docker, docker, linux, volumes });
    }
    let docker = container.docker.as_ref().filter(|_| has_image(container)).map(|given| {
        // Compat: Marathon takes both and applies neither, and definitions that were once of type DOCKER still have them.
        Docker { privileged: false, parameters: Vec::new(), ..docker::parse(given, errors) }
    });
    if docker.is_none() {
        check_no_image(container, errors);
    }
    let volumes = volumes::parse(container, errors);
    for (index, volume) in container.volumes.iter().flatten().enumerate() {
        check_no_parent(index, volume, errors);
    }
    Some(Container { containerizer: Containerizer::Mesos, docker, linux, volumes })
}

/// Refuses the settings of an image in a container that has none.
fn check_no_image(container: &PostedContainer, errors: &mut Violations) {
    let Some(docker) = &container.docker else { return };
    let has_parameters = docker.parameters.as_ref().is_some_and(|given| !given.is_empty());
    for (name, is_given) in [
        ("forcePullImage", docker.force_pull_image == Some(true)),
        ("parameters", has_parameters),
        ("pullConfig", docker.pull_config.is_some()),
        ("privileged", docker.privileged == Some(true)),
    ] {
        let path = format!("/container/docker/{name}");
        errors.forbid(is_given, path, "needs an `image`");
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
