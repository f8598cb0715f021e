//! Computes the commands that change the servers, domains and certificates of a running HAProxy worker. Does no I/O.
//!
//! A reload can cost a busy HTTP/2 client a request, so it is left for what nothing else can change.
//!
//! A removed server is disabled, which lets its requests finish and also moves sticky clients to other servers. HAProxy
//! cannot delete a server that is in use, so disabled servers are deleted later.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::certificates::Served;
use super::config::{self, routing};
use super::plan::{Plan, Server, Settings};

/// Number of disabled servers at which those without connections are deleted.
const MANY_DISABLED: usize = 100;
/// Number of disabled servers at which a reload becomes worthwhile.
const MAX_DISABLED: usize = 2_000;

/// The state of the current worker.
#[derive(Debug, Default)]
pub(super) struct Loaded {
    pub(super) plan: Plan,
    /// Keyed by `BACKEND/SERVER`.
    disabled: BTreeMap<String, Server>,
    /// By its hosts, the file under whose name the worker knows each certificate, whatever it has been renewed from since.
    names: BTreeMap<Vec<String>, PathBuf>,
}

/// A certificate that the worker lacks.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct NewCertificate<'a> {
    pub(super) served: &'a Served,
    /// The worker's name for the one that it replaces.
    pub(super) replaces: Option<PathBuf>,
}

impl Loaded {
    /// A worker that has just started with `plan`.
    pub(super) fn new(plan: Plan) -> Self {
        let names =
            plan.certificates.iter().map(|it| (it.filters.clone(), it.file.clone())).collect();
        Self { plan, disabled: BTreeMap::new(), names }
    }

    /// The servers that should be deleted now, as `BACKEND/SERVER`.
    pub(super) fn surplus(&self) -> Vec<String> {
        self.disabled.keys().filter(|_| self.disabled.len() > MANY_DISABLED).cloned().collect()
    }

    pub(super) fn forget(&mut self, server: &str) {
        self.disabled.remove(server);
    }

    /// What has to be given to the worker before the commands of [`Self::change_to`].
    pub(super) fn new_certificates<'a>(&self, plan: &'a Plan) -> Vec<NewCertificate<'a>> {
        let present =
            BTreeMap::from_iter(self.plan.certificates.iter().map(|it| (&it.filters, &it.file)));
        let new = plan.certificates.iter().filter(|it| present.get(&it.filters) != Some(&&it.file));
        new.map(|served| NewCertificate {
            served,
            replaces: self.names.get(&served.filters).cloned(),
        })
        .collect()
    }

    /// The commands that change the map of domains; `None` if more has changed than that and the servers.
    fn change_domains(&self, settings: &Settings, plan: &Plan) -> Option<Vec<String>> {
        let Plan { services, certificates, lacks_http, lacks_authority, protected, .. } =
            &self.plan;
        if (services, certificates, protected, *lacks_http, *lacks_authority)
            == (
                &plan.services,
                &plan.certificates,
                &plan.protected,
                plan.lacks_http,
                plan.lacks_authority,
            )
        {
            return Some(Vec::new());
        }
        // HAProxy does not let go of its default certificate.
        let kept =
            plan.certificates.iter().filter(|it| self.names.contains_key(&it.filters)).count();
        if kept < self.names.len()
            || config::frame(settings, &self.plan) != config::frame(settings, plan)
        {
            return None;
        }
        let (old, new, map) = (routing::map(&self.plan), routing::map(plan), routing::MAP);
        let changed =
            new.iter().filter(|(key, value)| old.get(*key) != Some(value)).map(|(key, value)| {
                format!(
                    "{} map {map} {key} {value}",
                    if old.contains_key(key) { "set" } else { "add" }
                )
            });
        let removed = old
            .keys()
            .filter(|key| !new.contains_key(*key))
            .map(|key| format!("del map {map} {key}"));
        Some(changed.chain(removed).collect())
    }

    /// Like [`Self::change_to`], but applies only part of `plan`: the server lists of those services whose other
    /// settings are unchanged. The rest of `plan` is ignored.
    pub(super) fn change_towards(
        &self,
        settings: &Settings,
        plan: &Plan,
    ) -> Option<(Vec<String>, Self)> {
        let mut reachable = self.plan.clone();
        for service in plan.services.iter().filter(|it| self.plan.services.contains(it)) {
            let servers = plan.servers.get(&service.backend)?;
            reachable.servers.insert(service.backend.clone(), servers.clone());
        }
        self.change_to(settings, &reachable)
    }

    /// Returns the runtime commands that apply `plan`, and the resulting state; `None` if a reload is required.
    pub(super) fn change_to(
        &self,
        settings: &Settings,
        plan: &Plan,
    ) -> Option<(Vec<String>, Self)> {
        let domains = self.change_domains(settings, plan)?;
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
        let mut names = self.names.clone();
        for Served { file, filters } in &plan.certificates {
            names.entry(filters.clone()).or_insert_with(|| file.clone());
        }
        let commands = [prepare, switch, domains].concat();
        (disabled.len() <= MAX_DISABLED)
            .then(|| (commands, Self { plan: plan.clone(), disabled, names }))
    }
}
