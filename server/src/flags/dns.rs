//! Flags of `ekiden dns`. Flags that have an equivalent setting in Mesos-DNS use that setting's name.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use dns::{Domain, Resolver};
use host::address::MasterAddress;
use host::duration::FlagDuration;
use net::joining::NodeFolder;
use web::AllowedHost;

use super::declare::flags;
use super::value::{FlagValue, List};
use super::{FlagSet as _, Group, Program, Read, Sources, Stop, TlsFlags, tls};

/// `ekiden dns`.
pub(super) static DNS: Program = Program {
    name: "ekiden dns",
    about: "Runs a name server for the cluster's tasks. It serves the same names as Mesos-DNS.",
    zk_file_sets: "master",
    groups: &[Group {
        title: "the name server",
        variables: "EKIDEN_DNS_",
        folder: "etc/ekiden-dns",
        negations: &["no-"],
        qualifier: "dns_",
        flags: &[DnsFlags::FLAGS, TlsFlags::FLAGS, tls::UNSUPPORTED],
    }],
};

flags! {
    /// Flags of `ekiden dns`.
    pub(crate) struct DnsFlags {
        /// The masters, as `HOST:PORT` separated by commas, or as `zk://HOST:2181/mesos`.
        master: MasterAddress;
        /// Address to listen on.
        ip: IpAddr = "127.0.0.1";
        /// Port for DNS, over UDP and TCP.
        port: u16 = "53";
        /// Port of the HTTP API.
        http_port: u16 = "8123";
        /// Domain of the cluster's names.
        domain: Domain = "mesos";
        /// Seconds for which clients may cache an answer, including a negative one.
        ttl: u16 = "5";
        /// Upstream name servers for names outside the domain: a comma-separated list of `IP` or `IP:PORT`. An entry
        /// written `DOMAIN=IP` applies only to that domain. Queries that match no resolver are refused.
        resolvers: List<Resolver> = "";
        /// How long to wait for a resolver before asking the next.
        timeout: FlagDuration = "2secs";
        /// Additional names under which clients reach the HTTP API, separated by commas; `*` accepts any name.
        allowed_hosts: List<AllowedHost> = "";
        /// Directory to use in place of `/` when looking for files with settings.
        config_root: Option<PathBuf> => variables(&["EKIDEN_CONFIG_ROOT"]);
        /// A file that contains a token or `NAME:PASSWORD`, used to log in to the masters. It can be replaced without a
        /// restart.
        credentials_file: Option<PathBuf> => guard();
        /// Folder in which `ekiden init` or `ekiden join` has put this node's identity. The node renews its certificate
        /// there, and needs no credentials.
        node_dir: Option<PathBuf> => guard();
        /// Stops when standard input closes.
        follow_stdin: bool = "false" => hidden();
    }
}

/// Reads the flags of `ekiden dns` from all sources.
pub(crate) fn dns(sources: &Sources) -> Result<Read<DnsFlags>, Stop> {
    super::read(&DNS, sources, |layers| {
        let mut flags = DnsFlags::read(&mut layers.reader(0))?;
        if let Some(node) = flags.node_dir.clone().map(NodeFolder::at) {
            layers.replace_by_node_dir(
                "credentials_file",
                &mut flags.credentials_file,
                node.token_file(),
            );
        }
        layers.problems.extend(flags.resolvers.0.iter().filter_map(|it| flags.problem_of(it)));
        if flags.timeout.0.is_zero() {
            layers.problems.push("`--timeout` must be more than zero, such as 2secs".to_owned());
        }
        Some(flags)
    })
}

impl DnsFlags {
    fn problem_of(&self, resolver: &Resolver) -> Option<String> {
        let ip = resolver.address.ip();
        let own_ip = if self.ip.is_unspecified() && ip.is_loopback() { ip } else { self.ip };
        let reason = if resolver.address == SocketAddr::new(own_ip, self.port) {
            "is this server itself"
        } else if resolver.is_within(&self.domain) {
            "would never be asked, because this server answers for that domain"
        } else {
            return None;
        };
        Some(format!("`{resolver}` in `--resolvers` {reason}; remove it"))
    }
}

impl FlagValue for Domain {
    fn parse(text: &str) -> Result<Self, String> {
        text.parse()
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(flag: &str) -> Result<Read<DnsFlags>, Stop> {
        let args = ["--config_root=/nowhere", "--master=127.0.0.1:5050", flag];
        dns(&Sources { args: args.map(str::to_owned).into(), variables: Vec::new() })
    }

    #[test]
    fn by_default_it_listens_on_loopback_and_forwards_nothing() {
        let flags = read("--domain=Cluster.Example.").unwrap().flags;
        assert!(flags.ip.is_loopback() && flags.resolvers.0.is_empty());
        assert_eq!(flags.domain.to_string(), "cluster.example");
    }

    #[test]
    fn settings_that_cannot_work_are_refused() {
        for (flag, expected) in [
            ("--domain=a..b", "is not a domain"),
            ("--domain=.", "is not a domain"),
            ("--resolvers=ns.example", "is not an address"),
            ("--resolvers=127.0.0.1", "this server itself"),
            ("--resolvers=a.mesos=192.0.2.1", "never be asked"),
            ("--timeout=0secs", "more than zero"),
        ] {
            let stop = format!("{:?}", read(flag).unwrap_err());
            assert!(stop.contains(expected), "{flag}: {stop}");
        }
    }
}
