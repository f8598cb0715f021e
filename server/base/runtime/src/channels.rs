//! What a part keeps for its exchange of messages with each agent.
//!
//! The master relays these messages without any guarantee. So a part never queues one: it marks the channel as due, and
//! later builds the message from its present state. A lost message is then repaired by the next.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, Instant};

use crate::{Context, Part};

/// One channel for each agent that a part talks to. `S` is the state of the part's own protocol.
#[derive(Debug)]
pub struct Channels<S> {
    open: BTreeMap<AgentId, Channel<S>>,
    /// The agents that are owed a message.
    due: BTreeSet<AgentId>,
}

#[derive(Debug)]
struct Channel<S> {
    state: S,
    /// When the agent last reported, or could first have done so.
    heard_at: Instant,
}

impl<S> Default for Channels<S> {
    fn default() -> Self {
        Self { open: BTreeMap::new(), due: BTreeSet::new() }
    }
}

impl<S> Channels<S> {
    /// The channel to `agent`, which is opened if there is none.
    pub fn open(&mut self, agent: &AgentId, now: Instant) -> &mut S
    where
        S: Default,
    {
        let new = || Channel { state: S::default(), heard_at: now };
        &mut self.open.entry(agent.clone()).or_insert_with(new).state
    }

    /// Forgets `agent`, and what it was owed.
    pub fn close(&mut self, agent: &AgentId) -> Option<S> {
        self.due.remove(agent);
        self.open.remove(agent).map(|channel| channel.state)
    }

    /// The channel to `agent`, if it is open.
    pub fn get(&self, agent: &AgentId) -> Option<&S> {
        self.open.get(agent).map(|channel| &channel.state)
    }

    /// The same, to change it.
    pub fn get_mut(&mut self, agent: &AgentId) -> Option<&mut S> {
        self.open.get_mut(agent).map(|channel| &mut channel.state)
    }

    /// All open channels, in the order of their agents' ids.
    pub fn iter(&self) -> impl Iterator<Item = (&AgentId, &S)> {
        self.open.iter().map(|(agent, channel)| (agent, &channel.state))
    }

    /// The agents of all open channels.
    pub fn agents(&self) -> Vec<AgentId> {
        self.open.keys().cloned().collect()
    }

    /// Whether no channel is open.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Notes that `agent` has reported, and returns its channel if that is open.
    pub fn heard_from(&mut self, agent: &AgentId, now: Instant) -> Option<&mut S> {
        let channel = self.open.get_mut(agent)?;
        channel.heard_at = now;
        Some(&mut channel.state)
    }

    /// For how long `agent` has not reported although it could have. Without a connection, no agent is silent.
    pub fn silence<P: Part>(&self, cx: &Context<P>, agent: &AgentId) -> Duration {
        let channel = self.open.get(agent).filter(|_| cx.is_connected);
        channel.map_or(Duration::ZERO, |channel| cx.now.duration_since(channel.heard_at))
    }

    /// Counts every agent's silence from `now`, as after a new subscription.
    pub fn reset_silence(&mut self, now: Instant) {
        self.open.values_mut().for_each(|channel| channel.heard_at = now);
    }

    /// Notes that `agent` is owed a message, if its channel is open.
    pub fn mark_due(&mut self, agent: &AgentId) {
        if self.open.contains_key(agent) {
            self.due.insert(agent.clone());
        }
    }

    /// The same for every open channel.
    pub fn mark_all_due(&mut self) {
        self.due.extend(self.open.keys().cloned());
    }

    /// Whether `agent` is owed a message.
    pub fn is_due(&self, agent: &AgentId) -> bool {
        self.due.contains(agent)
    }

    /// Notes that `agent` is no longer owed a message, and returns whether it was.
    pub fn clear_due(&mut self, agent: &AgentId) -> bool {
        self.due.remove(agent)
    }

    /// The agents that are owed a message, beginning with the one that has reported longest ago.
    pub fn due_by_age(&self) -> Vec<AgentId> {
        let mut due = Vec::from_iter(self.due.iter().cloned());
        due.sort_by_key(|agent| self.open.get(agent).map(|channel| channel.heard_at));
        due
    }

    /// Removes and returns the agents that are owed a message. Without a connection, they stay due.
    pub fn take_due<P: Part>(&mut self, cx: &Context<P>) -> BTreeSet<AgentId> {
        if cx.is_connected { std::mem::take(&mut self.due) } else { BTreeSet::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Owner;

    impl Part for Owner {
        type Timer = ();
        type Message = ();
        type Event = ();
    }

    fn at(seconds: u64, is_connected: bool) -> Context<Owner> {
        let mut cx = Context::default();
        (cx.now, cx.is_connected) = (Instant::from_secs(seconds), is_connected);
        cx
    }

    #[test]
    fn only_time_with_a_connection_counts_as_silence() {
        let (mut channels, agent) = (Channels::<()>::default(), AgentId::from("S1"));
        channels.open(&agent, Instant::from_secs(1));
        assert_eq!(channels.silence(&at(5, true), &agent), Duration::from_secs(4));
        assert_eq!(channels.silence(&at(60, false), &agent), Duration::ZERO);
        channels.reset_silence(Instant::from_secs(60));
        assert_eq!(channels.silence(&at(62, true), &agent), Duration::from_secs(2));
        channels.heard_from(&agent, Instant::from_secs(62));
        assert_eq!(channels.silence(&at(62, true), &agent), Duration::ZERO);
    }

    #[test]
    fn a_message_stays_due_until_there_is_a_connection_or_its_channel_closes() {
        let mut channels = Channels::<()>::default();
        let [first, second, third] = ["S1", "S2", "S3"].map(AgentId::from);
        channels.open(&second, Instant::from_secs(1));
        channels.open(&first, Instant::from_secs(2));
        channels.mark_all_due();
        channels.mark_due(&third);
        assert!(channels.is_due(&first) && !channels.is_due(&third));
        assert_eq!(channels.due_by_age(), [second.clone(), first.clone()]);
        assert!(channels.take_due(&at(3, false)).is_empty());
        channels.close(&second);
        assert_eq!(channels.take_due(&at(3, true)), [first].into());
        assert!(channels.due_by_age().is_empty());
    }
}
