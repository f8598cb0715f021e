//! Deletes what nothing needs any more.
//!
//! **Invariant:** an item is swept only on a fresh look at all definitions, and only after this very leader has known it as
//! unneeded for the whole grace. So neither a restored backup nor a jump of the clock deletes anything early.

use std::time::Duration;

use model::content::Digest;

use super::{Content, Needs, Timer};
use crate::records::Path;
use crate::{Context, Event, Kind};

const LONGEST_GRACE: Duration = Duration::from_secs(86_400);
/// A client needs some time from its upload to its deployment.
const SHORTEST_GRACE: Duration = Duration::from_secs(10);
const LONGEST_REVIEW_INTERVAL: Duration = Duration::from_secs(60);
/// Keeps the writes of one command well below the size of a log entry.
const MAX_WRITES: usize = 1_000;

impl Content {
    /// A definition that names `root` has been stored.
    pub fn need(&mut self, cx: &mut Context, root: Digest) {
        self.idle_since.remove(&root);
        if self.state.items.get(&root).is_some_and(|it| !it.is_needed()) {
            // It may have been swept once, and found again.
            let left = self.offsite_again(cx, root);
            self.update(cx, root, |it| {
                (it.unneeded_since, it.saved) = (None, it.saved.take().or(left))
            });
        }
    }

    fn grace(&self) -> Duration {
        self.keep_volumes_for.clamp(SHORTEST_GRACE, LONGEST_GRACE)
    }

    pub(super) fn review_later(&mut self, cx: &mut Context) {
        cx.timers.arm(cx.now + (self.grace() / 4).min(LONGEST_REVIEW_INTERVAL), Timer::Review);
    }

    pub(super) fn may_sweep(&self, needs: &dyn Needs) -> bool {
        self.is_complete && !self.state.is_calling && !self.is_rehearsal && !needs.is_resyncing()
    }

    pub(super) fn review(&mut self, cx: &mut Context, needs: &dyn Needs) {
        self.review_later(cx);
        let (needed, wall, before) = (needs.roots(), cx.wall, cx.effect_count());
        for (root, item) in self.state.items.clone() {
            if cx.effect_count() - before >= MAX_WRITES {
                break;
            }
            if needed.contains(&root) || item.tags().next().is_some() {
                self.need(cx, root);
                continue;
            }
            let idle = cx.now.duration_since(*self.idle_since.entry(root).or_insert(cx.now));
            let Some(since) = item.unneeded_since else {
                self.update(cx, root, |it| it.unneeded_since = Some(wall));
                continue;
            };
            // What was found may belong to definitions that a restore has lost, and is kept as long as a found volume.
            let age = Duration::from_millis(
                u64::try_from(wall.as_millis() - since.as_millis()).unwrap_or(0),
            );
            let is_kept = item.kind == Kind::Unknown && age.max(idle) < self.keep_volumes_for;
            if idle >= self.grace() && !is_kept && self.may_sweep(needs) {
                self.sweep(cx, root);
            }
        }
        cx.emit_all(self.state.unwritten.keys().cloned().map(Event::ReviewTies));
    }

    /// A holder that misses its release brings the item back in a survey, as one that was found.
    pub(super) fn sweep(&mut self, cx: &mut Context, root: Digest) {
        let Some(item) = self.state.items.get(&root).cloned() else { return };
        tracing::info!("deleting {root} from the store, since nothing needs it");
        self.leave_offsite(cx, root, &item);
        let holders = self.state.live_holders(&root).map(|(id, _)| id);
        let agents = Vec::from_iter(holders.chain(self.jobs.getting(&root)).cloned());
        self.state.set(root, None);
        cx.persist(Path::Item(root).delete());
        agents.iter().for_each(|it| self.release(cx, it, root));
        self.state.copying.remove(&root);
        self.state.problems.remove(&root);
        self.idle_since.remove(&root);
        self.failures.remove(&root);
        self.due.insert(root);
    }
}
