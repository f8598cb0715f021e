//! Which container gets which GPUs.

use model::TaskState;
use proto::mesos::v1::TaskInfo;

use super::harness::*;
use crate::Settings;
use crate::fixtures::{nginx_task, scalar_resource, settings, shell_task};

fn needing(count: f64, mut task: TaskInfo) -> TaskInfo {
    task.resources.push(scalar_resource("gpus", count));
    task
}

#[test]
fn a_gpu_goes_to_one_task_at_a_time_even_through_a_restart() {
    let mut harness = Harness::with(Settings { gpus: vec![0, 2, 5], ..settings() });
    let first = launch(&harness.run_info(needing(2.0, nginx_task("a", 31_000))));
    let gpus = first.spec.options.gpus.unwrap();
    assert_eq!((gpus.count, gpus.devices.join(",")), (None, "0,2".to_owned()));
    harness.restart();
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    harness.reconnect();

    let refusal = update(&harness.run_info(needing(2.0, shell_task("b"))));
    assert_eq!(state_of(&refusal), TaskState::Failed);
    assert!(refusal.status.message().contains("needs 2 GPUs, and only 1 are free"));
    let visible = |harness: &mut Harness, id| {
        let variables = process(&harness.run_info(needing(1.0, shell_task(id)))).spec.environment;
        variables.into_iter().find(|(name, _)| name == "CUDA_VISIBLE_DEVICES").unwrap().1
    };
    assert_eq!(visible(&mut harness, "c"), "5");
    harness.ended(&first.container, 0);
    assert_eq!(visible(&mut harness, "d"), "0");
}
