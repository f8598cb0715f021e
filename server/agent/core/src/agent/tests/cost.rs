//! What the agent keeps of tasks that have ended.

use fixtures::cost::assert_proportional;
use serde_json::{from_value, json};

use super::harness::*;
use crate::fixtures::nginx_task;

fixtures::count_allocations!();

#[test]
fn many_ended_tasks_with_long_labels_and_variables() {
    assert_proportional(4, async |size, meter| {
        let mut harness = Harness::with_completed_limit(150);
        meter.start();
        for number in 0..size {
            let (id, long) = (format!("t{number}"), "x".repeat(5_000 * size));
            let mut task = nginx_task(&id, 31_000);
            task.labels = from_value(json!({"labels": [{"key": "a", "value": long}]})).unwrap();
            let variables = json!({"variables": [{"name": "A", "value": long[..3_000 * size]}]});
            task.command.as_mut().unwrap().environment = from_value(variables).unwrap();
            let container = launch(&harness.run_info(task)).container;
            harness.ended(&container, 1);
            while !harness.agent.snapshot().tasks[&key(&id)].is_complete() {
                harness.acknowledge_head(&id);
            }
        }
        // The restart shows that replaying the whole journal keeps no more.
        harness.restart();
        harness.journal = harness.agent.checkpoint();
        meter.kept("the tasks and their records");
        assert_eq!(harness.agent.snapshot().tasks.len(), size);
    });
}
