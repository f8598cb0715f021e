//! Keeps a deployer out of the network of an app that has access to its host.

use std::collections::BTreeSet;

use super::{Forbidden, Scope};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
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
            if let Some(access) = definition.spec.host_access().filter(|_| !self.may_access_agents)
            {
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
                && let Some(access) = guest.host_access()
            {
                return Err(Forbidden::HostAccess(guest.id().clone(), access).into());
            }
        }
        Ok(())
    }
}
