//! Identifies this master in the configured list of masters.

use anyhow::{Context as _, bail, ensure};
use coordination::NodeId;
use host::address::Server;

use super::address::{Address, System};
use crate::flags::Topology;

pub(super) const NOT_LISTED: &str = "this machine is not in the list of masters; add it, or set --ip or --hostname to match its entry";

/// This master's id and peer address.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) node: NodeId,
    /// The address at which the other masters reach this master.
    pub(super) peer: Server,
}

impl Position {
    /// Determines this master's number and peer address. `stored` is the number saved in the data folder, or `None` if
    /// the folder has no data.
    pub(super) fn find(
        topology: &Topology,
        peer_port: u16,
        address: &Address,
        stored: Option<NodeId>,
        system: &impl System,
    ) -> anyhow::Result<Self> {
        let Topology { masters, is_numbered, myid, .. } = topology;
        let given = myid.map(|number| NodeId(number.into()));
        if !topology.has_several() {
            let port = masters.values().next().map_or(peer_port, |server| server.port);
            // The stored node id takes precedence over `myid`. The two can differ in an existing data folder, because
            // earlier versions always stored the id 1, whatever `myid` said.
            let node = stored.or(given).unwrap_or(NodeId(1));
            return Ok(Self { node, peer: Server { host: address.hostname.clone(), port } });
        }
        let own: Vec<u8> = masters
            .iter()
            .filter(|(_, server)| is_own(server, address, system))
            .map(|(number, _)| *number)
            .collect();
        let listed = match (&own[..], *myid) {
            ([found], Some(myid)) if *is_numbered && *found != myid => {
                bail!(
                    "`myid` is {myid}, but this machine is `server.{found}` in zoo.cfg; correct one of them"
                )
            }
            ([found], _) => *found,
            (_, Some(myid)) => myid,
            ([], None) => bail!(NOT_LISTED),
            (_, None) => bail!(
                "this machine is in the list of masters more than once; choose its entry with --myid"
            ),
        };
        if address.listen.is_loopback()
            && let Some(other) = masters.values().find(|server| is_elsewhere(server, system))
        {
            bail!(
                "this master would listen only on {}, which {} cannot reach; set --ip",
                address.listen,
                other.host
            );
        }
        let peer = masters
            .get(&listed)
            .context("this machine is not in the list of masters; add it")?
            .clone();
        let node = given.or(stored).unwrap_or(NodeId(listed.into()));
        ensure!(
            !is_numbered || node.0 == u64::from(listed),
            "the data folder belongs to master {node}, but this machine is `server.{listed}` in zoo.cfg; correct that line"
        );
        Ok(Self { node, peer })
    }
}

/// Whether an entry in the list of masters refers to the node at `address`.
pub(super) fn is_own(server: &Server, address: &Address, system: &impl System) -> bool {
    let listens_on = |ip| address.listen.is_unspecified() && system.is_own(ip);
    server.host == address.hostname
        || system
            .addresses(&server.host)
            .into_iter()
            .any(|ip| ip == address.own || ip == address.ip || listens_on(ip))
}

/// Whether a listed host has an address other than loopback.
pub(super) fn is_elsewhere(server: &Server, system: &impl System) -> bool {
    system.addresses(&server.host).iter().any(|ip| !ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::address::{AddressFlags, ThisMachine};

    /// Returns the number assigned to the master at 127.0.0.`last` when the masters are 127.0.0.1 to 127.0.0.3.
    fn number(last: u8, is_numbered: bool, myid: Option<u8>, stored: Option<u64>) -> String {
        let masters =
            (1..=3).map(|n| (n, Server { host: format!("127.0.0.{n}"), port: 2888 })).collect();
        let flags = AddressFlags { ip: Some([127, 0, 0, last].into()), ..AddressFlags::default() };
        let (topology, address) = (
            Topology { masters, is_numbered, myid, ..Topology::default() },
            Address::choose(&flags, &ThisMachine),
        );
        let found = Position::find(&topology, 2888, &address, stored.map(NodeId), &ThisMachine);
        found.map_or_else(|error| error.to_string(), |position| position.node.to_string())
    }

    #[test]
    fn a_master_keeps_its_number_when_the_list_shifts() {
        assert_eq!(number(2, false, None, None), "2");
        assert_eq!(number(2, false, None, Some(3)), "3");
        assert_eq!(number(3, false, Some(4), None), "4");
    }

    #[test]
    fn a_wrong_number_is_refused_with_an_explanation() {
        assert!(
            number(2, true, Some(1), None).contains("`myid` is 1, but this machine is `server.2`")
        );
        assert!(number(2, true, None, Some(1)).contains("belongs to master 1"));
        assert!(number(9, false, None, None).contains("not in the list"));
    }
}
