//! Time-outs of instances: agents that stay unreachable, and launches that make no progress.
//!
//! After startup or a new subscription, tasks are reconciled before any time-out applies, so that time-outs never act
//! on stale state.

use model::{InstanceId, Instant};

use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::command::StatusUpdate;
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::UnreachableStrategy;

impl InstanceHandler<'_> {
    pub(crate) fn became_unreachable(&mut self, mut instance: Instance, update: &StatusUpdate) {
        if !instance.condition.is_unreachable() {
            instance.condition = Condition::Unreachable;
            // Cap `unreachable_since` at the current time. The value comes from the master, whose clock may be ahead of
            // ours.
            let wall = self.cx.wall;
            instance.since = update.unreachable_since.map_or(wall, |since| since.min(wall));
        }
        if instance.goal == Goal::Decommissioned {
            let id = instance.id.clone();
            self.put(instance, Write::Never);
            return self.remove(&id);
        }
        if instance.is_resident() {
            // Its volumes may turn up under a new agent id. The next reconciliation leads here again.
            self.cx.emit(Event::ResidentUnreachable);
        }
        self.age_unreachable(instance);
    }

    /// Applies the app's unreachable strategy to an unreachable instance. Then arms a timer for the strategy's next
    /// step: marking the instance as inactive, or expunging it.
    fn age_unreachable(&mut self, mut instance: Instance) {
        let app = self.state.apps.get(&instance.app);
        let strategy =
            app.map(|app| app.definition.spec.unreachable_strategy()).unwrap_or_default();
        // A replacement could only wait for the same machine.
        let is_tied = self
            .state
            .volumes
            .tied_host(&instance.app)
            .is_some_and(|it| instance.host() == Some(it));
        let is_with_data = app.is_some_and(|it| !it.definition.spec.is_on_every_agent())
            && self
                .state
                .own_sets_of(&instance)
                .iter()
                .any(|it| instance.agent() == Some(&it.agent));
        let strategy =
            if is_tied || is_with_data { UnreachableStrategy::Disabled } else { strategy };
        let UnreachableStrategy::Window { inactive_after, expunge_after } = strategy else {
            return self.put(instance, Write::Behind);
        };
        let since = self.state.clock.instant_of(instance.since, self.cx.now);
        let (inactive_at, expunge_at) = (since + inactive_after, since + expunge_after);
        let id = instance.id.clone();
        if inactive_at <= self.cx.now {
            instance.condition = Condition::UnreachableInactive;
        }
        if expunge_at <= self.cx.now {
            self.put(instance, Write::Never);
            return self.remove(&id);
        }
        let next = if inactive_at > self.cx.now { inactive_at } else { expunge_at };
        self.cx.timers.arm(next, Timer::Unreachable(id));
        self.put(instance, Write::Behind);
    }

    /// Handles the timer of an unreachable instance.
    pub(crate) fn check_unreachable(&mut self, id: &InstanceId) {
        let Some(instance) = self.state.instance(id).filter(|i| i.condition.is_unreachable())
        else {
            return;
        };
        let is_unconfirmed = instance.run.as_ref().is_some_and(|run| {
            run.tasks.iter().any(|it| self.tracking.reconciliation.unconfirmed.contains_key(&it.id))
        });
        if is_unconfirmed || !self.cx.is_connected {
            // The master has not confirmed that the instance is still unreachable, and the instance's agent may have
            // come back. So wait for the master's reconciliation reply. That reply is handled as soon as it arrives;
            // this timer is needed only if there is no reply.
            let retry_at = self.cx.now + self.settings.reconciliation_initial_delay;
            return self.cx.timers.arm(retry_at, Timer::Unreachable(id.clone()));
        }
        let instance = (**instance).clone();
        self.age_unreachable(instance);
    }

    /// Starts the launch time-out if `instance` is being launched.
    pub(crate) fn watch_launch(&mut self, instance: &Instance) {
        if let Some(deadline) = self.launch_deadline(instance) {
            self.cx.timers.arm(deadline, Timer::Launch(instance.id.clone()));
        }
    }

    /// When the instance's launch times out; `None` if no time-out currently applies.
    ///
    /// Compat: the original Marathon measures both `--task_launch_confirm_timeout` and `--task_launch_timeout` from the
    /// beginning of the launch, so a slow image pull is cancelled and restarted forever. In Ekiden, a launch cannot
    /// time out as long as the agent keeps reporting progress. If a pull stalls, the agent itself gives up on it.
    fn launch_deadline(&self, instance: &Instance) -> Option<Instant> {
        let run = instance.run.as_ref()?;
        let (since, limit) = match instance.condition {
            Condition::Provisioned => (run.staged_at, self.settings.launch_confirm_timeout),
            Condition::Staging if run.tasks.iter().any(|it| it.staging_progress().is_some()) => {
                return None;
            }
            Condition::Staging => (run.staged_at, self.settings.launch_timeout),
            Condition::Starting => (instance.since, self.settings.launch_timeout),
            Condition::Scheduled
            | Condition::Running
            | Condition::Killing
            | Condition::Unreachable
            | Condition::UnreachableInactive
            | Condition::Finished
            | Condition::Killed
            | Condition::Failed
            | Condition::Error
            | Condition::Gone
            | Condition::Dropped
            | Condition::Unknown => return None,
        };
        Some(self.state.clock.instant_of(since, self.cx.now) + limit)
    }

    /// Kills the task of a launch that has timed out, so that the instance is launched again.
    pub(crate) fn check_launch(&mut self, id: &InstanceId) {
        let Some(instance) = self.state.instance(id).cloned() else { return };
        let Some(deadline) = self.launch_deadline(&instance) else { return };
        let Some(launch_timeouts_from) = self.tracking.reconciliation.launch_timeouts_from else {
            return;
        };
        let due = deadline.max(launch_timeouts_from);
        if due > self.cx.now {
            self.cx.timers.arm(due, Timer::Launch(id.clone()));
        } else if let Some(run) = &instance.run {
            self.kill(run);
        }
    }

    /// Checks every pending launch against its deadline again, after Marathon has subscribed to the master. This is
    /// needed because launch timers that fired while Marathon was disconnected had no effect.
    pub(crate) fn watch_launches(&mut self) {
        let all = self.state.instances.values().flat_map(|instances| instances.values());
        let launches: Vec<_> = all
            .filter(|instance| self.launch_deadline(instance).is_some())
            .map(|instance| instance.id.clone())
            .collect();
        launches.iter().for_each(|id| self.check_launch(id));
    }
}
