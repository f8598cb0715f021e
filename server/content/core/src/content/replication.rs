//! The work queue of roots whose copies have to be checked, and the back-off after a copy has failed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::content::Digest;
use model::{AgentId, Instant};

use super::Timer;
use crate::Context;

/// How long an agent that has failed to fetch a root is not asked to fetch it again.
const BACK_OFF: Duration = Duration::from_secs(30);
/// If so many agents have failed within that time, the fault is probably not theirs, and no further one is tried.
const MAX_FAILURES: usize = 3;

/// What remains to be done so that every root has its copies.
#[derive(Debug, Default)]
pub(super) struct Replication {
    /// The roots whose holders may have to change.
    queue: BTreeSet<Digest>,
    /// The roots that lack a copy, but have no source or no target for it.
    blocked: BTreeSet<Digest>,
    /// For each root, when each agent has last failed to fetch it.
    failures: BTreeMap<Digest, BTreeMap<AgentId, Instant>>,
}

impl Replication {
    pub(super) fn enqueue(&mut self, roots: impl IntoIterator<Item = Digest>) {
        self.queue.extend(roots);
    }

    /// The next root to check. It no longer counts as blocked, unless the check finds that again.
    pub(super) fn dequeue(&mut self) -> Option<Digest> {
        let root = self.queue.pop_first()?;
        self.blocked.remove(&root);
        Some(root)
    }

    pub(super) fn is_queued(&self, root: &Digest) -> bool {
        self.queue.contains(root)
    }

    /// Sets `root` aside until another agent becomes available.
    pub(super) fn block(&mut self, root: Digest) {
        self.blocked.insert(root);
    }

    /// Queues all blocked roots again.
    pub(super) fn unblock_all(&mut self) {
        self.queue.append(&mut self.blocked);
    }

    pub(super) fn record_failure(&mut self, root: Digest, agent: &AgentId, now: Instant) {
        self.failures.entry(root).or_default().insert(agent.clone(), now);
    }

    pub(super) fn has_failures(&self, root: &Digest) -> bool {
        self.failures.contains_key(root)
    }

    /// Returns whether `root` had any.
    pub(super) fn clear_failures(&mut self, root: &Digest) -> bool {
        self.failures.remove(root).is_some()
    }

    pub(super) fn clear_all_failures(&mut self) {
        self.failures.clear();
    }

    /// When `agent` has last failed to fetch `root`.
    pub(super) fn failed_at(&self, root: &Digest, agent: &AgentId) -> Option<Instant> {
        self.failures.get(root)?.get(agent).copied()
    }

    pub(super) fn is_backing_off(&self, root: &Digest, agent: &AgentId, now: Instant) -> bool {
        self.failed_at(root, agent).is_some_and(|at| now < at + BACK_OFF)
    }

    /// Whether so many agents have just failed that `root` has to wait.
    pub(super) fn has_too_many_failures(&self, root: &Digest, now: Instant) -> bool {
        self.back_off_ends(root, now).count() >= MAX_FAILURES
    }

    /// Has `root` checked again when the first of its back-offs ends.
    pub(super) fn schedule_retry(&self, cx: &mut Context, root: Digest) {
        if let Some(first) = self.back_off_ends(&root, cx.now).min() {
            cx.timers.arm(first, Timer::Retry(root));
        }
    }

    fn back_off_ends(&self, root: &Digest, now: Instant) -> impl Iterator<Item = Instant> {
        let failures = self.failures.get(root).into_iter().flat_map(BTreeMap::values);
        failures.map(|at| *at + BACK_OFF).filter(move |end| *end > now)
    }
}
