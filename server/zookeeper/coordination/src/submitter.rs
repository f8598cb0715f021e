//! Submits this node's proposals to the current raft leader, in order.
//!
//! All waiting proposals form one batch, which the leader appends atomically. The batch is retried until a leader
//! commits it; only then is the next batch sent. Retrying is safe, because the state machine deduplicates writes by
//! sequence number.
//!
//! Invariant: proposals are applied in order and without gaps. A proposal's outcome is reported only after the proposal
//! has been applied on this node. A change of leader is never an error.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use openraft::raft::AppendEntriesRequest;
use openraft::raft::WriteOption;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tracing::debug;
use zookeeper_core::Outcome;

use crate::log::lock;
use crate::membership::Roster;
use crate::peer::Message;
use crate::proposer::WriteError;
use crate::raft::{LeaderId, LogId, Proposal, RaftId, Vote};
use crate::replica::{Replica, Unavailable};

/// Once a batch reaches this many bytes, no more proposals are added to it.
const BATCH_BYTES: usize = 1 << 20;
/// Number of proposals that can be queued before callers have to wait.
const QUEUE: usize = 1_024;

/// A proposal and where to send its outcome.
pub(crate) type Submission = (Proposal, oneshot::Sender<Outcome>);
/// Resolves to the outcome of a proposal.
pub(crate) type Submitted = BoxFuture<'static, Result<Outcome, WriteError>>;

/// Hands proposals to the submitting task.
#[derive(Debug, Clone)]
pub(crate) struct Submitter(mpsc::Sender<Submission>);

impl Submitter {
    pub(crate) fn channel() -> (Self, mpsc::Receiver<Submission>) {
        let (sender, queue) = mpsc::channel(QUEUE);
        (Self(sender), queue)
    }

    /// Queues a proposal. Proposals are applied in the order in which they were queued.
    pub(crate) async fn submit(&self, proposal: Proposal) -> Submitted {
        let (answer, outcome) = oneshot::channel();
        // If the background task has ended, the send fails and drops `answer`. The caller then gets `Stopped`.
        let _ = self.0.send((proposal, answer)).await;
        self.outcome(outcome)
    }

    /// A proposal that is queued while the task ends can stay in the channel, where nobody answers or drops it.
    fn outcome(&self, outcome: oneshot::Receiver<Outcome>) -> Submitted {
        let queue = self.0.clone();
        Box::pin(async move {
            tokio::select! {
                biased;
                outcome = outcome => outcome.map_err(|_| WriteError::Stopped),
                () = queue.closed() => Err(WriteError::Stopped),
            }
        })
    }
}

/// Proposals on their way to the leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Batch {
    /// The raft leader and term that the batch was sent to.
    leader: LeaderId,
    /// Index of the last log entry that the sender had applied.
    applied: u64,
    proposals: Vec<Proposal>,
}

/// The leader's answer to a batch.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Committed {
    /// Index of the batch's last entry, which is of the term that the batch was sent to.
    index: u64,
    outcomes: Vec<Outcome>,
}

/// The last batch that the leader has accepted from each member.
///
/// A batch that was delayed in the network must not be appended after a newer batch, because the delayed batch could
/// reopen a closed session. To recognise a delayed batch, the leader checks the batch's `applied` index: it is lower
/// than the log index at which the newer batch was committed.
#[derive(Debug, Default)]
pub(crate) struct Accepted(BTreeMap<(LeaderId, RaftId), LastBatch>);

#[derive(Debug, Default)]
struct LastBatch {
    index: u64,
    is_pending: bool,
}

impl Accepted {
    fn begin(&mut self, from: RaftId, batch: &Batch) -> bool {
        self.0.retain(|(leader, _), _| *leader >= batch.leader);
        let last = self.0.entry((batch.leader, from)).or_default();
        batch.applied >= last.index && !std::mem::replace(&mut last.is_pending, true)
    }

    fn end(&mut self, from: RaftId, leader: LeaderId, index: Option<u64>) {
        if let Some(last) = self.0.get_mut(&(leader, from)) {
            *last = LastBatch { index: index.unwrap_or(last.index), is_pending: false };
        }
    }
}

/// Submits proposals until every [`Submitter`] is gone.
pub(crate) async fn run(replica: Arc<Replica>, mut queue: mpsc::Receiver<Submission>) {
    while let Some(first) = queue.recv().await {
        let mut bytes = first.0.body.len();
        let mut batch = vec![first];
        while bytes < BATCH_BYTES
            && let Ok(next) = queue.try_recv()
        {
            bytes += next.0.body.len();
            batch.push(next);
        }
        let (proposals, answers): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let Committed { index, outcomes } = replica.submit_until_committed(&proposals).await;
        replica.published.applied(index).await;
        for (answer, outcome) in answers.into_iter().zip(outcomes) {
            let _ = answer.send(outcome);
        }
    }
}

