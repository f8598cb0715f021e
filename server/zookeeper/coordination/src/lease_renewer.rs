//! Maintains the lease and the session of this process: reports to the raft leader periodically, and opens a session
//! whenever the process has none.
//!
//! Leases are timed on the boot-time clock instead of raft's clock, because raft's clock stops while the machine
//! sleeps. A node that cannot keep up with the log, or whose disk is full, lets its session expire, so that a healthy
//! node takes over as Mesos and Marathon leader.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::OptionFuture;
use model::Instant;
use rand::RngExt as _;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tracing::{error, info, warn};
use zookeeper_core::lease::Holder;
use zookeeper_core::{Command, Election, Leader, SessionId};

use crate::cluster::{Member, has_healthy_majority};
use crate::grants::{Renewal, Report};
use crate::peer::Message;
use crate::raft::{LeaderId, node_of};
use crate::replica::Replica;
use crate::session_lease::SessionLease;
use crate::submitter::{Submitted, Submitter};

/// How long the lease must be missing before a warning is logged. Shorter lapses are harmless: they occur during a raft
/// election, or when this master has to wait for the CPU or the disk.
const LAPSE_WARNING_THRESHOLD: Duration = Duration::from_secs(1);

/// The task that maintains the lease and the session.
pub(crate) struct LeaseRenewer {
    replica: Arc<Replica>,
    session_lease: Arc<SessionLease>,
    submitter: Submitter,
    lease: Holder,
    /// The session that is being opened.
    opening: Option<(SessionId, Submitted)>,
    has_had_session: bool,
    /// A commit index that this node must catch up to, and when the node learned of it.
    target: Option<(u64, Instant)>,
    /// The last raft leader that answered this node, and the time of that answer.
    contact: Option<(LeaderId, Instant)>,
}

/// Generates the id of a new session.
///
/// The id is always positive, because ZooKeeper clients read it as a signed number and take zero to mean "no owner".
pub(crate) fn new_session() -> SessionId {
    SessionId(crate::random::generator().random::<u64>() >> 1 | 1)
}

impl Drop for LeaseRenewer {
    fn drop(&mut self) {
        self.end_lease();
        self.session_lease.ended().cancel();
    }
}

impl LeaseRenewer {
    pub(crate) fn new(
        replica: Arc<Replica>,
        session_lease: Arc<SessionLease>,
        submitter: Submitter,
    ) -> Self {
        let lease = Holder::default();
        Self {
            replica,
            session_lease,
            submitter,
            lease,
            opening: None,
            has_had_session: false,
            target: None,
            contact: None,
        }
    }

    /// Maintains the lease until the future is dropped.
    pub(crate) async fn run(mut self) {
        let replica = Arc::clone(&self.replica);
        let mut ticks = interval(replica.config.timing.renewal_interval());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut lapse = Lapse { interval: ticks.period(), ..Lapse::default() };
        loop {
            let leader = replica.leader();
            // Renew the lease first, and check it afterwards. If the lease has expired at this point, the usual cause
            // is just that this task was scheduled late. Checking first would report an expiry even though the renewal
            // is about to restore the lease.
            if let Some(leader) = leader
                && let Some(renewal) = self.renew(leader).await
            {
                self.ensure_session(&renewal).await;
                self.publish_members(renewal.members);
                self.follow(renewal.leaders.unwrap_or_default());
            } else if self.contact.is_some_and(|(_, at)| self.is_long_ago(at)) {
                self.publish_members(Vec::new());
            }
            if self.has_had_session {
                self.check_lease(&mut lapse);
            }
            let opened = OptionFuture::from(self.opening.as_mut().map(|(_, opened)| opened));
            tokio::select! {
                _ = ticks.tick() => {}
                () = replica.leader_changed(leader) => {}
                Some(outcome) = opened => match self.opening.take() {
                    Some((session, _)) if outcome.is_ok() => self.opened(session),
                    Some(_) | None => return,
                },
            }
        }
    }

