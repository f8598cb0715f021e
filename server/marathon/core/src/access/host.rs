//! Applies the rule of [`model::confinement`] to an app.

use model::confinement::{DockerSettings, host_access};

use crate::run_spec::{Networking, RunSpec};

/// Describes the first setting that gives the app access to the host.
pub(super) fn access_of(spec: &RunSpec) -> Option<String> {
    let volumes = spec.container().into_iter().flat_map(|container| &container.volumes);
    let networks = match spec.networking() {
        Networking::Container { network, .. } => vec![network.name.as_str()],
        Networking::Host { .. } | Networking::Bridge { .. } => Vec::new(),
    };
    let docker = spec.docker().map(|docker| DockerSettings {
        is_privileged: docker.privileged,
        volumes: volumes.map(|volume| volume.host_path.as_str()).collect(),
        uris: spec.fetch().iter().map(|fetch| fetch.uri.as_str()).collect(),
        networks,
        parameters: docker.parameters.iter().map(|it| it.key.as_str()).collect(),
    });
    host_access(docker.as_ref())
}
