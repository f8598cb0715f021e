//! Finds where the published ports of a project are reached.

use std::time::Duration;

use anyhow::Result;
use compose::{Member, Project, Published};
use console_data::{AppDetail, PortAddresses};
use host::address::authority;
use model::PathId;
use tokio::time::{Instant, sleep};

use crate::apps::Api;
use crate::apps::report::Address;
use crate::output::warn;

/// How long balancers get to open the ports. One may first have to wait for the machine's port of the last instance.
const PATIENCE: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(100);

pub(super) async fn find(api: &Api, project: &Project) -> Result<Vec<Address>> {
    let (mut all, deadline) = (Vec::new(), Instant::now() + PATIENCE);
    for Member { id, published, .. } in project.members.iter().filter(|it| !it.published.is_empty())
    {
        let detail = Box::pin(settled(api, id, deadline)).await?;
        if published.iter().any(|it| matches!(it, Published::Claimed { .. })) {
            let warnings = detail.addresses.iter().flat_map(|it| &it.warnings);
            warnings.for_each(|it| warn(&format!("{id}: {it}")));
        }
        for port in published {
            let (inner, addresses) = match port {
                Published::Claimed { index, inner, .. } => {
                    let Some(port) = detail.addresses.as_ref().and_then(|it| it.ports.get(*index))
                    else {
                        continue;
                    };
                    (inner.clone(), of_claim(port))
                }
                Published::Direct { address, inner, outer } => {
                    let on = |host: &str| match address {
                        Some(address) => {
                            format!("{} on {host}", authority(&address.to_string(), outer))
                        }
                        None => authority(host, outer),
                    };
                    (inner.clone(), detail.instances.iter().map(|it| on(&it.host)).collect())
                }
            };
            all.extend(addresses.into_iter().map(|address| Address {
                id: id.to_string(),
                port: inner.clone(),
                address,
            }));
        }
    }
    Ok(all)
}

/// The app, once the balancers have its ports or the time is up.
async fn settled(api: &Api, id: &PathId, deadline: Instant) -> Result<AppDetail> {
    loop {
        let detail = api.detail(id).await?;
        let awaits = detail.addresses.iter().flat_map(|it| &it.ports).any(|it| it.awaits_balancer);
        if !awaits || Instant::now() >= deadline {
            return Ok(detail);
        }
        sleep(POLL).await;
    }
}

/// What no balancer serves is reached on the instances' machines.
fn of_claim(port: &PortAddresses) -> Vec<String> {
    let by_port = if port.served_ports.is_empty() { &port.endpoints } else { &port.served_ports };
    [&port.served_hosts[..], by_port].concat()
}
