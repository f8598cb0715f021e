//! How a master with an empty folder gets into a cluster.
//!
//! The master polls all configured masters for their status. If one of them belongs to a cluster, this master applies
//! to join that cluster. Otherwise the masters with empty folders choose a founder: each makes a durable, irrevocable
//! pledge to support a lower-numbered master. A master creates the cluster once a majority supports it, directly or
//! transitively, provided that it has made no pledge itself. The founder starts as the only voter, and the other
//! masters then join like any later member.
//!
//! Invariant: there is at most one founder, because no master supports two candidates, and two majorities always
//! overlap.

mod decision;

use std::sync::Arc;

use host::trouble::Trouble;
use rand::RngExt as _;
use serde::{Deserialize, Serialize};
use tracing::info;
use zookeeper_core::NodeId;

use self::decision::{Decision, decide};
use crate::config::{Config, Masters};
use crate::data_dir::{DataDir, Identity};
use crate::lineage;
use crate::membership::{Admission, Application};
use crate::node::StartError;
use crate::peer::{self, Network, Request, Service, Status};
use crate::random;

/// Number of polling rounds before the operator is told why startup is delayed.
const QUIET_ROUNDS: u32 = 5;

/// A master that belongs to no cluster yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Newcomer {
    pub(crate) node: NodeId,
    /// Random id of the master's data folder. The id lets the cluster detect that the folder was wiped.
    pub(crate) folder: u64,
    pub(crate) masters: Masters,
    /// The master that this newcomer has pledged to support as the cluster's founder.
    pub(crate) pledge: Option<NodeId>,
}

impl Newcomer {
    /// Creates this master's state from `earlier`, the state that it saved before a restart, if any. If the master had
    /// pledged to support a founder, that pledge is kept only if the list of masters is unchanged.
    pub(crate) fn new(config: &Config, earlier: Option<Self>) -> Self {
        let (node, masters) = (config.node, config.masters.clone());
        let folder = earlier.as_ref().map_or_else(|| random::generator().random(), |it| it.folder);
        let same = earlier.filter(|earlier| earlier.node == node && earlier.masters == masters);
        Self { node, folder, masters, pledge: same.and_then(|earlier| earlier.pledge) }
    }
}

/// Generates a new cluster id, and returns the identity of `node` as that cluster's founder.
pub(crate) fn new_cluster(node: NodeId) -> Identity {
    Identity { cluster: random::generator().random(), id: node.0, is_founder: true }
}

/// Founds or joins a cluster, however long that takes. The caller must store the returned identity.
pub(crate) async fn find_cluster(
    config: &Config,
    data_dir: &Arc<DataDir>,
    service: &Service,
    mut own: Newcomer,
) -> Result<Identity, StartError> {
    let mut may_found_cluster = config.may_found_cluster && !config.is_observer;
    let is_alone = may_found_cluster && config.masters.len() < 2;
    let Some(network) = config.network.as_deref().filter(|_| !is_alone) else {
        return Ok(new_cluster(config.node));
    };
    let (mut round, mut trouble) = (0_u32, Trouble::default());
    loop {
        let mut answers = peer::survey(network, &config.masters, config.timing).await;
        lineage::ignore_former_masters(&mut answers, network, &config.masters, config.timing).await;
        let waiting_for = match decide(&own, may_found_cluster, &answers) {
            Decision::Found => {
                info!("founding a cluster of {} masters", config.masters.len());
                return Ok(new_cluster(config.node));
            }
            Decision::Pledge(founder) => {
                own.pledge = Some(founder);
                let (data_dir, stored) = (Arc::clone(data_dir), own.clone());
                config.execution.blocking(move || data_dir.set_newcomer(&stored)).await??;
                service.announce(Status::Empty(own.clone()));
                continue;
            }
            Decision::Join(members) => {
                // A cluster already exists. This node must therefore never create a second cluster, even if the members
                // of the existing cluster stop responding.
                may_found_cluster = false;
                let member = members[round as usize % members.len()];
                match apply(config, network, member, &own).await {
                    Admission::Admitted(identity) => return Ok(identity),
                    Admission::Refused(reason) => return Err(StartError::Refused(reason)),
                    Admission::Postponed(reason) => reason,
                }
            }
            // A configuration conflict is fatal only in a master's first polling round. When two masters conflict, the
            // master that started later sees the conflict in its first round and exits. The earlier master is already
            // past its first round, so it keeps waiting.
            Decision::Conflict(reason) if round == 0 => return Err(StartError::Refused(reason)),
            Decision::Wait(_) if config.is_observer => {
                "waiting for the voting masters to start the cluster".to_owned()
            }
            Decision::Conflict(reason) | Decision::Wait(reason) => reason,
        };
        round = round.saturating_add(1);
        if round > QUIET_ROUNDS {
            config.report_waiting(&waiting_for, &mut trouble);
        }
        tokio::time::sleep(config.timing.renewal_interval()).await;
    }
}

async fn apply(
    config: &Config,
    network: &dyn Network,
    member: NodeId,
    own: &Newcomer,
) -> Admission {
    let kind = if config.is_observer { Request::Observe } else { Request::Join };
    let request = kind(Application {
        node: own.node,
        address: config.address.clone(),
        folder: own.folder,
        newest_format: config.newest_format,
    });
    let reply = peer::request(
        network,
        &config.masters[&member],
        &request,
        config.timing.stall_timeout() * 2,
    );
    reply.await.unwrap_or_else(|error| {
        Admission::Postponed(format!("waiting to join the cluster: {error}"))
    })
}
