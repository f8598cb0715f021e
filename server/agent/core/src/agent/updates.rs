//! Creates status updates, records them in the journal and sends them, one at a time per task. Each update is resent
//! until it is acknowledged.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use model::{FrameworkId, Instant};
use proto::link::{AcknowledgeUpdate, UpdateStatus, agent_frame};
use proto::mesos::v1;

use crate::Agent;
use crate::command::Timer;
use crate::effect::Effect;
use crate::record::Entry;
use crate::task::{StatusChange, TaskKey};

/// How many frameworks are remembered after their shutdown.
///
/// Source: apache/mesos: src/slave/constants.hpp (`MAX_COMPLETED_FRAMEWORKS`).
const MAX_COMPLETED_FRAMEWORKS: usize = 50;

impl Agent {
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
        let container = task.container.to_string();
        // Compat: Mesos reports the container's IP address only in the TASK_RUNNING update; all later updates carry the
        // agent's address. Ekiden repeats the container's address, because clients still need it while the task is
        // being killed.
        let addresses =
            if change.addresses.is_empty() { task.addresses() } else { change.addresses };
        let change = self.repeat_checks(key, StatusChange { addresses, ..change });
        let new_state = change.state;
        let is_shut_down = self.ended_frameworks.contains(&key.framework);
        let status = self.status(key.task.as_str(), Some(container), change);
        let journal = Self::journal(Entry::updated(key, &status));
        if new_state.is_terminal() {
            *self.ended.entry(new_state).or_default() += 1;
        }
        if status.reason == Some(v1::task_status::Reason::ContainerLaunchFailed as i32) {
            self.launch_failures += 1;
        }
        let Some(task) = self.task_mut(key) else {
            return Vec::new();
        };
        task.record(&status);
        tracing::info!(task.id = %key.task, "task `{}` is {new_state}", key.task);
        if is_shut_down {
            let is_complete = task.is_complete();
            if is_complete {
                self.complete(key);
            }
            return vec![journal];
        }
        let mut effects = vec![journal];
        if task.updates.push(status) {
            effects.extend(self.send_head(now, key));
        }
        effects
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
        container: Option<String>,
        change: StatusChange,
    ) -> v1::TaskStatus {
        self.status_updates += 1;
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
            // Compat: as in Mesos, the executor of a task has the task's id.
            executor_id: Some(v1::ExecutorId { value: task.to_owned() }),
            timestamp: Some(self.wall.as_secs_f64()),
            uuid: Some(Bytes::copy_from_slice(&self.uuids.next())),
            container_status: container.map(|value| container_status(value, addresses)),
            limitation: change.limitation,
            healthy: change.healthy,
            check_status: change.check_status,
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
        let is_complete = task.is_complete();
        let mut effects = vec![Self::journal(Entry::Acknowledged {
            framework: key.framework.clone(),
            task: key.task.clone(),
            uuid: ack.uuid.to_vec(),
        })];
        if is_complete {
            self.complete(&key);
        } else {
            effects.extend(self.send_head(now, &key));
        }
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

    /// Adds a task to the completed list, evicting the oldest entries if the list exceeds its limit.
    pub(super) fn complete(&mut self, key: &TaskKey) {
        if let Some(task) = self.task_mut(key)
            && let Some(kept) = model::ended::task_info(&task.info)
        {
            task.info = Arc::new(kept);
        }
        let limit = self.settings.max_completed_tasks;
        let ended = self.completed.entry(key.framework.clone()).or_default();
        ended.retain(|task| *task != key.task);
        ended.push_back(key.task.clone());
        let surplus = ended.len().saturating_sub(limit);
        let forgotten: Vec<_> = ended.drain(..surplus).collect();
        for task in forgotten {
            self.tasks.remove(&TaskKey { framework: key.framework.clone(), task });
        }
        if self.ended_frameworks.contains(&key.framework) {
            self.forget_frameworks();
        }
    }

    /// Trims the list of shut-down frameworks to its limit, dropping the oldest first. Keeps frameworks that have live
    /// tasks on this agent.
    pub(super) fn forget_frameworks(&mut self) {
        let busy: BTreeSet<FrameworkId> = self
            .tasks
            .values()
            .filter(|task| !task.is_complete())
            .map(|task| task.key.framework.clone())
            .collect();
        let idle = self.ended_frameworks.iter().filter(|framework| !busy.contains(*framework));
        let idle: Vec<FrameworkId> = idle.cloned().collect();
        for framework in idle.iter().take(idle.len().saturating_sub(MAX_COMPLETED_FRAMEWORKS)) {
            self.ended_frameworks.retain(|ended| ended != framework);
            self.frameworks.remove(framework);
            for task in self.completed.remove(framework).unwrap_or_default() {
                self.tasks.remove(&TaskKey { framework: framework.clone(), task });
            }
        }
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

fn framework_id(key: &TaskKey) -> v1::FrameworkId {
    v1::FrameworkId { value: key.framework.to_string() }
}

fn container_status(container: String, addresses: Vec<String>) -> v1::ContainerStatus {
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
        container_id: Some(v1::ContainerId { value: container, parent: None }),
        network_infos: vec![v1::NetworkInfo { ip_addresses, ..v1::NetworkInfo::default() }],
        ..v1::ContainerStatus::default()
    }
}
