//! While a cluster member cannot reach one of its peers, the member probes all known addresses. In this way the member
//! finds peers that have moved, or learns that it has itself been removed from the cluster, or that the cluster has
//! been recovered without it.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::sync::Arc;

use crate::config::Masters;
use crate::data_dir;
use crate::lineage::{self, Lineage};
use crate::peer::{self, CallError, Network, Status};
use crate::replica::Replica;

/// Runs until the future is dropped, or until this node has to stop.
pub(crate) async fn discover(replica: Arc<Replica>) {
    let Some(network) = replica.config.network.as_deref() else { return };
    loop {
        if !replica.is_in_contact() {
            let mut others = replica.roster().addresses();
            others.retain(|_, address| {
                replica.config.masters.values().all(|listed| listed != address)
            });
            let (configured, stored) = tokio::join!(
                replica.survey(network, &replica.config.masters),
                replica.survey(network, &others)
            );
            if let Err(reason) = configured.and(stored) {
                replica.expelled.get_or_init(|| reason);
                let _ = replica.raft.shutdown().await;
                return;
            }
        }
        tokio::time::sleep(replica.config.timing.election_timeout).await;
    }
}

impl Replica {
    /// The ids of the clusters from which this one was recovered.
    pub(crate) fn former_clusters(&self) -> BTreeSet<u64> {
        Lineage::read(&self.published.state()).former_clusters
    }

    fn is_in_contact(&self) -> bool {
        let members = self.members.borrow();
        members.iter().all(|member| member.progress.is_some())
            && !self.roster().joined().any(|id| self.peers.is_unreachable(id))
            && members.iter().any(|member| member.node == self.config.node)
            && self.roster().includes(self.identity.id)
    }

    /// Fails if any of the configured masters might belong to a different cluster. If this node is the only voter in
    /// its own cluster, it forms a quorum by itself. Without this check, it would start serving alongside the other
    /// cluster.
    pub(crate) async fn check_for_other_cluster(
        &self,
        network: &dyn Network,
    ) -> Result<(), String> {
        let masters = &self.config.masters;
        for (listed, answer) in peer::survey(network, masters, self.config.timing).await {
            let address = &masters[&listed];
            match answer {
                Ok(Status::Member { identity, .. })
                    if identity.cluster != self.identity.cluster
                        && !self.former_clusters().contains(&identity.cluster) =>
                {
                    self.check_successor(network, address).await?;
                    return Err(format!(
                        "the master at {address} belongs to another cluster, and clusters cannot be merged; keep the \
                         data of one, and start the other masters with empty data folders"
                    ));
                }
                Err(CallError::Network(error)) if error.kind() == ErrorKind::PermissionDenied => {
                    return Err(format!("cannot work with the master at {address}: {error}"));
                }
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Fails if the master at `address` belongs to a cluster that was recovered from this one. The data folder is then
    /// marked, so that this master stays out even while the new cluster is down.
    async fn check_successor(&self, network: &dyn Network, address: &str) -> Result<(), String> {
        let former = lineage::former_clusters_of(network, address, self.config.timing).await;
        if !former.contains(&self.identity.cluster) {
            return Ok(());
        }
        let (folder, successor) = (self.config.data_dir.clone(), address.to_owned());
        let mark = move || data_dir::set_successor(&folder, &successor);
        if let Ok(Err(error)) = self.config.execution.blocking(mark).await {
            tracing::warn!("cannot mark the data folder as outdated: {error}");
        }
        Err(lineage::left_behind(self.config.node, address))
    }

    /// Asks `masters` for their status. Returns an error if their answers show that this node must stop.
    async fn survey(&self, network: &dyn Network, masters: &Masters) -> Result<(), String> {
        let node = self.config.node;
        let mut foreign = Vec::new();
        for (listed, answer) in peer::survey(network, masters, self.config.timing).await {
            let Ok(Status::Member { identity, retired }) = answer else { continue };
            if self.former_clusters().contains(&identity.cluster) {
                continue;
            }
            if identity.cluster != self.identity.cluster {
                self.check_successor(network, &masters[&listed]).await?;
                foreign.push(identity.cluster);
            } else if retired.contains(&self.identity.id) {
                return Err(format!(
                    "master {node} was removed from the cluster, or replaced; to use this machine again, start it with an empty data folder"
                ));
            } else {
                self.peers.found(identity.id, masters[&listed].clone());
            }
        }
        let is_majority =
            |cluster| foreign.iter().filter(|other| *other == cluster).count() > masters.len() / 2;
        if masters.len() > 1 && *masters == self.config.masters && foreign.iter().any(is_majority) {
            return Err("this master's data folder belongs to another cluster; start with an empty folder to join the listed masters, or correct the list of masters".to_owned());
        }
        Ok(())
    }
}
