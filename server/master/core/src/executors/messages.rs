//! SHUTDOWN and MESSAGE: calls from a framework to the executors of its tasks.
//!
//! Every task is run by one of the agent's built-in executors. The executor has the same id as the task.

use model::{AgentId, FrameworkId, TaskId};
use proto::mesos::v1::scheduler::call;
use proto::mesos::v1::{DurationInfo, KillPolicy};
use tracing::{debug, info};

use crate::master::Master;

/// The kill grace period for a task whose executor is being shut down. These 3 s fit within the 5 s that
/// `--executor_shutdown_grace_period` allows.
const SHUTDOWN_GRACE_NANOS: i64 = 3_000_000_000;

impl Master {
    /// Shuts down an executor, and its task with it.
    pub(crate) fn shutdown_executor(&mut self, framework: &FrameworkId, call: &call::Shutdown) {
        let agent = &call.agent_id.value;
        let Some(id) = TaskId::named(&call.executor_id.value) else { return };
        let task = self.frameworks.task(framework, &id);
        if task.is_none_or(|task| task.agent.as_str() != agent || task.state.is_terminal()) {
            debug!(task.id = %id, "agent `{agent}` has no executor `{id}` to shut down");
            return;
        }
        info!(task.id = %id, "shutting down the executor of task `{id}`");
        let grace_period = Some(DurationInfo { nanoseconds: SHUTDOWN_GRACE_NANOS });
        self.request_kill(framework, &id, Some(KillPolicy { grace_period }));
    }

    /// Counts a message to an executor. The built-in executors ignore messages.
    pub(crate) fn message_executor(&mut self, call: &call::Message) {
        self.counters.messages_framework_to_executor += 1;
        let agent = AgentId::named(&call.agent_id.value).and_then(|id| self.agents.get(&id));
        if agent.is_some_and(|agent| agent.is_connected()) {
            self.counters.valid_framework_to_executor_messages += 1;
        } else {
            self.counters.invalid_framework_to_executor_messages += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use model::TaskState;
    use proto::link::master_frame;
    use proto::mesos::v1::scheduler::Call;
    use proto::mesos::v1::{AgentId as PbAgentId, ExecutorId};

    use super::*;
    use crate::fixture::{TestMaster, cluster, frames, reply};
    use crate::{Effect, Reply};

    fn running() -> TestMaster {
        cluster().agent("cpus:4;mem:1000").framework("F").running("t", "cpus:1")
    }

    fn shutdown(cluster: &mut TestMaster, executor: &str, agent: &str) -> Vec<Effect> {
        let shutdown = call::Shutdown {
            executor_id: ExecutorId { value: executor.into() },
            agent_id: PbAgentId { value: agent.into() },
        };
        let r#type = Some(call::Type::Shutdown.into());
        cluster.call(Call { r#type, shutdown: Some(shutdown), ..Call::default() })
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
