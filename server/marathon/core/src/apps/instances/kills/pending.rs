//! Which tasks are to be killed, which kills are in flight, and which are due for a retry.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, Instant, TaskId};

/// The pending kills. Each stays here until its task has ended.
#[derive(Debug, Clone, Default)]
pub(crate) struct PendingKills {
    kills: BTreeMap<TaskId, Kill>,
    /// Kills that have not been sent yet, in the order they were requested.
    waiting: BTreeMap<u64, TaskId>,
    /// Kills that have been sent but not confirmed, oldest first.
    in_flight: BTreeSet<(Instant, TaskId)>,
    last_sequence: u64,
}

#[derive(Debug, Clone)]
struct Kill {
    agent: Option<AgentId>,
    stage: Stage,
}

#[derive(Debug, Clone, Copy)]
enum Stage {
    Waiting(u64),
    InFlight(Instant),
}

impl PendingKills {
    /// Adds a kill, unless there already is one for this task.
    pub(crate) fn add(&mut self, task: TaskId, agent: Option<AgentId>) {
        if self.kills.contains_key(&task) {
            return;
        }
        let stage = self.enqueue(task.clone());
        self.kills.insert(task, Kill { agent, stage });
    }

    /// Removes a kill, whether queued or sent. Returns whether this frees an in-flight slot for another kill.
    pub(crate) fn remove(&mut self, task: &TaskId) -> bool {
        match self.kills.remove(task).map(|kill| kill.stage) {
            Some(Stage::InFlight(since)) => self.in_flight.remove(&(since, task.clone())),
            Some(Stage::Waiting(number)) => {
                self.waiting.remove(&number);
                false
            }
            None => false,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.kills.len()
    }

    pub(crate) fn contains(&self, task: &TaskId) -> bool {
        self.kills.contains_key(task)
    }

    /// Returns the kill requests to send at `now`. Requests that have gone unanswered for at least `retry` are sent
    /// again. New requests are added until `max_in_flight` requests are in flight.
    pub(crate) fn take_due(
        &mut self,
        now: Instant,
        retry: Duration,
        max_in_flight: usize,
    ) -> Vec<(TaskId, Option<AgentId>)> {
        let mut due = Vec::new();
        while self.in_flight.first().is_some_and(|(since, _)| *since + retry <= now) {
            due.extend(self.in_flight.pop_first().map(|(_, task)| task));
        }
        while self.in_flight.len() + due.len() < max_in_flight
            && let Some((_, task)) = self.waiting.pop_first()
        {
            due.push(task);
        }
        let mut sent = Vec::with_capacity(due.len());
        for task in due {
            let Some(kill) = self.kills.get_mut(&task) else { continue };
            kill.stage = Stage::InFlight(now);
            self.in_flight.insert((now, task.clone()));
            sent.push((task, kill.agent.clone()));
        }
        sent
    }

    /// When the next kill is due for a retry.
    pub(crate) fn next_retry(&self, retry: Duration) -> Option<Instant> {
        self.in_flight.first().map(|(since, _)| *since + retry)
    }

    /// Queues all sent kills again, because they may have been lost.
    pub(crate) fn requeue_sent(&mut self) {
        for (_, task) in std::mem::take(&mut self.in_flight) {
            let stage = self.enqueue(task.clone());
            if let Some(kill) = self.kills.get_mut(&task) {
                kill.stage = stage;
            }
        }
    }

    fn enqueue(&mut self, task: TaskId) -> Stage {
        self.last_sequence += 1;
        self.waiting.insert(self.last_sequence, task);
        Stage::Waiting(self.last_sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETRY: Duration = Duration::from_secs(30);

    fn task(name: &str) -> TaskId {
        TaskId::named(name).unwrap()
    }

    fn due(pending: &mut PendingKills, second: u64) -> Vec<String> {
        let due = pending.take_due(Instant::from_secs(second), RETRY, 2);
        due.into_iter().map(|(task, _)| task.to_string()).collect()
    }

    #[test]
    fn kills_are_sent_in_order_and_each_completed_kill_frees_a_slot() {
        let mut pending = PendingKills::default();
        for name in ["c", "b", "a", "b"] {
            pending.add(task(name), None);
        }
        assert_eq!(due(&mut pending, 1), ["c", "b"]);
        assert!(due(&mut pending, 2).is_empty());
        assert!(!pending.remove(&task("nobody")));
        assert!(pending.remove(&task("c")) && !pending.contains(&task("c")));
        assert_eq!(due(&mut pending, 3), ["a"]);
    }

    #[test]
    fn unanswered_kills_are_retried_and_keep_their_slots() {
        let mut pending = PendingKills::default();
        for name in ["a", "b", "c"] {
            pending.add(task(name), Some(AgentId::from("S")));
        }
        assert_eq!(due(&mut pending, 1), ["a", "b"]);
        assert_eq!(pending.next_retry(RETRY), Some(Instant::from_secs(31)));
        assert!(due(&mut pending, 30).is_empty());
        assert_eq!(due(&mut pending, 31), ["a", "b"]);
        assert_eq!(pending.next_retry(RETRY), Some(Instant::from_secs(61)));
        assert!(!pending.remove(&task("c")), "a queued kill holds no slot");
    }

    #[test]
    fn requeued_kills_are_sent_again_before_newer_ones() {
        let mut pending = PendingKills::default();
        pending.add(task("a"), None);
        assert_eq!(due(&mut pending, 1), ["a"]);
        pending.requeue_sent();
        assert_eq!(pending.next_retry(RETRY), None);
        pending.add(task("b"), None);
        pending.add(task("c"), None);
        assert_eq!(due(&mut pending, 2), ["a", "b"]);
    }
}
