//! Adapts a plan to this machine, by checking which host names resolve, which ports are free, and what HAProxy accepts.
//!
//! HAProxy rejects a whole configuration if any part fails, so failing parts are removed first, with a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Result, bail};
use futures_util::future::join_all;
use host::tasks;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use web::listen;
use wire::routes::Routes;

use super::haproxy::Haproxy;
use super::plan::{Plan, Service, Settings};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
const LOOKUP_PAUSE: Duration = Duration::from_secs(1);

/// Cached results of checks that are too slow to repeat for every change.
#[derive(Debug, Default)]
pub(super) struct Machine {
    hosts: BTreeMap<String, IpAddr>,
    looked_up: BTreeSet<String>,
    /// Retries of failed host name lookups. They run in the background, so that slow DNS does not delay route updates.
    retries: BTreeMap<String, AbortOnDropHandle<IpAddr>>,
    /// Services that HAProxy rejected, keyed by backend. Each comes with the reason that HAProxy gave.
    refused_services: BTreeMap<String, (Service, String)>,
    refused_certificates: BTreeMap<String, String>,
}

impl Machine {
    /// Clears the cached results, so that all checks run again. Resolved addresses are not cleared, so a host name that
    /// no longer resolves keeps its last known address.
    pub(super) fn refresh(&mut self) {
        *self = Self { hosts: std::mem::take(&mut self.hosts), ..Self::default() };
    }

    /// Resolves the host name of every target that this balancer serves.
    pub(super) async fn resolve(
        &mut self,
        settings: &Settings,
        routes: &Routes,
    ) -> &BTreeMap<String, IpAddr> {
        let mut names = BTreeSet::new();
        for app in &routes.apps {
            let served =
                app.ports.iter().enumerate().filter(|(index, _)| settings.serves(app, *index));
            names.extend(
                served.flat_map(|(_, port)| &port.targets).map(|target| target.host.clone()),
            );
        }
        self.resolve_names(names).await
    }

    async fn resolve_names(&mut self, names: BTreeSet<String>) -> &BTreeMap<String, IpAddr> {
        for (name, retry) in std::mem::take(&mut self.retries) {
            if retry.is_finished() {
                self.hosts.extend(retry.await.ok().map(|address| (name, address)));
            } else if names.contains(&name) {
                self.retries.insert(name, retry);
            }
        }
        let lookups = names.difference(&self.looked_up).map(async |name| {
            Some((name.clone(), timeout(LOOKUP_TIMEOUT, look_up(name)).await.ok()??))
        });
        self.hosts.extend(join_all(lookups).await.into_iter().flatten());
        self.hosts.retain(|name, _| names.contains(name));
        for name in names.iter().filter(|name| !self.hosts.contains_key(*name)) {
            self.retries
                .entry(name.clone())
                .or_insert_with(|| tasks::owned(look_up_until_found(name.clone())));
        }
        self.looked_up = names;
        &self.hosts
    }

    /// Removes the services and certificates that HAProxy is known to reject.
    pub(super) fn remove_refused(&self, plan: &mut Plan) {
        for service in std::mem::take(&mut plan.services) {
            match self.refused_services.get(&service.backend) {
                Some((refused, reason)) if *refused == service => {
                    plan.warn(
                        &service.app,
                        format!(
                            "{} is not served: HAProxy refuses its labels: {reason}",
                            service.backend
                        ),
                    );
                }
                Some(_) | None => plan.services.push(service),
            }
        }
        for file in std::mem::take(&mut plan.certificates) {
            match self.refused_certificates.get(&file) {
                Some(reason) => {
                    plan.warn("https", format!("HAProxy refuses the certificate {file}: {reason}"))
                }
                None => plan.certificates.push(file),
            }
        }
    }

