//! Cluster membership. Operators and joining masters change the [`Roster`], and the raft leader then updates raft's own
//! membership to match (`reconciler.rs`). An acknowledged change therefore completes even if the leader changes.

mod discovery;
mod observers;
mod reconciler;
mod roster;

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver as _;
use serde::{Deserialize, Serialize};
use tracing::info;
use zookeeper_core::NodeId;

pub(crate) use self::discovery::discover;
pub(crate) use self::reconciler::reconcile;
pub use self::roster::MemberChange;
use self::roster::NotAdmitted;
pub(crate) use self::roster::Roster;
use crate::data_dir::Identity;
use crate::features;
use crate::log::lock;
use crate::peer::Message;
use crate::raft::{RaftId, node_of};
use crate::replica::{Replica, Unavailable};

/// A join request from a master whose data folder is empty.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Application {
    pub(crate) node: NodeId,
    pub(crate) address: String,
    pub(crate) folder: u64,
    pub(crate) newest_format: u16,
}

/// The answer to an [`Application`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Admission {
    Admitted(Identity),
    /// The master should apply again later.
    Postponed(String),
    Refused(String),
}

/// The error message for a member that has lost its data.
pub(crate) fn lost_data(node: NodeId) -> String {
    format!(
        "master {node} has joined the cluster before, but its data is gone; run `ekiden member replace {node}` on \
         another master, then empty this one's data folder except for `cluster_secret` and start it"
    )
}

impl Replica {
    /// Returns the roster. If the cluster has only ever had one master, the roster lists just that master.
    pub(crate) fn roster(&self) -> Roster {
        match Roster::read(&self.published.state()) {
            stored if stored.is_empty() && self.identity.is_founder => Roster::founding(
                self.config.node,
                &[(self.config.node, self.config.address.clone())].into(),
            ),
            stored => stored,
        }
    }

    /// The removed or replaced members that are no longer in raft's committed membership.
    pub(crate) fn retired(&self) -> BTreeSet<RaftId> {
        let metrics = self.raft.server_metrics().borrow_watched().clone();
        let membership = metrics.committed_membership_config.membership();
        self.roster().retired().filter(|id| membership.get_node(id).is_none()).collect()
    }

    /// Forwards a join request to the raft leader. If no leader can be reached, this node still checks its own copy of
    /// the roster, and refuses the request if it comes from a member that has lost its data.
    pub(crate) async fn relay_application(
        &self,
        application: Application,
    ) -> Result<Admission, Unavailable> {
        let Application { node, folder, .. } = application;
        let relayed = async {
            match self.remote_leader()? {
                None => self.admit(&application).await,
                Some(leader) => Ok(self.peers.call(leader, Message::Join(application)).await?),
            }
        };
        relayed.await.or_else(|reason| match self.roster().admit(node, folder) {
            Err(NotAdmitted::DataLost) => Ok(Admission::Refused(lost_data(node))),
            Ok(_) | Err(NotAdmitted::NotInvited) => Err(reason),
        })
    }

    /// Accepts or rejects a join request. Works only on the raft leader.
    pub(crate) async fn admit(&self, application: &Application) -> Result<Admission, Unavailable> {
        let Application { node, address, folder, newest_format } = application;
        self.edit_roster(|roster| {
            if features::level(&self.published.state()).is_ok_and(|level| level > *newest_format) {
                return Admission::Refused("the cluster runs a newer version of Ekiden; upgrade this master".to_owned());
            }
            // If this master replaces an old master, postpone its admission until the old master's session has ended.
            // Joining now would close that session, although the old master's lease may still be valid.
            let has_session = self.published.state().sessions().any(|(_, it)| it.node == *node);
            if has_session && !roster.joined().any(|id| node_of(id) == *node) {
                return Admission::Postponed(format!("waiting for the session of the former master {node} to end"));
            }
            match roster.admit(*node, *folder) {
                Ok(id) => Admission::Admitted(Identity { id, is_founder: false, ..self.identity }),
                Err(NotAdmitted::DataLost) => Admission::Refused(lost_data(*node)),
                Err(NotAdmitted::NotInvited) => Admission::Postponed(format!(
                    "waiting to be added to the cluster: run `ekiden member add {node} {address}` on one of its masters"
                )),
            }
        })
        .await
    }

    /// Applies an operator's change. Works only on the raft leader.
    pub(crate) async fn change_members(
        &self,
        change: &MemberChange,
    ) -> Result<Result<(), String>, Unavailable> {
        self.edit_roster(|roster| {
            let members = self.describe(roster, &lock(&self.grants));
            roster.change(change, &members)
        })
        .await
    }

    /// Calls `edit` on the latest roster, and stores the roster if `edit` changed it.
    pub(crate) async fn edit_roster<T>(
        &self,
        edit: impl FnOnce(&mut Roster) -> T,
    ) -> Result<T, Unavailable> {
        let _guard = self.roster_lock.lock().await;
        let leader = self.confirm().await?.leader_id;
        let before = self.roster();
        let mut roster = before.clone();
        let outcome = edit(&mut roster);
        if roster != before {
            self.write_as(leader, roster.into_record()).await?;
            self.reconcile_now.notify_one();
        }
        Ok(outcome)
    }

    /// Raises the feature level to the highest level that the members support. Works only on the raft leader.
    pub(crate) async fn raise_feature_level(&self) -> Result<(), Unavailable> {
        let higher = || {
            let state = self.published.state();
            let has_session = |node| state.sessions().any(|(_, it)| it.node == node);
            let supported = features::supported_by(&self.current_members(), has_session)?;
            (supported > features::level(&state).ok()?).then_some(supported)
        };
        if higher().is_none() {
            return Ok(());
        }
        // Hold the roster lock while choosing and writing the new feature level, so that no master with an older
        // version can join between those two steps.
        let _guard = self.roster_lock.lock().await;
        let leader = self.confirm().await?.leader_id;
        if let Some(level) = higher() {
            self.write_as(leader, features::record(level)).await?;
            info!("raised the cluster's feature level to {level}");
        }
        Ok(())
    }
}
