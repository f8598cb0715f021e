//! Applies the rule of [`model::confinement`] to an app.

use model::confinement::{DockerSettings, host_access};

use crate::{Ipc, Linux, Networking, RunSpec, Storage, Workload};

impl RunSpec {
    /// Describes the first setting that gives the app access to the host.
    pub fn host_access(&self) -> Option<String> {
        if let Some(volume) = self.external_volumes().next() {
            return Some(format!("the external volume `{}`", volume.name));
        }
        self.workloads().iter().find_map(|workload| {
            let access = host_access(settings_of(self, workload).as_ref())?;
            Some(match &workload.name {
                Some(name) => format!("{access} in its container `{name}`"),
                None => access,
            })
        })
    }
}

/// `None` for a command without an image.
fn settings_of<'a>(spec: &'a RunSpec, workload: &'a Workload) -> Option<DockerSettings<'a>> {
    let (container, docker) = (workload.container.as_ref()?, workload.image()?);
    let networks = match spec.networking() {
        Networking::Container { networks, .. } => networks.iter().map(|it| &*it.name).collect(),
        Networking::Host { .. } | Networking::Bridge { .. } => Vec::new(),
    };
    let paths = container.volumes.iter().filter_map(|volume| match &volume.storage {
        Storage::Host(path) => Some((path.as_str(), volume.is_writable)),
        Storage::Persistent(_)
        | Storage::External(_)
        | Storage::Named(_)
        | Storage::Files(_)
        | Storage::Copy(_) => None,
    });
    // The persistent volumes of a pod are not in the sandboxes of its containers.
    let persistent = spec.persistent_volumes().map(|(name, _)| name).filter(|_| !spec.is_pod());
    let shares = |linux: &Linux| linux.ipc == Some(Ipc::ShareParent);
    let shares_host = shares(&container.linux) && spec.pod().is_none_or(|it| shares(it.linux()));
    Some(DockerSettings {
        is_privileged: docker.privileged,
        is_unconfined: container.linux.seccomp.is_some() || shares_host,
        has_host_network: matches!(spec.networking(), Networking::Host { .. })
            && spec.guest_of().is_none(),
        volumes: paths.collect(),
        persistent: persistent.collect(),
        uris: workload.fetch.iter().map(|fetch| fetch.uri.as_str()).collect(),
        networks,
        parameters: docker
            .parameters
            .iter()
            .map(|it| (it.key.as_str(), it.value.as_str()))
            .collect(),
    })
}
