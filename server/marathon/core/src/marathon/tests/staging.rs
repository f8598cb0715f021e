//! Tests of canary and blue/green upgrades, how they split traffic, and pausing deployments.

use model::TaskState;
use serde_json::{Value, json};

use super::operator::{apps, blue_green, canary, cluster, marked, marked_with};
use super::world::{World, id};
use crate::change::{Moment, Outcome};
use crate::command::{AfterKill, Control, GroupChange, TaskSelection};
use crate::effect::{Deploying, Refusal, Reply};
use crate::health;
use crate::strategy::Strategy;

fn running(instances: u32, strategy: Value) -> World {
    let mut world = cluster();
    world.deploy(marked("/a", instances, 'a'));
    assert_eq!(world.set_strategy("/a", strategy), Some(Reply::Done));
    world
}

#[track_caller]
fn assert_failed(world: &World, upgrade: &Deploying, expected_reason: &str) {
    let outcome = world.outcome(upgrade);
    assert!(
        matches!(&outcome, Some(Outcome::Failed(reason, _)) if reason.contains(expected_reason)),
        "{outcome:?}"
    );
    assert!(world.deployments().is_empty());
}

#[test]
fn a_canary_promotes_itself_step_by_step() {
    let mut world = running(4, canary(&[(0.25, Some(10)), (0.5, Some(10))]));
    let upgrade = world.deploy(marked("/a", 4, 'b'));
    for expected in ["aaab", "aaab", "aabb", "aabb", "bbbb"] {
        assert_eq!(world.marks("/a"), expected);
        world.wait(5);
    }
    assert_eq!(world.outcome(&upgrade), Some(Outcome::Succeeded));
}

#[test]
fn a_canary_without_a_wait_needs_a_promotion_once_it_is_ready() {
    let mut world = running(2, canary(&[(0.5, None)]));
    world.holds_tasks = true;
    let upgrade = world.deploy(marked("/a", 2, 'b')).id;
    assert_eq!(
        world.control(&upgrade, Control::Promote),
        Some(Reply::Refused(Refusal::NothingToPromote(upgrade.clone())))
    );
    assert_eq!(world.traffic("/a"), [('a', 256); 2]);
    world.holds_tasks = false;
    world.release();
    world.restart();
    world.wait(3_600);
    assert_eq!(world.marks("/a"), "ab");
    assert_eq!(world.control(&upgrade, Control::Promote), Some(Reply::Done));
    world.wait(1);
    assert_eq!(world.marks("/a"), "bb");
}

#[test]
fn a_canary_that_exits_is_rolled_back_and_the_old_instances_stay() {
    for (state, expected_reason) in
        [(TaskState::Failed, "failed on host"), (TaskState::Finished, "exited on host")]
    {
        let mut world = running(4, canary(&[(0.25, None)]));
        let upgrade = world.deploy(marked("/a", 4, 'b'));
        let old = world.tasks_of("/a", 'a');
        world.set_state(&world.tasks_of("/a", 'b')[0], state);
        world.wait(2);
        assert_failed(&world, &upgrade, expected_reason);
        assert_eq!(world.marks("/a"), "aaaa");
        assert!(old.iter().all(|task| world.live_tasks().contains(task)));
    }
}

#[test]
fn a_failed_canary_does_not_roll_out_the_canary_that_it_replaced() {
    let mut world = running(4, canary(&[(0.25, None)]));
    world.deploy(marked("/a", 4, 'b'));
    world.try_group("/", GroupChange::Update(apps([marked("/a", 4, 'c')])), true);
    world.wait(2);
    assert_eq!(world.marks("/a"), "aaac");
    world.set_state(&world.tasks_of("/a", 'c')[0], TaskState::Failed);
    world.wait(2);
    assert_eq!(world.marks("/a"), "aaaa");
}

#[test]
fn a_canary_that_becomes_unhealthy_is_rolled_back() {
    let mut world = running(2, canary(&[(0.5, None)]));
    let checked = json!({"healthChecks": [{"intervalSeconds": 2, "timeoutSeconds": 1}]});
    let upgrade = world.deploy(marked_with("/a", 2, 'b', checked));
    world.wait(5);
    world.probe_result = Some(health::Outcome::Failed("refused".to_owned()));
    world.wait(3);
    assert_failed(&world, &upgrade, "became unhealthy");
    assert_eq!(world.marks("/a"), "aa");
}

#[test]
fn a_canary_that_times_out_is_rolled_back_and_a_pause_stops_the_clock() {
    let mut world = running(2, canary(&[(0.5, None)]));
    let old = world.live_tasks();
    let upgrade = world.deploy(marked_with("/a", 2, 'b', json!({"cpus": 1_000})));
    world.control(&upgrade.id, Control::Pause);
    world.wait(100);
    world.control(&upgrade.id, Control::Resume);
    world.wait(59);
    assert_eq!(world.outcome(&upgrade), None);
    world.wait(1);
    assert_failed(&world, &upgrade, "not ready within 60 s");
    assert_eq!(world.live_tasks(), old);
}

#[test]
fn an_old_instance_that_is_slow_to_stop_does_not_fail_the_canary() {
    let mut world = running(2, canary(&[(0.5, None)]));
    world.loses_kills = true;
    let upgrade = world.deploy(marked("/a", 2, 'b'));
    world.wait(100);
    assert_eq!(world.outcome(&upgrade), None);
}

#[test]
fn a_canary_keeps_its_share_when_old_instances_fail_and_agents_are_lost() {
    let mut world = running(4, canary(&[(0.25, None)]));
    let upgrade = world.deploy(marked("/a", 4, 'b'));
    world.set_state(&world.tasks_of("/a", 'a')[0], TaskState::Failed);
    world.wait(5);
    let agent = world.tasks[&world.tasks_of("/a", 'b')[0]].agent.to_string();
    world.lose_agent(&agent);
    world.wait(100);
    assert_eq!((world.marks("/a").as_str(), world.outcome(&upgrade)), ("aaab", None));
}

