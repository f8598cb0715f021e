//! Applies commands in batches, and holds back the results of each batch until its writes are durable.
//!
//! The next batches are applied in the meantime. If a write fails, the driver drops the pipeline, and with it all state
//! that was not durable.
//!
//! Invariant: batches are released in order, and a batch is released only after its own writes and all earlier writes
//! are durable.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::fmt;

use model::Instant;

use crate::timers::Timers;
use crate::{Core, Now, Output};

/// Maximum number of commands in one batch.
pub const BATCH_COMMANDS: usize = 1_024;
/// A batch is closed once its writes reach this size, which is well below the limit for one proposal.
const BATCH_BYTES: usize = 16 << 20;
/// Maximum number of applied batches whose results are still being held back.
const MAX_IN_FLIGHT: usize = 8;

/// A core with its waiting commands, its timers and its unreleased batches.
pub struct Pipeline<C: Core> {
    core: C,
    waiting: VecDeque<C::Command>,
    timers: Timers<C::Timer>,
    in_flight: VecDeque<Batch<C>>,
}

/// The results of a batch. The driver publishes the snapshot before it carries out the effects, so that clients can
/// read their own writes.
#[derive(Debug, PartialEq, Eq)]
pub struct Released<S, E> {
    /// The state after the batch.
    pub snapshot: S,
    /// The effects to carry out, other than writes and timers.
    pub effects: Vec<E>,
}

struct Batch<C: Core> {
    is_durable: bool,
    timers: Vec<(Instant, C::Timer)>,
    results: Released<C::Snapshot, C::Effect>,
}

/// The effects of a batch that is still open.
struct Outputs<C: Core> {
    writes: Vec<C::Write>,
    bytes: usize,
    timers: Vec<(Instant, C::Timer)>,
    others: Vec<C::Effect>,
}

impl<C: Core> Pipeline<C> {
    /// Creates a pipeline. The current state of `core` must already be durable.
    pub const fn new(core: C) -> Self {
        Self { core, waiting: VecDeque::new(), timers: Timers::new(), in_flight: VecDeque::new() }
    }

    /// The core, whose state may not be durable yet.
    pub const fn core(&self) -> &C {
        &self.core
    }

    /// Queues commands for the next batches.
    pub fn push(&mut self, commands: impl IntoIterator<Item = C::Command>) {
        self.waiting.extend(commands);
    }

    /// Queues a command ahead of all others.
    pub fn push_front(&mut self, command: C::Command) {
        self.waiting.push_front(command);
    }

    /// When the next timer is due.
    pub fn next_timer(&self) -> Option<Instant> {
        self.timers.next()
    }

    /// Queues the commands of all timers that are due.
    pub fn fire_timers(&mut self, now: Instant) {
        self.waiting.extend(self.timers.take_due(now).map(C::timer_fired));
    }

    /// Whether any commands are queued.
    pub fn has_commands(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Whether the maximum number of batches is already waiting to be released. If so, no further batch can be applied
    /// yet.
    pub fn is_full(&self) -> bool {
        self.in_flight.len() >= MAX_IN_FLIGHT
    }

    /// Applies the queued commands as one batch, and returns the batch's writes. If the batch has writes, the driver
    /// must store them atomically and then call [`Self::committed`].
    #[must_use]
    pub fn apply_batch(&mut self, clock: impl Fn() -> Now) -> Vec<C::Write> {
        let mut outputs = Outputs::of(Vec::new());
        for _ in 0..BATCH_COMMANDS {
            let Some(command) = self.waiting.pop_front() else { break };
            outputs.add(self.core.handle(clock(), command));
            if outputs.bytes >= BATCH_BYTES {
                break;
            }
        }
        outputs.add(self.core.end_batch());
        self.close(outputs)
    }

    /// Like [`Self::apply_batch`], but takes the effects that a core produced during recovery instead of applying
    /// commands.
    #[must_use]
    pub fn begin_with(&mut self, effects: Vec<C::Effect>) -> Vec<C::Write> {
        self.close(Outputs::of(effects))
    }

    fn close(&mut self, Outputs { writes, timers, others, .. }: Outputs<C>) -> Vec<C::Write> {
        let results = Released { snapshot: self.core.snapshot(), effects: others };
        self.in_flight.push_back(Batch { is_durable: writes.is_empty(), timers, results });
        writes
    }

    /// Reports that the oldest outstanding writes are durable.
    pub fn committed(&mut self) {
        if let Some(batch) = self.in_flight.iter_mut().find(|batch| !batch.is_durable) {
            batch.is_durable = true;
        }
    }

    /// Whether [`Self::release`] would return a batch.
    pub fn can_release(&self) -> bool {
        self.in_flight.front().is_some_and(|batch| batch.is_durable)
    }

    /// Returns the oldest batch if it is durable, and arms its timers.
    pub fn release(&mut self) -> Option<Released<C::Snapshot, C::Effect>> {
        let batch = self.in_flight.pop_front_if(|batch| batch.is_durable)?;
        for (at, timer) in batch.timers {
            self.timers.arm(at, timer);
        }
        Some(batch.results)
    }
}

impl<C: Core> Outputs<C> {
    fn of(effects: Vec<C::Effect>) -> Self {
        let mut outputs =
            Self { writes: Vec::new(), bytes: 0, timers: Vec::new(), others: Vec::new() };
        outputs.add(effects);
        outputs
    }

    fn add(&mut self, effects: Vec<C::Effect>) {
        for effect in effects {
            match C::classify(effect) {
                Output::Write(write, bytes) => {
                    self.bytes += bytes;
                    self.writes.push(write);
                }
                Output::Timer(at, timer) => self.timers.push((at, timer)),
                Output::Other(effect) => self.others.push(effect),
            }
        }
    }
}

impl<C: Core> fmt::Debug for Pipeline<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pipeline")
            .field("waiting", &self.waiting.len())
            .field("in_flight", &self.in_flight.len())
            .finish_non_exhaustive()
    }
}
