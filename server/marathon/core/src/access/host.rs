//! Applies the rule of [`model::confinement`] to an app.

use model::confinement::{DockerSettings, host_access};

use crate::run_spec::{Networking, RunSpec};

/// Describes the first setting that gives the app access to the host.
pub(super) fn access_of(spec: &RunSpec) -> Option<String> {
    if let Some(volume) = spec.external_volumes().next() {
        return Some(format!("the external volume `{}`", volume.name));
    }
    let networks = match spec.networking() {
        Networking::Container { network, .. } => vec![network.name.as_str()],
        Networking::Host { .. } | Networking::Bridge { .. } => Vec::new(),
    };
    let docker = spec.docker().map(|docker| DockerSettings {
        is_privileged: docker.privileged,
        volumes: spec.host_volumes().map(|(path, _)| path).collect(),
        persistent: spec.persistent_volumes().map(|(name, _)| name).collect(),
        uris: spec.fetch().iter().map(|fetch| fetch.uri.as_str()).collect(),
        networks,
        parameters: docker.parameters.iter().map(|it| it.key.as_str()).collect(),
    });
    host_access(docker.as_ref())
}
