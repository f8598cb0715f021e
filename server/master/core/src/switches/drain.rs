//! Deactivating, draining and reactivating agents.
//!
//! The master itself kills the tasks on a draining agent, and resends the kills whenever the agent reconnects.
//! Frameworks that move their own tasks get an inverse offer instead, and their tasks are killed only when the drain
//! time-out has passed. Tasks that leave last are spared while any other runs. A custom executor is shut down as soon as it
//! has no tasks left.

use std::time::Duration;

use model::protocol::OwnLabel;
use model::{AgentId, TaskState, Timestamp};
use proto::link::{UpdateDrain, UpdateStatus, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{DrainState, KillPolicy, agent_info};
use tracing::info;

use crate::agents::Agent;
use crate::command::{LinkId, Timer};
use crate::effect::Effect;
use crate::master::Master;
use crate::record::SwitchRecord;
use crate::switches::{InvalidSwitch, Machine};
use crate::tasks::Task;
use crate::update::time_info;

/// The state of an agent's drain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Drain {
    /// When it started.
    pub started_at: Timestamp,
    /// Upper limit for the grace period of every kill on the agent.
    pub max_grace_period: Option<pb::DurationInfo>,
    /// Whether the agent is marked gone once it is drained.
    pub mark_gone: bool,
    /// Whether all tasks and executors on the agent have ended and the final updates have been acknowledged.
    pub is_drained: bool,
}

impl Drain {
    /// Returns the drain's state and settings in the API format.
    pub fn info(&self) -> pb::DrainInfo {
        let state = if self.is_drained { DrainState::Drained } else { DrainState::Draining };
        let (max_grace_period, mark_gone) = (self.max_grace_period, Some(self.mark_gone));
        pb::DrainInfo {
            state: state.into(),
            config: pb::DrainConfig { max_grace_period, mark_gone },
        }
    }
}

impl Master {
    pub(super) fn deactivate(&mut self, id: &AgentId) -> Result<(), InvalidSwitch> {
        self.agents.description(id).ok_or(InvalidSwitch::UnknownAgent)?;
        if !self.switches.is_deactivated(id) {
            info!(agent.id = %id, "deactivating agent `{id}`");
            self.store_deactivated(id, None);
        }
        Ok(())
    }

    pub(super) fn reactivate(&mut self, id: &AgentId) -> Result<(), InvalidSwitch> {
        self.agents.description(id).ok_or(InvalidSwitch::UnknownAgent)?;
        let drain = *self.switches.deactivated.get(id).ok_or(InvalidSwitch::NotDeactivated)?;
        if drain.is_some_and(|drain| !drain.is_drained) {
            return Err(InvalidSwitch::StillDraining);
        }
        self.activate(id);
        Ok(())
    }

    pub(super) fn cancel_drain(&mut self, id: &AgentId) -> Result<(), InvalidSwitch> {
        self.agents.description(id).ok_or(InvalidSwitch::UnknownAgent)?;
        self.switches.drain(id).ok_or(InvalidSwitch::NotDraining)?;
        self.activate(id);
        Ok(())
    }

    fn activate(&mut self, id: &AgentId) {
        info!(agent.id = %id, "reactivating agent `{id}`");
        self.forget_deactivation(id);
        self.send_drain(id);
        self.review_offering(id);
    }

    /// Starts a drain, or changes the settings of one that has started.
    pub(super) fn drain(
        &mut self,
        id: &AgentId,
        config: &pb::DrainConfig,
    ) -> Result<(), InvalidSwitch> {
        let description = self.agents.description(id).ok_or(InvalidSwitch::UnknownAgent)?;
        if self.switches.maintenance.window_of(description).is_some() {
            return Err(InvalidSwitch::DrainInSchedule(id.clone(), Machine::of(description)));
        }
        if config.max_grace_period.is_some_and(|period| period.nanoseconds < 0) {
            return Err(InvalidSwitch::NegativeGracePeriod);
        }
        info!(agent.id = %id, "draining agent `{id}`");
        let earlier = self.switches.drain(id);
        let drain = Drain {
            started_at: earlier.map_or(self.wall, |drain| drain.started_at),
            max_grace_period: config.max_grace_period,
            mark_gone: config.mark_gone.unwrap_or(false),
            is_drained: false,
        };
        self.store_deactivated(id, Some(drain));
        self.resume_drain(id);
        Ok(())
    }

    fn store_deactivated(&mut self, id: &AgentId, drain: Option<Drain>) {
        self.effects.push(Effect::Persist(SwitchRecord::Deactivated(id.clone(), drain).put()));
        self.switches.deactivated.insert(id.clone(), drain);
        self.review_later(id);
        self.allocator.set_agent_active(id, false);
        self.rescind_agents_offers(id);
    }

    /// Clears an agent's deactivation and drain state, if any.
    pub(crate) fn forget_deactivation(&mut self, id: &AgentId) {
        self.review_later(id);
        if self.switches.deactivated.remove(id).is_some() {
            self.effects.push(Effect::Persist(SwitchRecord::delete_deactivated(id)));
        }
    }

