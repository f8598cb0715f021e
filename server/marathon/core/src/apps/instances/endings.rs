//! Decides what the end of a task means: whether its app has failed, and whether a service restarts.
//!
//! **Invariants:**
//! * An exit is stored before its instance's record, so that a new leader never restarts a service that has ended.
//! * Nothing that a lost machine explains counts against an app. An unanswered probe may be the first sign of such
//!   a loss, so the kill that it leads to counts only once the agent has confirmed it.
//!
//! A setback is an end that Mesos does not call a failure but that users should see: an exit with status 0, a kill for bad
//! health, or the loss of the machine.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::cause::EndCause;
use model::{AppId, InstanceId, TaskState};

use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::Write;
use crate::apps::instances::statuses::{condition_of, is_from_drain};
use crate::command::StatusUpdate;
use crate::events;
use crate::health::kill_message;
use crate::instance::{Condition, Exits, Goal, Instance};
use crate::records;
use crate::records::exits::{self, Counted};
use crate::snapshot::TaskFailure;

/// How many setbacks are kept for each app.
const MAX_SETBACKS: usize = 30;

/// As under Docker, the back-off begins anew after a run of this length.
const GOOD_RUN: Duration = Duration::from_secs(10);

impl InstanceHandler<'_> {
    /// Records the end of one of the instance's tasks as a failure or a setback, if it is one.
    pub(crate) fn judge_end(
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
    pub(crate) fn note_loss(&mut self, instance: &Instance, update: &StatusUpdate) {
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
    pub(crate) fn kill_unhealthy(
        &mut self,
        instance: &mut Instance,
        finding: &str,
        is_answer: bool,
    ) {
        let Some(run) = instance.run.clone() else { return };
        let wall = self.cx.wall;
        tracing::info!(task.id = %run.lead(), "killing task `{}` because its health check failed: {finding}", run.lead());
        self.cx.publish(events::unhealthy_instance_kill(instance, &run, finding, wall));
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
            timestamp: self.cx.wall,
        }
    }

    fn note_setback(&mut self, app: &AppId, setback: TaskFailure) {
        self.state.change_app(app, |app| {
            app.setbacks.push_front(Arc::new(setback));
            if app.setbacks.len() > MAX_SETBACKS {
                app.setbacks.pop_back();
            }
        });
    }

    fn count_failure(&mut self, app: &AppId) {
        self.state.change_app(app, |app| app.failures = app.failures.saturating_add(1));
    }

    fn store_failure(&mut self, app: &AppId, failure: TaskFailure) {
        if failure.state == TaskState::Killed {
            self.note_setback(app, failure.clone());
        }
        // A launch that the master has dropped has no cause in the app.
        if failure.cause.is_some() {
            self.count_failure(app);
        }
        self.cx.persist(records::put_failure(app, &failure));
        self.state.change_app(app, |app| app.last_failure = Some(Arc::new(failure)));
        self.tracking.pending.touch(app);
    }

    /// Applies the service's `restart` to the end of a task that nobody has asked to end.
    pub(crate) fn count_exit(&mut self, instance: &mut Instance, update: &StatusUpdate) {
        let restart = self.state.definition_of(instance).and_then(|it| it.spec.lifetime()?.restart);
        let Some(restart) = restart.filter(|_| instance.goal == Goal::Running) else { return };
        let started = instance.run.as_ref().and_then(|it| it.started_at);
        if started.is_some_and(|it| {
            self.state.clock.instant_of(it, self.cx.now) + GOOD_RUN <= self.cx.now
        }) {
            self.tracking.backoffs.reset(&instance.app);
            self.refresh_launchable(&instance.app);
        }
        let after = instance.exits.after(restart, update.end_cause().as_ref());
        if std::mem::replace(&mut instance.exits, after) != after {
            self.cx.persist(exits::write(instance));
        }
    }

    /// Has the instances of `app` that have ended launched again.
    pub(crate) fn start_ended(&mut self, app: &AppId) {
        if self.view().counts_of(app).ended == 0 {
            return;
        }
        for ended in
            Vec::from_iter(self.state.instances_of(app).filter(|it| it.has_ended()).cloned())
        {
            self.forget_exits(&ended);
            self.put(Instance { exits: Exits::default(), ..Instance::clone(&ended) }, Write::Never);
        }
    }

    pub(crate) fn forget_exits(&mut self, instance: &Instance) {
        if instance.exits != Exits::default() {
            self.cx.persist(exits::delete(&instance.id));
        }
    }

    /// Gives instances that have been read from their records their exits.
    pub(crate) fn restore_exits(
        &mut self,
        instances: &mut [Arc<Instance>],
        mut stored: BTreeMap<InstanceId, Counted>,
    ) {
        for instance in instances {
            let Some(Counted { exits, incarnation: run }) = stored.remove(&instance.id) else {
                continue;
            };
            let instance = Arc::make_mut(instance);
            instance.exits = exits;
            if !instance.condition.is_terminal() && (exits.is_final || run == instance.incarnation)
            {
                // The last leader did not get to the instance's record, so the exit is going to be reported again.
                instance.exits =
                    Exits { failures: exits.failures.saturating_sub(1), is_final: false };
                let earlier = Instance { incarnation: run.saturating_sub(1), ..instance.clone() };
                self.cx.persist(exits::write(&earlier));
            }
        }
        stored.keys().for_each(|id| self.cx.persist(exits::delete(id)));
    }
}