#[test]
fn a_canary_gets_its_share_of_the_traffic_however_instances_are_rounded() {
    for (instances, share) in
        [(1, 0.05), (1, 0.9), (3, 0.1), (3, 0.5), (4, 0.25), (4, 0.95), (10, 0.75)]
    {
        let mut world = running(instances, canary(&[(share, None)]));
        world.deploy(marked("/a", instances, 'b'));
        let traffic = world.traffic("/a");
        let sum =
            |mark| traffic.iter().filter(|it| it.0 == mark).map(|it| f64::from(it.1)).sum::<f64>();
        assert!((sum('b') / (sum('a') + sum('b')) - share).abs() < 0.005, "{share}: {traffic:?}");
    }
}

#[test]
fn a_rollback_has_no_stages_and_replaces_only_what_its_preview_says() {
    let mut world = running(4, canary(&[(0.25, None)]));
    let upgrade = world.deploy(marked("/a", 4, 'b'));
    let rollback = GroupChange::Rollback(Moment::Before(upgrade.version));
    let preview = world.core.state.preview(&id("/"), rollback.clone()).unwrap();
    assert_eq!((preview.apps[0].kept, preview.apps[0].restarted), (3, 1));
    assert_eq!(world.group("/", rollback.clone()), Err(Refusal::Locked(preview.locked_by)));
    world.control(&upgrade.id, Control::Promote);
    world.wait(2);
    world.group("/", rollback).unwrap();
    assert_eq!(world.marks("/a"), "aaaa");
}

#[test]
fn blue_green_switches_traffic_at_once_and_keeps_old_instances_for_a_while() {
    let mut world = running(2, blue_green(None));
    let upgrade = world.deploy(marked("/a", 2, 'b'));
    assert_eq!(world.traffic("/a"), [('a', 256); 2]);
    let revision = world.core.state.traffic_revision;
    world.control(&upgrade.id, Control::Promote);
    assert_ne!(world.core.state.traffic_revision, revision);
    assert_eq!(world.traffic("/a"), [('b', 256); 2]);
    world.wait(9);
    assert_eq!(world.marks("/a"), "aabb");
    world.wait(1);
    assert_eq!(
        (world.marks("/a").as_str(), world.outcome(&upgrade)),
        ("bb", Some(Outcome::Succeeded))
    );
}

#[test]
fn a_failure_after_the_switch_returns_to_the_same_blue_instances() {
    let mut world = running(2, blue_green(Some(0)));
    let blue = world.live_tasks();
    let upgrade = world.deploy(marked("/a", 2, 'b'));
    assert_eq!(world.traffic("/a"), [('b', 256); 2]);
    world.set_state(&world.tasks_of("/a", 'b')[0], TaskState::Failed);
    world.settle();
    assert_failed(&world, &upgrade, "failed");
    assert_eq!((world.live_tasks(), world.traffic("/a")), (blue, vec![('a', 256); 2]));
}

#[test]
fn a_paused_upgrade_stays_where_it_is_even_under_a_new_leader() {
    let mut world = running(3, json!({}));
    world.holds_tasks = true;
    let one_by_one =
        json!({"upgradeStrategy": {"minimumHealthCapacity": 1, "maximumOverCapacity": 0}});
    let upgrade = world.deploy(marked_with("/a", 3, 'b', one_by_one));
    world.control(&upgrade.id, Control::Pause);
    world.holds_tasks = false;
    world.release();
    world.restart();
    world.set_state(&world.tasks_of("/a", 'a')[0], TaskState::Failed);
    world.wait(60);
    assert_eq!(world.marks("/a"), "aaab");
    world.control(&upgrade.id, Control::Resume);
    world.wait(2);
    assert_eq!(world.marks("/a"), "bbb");
}

#[test]
fn an_upgraded_app_that_loses_an_instance_during_a_pause_ends_up_upgraded() {
    let mut world = running(1, json!({}));
    world.holds_tasks = true;
    let upgrade = world.deploy_group("/", apps([marked("/a", 1, 'b'), marked("/slow", 1, 'b')]));
    world.set_state(&world.tasks_of("/a", 'b')[0], TaskState::Running);
    world.wait(1);
    world.control(&upgrade.id, Control::Pause);
    world.holds_tasks = false;
    world.kill(TaskSelection::Named(world.tasks_of("/a", 'b')), AfterKill::Wipe);
    world.release();
    world.control(&upgrade.id, Control::Resume);
    world.wait(2);
    assert_eq!(
        (world.marks("/a").as_str(), world.outcome(&upgrade)),
        ("b", Some(Outcome::Succeeded))
    );
}

#[test]
fn strategy_errors_name_the_invalid_field() {
    for (posted, path) in [
        (canary(&[]), "/upgrade/steps"),
        (canary(&[(25.0, None)]), "/upgrade/steps(0)/share"),
        (canary(&[(0.5, None), (0.5, None)]), "/upgrade/steps(1)/share"),
        (blue_green(Some(u32::MAX)), "/upgrade/wait_seconds"),
        (json!({"drain_seconds": u32::MAX}), "/drain_seconds"),
    ] {
        assert_eq!(
            Strategy::parse(serde_json::from_value(posted).unwrap()).unwrap_err().path,
            path
        );
    }
    assert_eq!(
        cluster().set_strategy("/a", json!({})),
        Some(Reply::Refused(Refusal::AppUnknown(id("/a"))))
    );
}
