//! Leader elections in the client tree. The nodes have the layout that existing Mesos and Marathon tools expect.
//!
//! Every candidate owns an ephemeral sequential node, and the owner of the lowest number always leads.
//! Sources: apache/mesos: src/master/contender/zookeeper.cpp; apache/curator: curator-recipes, LeaderLatch.

use std::sync::Arc;

use bytes::Bytes;
use model::Epoch;
use serde::{Deserialize, Serialize};

use crate::{SessionId, StateMachine, name};

/// The leader elections of the Mesos master and Marathon.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Election {
    /// The election of the Mesos master. A candidate's znode is `/mesos/json.info_%010d`, and it contains the
    /// `MasterInfo` as JSON.
    Mesos,
    /// Marathon: the node is `/marathon/leader-curator/_c_<uuid>-latch-%010d`, and it contains Marathon's host and
    /// port.
    Marathon,
}

/// The election node of the current leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// Its path.
    pub node: Arc<str>,
    /// The session that owns it.
    pub session: Option<SessionId>,
    /// The election node's czxid, which is higher than the epoch of every earlier leader.
    pub epoch: Epoch,
    /// The election node's data, which contains the leader's address.
    pub content: Bytes,
}

impl Election {
    /// Both elections.
    pub const ALL: [Self; 2] = [Self::Mesos, Self::Marathon];

    /// The parent znodes that the election needs, outermost first. The last one holds the candidates' nodes.
    pub const fn folders(self) -> &'static [&'static str] {
        match self {
            Self::Mesos => &["/mesos"],
            Self::Marathon => &["/marathon", "/marathon/leader-curator"],
        }
    }

    /// The path of a candidate's election node, without the sequence number. For Marathon, the node's name contains a
    /// UUID that is made from `unique`. The UUID tells apart the nodes that one process creates.
    pub fn candidate(self, unique: u128) -> String {
        match self {
            Self::Mesos => "/mesos/json.info_".to_owned(),
            Self::Marathon => {
                let hex = format!("{unique:032x}");
                let uuid =
                    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-");
                format!("/marathon/leader-curator/_c_{uuid}-latch-")
            }
        }
    }

    /// The sequence number of a candidate's node; `None` for any other node.
    fn number(self, name: &str) -> Option<u32> {
        let number = match self {
            Self::Mesos => name.strip_prefix("json.info_")?,
            Self::Marathon => name.rsplit_once("latch-")?.1,
        };
        number.parse().ok()
    }

    /// The leader according to `state`.
    pub fn leader(self, state: &StateMachine) -> Option<Leader> {
        if self == Self::Marathon && state.client().is_latch_free() {
            return None;
        }
        let folder = *self.folders().last()?;
        let children = &state.client().get(folder)?.children;
        let lowest = children
            .iter()
            .filter_map(|child| Some((self.number(name(child))?, child)))
            .min_by_key(|(number, _)| *number)?
            .1;
        let path: Arc<str> = format!("{folder}/{lowest}").into();
        let node = state.client().get(&path)?;
        Some(Leader {
            node: path,
            session: node.ephemeral_owner(),
            epoch: Epoch(node.czxid.as_u64()),
            content: node.data.clone().unwrap_or_default(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_candidates_have_a_number() {
        assert_eq!(Election::Mesos.number("json.info_0000000012"), Some(12));
        assert_eq!(Election::Mesos.number("log_replicas"), None);
        let latch = "_c_0f9d3c5e-0000-0000-0000-000000000000-latch-0000000003";
        assert_eq!(Election::Marathon.number(latch), Some(3));
    }

    #[test]
    fn a_latch_is_named_as_curator_names_it() {
        assert_eq!(
            Election::Marathon.candidate(0x0f9d_3c5e_1234_4321_8888_0123_4567_89ab),
            "/marathon/leader-curator/_c_0f9d3c5e-1234-4321-8888-0123456789ab-latch-"
        );
    }
}
