//! Kills tasks. A kill is sent once the instance's goal is stored, and is repeated until the task has ended.

mod pending;

use model::{AgentId, TaskId};

use crate::apps::Timer;
use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::Write;
use crate::effect::Call;
use crate::instance::{Condition, Instance, Run};

pub(crate) use pending::PendingKills;

impl InstanceHandler<'_> {
    /// Kills the tasks of `run` once the load balancers have drained it.
    pub(crate) fn kill(&mut self, run: &Run) {
        if !self.drain(run) {
            self.kill_at_once(run);
        }
    }

    pub(crate) fn kill_at_once(&mut self, run: &Run) {
        for task in run.live_tasks() {
            self.tracking.kills.add(task.id.clone(), Some(run.agent.clone()));
        }
        self.send_kills();
    }

    /// Kills a task, even if no instance owns it.
    pub(crate) fn kill_task(&mut self, task: TaskId, agent: Option<AgentId>) {
        self.tracking.kills.add(task, agent);
        self.send_kills();
    }

    /// Stops tracking the kill of a task that has ended or is no longer managed.
    pub(crate) fn forget_kill(&mut self, task: &TaskId) {
        self.forget_drain(task);
        self.stop_killing(task);
    }

    /// Like [`Self::forget_kill`], but the run that `task` may stand for goes on draining.
    pub(crate) fn stop_killing(&mut self, task: &TaskId) {
        if self.tracking.kills.remove(task) {
            self.send_kills();
        }
    }

    /// Sends the kills that are due. This includes resending kills that have gone unanswered for too long.
    pub(crate) fn send_kills(&mut self) {
        if !self.cx.is_connected {
            return;
        }
        let (retry, limit) = (self.settings.kill_retry, self.settings.max_kills_in_flight);
        for (task, agent) in self.tracking.kills.take_due(self.cx.now, retry, limit) {
            self.cx.call(Call::Kill { task, agent });
        }
        if let Some(retry_at) = self.tracking.kills.next_retry(retry) {
            self.cx.timers.arm(retry_at, Timer::Kills);
        }
    }

    /// Sends all kills again on a new connection, because those sent on the old one may be lost.
    pub(crate) fn resend_kills(&mut self) {
        self.tracking.kills.requeue_sent();
        self.send_kills();
    }

    /// Kills the instance's task, so that the instance is relaunched. An unreachable task cannot be killed, so its
    /// instance is decommissioned and replaced instead.
    pub(crate) fn kill_or_forget(&mut self, instance: &Instance) {
        match (&instance.run, instance.condition) {
            (_, Condition::Unreachable | Condition::UnreachableInactive) => {
                self.decommission(&instance.id);
            }
            (Some(run), condition) if condition.is_active() => {
                self.kill(run);
                // Store the pending kill now. Once the client has been told that its request was accepted, the task
                // must be killed even if the leader changes.
                self.put(instance.clone(), Write::Now);
            }
            (_, _) => {} // It has already ended and is waiting to be relaunched.
        }
    }
}
