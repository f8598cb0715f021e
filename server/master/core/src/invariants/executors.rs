//! The steps and checks that concern custom executors.

use std::collections::BTreeSet;

use proto::link::agent_frame;

use super::*;
use crate::executors::tests::{end_of, on_executor, shutdown};

/// Gives the task one of three executors. The first has no resources.
pub(super) fn run_by(task: pb::TaskInfo, executor: Option<u8>) -> pb::TaskInfo {
    match executor {
        Some(n) => on_executor(task, &format!("e{n}"), &format!("mem:{}", 10 * n)),
        None => task,
    }
}

impl Harness {
    /// An executor ends, and its tasks with it. Its agent reports that if it is connected.
    pub(super) fn end_executor(&mut self, n: usize) {
        let all = self.executors.iter();
        let all = all.flat_map(|(agent, held)| (0..held.len()).map(|at| (agent.clone(), at)));
        let Some((agent, at)) = pick(&all.collect::<Vec<_>>(), n) else { return };
        let executor = self.executors.get_mut(&agent).unwrap().remove(at);
        let link = self.cluster.master.agents.link(&agent.parse().unwrap());
        let is_first = executor.info.framework_id.as_ref().is_some_and(|it| it.value == "m-0000");
        for (task, state) in self.held.get_mut(&agent).into_iter().flatten() {
            let is_own = task
                .executor
                .as_ref()
                .is_some_and(|it| it.executor_id == executor.info.executor_id);
            if is_first && is_own && !state.is_terminal() {
                *state = TaskState::Failed;
                if link.is_some() {
                    self.cluster.update(&agent, &task.task_id.value, *state, 3);
                }
            }
        }
        if let Some(link) = link {
            self.cluster.frame(link, agent_frame::Body::ExecutorEnded(end_of(&executor)));
        }
    }

    pub(super) fn shut_down_executor(&mut self, n: usize) {
        let all: Vec<_> = self.cluster.master.snapshot().executors().cloned().collect();
        if let Some(it) = pick(&all, n) {
            self.call_as_framework(
                it.framework.as_str(),
                shutdown(it.id.as_str(), it.agent.as_str()),
            );
        }
    }

    pub(super) fn describe_executors(&self) -> Vec<String> {
        let state = self.cluster.master.snapshot();
        let all = state.executors().map(|it| {
            format!(
                "{:?}",
                (&it.agent, &it.launch_id, &it.role, &it.resources, &it.info, &it.live_tasks)
            )
        });
        all.collect()
    }

    pub(super) fn check_executors(&self) {
        let state = self.cluster.master.snapshot();
        let listed: usize = state.agents.values().map(|agent| agent.executors.len()).sum();
        assert_eq!(listed, state.executors().count(), "agents and frameworks disagree");
        for (id, agent) in state.agents.iter().filter(|(_, agent)| agent.is_connected()) {
            let booked: BTreeSet<_> = state.executors_on(agent).map(|it| &*it.launch_id).collect();
            let is_wanted = |held: &&HeldExecutor| {
                state
                    .frameworks
                    .contains_key(held.info.framework_id.as_ref().unwrap().value.as_str())
            };
            let real = self.executors.get(id.as_str()).into_iter().flatten().filter(is_wanted);
            assert_eq!(booked, real.map(|held| held.launch_id.as_str()).collect(), "on {id}");
        }
        for executor in state.executors() {
            let agent = state.agents.get(&executor.agent).expect("the agent is not registered");
            for task in &executor.live_tasks {
                assert!(!state.task(&executor.framework, task).unwrap().state.is_terminal());
            }
            let is_draining = agent.is_connected() && state.switches.drain(&agent.id).is_some();
            assert!(!(is_draining && executor.live_tasks.is_empty()) || executor.is_shutting_down);
        }
    }
}
