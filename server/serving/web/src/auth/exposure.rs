//! Detects whether other machines can control the cluster without credentials, and suggests a command to prevent it.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use super::Gate;

/// This process's ports that are reachable from other machines.
#[derive(Debug, Clone, Default)]
pub struct Exposure {
    gates: Vec<Arc<Gate>>,
    command: String,
}

impl Exposure {
    /// Creates the check for whether `ports` are exposed to other machines. The first entry must be the port on which
    /// accounts are managed. `has_tls` says whether that port requires TLS.
    pub fn new(ports: &[(SocketAddr, Arc<Gate>)], has_tls: bool) -> Self {
        let exposed = ports.iter().filter(|(address, _)| !address.ip().is_loopback());
        Self {
            gates: exposed.map(|(_, gate)| Arc::clone(gate)).collect(),
            command: ports
                .first()
                .map(|(it, _)| add_operator_command(*it, has_tls))
                .unwrap_or_default(),
        }
    }

    /// If any of these ports is open to everybody, returns the command that makes them all require credentials. The
    /// command must be run on a master.
    pub fn lock_command(&self) -> Option<&str> {
        self.gates.iter().any(|gate| gate.is_open()).then_some(&self.command)
    }
}

fn add_operator_command(mut address: SocketAddr, has_tls: bool) -> String {
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    let tls = if has_tls { " --ssl_dir=CLIENT_FOLDER" } else { "" };
    format!("ekiden user add admin --role operator --master={address}{tls}")
}
