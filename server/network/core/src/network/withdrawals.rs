//! Delays the kill of an instance until no agent leads new connections to it.

use std::collections::VecDeque;
use std::time::Duration;

use model::{Instant, TaskId};

use super::Network;
use crate::Context;
use crate::Event;

/// How long a kill waits for an agent that is slow or has just died.
const PATIENCE: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct Withdrawals {
    /// The tasks that the map still shows as ready.
    unpublished: Vec<TaskId>,
    /// The others, oldest first, with the revision that withdraws them and the end of the wait.
    published: VecDeque<(TaskId, u64, Instant)>,
}

impl Network {
    /// Asks for [`Effect::Withdrawn`] once the agents know the next map. The task's app must be marked as changed too.
    pub fn withdraw(&mut self, task: &TaskId) {
        self.withdrawals.unpublished.push(task.clone());
    }

    /// Runs when the map is up to date.
    pub(super) fn end_withdrawals(&mut self, cx: &mut Context) {
        let (feed, agents) = (&self.feed, &self.agents);
        let Withdrawals { unpublished, published } = &mut self.withdrawals;
        published.extend(unpublished.drain(..).map(|it| (it, feed.revision(), cx.now + PATIENCE)));
        let members = agents.iter().filter(|(id, _)| feed.map().subnet_of(id).is_some());
        let followers = members.map(|(_, it)| it).filter(|it| !it.is_mute);
        let slowest = followers.map(|it| feed.progress(it.position)).min().unwrap_or(u64::MAX);
        let is_over =
            |(_, revision, until): &&(_, u64, Instant)| *revision <= slowest || *until <= cx.now;
        let over: Vec<_> =
            published.drain(..published.iter().take_while(is_over).count()).collect();
        if !published.is_empty() {
            self.publish_soon(cx);
        }
        cx.emit_all(over.into_iter().map(|(task, ..)| Event::Withdrawn(task)));
    }
}
