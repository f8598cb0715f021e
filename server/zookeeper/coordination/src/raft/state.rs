//! Implements openraft's state machine interface, and publishes the state to readers.
//!
//! Invariant: the changes of an entry are published before its outcome is reported, so a writer reads its own writes.
//!
//! The state lives in memory. At startup, it is rebuilt from the newest snapshot and the log entries that follow it.
//! `crate::snapshot` writes snapshots to disk. In this module, a snapshot is an immutable in-memory copy of the state.
//! Raft gets that copy once it has been written to disk.

use std::io;
use std::sync::Arc;

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt as _};
use openraft::entry::{RaftEntry as _, RaftPayload as _};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use tokio::sync::watch;
use zookeeper_core::{Election, Leader, StateMachine};

use super::{Applied, LeaderId, LogId, TypeConfig};
use crate::clients::Feed;
use crate::execution::{compute, free};
use crate::subscription::Subscriptions;

/// A batch of entries of at most this many bytes counts as quick to apply (a few milliseconds).
const QUICK_BYTES: usize = 128 << 10;

/// The state at one log position; a clone costs O(1).
#[derive(Debug, Clone, Default)]
pub(crate) struct Image {
    pub(crate) state: StateMachine,
    pub(crate) applied: Option<LogIdOf<TypeConfig>>,
    pub(crate) membership: StoredMembershipOf<TypeConfig>,
}

/// What readers see: the newest state and the current leaders.
#[derive(Debug)]
pub(crate) struct Published {
    state: ArcSwap<StateMachine>,
    /// The log position of the published state. Updated after the state itself.
    pub(crate) position: watch::Sender<Position>,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) feed: Feed,
    /// Why this master cannot do its work.
    pub(crate) problem: watch::Sender<Option<String>>,
    mesos: ElectionStatus,
    marathon: ElectionStatus,
}

/// How far the log is applied.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Position {
    pub(crate) applied: Option<LogId>,
    /// The predecessor of the raft leader that wrote the last applied entry. `None` after a snapshot has been loaded.
    pub(crate) former_leader: Option<LeaderId>,
}

impl Position {
    pub(crate) fn index(&self) -> u64 {
        self.applied.map_or(0, |id| id.index())
    }

    fn advance(&mut self, to: LogId) {
        let before = self.applied.replace(to).map(|id| id.leader_id);
        if before != Some(to.leader_id) {
            self.former_leader = before;
        }
    }
}

/// Watch channels that publish the current leader of one election.
#[derive(Debug, Default)]
pub(crate) struct ElectionStatus {
    pub(crate) leader: watch::Sender<Option<Leader>>,
    pub(crate) content: watch::Sender<Option<Bytes>>,
}

impl Published {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            state: ArcSwap::default(),
            position: watch::Sender::default(),
            subscriptions: Subscriptions::default(),
            feed: Feed::default(),
            problem: watch::Sender::default(),
            mesos: ElectionStatus::default(),
            marathon: ElectionStatus::default(),
        })
    }

    /// The newest state.
    pub(crate) fn state(&self) -> Arc<StateMachine> {
        self.state.load_full()
    }

    /// The watch channels for an election's leader. They are updated only when the leader changes.
    pub(crate) fn election_status(&self, election: Election) -> &ElectionStatus {
        match election {
            Election::Mesos => &self.mesos,
            Election::Marathon => &self.marathon,
        }
    }

    /// Index of the last applied entry.
    pub(crate) fn index(&self) -> u64 {
        self.position.borrow().index()
    }

    /// Waits until the entry with this index is applied.
    pub(crate) async fn applied(&self, index: u64) {
        // The sender is a part of `self`, so the channel cannot close.
        let _ = self.position.subscribe().wait_for(|position| position.index() >= index).await;
    }

    fn replace(&self, image: &Image) {
        self.publish(&image.state);
        self.position.send_replace(Position { applied: image.applied, former_leader: None });
        self.subscriptions.replaced();
        self.feed.push(self.state(), None);
    }

    fn publish(&self, state: &StateMachine) {
        let before = self.state.swap(Arc::new(state.clone()));
        if before.client().is_same(state.client()) {
            return;
        }
        for election in Election::ALL {
            self.election_status(election).publish(election.leader(state));
        }
    }
}

impl ElectionStatus {
    pub(crate) fn publish(&self, leader: Option<Leader>) {
        // Publish `content` before `leader`, so that the new leader's address is already visible by the time the
        // winning candidate learns that it was elected.
        send_if_changed(&self.content, leader.as_ref().map(|leader| leader.content.clone()));
        send_if_changed(&self.leader, leader);
    }
}

/// Publishes `value`, and wakes the readers only if it has changed.
pub(crate) fn send_if_changed<T: PartialEq>(sender: &watch::Sender<T>, value: T) {
    sender.send_if_modified(|current| {
        let is_changed = *current != value;
        if is_changed {
            *current = value;
        }
        is_changed
    });
}

/// The state machine of this node.
#[derive(Debug)]
pub(crate) struct StateStore {
    image: Image,
    snapshot: Arc<ArcSwap<Option<Image>>>,
    published: Arc<Published>,
}

