//! Checks ZooKeeper session expiry. A session must last for at least its time-out, and must never expire while its
//! client is being served. Once the simulated faults have ended, the sessions of silent clients must expire.
//!
//! A single successful reply does not guarantee that the session survives, because the raft leader may already have
//! decided to expire the session. A client therefore counts as being served only if its writes have succeeded without
//! interruption for a whole time-out period.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Instant;
use zookeeper_core::SessionId;

use crate::Violation;

const NAME: &str = "expiry";
/// The time-out of all sessions. It is the shortest time-out that the default settings allow.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(4);
/// A gap this long between two acknowledged writes counts as a break in service.
const SERVICE_GAP: Duration = Duration::from_millis(500);

/// Tracks the sessions that clients are trying to keep alive.
#[derive(Debug, Default)]
pub(crate) struct Expiry {
    /// How many sessions have expired although their clients wanted to keep them.
    pub(crate) expired: u64,
    sessions: BTreeMap<SessionId, SessionTimes>,
}

#[derive(Debug)]
struct SessionTimes {
    requested_at: Instant,
    served_since: Instant,
    served_at: Instant,
}

impl Expiry {
    pub(crate) fn opened(&mut self, session: SessionId, requested_at: Instant) {
        self.sessions.insert(
            session,
            SessionTimes { requested_at, served_since: requested_at, served_at: requested_at },
        );
    }

    pub(crate) fn served(&mut self, session: SessionId, now: Instant) {
        if let Some(times) = self.sessions.get_mut(&session)
            && now >= std::mem::replace(&mut times.served_at, now) + SERVICE_GAP
        {
            times.served_since = now;
        }
    }

    /// The client has asked to close the session, so the session may end at any time.
    pub(crate) fn released(&mut self, session: SessionId) {
        self.sessions.remove(&session);
    }

    pub(crate) fn ended(&mut self, session: SessionId, now: Instant) -> Result<(), Violation> {
        let Some(times) = self.sessions.remove(&session) else { return Ok(()) };
        self.expired += 1;
        let is_served = now < times.served_at + SERVICE_GAP && now >= times.served_since + TIMEOUT;
        Violation::unless(now >= times.requested_at + TIMEOUT && !is_served, NAME, || {
            format!("session {session} ended too early, at {now:?}: {times:?}")
        })
    }
}

/// Checks that a session whose client is silent expires within three times the session time-out. The extra time is
/// needed because the last injected fault may still be active, and because a new raft leader restarts the session
/// timers.
pub(crate) fn check_silence(open: usize, silence: Duration) -> Result<(), Violation> {
    Violation::unless(open == 0 || silence < TIMEOUT * 3, NAME, || {
        format!("{open} sessions are still open after {silence:?} of silence")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_may_expire_only_after_its_client_is_no_longer_served() {
        let may_end = |seconds| {
            let (mut expiry, session) = (Expiry::default(), SessionId(1));
            expiry.opened(session, Instant::ZERO);
            (0..100).for_each(|tenth| expiry.served(session, Instant::from_millis(tenth * 100)));
            expiry.ended(session, Instant::from_secs(seconds)).is_ok()
        };
        assert_eq!([10, 14].map(may_end), [false, true]);
    }
}
