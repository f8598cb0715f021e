//! Which ports a new instance has to open before it gets requests. They are probed in place of its readiness check.

use std::sync::Arc;

use super::Marathon;
use super::instances::Write;
use crate::health::{AwaitedPorts, CheckId, PORT_PATIENCE};
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::RunSpec;
use crate::timers::Timer;

impl Marathon {
    /// The ports that `instance` has to open. Waiting gains nothing unless an earlier one can serve meanwhile, or the balancers
    /// hold the requests.
    pub(super) fn ports_to_await(
        &self,
        spec: &RunSpec,
        instance: &Instance,
        host_ports: &[u16],
    ) -> AwaitedPorts {
        let serves = |it: &Arc<Instance>| {
            it.id != instance.id && it.since <= instance.since && it.is_ready()
        };
        let added = || self.state.added_domains(spec.id());
        let relieves = spec.service().is_some() && self.state.instances_of(spec.id()).any(serves);
        let main = if spec.sleep().is_some() {
            spec.waking_ports(&added(), host_ports)
        } else if relieves {
            spec.entry_ports(&added())
        } else {
            Vec::new()
        };
        // A service in its network may be the one that listens, and moves over only afterwards.
        let has_guest = || {
            let group = spec.id().parent().into_iter();
            let mut beside = group.flat_map(|it| self.state.tree.apps_within(&it));
            beside.any(|(_, it)| it.spec.network_of().as_ref() == Some(spec.id()))
        };
        if main.is_empty() || has_guest() {
            return AwaitedPorts::default();
        }
        // A visitor who wakes an app must not wait for a port that it may never open.
        let further = spec.published_ports().filter(|it| relieves && !main.contains(it)).collect();
        AwaitedPorts::new(main, further)
    }

    /// The waits are not stored, so a new leader looks again at each instance that may still be opening its ports.
    pub(super) fn await_ports_again(&mut self) {
        let is_young = |it: &&Arc<Instance>| {
            let uptime = self.now.duration_since(self.state.clock.instant_of(it.since, self.now));
            it.goal == Goal::Running
                && it.condition.is_active()
                && (it.condition != Condition::Running || uptime < PORT_PATIENCE)
        };
        for young in Vec::from_iter(
            self.state.instances.values().flat_map(|it| it.values()).filter(is_young).cloned(),
        ) {
            let Some((definition, run)) = self.state.definition_of(&young).zip(young.run.as_ref())
            else {
                continue;
            };
            let awaited_ports = self.ports_to_await(&definition.spec, &young, &run.ports);
            if !awaited_ports.is_empty() {
                let mut checks = young.checks.clone();
                (checks.awaited_ports, checks.was_ever_ready) = (awaited_ports, false);
                self.put(Instance { checks, ..Instance::clone(&young) }, Write::Never);
                self.timers.arm(self.now, Timer::Probe(young.id.clone(), CheckId::Readiness));
            }
        }
    }
}
