//! Creates status updates, records them in the journal and sends them, one at a time per task. Each update is resent
//! until it is acknowledged.

use std::sync::Arc;

use bytes::Bytes;
use model::cause::EndCause;
use model::{FrameworkId, Instant, TaskState, Timestamp};
use proto::link::{AcknowledgeUpdate, UpdateStatus, agent_frame};
use proto::mesos::v1;

use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::{Demand, End, Executor, Phase};
use crate::record::Entry;
use crate::task::{StatusChange, TaskKey};

impl Agent {
    /// Creates a status update of the task that runs directly in a container.
    pub(super) fn update_own_task(
        &mut self,
        now: Instant,
        name: &ContainerName,
        change: StatusChange,
    ) -> Vec<Effect> {
        let key = self.executors.get(name).and_then(|executor| executor.own_task());
        key.map_or_else(Vec::new, |key| self.update_status(now, &key, change))
    }

    /// Creates a status update and sends it, unless an earlier update of the task is still unacknowledged.
    pub(super) fn update_status(
        &mut self,
        now: Instant,
        key: &TaskKey,
        change: StatusChange,
    ) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key) else {
            return Vec::new();
        };
        let executor = self.executors.get(&task.executor).cloned();
        // Compat: Mesos reports the container's IP address only in the TASK_RUNNING update; all later updates carry the
        // agent's address. Ekiden repeats the container's address, because clients still need it while the task is
        // being killed.
        let addresses =
            if change.addresses.is_empty() { task.addresses() } else { change.addresses };
        let change = self.repeat_checks(key, StatusChange { addresses, ..change });
        // A shutdown ends programs with any status, also with 0. Only the kernel's finding about memory still holds.
        let is_cut_off = executor.as_ref().is_some_and(|it| it.is_from_earlier_boot)
            && change.state.is_terminal()
            && !matches!(change.cause, Some(EndCause::OutOfMemory | EndCause::TimedOut));
        let change = if is_cut_off { change.because(EndCause::MachineLost) } else { change };
        let status = self.status(key.task.as_str(), executor.as_deref(), change);
        self.publish(now, key, status)
    }

    /// Journals a status update and sends it, unless an earlier update of the task is still unacknowledged.
    pub(super) fn publish(
        &mut self,
        now: Instant,
        key: &TaskKey,
        status: v1::TaskStatus,
    ) -> Vec<Effect> {
        let state = TaskState::from_number(status.state).unwrap_or(TaskState::Unknown);
        tracing::info!(task.id = %key.task, "task `{}` is {state}", key.task);
        if state.is_terminal() {
            *self.counts.ended.entry(state).or_default() += 1;
        }
        let mut effects = vec![Self::journal(Entry::updated(key, &status))];
        if self.record_update(key, status) {
            effects.extend(self.send_head(now, key));
        }
        effects
    }

    /// Makes `status` the latest of its task, and returns whether it is the next one to send. The updates of a
    /// framework that has been shut down are not sent, and need no acknowledgement.
    pub(super) fn record_update(&mut self, key: &TaskKey, status: v1::TaskStatus) -> bool {
        let is_shut_down = self.ended_frameworks.contains(&key.framework);
        let Some(task) = self.task_mut(key) else { return false };
        let was_live = !task.state.is_terminal();
        task.record(&status);
        let ended = (was_live && task.state.is_terminal())
            .then(|| Demand::of(&task.info.resources, &task.info.limits));
        let (name, number, phase) =
            (task.executor.clone(), task.number, phase_after(task.state, &status));
        let is_head = !is_shut_down && task.updates.push(status);
        if let Some(custom) = self.custom_mut(&name) {
            custom.queued.remove(&number);
            custom.demand.remove(ended.unwrap_or_default());
        } else if let (Some(executor), Some(phase)) = (self.live_mut(&name), phase)
            && (executor.phase, phase) != (Phase::Running, Phase::Starting)
        {
            executor.enter(phase);
        }
        self.complete_task(key);
        is_head
    }

    /// Sends an update for a task that is unknown to this agent. The update is not stored, so it is never resent.
    pub(super) fn update_unknown_task(
        &mut self,
        key: &TaskKey,
        change: StatusChange,
    ) -> Vec<Effect> {
        self.update_about(key.framework.as_str(), key.task.as_str(), change)
    }

    /// Like [`Self::update_unknown_task`], for ids that may be invalid.
    pub(super) fn update_about(
        &mut self,
        framework: &str,
        task: &str,
        change: StatusChange,
    ) -> Vec<Effect> {
        let latest_state = change.state.number();
        let status = self.status(task, None, change);
        let body = UpdateStatus {
            framework_id: v1::FrameworkId { value: framework.to_owned() },
            status,
            latest_state,
        };
        self.send(agent_frame::Body::UpdateStatus(body)).into_iter().collect()
    }

    fn status(
        &mut self,
        task: &str,
        executor: Option<&Executor>,
        change: StatusChange,
    ) -> v1::TaskStatus {
        self.counts.status_updates += 1;
        let labels = change.labels();
        let addresses = if change.addresses.is_empty() {
            vec![self.settings.ip.clone()]
        } else {
            change.addresses
        };
        v1::TaskStatus {
            task_id: v1::TaskId { value: task.to_owned() },
            state: change.state.number(),
            message: change.message,
            source: Some(change.source as i32),
            reason: change.reason.map(|reason| reason as i32),
            data: change.data,
            agent_id: self.id.as_ref().map(|id| v1::AgentId { value: id.to_string() }),
            executor_id: Some(v1::ExecutorId {
                value: executor.map_or(task, |it| it.shown_id().as_str()).to_owned(),
            }),
            timestamp: Some(self.wall.as_secs_f64()),
            uuid: Some(Bytes::copy_from_slice(&self.uuids.next())),
            container_status: executor.map(|it| container_status(it.container_id(), addresses)),
            limitation: change.limitation,
            healthy: change.healthy,
            check_status: change.check_status,
            labels,
            ..v1::TaskStatus::default()
        }
    }

    pub(super) fn acknowledge_update(
        &mut self,
        now: Instant,
        ack: &AcknowledgeUpdate,
    ) -> Vec<Effect> {
        let Some(key) = TaskKey::named(&ack.framework_id, &ack.task_id) else { return Vec::new() };
        let Some(task) = self.task_mut(&key) else {
            return Vec::new();
        };
        if !task.updates.acknowledge(&ack.uuid) {
            return Vec::new(); // A duplicate acknowledgement, or one for an unknown update.
        }
        let mut effects = vec![Self::journal(Entry::Acknowledged {
            framework: key.framework.clone(),
            task: key.task.clone(),
            uuid: ack.uuid.to_vec(),
        })];
        effects.extend(self.send_head(now, &key));
        self.complete_task(&key);
        effects
    }

    pub(super) fn resend_update(
        &mut self,
        now: Instant,
        key: &TaskKey,
        uuid: &[u8],
        attempt: u32,
    ) -> Vec<Effect> {
        let is_pending =
            self.tasks.get(key).is_some_and(|task| task.updates.is_in_flight(uuid, attempt));
        if is_pending { self.send_head(now, key) } else { Vec::new() }
    }

    /// Sends the oldest pending update of a task if the agent is registered.
    pub(super) fn send_head(&mut self, now: Instant, key: &TaskKey) -> Vec<Effect> {
        if !self.link.is_admitted() {
            return Vec::new();
        }
        let Some(task) = self.task_mut(key) else {
            return Vec::new();
        };
        let latest_state = task.state.number();
        let Some(head) = task.updates.head().cloned() else {
            return Vec::new();
        };
        let uuid = head.uuid.as_ref().map(|uuid| uuid.to_vec()).unwrap_or_default();
        let (wait, attempt) = task.updates.sent();
        let body = UpdateStatus { framework_id: framework_id(key), status: head, latest_state };
        self.send(agent_frame::Body::UpdateStatus(body))
            .into_iter()
            .chain([Effect::ArmTimer {
                at: now + wait,
                timer: Timer::ResendUpdate(key.clone(), uuid, attempt),
            }])
            .collect()
    }

    /// Sends the oldest pending update of every task immediately. Called after registering on a new connection.
    pub(super) fn send_all_heads(&mut self, now: Instant) -> Vec<Effect> {
        let waiting: Vec<TaskKey> = self
            .tasks
            .iter()
            .filter(|(_, task)| !task.updates.is_empty())
            .map(|(key, _)| key.clone())
            .collect();
        let mut effects = Vec::new();
        for key in waiting {
            if let Some(task) = self.task_mut(&key) {
                task.updates.restart();
            }
            effects.extend(self.send_head(now, &key));
        }
        effects
    }

    pub(super) fn update_framework(&mut self, info: v1::FrameworkInfo) -> Vec<Effect> {
        let Some(id) = info.id.as_ref().and_then(|id| FrameworkId::named(&id.value)) else {
            return Vec::new();
        };
        match self.frameworks.get(&id) {
            Some(known) if **known != info => {
                self.ended_frameworks.retain(|ended| *ended != id);
                let journal = Self::journal(Entry::framework(&info));
                self.frameworks.insert(id, Arc::new(info));
                vec![journal]
            }
            Some(_) | None => Vec::new(),
        }
    }
}

