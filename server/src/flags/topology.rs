//! The list of masters, taken from `--node_dir`, from `zoo.cfg` or else from `--zk`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use host::address::Server;
use net::joining::NodeFolder;

use super::MasterFlags;
use super::zookeeper::ZooKeeperFiles;

/// The configured masters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Topology {
    /// The peer address of each master, keyed by its number; empty if no masters are configured.
    pub(crate) masters: BTreeMap<u8, Server>,
    /// The masters that do not vote.
    pub(crate) observers: BTreeSet<u8>,
    /// Whether the masters' numbers come from `zoo.cfg`. Otherwise each master's number is its position in `--zk`, so
    /// the numbers shift when a master is removed.
    pub(crate) is_numbered: bool,
    /// This master's number, if it was given.
    pub(crate) myid: Option<u8>,
    /// Set if `--zk` might name an external ZooKeeper rather than the masters. Which of the two it names is decided
    /// later, once this machine's address is known.
    pub(crate) peer_discovery: Option<PeerDiscovery>,
}

/// Settings that apply if the masters have to find each other through ZooKeeper.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PeerDiscovery {
    /// The number of masters that `--quorum` implies.
    pub(crate) founders: usize,
    /// The error to report if `--zk` turns out to list the masters rather than an external ZooKeeper.
    pub(crate) problem: Option<String>,
}

impl Topology {
    pub(super) fn new(
        flags: &MasterFlags,
        files: &ZooKeeperFiles,
        problems: &mut Vec<String>,
    ) -> Self {
        let from_url: BTreeMap<_, _> = (1..=u8::MAX)
            .zip(flags.zk.iter().flat_map(|url| url.on_port(flags.peer_port)))
            .collect();
        let is_numbered = !files.servers.is_empty();
        // The `--zk` URL may omit observers, so it may list fewer servers than `zoo.cfg`.
        let counts = files.servers.len() - files.observers.len()..=files.servers.len();
        if is_numbered && from_url.len() > 1 && !counts.contains(&from_url.len()) {
            problems.push(format!(
                "`--zk` names {} masters, but zoo.cfg names {}; list the same masters in both",
                from_url.len(),
                files.servers.len()
            ));
        }
        let masters = if is_numbered { files.servers.clone() } else { from_url };
        let topology = Self {
            masters,
            observers: files.observers.clone(),
            is_numbered,
            myid: flags.myid.or(files.myid),
            peer_discovery: None,
        };
        let problem = topology.problem(flags.quorum);
        // Discover the other masters only if `myid` is not set. With `myid`, `--zk` is always taken as the list of
        // masters, even if none of the listed addresses belongs to this machine (behind NAT, for example).
        if let Some(quorum @ 1..=128) = flags.quorum
            && (quorum > 1 || topology.has_several())
            && flags.zk.is_some()
            && !is_numbered
            && topology.myid.is_none()
        {
            return Self {
                peer_discovery: Some(PeerDiscovery { founders: 2 * quorum - 1, problem }),
                ..topology
            };
        }
        problems.extend(problem);
        if flags.join && !topology.has_several() {
            problems
                .push("`--join` needs the list of all masters, in `--zk` or zoo.cfg".to_owned());
        }
        topology
    }

    /// The masters that a joined master knew when it last ran.
    pub(super) fn learnt(flags: &MasterFlags) -> Option<Self> {
        let peers = NodeFolder::at(flags.node_dir.clone()?).masters()?.peers.into_iter();
        let masters =
            peers.map(|(number, peer)| Some((number, Server::parse(&peer, flags.peer_port).ok()?)));
        Some(Self { masters: masters.collect::<Option<_>>()?, myid: flags.myid, ..Self::default() })
    }

    pub(crate) fn voters(&self) -> impl Iterator<Item = (&u8, &Server)> {
        self.masters.iter().filter(|(number, _)| !self.observers.contains(number))
    }

    /// Number of masters that must agree.
    pub(crate) fn quorum(&self) -> usize {
        self.voters().count() / 2 + 1
    }

    pub(crate) fn has_several(&self) -> bool {
        self.masters.len() > 1
    }

    fn problem(&self, quorum: Option<usize>) -> Option<String> {
        let servers = || self.masters.values();
        if let Some(given) = quorum.filter(|given| *given != self.quorum()) {
            let count = self.voters().count().max(1);
            return Some(format!(
                "`--quorum={given}` does not match the number of masters, which is {count}; set it to {}, or list {} in `--zk`",
                self.quorum(),
                if given == 1 { "only this master" } else { "all masters" }
            ));
        }
        if let Some(myid) = self
            .myid
            .filter(|myid| *myid == 0 || (self.is_numbered && !self.masters.contains_key(myid)))
        {
            return Some(format!("`--myid={myid}`: there is no master with that number"));
        }
        if let Some(duplicate) =
            servers().find(|server| servers().filter(|other| other == server).count() > 1)
        {
            return Some(format!(
                "two masters would use {duplicate}; give each its own machine, or its own port in zoo.cfg"
            ));
        }
        let wildcard =
            servers().find(|server| is_wildcard(server)).filter(|_| self.has_several())?;
        Some(format!(
            "other masters cannot connect to {wildcard}; list each master with its real address"
        ))
    }

    pub(super) fn warning(&self) -> Option<String> {
        let count = self.voters().count();
        (count > 1 && count.is_multiple_of(2)).then(|| {
            format!(
                "{count} masters tolerate no more failures than {} would; use an odd number",
                count - 1
            )
        })
    }
}

/// Gives the `server.N` line with a wildcard its real address. ZooKeeper's users write their own server so, to make it
/// listen on all addresses. The real one is the host in `--zk` that has no line, or else what the flags call this master.
pub(super) fn replace_wildcard(flags: &MasterFlags, files: &mut ZooKeeperFiles) {
    let is_listed = |host: &String| files.servers.values().any(|server| server.host == *host);
    let hosts = flags.zk.iter().flat_map(|url| url.servers()).map(|server| server.host.clone());
    let unlisted: Vec<_> = hosts.filter(|host| !is_listed(host)).collect();
    let ip = flags.advertise_ip.or(flags.ip).filter(|ip| !ip.is_unspecified());
    let real = match &unlisted[..] {
        [only] if flags.zk.iter().any(|url| url.servers().len() > 1) => Some(only.clone()),
        _ => flags.hostname.clone().or(ip.map(|ip| ip.to_string())),
    };
    let mut wildcards = files.servers.values_mut().filter(|server| is_wildcard(server));
    if let (Some(own), None, Some(real)) = (wildcards.next(), wildcards.next(), real) {
        own.host = real;
    }
}

fn is_wildcard(server: &Server) -> bool {
    server.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
}
