//! Which ports a new instance has to open before it gets requests. They are probed in place of its readiness check.

use std::sync::Arc;

use crate::apps::handlers::View;
use crate::health::AwaitedPorts;
use crate::instance::Instance;
use crate::run_spec::RunSpec;

impl View<'_> {
    /// The ports that `instance` has to open. Waiting gains nothing unless an earlier one can serve meanwhile, or the balancers
    /// hold the requests.
    pub(crate) fn ports_to_await(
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
}
