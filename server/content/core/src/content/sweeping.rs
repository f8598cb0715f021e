//! Garbage collection: deletes the items that nothing needs any more.
//!
//! **Invariant:** an item is swept only after a fresh look at all definitions, and only when this leader itself has seen
//! it unneeded for the whole grace period. So neither a restored backup nor a jump of the clock deletes anything early.

use std::collections::BTreeMap;
use std::time::Duration;

use model::Instant;
use model::content::Digest;

use super::{Content, Needs, Timer};
use crate::records::Path;
use crate::{Context, Event, Item, Kind};

const LONGEST_GRACE: Duration = Duration::from_secs(86_400);
/// A client needs some time from its upload to its deployment.
const SHORTEST_GRACE: Duration = Duration::from_secs(10);
const LONGEST_REVIEW_INTERVAL: Duration = Duration::from_secs(60);
/// Keeps the writes of one command well below the size of a log entry.
const MAX_WRITES: usize = 1_000;

/// How long unneeded items are kept, and for how long each has been unneeded.
#[derive(Debug)]
pub(super) struct Retention {
    keep_volumes_for: Duration,
    /// Since when this leader has seen each item unneeded. Unlike the record, this does not depend on a wall clock.
    idle_since: BTreeMap<Digest, Instant>,
}

impl Retention {
    pub(super) const fn new(keep_volumes_for: Duration) -> Self {
        Self { keep_volumes_for, idle_since: BTreeMap::new() }
    }

    pub(super) fn schedule_review(&self, cx: &mut Context) {
        cx.timers.arm(cx.now + (self.grace() / 4).min(LONGEST_REVIEW_INTERVAL), Timer::Review);
    }

    /// Gives `root` a whole new grace period when it is next seen unneeded.
    pub(super) fn reset(&mut self, root: &Digest) {
        self.idle_since.remove(root);
    }

    /// Notes that `root` is unneeded, and returns for how long this leader has seen it so.
    fn mark_idle(&mut self, root: Digest, now: Instant) -> Duration {
        now.duration_since(*self.idle_since.entry(root).or_insert(now))
    }

    /// Whether an item that has been `idle` for so long may be deleted.
    fn has_expired(&self, cx: &Context, item: &Item, idle: Duration) -> bool {
        let Some(since) = item.unneeded_since else { return false };
        let millis = cx.wall.as_millis() - since.as_millis();
        let recorded_age = Duration::from_millis(u64::try_from(millis).unwrap_or(0));
        // An item that only an inventory has revealed may belong to definitions that a restore has lost. So it is kept
        // for as long as a volume without an owner.
        let is_kept = item.kind == Kind::Unknown && recorded_age.max(idle) < self.keep_volumes_for;
        idle >= self.grace() && !is_kept
    }

    fn grace(&self) -> Duration {
        self.keep_volumes_for.clamp(SHORTEST_GRACE, LONGEST_GRACE)
    }
}

impl Content {
    /// A definition that names `root` has been stored.
    pub fn need(&mut self, cx: &mut Context, root: Digest) {
        self.retention.reset(&root);
        if self.snapshot.items.get(&root).is_some_and(|item| !item.is_needed()) {
            // It may have been swept before, and have come back in an inventory.
            let leftover = self.offsite.cancel_deletion(cx, root);
            self.update(cx, root, |item| {
                item.unneeded_since = None;
                item.saved = item.saved.take().or(leftover);
            });
        }
    }

    /// Whether enough is known of the agents and the definitions to delete anything.
    pub(super) fn may_sweep(&self, needs: &dyn Needs) -> bool {
        self.knows_all_agents
            && !self.snapshot.is_calling
            && !self.is_read_only_restore
            && !needs.is_resyncing()
    }

    /// The periodic pass, which marks each item as needed or not, and sweeps those that have expired.
    pub(super) fn review(&mut self, cx: &mut Context, needs: &dyn Needs) {
        self.retention.schedule_review(cx);
        let (needed, wall, effects_before) = (needs.roots(), cx.wall, cx.effect_count());
        for (root, item) in self.snapshot.items.clone() {
            if cx.effect_count() - effects_before >= MAX_WRITES {
                break;
            }
            if needed.contains(&root) || item.tags().next().is_some() {
                self.need(cx, root);
                continue;
            }
            let idle = self.retention.mark_idle(root, cx.now);
            if item.is_needed() {
                self.update(cx, root, |item| item.unneeded_since = Some(wall));
            } else if self.retention.has_expired(cx, &item, idle) && self.may_sweep(needs) {
                self.sweep(cx, root);
            }
        }
        cx.emit_all(self.snapshot.unwritten.keys().cloned().map(Event::ReviewTies));
    }

    /// Deletes an item. If a holder misses its release, its next inventory brings the item back with an unknown kind.
    pub(super) fn sweep(&mut self, cx: &mut Context, root: Digest) {
        let Some(item) = self.snapshot.items.get(&root).cloned() else { return };
        tracing::info!("deleting {root} from the store, since nothing needs it");
        self.offsite.schedule_deletion(cx, root, &item);
        let holders = self.snapshot.live_holders(&root).map(|(id, _)| id);
        let agents = Vec::from_iter(holders.chain(self.agents.fetching(&root)).cloned());
        self.snapshot.set(root, None);
        cx.persist(Path::Item(root).delete());
        for agent in &agents {
            self.release(cx, agent, root);
        }
        self.snapshot.copying.remove(&root);
        self.snapshot.problems.remove(&root);
        self.retention.reset(&root);
        self.replication.clear_failures(&root);
        self.replication.enqueue([root]);
    }
}