impl Replica {
    async fn submit_until_committed(&self, proposals: &[Proposal]) -> Committed {
        loop {
            let leader = self.leader();
            let attempt = async {
                let outcome = self.submit_to(leader, proposals.to_vec()).await;
                if let Err(reason) = &outcome {
                    debug!("a batch of writes will be sent again: {reason}");
                    tokio::time::sleep(self.config.timing.heartbeat_interval() / 4).await;
                }
                outcome
            };
            tokio::select! {
                biased;
                outcome = attempt => if let Ok(committed) = outcome {
                    return committed;
                },
                () = self.leader_changed(leader) => {}
            }
        }
    }

    async fn submit_to(
        &self,
        leader: Option<LeaderId>,
        proposals: Vec<Proposal>,
    ) -> Result<Committed, Unavailable> {
        let leader = leader.ok_or_else(Unavailable::no_leader)?;
        if leader.node_id == self.identity.id {
            return self.commit(leader, proposals).await;
        }
        let batch = Batch { leader, applied: self.published.index(), proposals };
        let committed: Committed = self.peers.call(leader.node_id, Message::Submit(batch)).await?;
        if self.published.index() < committed.index {
            self.note_commit(leader, committed.index);
        }
        Ok(committed)
    }

    /// Hands raft the leader's answer as the heartbeat that would say the same.
    fn note_commit(&self, leader: LeaderId, index: u64) {
        let notice = AppendEntriesRequest {
            vote: Vote { leader_id: leader, committed: true },
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: Some(LogId::new(leader, index)),
        };
        // Raft applies the entries at once, but replies only when they are on this node's disk. If it refuses, a later leader tells it.
        let raft = self.raft.clone();
        tokio::spawn(async move { raft.append_entries(notice).await });
    }

    /// Commits a batch of proposals that another member has submitted.
    pub(crate) async fn accept_batch(
        &self,
        from: RaftId,
        batch: Batch,
    ) -> Result<Committed, Unavailable> {
        self.log
            .admit_replicated(batch.proposals.iter().map(|proposal| proposal.body.len()).sum())
            .await?;
        if !Roster::read(&self.published.state()).includes(from) {
            return Err(Unavailable::new("the sender is no longer a member"));
        }
        if self.leader() != Some(batch.leader) || !lock(&self.accepted).begin(from, &batch) {
            return Err(Unavailable::new("the batch is out of date, or an earlier one is pending"));
        }
        let committed = self.commit(batch.leader, batch.proposals).await;
        lock(&self.accepted).end(
            from,
            batch.leader,
            committed.as_ref().ok().map(|done| done.index),
        );
        committed
    }

    async fn commit(
        &self,
        leader: LeaderId,
        proposals: Vec<Proposal>,
    ) -> Result<Committed, Unavailable> {
        // This is a single message to raft, which appends all of the proposals or none.
        let mut results = self.raft.client_write_many(proposals, WriteOption::default()).await?;
        let mut committed = Committed::default();
        while let Some(result) = results.next().await {
            let written = result??;
            if written.log_id.leader_id != leader {
                return Err(Unavailable::new("the term has changed"));
            }
            committed.index = written.log_id.index();
            committed.outcomes.extend(written.response.0);
        }
        Ok(committed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_that_is_queued_while_raft_stops_is_refused() {
        use futures_util::FutureExt as _;
        let (submitter, queue) = Submitter::channel();
        let (answer, outcome) = oneshot::channel();
        // Sending has these two steps, and raft runs on another thread.
        let place = submitter.0.try_reserve().unwrap();
        drop(queue);
        place.send((Proposal { format: 1, body: bytes::Bytes::new() }, answer));
        assert_eq!(submitter.outcome(outcome).now_or_never(), Some(Err(WriteError::Stopped)));
    }

    #[test]
    fn a_delayed_batch_never_lands_after_a_later_one() {
        let leader = LeaderId { term: 1, node_id: 1 };
        let batch = |applied| Batch { leader, applied, proposals: Vec::new() };
        let mut accepted = Accepted::default();
        assert!(accepted.begin(2, &batch(10)));
        assert!(!accepted.begin(2, &batch(10)), "the first is still pending");
        assert!(accepted.begin(3, &batch(10)), "members do not wait for each other");
        accepted.end(2, leader, Some(12));
        assert!(!accepted.begin(2, &batch(10)));
        assert!(accepted.begin(2, &batch(12)));
    }
}
