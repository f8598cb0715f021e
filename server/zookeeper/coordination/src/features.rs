//! The cluster's feature level, which lets the masters be upgraded one after the other.
//!
//! An upgraded master replicates and votes at once, but campaigns for Mesos and Marathon only when the cluster is at its
//! level. The raft leader raises the level when every master that answers is upgraded and they form a majority. That is
//! when the last older master stops, so the raft leader is an upgraded one by then.
//!
//! That master may only have been silent for a moment. It would go on campaigning, and misread what it loads. So every
//! message between members carries its sender's level, and is refused if that is below the cluster's. The older master
//! keeps running and copying the log, and logs the refusal, but gets no session, no vote and no write.

use model::release::VERSION;
use model::{RecordWrite, formats};
use serde::{Deserialize, Serialize};
use zookeeper_core::{NodeId, StateMachine};

use crate::cluster::{Member, Role};

/// Path of the record in the `platform` namespace that holds the feature level.
pub const CLUSTER_RECORD: &str = "/cluster/features";

/// The stored form of the record. Append new variants at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Stored {
    V1 { level: u16 },
}

/// Returns the level of the cluster. An error is fatal to a node that starts.
///
/// If `CLUSTER_RECORD` does not exist, the cluster is new, or from the first version.
pub(crate) fn level(state: &StateMachine) -> Result<u16, String> {
    let Some(record) = state.platform().get(CLUSTER_RECORD) else { return Ok(1) };
    let Stored::V1 { level } = postcard::from_bytes(&record.value).map_err(|_| {
        format!("the cluster record `{CLUSTER_RECORD}` was written by a newer version: start that version")
    })?;
    let newest = formats::LEVEL;
    if level > newest {
        return Err(format!(
            "the cluster is at feature level {level}, but this version supports levels up to {newest}: \
             start the newer version that raised it"
        ));
    }
    Ok(level)
}

/// Whether a master whose own level is `own` may lead.
pub(crate) fn is_reached(state: &StateMachine, own: u16) -> bool {
    level(state) == Ok(own)
}

/// Whether the cluster is at most one release behind. Before that, a master writes nothing but its session.
pub(crate) fn is_near(state: &StateMachine, own: u16) -> bool {
    level(state).is_ok_and(|level| level + 1 >= own)
}

/// Refuses the message of a master that the cluster has left behind. One of 0.32.0 or earlier sends no level.
pub(crate) fn check_sender(state: &StateMachine, sender: Option<u16>) -> Result<(), String> {
    const LAST_UNSENT: u16 = 23;
    if level(state).is_ok_and(|level| level > sender.unwrap_or(LAST_UNSENT)) {
        return Err(format!(
            "the cluster has been upgraded without this master; upgrade it to Ekiden {VERSION}"
        ));
    }
    Ok(())
}

/// Why a master waits whose cluster is more than one release behind; `None` while no such master answers.
pub(crate) fn too_far_behind(members: &[Member], own: u16) -> Option<String> {
    members.iter().find_map(|member| {
        let progress = member.progress.as_ref().filter(|it| it.newest_format + 1 < own)?;
        Some(format!(
            "master {} runs Ekiden {}, more than one release before {VERSION}; stop all masters, and start them with \
             {VERSION}",
            member.node, progress.version
        ))
    })
}

/// The level that all masters that answer support; `None` unless they are a majority of the voters.
///
/// A new raft leader has heard from nobody yet, so a master counts as silent only once its session has ended. Those that
/// have not joined are checked when they do. Observers do not count: they never lead, so waiting for an old one would
/// leave the cluster without any master that may.
pub(crate) fn supported_by(
    members: &[Member],
    has_session: impl Fn(NodeId) -> bool,
) -> Option<u16> {
    let counted = members.iter().filter(|it| !matches!(it.role, Role::Invited | Role::Observer));
    let (answering, silent): (Vec<_>, Vec<_>) = counted.partition(|it| it.progress.is_some());
    let voters = |all: &[&Member]| all.iter().filter(|it| it.role.votes()).count();
    if voters(&answering) <= voters(&silent) || silent.iter().any(|it| has_session(it.node)) {
        return None;
    }
    answering.iter().flat_map(|it| &it.progress).map(|it| it.newest_format).min()
}

