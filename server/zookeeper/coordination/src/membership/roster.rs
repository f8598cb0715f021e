//! The roster: the intended members, their addresses, and the data folder that each one joined with.

use std::collections::BTreeMap;

use model::RecordWrite;
use model::stored;
use serde::{Deserialize, Serialize};
use zookeeper_core::{NodeId, StateMachine};

use crate::cluster::{Member, Role};
use crate::config::Masters;
use crate::raft::{NODE_NUMBERS, RaftId, node_of, raft_id};

/// A change that an operator asks for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Invites a new master. The string is the `HOST:PORT` of its peer port.
    Add(NodeId, String),
    /// Lets a master that has lost its data join again, optionally at a new address.
    Replace(NodeId, Option<String>),
    /// Removes a master.
    Remove(NodeId),
    /// Gives a master that has kept its data a new address.
    Move(NodeId, String),
}

/// The masters of a cluster. The roster is empty if the cluster has never had more than one master.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Roster(BTreeMap<NodeId, Seat>);

/// The stored form of the roster. Append new variants at the end.
#[derive(Serialize, Deserialize)]
enum Stored {
    V1(BTreeMap<NodeId, Seat>),
}

/// One master's entry in the roster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seat {
    pub(crate) address: String,
    /// How many earlier masters have used this node number.
    incarnation: u64,
    /// Whether this master is one of the cluster's initial masters. A new cluster starts serving only after a majority
    /// of the initial masters have joined.
    is_original: bool,
    stage: Stage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Stage {
    Invited,
    /// The master has joined. `folder` is the id of its data folder. The id is recorded when a master applies to join,
    /// so it is `None` for the cluster's founder, which never applied.
    Joined {
        folder: Option<u64>,
    },
    /// The master was removed. Its roster entry is kept, so that its raft id is never reused.
    Removed,
    /// The master has joined as an observer.
    Observing {
        folder: u64,
    },
}

/// Why a master cannot join.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NotAdmitted {
    NotInvited,
    /// The master joined earlier but has lost its data, so it may have forgotten votes and acknowledged writes.
    DataLost,
}

impl Seat {
    pub(crate) fn has_joined(&self) -> bool {
        matches!(self.stage, Stage::Joined { .. } | Stage::Observing { .. })
    }

    pub(crate) fn is_observer(&self) -> bool {
        matches!(self.stage, Stage::Observing { .. })
    }
}

impl Roster {
    /// Path of the record in the `platform` namespace.
    pub(crate) const PATH: &str = "/cluster/members";

    /// The roster of a new cluster, in which only the founder has joined.
    pub(crate) fn founding(founder: NodeId, masters: &Masters) -> Self {
        let seat = |(node, address): (&NodeId, &String)| {
            let stage =
                if *node == founder { Stage::Joined { folder: None } } else { Stage::Invited };
            (*node, Seat { address: address.clone(), incarnation: 0, is_original: true, stage })
        };
        Self(masters.iter().map(seat).collect())
    }

    pub(crate) fn read(state: &StateMachine) -> Self {
        let Some(record) = state.platform().get(Self::PATH) else { return Self::default() };
        let Stored::V1(seats) = stored::decode(&record.value)
            .expect("a newer form of the roster is written only once all members can read it");
        Self(seats)
    }

