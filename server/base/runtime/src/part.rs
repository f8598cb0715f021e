//! The form of the parts that one scheduler runs together, such as its volumes and its network.
//!
//! A part has only its own state. The scheduler lends it a [`Context`] for each command, and afterwards carries out the
//! effects that the part has left there. So no part calls another, and the writes of all parts can share one log entry.

use std::fmt::Debug;
use std::ops::Deref;
use std::time::Duration;

use model::{AgentId, Instant, RecordWrite, Timestamp};

use crate::{Deadlines, Now};

/// A state machine inside a scheduler. Its commands are methods, which take a [`Context`] if they need one.
pub trait Part {
    /// Names what to check when a timer fires.
    type Timer: Ord + Clone + Debug;
    /// What it sends to an agent.
    type Message: Debug;
    /// What it tells the scheduler, which decides which other parts that concerns.
    type Event: Debug;
}

/// Something that a part asks of the scheduler. The writes of a command are committed before anything is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect<M, E> {
    /// Write a record.
    Persist(RecordWrite),
    /// Write a record ahead of the one that commits a change of apps in the same command.
    PersistAhead(RecordWrite),
    /// Send a message to an agent. It may be lost.
    Send(AgentId, M),
    /// Subscribe to [`model::copying::ROLE`]. The master relays messages to agents only for a framework with that role.
    JoinRole,
    /// Offers that were declined may be of use now.
    WantOffers,
    /// Something has happened that may concern other parts.
    Emit(E),
}

/// The effects of the part `P`.
pub type EffectOf<P> = Effect<<P as Part>::Message, <P as Part>::Event>;

/// All that a part has beside its own state: the time, its timers, and a place for its effects.
#[derive(Debug)]
pub struct Context<P: Part> {
    /// Monotonic time, for time-outs.
    pub now: Instant,
    /// The wall clock, for times that are shown or stored.
    pub wall: Timestamp,
    /// Whether messages can reach agents.
    pub is_connected: bool,
    /// The scheduler calls the part's `tick` when one of these is due.
    pub timers: Deadlines<P::Timer>,
    effects: Vec<EffectOf<P>>,
}

impl<P: Part> Default for Context<P> {
    fn default() -> Self {
        Self {
            now: Instant::ZERO,
            wall: Timestamp::default(),
            is_connected: false,
            timers: Deadlines::default(),
            effects: Vec::new(),
        }
    }
}

impl<P: Part> Context<P> {
    /// See [`Effect::Persist`].
    pub fn persist(&mut self, write: RecordWrite) {
        self.effects.push(Effect::Persist(write));
    }

    /// See [`Effect::PersistAhead`].
    pub fn persist_ahead(&mut self, write: RecordWrite) {
        self.effects.push(Effect::PersistAhead(write));
    }

    /// Sends a message to an agent, or drops it if there is no connection.
    pub fn send(&mut self, agent: &AgentId, message: P::Message) {
        if self.is_connected {
            self.effects.push(Effect::Send(agent.clone(), message));
        }
    }

    /// See [`Effect::JoinRole`].
    pub fn join_role(&mut self) {
        self.effects.push(Effect::JoinRole);
    }

    /// See [`Effect::WantOffers`].
    pub fn want_offers(&mut self) {
        self.effects.push(Effect::WantOffers);
    }

    /// Tells the scheduler of an event. It acts on that once the part has returned.
    pub fn emit(&mut self, event: P::Event) {
        self.effects.push(Effect::Emit(event));
    }

    /// The same for any number of events.
    pub fn emit_all(&mut self, events: impl IntoIterator<Item = P::Event>) {
        self.effects.extend(events.into_iter().map(Effect::Emit));
    }

    /// How many effects the command has had so far.
    pub fn effect_count(&self) -> usize {
        self.effects.len()
    }

    /// Removes and returns the next timer that is due.
    pub fn take_due_timer(&mut self) -> Option<P::Timer> {
        self.timers.take_due(self.now)
    }

    /// What the wall clock will show after `time`.
    pub fn wall_after(&self, time: Duration) -> Timestamp {
        let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(self.wall.as_millis().saturating_add(millis))
    }
}

/// A part as its scheduler holds it. It dereferences to the part, for reading.
#[derive(Debug)]
pub struct Hosted<P: Part> {
    part: P,
    cx: Context<P>,
}

impl<P: Part> Hosted<P> {
    /// Takes a part that has no timers yet.
    pub fn new(part: P) -> Self {
        Self { part, cx: Context::default() }
    }

    /// Sets the time and the state of the connection for the commands that follow.
    pub fn set_clock(&mut self, now: Now, is_connected: bool) {
        (self.cx.now, self.cx.wall, self.cx.is_connected) = (now.instant, now.wall, is_connected);
    }

    /// Gives the part a command, and returns its answer and its effects.
    #[must_use = "the effects have to be carried out"]
    pub fn run<T>(
        &mut self,
        command: impl FnOnce(&mut P, &mut Context<P>) -> T,
    ) -> (T, Vec<EffectOf<P>>) {
        let answer = command(&mut self.part, &mut self.cx);
        (answer, std::mem::take(&mut self.cx.effects))
    }

    /// The part, for a change that needs no context and so can have no effects.
    pub const fn get_mut(&mut self) -> &mut P {
        &mut self.part
    }

    /// The context, for questions that depend on the time.
    pub const fn context(&self) -> &Context<P> {
        &self.cx
    }

    /// When the part's next timer is due.
    pub fn next_timer(&self) -> Option<Instant> {
        self.cx.timers.next()
    }

    /// Whether one of its timers is due.
    pub fn is_due(&self) -> bool {
        self.next_timer().is_some_and(|at| at <= self.cx.now)
    }
}

impl<P: Part> Deref for Hosted<P> {
    type Target = P;

    fn deref(&self) -> &P {
        &self.part
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug)]
    struct Sender;

    impl Part for Sender {
        type Timer = ();
        type Message = &'static str;
        type Event = u8;
    }

    #[test]
    fn effects_come_once_and_in_order_while_timers_outlast_the_command() {
        let (mut part, agent) = (Hosted::new(Sender), AgentId::from("S1"));
        let now = Now { instant: Instant::from_secs(5), ..Now::default() };
        let command = |_: &mut Sender, cx: &mut Context<Sender>| {
            cx.send(&agent, "hello");
            cx.emit(1);
            cx.timers.arm(cx.now + Duration::from_secs(1), ());
        };
        let sent = Effect::Send(agent.clone(), "hello");
        part.set_clock(now, true);
        assert_eq!(part.run(command).1, [sent, Effect::Emit(1)]);
        assert!(!part.is_due());
        part.set_clock(Now { instant: Instant::from_secs(6), ..now }, false);
        assert!(part.is_due());
        assert_eq!(part.run(command).1, [Effect::Emit(1)]);
    }
}
