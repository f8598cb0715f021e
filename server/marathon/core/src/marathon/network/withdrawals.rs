//! Delays the kill of an instance until no agent leads new connections to it.

use std::collections::VecDeque;
use std::time::Duration;

use model::{Instant, TaskId, TaskState};

use crate::marathon::Marathon;

/// How long a kill waits for an agent that is slow or has just died.
const PATIENCE: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct Withdrawals {
    /// The tasks that the map still shows as ready.
    unpublished: Vec<TaskId>,
    /// The others, oldest first, with the revision that withdraws them and the end of the wait.
    published: VecDeque<(TaskId, u64, Instant)>,
}

impl Marathon {
    /// Returns whether `task` may get connections, and so has to wait for [`Self::confirm_withdrawn`].
    pub(in crate::marathon) fn withdraw(&mut self, task: &TaskId) -> bool {
        let Some(instance) = self.state.instance_of_task(task).cloned() else { return false };
        // Whatever the map says of it, an agent may still have that of an earlier leader.
        let is_attached =
            self.state.definition_of(&instance).is_some_and(|it| it.spec.is_attached());
        let is_served = instance.task_state() == Some(TaskState::Running)
            && (is_attached || self.network.publishes(&instance.app));
        if is_served {
            self.network.withdrawals.unpublished.push(task.clone());
            self.review_network_of(&instance.app);
        }
        is_served
    }

    /// Runs when the map is up to date.
    pub(super) fn end_withdrawals(&mut self) {
        let (feed, agents) = (&self.network.feed, &self.network.agents);
        let Withdrawals { unpublished, published } = &mut self.network.withdrawals;
        published
            .extend(unpublished.drain(..).map(|it| (it, feed.revision(), self.now + PATIENCE)));
        let members = agents.iter().filter(|(id, _)| feed.map().subnet_of(id).is_some());
        let followers = members.map(|(_, it)| it).filter(|it| !it.is_mute);
        let slowest = followers.map(|it| feed.progress(it.position)).min().unwrap_or(u64::MAX);
        let is_over =
            |(_, revision, until): &&(_, u64, Instant)| *revision <= slowest || *until <= self.now;
        let over: Vec<_> =
            published.drain(..published.iter().take_while(is_over).count()).collect();
        if !published.is_empty() {
            self.publish_network_soon();
        }
        over.iter().for_each(|(task, ..)| self.confirm_withdrawn(task));
    }
}
