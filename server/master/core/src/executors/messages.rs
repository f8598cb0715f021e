//! SHUTDOWN and MESSAGE: calls from a framework to its executors, and the messages that executors send back.
//!
//! A built-in executor has the same id as its task. Messages are never stored or repeated.

use std::sync::Arc;

use model::protocol;
use model::{AgentId, ExecutorId, FrameworkId, copying};
use proto::link::{ExecutorMessage, ShutdownExecutor, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::{call, event};
use proto::mesos::v1::{DurationInfo, KillPolicy};
use tracing::{debug, info};

use crate::command::LinkId;
use crate::executors::Executor;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::tasks::Task;
use crate::update::events;
use crate::validation::MAX_PAYLOAD;

/// The kill grace period for a task whose executor is being shut down. These 3 s fit within the 5 s that
/// `--executor_shutdown_grace_period` allows.
const SHUTDOWN_GRACE_NANOS: i64 = 3_000_000_000;

/// The executor that a call names.
enum Addressee {
    Custom(Arc<Executor>),
    BuiltIn(Arc<Task>),
}

impl Master {
    fn addressee(
        &self,
        framework: &FrameworkId,
        agent: &pb::AgentId,
        id: &pb::ExecutorId,
    ) -> Option<Addressee> {
        let (agent, id) = AgentId::named(&agent.value).zip(ExecutorId::named(&id.value))?;
        let framework = self.frameworks.get(framework)?;
        let custom = framework.executor(&agent, &id).cloned().map(Addressee::Custom);
        let task = framework.built_in_task(&agent, &id).filter(|task| !task.state.is_terminal());
        custom.or_else(|| task.cloned().map(Addressee::BuiltIn))
    }

    /// Handles SHUTDOWN, which ends an executor and its tasks with it.
    pub(crate) fn shutdown_executor(&mut self, framework: &FrameworkId, call: &call::Shutdown) {
        let (agent, id) = (&call.agent_id.value, &call.executor_id.value);
        match self.addressee(framework, &call.agent_id, &call.executor_id) {
            Some(Addressee::Custom(executor)) => self.shut_down_executor(&executor),
            Some(Addressee::BuiltIn(task)) => {
                info!(task.id = %id, "shutting down the executor of task `{id}`");
                let grace_period = Some(DurationInfo { nanoseconds: SHUTDOWN_GRACE_NANOS });
                self.request_kill(framework, &task.id, Some(KillPolicy { grace_period }));
            }
            None => debug!("agent {agent:?} has no executor {id:?} to shut down"),
        }
    }

    /// Asks a custom executor to end, either now or when its agent reconnects.
    pub(super) fn shut_down_executor(&mut self, executor: &Executor) {
        let Executor { id, framework, agent, .. } = executor;
        info!(executor.id = %id, agent.id = %agent, "shutting down executor `{id}` on agent `{agent}`");
        if let Some(executor) = self.frameworks.executor_mut(framework, agent, id) {
            executor.is_shutting_down = true;
        }
        if let Some(link) = self.agents.link(agent) {
            let shutdown = ShutdownExecutor {
                framework_id: pb::FrameworkId { value: framework.to_string() },
                executor_id: executor.info.executor_id.clone(),
            };
            self.send_frame(link, master_frame::Body::ShutdownExecutor(shutdown));
        }
    }

    /// Whether a message is between an agent itself and a framework that may direct its volumes and its network.
    fn is_with_agent(&self, framework: &FrameworkId, executor: &pb::ExecutorId) -> bool {
        let has_role =
            |it: &Arc<Framework>| it.roles().iter().any(|role| role.as_str() == copying::ROLE);
        protocol::Addressee::of(&executor.value).is_some_and(protocol::Addressee::is_agent)
            && self.frameworks.get(framework).is_some_and(has_role)
    }

    /// Handles MESSAGE. The built-in executors ignore messages, so theirs are only counted.
    pub(crate) fn message_executor(&mut self, framework: &FrameworkId, call: call::Message) {
        let call::Message { agent_id, executor_id, data } = call;
        let link = AgentId::named(&agent_id.value).and_then(|id| self.agents.link(&id));
        if self.is_with_agent(framework, &executor_id) {
            let (is_small, framework_id) =
                (data.len() <= MAX_PAYLOAD, pb::FrameworkId { value: framework.to_string() });
            let message = master_frame::Body::ExecutorMessage(ExecutorMessage {
                framework_id,
                executor_id,
                data,
            });
            return link.filter(|_| is_small).map_or((), |link| self.send_frame(link, message));
        }
        self.counters.messages_framework_to_executor += 1;
        let addressee = self.addressee(framework, &agent_id, &executor_id);
        let Some((link, addressee)) = link.zip(addressee).filter(|_| data.len() <= MAX_PAYLOAD)
        else {
            self.counters.invalid_framework_to_executor_messages += 1;
            return;
        };
        self.counters.valid_framework_to_executor_messages += 1;
        if matches!(addressee, Addressee::Custom(_)) {
            let framework_id = pb::FrameworkId { value: framework.to_string() };
            let message = ExecutorMessage { framework_id, executor_id, data };
            self.send_frame(link, master_frame::Body::ExecutorMessage(message));
        }
    }

    /// Passes an executor's message on to its framework, if that is connected.
    pub(crate) fn message_framework(&mut self, link: LinkId, message: ExecutorMessage) {
        let ExecutorMessage { framework_id, executor_id, data } = message;
        if let Some(framework) = FrameworkId::named(&framework_id.value)
            .filter(|it| self.is_with_agent(it, &executor_id))
        {
            let stream = self.frameworks.get(&framework).and_then(|it| it.stream()).cloned();
            if let Some((agent, stream)) = self.agents.of_link(link).zip(stream) {
                let agent_id = pb::AgentId { value: agent.id.to_string() };
                self.send_event(
                    &stream,
                    events::message(event::Message { agent_id, executor_id, data }),
                );
            }
            return;
        }
        self.counters.messages_executor_to_framework += 1;
        let route = self.executor_behind(link, &framework_id, &executor_id).and_then(|executor| {
            let stream = self.frameworks.get(&executor.framework)?.stream()?.clone();
            Some((pb::AgentId { value: executor.agent.to_string() }, stream))
        });
        let Some((agent_id, stream)) = route else {
            self.counters.invalid_executor_to_framework_messages += 1;
            return;
        };
        self.counters.valid_executor_to_framework_messages += 1;
        self.send_event(&stream, events::message(event::Message { agent_id, executor_id, data }));
    }
}

#[cfg(test)]
mod tests {
    use model::TaskState;
    use proto::link::master_frame;
    use proto::mesos::v1::scheduler::Call;
    use proto::mesos::v1::{AgentId as PbAgentId, ExecutorId};

    use super::*;
    use crate::executors::tests;
    use crate::fixture::{TestMaster, cluster, frames, reply};
    use crate::{Effect, Reply};

    fn running() -> TestMaster {
        cluster().agent("cpus:4;mem:1000").framework("F").running("t", "cpus:1")
    }

    fn shutdown(cluster: &mut TestMaster, executor: &str, agent: &str) -> Vec<Effect> {
        cluster.call(tests::shutdown(executor, agent))
    }

    #[test]
    fn shutting_down_an_executor_kills_its_task_with_three_seconds_of_grace() {
        let mut cluster = running();
        let effects = shutdown(&mut cluster, "t", "m-S0");
        assert_eq!(reply(&effects), Reply::Accepted);
        let [master_frame::Body::KillTask(kill)] = frames(&effects)[..] else {
            panic!("{effects:?}");
        };
        let grace = kill.kill_policy.unwrap().grace_period.unwrap();
        assert_eq!((kill.task_id.value.as_str(), grace.nanoseconds), ("t", 3_000_000_000));
    }

    #[test]
    fn only_an_executor_running_on_the_named_agent_is_shut_down() {
        let mut cluster = running();
        for (executor, agent) in [("other", "m-S0"), ("t", "m-S1")] {
            let effects = shutdown(&mut cluster, executor, agent);
            assert!(reply(&effects) == Reply::Accepted && frames(&effects).is_empty());
        }
        cluster.update("m-S0", "t", TaskState::Finished, 2);
        assert!(frames(&shutdown(&mut cluster, "t", "m-S0")).is_empty());
    }

    #[test]
    fn only_a_framework_in_the_role_of_the_volumes_reaches_an_agent_itself() {
        for (role, passed) in [("other", 0), (copying::ROLE, 1)] {
            let mut cluster = cluster().agent("cpus:4;mem:1000");
            let multi_role = pb::framework_info::capability::Type::MultiRole;
            let capabilities =
                vec![pb::framework_info::Capability { r#type: Some(multi_role.into()) }];
            cluster.subscribe(pb::FrameworkInfo {
                roles: vec![role.to_owned()],
                capabilities,
                ..crate::fixture::framework_info("F")
            });
            let message = Some(call::Message {
                agent_id: PbAgentId { value: "m-S0".into() },
                executor_id: ExecutorId { value: protocol::Addressee::Volumes.id().into() },
                data: vec![1].into(),
            });
            let call =
                Call { r#type: Some(call::Type::Message.into()), message, ..Call::default() };
            assert_eq!(frames(&cluster.call(call)).len(), passed, "{role}");
        }
    }

    #[test]
    fn executor_messages_are_accepted_and_counted() {
        let mut cluster = running();
        let message = |agent: &str| call::Message {
            agent_id: PbAgentId { value: agent.into() },
            executor_id: ExecutorId { value: "t".into() },
            data: vec![1, 2].into(),
        };
        for agent in ["m-S0", "m-S9"] {
            let r#type = Some(call::Type::Message.into());
            let call = Call { r#type, message: Some(message(agent)), ..Call::default() };
            assert_eq!(reply(&cluster.call(call)), Reply::Accepted);
        }
        let counters = cluster.master.snapshot().counters;
        assert_eq!(counters.messages_framework_to_executor, 2);
        assert_eq!(counters.valid_framework_to_executor_messages, 1);
        assert_eq!(counters.invalid_framework_to_executor_messages, 1);
    }
}
