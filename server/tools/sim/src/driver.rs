//! Drives a [`Pipeline`] from the simulator's event queue. Keeps track of the pipeline's next run, which is called a
//! "turn". Also holds the writes that the disk has not accepted yet.

use std::time::Duration;

use model::Instant;
use runtime::{Core, Now, Pipeline};

#[derive(Debug)]
pub(crate) struct Driver<C: Core> {
    pub(crate) pipeline: Pipeline<C>,
    /// The writes of the last batch, held here until the disk accepts them.
    pub(crate) writes: Vec<C::Write>,
    /// When the earliest scheduled turn is due.
    next_turn: Option<Instant>,
}

impl<C: Core> Driver<C> {
    pub(crate) fn new(core: C, effects: Vec<C::Effect>) -> Self {
        let mut pipeline = Pipeline::new(core);
        Self { writes: pipeline.begin_with(effects), pipeline, next_turn: None }
    }

    fn may_apply(&self) -> bool {
        self.writes.is_empty() && !self.pipeline.is_full()
    }

    /// Schedules the next turn, and returns the delay until then. A turn applies one batch of queued commands. Returns
    /// `None` if no turn is needed or an earlier turn is already scheduled.
    pub(crate) fn plan_turn(&mut self, now: Instant, latency: Duration) -> Option<Duration> {
        let at = if self.pipeline.has_commands() {
            now + latency
        } else {
            self.pipeline.next_timer()?.max(now + latency)
        };
        let is_needed =
            self.may_apply() && self.next_turn.is_none_or(|planned| at < planned || planned <= now);
        is_needed.then(|| self.next_turn.insert(at).duration_since(now))
    }

    /// Applies the queued commands as one batch; returns whether a batch was applied.
    pub(crate) fn turn(&mut self, now: Now) -> bool {
        self.pipeline.fire_timers(now.instant);
        let has_batch = self.may_apply() && self.pipeline.has_commands();
        if has_batch {
            self.writes = self.pipeline.apply_batch(|| now);
        }
        has_batch
    }
}
