//! The raft leader's routine work for ZooKeeper clients: it expires sessions, deletes container and TTL nodes, and
//! keeps `/zookeeper/config` current. Every master can do this, whether or not it serves clients itself.

use std::sync::Arc;

use model::Instant;
use tokio::time::sleep;
use tracing::debug;
use zookeeper_core::sessions::{Expiry, REPORT_INTERVAL};
use zookeeper_core::{Command, Maintenance, SessionId};

use crate::execution::{compute, free};
use crate::features;
use crate::grants::Tenure;
use crate::log::lock;
use crate::peer::Message;
use crate::replica::{Replica, Unavailable};

/// Maximum number of container and TTL znodes deleted by one log entry.
const MAX_REAPED_PER_ENTRY: usize = 2_000;

/// Runs until the future is dropped.
pub(crate) async fn housekeeping(replica: Arc<Replica>) {
    let mut last: Option<Tenure> = None;
    let mut next_reaping = replica.now() + replica.config.reap_interval;
    loop {
        sleep(REPORT_INTERVAL).await;
        let can_write = features::is_near(&replica.published.state(), replica.config.newest_format)
            && !replica.log.storage().is_full();
        let Some(tenure) = replica.tenure().filter(|_| can_write) else { continue };
        // After a leader change or a loss of quorum, restart all session time-outs, because clients could not renew
        // their sessions in the meantime.
        let gap = replica.config.timing.session_timeout() + REPORT_INTERVAL * 2;
        if last.replace(tenure).is_none_or(|last| {
            last.id != tenure.id || tenure.confirmed_at > last.confirmed_at + gap
        }) {
            let (mut timers, state) = (Expiry::default(), replica.published.state());
            compute(true, || timers.observe(&state, replica.now()));
            free(std::mem::replace(&mut *lock(&replica.expiry), timers));
        }
        let work = replica.due_work(tenure, &mut next_reaping);
        if let Err(reason) =
            replica.commit_as(tenure.id, work.into_iter().map(Command::Maintain).collect()).await
        {
            debug!("could not clean up ZooKeeper sessions and nodes, will retry: {reason}");
        }
    }
}

impl Replica {
    fn due_work(&self, tenure: Tenure, next_reaping: &mut Instant) -> Vec<Maintenance> {
        let (state, now, mut work) = (self.published.state(), self.now(), Vec::new());
        let mut expiry = lock(&self.expiry);
        expiry.observe(&state, now);
        let expired = expiry.due(&state, tenure.confirmed_at);
        if !expired.is_empty() {
            work.push(Maintenance::Expire(expired));
        }
        if now >= *next_reaping {
            let count = state
                .client()
                .expired((self.config.wall_clock)())
                .take(MAX_REAPED_PER_ENTRY)
                .count();
            work.extend((count > 0).then_some(Maintenance::Reap(count)));
            if count < MAX_REAPED_PER_ENTRY {
                *next_reaping = now + self.config.reap_interval;
            }
        }
        let servers = self.server_lines();
        if servers != state.client().servers() {
            work.push(Maintenance::ListServers(servers));
        }
        work
    }

    /// Tells the raft leader that these sessions are alive, and waits until this node has caught up with the leader's
    /// log.
    pub(super) async fn report_sessions(
        &self,
        sessions: Vec<SessionId>,
    ) -> Result<(), Unavailable> {
        let index = match self.remote_leader()? {
            None => self.keep_alive(sessions).await?,
            // Use a short time-out, so that a lost report can be resent before the sessions expire.
            Some(leader) => {
                self.peers
                    .call_within(
                        leader,
                        Message::Alive(sessions),
                        self.config.timing.election_timeout,
                    )
                    .await?
            }
        };
        self.published.applied(index).await;
        Ok(())
    }

    /// Restarts the timers of sessions, and returns the commit index. Works only on the raft leader.
    pub(crate) async fn keep_alive(&self, sessions: Vec<SessionId>) -> Result<u64, Unavailable> {
        let now = self.now();
        for session in sessions {
            lock(&self.expiry).heard(session, now);
        }
        Ok(self.confirm().await?.index())
    }
}
