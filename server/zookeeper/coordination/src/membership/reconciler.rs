//! Background work of the raft leader. The leader updates raft's membership to match the roster (the stored list of
//! masters), raises the cluster's feature level, and transfers the leadership when another node should lead.

use std::collections::BTreeSet;
use std::sync::Arc;

use openraft::async_runtime::WatchReceiver as _;
use openraft::{BasicNode, ChangeMembers, RaftMetrics};
use tokio::time::{sleep, timeout};
use tracing::{debug, info};

use crate::cluster::has_healthy_majority;
use crate::raft::{RaftId, TypeConfig, node_of};
use crate::replica::{Replica, Unavailable};

/// Maximum lag, in log entries, at which a learner is promoted to voter.
const MAX_PROMOTION_LAG: u64 = 100;

type Metrics = RaftMetrics<TypeConfig>;

#[derive(Debug)]
enum Step {
    HandOver,
    AddLearner(RaftId),
    DropLearner(RaftId),
    SetVoters(BTreeSet<RaftId>),
}

/// Runs until the future is dropped.
pub(crate) async fn reconcile(replica: Arc<Replica>) {
    let timing = replica.config.timing;
    loop {
        let leader = replica.leader();
        if replica.is_leader()
            && let Err(reason) = replica.reconcile().await
        {
            debug!("the raft leader's housekeeping failed, will retry: {reason}");
        }
        let has_learners =
            replica.raft.learner_ids().any(|id| !replica.roster().observes(node_of(id)));
        tokio::select! {
            () = sleep(if has_learners { timing.heartbeat_interval() } else { timing.election_timeout }) => {}
            () = replica.reconcile_now.notified() => {}
            () = replica.leader_changed(leader) => {}
        }
    }
}

impl Replica {
    async fn reconcile(&self) -> Result<(), Unavailable> {
        while self.next_step().is_some() {
            // A new leader may not have applied the newest roster yet.
            self.confirm().await?;
            match self.next_step() {
                None => {}
                Some(Step::HandOver) => return self.hand_over().await,
                Some(Step::AddLearner(id)) => {
                    self.raft.add_learner(id, BasicNode::default(), false).await?;
                    info!("master {} has joined and is copying the data", node_of(id));
                }
                Some(Step::DropLearner(id)) => {
                    self.raft
                        .change_membership(ChangeMembers::RemoveNodes([id].into()), false)
                        .await?;
                }
                Some(Step::SetVoters(voters)) => {
                    let numbers: Vec<_> =
                        voters.iter().map(|id| node_of(*id).to_string()).collect();
                    self.raft.change_membership(voters, false).await?;
                    info!("the voting masters are now {}", numbers.join(", "));
                }
            }
        }
        self.raise_feature_level().await
    }

    fn next_step(&self) -> Option<Step> {
        let roster = self.roster();
        let wanted: BTreeSet<_> = roster.joined().collect();
        let should_step_down = self.log.storage().is_full()
            && has_healthy_majority(&self.members.borrow(), self.config.node);
        if should_step_down || !wanted.contains(&self.identity.id) {
            return Some(Step::HandOver);
        }
        let metrics = self.raft.metrics().borrow_watched().clone();
        let membership = metrics.membership_config.membership();
        if let [_, unfinished] = &membership.get_joint_config()[..] {
            return Some(Step::SetVoters(unfinished.clone()));
        }
        let voters: BTreeSet<_> = membership.voter_ids().collect();
        let is_promotable = |id| {
            !roster.observes(node_of(id))
                && self.is_healthy(id)
                && lag(&metrics, id).is_some_and(|lag| lag <= MAX_PROMOTION_LAG)
        };
        let ready: BTreeSet<_> =
            wanted.iter().copied().filter(|id| voters.contains(id) || is_promotable(*id)).collect();
        let missing = wanted.iter().copied().find(|id| membership.get_node(id).is_none());
        let surplus = membership.non_write_voter_ids().find(|id| !wanted.contains(id));
        missing
            .map(Step::AddLearner)
            .or(surplus.map(Step::DropLearner))
            .or((ready != voters).then_some(Step::SetVoters(ready)))
    }

    fn is_healthy(&self, id: RaftId) -> bool {
        self.members.borrow().iter().any(|member| member.node == node_of(id) && member.is_healthy())
    }

    /// Transfers leadership to the healthy voter with the longest log, without waiting for an election time-out.
    pub(crate) async fn hand_over(&self) -> Result<(), Unavailable> {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let others =
            self.voters().into_iter().filter(|id| *id != self.identity.id && self.is_healthy(*id));
        let best = others.filter_map(|id| Some((lag(&metrics, id)?, id))).min();
        let Some((_, successor)) = best else { return Ok(()) };
        info!("handing the raft leadership over to master {}", node_of(successor));
        self.stop_granting();
        self.raft.trigger().transfer_leader(successor).await?;
        let taken_over = async {
            loop {
                match self.leader() {
                    Some(leader) if leader.node_id != self.identity.id => break,
                    known => self.leader_changed(known).await,
                }
            }
        };
        Ok(timeout(self.config.timing.session_timeout(), taken_over).await?)
    }
}

/// How many entries of the leader's log a member lacks; `None` if that is not known yet.
fn lag(metrics: &Metrics, id: RaftId) -> Option<u64> {
    let matched = (*metrics.replication.as_ref()?.get(&id)?)?;
    Some(metrics.last_log_index?.saturating_sub(matched.index()))
}