/// The phase that a built-in executor is in after an update of its task, if the update says so. The journal has no
/// other record of it.
fn phase_after(state: TaskState, status: &v1::TaskStatus) -> Option<Phase> {
    if state.is_terminal() {
        #[expect(clippy::cast_possible_truncation, reason = "it was made from whole milliseconds")]
        let at = Timestamp::from_millis((status.timestamp() * 1e3).round() as i64);
        return Some(Phase::Ended(End::of(
            at,
            status.reason.and_then(|it| it.try_into().ok()),
            crate::wait_status::of(status),
        )));
    }
    [(TaskState::Starting, Phase::Starting), (TaskState::Running, Phase::Running)]
        .into_iter()
        .find_map(|(reported, phase)| (reported == state).then_some(phase))
}

fn framework_id(key: &TaskKey) -> v1::FrameworkId {
    v1::FrameworkId { value: key.framework.to_string() }
}

pub(super) fn container_status(
    container: v1::ContainerId,
    addresses: Vec<String>,
) -> v1::ContainerStatus {
    let ip_addresses = addresses
        .into_iter()
        .map(|address| {
            let protocol = if address.contains(':') {
                v1::network_info::Protocol::IPv6
            } else {
                v1::network_info::Protocol::IPv4
            };
            v1::network_info::IpAddress {
                protocol: Some(protocol as i32),
                ip_address: Some(address),
            }
        })
        .collect();
    v1::ContainerStatus {
        container_id: Some(container),
        network_infos: vec![v1::NetworkInfo { ip_addresses, ..v1::NetworkInfo::default() }],
        ..v1::ContainerStatus::default()
    }
}