    /// Tells a connected agent to drain, and kills its tasks. A task is spared if its framework still has time to move
    /// it.
    pub(crate) fn resume_drain(&mut self, id: &AgentId) {
        self.review_later(id);
        let Some(drain) = self.switches.drain(id) else { return };
        let Some(agent) = self.agents.get(id).cloned() else { return };
        let Some(link) = agent.link else { return };
        self.send_drain(id);
        // Measure the drain's elapsed time by the wall clock, so that a master failover does not restart the drain
        // time-out.
        let elapsed = self.wall.as_millis().saturating_sub(drain.started_at.as_millis());
        let elapsed = Duration::from_millis(u64::try_from(elapsed).unwrap_or(0));
        let remaining = self.config.drain_timeout.saturating_sub(elapsed);
        let (is_emptying, mut is_waiting) = (self.is_emptying(id), false);
        for (framework, task) in &agent.tasks {
            let Some(live) =
                self.frameworks.task(framework, task).filter(|it| !it.state.is_terminal())
            else {
                continue;
            };
            if !remaining.is_zero() && self.frameworks.moves_tasks(framework) {
                is_waiting = true;
            } else if !(is_emptying && leaves_last(live)) {
                self.send_kill(link, framework, task, None);
            }
        }
        self.shut_down_idle_executors(id);
        if is_waiting {
            self.arm(self.now + remaining, Timer::DrainDeadline { link });
        }
    }

    /// Whether the agent's drain waits for tasks that do not leave last. One that is not back after a failover may have some.
    pub(crate) fn is_emptying(&self, id: &AgentId) -> bool {
        self.switches.drain(id).is_some()
            && (self.agents.get(id).is_none() || !self.live_tasks_on(id).all(leaves_last))
    }

    pub(super) fn live_tasks_on(&self, id: &AgentId) -> impl Iterator<Item = &Task> {
        let keys = self.agents.get(id).into_iter().flat_map(|agent| &agent.tasks);
        let tasks = keys.filter_map(|(framework, task)| self.frameworks.task(framework, task));
        tasks.map(|task| &**task).filter(|task| !task.state.is_terminal())
    }

    /// Kills the remaining tasks of a draining agent when the drain's deadline timer fires. Does nothing if the agent
    /// has reconnected since the timer was armed, because the agent's new link has its own timer.
    pub(crate) fn drain_deadline(&mut self, link: LinkId) {
        if let Some(id) = self.agents.of_link(link).map(|agent| agent.id.clone()) {
            self.resume_drain(&id);
        }
    }

    fn send_drain(&mut self, id: &AgentId) {
        let agent = self.agents.get(id).filter(|agent| supports_draining(agent));
        let Some(link) = agent.and_then(|agent| agent.link) else { return };
        let drain = self.switches.drain(id);
        let update = UpdateDrain {
            config: drain.map(|drain| drain.info().config),
            started_at: drain.map(|drain| time_info(drain.started_at)),
        };
        self.send_frame(link, master_frame::Body::UpdateDrain(update));
    }

    /// Completes the drain of an agent that has no tasks or executors left.
    pub(super) fn finish_drain(&mut self, id: &AgentId) {
        let Some(drain) = self.switches.drain(id).filter(|drain| !drain.is_drained) else { return };
        let agent = self.agents.get(id).filter(|agent| agent.is_connected());
        let is_empty = agent.is_some_and(|a| a.tasks.is_empty() && a.executors.is_empty());
        if !is_empty || self.is_storage_full {
            return;
        }
        info!(agent.id = %id, "agent `{id}` is drained");
        if drain.mark_gone {
            self.store_gone(id);
        } else {
            self.store_deactivated(id, Some(Drain { is_drained: true, ..drain }));
        }
    }

    /// Limits a task's kill grace period to the maximum that its agent's drain allows. This is done only if the agent's
    /// release is too old to apply that limit itself.
    pub(crate) fn limit_grace(
        &self,
        task: &Task,
        policy: Option<KillPolicy>,
    ) -> Option<KillPolicy> {
        let limit = self.switches.drain(&task.agent).and_then(|drain| drain.max_grace_period);
        let Some(limit) = limit else { return policy };
        if self.agents.get(&task.agent).is_some_and(|agent| supports_draining(agent)) {
            return policy;
        }
        let periods = [policy, task.description.kill_policy];
        let mut periods = periods.into_iter().filter_map(|policy| policy?.grace_period);
        let requested = periods.find(|period| period.nanoseconds >= 0).unwrap_or(limit);
        let nanoseconds = requested.nanoseconds.min(limit.nanoseconds);
        Some(KillPolicy { grace_period: Some(pb::DurationInfo { nanoseconds }) })
    }

    /// If the task was killed on a draining agent, sets the status update's reason to `REASON_AGENT_DRAINING`.
    ///
    /// Compat: in Mesos, the agent sets this reason. Here the master sets it.
    pub(crate) fn attribute_to_drain(&self, agent: &AgentId, update: &mut UpdateStatus) {
        let Some(drain) = self.switches.drain(agent) else { return };
        let killed = TaskState::Killed.number();
        if [TaskState::Killing.number(), killed].contains(&update.status.state) {
            update.status.reason = Some(Reason::AgentDraining.into());
        }
        for state in [&mut update.status.state, &mut update.latest_state] {
            if drain.mark_gone && *state == killed {
                *state = TaskState::GoneByOperator.number();
            }
        }
    }
}

fn leaves_last(task: &Task) -> bool {
    OwnLabel::LeavesLast.is_on_in(task.description.labels.as_ref())
}

fn supports_draining(agent: &Agent) -> bool {
    let wanted = Some(i32::from(agent_info::capability::Type::AgentDraining));
    agent.description.capabilities.iter().any(|capability| capability.r#type == wanted)
}
