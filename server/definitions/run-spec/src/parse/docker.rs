//! Validates the options of a Docker container.

use wire::marathon::PostedDocker;

use crate::{Docker, Parameter, Violations};

/// Parses the options; adds any violations to `errors`.
///
/// Docker `parameters` are not checked here, because only the agent knows which are supported. The agent names any
/// parameter that it refuses.
pub(super) fn parse(docker: &PostedDocker, errors: &mut Violations) -> Docker {
    let image = docker.image.clone().unwrap_or_default();
    errors.forbid(image.trim().is_empty(), "/container/docker/image", "must not be empty");
    super::content::check_image(&image, errors);
    let parameters = docker.parameters.iter().flatten().map(|parameter| Parameter {
        key: parameter.key.clone().unwrap_or_default(),
        value: parameter.value.clone().unwrap_or_default(),
    });
    Docker {
        image,
        force_pull_image: docker.force_pull_image.unwrap_or(false),
        privileged: docker.privileged.unwrap_or(false),
        parameters: parameters.collect(),
    }
}
