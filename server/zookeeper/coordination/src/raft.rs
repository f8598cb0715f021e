//! The openraft integration: types, state machine, transport and timing. The log is implemented elsewhere.

mod network;
mod notices;
mod runtime;
mod state;

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use model::formats;
use model::stored;
use openraft::{Config, SnapshotPolicy, StepDownPolicy};
use serde::{Deserialize, Serialize};
use zookeeper_core::lease::Timing;
use zookeeper_core::{Entry, NodeId, Outcome};

pub(crate) use network::RaftNetwork;
pub(crate) use state::{Image, Published, StateStore, send_if_changed};

openraft::declare_raft_types!(
    /// The types used with openraft.
    pub(crate) TypeConfig:
        D = Proposal,
        R = Applied,
        NodeId = u64,
        Node = openraft::BasicNode,
        AsyncRuntime = runtime::Seedable,
);

/// The raft node of this process.
pub(crate) type Raft = openraft::Raft<TypeConfig, StateStore>;

pub(crate) type Vote = openraft::type_config::alias::VoteOf<TypeConfig>;
pub(crate) type LogId = openraft::type_config::alias::LogIdOf<TypeConfig>;
/// One raft leadership: a term and the node that won it. Later leaderships compare as greater.
pub(crate) type LeaderId = openraft::type_config::alias::LeaderIdOf<TypeConfig>;

/// A member's raft id. A master that replaces another master gets a new id. It cannot reuse the old id, because it
/// starts with an empty log, and raft does not allow an existing member to lose its log.
pub(crate) type RaftId = u64;

/// One more than the highest master number. Masters are numbered from 1 to 255, as in ZooKeeper.
pub(crate) const NODE_NUMBERS: u64 = 256;

/// The raft id of a master that has been replaced `incarnation` times.
pub(crate) const fn raft_id(node: NodeId, incarnation: u64) -> RaftId {
    node.0 + NODE_NUMBERS * incarnation
}

/// The master that a raft id belongs to.
pub(crate) const fn node_of(id: RaftId) -> NodeId {
    NodeId(id % NODE_NUMBERS)
}

/// Newest entry format that this version can apply.
pub(crate) const ENTRY_FORMAT: u16 = formats::LEVEL;

/// An encoded [`Entry`] and its format. The format is checked before the body is decoded.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Proposal {
    pub(crate) format: u16,
    pub(crate) body: Bytes,
}

/// The result of applying a proposal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Applied(pub(crate) Option<Outcome>);

impl Proposal {
    pub(crate) fn new(entry: &Entry) -> Result<Self, postcard::SerializerError<!, !>> {
        Ok(Self { format: entry.command.format(), body: postcard::to_vec(entry)?.into() })
    }

    /// Decodes the entry. An error is fatal to the node.
    pub(crate) fn entry(&self) -> Result<Entry, String> {
        if self.format > ENTRY_FORMAT {
            return Err(format!(
                "the log holds an entry of format {}, but this version supports formats up to {ENTRY_FORMAT}: \
                 start the newer version that wrote it",
                self.format
            ));
        }
        stored::decode(&self.body).map_err(|error| format!("cannot decode a log entry: {error}"))
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "proposal of format {} with {} bytes", self.format, self.body.len())
    }
}

/// Raft's timing and policies.
///
/// Before a follower starts an election, it waits twice: first until the leader's lease (the maximum election time-out)
/// expires, and then for a random delay between the minimum and maximum time-outs. A restarted leader does not resume
/// leading without a new election, because it may not yet have reapplied all the writes that it acknowledged.
pub(crate) fn config(cluster_name: String, timing: Timing) -> Config {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    Config {
        cluster_name,
        heartbeat_interval: millis(timing.heartbeat_interval()),
        election_timeout_min: millis(timing.election_timeout / 2),
        election_timeout_max: millis(timing.election_timeout),
        // If a leader can send but not receive, it must pause its heartbeats. Otherwise its followers would keep
        // hearing from it and would never elect a new leader.
        quorum_loss_probe_interval: Some(millis(timing.election_timeout * 2)),
        // No automatic step-down is needed, because a leader transfers its leadership before it is removed.
        removed_leader_step_down: StepDownPolicy::Never,
        install_snapshot_timeout: 120_000,
        backoff: Some("50ms 100ms 200ms ..500ms".to_owned()),
        // Snapshots and purges are triggered by the size of the log, not by the number of entries in it; see
        // `crate::snapshot`.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        enable_pre_vote: Some(true),
        enable_leader_restore: Some(false),
        // Without this setting, the leader would panic if a follower were started on an old copy of its data folder.
        allow_log_reversion: Some(true),
        ..Config::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timing_is_accepted_by_raft() {
        let config = config("ekiden".into(), Timing::default()).validate().unwrap();
        assert_eq!(config.enable_leader_restore, Some(false));
        assert_eq!(config.snapshot_policy, SnapshotPolicy::Never);
    }

    #[test]
    fn an_entry_of_a_newer_format_is_rejected_with_a_clear_error() {
        let proposal = Proposal { format: ENTRY_FORMAT + 1, body: Bytes::from_static(b"?") };
        let message = proposal.entry().unwrap_err();
        assert!(message.contains(&format!("format {}", ENTRY_FORMAT + 1)), "{message}");
    }
}
