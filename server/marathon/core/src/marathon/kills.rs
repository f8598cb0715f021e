//! Kills tasks. A kill is sent once the instance's goal is stored, and is repeated until the task has ended.

mod pending;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::identity::{app_of, instance_of};
use model::{AgentId, AppId, TaskId};

use super::Marathon;
use super::instances::Write;
use crate::command::{AfterKill, AppChange, KillTasks, TaskSelection};
use crate::edit::Edit;
use crate::effect::{Call, Refusal, Reply};
use crate::instance::{Condition, Goal, Instance, Run};
use crate::timers::Timer;

pub(super) use pending::PendingKills;

impl Marathon {
    /// Kills the tasks of `run` once the load balancers have drained it.
    pub(super) fn kill(&mut self, run: &Run) {
        if !self.drain(run) {
            self.kill_at_once(run);
        }
    }

    pub(super) fn kill_at_once(&mut self, run: &Run) {
        for task in run.live_tasks() {
            self.kills.add(task.id.clone(), Some(run.agent.clone()));
        }
        self.send_kills();
    }

    /// Kills a task, even if no instance owns it.
    pub(super) fn kill_task(&mut self, task: TaskId, agent: Option<AgentId>) {
        self.kills.add(task, agent);
        self.send_kills();
    }

    /// Stops tracking the kill of a task that has ended or is no longer managed.
    pub(super) fn forget_kill(&mut self, task: &TaskId) {
        self.forget_drain(task);
        self.stop_killing(task);
    }

    /// Like [`Self::forget_kill`], but the run that `task` may stand for goes on draining.
    pub(super) fn stop_killing(&mut self, task: &TaskId) {
        if self.kills.remove(task) {
            self.send_kills();
        }
    }

    /// Sends the kills that are due. This includes resending kills that have gone unanswered for too long.
    pub(super) fn send_kills(&mut self) {
        if !self.subscription.is_connected {
            return;
        }
        let (retry, limit) = (self.settings.kill_retry, self.settings.max_kills_in_flight);
        for (task, agent) in self.kills.take_due(self.now, retry, limit) {
            self.call(Call::Kill { task, agent });
        }
        if let Some(retry_at) = self.kills.next_retry(retry) {
            self.timers.arm(retry_at, Timer::Kills);
        }
    }

    /// Sends all kills again on a new connection, because those sent on the old one may be lost.
    pub(super) fn resend_kills(&mut self) {
        self.kills.requeue_sent();
        self.send_kills();
    }

    /// Whether the instance's task is being killed even though the instance's goal is to keep running.
    ///
    /// After a failover, no other record would show that such a kill is pending, so this fact is stored in the
    /// instance's record.
    pub(super) fn is_being_killed(&self, instance: &Instance) -> bool {
        let is_requested = instance.run.as_ref().is_some_and(|run| {
            run.tasks.iter().any(|task| self.kills.contains(&task.id))
                || self.state.draining.contains(run.lead())
        });
        is_requested && instance.goal == Goal::Running && instance.condition.is_active()
    }

    /// Handles a client's request to kill tasks.
    pub(super) fn kill_tasks(&mut self, kill: KillTasks) {
        let selected = match self.select(&kill.tasks) {
            Ok(selected) => selected,
            Err(refusal) => return self.refuse(kill.request, refusal),
        };
        let limit = self.settings.max_kills_per_request;
        if selected.len() > limit {
            return self
                .refuse(kill.request, Refusal::TooManyKills { count: selected.len(), limit });
        }
        match kill.after {
            AfterKill::Relaunch => {
                for instance in &selected {
                    self.kill_or_forget(instance);
                }
                self.reply(kill.request, Reply::Killing { instances: selected, deployment: None });
            }
            AfterKill::Wipe => {
                for instance in &selected {
                    self.with_volumes(|it| it.wipe(&instance.id));
                    self.decommission(&instance.id);
                }
                self.reply(kill.request, Reply::Killing { instances: selected, deployment: None });
            }
            AfterKill::Scale => self.kill_and_scale(&kill, selected),
        }
    }

    fn select(&self, tasks: &TaskSelection) -> Result<Vec<Arc<Instance>>, Refusal> {
        Ok(match tasks {
            TaskSelection::OfApp { app, host } => {
                self.require_app(app)?;
                let is_selected = |it: &Arc<Instance>| {
                    it.host().is_some_and(|own| host.as_deref().is_none_or(|host| own == host))
                };
                self.state.listed_instances(app).filter(is_selected).collect()
            }
            TaskSelection::One { app, task } => {
                self.require_app(app)?;
                let found = self.listed_instance(task).filter(|found| found.app == *app);
                vec![found.ok_or_else(|| Refusal::TaskUnknown(task.clone()))?]
            }
            TaskSelection::Named(tasks) => {
                let found = tasks.iter().filter_map(|task| self.listed_instance(task));
                // Deduplicate by instance, because several of the requested task ids may belong to the same instance.
                let by_id = found.map(|instance| (instance.id.clone(), instance));
                by_id.collect::<BTreeMap<_, _>>().into_values().collect()
            }
        })
    }

    /// The instance that has or had this task, which may be a suspended one.
    fn listed_instance(&self, task: &TaskId) -> Option<Arc<Instance>> {
        if let Some(instance) = self.state.instance_named_by(task) {
            return instance.run.is_some().then(|| Arc::clone(instance));
        }
        let (id, _) = instance_of(task)?;
        let set = self.state.volumes.of_instance(&app_of(&id)?, &id)?;
        set.is_held().then(|| Arc::new(Instance::stopped(set)))
    }

    pub(super) fn require_app(&self, app: &AppId) -> Result<(), Refusal> {
        self.state.apps.get(app).map(|_| ()).ok_or_else(|| Refusal::AppUnknown(app.clone()))
    }

    /// Kills the instance's task, so that the instance is relaunched. An unreachable task cannot be killed, so its
    /// instance is decommissioned and replaced instead.
    pub(super) fn kill_or_forget(&mut self, instance: &Instance) {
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

    /// Kills tasks and reduces the number of instances accordingly, in one deployment.
    fn kill_and_scale(&mut self, kill: &KillTasks, selected: Vec<Arc<Instance>>) {
        let mut kill_counts: BTreeMap<AppId, u32> = BTreeMap::new();
        for instance in
            selected.iter().filter(|i| i.is_wanted() && i.condition != Condition::Killing)
        {
            *kill_counts.entry(instance.app.clone()).or_default() += 1;
        }
        let is_fixed =
            |app: &&AppId| self.state.tree.get(app).is_some_and(|it| it.spec.is_on_every_agent());
        if let Some(app) = kill_counts.keys().find(is_fixed) {
            return self.refuse(kill.request, Refusal::OnEveryAgent(app.clone(), "scaling"));
        }
        let changes = kill_counts.iter().filter_map(|(app, killed)| {
            let wanted = self.state.apps.get(app)?.definition.spec.instances();
            let instances = wanted.saturating_sub(*killed);
            Some(AppChange::Scale { app: app.clone(), instances })
        });
        let edit = Edit::of_apps(changes.collect());
        match self.start_change(&edit, kill.force, kill.caller.as_ref()) {
            Err(refusal) => self.refuse(kill.request, refusal),
            Ok(deploying) => {
                // Decommission the selected instances now. Otherwise the reconciler might pick different instances when
                // it scales down.
                for instance in &selected {
                    self.decommission(&instance.id);
                }
                let deployment = Some(deploying);
                self.reply(kill.request, Reply::Killing { instances: selected, deployment });
            }
        }
    }
}
