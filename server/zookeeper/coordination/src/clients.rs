//! Serves ZooKeeper clients by wiring the I/O-free [`Server`] state machine to the client connections, the raft log and
//! the raft leader.
//!
//! All of this runs on the caller's runtime, which should be a dedicated single-threaded runtime. The server's lock is
//! then never contended, and clients can use at most one core.

mod ensemble;
mod feed;
mod housekeeping;
mod stream;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::task::Waker;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tracing::warn;
use zookeeper_core::sessions::{Host, REPORT_INTERVAL, Server, Settings};
use zookeeper_core::{Batch, Command, ConnectionId};

pub(crate) use self::feed::Feed;
pub(crate) use self::housekeeping::housekeeping;
use crate::log::{Purpose, lock};
use crate::proposer::WriteError;
use crate::replica::Replica;
use crate::submitter::Submitter;

/// Minimum interval between warnings about clients, so that a client in a retry loop cannot flood the log.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// How often soft quotas are checked.
const QUOTA_INTERVAL: Duration = Duration::from_secs(10);
const READ_BYTES: usize = 64 << 10;

/// The ZooKeeper server of one master.
pub struct Clients {
    replica: Arc<Replica>,
    submitter: Submitter,
    raft_runtime: Handle,
    host: Box<dyn Fn() -> Host + Send + Sync>,
    inner: Mutex<Inner>,
    has_writes: Notify,
}

struct Inner {
    server: Server,
    wakers: BTreeMap<ConnectionId, Waker>,
    /// Read buffer shared by all connections, so that idle connections need no buffer of their own.
    scratch: Vec<u8>,
}

impl fmt::Debug for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Clients").finish_non_exhaustive()
    }
}

impl Clients {
    pub(crate) fn new(
        replica: Arc<Replica>,
        submitter: Submitter,
        raft_runtime: Handle,
        settings: Settings,
        host: Box<dyn Fn() -> Host + Send + Sync>,
    ) -> Self {
        let server = Server::new(
            replica.config.node,
            settings,
            replica.published.feed.start(),
            replica.now(),
        );
        let inner =
            Mutex::new(Inner { server, wakers: BTreeMap::new(), scratch: vec![0; READ_BYTES] });
        Self { replica, submitter, raft_runtime, host, inner, has_writes: Notify::new() }
    }

    /// Runs the background tasks shared by all connections, until the node stops.
    pub async fn run(self: Arc<Self>) {
        let mut tasks = tokio::task::JoinSet::new();
        tasks.spawn(Arc::clone(&self).follow_log());
        tasks.spawn(Arc::clone(&self).submit_writes());
        tasks.spawn(Arc::clone(&self).report_sessions());
        tasks.spawn(Arc::clone(&self).tick());
        tasks.spawn(Arc::clone(&self).check_quotas());
        tokio::select! {
            () = self.replica.stopped() => {}
            _ = tasks.join_next() => {}
        }
    }

    /// Runs `work` with the server locked, then wakes the tasks that have new work.
    fn with<T>(&self, work: impl FnOnce(&mut Inner) -> T) -> T {
        let mut inner = lock(&self.inner);
        let result = work(&mut inner);
        while let Some(id) = inner.server.next_woken() {
            if let Some(waker) = inner.wakers.get(&id) {
                waker.wake_by_ref();
            }
        }
        if inner.server.has_writes() {
            self.has_writes.notify_one();
        }
        result
    }

    async fn follow_log(self: Arc<Self>) {
        loop {
            let (state, reports) = self.replica.published.feed.next().await;
            self.with(|inner| match reports {
                Some(reports) => inner.server.advance(&reports, state, self.replica.now()),
                None => inner.server.reset(state),
            });
            // On a busy cluster the next entries are always ready, so this loop might never wait. Yield to let the
            // connections send their replies.
            tokio::task::yield_now().await;
        }
    }

    /// Submits client writes one batch at a time, so that they cannot crowd out the writes of Mesos and Marathon.
    async fn submit_writes(self: Arc<Self>) {
        loop {
            self.has_writes.notified().await;
            if let Some(batch) = self.with(|inner| inner.server.next_batch())
                && self.submit(batch).await.is_err()
            {
                return;
            }
        }
    }

    async fn submit(&self, batch: Batch) -> Result<(), WriteError> {
        let log = &self.replica.log;
        let reservation = log.space().reserve(batch.weight() as u64);
        let admitted = match log.storage().no_space() {
            // The disk is full, so refuse the batch. The space that is left in the log is reserved for Mesos and
            // Marathon.
            Some(full) => Err(full),
            None => log.make_space(reservation.bytes(), Purpose::Change).await,
        };
        if let Err(full) = admitted {
            self.with(|inner| inner.server.abandon(&batch, &full.to_string()));
            return Ok(());
        }
        self.submitter.submit(self.replica.proposal(Command::Clients(batch))).await.await.map(drop)
    }

    async fn report_sessions(self: Arc<Self>) {
        loop {
            sleep(REPORT_INTERVAL).await;
            let Some(sessions) = self.with(|inner| inner.server.take_active_sessions()) else {
                continue;
            };
            let (replica, alive, sent) =
                (Arc::clone(&self.replica), sessions.clone(), self.replica.now());
            let report = self.raft_runtime.spawn(async move {
                let limit = replica.config.timing.stall_timeout();
                tokio::select! {
                    done = timeout(limit, replica.report_sessions(alive)) => matches!(done, Ok(Ok(()))),
                    () = replica.leader_changed(replica.leader()) => false,
                }
            });
            match report.await {
                Ok(true) => self.with(|inner| inner.server.reported(sent)),
                Ok(false) | Err(_) => self.with(|inner| inner.server.report_failed(sessions)),
            }
        }
    }

    async fn tick(self: Arc<Self>) {
        let mut quiet_until = self.replica.now();
        loop {
            sleep(REPORT_INTERVAL).await;
            let now = self.replica.now();
            self.with(|inner| inner.server.tick(now));
            if now >= quiet_until {
                for warning in self.with(|inner| inner.server.take_warnings()) {
                    warn!("{warning}");
                    quiet_until = now + WARNING_INTERVAL;
                }
            }
        }
    }

    async fn check_quotas(self: Arc<Self>) {
        let mut checked = None;
        loop {
            sleep(QUOTA_INTERVAL).await;
            let tree = self.replica.published.state().client().clone();
            let newest_quota = tree.under("/zookeeper/quota").map(|(_, node)| node.mzxid).max();
            let inputs = Some((tree.len(), tree.bytes(), newest_quota));
            if std::mem::replace(&mut checked, inputs) == inputs {
                continue;
            }
            for exceeded in tree.check_quotas() {
                if let Some(quota) = exceeded {
                    warn!("ZooKeeper quota exceeded: {quota}");
                }
                // Each quota check walks a whole subtree, so pause between checks to give the client connections time
                // to be served.
                sleep(REPORT_INTERVAL).await;
            }
        }
    }
}
