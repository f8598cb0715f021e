//! Tests of launch and kill limits, offer filters, and the connection to the master.

use std::time::Duration;

use model::{AgentId, TaskState};
use serde_json::json;

use super::world::{World, app, id, update, world, world_of};
use crate::Command;
use crate::command::AppChange;
use crate::effect::Call;
use crate::instance::Condition;

fn accepts(world: &World) -> Vec<(usize, Duration)> {
    let accept = |call: &Call| match call {
        Call::Accept { launches, refuse, .. } => Some((launches.len(), *refuse)),
        Call::Decline { .. }
        | Call::AcceptInverseOffer { .. }
        | Call::SetRoles(_)
        | Call::Volumes { .. }
        | Call::Content { .. }
        | Call::Network { .. }
        | Call::Revive(_)
        | Call::Suppress(_)
        | Call::Kill { .. }
        | Call::Shutdown { .. }
        | Call::Acknowledge { .. }
        | Call::Reconcile(_) => None,
    };
    world.calls.iter().filter_map(accept).collect()
}

#[test]
fn an_offer_takes_five_instances_and_sets_no_filter_while_more_are_queued() {
    let mut world = world(1);
    world.create(app("/many", 8, json!({}))).unwrap();
    world.settle();
    let long = Duration::from_secs(120);
    assert_eq!(accepts(&world), [(5, Duration::ZERO), (3, long)]);
}

#[test]
fn every_launch_carries_the_env_vars_prefix() {
    let mut world = world(1);
    world.core.settings.env_vars_prefix = "P_".into();
    world.create(app("/a", 2, json!({}))).unwrap();
    world.settle();
    let mut prefixes = Vec::new();
    for call in &world.calls {
        if let Call::Accept { launches, .. } = call {
            prefixes.extend(launches.iter().map(|launch| &*launch.env_vars_prefix));
        }
    }
    assert_eq!(prefixes, ["P_", "P_"]);
}

#[test]
fn offers_that_no_app_fits_are_declined_for_two_minutes() {
    let mut world = world(2);
    world.create(app("/big", 1, json!({"cpus": 100}))).unwrap();
    world.calls.clear();
    world.settle();
    let refuse = Duration::from_secs(120);
    let declined = world.calls.iter().any(
        |call| matches!(call, Call::Decline { offers, refuse: given } if offers.len() == 2 && *given == refuse),
    );
    assert!(declined, "{:?}", world.calls);
    assert!(!world.calls.contains(&Call::Suppress(model::Role::any())), "the app is still waiting");
}

#[test]
fn offers_not_tried_with_every_app_are_declined_only_briefly() {
    let mut world = world(3);
    world.settle();
    world.core.settings.max_match_attempts = 5;
    for number in 0..3 {
        world.create(app(&format!("/big{number}"), 1, json!({"cpus": 100}))).unwrap();
    }
    world.advance(Duration::from_secs(1));
    let declined: Vec<(usize, Duration)> = world
        .calls
        .iter()
        .filter_map(|call| match call {
            Call::Decline { offers, refuse } => Some((offers.len(), *refuse)),
            Call::Accept { .. }
            | Call::AcceptInverseOffer { .. }
            | Call::SetRoles(_)
            | Call::Volumes { .. }
            | Call::Content { .. }
            | Call::Network { .. }
            | Call::Revive(_)
            | Call::Suppress(_)
            | Call::Kill { .. }
            | Call::Shutdown { .. }
            | Call::Acknowledge { .. }
            | Call::Reconcile(_) => None,
        })
        .collect();
    let last = declined[declined.len() - 2..].to_vec();
    // Marathon makes at most five match attempts: three apps on the first offer, two on the second and none on the
    // third. The two offers that were not tried with every app are declined for a shorter time.
    assert_eq!(last, [(1, Duration::from_secs(120)), (2, Duration::from_secs(5))]);
}

#[test]
fn an_app_that_does_not_fit_an_offer_is_tried_on_it_only_once() {
    let mut world = world(1);
    world.send(Command::Disconnected);
    for number in 0..3 {
        world.create(app(&format!("/big{number}"), 1, json!({"cpus": 100}))).unwrap();
    }
    world.create(app("/small", 3, json!({}))).unwrap();
    // Allow one match attempt for each of the three large apps, plus one for each of the small app's three instances.
    world.core.settings.max_match_attempts = 3 + 3;
    world.subscribe();
    world.advance(Duration::from_secs(2));
    assert_eq!(accepts(&world), [(3, Duration::ZERO)]);
}

#[test]
fn an_offer_counts_once_for_each_app_that_uses_it() {
    let mut world = world(1);
    world.holds_tasks = true; // An app stays in the queue until its tasks report a status.
    world.send(Command::Disconnected);
    for name in ["/a", "/b"] {
        world.create(app(name, 2, json!({}))).unwrap();
    }
    world.subscribe();
    world.advance(Duration::from_secs(2));
    assert_eq!(accepts(&world).len(), 1);
    let queue = world.core.snapshot().queue;
    assert_eq!(["/a", "/b"].map(|name| queue[&id(name)].offers.processed), [1, 1]);
}

#[test]
fn apps_take_turns_on_an_offer() {
    let mut world = world_of(&["cpus:4;mem:1024;ports:[31000-31005]"]);
    world.send(Command::Disconnected);
    for name in ["/a", "/b", "/c"] {
        world.create(app(name, 4, json!({}))).unwrap();
    }
    world.subscribe();
    world.advance(Duration::from_secs(2));
    let running =
        |name: &str| world.conditions(name).iter().filter(|it| **it == Condition::Running).count();
    assert_eq!(["/a", "/b", "/c"].map(running), [2, 2, 2], "six ports for twelve instances");
}

