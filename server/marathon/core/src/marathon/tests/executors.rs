//! Apps with a custom executor.

use std::sync::Arc;

use model::{AgentId, TaskId, TaskState};
use serde_json::json;

use super::world::{app, id, update, world, world_of};
use crate::Command;
use crate::command::StatusUpdate;
use crate::effect::Call;

#[test]
fn the_resources_of_the_executor_must_fit_too() {
    let mut world = world_of(&["cpus:1;mem:1000;disk:100;ports:[31000-32000]"]);
    let more = json!({"cpus": 0.1, "executor": "/run", "executorResources": {"cpus": 0.4}});
    world.create(app("/a", 3, more)).unwrap();
    world.settle();
    assert_eq!(world.live_tasks().len(), 2);
}

#[test]
fn a_changed_executor_replaces_the_tasks_and_is_stored() {
    let mut world = world(1);
    world.create(app("/a", 1, json!({}))).unwrap();
    world.settle();
    for more in [json!({"executor": "/one"}), json!({"executor": "/two"})] {
        let (before, spec) = (world.live_tasks(), app("/a", 1, more));
        world.put(spec.clone()).unwrap();
        world.settle();
        let after = world.live_tasks();
        assert!(after.len() == 1 && after != before, "{after:?}");
        let state = world.recovered().unwrap().snapshot();
        let stored = &state.apps[&id("/a")].definition;
        assert_eq!(stored.spec.executor(), spec.executor());
        assert_eq!(state.executor_of(&after[0], stored.version), format!("marathon-{}", after[0]));
    }
}

#[test]
fn an_executor_is_shut_down_before_the_end_of_its_task_is_acknowledged() {
    let mut world = world(1);
    world.create(app("/a", 1, json!({"executor": "/run"}))).unwrap();
    world.settle();
    let (own, agent) = (world.live_tasks().remove(0), AgentId::from("S0"));
    let forgotten = TaskId::from("b.instance-c0caec0a-863a-11e9-915b-c610fee06dff._app.1");
    for (task, state, has_custom_executor, is_shut_down) in [
        (&own, TaskState::Running, true, false),
        (&own, TaskState::Finished, true, true),
        // The calls about the first copy may have been lost.
        (&own, TaskState::Finished, true, true),
        (&forgotten, TaskState::Killed, true, true),
        (&forgotten, TaskState::Killed, false, false),
    ] {
        world.calls.clear();
        let uuid: Arc<[u8]> = Arc::from([7; 8]);
        let update = update(task, &agent, state);
        let update = StatusUpdate { has_custom_executor, uuid: Some(Arc::clone(&uuid)), ..update };
        world.send(Command::StatusUpdate(update));
        let calls = [
            Call::Shutdown { task: task.clone(), agent: agent.clone() },
            Call::Acknowledge { task: task.clone(), agent: agent.clone(), uuid },
        ];
        world.calls.retain(|call| calls.contains(call));
        assert_eq!(world.calls, calls[usize::from(!is_shut_down)..], "{task} {state:?}");
    }
}
