//! Says where the published ports of a project are reached.

use anyhow::Result;
use compose::{Member, Project, Published};
use host::address::authority;

use crate::apps::Api;
use crate::output::{note, print};

pub(super) async fn show(api: &Api, project: &Project) -> Result<()> {
    let mut lacks_balancer = false;
    for Member { id, published, .. } in project.members.iter().filter(|it| !it.published.is_empty())
    {
        let detail = api.detail(id).await?;
        for port in published {
            let (inner, addresses) = match port {
                Published::Balanced { index, inner, .. } => {
                    let Some(port) = detail.addresses.as_ref().and_then(|it| it.ports.get(*index))
                    else {
                        continue;
                    };
                    if let Some(number) = port.service_port.filter(|_| port.is_blocked) {
                        note(&format!(
                            "A load balancer cannot open port {number} for {id}; publish another, or use `x-ekiden.vhost`."
                        ));
                    }
                    lacks_balancer |= !port.is_balanced() && !port.is_blocked;
                    let by_port = if port.served_ports.is_empty() {
                        &port.endpoints
                    } else {
                        &port.served_ports
                    };
                    (inner.to_string(), [&port.served_hosts[..], by_port].concat())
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
            addresses.iter().try_for_each(|it| print(&format!("{id} {inner} -> {it}\n")))?;
        }
    }
    if lacks_balancer {
        note(
            "The address of an instance may change when it is replaced. `ekiden lb --group=external` serves the ports of the file.",
        );
    }
    Ok(())
}
