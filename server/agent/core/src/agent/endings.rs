//! Ends custom executors: on request, when they do not subscribe, and when their containers have ended.

use model::{Instant, TaskState};
use proto::link::{ExecutorEnded, agent_frame};
use proto::mesos::v1::executor::event;
use proto::mesos::v1::framework_info::capability::Type as Capability;
use proto::mesos::v1::task_status::{Reason, Source};
use proto::mesos::v1::{ExecutorId, FrameworkId};

use super::Link;
use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::environment::duration;
use crate::executor::{End, Ending, Phase, Session};
use crate::executor_api::events;
use crate::record::Entry;
use crate::task::StatusChange;

impl Agent {
    /// Gives a running executor without a stream a limited time to subscribe. Nothing could reach it otherwise.
    pub(super) fn await_subscription(
        &mut self,
        now: Instant,
        name: &ContainerName,
    ) -> Option<Effect> {
        let timeout = match self.custom(name)?.session {
            Session::New => self.settings.registration_timeout,
            Session::Broken => self.settings.reregistration_timeout,
            Session::Open(_) => return None,
        };
        self.custom_mut(name)?.subscribe_by = Some(now + timeout);
        Some(Effect::ArmTimer { at: now + timeout, timer: Timer::AwaitExecutor(name.clone()) })
    }

    pub(super) fn subscription_overdue(
        &mut self,
        now: Instant,
        name: &ContainerName,
    ) -> Vec<Effect> {
        let overdue = self.custom(name).filter(|it| it.subscribe_by.is_some_and(|at| at <= now));
        match overdue.map(|custom| custom.session) {
            Some(Session::New) => self.end_custom(now, name, Ending::NotRegistered),
            Some(Session::Broken) => self.end_custom(now, name, Ending::NotReregistered),
            Some(Session::Open(_)) | None => Vec::new(),
        }
    }

    /// Begins to end a custom executor. It takes no more tasks.
    pub(super) fn end_custom(
        &mut self,
        now: Instant,
        name: &ContainerName,
        ending: Ending,
    ) -> Vec<Effect> {
        let Some(custom) = self.custom_mut(name).filter(|it| it.ending.is_none()) else {
            return Vec::new();
        };
        custom.ending = Some(ending);
        let mut effects = vec![Self::journal(Entry::ExecutorEnding { name: name.clone(), ending })];
        effects.extend(self.notify(name, events::bare(event::Type::Shutdown)));
        effects.extend(self.pursue_ending(now, name));
        effects
    }

    /// Kills the container of an executor that is ending: after its grace period if it is running and was told to end,
    /// and else at once.
    pub(super) fn pursue_ending(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some((executor, custom)) = self.live(name).zip(self.custom(name)) else {
            return Vec::new();
        };
        match custom.ending {
            // A default executor ends after its members.
            Some(_) if executor.is_default() => Vec::new(),
            None => Vec::new(),
            Some(Ending::Shutdown)
                if executor.phase == Phase::Running || executor.is_recovering =>
            {
                let grace =
                    self.limit_grace(custom.requested_grace().unwrap_or(self.settings.kill_grace));
                vec![Effect::ArmTimer { at: now + grace, timer: Timer::KillExecutor(name.clone()) }]
            }
            Some(_) => self.kill_executor(now, name),
        }
    }

    pub(super) fn kill_executor(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some(executor) = self.live(name).filter(|it| it.stop.is_none()) else {
            return Vec::new();
        };
        tracing::info!(container.name = %name, "killing executor {executor}");
        self.stop_container(now, name, std::time::Duration::ZERO)
    }

    /// Ends the tasks of a custom executor whose container has ended or will never start, and then the executor. `cause`
    /// is what a task would report that ran directly in the container.
    pub(super) fn custom_ended(
        &mut self,
        now: Instant,
        name: &ContainerName,
        cause: StatusChange,
    ) -> Vec<Effect> {
        let Some((executor, custom)) = self.live(name).zip(self.custom(name)) else {
            return Vec::new();
        };
        let message = cause.message.clone().unwrap_or_default();
        tracing::info!(container.name = %name, "executor {executor} has ended: {}", message.lines().next().unwrap_or_default());
        let end = End::of(self.wall, cause.reason, cause.wait_status);
        let (ids, launch_id, is_hidden) =
            (executor.ids(), custom.launch_id.clone(), executor.is_hidden());
        let mut effects = Vec::from_iter(custom.stream().map(Effect::CloseStream));
        let is_partition_aware =
            self.has_capability(&executor.framework, Capability::PartitionAware);
        let change = self.change_for_tasks(custom.ending, cause, is_partition_aware);
        for task in self.live_tasks(name) {
            let state = if task.kill.is_some() { TaskState::Killed } else { change.state };
            effects.extend(self.update_status(
                now,
                &task.key,
                StatusChange { state, ..change.clone() },
            ));
        }
        effects.push(Self::journal(Entry::ExecutorEnded { name: name.clone(), end }));
        self.record_end(name, end);
        if !is_hidden {
            effects.extend(self.report_end(ids, launch_id, end.wait_status));
        }
        effects
    }

    fn change_for_tasks(
        &self,
        ending: Option<Ending>,
        cause: StatusChange,
        is_partition_aware: bool,
    ) -> StatusChange {
        let message = cause.message.as_deref().unwrap_or_default();
        match ending {
            Some(Ending::NotRegistered) => {
                let time = duration(self.settings.registration_timeout);
                let text = format!(
                    "Executor did not register within {time} (--executor_registration_timeout); its stderr may say why"
                );
                StatusChange::from_agent(
                    TaskState::Failed,
                    Reason::ExecutorRegistrationTimeout,
                    text,
                )
            }
            Some(Ending::NotReregistered) => {
                let time = duration(self.settings.reregistration_timeout);
                let text = format!(
                    "Executor did not reregister within {time} (--executor_reregistration_timeout)"
                );
                let state = if is_partition_aware { TaskState::Gone } else { TaskState::Lost };
                StatusChange::from_agent(state, Reason::ExecutorReregistrationTimeout, text)
            }
            // The agent's own findings, such as a failed launch or the memory limit, say more than the exit does.
            None if cause.source == Source::Agent => cause,
            None => {
                let text = format!("Executor terminated: {message}");
                StatusChange::from_agent(TaskState::Failed, Reason::ExecutorTerminated, text)
            }
            Some(Ending::Shutdown) => {
                let text = format!("Executor was shut down: {message}");
                StatusChange::from_agent(TaskState::Failed, Reason::ExecutorTerminated, text)
            }
        }
    }

    pub(super) fn record_end(&mut self, name: &ContainerName, end: End) {
        let Some(executor) = self.live_mut(name) else { return };
        executor.enter(Phase::Ended(end));
        if let Some(custom) = &mut executor.custom {
            custom.session = Session::Broken;
            custom.info = model::ended::executor_info(&custom.info).into();
        }
        let key = (executor.framework.clone(), executor.id.clone());
        self.custom_names.remove(&key);
        self.complete_executor(name);
    }

    /// Tells the master that it can free what it has booked for the executor of a launch.
    pub(super) fn report_end(
        &mut self,
        (framework_id, executor_id): (FrameworkId, ExecutorId),
        launch_id: String,
        status: Option<i32>,
    ) -> Option<Effect> {
        let end = ExecutorEnded { framework_id, executor_id, launch_id, status };
        if matches!(self.link, Link::Opened(_)) {
            self.unreported_ends.push(end);
            return None;
        }
        self.send(agent_frame::Body::ExecutorEnded(end))
    }
}
