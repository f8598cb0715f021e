//! Removes a framework, either because the framework or an operator asked for it, or because the framework stayed
//! disconnected for too long.

use std::sync::Arc;

use model::{FrameworkId, Instant, RequestId, TaskState};
use proto::link::{ShutdownFramework, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::FrameworkInfo;
use proto::mesos::v1::task_status::Reason;
use tracing::info;

use crate::command::LinkId;
use crate::effect::{Effect, Refusal, Reply};
use crate::frameworks::{Connection, Framework};
use crate::master::Master;
use crate::record::FrameworkRecord;
use crate::update::{MasterStatus, events};

impl Master {
    /// Handles the end of a framework's failover time-out. Removes the framework if it has been disconnected ever since
    /// `since`.
    pub(crate) fn failover_deadline(&mut self, id: &FrameworkId, since: Instant) {
        let is_still_disconnected = self.frameworks.get(id).is_some_and(|framework| {
            matches!(
                framework.connection,
                Connection::Disconnected(at) | Connection::Recovered(at) if at == since
            )
        });
        if is_still_disconnected {
            info!(framework.id = %id, "framework `{id}` did not reconnect within its failover time-out");
            self.remove_framework(id);
        }
    }

    /// Tears down a framework on behalf of an operator.
    pub(crate) fn operator_teardown(&mut self, request: RequestId, id: &FrameworkId) {
        if self.frameworks.get(id).is_none() {
            self.refuse(request, Refusal::NoSuchFramework);
            return;
        }
        self.remove_framework(id);
        self.reply(request, Reply::Done);
    }

    /// Removes a framework: its tasks are killed, and it cannot come back under this id.
    pub(crate) fn remove_framework(&mut self, id: &FrameworkId) {
        let Some(framework) = self.frameworks.get(id).cloned() else { return };
        info!(framework.id = %id, "removing framework `{}`", framework.info.name);
        self.counters.messages_unregister_framework += 1;
        self.effects.push(Effect::Persist(FrameworkRecord::delete(id)));
        self.allocator.set_framework_active(id, false);
        self.drop_frameworks_offers(id);
        self.close_operations_of(id);
        for agent in framework.agents() {
            if let Some(link) = self.agents.link(agent) {
                self.shut_down_framework(link, id);
            }
        }
        for executor in framework.executors.values() {
            self.remove_executor(executor);
        }
        for task in framework.tasks.keys() {
            // Do not send an UPDATE event, because the framework can no longer receive events.
            let message = format!("Framework {id} removed");
            let killed = MasterStatus::new(TaskState::Killed, Reason::FrameworkRemoved, message);
            self.end_task_silently(id, task, killed);
        }
        if let Some(stream) = framework.stream() {
            self.send_event(stream, events::error("Framework has been removed"));
            self.effects.push(Effect::CloseStream { stream: stream.clone() });
            self.frameworks.by_stream.remove(stream);
        }
        self.counters.details.frameworks.remove(id);
        self.allocator.remove_framework(id);
        self.agents.waiting_kills.retain(|(framework, _), _| framework != id);
        self.complete(id);
        self.publish_framework_removed(&framework.info);
    }

    fn complete(&mut self, id: &FrameworkId) {
        let Some(framework) = self.frameworks.known.remove(id) else { return };
        let mut framework = (*framework).clone();
        framework.connection = Connection::Disconnected(self.now);
        framework.unregistered_at = Some(self.wall);
        self.frameworks.completed.push_back(Arc::new(framework));
        while self.frameworks.completed.len() > self.config.max_completed_frameworks {
            self.frameworks.completed.pop_front();
        }
    }

    pub(crate) fn shut_down_framework(&mut self, link: LinkId, id: &FrameworkId) {
        let framework_id = pb::FrameworkId { value: id.to_string() };
        let body = master_frame::Body::ShutdownFramework(ShutdownFramework { framework_id });
        self.send_frame(link, body);
    }

    /// Adds frameworks that are unknown to this leader but have tasks on an agent.
    ///
    /// The leader can lack the records of such frameworks only if the registry was lost. In that case the master trusts
    /// what the agents report, as Mesos does.
    pub(crate) fn restore_frameworks(&mut self, infos: &[FrameworkInfo]) {
        for info in infos {
            let Some(id) = info.id.as_ref().and_then(|id| FrameworkId::named(&id.value)) else {
                continue;
            };
            if self.frameworks.get(&id).is_some() || self.frameworks.is_completed(&id) {
                continue;
            }
            self.recover_framework(id.clone(), info.clone(), self.wall);
            // Store the framework in the registry too, because the agent that reported it is being added there.
            if let Some(framework) = self.frameworks.get(&id) {
                let record = framework.record(self.config.epoch.0);
                self.effects.push(Effect::Persist(record.put()));
            }
        }
    }

    /// Adds a framework that has not subscribed to this leader yet.
    pub(crate) fn recover_framework(
        &mut self,
        id: FrameworkId,
        info: FrameworkInfo,
        registered_at: model::Timestamp,
    ) {
        let connection = Connection::Recovered(self.now);
        let framework = Framework::new(id.clone(), info, connection, registered_at);
        // The framework is not to blame for the master failover, so give the framework at least as long to reconnect as
        // the agents get.
        let timeout = framework.failover_timeout().max(self.config.agent_reregister_timeout);
        self.frameworks.known.insert(id.clone(), Arc::new(framework));
        self.await_failover(&id, timeout);
        self.publish_framework_added(&id);
    }
}