    pub(crate) fn into_record(self) -> RecordWrite {
        let value =
            postcard::to_vec(&Stored::V1(self.0)).expect("numbers and text can always be encoded");
        RecordWrite::put(Self::PATH, value)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The entries of the masters that have not been removed.
    pub(crate) fn seats(&self) -> impl Iterator<Item = (RaftId, &Seat)> {
        let seats = self.0.iter().filter(|(_, seat)| seat.stage != Stage::Removed);
        seats.map(|(node, seat)| (raft_id(*node, seat.incarnation), seat))
    }

    /// The masters that have joined, and so belong in raft's membership.
    pub(crate) fn joined(&self) -> impl Iterator<Item = RaftId> {
        self.seats().filter(|(_, seat)| seat.has_joined()).map(|(id, _)| id)
    }

    pub(crate) fn includes(&self, id: RaftId) -> bool {
        self.joined().any(|joined| joined == id)
    }

    /// The members that were removed or replaced.
    pub(crate) fn retired(&self) -> impl Iterator<Item = RaftId> {
        self.0.iter().flat_map(|(node, seat)| {
            (0..seat.incarnation + u64::from(seat.stage == Stage::Removed))
                .map(|old| raft_id(*node, old))
        })
    }

    /// The masters that were removed, unless another has their address now.
    pub(crate) fn removed(&self) -> impl Iterator<Item = (RaftId, &Seat)> {
        let removed = self.0.iter().filter(|(node, seat)| {
            seat.stage == Stage::Removed && self.check_free(**node, &seat.address).is_ok()
        });
        removed.map(|(node, seat)| (raft_id(*node, seat.incarnation), seat))
    }

    /// The addresses of all masters. Removed masters are included, because raft may need a master's vote to commit the
    /// removal of that same master.
    pub(crate) fn addresses(&self) -> Masters {
        self.0.iter().map(|(node, seat)| (*node, seat.address.clone())).collect()
    }

    /// Whether a new cluster has enough voters to start serving, which takes a majority of the initial masters. With
    /// fewer voters, an acknowledged write might be stored only on the master that founded the cluster, and would be
    /// lost if that master failed.
    pub(crate) fn is_founded(&self, voters: usize) -> bool {
        voters > self.seats().filter(|(_, seat)| seat.is_original).count() / 2
    }

    /// Admits a master whose data folder has the id `folder`. Repeating the request with the same id changes nothing.
    pub(crate) fn admit(&mut self, node: NodeId, folder: u64) -> Result<RaftId, NotAdmitted> {
        let seat = self.0.get_mut(&node).ok_or(NotAdmitted::NotInvited)?;
        let joined = Stage::Joined { folder: Some(folder) };
        match seat.stage {
            Stage::Removed | Stage::Observing { .. } => Err(NotAdmitted::NotInvited),
            Stage::Joined { .. } if seat.stage != joined => Err(NotAdmitted::DataLost),
            Stage::Joined { .. } | Stage::Invited => {
                seat.stage = joined;
                Ok(raft_id(node, seat.incarnation))
            }
        }
    }

    pub(crate) fn has_seat(&self, node: NodeId) -> bool {
        self.seats().any(|(id, _)| node_of(id) == node)
    }

    pub(crate) fn observes(&self, node: NodeId) -> bool {
        self.0.get(&node).is_some_and(Seat::is_observer)
    }

    /// Admits an observer. An observer that has a new data folder id replaces any earlier observer with the same node
    /// number.
    pub(crate) fn admit_observer(
        &mut self,
        node: NodeId,
        address: &str,
        folder: u64,
    ) -> Result<RaftId, String> {
        if self.has_seat(node) && !self.observes(node) {
            return Err(format!(
                "the number {node} belongs to a voting master; give the observer another number, or first run `ekiden member remove {node}`"
            ));
        }
        let stage = Stage::Observing { folder };
        if self.0.get(&node).is_none_or(|seat| seat.stage != stage) {
            self.invite(node, address)?;
            self.0.entry(node).and_modify(|seat| seat.stage = stage);
        }
        Ok(raft_id(node, self.0[&node].incarnation))
    }

    /// Applies a change, or explains why the current state of the members does not allow it.
    pub(crate) fn change(
        &mut self,
        change: &MemberChange,
        members: &[Member],
    ) -> Result<(), String> {
        let find = |node| {
            let member = members.iter().find(|member| member.node == node);
            member.ok_or_else(|| {
                format!("there is no master {node}; `ekiden member list` shows the masters")
            })
        };
        match change {
            MemberChange::Add(node, _) if !(1..NODE_NUMBERS).contains(&node.0) => {
                Err(format!("masters have numbers from 1 to 255, not {node}"))
            }
            MemberChange::Add(node, address) => match find(*node) {
                Ok(member) if member.address == *address && member.role == Role::Invited => Ok(()),
                Ok(member) => Err(format!(
                    "master {node} already exists at {}; choose another number, or use `ekiden member replace`",
                    member.address
                )),
                Err(_) => self.invite(*node, address),
            },
            MemberChange::Replace(node, address) => {
                let member = find(*node)?;
                if member.progress.is_some() {
                    return Err(format!("master {node} is running; stop it before you replace it"));
                }
                self.invite(*node, address.as_ref().unwrap_or(&member.address))
            }
            MemberChange::Move(node, address) => {
                let member = find(*node)?;
                self.check_free(*node, address)?;
                if member.progress.is_some() && member.address != *address {
                    let now = &member.address;
                    return Err(format!(
                        "master {node} is running at {now}; stop it before you move it"
                    ));
                }
                self.0.entry(*node).and_modify(|seat| seat.address.clone_from(address));
                Ok(())
            }
            MemberChange::Remove(node) => {
                find(*node)?;
                check_quorum_without(*node, members)?;
                self.0.entry(*node).and_modify(|seat| seat.stage = Stage::Removed);
                // Drop the requirement that a majority of the initial masters have joined. The remaining members must
                // be able to serve even if some initial masters never joined.
                self.0.values_mut().for_each(|seat| seat.is_original = false);
                Ok(())
            }
        }
    }

    fn check_free(&self, node: NodeId, address: &str) -> Result<(), String> {
        match self.seats().find(|(id, seat)| seat.address == address && node_of(*id) != node) {
            Some((id, _)) => {
                Err(format!("{address} is already the address of master {}", node_of(id)))
            }
            None => Ok(()),
        }
    }

    fn invite(&mut self, node: NodeId, address: &str) -> Result<(), String> {
        self.check_free(node, address)?;
        let incarnation = self.0.get(&node).map_or(0, |seat| seat.incarnation + 1);
        self.0.insert(
            node,
            Seat {
                address: address.to_owned(),
                incarnation,
                is_original: false,
                stage: Stage::Invited,
            },
        );
        Ok(())
    }
}

fn check_quorum_without(node: NodeId, members: &[Member]) -> Result<(), String> {
    let others = || members.iter().filter(|member| member.role.votes() && member.node != node);
    match (others().filter(|member| member.progress.is_some()).count(), others().count()) {
        (_, 0) => Err(format!(
            "master {node} is the only one that has the data; add another master first"
        )),
        (running, all) if running <= all / 2 => Err(format!(
            "without master {node}, only {running} of {all} masters would be running; first start or remove those that are down"
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Progress;

    /// Three masters that have joined, of which the third is down.
    fn cluster() -> (Roster, Vec<Member>) {
        let masters: Masters = (1..=3).map(|n| (NodeId(n), format!("m{n}"))).collect();
        let mut roster = Roster::founding(NodeId(1), &masters);
        assert_eq!((roster.admit(NodeId(2), 20), roster.admit(NodeId(3), 30)), (Ok(2), Ok(3)));
        let progress =
            Progress { lag: 0, version: String::new(), newest_format: 1, is_disk_full: false };
        let member = |(node, address): (NodeId, _)| Member {
            node,
            address,
            role: Role::Follower,
            progress: (node.0 < 3).then(|| progress.clone()),
        };
        (roster, masters.into_iter().map(member).collect())
    }

    #[test]
    fn a_moved_master_keeps_its_id_and_cannot_take_the_address_of_another() {
        let (mut roster, members) = cluster();
        let mut move_to =
            |node, to: &str| roster.change(&MemberChange::Move(NodeId(node), to.into()), &members);
        assert!(move_to(3, "m2").unwrap_err().contains("address of master 2"));
        assert!(move_to(4, "new").unwrap_err().contains("there is no master 4"));
        assert!(move_to(2, "new").unwrap_err().contains("is running at m2"));
        move_to(2, "m2").unwrap();
        move_to(3, "new").unwrap();
        assert_eq!(roster.addresses()[&NodeId(3)], "new");
        assert_eq!(roster.admit(NodeId(3), 30), Ok(3));
    }

    #[test]
    fn a_wiped_master_rejoins_only_after_replacement_and_gets_a_new_id() {
        let (mut roster, members) = cluster();
        assert_eq!(roster.admit(NodeId(3), 30), Ok(3));
        assert_eq!(roster.admit(NodeId(3), 31), Err(NotAdmitted::DataLost));
        assert_eq!(roster.admit(NodeId(1), 10), Err(NotAdmitted::DataLost));
        assert_eq!(roster.admit(NodeId(4), 40), Err(NotAdmitted::NotInvited));
        roster.change(&MemberChange::Replace(NodeId(3), None), &members).unwrap();
        assert_eq!(roster.admit(NodeId(3), 31), Ok(259));
        roster.change(&MemberChange::Remove(NodeId(3)), &members).unwrap();
        assert_eq!(roster.retired().collect::<Vec<_>>(), [3, 259]);
        roster.change(&MemberChange::Add(NodeId(3), "m3".into()), &members[..2]).unwrap();
        assert_eq!(roster.admit(NodeId(3), 32), Ok(515));
    }

    #[test]
    fn a_cluster_stays_founded_when_it_shrinks() {
        let (mut roster, members) = cluster();
        assert!(!roster.is_founded(1));
        roster.change(&MemberChange::Remove(NodeId(2)), &members[..2]).unwrap();
        assert!(roster.is_founded(1));
    }

    #[test]
    fn an_invalid_change_is_explained_and_changes_nothing() {
        let (mut roster, members) = cluster();
        for (change, expected) in [
            (MemberChange::Add(NodeId(0), "m4".into()), "from 1 to 255"),
            (MemberChange::Add(NodeId(256), "m4".into()), "from 1 to 255"),
            (MemberChange::Add(NodeId(2), "m4".into()), "already exists at m2"),
            (MemberChange::Add(NodeId(4), "m2".into()), "address of master 2"),
            (MemberChange::Replace(NodeId(2), None), "is running"),
            (MemberChange::Remove(NodeId(4)), "no master 4"),
            (MemberChange::Remove(NodeId(2)), "only 1 of 2 masters"),
        ] {
            let reason = roster.change(&change, &members).unwrap_err();
            assert!(reason.contains(expected), "{change:?}: {reason}");
            assert_eq!(roster, cluster().0);
        }
        assert!(roster.change(&MemberChange::Remove(NodeId(1)), &members[..1]).is_err());
    }

    #[test]
    fn the_stored_encoding_is_stable() {
        let value = cluster().0.into_record().value.unwrap();
        assert_eq!(
            &*value,
            b"\0\x03\x01\x02m1\0\x01\x01\0\x02\x02m2\0\x01\x01\x01\x14\x03\x02m3\0\x01\x01\x01\x1e"
        );
    }
}
