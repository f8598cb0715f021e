//! Checks that the event stream is complete: applying every event to the initial state from SUBSCRIBED must yield the
//! same state as GET_STATE.

use proto::mesos::v1::master::Event;
use proto::mesos::v1::master::response::{GetState, get_agents, get_frameworks};

use super::*;
use crate::view::v1;

/// A subscriber's copy of the master's state, limited to what events report. Offers, acknowledgements, agent
/// connections and executors produce no events, so they are left out. A task names its executor, though.
#[derive(Debug, Default, PartialEq)]
struct Mirror {
    agents: BTreeMap<String, pb::AgentInfo>,
    /// Frameworks, and whether each is connected.
    frameworks: BTreeMap<String, (pb::FrameworkInfo, bool)>,
    /// The agent, custom executor and state of each task that has not ended, by framework and task id.
    tasks: BTreeMap<(String, String), (Place, i32)>,
}

type Place = (String, Option<pb::ExecutorId>);

fn has_ended(state: i32) -> bool {
    TaskState::from_number(state).unwrap().is_terminal()
}

impl Mirror {
    fn of(state: GetState) -> Self {
        let mut mirror = Self::default();
        for agent in state.get_agents.unwrap().agents {
            mirror.put_agent(agent);
        }
        for framework in state.get_frameworks.unwrap().frameworks {
            mirror.put_framework(framework);
        }
        let tasks = state.get_tasks.unwrap();
        for task in tasks.tasks.into_iter().chain(tasks.unreachable_tasks) {
            mirror.put_task(task);
        }
        mirror.tasks.retain(|_, (_, state)| !has_ended(*state));
        mirror
    }

    fn put_agent(&mut self, agent: get_agents::Agent) {
        self.agents.insert(agent.agent_info.id.clone().unwrap().value, agent.agent_info);
    }

    /// Adds or replaces a framework, and returns whether it was already known.
    fn put_framework(&mut self, framework: get_frameworks::Framework) -> bool {
        let id = framework.framework_info.id.clone().unwrap().value;
        self.frameworks.insert(id, (framework.framework_info, framework.connected)).is_some()
    }

    fn put_task(&mut self, task: pb::Task) {
        assert!(self.frameworks.contains_key(&task.framework_id.value));
        let key = (task.framework_id.value, task.task_id.value);
        self.tasks.insert(key, ((task.agent_id.value, task.executor_id), task.state));
    }

    fn apply(&mut self, event: Event) {
        if let Some(subscribed) = event.subscribed {
            *self = Self::of(subscribed.get_state.unwrap());
        } else if let Some(added) = event.task_added {
            assert!(self.agents.contains_key(&added.task.agent_id.value));
            self.put_task(added.task);
        } else if let Some(update) = event.task_updated {
            match self.tasks.get_mut(&(update.framework_id.value, update.status.task_id.value)) {
                Some(((_, executor), state)) => {
                    if update.status.source == Some(pb::task_status::Source::Master.into()) {
                        assert_eq!(update.status.executor_id, *executor);
                    }
                    *state = update.state;
                }
                None => assert!(has_ended(update.state), "an unknown task was updated"),
            }
        } else if let Some(added) = event.agent_added {
            self.put_agent(added.agent);
        } else if let Some(removed) = event.agent_removed {
            assert!(self.agents.remove(&removed.agent_id.value).is_some());
        } else if let Some(added) = event.framework_added {
            assert!(!self.put_framework(added.framework));
        } else if let Some(updated) = event.framework_updated {
            assert!(self.put_framework(updated.framework));
        } else {
            let id = event.framework_removed.unwrap().framework_info.id.unwrap().value;
            assert!(self.frameworks.remove(&id).is_some());
            self.tasks.retain(|(framework, _), _| *framework != id);
        }
        self.tasks.retain(|_, (_, state)| !has_ended(*state));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn subscribed_plus_events_equals_get_state(steps in steps(), start in 0usize..15) {
        let mut harness = Harness::new();
        let mut mirror = Mirror::default();
        for (n, step) in steps.iter().enumerate() {
            harness.step(step);
            if n < start {
                continue;
            }
            // Subscribe at the start, and again after a failover, because a new leader has no subscribers.
            if harness.cluster.master.subscribers.is_empty() {
                harness.cluster.apply(Command::AddSubscriber { stream: StreamId::new("operator") });
            }
            for change in harness.cluster.published.drain(..) {
                mirror.apply(v1::event(&change));
            }
            let expected = Mirror::of(v1::state(&harness.cluster.master.snapshot()));
            prop_assert_eq!(&mirror, &expected, "after {:?}", step);
        }
    }
}