#[test]
fn nothing_is_launched_while_the_app_backs_off() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({"backoffSeconds": 60}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    world.set_state(&task, TaskState::Failed);
    world.settle();
    let last = world.calls.iter().rfind(|call| matches!(call, Call::Revive(_) | Call::Suppress(_)));
    assert_eq!(last, Some(&Call::Suppress(model::Role::any())), "no offers are needed");
    world.calls.clear();
    world.advance(Duration::from_secs(59));
    assert!(accepts(&world).is_empty() && !world.calls.contains(&Call::Revive(model::Role::any())));
    world.advance(Duration::from_secs(1));
    assert_eq!(accepts(&world).len(), 1);
}

#[test]
fn a_failing_app_does_not_hold_up_another_one() {
    let mut world = world(1);
    world.create(app("/bad", 1, json!({"backoffSeconds": 600}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    world.set_state(&task, TaskState::Failed);
    world.settle();
    world.create(app("/good", 1, json!({}))).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.conditions("/good"), [Condition::Running]);
    assert_eq!(world.conditions("/bad"), [Condition::Failed]);
}

#[test]
fn at_most_100_kills_are_in_flight() {
    let mut world = world_of(&["cpus:400;mem:40000;ports:[31000-31999]"]);
    world.create(app("/many", 150, json!({}))).unwrap();
    world.settle();
    world.calls.clear();
    world.change(vec![AppChange::Delete(id("/many"))], true).unwrap();
    for _ in 0..50 {
        world.send(Command::Tick); // Each tick decommissions a few more instances.
    }
    let kills =
        |world: &World| world.calls.iter().filter(|call| matches!(call, Call::Kill { .. })).count();
    assert_eq!(kills(&world), 100);
    world.settle();
    assert_eq!(kills(&world), 150, "each task that ends makes room for the next kill");
    assert!(world.live_tasks().is_empty() && world.deployments().is_empty());
}

#[test]
fn calls_to_the_master_are_deferred_while_disconnected() {
    let mut world = world(1);
    world.create(app("/old", 1, json!({}))).unwrap();
    world.settle();
    world.advance(Duration::from_secs(1));
    world.send(Command::Disconnected);
    world.calls.clear();
    world.create(app("/new", 1, json!({}))).unwrap();
    world.change(vec![AppChange::Delete(id("/old"))], true).unwrap();
    world.now = world.now + Duration::from_secs(60);
    world.send(Command::Tick);
    assert!(world.calls.is_empty(), "{:?}", world.calls);
    world.subscribe();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.conditions("/new"), [Condition::Running]);
    assert!(world.instances("/old").is_empty());
}

#[test]
fn tasks_are_reconciled_after_15_seconds_and_then_every_ten_minutes() {
    let mut world = world(0);
    let mut reconciles_within = |seconds: u64| {
        world.calls.clear();
        world.advance(Duration::from_secs(seconds));
        world.calls.iter().filter(|call| matches!(call, Call::Reconcile(_))).count()
    };
    assert_eq!([14, 1, 599, 1, 600].map(&mut reconciles_within), [0, 1, 0, 1, 1]);
}

#[test]
fn a_stale_staging_update_for_a_running_task_is_ignored() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    world.take_events();
    let agent = AgentId::from("S0");
    world.send(Command::StatusUpdate(update(&task, &agent, TaskState::Staging)));
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
    assert!(world.take_events().is_empty());
}

#[test]
fn task_lost_means_unreachable_or_gone_depending_on_its_reason() {
    for (reason, expected) in [
        ("REASON_AGENT_REMOVED", Condition::Unreachable),
        ("REASON_RECONCILIATION", Condition::Unreachable),
        ("REASON_CONTAINER_PREEMPTED", Condition::Gone),
    ] {
        let mut world = world(1);
        world.create(app("/nginx", 1, json!({"unreachableStrategy": "disabled"}))).unwrap();
        world.settle();
        let task = world.live_tasks().pop().unwrap();
        let mut lost = update(&task, &AgentId::from("S0"), TaskState::Lost);
        lost.reason = Some(reason.to_owned());
        world.send(Command::StatusUpdate(lost));
        assert_eq!(world.conditions("/nginx"), [expected], "{reason}");
    }
}

#[test]
fn health_results_are_counted() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    for (healthy, counts) in [(true, (1, 0)), (false, (0, 1))] {
        let mut status = update(&task, &AgentId::from("S0"), TaskState::Running);
        status.healthy = Some(healthy);
        world.send(Command::StatusUpdate(status));
        let actual = world.core.snapshot().apps[&id("/nginx")].counts;
        assert_eq!((actual.healthy, actual.unhealthy), counts);
    }
}

#[test]
fn an_update_without_uuid_is_not_acknowledged() {
    let mut world = world(1);
    world.create(app("/nginx", 1, json!({}))).unwrap();
    world.settle();
    let task = world.live_tasks().pop().unwrap();
    world.calls.clear();
    world.send(Command::StatusUpdate(update(&task, &AgentId::from("S0"), TaskState::Failed)));
    assert!(!world.calls.iter().any(|call| matches!(call, Call::Acknowledge { .. })));
}

#[test]
fn large_config_files_are_spread_over_several_calls() {
    let mut world = world(1);
    world.core.settings.max_instances_per_offer = 100;
    world.deploy(app("/a", 10, json!({"configFiles": {"a": "x".repeat(700 << 10)}})));
    let sizes = world.calls.iter().filter_map(|call| {
        if let Call::Accept { launches, .. } = call { Some(launches.len()) } else { None }
    });
    assert_eq!(Vec::from_iter(sizes), [6, 4]);
}
