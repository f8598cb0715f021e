//! What a cluster knows about the clusters that it continues.
//!
//! A recovery or a restore founds a new cluster, while masters of the old one may still exist, even a majority of them.
//! Their epochs say nothing, because they go on counting. So the new cluster has a higher *generation*, by which agents
//! tell the two apart, and after a recovery it knows the old cluster's id, by which masters do.

use std::collections::{BTreeMap, BTreeSet};

use model::stored;
use model::{RecordWrite, Timestamp};
use serde::{Deserialize, Serialize};
use zookeeper_core::lease::Timing;
use zookeeper_core::{NodeId, StateMachine};

use crate::config::Masters;
use crate::peer::{self, CallError, Network, Request, Status};

/// Path of the record in the `platform` namespace.
const PATH: &str = "/cluster/lineage";

/// The descent of a cluster. One that was founded empty has generation 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lineage {
    pub(crate) generation: u64,
    /// The ids of the clusters from which this one was recovered.
    pub(crate) former_clusters: BTreeSet<u64>,
}

/// The stored form of the record. Append new variants at the end.
#[derive(Serialize, Deserialize)]
enum Stored {
    V1(Lineage),
}

impl Lineage {
    pub(crate) fn read(state: &StateMachine) -> Self {
        let Some(record) = state.platform().get(PATH) else { return Self::default() };
        let Stored::V1(lineage) = stored::decode(&record.value)
            .expect("a newer form of the lineage is written only once all members can read it");
        lineage
    }

    /// The lineage of a cluster that continues this one. The generation comes from the clock, because the data may be
    /// older than the last restore, whose generation it then does not know.
    pub(crate) fn next(mut self, former_cluster: Option<u64>, now: Timestamp) -> Self {
        self.generation = u64::try_from(now.as_millis()).unwrap_or(0).max(self.generation + 1);
        self.former_clusters.extend(former_cluster);
        self
    }

    pub(crate) fn into_record(self) -> RecordWrite {
        let value = postcard::to_vec(&Stored::V1(self)).expect("numbers can always be encoded");
        RecordWrite::put(PATH, value)
    }
}

/// The clusters that the master at `address` has left behind; none if it does not say.
pub(crate) async fn former_clusters_of(
    network: &dyn Network,
    address: &str,
    timing: Timing,
) -> BTreeSet<u64> {
    let request = peer::request(network, address, &Request::FormerClusters, timing.stall_timeout());
    request.await.unwrap_or_default()
}

/// Removes the answers of masters that another of the `masters` has left behind, so that nobody joins them.
pub(crate) async fn ignore_former_masters(
    answers: &mut BTreeMap<NodeId, Result<Status, CallError>>,
    network: &dyn Network,
    masters: &Masters,
    timing: Timing,
) {
    let cluster_of = |answer: &Result<Status, CallError>| match answer {
        Ok(Status::Member { identity, .. }) => Some(identity.cluster),
        Ok(Status::Empty(_)) | Err(_) => None,
    };
    let members: Vec<_> =
        answers.iter().filter_map(|(node, answer)| Some((*node, cluster_of(answer)?))).collect();
    if members.iter().all(|(_, cluster)| *cluster == members[0].1) {
        return;
    }
    for (node, _) in members {
        let former = former_clusters_of(network, &masters[&node], timing).await;
        answers.retain(|_, answer| cluster_of(answer).is_none_or(|it| !former.contains(&it)));
    }
}

/// Why a master of a former cluster must not run. `address` is that of a master of the new one.
pub(crate) fn left_behind(node: NodeId, address: &str) -> String {
    format!(
        "the cluster has been recovered without master {node}, and goes on at {address}; to use this machine again, \
         run `ekiden member add` there, empty this data folder except for `cluster_secret`, and start with --join"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_generation_follows_the_clock_and_rises_even_if_the_clock_is_behind() {
        let first = Lineage::default().next(Some(7), Timestamp::from_millis(5_000));
        assert_eq!(first.generation, 5_000);
        let second = first.next(Some(8), Timestamp::from_millis(0));
        assert_eq!(second, Lineage { generation: 5_001, former_clusters: [7, 8].into() });
    }
}
