//! Adapts a plan to this machine, by checking which host names resolve and which ports are free.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use host::tasks;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use web::listen;
use wire::routes::Routes;

use super::client::source_for;
use super::plan::{Plan, Settings};
use super::published::Door;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
const LOOKUP_PAUSE: Duration = Duration::from_secs(1);

/// Cached results of checks that are too slow to repeat for every change.
#[derive(Debug, Default)]
pub(super) struct Machine {
    hosts: BTreeMap<String, IpAddr>,
    looked_up: BTreeSet<String>,
    /// Whether each of some addresses is this machine's.
    is_own: BTreeMap<IpAddr, bool>,
    /// Retries of failed host name lookups. They run in the background, so that slow DNS does not delay route updates.
    retries: BTreeMap<String, AbortOnDropHandle<IpAddr>>,
}

impl Machine {
    /// Clears the cached results, so that all checks run again. Resolved addresses are not cleared, so a host name that
    /// no longer resolves keeps its last known address.
    pub(super) fn refresh(&mut self) {
        *self = Self { hosts: std::mem::take(&mut self.hosts), ..Self::default() };
    }

    /// Those of `addresses` that are this machine's.
    pub(super) async fn own_among(&mut self, addresses: &[IpAddr]) -> Vec<IpAddr> {
        for &address in addresses {
            if let Entry::Vacant(unknown) = self.is_own.entry(address) {
                // A bind would prove nothing where `ip_nonlocal_bind` is set, as it often is beside a shared address.
                unknown.insert(
                    address.is_loopback() || source_for((address, 1).into()).await == Some(address),
                );
            }
        }
        addresses.iter().copied().filter(|it| self.is_own[it]).collect()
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
                app.ports.iter().enumerate().filter(|(index, _)| settings.reaches(app, *index));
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

/// Removes from `plan` the ports that cannot be bound. Ports in the `running` plan and `inherited` ones are not tested,
/// because HAProxy has already bound them.
pub(super) async fn close_taken_ports(
    settings: &Settings,
    plan: &mut Plan,
    running: Option<&Plan>,
    inherited: &BTreeSet<SocketAddr>,
) {
    let bind_error = |mut all: Vec<SocketAddr>| {
        all.retain(|it| !inherited.contains(it));
        bind_error(all)
    };
    let services = running.into_iter().flat_map(|it| &it.services);
    let held =
        BTreeSet::from_iter(services.flat_map(|it| it.binds.iter().chain(it.published_binds())));
    let new =
        |binds: &[SocketAddr]| binds.iter().copied().filter(|it| !held.contains(it)).collect();
    for at in 0..plan.services.len() {
        let (binds, published) =
            (new(&plan.services[at].binds), new(plan.services[at].published_binds()));
        if let Some(reason) = bind_error(binds).await {
            plan.close_port(at, &reason);
        }
        if let Some(reason) = bind_error(published).await {
            plan.close_published(at, &reason);
        }
    }
    if running.is_none_or(|it| it.lacks_http)
        && let Some(reason) = bind_error(settings.addresses(settings.http_port)).await
    {
        plan.lacks_http = true;
        close_door(plan, &Door::Http, &reason);
        plan.warn("http", format!("{reason}; if a service has the port, deploy its project again"));
    }
    let has_https = |it: &Plan| !it.certificates.is_empty() || it.behind(&Door::Https).is_some();
    if !running.is_some_and(has_https)
        && has_https(plan)
        && let Some(reason) = bind_error(settings.addresses(settings.https_port)).await
    {
        plan.certificates.clear();
        close_door(plan, &Door::Https, &reason);
        plan.warn("https", reason);
    }
}

fn close_door(plan: &mut Plan, door: &Door, reason: &str) {
    if let Some(at) = plan.behind(door) {
        plan.close_published(at, reason);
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