impl StateStore {
    pub(crate) fn new(published: Arc<Published>) -> Self {
        Self { image: Image::default(), snapshot: Arc::default(), published }
    }

    /// Starts with the state of a snapshot that was read from disk.
    pub(crate) fn restored(published: Arc<Published>, image: Image) -> Self {
        published.replace(&image);
        Self {
            image: image.clone(),
            snapshot: Arc::new(ArcSwap::from_pointee(Some(image))),
            published,
        }
    }

    /// The current state.
    pub(crate) fn image(&self) -> Image {
        self.image.clone()
    }

    /// Sets the snapshot that raft gets when it asks for one. The snapshot must already be on disk.
    pub(crate) fn set_snapshot(&self, image: Image) {
        keep_newer(&self.snapshot, &image);
    }
}

/// Stores `image` as the current snapshot, unless a newer snapshot from the leader was installed in the meantime.
fn keep_newer(snapshot: &ArcSwap<Option<Image>>, image: &Image) {
    let replaced = snapshot.rcu(|kept| match &**kept {
        Some(newer) if newer.applied > image.applied => Arc::clone(kept),
        Some(_) | None => Arc::new(Some(image.clone())),
    });
    free(replaced);
}

impl Image {
    /// Index of the last entry that the image includes.
    pub(crate) fn index(&self) -> Option<u64> {
        self.applied.as_ref().map(LogIdOf::<TypeConfig>::index)
    }

    pub(crate) fn snapshot(self) -> SnapshotOf<TypeConfig, Self> {
        let meta = SnapshotMetaOf::<TypeConfig> {
            last_log_id: self.applied,
            last_membership: self.membership.clone(),
        };
        SnapshotOf::<TypeConfig, Self> { meta, snapshot: self }
    }
}

impl RaftStateMachine<TypeConfig> for StateStore {
    type SnapshotData = Image;
    type SnapshotBuilder = ImageBuilder;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogIdOf<TypeConfig>>, StoredMembershipOf<TypeConfig>), io::Error> {
        Ok((self.image.applied, self.image.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut answers = Vec::new();
        let mut position = *self.published.position.borrow();
        let (mut changed, mut bytes, mut is_slow) = (Vec::new(), 0, false);
        while let Some((entry, responder)) = entries.try_next().await? {
            let id = entry.log_id();
            self.image.applied = Some(id);
            position.advance(id);
            if let Some(membership) = entry.payload.get_membership() {
                self.image.membership = StoredMembershipOf::<TypeConfig>::new(Some(id), membership);
            }
            let outcome = match &entry.payload {
                EntryPayload::Normal(proposal) => {
                    let entry = proposal.entry().map_err(io::Error::other)?;
                    bytes += proposal.body.len();
                    is_slow |= bytes > QUICK_BYTES || entry.command.may_be_slow();
                    let outcome =
                        compute(is_slow, || self.image.state.apply(id.leader_id.term, &entry));
                    changed.push((self.image.state.zxid(), self.image.state.take_report()));
                    Some(outcome)
                }
                EntryPayload::Blank | EntryPayload::Membership(_) => None,
            };
            if let Some(responder) = responder {
                answers.push((responder, Applied(outcome)));
            }
        }
        // Like applying the entries, publishing can be slow. It drops the old state, and so frees all the data that the
        // entries replaced.
        compute(is_slow, || {
            self.published.publish(&self.image.state);
            for (zxid, report) in &changed {
                self.published.subscriptions.changed(*zxid, report.changes());
            }
            let reports = changed.into_iter().map(|(_, report)| report).collect();
            self.published.feed.push(self.published.state(), Some(reports));
        });
        self.published.position.send_replace(position);
        for (responder, applied) in answers {
            responder.send(applied);
        }
        Ok(())
    }

    /// Returns a builder for the current state if raft forces a snapshot. Otherwise returns a builder for the snapshot
    /// that is already on disk.
    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<ImageBuilder> {
        if force {
            return Some(self.get_snapshot_builder().await);
        }
        let image = (**self.snapshot.load()).clone()?;
        Some(ImageBuilder { image, snapshot: Arc::clone(&self.snapshot) })
    }

    async fn get_snapshot_builder(&mut self) -> ImageBuilder {
        ImageBuilder { image: self.image.clone(), snapshot: Arc::clone(&self.snapshot) }
    }

    async fn install_snapshot(
        &mut self,
        _meta: &SnapshotMetaOf<TypeConfig>,
        image: Image,
    ) -> Result<(), io::Error> {
        let replaced = (
            std::mem::replace(&mut self.image, image.clone()),
            self.snapshot.swap(Arc::new(Some(image))),
        );
        self.published.replace(&self.image);
        free(replaced);
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<TypeConfig, Image>>, io::Error> {
        Ok((**self.snapshot.load()).clone().map(Image::snapshot))
    }
}

/// A snapshot builder that returns the image it was created with.
#[derive(Debug)]
pub(crate) struct ImageBuilder {
    image: Image,
    snapshot: Arc<ArcSwap<Option<Image>>>,
}

impl RaftSnapshotBuilder<TypeConfig> for ImageBuilder {
    type SnapshotData = Image;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, Image>, io::Error> {
        keep_newer(&self.snapshot, &self.image);
        Ok(self.image.clone().snapshot())
    }
}
