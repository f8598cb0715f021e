//! The cluster's feature level: the newest log entry format that every member understands.
//!
//! A command is proposed only if its format is no newer than the feature level. A member that runs an older version
//! therefore never receives an entry that it cannot apply. The raft leader raises the level once all members have
//! reported that they understand a newer format.

use model::RecordWrite;
use model::formats::{self, Format, NotYet};
use serde::{Deserialize, Serialize};
use zookeeper_core::StateMachine;

use crate::cluster::{Member, Role};

/// Path of the record in the `platform` namespace that holds the feature level.
pub const CLUSTER_RECORD: &str = "/cluster/features";

/// The stored form of the record. Append new variants at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Stored {
    V1 { level: u16 },
}

/// Returns the highest entry format that `state` allows a node to propose. An error is fatal to the node.
///
/// If `CLUSTER_RECORD` does not exist, the cluster has only ever used entries of format 1.
pub(crate) fn level(state: &StateMachine) -> Result<u16, String> {
    let Some(record) = state.platform().get(CLUSTER_RECORD) else { return Ok(1) };
    let Stored::V1 { level } = postcard::from_bytes(&record.value).map_err(|_| {
        format!("the cluster record `{CLUSTER_RECORD}` was written by a newer version: start that version")
    })?;
    let newest = formats::NEWEST.level;
    if level > newest {
        return Err(format!(
            "the cluster is at feature level {level}, but this version supports levels up to {newest}: \
             start the newer version that raised it"
        ));
    }
    Ok(level)
}

/// Checks that every master knows `format`.
pub(crate) fn require(state: &StateMachine, format: Format) -> Result<(), NotYet> {
    format.require(level(state).unwrap_or(formats::RECORDS.level))
}

/// The newest entry format that all members support; `None` if any member is unresponsive. Masters that have not joined
/// yet are ignored, because their version is checked when they join.
pub(crate) fn supported_by(members: &[Member]) -> Option<u16> {
    let joined = members.iter().filter(|member| member.role != Role::Invited);
    joined.map(|member| member.progress.as_ref().map(|progress| progress.newest_format)).min()?
}

pub(crate) fn record(level: u16) -> RecordWrite {
    // Encoding one small number cannot fail.
    RecordWrite::put(CLUSTER_RECORD, postcard::to_vec(&Stored::V1 { level }).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use model::Timestamp;
    use zookeeper_core::{Command, Entry, NodeId, SessionId, Write};

    use super::*;

    fn machine(records: Vec<RecordWrite>) -> StateMachine {
        let mut machine = StateMachine::default();
        let (session, time) = (SessionId(1), Timestamp::from_millis(0));
        let write = Write {
            session,
            sequence: 0,
            answered: 0,
            fence: None,
            operations: Vec::new(),
            records,
        };
        for command in [Command::OpenSession { session, node: NodeId(1) }, Command::Write(write)] {
            machine.apply(1, &Entry { time, command });
        }
        machine
    }

    #[test]
    fn a_cluster_without_a_record_is_at_the_first_level() {
        assert_eq!(level(&machine(Vec::new())), Ok(1));
        assert_eq!(level(&machine(vec![record(formats::NEWEST.level)])), Ok(formats::NEWEST.level));
    }

    #[test]
    fn a_higher_level_or_newer_record_is_rejected_with_a_clear_error() {
        let higher = level(&machine(vec![record(formats::NEWEST.level + 1)])).unwrap_err();
        assert!(
            higher.contains(&format!("feature level {}", formats::NEWEST.level + 1)),
            "{higher}"
        );
        let newer = RecordWrite::put(CLUSTER_RECORD, vec![9]);
        let newer = level(&machine(vec![newer])).unwrap_err();
        assert!(newer.contains("newer version"), "{newer}");
    }
}