pub(crate) fn record(level: u16) -> RecordWrite {
    // Encoding one small number cannot fail.
    RecordWrite::put(CLUSTER_RECORD, postcard::to_vec(&Stored::V1 { level }).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use model::Timestamp;
    use zookeeper_core::{Command, Entry, SessionId, Write};

    use super::*;
    use crate::cluster::Progress;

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

    /// Masters with their roles, and with their levels if they answer.
    fn members(all: &[(Role, Option<u16>)]) -> Vec<Member> {
        let progress = |newest_format| Progress {
            lag: 0,
            version: "0.9.0".to_owned(),
            newest_format,
            is_disk_full: false,
        };
        let member = |(&(role, level), node): (&(Role, Option<u16>), u64)| Member {
            node: NodeId(node),
            address: String::new(),
            role,
            progress: level.map(progress),
        };
        all.iter().zip(1..).map(member).collect()
    }

    #[test]
    fn the_level_is_that_of_all_who_answer_if_they_are_a_majority() {
        use Role::{Follower, Invited, Leader, Learner, Observer};
        let (new, old) = (Some(24), Some(23));
        for (others, expected) in [
            ([(Follower, new), (Follower, new)], new),
            ([(Follower, new), (Follower, old)], old),
            ([(Follower, new), (Follower, None)], new),
            ([(Follower, None), (Follower, None)], None),
            ([(Follower, None), (Learner, new)], None),
            ([(Follower, new), (Learner, old)], old),
            ([(Observer, old), (Invited, None)], new),
        ] {
            let all = members(&[&[(Leader, new)], &others[..]].concat());
            assert_eq!(supported_by(&all, |_| false), expected, "{others:?}");
        }
    }

    #[test]
    fn a_master_is_not_silent_while_it_has_a_session() {
        let all = members(&[
            (Role::Leader, Some(24)),
            (Role::Follower, Some(24)),
            (Role::Follower, None),
        ]);
        assert_eq!(supported_by(&all, |_| true), None);
        assert_eq!(supported_by(&all, |node| node != NodeId(3)), Some(24));
    }

    #[test]
    fn a_master_that_sends_no_level_is_heard_until_the_level_has_risen() {
        assert_eq!(check_sender(&machine(vec![record(23)]), None), Ok(()));
        let raised = machine(vec![record(24)]);
        assert!(check_sender(&raised, None).unwrap_err().contains("upgrade it to"));
        assert!(check_sender(&raised, Some(23)).is_err());
        assert_eq!(check_sender(&raised, Some(24)), Ok(()));
    }

    #[test]
    fn only_a_master_before_the_previous_release_is_too_far_behind() {
        let beside = |level| too_far_behind(&members(&[(Role::Leader, Some(level))]), 24);
        assert!(beside(22).unwrap().contains("master 1 runs Ekiden 0.9.0"));
        assert_eq!(beside(23), None);
    }

    #[test]
    fn a_cluster_without_a_record_is_at_the_first_level() {
        assert_eq!(level(&machine(Vec::new())), Ok(1));
        assert_eq!(level(&machine(vec![record(formats::LEVEL)])), Ok(formats::LEVEL));
    }

    #[test]
    fn a_higher_level_or_newer_record_is_rejected_with_a_clear_error() {
        let higher = level(&machine(vec![record(formats::LEVEL + 1)])).unwrap_err();
        assert!(higher.contains(&format!("feature level {}", formats::LEVEL + 1)), "{higher}");
        let newer = RecordWrite::put(CLUSTER_RECORD, vec![9]);
        let newer = level(&machine(vec![newer])).unwrap_err();
        assert!(newer.contains("newer version"), "{newer}");
    }
}