    /// Bisects the plan to find the services and certificates that HAProxy rejects.
    pub(super) async fn find_refused(
        &mut self,
        haproxy: &Haproxy,
        settings: &Settings,
        plan: &Plan,
    ) -> Result<()> {
        if haproxy.rejection_reason(settings, plan).await?.is_none() {
            return Ok(());
        }
        if let Some(reason) = haproxy.rejection_reason(settings, &Plan::default()).await? {
            bail!(
                "HAProxy refuses even a configuration without apps; version 2.6 or later is needed: {reason}"
            );
        }
        let mut parts: Vec<(&[Service], &[String])> =
            vec![(&plan.services, &[]), (&[], &plan.certificates)];
        while let Some((services, certificates)) = parts.pop() {
            let part = Plan {
                services: services.to_vec(),
                certificates: certificates.to_vec(),
                servers: plan.servers.clone(),
                ..Plan::default()
            };
            let Some(reason) = haproxy.rejection_reason(settings, &part).await? else { continue };
            match (services, certificates) {
                ([], []) => bail!("HAProxy cannot check configurations: {reason}"),
                ([service], _) => {
                    self.refused_services
                        .insert(service.backend.clone(), (service.clone(), reason));
                }
                (_, [file]) => {
                    self.refused_certificates.insert(file.clone(), reason);
                }
                _ => {
                    let services = services.split_at(services.len() / 2);
                    let certificates = certificates.split_at(certificates.len() / 2);
                    parts.extend([(services.0, certificates.0), (services.1, certificates.1)]);
                }
            }
        }
        Ok(())
    }
}

async fn look_up(name: &str) -> Option<IpAddr> {
    let found = tokio::net::lookup_host((name.trim_matches(['[', ']']), 0)).await.ok()?;
    // Always pick the lowest address. Otherwise round-robin DNS would change the result from one lookup to the next,
    // and HAProxy would be reloaded. IPv4 addresses sort before IPv6 addresses.
    found.map(|address| address.ip()).min()
}

async fn look_up_until_found(name: String) -> IpAddr {
    loop {
        if let Some(address) = look_up(&name).await {
            return address;
        }
        sleep(LOOKUP_PAUSE).await;
    }
}

/// Removes the services whose certificate is not a regular file. HAProxy could block forever reading a pipe or a
/// device, which would stop route updates for all apps.
pub(super) async fn remove_special_files(plan: &mut Plan) {
    for service in std::mem::take(&mut plan.services) {
        if let Some(file) = &service.options.certificate
            && tokio::fs::metadata(file).await.is_ok_and(|found| !found.is_file())
        {
            let message = format!(
                "{} is not served: its certificate {file} must be a regular file",
                service.backend
            );
            plan.warn(&service.app, message);
        } else {
            plan.services.push(service);
        }
    }
}

/// Removes from `plan` the ports that cannot be bound. Ports in the `running` plan are not tested, because HAProxy has
/// already bound them.
pub(super) async fn close_taken_ports(settings: &Settings, plan: &mut Plan, running: &Plan) {
    let held: BTreeSet<_> = running.services.iter().flat_map(|service| &service.binds).collect();
    for at in 0..plan.services.len() {
        let new = plan.services[at].binds.iter().copied().filter(|bind| !held.contains(bind));
        if let Some(reason) = bind_error(new.collect()).await {
            plan.close_port(at, &reason);
        }
    }
    if running.certificates.is_empty()
        && !plan.certificates.is_empty()
        && let Some(reason) = bind_error(settings.addresses(settings.https_port)).await
    {
        plan.certificates.clear();
        plan.warn("https", reason);
    }
}

async fn bind_error(addresses: Vec<SocketAddr>) -> Option<String> {
    for address in addresses {
        if let Err(error) = listen::bind(address).await {
            return Some(error.to_string());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_lookup_is_repeated_without_a_refresh() {
        let names = BTreeSet::from(["127.0.0.1".to_owned()]);
        // Set up the state that a failed lookup leaves behind: the name is marked as looked up, but has no address.
        let mut machine = Machine { looked_up: names.clone(), ..Machine::default() };
        let found = async {
            while machine.resolve_names(names.clone()).await.is_empty() {
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(10), found).await.expect("the name was not looked up again");
        assert!(machine.retries.is_empty());
    }
}
