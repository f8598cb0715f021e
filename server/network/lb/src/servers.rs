//! Computes the commands that change the servers of a running HAProxy worker without a reload. Does no I/O.
//!
//! A removed server is disabled, which lets its requests finish and also moves sticky clients to other servers. HAProxy
//! cannot delete a server that is in use, so disabled servers remain until the next reload.

use std::collections::BTreeMap;

use super::config;
use super::plan::{Plan, Server};

/// Number of disabled servers at which a reload becomes worthwhile.
const MAX_DISABLED: usize = 200;

/// The state of the current worker.
#[derive(Debug, Default)]
pub(super) struct Loaded {
    pub(super) plan: Plan,
    /// Keyed by `BACKEND/SERVER`.
    disabled: BTreeMap<String, Server>,
}

impl Loaded {
    /// A worker that has just started with `plan`.
    pub(super) fn new(plan: Plan) -> Self {
        Self { plan, disabled: BTreeMap::new() }
    }

    /// Like [`Self::change_to`], but applies only part of `plan`: the server lists of those services whose other
    /// settings are unchanged. The rest of `plan` is ignored.
    pub(super) fn change_towards(&self, plan: &Plan) -> Option<(Vec<String>, Self)> {
        let mut reachable = self.plan.clone();
        for service in plan.services.iter().filter(|it| self.plan.services.contains(it)) {
            let servers = plan.servers.get(&service.backend)?;
            reachable.servers.insert(service.backend.clone(), servers.clone());
        }
        self.change_to(&reachable)
    }

    /// Returns the runtime commands that apply `plan`, and the resulting state; `None` if a reload is required.
    pub(super) fn change_to(&self, plan: &Plan) -> Option<(Vec<String>, Self)> {
        let Plan { services, certificates, lacks_http, lacks_authority, .. } = &self.plan;
        if (services, certificates, *lacks_http, *lacks_authority)
            != (&plan.services, &plan.certificates, plan.lacks_http, plan.lacks_authority)
        {
            return None;
        }
        let mut disabled = self.disabled.clone();
        // Run the slow commands (`prepare`) first. The commands that move traffic (`switch`) then follow each other
        // quickly, and never leave a backend without servers.
        let (mut prepare, mut switch) = (Vec::new(), Vec::new());
        for service in &plan.services {
            let backend = &service.backend;
            let (old, new) = (self.plan.servers.get(backend)?, plan.servers.get(backend)?);
            if old != new && service.options.balance.as_deref() == Some("static-rr") {
                return None;
            }
            for (name, server) in new {
                let path = format!("{backend}/{name}");
                match old.get(name).copied().or_else(|| disabled.remove(&path)) {
                    Some(known) if (known.id, known.address) != (server.id, server.address) => {
                        return None;
                    }
                    Some(known) if known.weight == server.weight => {}
                    Some(_) => switch.push(format!("set weight {path} {}", server.weight)),
                    None => {
                        prepare
                            .push(format!("add server {path} {}", config::server(service, server)));
                        prepare.extend(service.is_checked.then(|| format!("enable health {path}")));
                        prepare.extend(
                            service
                                .options
                                .is_sticky
                                .then(|| format!("enable dynamic-cookie backend {backend}")),
                        );
                    }
                }
                if !old.contains_key(name) {
                    switch.push(format!("enable server {path}"));
                }
            }
            for (name, server) in old.iter().filter(|(name, _)| !new.contains_key(*name)) {
                switch.push(format!("disable server {backend}/{name}"));
                disabled.insert(format!("{backend}/{name}"), *server);
            }
        }
        prepare.append(&mut switch);
        (disabled.len() <= MAX_DISABLED).then(|| (prepare, Self { plan: plan.clone(), disabled }))
    }
}
