//! A ZooKeeper session lasts for at least its time-out, and for as long as its client is served. Once the faults have
//! healed, the sessions of silent clients expire.
//!
//! A single successful reply does not guarantee that the session survives, because the raft leader may already have
//! decided to expire it. A client therefore counts as served only when its writes have succeeded without a break for a
//! whole time-out.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Instant;
use zookeeper_core::SessionId;

use crate::Violation;

const NAME: &str = "expiry";
/// The time-out of all sessions, which is the shortest that the default settings allow.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(4);
/// A gap this long between two acknowledged writes counts as a break in service.
const BREAK: Duration = Duration::from_millis(500);

/// Tracks the sessions that clients are trying to keep alive.
#[derive(Debug, Default)]
pub(crate) struct Expiry {
    /// How many sessions have expired although their clients wanted to keep them.
    pub(crate) expired: u64,
    lives: BTreeMap<SessionId, Life>,
}

#[derive(Debug)]
struct Life {
    asked_at: Instant,
    served_since: Instant,
    served_at: Instant,
}

impl Expiry {
    pub(crate) fn opened(&mut self, session: SessionId, asked_at: Instant) {
        self.lives.insert(session, Life { asked_at, served_since: asked_at, served_at: asked_at });
    }

    pub(crate) fn served(&mut self, session: SessionId, now: Instant) {
        if let Some(life) = self.lives.get_mut(&session)
            && now >= std::mem::replace(&mut life.served_at, now) + BREAK
        {
            life.served_since = now;
        }
    }

    /// The client has asked to close the session, which may therefore end at any time.
    pub(crate) fn released(&mut self, session: SessionId) {
        self.lives.remove(&session);
    }

    pub(crate) fn ended(&mut self, session: SessionId, now: Instant) -> Result<(), Violation> {
        let Some(life) = self.lives.remove(&session) else { return Ok(()) };
        self.expired += 1;
        let is_served = now < life.served_at + BREAK && now >= life.served_since + TIMEOUT;
        Violation::unless(now >= life.asked_at + TIMEOUT && !is_served, NAME, || {
            format!("session {session} ended too early, at {now:?}: {life:?}")
        })
    }
}

/// Checks that silent sessions expire within three time-outs. That allows time for the last fault to end, and for a new
/// raft leader to restart the session timers.
pub(crate) fn check_silence(open: usize, silence: Duration) -> Result<(), Violation> {
    Violation::unless(open == 0 || silence < TIMEOUT * 3, NAME, || {
        format!("{open} sessions are still open after {silence:?} of silence")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_session_may_end_only_after_its_service_has() {
        let may_end = |seconds| {
            let (mut expiry, session) = (Expiry::default(), SessionId(1));
            expiry.opened(session, Instant::ZERO);
            (0..100).for_each(|tenth| expiry.served(session, Instant::from_millis(tenth * 100)));
            expiry.ended(session, Instant::from_secs(seconds)).is_ok()
        };
        assert_eq!([10, 14].map(may_end), [false, true]);
    }
}
