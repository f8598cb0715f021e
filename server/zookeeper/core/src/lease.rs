//! Lease timing: how long a process may act, and when its session is closed.
//!
//! There is one pure state machine for each side. [`Holder`] runs in the process that holds the lease and tracks how
//! long that process may act. [`Deadlines`] runs on the raft leader and determines which sessions must be closed.
//! Neither reads a clock: callers pass in the time from their own machine's boot-time clock.
//!
//! Invariant: a holder's lease expires before the raft leader closes the holder's session for missed renewals. This is
//! true no matter how long a message is delayed or a process is paused, provided that no clock drifts by more than 10%.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Instant;

use crate::SessionId;

#[cfg(test)]
mod tests;

/// Raft and lease intervals. All are fixed fractions or multiples of the election time-out, which must be the same on
/// every master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// After hearing from the raft leader, a voter refuses to vote for another candidate for this long.
    pub election_timeout: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self { election_timeout: Duration::from_millis(400) }
    }
}

impl Timing {
    /// How often the raft leader contacts an idle follower while its own renewals fail.
    pub fn heartbeat_interval(self) -> Duration {
        self.election_timeout / 5
    }

    /// How often a process renews its lease.
    pub fn renewal_interval(self) -> Duration {
        self.election_timeout / 4
    }

    /// Length of the raft leader's own lease, counted from when it asked a quorum to confirm its leadership.
    pub fn quorum_lease(self) -> Duration {
        self.election_timeout * 4 / 5
    }

    /// Length of the lease on nodes other than the raft leader. The lease starts at the time when the node sent its
    /// last successful renewal request.
    pub fn renewal_lease(self) -> Duration {
        self.election_timeout * 6 / 5
    }

    /// How long the raft leader waits after a session's last renewal before closing the session.
    pub fn session_timeout(self) -> Duration {
        self.election_timeout * 3 / 2
    }

    /// How long a disk operation may stall before it counts as stuck.
    pub fn stall_timeout(self) -> Duration {
        self.election_timeout * 5
    }
}

/// The lease of one process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Holder {
    until: Instant,
}

impl Holder {
    /// Extends the lease when a response arrives. `sent` is the time at which the request was sent. Late and reordered
    /// responses never shorten the lease.
    pub fn confirmed(&mut self, sent: Instant, length: Duration) {
        self.until = self.until.max(sent + length);
    }

    /// Ends the lease, because the session is closed.
    pub fn ended(&mut self) {
        self.until = Instant::ZERO;
    }

    /// When the lease expires. From this moment on the process must not act.
    pub const fn until(&self) -> Instant {
        self.until
    }

    /// Whether the process may act at `now`.
    pub fn is_held(&self, now: Instant) -> bool {
        now < self.until
    }
}

/// The deadline of each session that belongs to another node. When a deadline passes, the raft leader closes the
/// session.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Deadlines {
    timing: Timing,
    by_session: BTreeMap<SessionId, Deadline>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Deadline {
    at: Instant,
    /// Whether a proposal to close the session is pending. It may commit at any moment.
    is_closing: bool,
    /// When the last renewal that was granted had arrived.
    renewed_at: Option<Instant>,
}

impl Deadlines {
    /// Creates the deadlines for a new raft leader. Every session gets the full time-out.
    pub fn new(timing: Timing) -> Self {
        Self { timing, by_session: BTreeMap::new() }
    }

    /// Updates the list of open sessions. A new session gets the full time-out, counted from `now`. Sessions that are
    /// no longer open are forgotten.
    pub fn observe(&mut self, open: impl IntoIterator<Item = SessionId>, now: Instant) {
        let fresh = Deadline {
            at: now + self.timing.session_timeout(),
            is_closing: false,
            renewed_at: None,
        };
        let mut before = std::mem::take(&mut self.by_session);
        for session in open {
            self.by_session.insert(session, before.remove(&session).unwrap_or(fresh));
        }
    }

    /// Extends the deadline of a session whose renewal was received at `now`. Returns false if the renewal must be
    /// refused, because the session is unknown or being closed.
    pub fn renewed(&mut self, session: SessionId, now: Instant) -> bool {
        match self.by_session.get_mut(&session) {
            Some(Deadline { at, is_closing: false, renewed_at }) => {
                *renewed_at = Some(now);
                *at = (*at).max(now + self.timing.session_timeout());
                true
            }
            Some(Deadline { is_closing: true, .. }) | None => false,
        }
    }

    /// Returns whether the answer to a renewal that arrives `now` can wait for one renewal interval. If so, the holder has
    /// as much of its lease left by then as the raft leader has of its own, and the wait does not count against its session.
    pub fn postpone(&mut self, session: SessionId, now: Instant) -> bool {
        let timing = self.timing;
        let spare = timing.renewal_lease() - timing.quorum_lease();
        match self.by_session.get_mut(&session) {
            Some(Deadline { at, renewed_at: Some(last), .. }) if now < *last + spare => {
                *at = (*at).max(now + timing.session_timeout());
                true
            }
            Some(_) | None => false,
        }
    }

    /// Gives the full time-out to every session that is not being closed.
    pub fn restart(&mut self, now: Instant) {
        for deadline in self.by_session.values_mut().filter(|it| !it.is_closing) {
            deadline.at = deadline.at.max(now + self.timing.session_timeout());
        }
    }

    /// Makes the former raft leader's session expire sooner. The session's time-out is now counted from `last_heard`,
    /// the time when this node last heard from that leader. By the time an election has finished, the new deadline has
    /// usually passed.
    pub fn leader_replaced(&mut self, session: SessionId, last_heard: Instant) {
        if let Some(deadline) = self.by_session.get_mut(&session) {
            deadline.at = deadline.at.min(last_heard + self.timing.session_timeout());
        }
    }

    /// Records that a proposal to close the session is pending. If the proposal is not applied by `until`, the session
    /// is again due to be closed.
    pub fn closing(&mut self, session: SessionId, until: Instant) {
        if let Some(deadline) = self.by_session.get_mut(&session) {
            *deadline = Deadline { at: until, is_closing: true, renewed_at: None };
        }
    }

    /// The sessions that must be closed now, sorted by id.
    pub fn due(&self, now: Instant) -> impl Iterator<Item = SessionId> {
        self.by_session.iter().filter(move |(_, deadline)| deadline.at <= now).map(|(id, _)| *id)
    }
}
