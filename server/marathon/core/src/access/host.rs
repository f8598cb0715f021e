//! Applies the rule of [`model::confinement`] to an app.

use std::collections::BTreeSet;

use model::confinement::{DockerSettings, host_access};

use super::{Forbidden, Scope};
use crate::effect::Refusal;
use crate::run_spec::{Ipc, Linux, Networking, RunSpec, Storage, Workload};
use crate::snapshot::Snapshot;
use crate::tree::within;

impl Scope {
    /// Checks that a deployer may define all with which `spec` shares a namespace, since it reaches all that listens there.
    pub(super) fn check_network_of(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        let mut seen = BTreeSet::from([spec.id().clone()]);
        let mut next = spec.guest_of();
        while let Some(other) = next.take().filter(|it| seen.insert(it.clone())) {
            self.check_id(&other)?;
            let Some(definition) = state.tree.get(&other) else { break };
            if let Some(access) = access_of(&definition.spec).filter(|_| !self.may_access_agents) {
                return Err(Forbidden::HostAccess(other, access).into());
            }
            next = definition.spec.guest_of();
        }
        if self.may_access_agents {
            return Ok(());
        }
        let Some(group) = spec.id().parent() else { return Ok(()) };
        let apps = state.tree.apps_within(&group).map(|(_, it)| &it.spec);
        let jobs = within(&state.jobs.jobs, &group).map(|(_, it)| it.definition.spec());
        let mut guests =
            Vec::from_iter(apps.chain(jobs).filter_map(|it| Some((it, it.guest_of()?))));
        while let Some(at) = guests.iter().position(|(_, host)| seen.contains(host)) {
            let (guest, _) = guests.swap_remove(at);
            if seen.insert(guest.id().clone())
                && let Some(access) = access_of(guest)
            {
                return Err(Forbidden::HostAccess(guest.id().clone(), access).into());
            }
        }
        Ok(())
    }
}

/// Describes the first setting that gives the app access to the host.
pub(super) fn access_of(spec: &RunSpec) -> Option<String> {
    if let Some(volume) = spec.external_volumes().next() {
        return Some(format!("the external volume `{}`", volume.name));
    }
    spec.workloads().iter().find_map(|workload| {
        let access = host_access(settings_of(spec, workload).as_ref())?;
        Some(match &workload.name {
            Some(name) => format!("{access} in its container `{name}`"),
            None => access,
        })
    })
}

/// `None` for a command without an image.
fn settings_of<'a>(spec: &'a RunSpec, workload: &'a Workload) -> Option<DockerSettings<'a>> {
    let (container, docker) = (workload.container.as_ref()?, workload.image()?);
    let networks = match spec.networking() {
        Networking::Container { networks, .. } => networks.iter().map(|it| &*it.name).collect(),
        Networking::Host { .. } | Networking::Bridge { .. } => Vec::new(),
    };
    let paths = container.volumes.iter().filter_map(|volume| match &volume.storage {
        Storage::Host(path) => Some(path.as_str()),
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
        volumes: paths.collect(),
        persistent: persistent.collect(),
        uris: workload.fetch.iter().map(|fetch| fetch.uri.as_str()).collect(),
        networks,
        parameters: docker.parameters.iter().map(|it| it.key.as_str()).collect(),
    })
}
