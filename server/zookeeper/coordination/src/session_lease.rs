//! This process's session and its lease. Together they determine whether the process may currently act as a leader.
//!
//! `lease_renewer.rs` updates this state, and the Mesos and Marathon leaders read it. Readers compare the deadline with
//! the clock themselves, so a process that was asleep sees that its lease has expired without having to be notified.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use model::Instant;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use zookeeper_core::lease::Holder;
use zookeeper_core::{Fence, SessionId};

use crate::raft::Published;

/// Reads the boot-time clock.
pub(crate) type BootClock = Arc<dyn Fn() -> Instant + Send + Sync>;

/// The current session of this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) session: SessionId,
    /// A newer process has opened a session with the same master identity, so this process no longer takes part in
    /// elections.
    pub(crate) is_superseded: bool,
}

/// The session and the lease, shared by all components of this process.
pub(crate) struct SessionLease {
    clock: BootClock,
    published: Arc<Published>,
    /// When the lease expires, in nanoseconds on the boot-time clock.
    until: AtomicU64,
    /// The id of the last session that this process has asked to close.
    given_up: AtomicU64,
    /// Whether the lease was held at the last check. Tasks that wait for the lease subscribe to this channel.
    held_at_last_check: watch::Sender<bool>,
    identity: watch::Sender<Identity>,
    /// The process is shutting down: its session will not be replaced.
    is_closing: AtomicBool,
    /// Cancelled when the lease renewer has stopped. After that, the lease is never held again.
    ended: CancellationToken,
}

impl fmt::Debug for SessionLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionLease")
            .field("identity", &*self.identity.borrow())
            .finish_non_exhaustive()
    }
}

impl SessionLease {
    /// Starts without a lease.
    pub(crate) fn new(session: SessionId, clock: BootClock, published: Arc<Published>) -> Self {
        Self {
            clock,
            published,
            until: AtomicU64::new(0),
            given_up: AtomicU64::new(0),
            held_at_last_check: watch::Sender::new(false),
            identity: watch::Sender::new(Identity { session, is_superseded: false }),
            is_closing: AtomicBool::new(false),
            ended: CancellationToken::new(),
        }
    }

    pub(crate) fn now(&self) -> Instant {
        (self.clock)()
    }

    pub(crate) fn session(&self) -> SessionId {
        self.identity.borrow().session
    }

    pub(crate) fn identity(&self) -> watch::Receiver<Identity> {
        self.identity.subscribe()
    }

    pub(crate) fn ended(&self) -> &CancellationToken {
        &self.ended
    }

    /// Whether the lease is currently valid, so that the process may act as a leader.
    pub(crate) fn is_held(&self) -> bool {
        // Load the deadline first, then read the clock. If the process is suspended between the two reads, whichever
        // value was read first is stale. A stale deadline errs on the safe side, whereas a stale clock reading could
        // make an expired lease look valid.
        let until = self.until.load(Ordering::Acquire);
        self.now().as_nanos() < until
    }

    /// Publishes the new deadline of the lease.
    pub(crate) fn hold(&self, lease: &Holder) {
        let had_lapsed = !self.is_held();
        self.until.store(lease.until().as_nanos(), Ordering::Release);
        if had_lapsed && self.is_held() {
            // Wake the tasks that are waiting for the lease. Do so even if `held_at_last_check` is still `true`, which
            // happens when no check noticed that the lease had lapsed.
            self.held_at_last_check.send_replace(true);
        }
    }

    /// If the lease has lapsed, notifies the waiters. Each lapse is reported only once.
    pub(crate) fn notice_lapse(&self) {
        if !self.is_held() {
            self.held_at_last_check.send_if_modified(|held| std::mem::replace(held, false));
        }
    }

    /// Stops using the current session and returns its id. Call this before closing the session. Otherwise another
    /// master could see the session close first, and take over while this process still acts as leader.
    pub(crate) fn give_up(&self) -> SessionId {
        let session = self.session();
        self.given_up.store(session.0, Ordering::Release);
        session
    }

    /// Switches the process to a new session.
    pub(crate) fn reopened(&self, session: SessionId) {
        self.identity.send_replace(Identity { session, is_superseded: false });
    }

    /// Marks the process as shutting down: its session will not be replaced.
    pub(crate) fn closing(&self) {
        self.is_closing.store(true, Ordering::Release);
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Acquire)
    }

    /// Records that a newer process has replaced this one. This process will not get another session.
    pub(crate) fn superseded(&self) {
        self.identity.send_modify(|identity| identity.is_superseded = true);
    }
}

/// Tells whether the winner of an election may act as leader right now. Cheap to clone.
///
/// A leader that does not hold the lease is *suspended*: it keeps its state, but sends nothing and does not use that
/// state to answer requests. When the lease is renewed, the leader resumes where it left off. After the leader's term
/// has ended, this lease is never held again.
#[derive(Debug, Clone)]
pub struct Lease(Option<Arc<Leased>>);

#[derive(Debug)]
struct Leased {
    session_lease: Arc<SessionLease>,
    fence: Fence,
    withdrawn: CancellationToken,
}

impl Lease {
    pub(crate) fn new(
        session_lease: Arc<SessionLease>,
        fence: Fence,
        withdrawn: CancellationToken,
    ) -> Self {
        Self(Some(Arc::new(Leased { session_lease, fence, withdrawn })))
    }

    /// A lease that is always held, for components that do not take part in an election.
    pub const fn always() -> Self {
        Self(None)
    }

    /// Whether the leader may act right now.
    pub fn is_held(&self) -> bool {
        let Some(Leased { session_lease, fence, withdrawn }) = self.0.as_deref() else {
            return true;
        };
        session_lease.is_held()
            && !withdrawn.is_cancelled()
            && session_lease.given_up.load(Ordering::Acquire) != fence.session.0
            && session_lease.published.state().check_fence(fence).is_ok()
    }

    /// Resolves as soon as the leader may act, which may be immediately. Never resolves if the leadership is over.
    pub async fn held(&self) {
        let Some(Leased { session_lease, .. }) = self.0.as_deref() else { return };
        let mut held_at_last_check = session_lease.held_at_last_check.subscribe();
        while !self.is_held() {
            if held_at_last_check.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Resolves once the lease has expired, at most half a second after the expiry.
    ///
    /// To learn that the leadership is over, use [`crate::Leadership::lost`].
    pub async fn lapsed(&self) {
        let Some(Leased { session_lease, .. }) = self.0.as_deref() else {
            return std::future::pending().await;
        };
        let mut held_at_last_check = session_lease.held_at_last_check.subscribe();
        while self.is_held() {
            if held_at_last_check.changed().await.is_err() {
                return;
            }
        }
    }
}
