//! Flags of `ekiden local`.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, Subcommand};
use cli::flags::whole_number;
use overlay::{Range, Ranges};

/// Flags of the whole cluster on one machine.
#[derive(Debug, Clone, Args)]
#[command(rename_all = "snake_case", args_conflicts_with_subcommands = true)]
pub(crate) struct LocalFlags {
    /// Number of masters; their addresses start at .1. Defaults to the number of masters in the data directory, or else
    /// 1.
    #[arg(long, value_parser = |text: &str| whole_number(text, 1..=Self::MAX_MASTERS))]
    pub(crate) masters: Option<u8>,
    /// Number of agents; their addresses start at .11.
    #[arg(long, default_value_t = 1, value_parser = |text: &str| whole_number(text, 0..=200_u8))]
    pub(crate) agents: u8,
    /// Adds a load balancer, `lb-1`, at the address .221. It serves all groups and needs HAProxy.
    #[arg(long)]
    pub(crate) lb: bool,
    /// Adds a name server, `dns-1`, at the address .231.
    #[arg(long)]
    pub(crate) dns: bool,
    /// Uses mutual TLS everywhere. The certificate authority is kept in the `tls` folder of the data directory.
    #[arg(long)]
    pub(crate) tls: bool,
    /// Uses the ports 8000, 8443 and 8053 instead of 80, 443 and 53. Always on for users other than root.
    #[arg(long)]
    pub(crate) high_ports: bool,
    /// The /24 network from which the nodes take their addresses. It must be inside 127.0.0.0/8.
    #[arg(long, default_value = "127.0.0.0/24")]
    pub(crate) net: LoopbackNet,
    /// Addresses for containers on the cluster's network; by default 10.N.0.0/16, where N is 64 plus the third number
    /// of --net, modulo 32.
    #[arg(long, env = "MARATHON_NETWORK_CONTAINER_RANGE")]
    network_container_range: Option<Range>,
    /// Addresses for apps on the cluster's network; by default like those for containers, but from 10.96.0.0/16.
    #[arg(long, env = "MARATHON_NETWORK_APP_RANGE")]
    network_app_range: Option<Range>,
    /// Closes the groups that are open in earlier data, as `ekiden network isolate` does.
    #[arg(long)]
    pub(crate) isolate: bool,
    /// Directory for the cluster's data.
    #[arg(long, default_value = "ekiden-local")]
    pub(crate) data: PathBuf,
    /// First removes the data of all nodes, and the containers that this cluster created. Logs stay.
    #[arg(long)]
    pub(crate) fresh: bool,
    /// Socket of the Docker Engine. The default follows `DOCKER_HOST`.
    #[arg(long, env = "MESOS_DOCKER_SOCKET", default_value = default_socket())]
    pub(crate) docker_socket: PathBuf,
    /// Containerizers of the agents; by default `docker,mesos`, or only `mesos` if no Docker Engine answers.
    #[arg(long)]
    pub(crate) containerizers: Option<String>,
    /// Stops when standard input closes.
    #[arg(long, hide = true)]
    pub(crate) follow_stdin: bool,
    /// Command for a running cluster.
    #[command(subcommand)]
    pub(crate) order: Option<LocalCommand>,
}

/// Commands for a running local cluster.
#[derive(Debug, Clone, Subcommand)]
#[command(rename_all = "snake_case")]
pub(crate) enum LocalCommand {
    /// Kills a node with SIGKILL; an agent's containers end with it, as if its machine had died.
    Kill {
        /// `master-1`, `agent-1` …
        node: String,
        /// Kills only the process; containers keep running.
        #[arg(long)]
        process_only: bool,
        /// Directory of the cluster's data; by default `ekiden-local` or `target/ekiden-local`, here or further up.
        #[arg(long)]
        data: Option<PathBuf>,
    },
    /// Stops a node with SIGTERM; containers keep running.
    Stop {
        /// `master-1`, `agent-1` …
        node: String,
        /// Directory of the cluster's data; by default `ekiden-local` or `target/ekiden-local`, here or further up.
        #[arg(long)]
        data: Option<PathBuf>,
    },
    /// Starts a node that was stopped or killed.
    Start {
        /// `master-1`, `agent-1` …
        node: String,
        /// Directory of the cluster's data; by default `ekiden-local` or `target/ekiden-local`, here or further up.
        #[arg(long)]
        data: Option<PathBuf>,
    },
}

/// A /24 inside 127.0.0.0/8.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LoopbackNet([u8; 3]);

impl LoopbackNet {
    /// The address in this network whose last byte is `last`.
    pub(crate) const fn host(self, last: u8) -> Ipv4Addr {
        let [a, b, c] = self.0;
        Ipv4Addr::new(a, b, c, last)
    }
}

fn default_socket() -> String {
    let host = std::env::var("DOCKER_HOST").unwrap_or_default();
    host.strip_prefix("unix://").unwrap_or("/var/run/docker.sock").to_owned()
}

impl LocalFlags {
    pub(crate) const MAX_MASTERS: u8 = 9;

    /// The addresses of the masters.
    pub(crate) fn master_hosts(&self) -> impl Iterator<Item = Ipv4Addr> {
        (1..=self.masters.unwrap_or(1)).map(|number| self.net.host(number))
    }

    /// By default, the clusters of one machine have different ones.
    pub(crate) fn network_ranges(&self) -> Ranges {
        let own = |first: u8| Range::private(first + self.net.0[2] % 32);
        Ranges {
            containers: self.network_container_range.unwrap_or(own(64)),
            apps: self.network_app_range.unwrap_or(own(96)),
        }
    }

    /// The requested containerizers, or both by default.
    pub(crate) fn containerizers(&self) -> &str {
        self.containerizers.as_deref().unwrap_or("docker,mesos")
    }

    /// Whether the agents use this containerizer.
    pub(crate) fn has_containerizer(&self, wanted: &str) -> bool {
        self.containerizers().split(',').any(|name| name.trim() == wanted)
    }
}

impl FromStr for LoopbackNet {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || format!("`{text}` is not a network such as 127.0.1.0/24");
        let base = text.strip_suffix("/24").ok_or_else(invalid)?;
        let base: Ipv4Addr = base.parse().map_err(|_| invalid())?;
        let [a, b, c, d] = base.octets();
        if a != 127 || d != 0 {
            return Err(invalid());
        }
        Ok(Self([a, b, c]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_networks_are_accepted() {
        let net: LoopbackNet = "127.0.1.0/24".parse().unwrap();
        assert_eq!(net.host(11), Ipv4Addr::new(127, 0, 1, 11));
        for bad in ["10.0.0.0/24", "127.0.0.1/24", "127.0.0.0/16", "127.0.0.0"] {
            assert!(bad.parse::<LoopbackNet>().is_err(), "{bad}");
        }
    }
}
