//! Shows the rules the packets between neighbours on the agent's bridge, which would otherwise pass unseen.

use anyhow::{Context as _, Result};
use overlay::Site;
use tokio::fs;

use super::programs::{IP, MODPROBE};

/// These exist once `br_netfilter` is loaded, and hold for all bridges of the machine.
const SWITCHES: &str = "/proc/sys/net/bridge/bridge-nf-call-";

/// Whether the machine filters all its bridges, as most engines make it do.
pub(super) async fn is_filtered_anyway() -> bool {
    fs::read_to_string(format!("{SWITCHES}iptables")).await.is_ok_and(|it| it.trim() == "1")
}

/// Filters this one bridge.
pub(super) async fn filter(site: &Site) -> Result<()> {
    if !fs::try_exists(format!("{SWITCHES}iptables")).await? {
        MODPROBE.run("br_netfilter").await?;
        // The module starts with all bridges, and Docker's rules would then cut off those of virtual machines.
        for tables in ["iptables", "ip6tables", "arptables"] {
            let path = format!("{SWITCHES}{tables}");
            fs::write(&path, "0").await.with_context(|| format!("cannot write {path}"))?;
        }
    }
    let line =
        format!("link set {} type bridge nf_call_iptables 1 nf_call_ip6tables 1", site.bridge);
    IP.run(&line).await.map(drop)
}
