//! Answers the requests of other masters.

use std::fmt::Display;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;
use model::stored;
use openraft::raft::{AppendEntriesRequest, AppendError, TransferLeaderRequest, VoteRequest};
use serde::Serialize;
use tracing::info;

use super::message::{Failure, encode};
use super::{Appended, Ballot, Handler, Message, Request, Status, VoteKind};
use crate::data_dir::Identity;
use crate::execution::free;
use crate::features;
use crate::log::{lock, weight};
use crate::raft::{LogId, RaftId, TypeConfig, Vote, node_of};
use crate::replica::{Replica, Unavailable};
use crate::snapshot::Part;

/// Answers requests from peers. It is available as soon as the node starts, but answers only status requests until raft
/// is running.
pub(crate) struct Service {
    status: Mutex<Status>,
    replica: OnceLock<Weak<Replica>>,
}

impl Service {
    pub(crate) fn new(status: Status) -> Arc<Self> {
        Arc::new(Self { status: Mutex::new(status), replica: OnceLock::new() })
    }

    pub(crate) fn announce(&self, status: Status) {
        *lock(&self.status) = status;
    }

    pub(crate) fn attach(&self, replica: &Arc<Replica>) {
        self.replica.get_or_init(|| Arc::downgrade(replica));
    }

    pub(crate) fn handler(self: Arc<Self>) -> Handler {
        Arc::new(move |request| Box::pin(Arc::clone(&self).answer(request)))
    }

    async fn answer(self: Arc<Self>, request: Bytes) -> Bytes {
        let Ok((request, rest)) = stored::decode_first(&request) else {
            return mismatch("it does not understand the request; upgrade it".to_owned());
        };
        match (request, self.replica.get().and_then(Weak::upgrade)) {
            (Request::Status, None) => success(&*lock(&self.status)),
            (Request::Status, Some(replica)) => {
                success(Status::Member { identity: replica.identity, retired: replica.retired() })
            }
            (_, None) => reply::<()>(Err("it is still starting")),
            (Request::FormerClusters, Some(replica)) => success(replica.former_clusters()),
            (Request::Join(application), Some(replica)) => {
                reply(replica.relay_application(application).await)
            }
            (Request::Observe(application), Some(replica)) => {
                reply(replica.relay_observer(application).await)
            }
            (Request::Member { from, to, election_timeout, message }, Some(replica)) => {
                let checked = replica.check_envelope(from, to, election_timeout).and_then(|()| {
                    features::check_sender(&replica.published.state(), stored::decode(rest).ok())
                });
                match checked {
                    Ok(()) => replica.answer(from.id, message).await,
                    Err(reason) => mismatch(reason),
                }
            }
        }
    }
}

fn reply<T: Serialize>(result: Result<T, impl Display>) -> Bytes {
    encode(&result.map_err(|error| Failure::Declined(error.to_string())))
}

fn success(value: impl Serialize) -> Bytes {
    encode(&Ok::<_, Failure>(value))
}

fn mismatch(reason: String) -> Bytes {
    encode(&Err::<(), _>(Failure::Mismatch(reason)))
}

impl Replica {
    fn check_envelope(&self, from: Identity, to: RaftId, timeout: Duration) -> Result<(), String> {
        let own = self.config.timing.election_timeout;
        if from.cluster != self.identity.cluster {
            Err("it belongs to another cluster".to_owned())
        } else if node_of(to) != self.config.node {
            Err(format!("master {} answers at that address", self.config.node))
        } else if to != self.identity.id {
            Err("it has been replaced".to_owned())
        } else if timeout != own {
            Err(format!(
                "its --election_timeout is {own:?}, not {timeout:?}; use the same value on all masters"
            ))
        } else {
            Ok(())
        }
    }

