//! Decides what a master with an empty data folder does next, based on the status of the other masters.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use zookeeper_core::NodeId;

use super::Newcomer;
use crate::config::Masters;
use crate::peer::{CallError, Status};

/// The status of each configured master, this one included.
type Answers = BTreeMap<NodeId, Result<Status, CallError>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    /// Join the cluster that these masters belong to. The list is never empty.
    Join(Vec<NodeId>),
    Pledge(NodeId),
    Found,
    Wait(String),
    /// The configurations of two masters contradict each other.
    Conflict(String),
}

pub(super) fn decide(own: &Newcomer, may_found_cluster: bool, answers: &Answers) -> Decision {
    let members = answers.iter().filter(|(_, answer)| matches!(answer, Ok(Status::Member { .. })));
    let members: Vec<_> = members.map(|(node, _)| *node).collect();
    if !members.is_empty() {
        return Decision::Join(members);
    }
    let mut pledges = BTreeMap::new();
    for (node, answer) in answers {
        let address = &own.masters[node];
        match answer {
            Ok(Status::Empty(other)) if may_found_cluster => {
                match config_conflict(own, *node, other) {
                    Some(reason) => return Decision::Conflict(reason),
                    None => drop(pledges.insert(*node, other.pledge)),
                }
            }
            // The peer rejected our handshake, so we cannot learn its status. It might already belong to a cluster.
            Err(CallError::Network(error)) if error.kind() == ErrorKind::PermissionDenied => {
                return Decision::Conflict(format!(
                    "cannot work with master {node} at {address}: {error}"
                ));
            }
            Ok(_) | Err(_) => {}
        }
    }
    if !may_found_cluster {
        return Decision::Wait(format!(
            "waiting for a member of the cluster to answer: {}; to found a new cluster, start without --join",
            format_masters(&own.masters)
        ));
    }
    pledges.insert(own.node, own.pledge);
    let majority = own.masters.len() / 2 + 1;
    let supporters =
        pledges.keys().filter(|node| supported_founder(&pledges, **node) == own.node).count();
    let lowest = pledges.iter().find(|(_, pledge)| pledge.is_none()).map(|(node, _)| *node);
    match lowest {
        _ if supporters >= majority => Decision::Found,
        Some(lowest) if own.pledge.is_none() && lowest < own.node && pledges.len() >= majority => {
            Decision::Pledge(lowest)
        }
        _ if own.pledge.is_some() => Decision::Wait(format!(
            "waiting for master {} to found the cluster",
            supported_founder(&pledges, own.node)
        )),
        _ => Decision::Wait(format!(
            "waiting for more masters: {majority} of these must run to found the cluster: {}",
            format_masters(&own.masters)
        )),
    }
}

/// Returns the master that `node` ultimately supports as the cluster's founder. A master can pledge its support to
/// another master, which may have pledged to a third, so this follows the chain of pledges to its end.
fn supported_founder(pledges: &BTreeMap<NodeId, Option<NodeId>>, mut node: NodeId) -> NodeId {
    while let Some(next) = pledges.get(&node).copied().flatten().filter(|next| *next < node) {
        node = next;
    }
    node
}

/// Describes the configuration conflict, if any, between this master and `other`. `other` is the master that answered
/// at the address listed for master `expected`.
fn config_conflict(own: &Newcomer, expected: NodeId, other: &Newcomer) -> Option<String> {
    let address = &own.masters[&expected];
    if other.masters != own.masters {
        Some(format!(
            "the master at {address} lists the masters {}, but this master lists {}; give all of them the same list",
            format_masters(&other.masters),
            format_masters(&own.masters)
        ))
    } else if other.node != expected {
        Some(format!(
            "the master at {address} has the number {}, but is listed as {expected}; correct its `myid`",
            other.node
        ))
    } else if other.node == own.node && other.folder != own.folder {
        Some(format!(
            "the master at {address} also has the number {expected}; give each master its own `myid`"
        ))
    } else {
        None
    }
}

fn format_masters(masters: &Masters) -> String {
    let entries: Vec<_> =
        masters.iter().map(|(node, address)| format!("{node}={address}")).collect();
    entries.join(", ")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn newcomers(count: u64) -> Vec<Newcomer> {
        let masters: Masters = (1..=count).map(|n| (NodeId(n), format!("m{n}:2888"))).collect();
        (1..=count)
            .map(|n| Newcomer {
                node: NodeId(n),
                folder: n,
                masters: masters.clone(),
                pledge: None,
            })
            .collect()
    }

    /// The answers of the masters whose bit is set in `reachable`.
    fn answers(all: &[Newcomer], reachable: u8) -> Answers {
        let answer = |(index, other): (u64, &Newcomer)| match reachable >> index & 1 {
            1 => (NodeId(index + 1), Ok(Status::Empty(other.clone()))),
            _ => (NodeId(index + 1), Err(CallError::Network(ErrorKind::TimedOut.into()))),
        };
        (0..).zip(all).map(answer).collect()
    }

    proptest! {
        /// Models the worst case of delayed answers: after one master founds the cluster, the other masters never learn
        /// of it.
        #[test]
        fn exactly_one_master_founds_the_cluster_under_any_partition(
            count in 2..=5_u64,
            steps in prop::collection::vec((0..5_usize, any::<u8>()), 0..30),
        ) {
            let mut all = newcomers(count);
            let mut founders = Vec::new();
            for (who, reachable) in steps.into_iter().chain((0..15).map(|who| (who, u8::MAX))) {
                let who = who % all.len();
                match decide(&all[who], true, &answers(&all, reachable)) {
                    _ if founders.contains(&who) => {}
                    Decision::Found => founders.push(who),
                    Decision::Pledge(to) => all[who].pledge = Some(to),
                    other => prop_assert!(matches!(other, Decision::Wait(_))),
                }
            }
            prop_assert_eq!(founders.len(), 1);
        }
    }

    #[test]
    fn configuration_conflicts_are_reported_with_their_fix() {
        let conflict =
            |own: &Newcomer, all: &[Newcomer]| match decide(own, true, &answers(all, 0b111)) {
                Decision::Conflict(reason) => reason,
                other => panic!("{other:?}"),
            };
        let mut all = newcomers(3);
        assert!(
            conflict(&Newcomer { folder: 9, ..all[1].clone() }, &all)
                .contains("also has the number 2")
        );
        all[2].node = NodeId(2);
        assert!(conflict(&all[2], &all).contains("`myid`"));
        assert!(conflict(&all[0], &all).contains("m3:2888 has the number 2, but is listed as 3"));
        all[1].masters.pop_last();
        assert!(conflict(&all[0], &all).ends_with("give all of them the same list"));
    }

    #[test]
    fn a_master_that_may_only_join_supports_no_founder() {
        let all = newcomers(3);
        assert_eq!(decide(&all[1], true, &answers(&all, 0b111)), Decision::Pledge(NodeId(1)));
        assert!(matches!(decide(&all[1], false, &answers(&all, 0b111)), Decision::Wait(_)));
    }
}
