//! Whether the cluster's network should be encrypted, and is.

use std::collections::BTreeSet;
use std::net::IpAddr;

use wire::network::Encryption;

use super::findings::{Finding, ok, some_of, warning};

/// Nothing for a plain network that has only private addresses, or only one machine.
pub(super) fn finding(state: &Encryption, agents: &BTreeSet<IpAddr>) -> Option<Finding> {
    if !state.is_settled() {
        let text =
            format!("the switch of the encryption waits for {}", some_of(&state.waiting_for));
        return Some(warning(
            "network",
            text,
            "mend those agents; `ekiden network status` shows the progress",
        ));
    }
    if state.encrypted {
        return Some(ok("network", "the network between machines is encrypted"));
    }
    let public = Vec::from_iter(agents.iter().filter(|it| is_public(**it)).map(IpAddr::to_string));
    (agents.len() > 1 && !public.is_empty()).then(|| {
        let text = format!(
            "apps talk to each other in plain text, and these agents have public addresses: {}",
            some_of(&public)
        );
        warning(
            "network",
            text,
            "install wireguard-tools on all agents, and run `ekiden network encrypt`",
        )
    })
}

fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(it) => {
            // Carriers and mesh VPNs use 100.64.0.0/10.
            let is_shared = matches!(it.octets(), [100, 64..128, ..]);
            !(it.is_private()
                || it.is_loopback()
                || it.is_link_local()
                || it.is_documentation()
                || is_shared)
        }
        IpAddr::V6(it) => !(it.is_loopback() || it.is_unique_local() || it.is_unicast_link_local()),
    }
}

#[cfg(test)]
mod tests {
    use wire::network::Stage;

    use super::*;

    #[test]
    fn encryption_is_advised_where_one_of_several_agents_has_a_public_address() {
        let advice = |state: &Encryption, agents: &str| {
            let agents = agents.split(' ').map(|it| it.parse().unwrap()).collect();
            format!("{:?}", finding(state, &agents))
        };
        let plain = Encryption::default();
        for agents in ["10.0.0.1 192.168.1.2 100.64.0.3 fd00::4", "198.18.0.1"] {
            assert_eq!(advice(&plain, agents), "None");
        }
        let advised = advice(&plain, "10.0.0.1 198.18.0.1");
        assert!(
            advised.contains("addresses: 198.18.0.1") && advised.contains("ekiden network encrypt"),
            "{advised}"
        );
        let done = Encryption { encrypted: true, stage: Stage::Encrypted, ..plain };
        assert!(advice(&done, "10.0.0.1 198.18.0.1").contains("is encrypted"));
        let stuck = Encryption {
            stage: Stage::Preparing,
            waiting_for: vec!["b: no module".to_owned()],
            ..done
        };
        assert!(advice(&stuck, "10.0.0.1").contains("waits for b: no module"));
    }
}
