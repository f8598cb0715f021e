//! What a state machine must provide to run in a pipeline.

use model::{Instant, RecordWrite, Timestamp};

/// A simultaneous reading of the monotonic clock and the wall clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time, used for time-outs. It never goes backwards.
    pub instant: Instant,
    /// The wall clock, which may jump. Use it for times that are shown to people or that must remain valid after a
    /// restart.
    pub wall: Timestamp,
}

/// A deterministic state machine: the same state, time and command always produce the same effects.
pub trait Core {
    /// An input to the state machine.
    type Command;
    /// An output of the state machine.
    type Effect;
    /// A change to the state machine's durable state.
    type Write;
    /// Identifies a timer. Timers are never cancelled, so the core must ignore stale ones.
    type Timer: PartialEq;
    /// A read-only view of the state.
    type Snapshot;

    /// Applies one command.
    fn handle(&mut self, now: Now, command: Self::Command) -> Vec<Self::Effect>;

    /// Does the work that is needed once per batch rather than once per command.
    fn end_batch(&mut self) -> Vec<Self::Effect> {
        Vec::new()
    }

    /// Returns a read-only view of the state. This is cheap, because the maps are shared rather than copied.
    fn snapshot(&self) -> Self::Snapshot;

    /// Classifies an effect as a write, a timer or something else.
    fn classify(effect: Self::Effect) -> Output<Self::Write, Self::Timer, Self::Effect>;

    /// The command for a timer that is due.
    fn timer_fired(timer: Self::Timer) -> Self::Command;
}

/// An effect, classified by how the pipeline handles it.
#[derive(Debug)]
pub enum Output<W, T, E> {
    /// A write, and its size in bytes. The size counts towards the size limit of the batch that contains the write. The
    /// write must be durable before the batch's other effects run.
    Write(W, usize),
    /// A timer, which is delivered to the core as a command at the given time.
    Timer(Instant, T),
    /// Any other effect, which the driver carries out.
    Other(E),
}

impl<T, E> From<RecordWrite> for Output<RecordWrite, T, E> {
    fn from(write: RecordWrite) -> Self {
        let bytes = write.path.len() + write.value.as_ref().map_or(0, |value| value.len());
        Self::Write(write, bytes)
    }
}