    /// Sends a status report to the raft leader, and extends the lease if the leader grants the renewal.
    async fn renew(&mut self, leader: LeaderId) -> Option<Renewal> {
        let (report, replica) = (self.report(), &self.replica);
        let (timing, sent) = (replica.config.timing, replica.now());
        let (renewal, duration) = if leader.node_id == replica.identity.id {
            let renewal = replica.grant(leader.node_id, report).await.ok()?;
            replica.close_expired_sessions();
            (renewal, timing.quorum_lease())
        } else {
            let call = replica.peers.call(leader.node_id, Message::Renew(report));
            tokio::select! {
                renewal = timeout(timing.quorum_lease(), call) => (renewal.ok()?.ok()?, timing.renewal_lease()),
                () = replica.leader_changed(Some(leader)) => return None,
            }
        };
        replica.renewed.notify_waiters();
        if renewal.is_granted {
            self.lease.confirmed(sent, duration);
            self.session_lease.hold(&self.lease);
        }
        if self.contact.replace((leader, sent)).is_none_or(|(before, _)| before != leader) {
            info!("master {} is the raft leader in term {}", node_of(leader.node_id), leader.term);
        }
        Some(renewal)
    }

    fn report(&self) -> Report {
        let is_stuck = self
            .target
            .is_some_and(|(index, since)| self.reached() < index && self.is_long_ago(since));
        let can_lead = !is_stuck && !self.should_step_down(&self.replica.members.borrow());
        Report {
            session: can_lead.then(|| self.session_lease.session()),
            applied: self.replica.published.index(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            newest_format: self.replica.config.newest_format,
            is_disk_full: self.replica.log.storage().is_full(),
        }
    }

    /// The log index up to which this node has kept up.
    ///
    /// Raft applies committed entries before they are on this node's disk. But a follower whose disk hangs gets further
    /// entries only each time that the leader's request has timed out, which is far too slow to lead with.
    fn reached(&self) -> u64 {
        let applied = self.replica.published.index();
        let is_follower =
            self.replica.leader().is_some_and(|it| it.node_id != self.replica.identity.id);
        match self.replica.log.first_unwritten().filter(|_| is_follower) {
            Some(unwritten) => applied.min(unwritten.saturating_sub(1)),
            None => applied,
        }
    }

    /// Whether this node should step down as leader. True if its disk is full and the other members form a healthy
    /// majority. Without such a majority, the node remains the leader so that reads still work.
    fn should_step_down(&self, members: &[Member]) -> bool {
        self.replica.log.storage().is_full()
            && has_healthy_majority(members, self.replica.config.node)
    }

    fn is_long_ago(&self, time: Instant) -> bool {
        self.replica.now() >= time + self.replica.config.timing.stall_timeout()
    }

    /// Starts opening a session if this process has none and is healthy enough to lead.
    async fn ensure_session(&mut self, renewal: &Renewal) {
        let newest = (renewal.committed, self.replica.now());
        if self.reached() < self.target.get_or_insert(newest).0 {
            return;
        }
        self.target = Some(newest);
        let (state, node) = (self.replica.published.state(), self.replica.config.node);
        if self.opening.is_some() || state.session(self.session_lease.session()).is_some() {
            return;
        }
        self.end_lease();
        let is_superseded = self.session_lease.identity().borrow().is_superseded;
        if is_superseded
            || self.session_lease.is_closing()
            || !renewal.is_founded
            || self.should_step_down(&renewal.members)
        {
            return;
        }
        if self.has_had_session && state.sessions().any(|(_, session)| session.node == node) {
            error!(
                "another process has started as master {node}; this process will not lead again"
            );
            self.session_lease.superseded();
            return;
        }
        let session = new_session();
        let proposal = self.replica.proposal(Command::OpenSession { session, node });
        self.opening = Some((session, self.submitter.submit(proposal).await));
    }

    fn opened(&mut self, session: SessionId) {
        if std::mem::replace(&mut self.has_had_session, true) {
            let closed = self.session_lease.session();
            warn!(session.id = %session, "session {closed} was closed and replaced by session {session}");
        }
        self.session_lease.reopened(session);
    }

    fn end_lease(&mut self) {
        self.lease.ended();
        self.session_lease.hold(&self.lease);
        self.session_lease.notice_lapse();
    }

    /// Publishes the election winners in `leaders`, even if this node's log does not show them yet. This lets the node
    /// forward requests to the new leaders without waiting for its log.
    fn follow(&self, leaders: [Option<Leader>; 2]) {
        for (election, leader) in Election::ALL.into_iter().zip(leaders) {
            let Some(leader) = leader else { continue };
            let status = self.replica.published.election_status(election);
            let is_newer =
                status.leader.borrow().as_ref().is_none_or(|known| known.epoch < leader.epoch);
            // Skip elections that this node has won. This node must not start leading until it has applied the log
            // entry that made it the winner.
            if is_newer && leader.session != Some(self.session_lease.session()) {
                status.publish(Some(leader));
            }
        }
    }

    fn publish_members(&self, members: Vec<Member>) {
        crate::raft::send_if_changed(&self.replica.members, members);
    }

    /// While this node has no lease, suspends any Mesos or Marathon leader that runs on it. Logs a warning if the lapse
    /// persists.
    fn check_lease(&self, lapse: &mut Lapse) {
        let now = self.session_lease.now();
        self.session_lease.notice_lapse();
        match lapse.check(now, self.session_lease.is_held()) {
            Some(LapseReport::Ongoing(time)) => warn!(
                "this node has been unable to renew its lease for {time:?}; until it can, it launches nothing and \
                 answers no requests; check its CPU and disk, and whether it can reach the other masters"
            ),
            Some(LapseReport::Ended(time)) => warn!(
                "this node has regained its lease after {time:?}, during which it launched nothing and answered no requests"
            ),
            None => {}
        }
    }
}

/// Tracks how long this node has been without its lease, to decide what to log.
#[derive(Debug, Default)]
struct Lapse {
    /// The time of the last check that found the lease held. If the lease has never been held, this is the time of the
    /// first check.
    since: Option<Instant>,
    is_logged: bool,
    /// The time between two checks, which is no sign of a lapse.
    interval: Duration,
}

#[derive(Debug, PartialEq, Eq)]
enum LapseReport {
    Ongoing(Duration),
    Ended(Duration),
}

impl Lapse {
    fn check(&mut self, now: Instant, is_held: bool) -> Option<LapseReport> {
        let time = now.duration_since(*self.since.get_or_insert(now));
        let is_long = self.is_logged || time >= LAPSE_WARNING_THRESHOLD + self.interval;
        if is_held {
            // Report the end of a long lapse even if the start of the lapse was never logged. The start goes unlogged
            // if the process was paused, and then renewed the lease on resuming, before any check saw that the lease
            // had expired.
            (self.since, self.is_logged) = (Some(now), false);
            return is_long.then_some(LapseReport::Ended(time));
        }
        let is_due = is_long && !self.is_logged;
        self.is_logged |= is_due;
        is_due.then_some(LapseReport::Ongoing(time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_time_between_two_checks_is_no_lapse() {
        let mut lapse = Lapse { interval: Duration::from_millis(1_250), ..Lapse::default() };
        let reports = [0, 1_250, 2_500, 9_000]
            .map(|it| lapse.check(Instant::from_millis(it), true).is_some());
        assert_eq!(reports, [false, false, false, true]);
    }

    #[test]
    fn only_a_long_lapse_is_reported_once_at_its_start_and_once_at_its_end() {
        let at = Instant::from_millis;
        let mut lapse = Lapse::default();
        for (millis, is_held) in
            [(0, true), (100, false), (900, false), (950, true), (1_050, true), (1_200, false)]
        {
            assert_eq!(lapse.check(at(millis), is_held), None, "{millis}");
        }
        assert_eq!(
            lapse.check(at(2_150), false),
            Some(LapseReport::Ongoing(Duration::from_millis(1_100)))
        );
        assert_eq!(lapse.check(at(2_400), false), None, "a lapse must be reported only once");
        assert_eq!(lapse.check(at(3_050), true), Some(LapseReport::Ended(Duration::from_secs(2))));
        assert_eq!(lapse.check(at(3_150), true), None);
    }

    #[test]
    fn a_paused_process_reports_the_lapse_when_it_resumes() {
        let at = Instant::from_secs;
        let mut lapse = Lapse::default();
        assert_eq!(lapse.check(at(1), true), None);
        assert_eq!(lapse.check(at(18), true), Some(LapseReport::Ended(Duration::from_secs(17))));
    }
}
