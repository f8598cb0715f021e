//! What a state machine must provide to run in a pipeline.

use model::{Instant, RecordWrite, Timestamp};

/// One moment on both clocks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Now {
    /// For time-outs; never goes back.
    pub instant: Instant,
    /// For times that people read or that outlast a restart; may jump.
    pub wall: Timestamp,
}

/// A state machine that decides what must happen. Equal states, times and commands give equal effects.
pub trait Core {
    /// Its input.
    type Command;
    /// Its output.
    type Effect;
    /// A change of its durable state.
    type Write;
    /// Says what is due. Timers are never disarmed, so the core must ignore those that no longer matter.
    type Timer: PartialEq;
    /// Its state for readers.
    type Snapshot;

    /// Applies one command.
    fn handle(&mut self, now: Now, command: Self::Command) -> Vec<Self::Effect>;

    /// Does the work that is needed only once for many commands.
    fn end_batch(&mut self) -> Vec<Self::Effect> {
        Vec::new()
    }

    /// Returns the state for readers; cheap, because its maps are shared.
    fn snapshot(&self) -> Self::Snapshot;

    /// Tells writes and timers from other effects.
    fn classify(effect: Self::Effect) -> Output<Self::Write, Self::Timer, Self::Effect>;

    /// The command for a timer that is due.
    fn timer_fired(timer: Self::Timer) -> Self::Command;
}

/// An effect, by what the pipeline does with it.
#[derive(Debug)]
pub enum Output<W, T, E> {
    /// Must be durable before anything else of its batch happens. The number counts towards the batch's size limit.
    Write(W, usize),
    /// Comes back as a command at this time.
    Timer(Instant, T),
    /// Is carried out by the driver.
    Other(E),
}

impl<T, E> From<RecordWrite> for Output<RecordWrite, T, E> {
    fn from(write: RecordWrite) -> Self {
        let bytes = write.path.len() + write.value.as_ref().map_or(0, |value| value.len());
        Self::Write(write, bytes)
    }
}