    async fn answer(&self, from: RaftId, message: Message) -> Bytes {
        match message {
            Message::Append { vote, previous, entries, committed } => {
                let request = AppendEntriesRequest {
                    vote,
                    prev_log_id: previous,
                    entries,
                    leader_commit: committed,
                };
                reply(self.append(request).await)
            }
            Message::Vote { vote, last, kind } => reply(self.vote(vote, last, kind).await),
            Message::Snapshot { vote, part } => reply(self.receive_snapshot(vote, part).await),
            Message::Transfer { vote, to, last } => reply(self.transfer(vote, to, last).await),
            Message::Renew(report) => reply(self.grant(from, report).await),
            Message::Submit(batch) => reply(self.accept_batch(from, batch).await),
            Message::ReadIndex => reply(self.confirm().await.map(|id| id.index())),
            Message::Join(application) => reply(self.admit(&application).await),
            Message::Observe(application) => reply(self.admit_observer(&application).await),
            Message::Alive(sessions) => reply(self.keep_alive(sessions).await),
            Message::Change(change) => reply(self.change_members(&change).await),
            Message::Members => success(self.current_members()),
            Message::Query(query) => match self.queries.get() {
                Some(handler) => success(handler(query).await),
                None => reply::<()>(Err("it is still starting")),
            },
        }
    }

    async fn append(
        &self,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> Result<Appended, Unavailable> {
        if !request.entries.is_empty() {
            self.log.admit_replicated(request.entries.iter().map(weight).sum()).await?;
        }
        let appended = match self.raft.append_entries(request).await? {
            Ok(_) => Appended::All,
            Err(AppendError::Conflict { log_id: _, hint: _ }) => Appended::Conflict,
            Err(AppendError::HigherVote(vote)) => return Ok(Appended::HigherVote(vote)),
        };
        self.note_leader_contact();
        Ok(appended)
    }

    async fn vote(
        &self,
        vote: Vote,
        last: Option<LogId>,
        kind: VoteKind,
    ) -> Result<Ballot, Unavailable> {
        let leadership_transfer_from = match kind {
            VoteKind::Transfer(leader) => Some(leader),
            VoteKind::PreVote | VoteKind::Election => None,
        };
        if leadership_transfer_from.is_none() && !self.may_vote() {
            return Err(Unavailable::new("the lease of the last leader may still be valid"));
        }
        let request = VoteRequest { vote, last_log_id: last, leadership_transfer_from };
        let response = match kind {
            VoteKind::PreVote => self.raft.pre_vote(request).await?,
            VoteKind::Election | VoteKind::Transfer(_) => self.raft.vote(request).await?,
        };
        Ok(Ballot {
            vote: response.vote,
            last: response.last_log_id,
            is_granted: response.vote_granted,
        })
    }

    async fn transfer(
        &self,
        vote: Vote,
        to: RaftId,
        last: Option<LogId>,
    ) -> Result<(), Unavailable> {
        self.note_leader_contact();
        Ok(self.raft.handle_transfer_leader(TransferLeaderRequest::new(vote, to, last)).await??)
    }

    /// Stores one part of a snapshot. Raft is told about the snapshot only once all parts are durable.
    async fn receive_snapshot(&self, vote: Vote, part: Part) -> Result<Vote, Unavailable> {
        // Pass raft an empty append request, so that it stores the sender's vote before the snapshot is stored.
        // Otherwise a crash could leave the disk with a snapshot that is newer than the stored vote.
        let heartbeat = AppendEntriesRequest {
            vote,
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        };
        if let Appended::HigherVote(higher) = self.append(heartbeat).await? {
            return Ok(higher);
        }
        let Some(image) = self.snapshots.receive(part).await? else { return Ok(vote) };
        info!(log.index = image.index(), "received a snapshot from the raft leader");
        let installed = self.raft.install_full_snapshot(vote, image.clone().snapshot()).await;
        // If raft ignored the snapshot, `image` is the last reference to the snapshot's data. Freeing that data may be
        // slow, so drop `image` on another thread.
        free(image);
        Ok(installed?.vote)
    }
}
