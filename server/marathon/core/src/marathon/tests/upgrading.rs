//! Rolling upgrades obey the upgrade strategy at all times.

use std::time::Duration;

use model::{TaskId, TaskState};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::world::{World, app, world_of};
use crate::instance::Condition;

/// `min` and `over` set `minimumHealthCapacity` and `maximumOverCapacity`, in units of 0.25.
fn definition(label: &str, min: u32, over: u32) -> Value {
    json!({"labels": {"l": label}, "upgradeStrategy": {
        "minimumHealthCapacity": f64::from(min) / 4.0, "maximumOverCapacity": f64::from(over) / 4.0}})
}

fn in_state(world: &World, wanted: TaskState) -> Vec<TaskId> {
    let tasks = world.tasks.iter().filter(|(_, task)| task.state == wanted);
    tasks.map(|(id, _)| id.clone()).collect()
}

fn large() -> World {
    world_of(&["cpus:40;mem:10240;ports:[31000-31099]"; 2])
}

/// Upgrades an app that has `before` instances to a version that has `after` instances. New tasks come up one by one,
/// in the order given by `picks`.
fn upgrade(
    before: u32,
    after: u32,
    (min, over): (u32, u32),
    picks: &[usize],
    mut inspect: impl FnMut(&World),
) -> World {
    let mut world = large();
    world.create(app("/a", before, definition("old", min, over))).unwrap();
    for _ in 0..5 {
        world.advance(Duration::from_secs(1));
    }
    assert_eq!(in_state(&world, TaskState::Running).len(), before as usize);
    world.holds_tasks = true;
    world.put(app("/a", after, definition("new", min, over))).unwrap();
    for pick in picks.iter().copied().cycle().take(200) {
        world.advance(Duration::from_millis(200));
        inspect(&world);
        let starting = in_state(&world, TaskState::Staging);
        if starting.is_empty() && world.deployments().is_empty() {
            break;
        }
        if let Some(task) = starting.get(pick % starting.len().max(1)).cloned() {
            world.set_state(&task, TaskState::Running);
            world.settle();
            inspect(&world);
        }
    }
    world
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, ..ProptestConfig::default() })]

    #[test]
    fn an_upgrade_stays_between_its_minimum_and_maximum_capacity(
        (before, after) in (1..=6_u32, 1..=6_u32),
        (min, over) in (0..=4_u32, 0..=4_u32),
        picks in prop::collection::vec(0..8_usize, 1..6),
    ) {
        let min_running = (after * min).div_ceil(4).min(before) as usize;
        let cap = (after + after * over / 4) as usize;
        // If the strategy's minimum and maximum instance counts are equal, one temporary extra instance is allowed.
        let extra = usize::from(cap == (after * min).div_ceil(4) as usize);
        let max_alive = (cap + extra).max(before as usize);
        let world = upgrade(before, after, (min, over), &picks, |world| {
            let running = in_state(world, TaskState::Running).len();
            assert!(running >= min_running, "{running} instances are running, expected at least {min_running}");
            let alive = world.live_tasks().len();
            assert!(alive <= max_alive, "{alive} tasks are alive, expected at most {max_alive}");
        });
        prop_assert!(world.deployments().is_empty(), "the upgrade is done");
        prop_assert_eq!(world.live_tasks().len(), after as usize);
        let instances = world.instances("/a");
        prop_assert!(instances.iter().all(|i| i.condition == Condition::Running));
    }
}

#[test]
fn full_over_capacity_starts_all_new_instances_first() {
    let mut max_alive = 0;
    upgrade(4, 4, (4, 4), &[0], |world| max_alive = max_alive.max(world.live_tasks().len()));
    assert_eq!(max_alive, 8);
}

#[test]
fn zero_over_capacity_never_exceeds_the_instance_count() {
    let mut max_alive = 0;
    let mut min_running = usize::MAX;
    upgrade(4, 4, (2, 0), &[0], |world| {
        max_alive = max_alive.max(world.live_tasks().len());
        min_running = min_running.min(in_state(world, TaskState::Running).len());
    });
    assert_eq!((max_alive, min_running), (4, 2));
}
