//! Sends raft's requests to other masters.

use std::sync::Arc;
use std::time::Duration;

use futures_util::Stream;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use openraft::{AnyError, BasicNode, OptionalSend};

use super::{Image, RaftId, TypeConfig, Vote, notices};
use crate::execution::free;
use crate::peer::{Appended, Ballot, CallError, Message, Peers, VoteKind};
use crate::snapshot::Snapshots;

/// How long a follower may take to check and install a snapshot after receiving the last part.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(120);

type Replies<'a> = BoxStream<'a, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>;

/// Creates a [`Client`] for each member.
#[derive(Clone)]
pub(crate) struct RaftNetwork {
    pub(crate) peers: Arc<Peers>,
    pub(crate) snapshots: Snapshots,
}

/// Sends requests to one member.
pub(crate) struct Client {
    peers: Arc<Peers>,
    snapshots: Snapshots,
    target: RaftId,
}

impl RaftNetworkFactory<TypeConfig> for RaftNetwork {
    type Network = Client;

    async fn new_client(&mut self, target: RaftId, _node: &BasicNode) -> Client {
        let Self { peers, snapshots } = self.clone();
        Client { peers, snapshots, target }
    }
}

fn unreachable(error: CallError) -> Unreachable<TypeConfig> {
    Unreachable::new(&AnyError::error(error))
}

impl Client {
    async fn ask_for_vote(
        &self,
        request: VoteRequest<TypeConfig>,
        kind: VoteKind,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let message = Message::Vote { vote: request.vote, last: request.last_log_id, kind };
        let ballot: Ballot = self.peers.call(self.target, message).await.map_err(unreachable)?;
        Ok(VoteResponse::new(ballot.vote, ballot.last, ballot.is_granted))
    }

    /// Sends the snapshot's file part by part. Returns the follower's vote.
    async fn send_snapshot(&self, vote: Vote, index: u64) -> Result<Vote, CallError> {
        let mut outgoing = self.snapshots.outgoing(index).await?;
        loop {
            let part = outgoing.next().await?;
            let is_last = part.is_last;
            let timeout = match is_last {
                // Allow more time for the last part, because the follower parses the whole snapshot file after
                // receiving that part.
                true => INSTALL_TIMEOUT.min(self.peers.timing.stall_timeout() * outgoing.parts()),
                false => self.peers.timing.stall_timeout(),
            };
            let message = Message::Snapshot { vote, part };
            let follower_vote = self.peers.call_within(self.target, message, timeout).await?;
            if is_last || follower_vote != vote {
                // Close the file on another thread: if it was unlinked meanwhile, closing it frees its blocks, which
                // can be slow.
                free(outgoing);
                return Ok(follower_vote);
            }
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = Image;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let AppendEntriesRequest { vote, prev_log_id, entries, leader_commit } = request;
        let last = entries.last().map(|entry| entry.log_id).or(prev_log_id);
        let message =
            Message::Append { vote, previous: prev_log_id, entries, committed: leader_commit };
        Ok(match self.peers.call(self.target, message).await.map_err(unreachable)? {
            Appended::All => Ok(last),
            Appended::UpTo(last) => Ok(last),
            Appended::Conflict => {
                let log_id = prev_log_id.ok_or_else(|| {
                    Unreachable::new(&AnyError::error(
                        "the follower reports a conflict before the first entry",
                    ))
                })?;
                Err(AppendError::Conflict { log_id, hint: None })
            }
            Appended::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<Replies<'s>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let requests = notices::thin_out(requests, |it| it.entries.is_empty());
        stream_append_sequential(self, Box::pin(requests), option)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let kind = request.leadership_transfer_from.map_or(VoteKind::Election, VoteKind::Transfer);
        self.ask_for_vote(request, kind).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ask_for_vote(request, VoteKind::PreVote).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, Image>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        // Only the index is needed, because we send the snapshot file rather than the in-memory state.
        let index = snapshot.snapshot.index().unwrap_or(0);
        free(snapshot);
        tokio::select! {
            closed = cancel => Err(closed.into()),
            sent = self.send_snapshot(vote, index) => {
                Ok(SnapshotResponse { vote: sent.map_err(unreachable)? })
            }
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let message = Message::Transfer {
            vote: *request.from_leader(),
            to: *request.to_node_id(),
            last: request.last_log_id().copied(),
        };
        self.peers.call::<()>(self.target, message).await.map_err(unreachable)?;
        Ok(Ok(()))
    }
}
