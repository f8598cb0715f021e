//! Keeps the register in step with the cluster of masters, and tells every node where they are.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use coordination::{ClusterError, Member, MemberChange, NodeId, Role};
use host::clock::Clock;
use tokio::net::lookup_host;
use tokio::sync::watch;
use wire::machines::{NodeName, Service};
use wire::members::MasterList;

use super::{Machines, Refusal};
use crate::ApiError;

/// A removed master keeps its certificate for one such round, in which it learns of its removal and stops.
const ROUND: Duration = Duration::from_secs(2);

impl Machines {
    /// The masters; `None` until this one has heard from a leader.
    pub fn masters(&self) -> watch::Receiver<Option<MasterList>> {
        self.0.masters.subscribe()
    }

    /// Takes the next step towards removing the master at `address`, and returns whether it is gone.
    pub async fn remove_master(&self, address: IpAddr) -> Result<bool, ApiError> {
        if !self.has_master(address) {
            return Ok(true);
        }
        if let Some(member) = self.master_at(address).await? {
            self.0.cluster.change(MemberChange::Remove(member.node)).await?;
        } else if !self.0.cluster.has_heard_of(&self.peer_address(address)) {
            // It was replaced, or left behind by a recovery.
            self.revoke(NodeName { service: Service::Master, address }).await?;
        }
        Ok(!self.has_master(address))
    }

    /// Returns the number of a new master. One that has lost its data gets its old number.
    pub(super) async fn invite_master(&self, address: IpAddr) -> Result<u8, ApiError> {
        let peer = self.peer_address(address);
        let (node, change) = match self.master_at(address).await? {
            Some(Member { node, .. }) => (node, MemberChange::Replace(node, Some(peer))),
            None => {
                let present = self.members().await?.into_iter().map(|it| it.node);
                let former = self.0.cluster.former_members().into_iter();
                let leaving = former.filter(|it| {
                    it.is_needed || ip_of(&it.address).is_some_and(|ip| self.has_master(ip))
                });
                let taken: BTreeSet<_> = present.chain(leaving.map(|it| it.node)).collect();
                let node =
                    (1..=256).map(NodeId).find(|it| !taken.contains(it)).unwrap_or(NodeId(0));
                (node, MemberChange::Add(node, peer))
            }
        };
        let number = u8::try_from(node.0).map_err(|_| {
            Refusal::Invalid("there are 255 masters already; remove one".to_owned())
        })?;
        self.0.cluster.change(change).await?;
        Ok(number)
    }

    pub(super) async fn members(&self) -> Result<Vec<Member>, ClusterError> {
        let members = Some(self.0.cluster.current_members().await).filter(|it| !it.is_empty());
        members.ok_or_else(|| {
            ClusterError::Unavailable(
                "the masters have no leader; more than half of them must run".to_owned(),
            )
        })
    }

    /// The master on the machine with this address.
    pub async fn master_at(&self, address: IpAddr) -> Result<Option<Member>, ClusterError> {
        for member in self.members().await? {
            if lookup_host(&member.address)
                .await
                .is_ok_and(|mut all| all.any(|it| it.ip() == address))
            {
                return Ok(Some(member));
            }
        }
        Ok(None)
    }

    pub(super) fn peer_address(&self, address: IpAddr) -> String {
        SocketAddr::new(address, self.0.config.peer_port).to_string()
    }

    pub(super) fn list<'a>(&self, members: impl Iterator<Item = &'a Member>) -> MasterList {
        let (port, http_port) = (self.0.config.address.port, self.0.config.http_port);
        let peers = members
            .filter(|it| !matches!(it.role, Role::Invited | Role::Observer))
            .filter_map(|it| Some((it.node.0.try_into().ok()?, it.address.clone())))
            .collect();
        let tag = net::certificate::digest(format!("{peers:?}").as_bytes());
        MasterList { tag, peers, port, http_port }
    }

    /// The members also change with every write, for their lag. The list wakes its readers only for a new address.
    pub(super) async fn follow_masters(&self) {
        let mut members = self.0.cluster.members();
        members.mark_changed();
        while members.changed().await.is_ok() {
            let list = Some(self.list(members.borrow_and_update().iter()))
                .filter(|it| !it.peers.is_empty());
            if list.is_some() && list != *self.0.masters.borrow() {
                self.0.masters.send_replace(list);
            }
        }
    }

    /// Revokes each master that has been removed, also by `ekiden member remove`, once raft no longer needs it.
    pub(super) async fn revoke_former_masters(&self) {
        loop {
            let due = self.former_masters();
            tokio::time::sleep(ROUND).await;
            for address in due {
                let plan = async {
                    let name = NodeName { service: Service::Master, address };
                    let is_still_out = self.former_masters().contains(&address);
                    Ok(if is_still_out {
                        self.records().revoke(name, Clock.wall())
                    } else {
                        Vec::new()
                    })
                };
                // This fails on all masters but the leader.
                let _ = self.change(plan).await;
            }
        }
    }

    fn former_masters(&self) -> Vec<IpAddr> {
        let former = self.0.cluster.former_members().into_iter().filter(|it| !it.is_needed);
        former.filter_map(|it| ip_of(&it.address)).filter(|ip| self.has_master(*ip)).collect()
    }
}

fn ip_of(peer: &str) -> Option<IpAddr> {
    peer.parse().ok().map(|peer: SocketAddr| peer.ip())
}
