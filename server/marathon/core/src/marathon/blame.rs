//! Decides whether the end of a task is its app's failure.
//!
//! **Invariant:** nothing that a lost machine explains counts against an app. A probe without an answer may be the first
//! sign of such a loss, so the kill that it leads to counts only once the agent has confirmed it.

use std::sync::Arc;

use model::cause::EndCause;
use model::{AppId, TaskState};

use super::Marathon;
use super::instances::Write;
use super::statuses::{condition_of, is_from_drain};
use crate::command::StatusUpdate;
use crate::health::kill_message;
use crate::instance::{Condition, Goal, Instance};
use crate::snapshot::TaskFailure;
use crate::{events, records};

/// How many setbacks are kept for each app.
const MAX_SETBACKS: usize = 30;

impl Marathon {
    /// Records the end of one of the instance's tasks as a failure or a setback, if it is one.
    pub(super) fn judge_end(
        &mut self,
        instance: &Instance,
        update: &StatusUpdate,
        was_asked: bool,
    ) {
        let (app, mut failure) = (&instance.app, self.failure_from(instance, update));
        let is_wanted = instance.goal == Goal::Running;
        if failure.is_loss() {
            return self.note_loss(instance, update);
        }
        let is_lead = instance.run.as_ref().is_some_and(|it| *it.lead() == update.task);
        let finding = match was_asked {
            _ if condition_of(update) != Condition::Killed || !is_wanted => None,
            true => instance.checks.condemned_for.clone().filter(|_| is_lead),
            // An agent kills a task on its own only for its health.
            false => instance.checks.failure(),
        };
        let is_failure = match update.state {
            _ if finding.is_some() => true,
            TaskState::GoneByOperator => !is_from_drain(update),
            TaskState::Failed
            | TaskState::Error
            | TaskState::Lost
            | TaskState::Dropped
            | TaskState::Gone
            | TaskState::Unknown => true,
            TaskState::Staging
            | TaskState::Starting
            | TaskState::Running
            | TaskState::Killing
            | TaskState::Finished
            | TaskState::Killed
            | TaskState::Unreachable => false,
        };
        if let Some(finding) = finding {
            failure.message = kill_message(&finding);
            failure.cause = Some(EndCause::Unhealthy(finding));
        }
        if is_failure && self.state.apps.contains_key(app) {
            self.store_failure(app, failure);
        } else if update.state == TaskState::Finished
            && is_wanted
            && !instance.has_ended()
            && instance.run.as_ref().is_some_and(|run| run.condition() == Condition::Finished)
        {
            self.note_setback(app, failure);
            self.count_failure(app);
        }
    }

    /// Notes that a task has gone with its machine. The first news of that gives the time.
    pub(super) fn note_loss(&mut self, instance: &Instance, update: &StatusUpdate) {
        let mut noted = self.state.apps.get(&instance.app).into_iter().flat_map(|it| &it.setbacks);
        let is_known =
            instance.condition.is_unreachable() && noted.any(|it| it.task == update.task);
        if instance.goal == Goal::Running && !is_known {
            let loss = self.failure_from(instance, update);
            let state = EndCause::MachineLost.shown_state(loss.state);
            self.note_setback(&instance.app, TaskFailure { state, ..loss });
        }
    }

    /// Kills the tasks of an instance that fails a health check; it is then launched again.
    pub(super) fn kill_unhealthy(
        &mut self,
        instance: &mut Instance,
        finding: &str,
        is_answer: bool,
    ) {
        let Some(run) = instance.run.clone() else { return };
        let wall = self.wall();
        tracing::info!(task.id = %run.lead(), "killing task `{}` because its health check failed: {finding}", run.lead());
        self.publish(events::unhealthy_instance_kill(instance, &run, finding, wall));
        if is_answer {
            let failure = TaskFailure {
                task: run.lead().clone(),
                state: TaskState::Killed,
                message: kill_message(finding),
                cause: Some(EndCause::Unhealthy(finding.to_owned())),
                host: run.host.to_string(),
                agent: Some(run.agent.clone()),
                version: instance.version,
                timestamp: wall,
            };
            self.store_failure(&instance.app, failure);
        } else {
            instance.checks.condemned_for = Some(finding.to_owned());
        }
        self.kill(&run);
        // Store the pending kill, so that the next leader completes it.
        self.put(instance.clone(), Write::Now);
    }

    fn failure_from(&self, instance: &Instance, update: &StatusUpdate) -> TaskFailure {
        TaskFailure {
            task: update.task.clone(),
            state: update.state,
            message: update.message.clone().unwrap_or_default(),
            cause: update.end_cause(),
            host: instance.host().unwrap_or_default().to_owned(),
            agent: update.agent.clone().or_else(|| instance.agent().cloned()),
            version: instance.version,
            timestamp: self.wall(),
        }
    }

    fn note_setback(&mut self, app: &AppId, setback: TaskFailure) {
        self.change_app(app, |app| {
            app.setbacks.push_front(Arc::new(setback));
            if app.setbacks.len() > MAX_SETBACKS {
                app.setbacks.pop_back();
            }
        });
    }

    fn count_failure(&mut self, app: &AppId) {
        self.change_app(app, |app| app.failures = app.failures.saturating_add(1));
    }

    fn store_failure(&mut self, app: &AppId, failure: TaskFailure) {
        if failure.state == TaskState::Killed {
            self.note_setback(app, failure.clone());
        }
        // A launch that the master has dropped has no cause in the app.
        if failure.cause.is_some() {
            self.count_failure(app);
        }
        self.persist(records::put_failure(app, &failure));
        self.change_app(app, |app| app.last_failure = Some(Arc::new(failure)));
        self.pending.touch(app);
    }
}
