//! Delays the kill of an instance until no agent routes new connections to it.

use std::collections::VecDeque;
use std::time::Duration;

use model::{Instant, TaskId};

use super::{Network, publish_soon};
use crate::{Context, Event};

/// How long a kill waits for an agent that is slow or has just died.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The tasks that are being taken out of service.
#[derive(Debug, Default)]
pub(super) struct Withdrawals {
    /// The tasks that the map still shows as ready.
    unpublished: Vec<TaskId>,
    /// The others, oldest first.
    published: VecDeque<Withdrawal>,
}

#[derive(Debug)]
struct Withdrawal {
    task: TaskId,
    /// The first revision of the map in which the task gets no connections.
    revision: u64,
    deadline: Instant,
}

impl Network {
    /// Asks for [`Event::Withdrawn`] once the agents have the next map. The task's app must be marked as changed too.
    pub fn withdraw(&mut self, task: &TaskId) {
        self.withdrawals.unpublished.push(task.clone());
    }
}

impl Withdrawals {
    /// Ends the withdrawals that all agents have applied, or that have timed out.
    ///
    /// The map must be up to date, at `revision`. `applied` is the revision of the agent that is furthest behind.
    pub(super) fn advance(&mut self, cx: &mut Context, revision: u64, applied: u64) {
        let now = cx.now;
        for task in self.unpublished.drain(..) {
            self.published.push_back(Withdrawal { task, revision, deadline: now + TIMEOUT });
        }
        let has_ended =
            |oldest: &mut Withdrawal| oldest.revision <= applied || oldest.deadline <= now;
        while let Some(ended) = self.published.pop_front_if(has_ended) {
            cx.emit(Event::Withdrawn(ended.task));
        }
        if !self.published.is_empty() {
            publish_soon(cx);
        }
    }
}
