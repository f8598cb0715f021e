//! The four-letter words that list connections, sessions and watches.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Result, Write as _};

use crate::jute::opcode;
use crate::sessions::Server;
use crate::sessions::connection::{Connection, LastReply, Phase};
use crate::watches::Event;

impl Server {
    pub(super) fn list_connections(&self, out: &mut String, has_details: bool) -> Result {
        for connection in self.connections.values() {
            let Connection { client, statistics, queue, phase, timeout, last_reply, .. } =
                &**connection;
            write!(out, " /{}[{}]", client.address, u8::from(*phase != Phase::Closing))?;
            write!(
                out,
                "(queued={},recved={},sent={}",
                queue.len(),
                statistics.received,
                statistics.sent
            )?;
            if let Some(timeout) = timeout.filter(|_| has_details) {
                let LastReply { opcode, xid, zxid, at } = last_reply;
                let ([last, min, max], mean) =
                    (statistics.latency.millis(), statistics.latency.mean_millis());
                write!(out, ",sid={},lop={}", client.session, abbreviation(*opcode))?;
                write!(out, ",est={},to={}", client.time.as_millis(), timeout.as_millis())?;
                write!(out, ",lcxid={xid:#x},lzxid={zxid},lresp={}", at.as_millis())?;
                write!(out, ",llat={last},minlat={min},avglat={mean:.0},maxlat={max}")?;
            }
            writeln!(out, ")")?;
        }
        writeln!(out)
    }

    /// Answers `dump`, always in the format of a ZooKeeper follower. A ZooKeeper leader also lists its session expiry
    /// buckets, which this server does not have.
    pub(super) fn dump(&self, out: &mut String) -> Result {
        let (sessions, tree) = (self.shared.state.client_sessions(), self.shared.state.client());
        writeln!(out, "SessionTracker dump:\nGlobal Sessions({}):", sessions.len())?;
        for (id, session) in sessions {
            writeln!(out, "{id}\t{}ms", session.timeout.as_millis())?;
        }
        writeln!(
            out,
            "ephemeral nodes dump:\nSessions with Ephemerals ({}):",
            tree.owners().count()
        )?;
        for owner in tree.owners() {
            writeln!(out, "{owner}:")?;
            tree.ephemerals(owner).try_for_each(|path| writeln!(out, "\t{path}"))?;
        }
        writeln!(out, "Connections dump:\nConnections Sets (1)/({}):", self.connections.len())?;
        self.connections.values().try_for_each(|it| {
            let session = it.timeout.map_or(0, |_| it.client.session.0);
            writeln!(out, "\tip: /{} sessionId: {session:#x}", it.client.address)
        })
    }

    /// Prints the zxid and a checksum of all nodes' versions. At a given zxid, all servers have the same checksum.
    pub(super) fn hash(&self, out: &mut String) -> Result {
        let state = &self.shared.state;
        let zxids =
            state.client().iter().flat_map(|(_, node)| [node.czxid, node.mzxid, node.pzxid]);
        let sum = zxids.fold(0_u64, |sum, zxid| sum.wrapping_mul(31).wrapping_add(zxid.as_u64()));
        writeln!(out, "{:x}: {}", state.zxid().as_u64(), sum >> 1)
    }

    // Compat: the four-letter commands that list watches leave out watches on a node's children.
    pub(super) fn summarise_watches(&self, out: &mut String) -> Result {
        let watches = || self.shared.watches.waiting_for(Event::DataChanged);
        let (paths, connections): (BTreeSet<_>, BTreeSet<_>) = watches().unzip();
        writeln!(out, "{} connections watching {} paths", connections.len(), paths.len())?;
        writeln!(out, "Total watches:{}", watches().count())
    }

    pub(super) fn list_watches(&self, out: &mut String, by_path: bool) -> Result {
        let mut groups = BTreeMap::<String, String>::new();
        for (path, id) in self.shared.watches.waiting_for(Event::DataChanged) {
            let Some(connection) = self.connections.get(&id) else { continue };
            // A watched path can be any string. Replace its control characters, because they could inject fake output
            // lines.
            let (path, session) =
                (path.replace(char::is_control, "?"), connection.client.session.to_string());
            let (heading, item) = if by_path { (path, session) } else { (session, path) };
            writeln!(groups.entry(heading).or_default(), "\t{item}")?;
        }
        groups.iter().try_for_each(|(heading, items)| write!(out, "{heading}\n{items}"))?;
        writeln!(out)
    }
}

fn abbreviation(code: i32) -> &'static str {
    match code {
        opcode::PING => "PING",
        opcode::CREATE_SESSION => "SESS",
        opcode::MULTI => "MULT",
        opcode::MULTI_READ => "MLTR",
        opcode::CREATE | opcode::CREATE2 | opcode::CREATE_CONTAINER | opcode::CREATE_TTL => "CREA",
        opcode::DELETE => "DELE",
        opcode::SET_DATA => "SETD",
        opcode::SET_ACL => "SETA",
        opcode::RECONFIG => "RECO",
        opcode::CLOSE_SESSION => "CLOS",
        opcode::SYNC => "SYNC",
        opcode::CHECK => "CHEC",
        opcode::EXISTS => "EXIS",
        opcode::GET_DATA => "GETD",
        opcode::SET_WATCHES => "SETW",
        opcode::SET_WATCHES2 => "STW2",
        opcode::ADD_WATCH => "ADDW",
        opcode::GET_ACL => "GETA",
        opcode::GET_CHILDREN | opcode::GET_CHILDREN2 => "GETC",
        opcode::GET_ALL_CHILDREN_NUMBER => "GETACN",
        opcode::CHECK_WATCHES => "CHKW",
        opcode::REMOVE_WATCHES => "REMW",
        opcode::GET_EPHEMERALS => "GETE",
        opcode::WHO_AM_I => "HOMI",
        _ => "NA",
    }
}
