//! Sets up the devices and routes that lead to other machines, in whichever stage of encryption the network is.

#[cfg(test)]
#[cfg(target_arch = "x86_64")]
mod heavy;

use std::path::Path;

use anyhow::Result;
use overlay::encryption::{Stage, Tunnel};
use overlay::links::Links;
use overlay::{Plan, Site};

use super::programs::{BRIDGE, IP};
use super::wireguard::{self, WireGuard};

/// `before` is the plan that was last carried out, if that is known. Also returns why WireGuard is not ready, which is no
/// failure while VXLAN still carries the network.
pub(super) async fn connect(
    site: &Site,
    work_dir: &Path,
    links: &Links,
    plan: &Plan,
    before: Option<&Plan>,
) -> Result<(Tunnel, Option<String>)> {
    let (stage, mut tunnel, mut problem) = (plan.map.stage(), Tunnel::needless(Some(plan)), None);
    if let Some(device) = site.wireguard.as_ref().filter(|_| stage != Stage::Plain) {
        let is_new = before.is_none_or(|it| !it.has_links_of(plan));
        match (WireGuard { device, work_dir })
            .provide(plan, links.mtu(site, true), links.has(device), is_new)
            .await
        {
            Ok(it) => {
                (tunnel.key, tunnel.is_proven) = (Some(it.key), it.strangers.is_empty());
                // The others need a moment to learn of a new key.
                let is_stuck = stage == Stage::Preparing && !is_new && !it.strangers.is_empty();
                problem = is_stuck.then(|| wireguard::problem(&it.strangers));
            }
            Err(error) if stage.encrypts() => return Err(error.context("cannot encrypt")),
            Err(error) => {
                (tunnel.is_proven, problem) = (false, Some(format!("cannot encrypt: {error:#}")))
            }
        }
    }
    let commands = links.commands(plan, site, before);
    IP.script("-batch", &commands.ip).await?;
    BRIDGE.script("-batch", &commands.bridge).await?;
    if let Some(vxlan) =
        site.tunnel.as_ref().filter(|_| matches!(stage, Stage::Preparing | Stage::Moving))
    {
        wireguard::accept_answers_by_other_device(vxlan).await?;
    }
    Ok((tunnel, problem))
}
