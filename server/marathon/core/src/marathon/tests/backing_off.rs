//! Delays after failures, as `/v2/queue` shows them.

use std::time::Duration;

use model::{RequestId, TaskState};
use serde_json::{Value, json};

use super::world::{World, app, id, world};
use crate::command::{AfterKill, AppChange, TaskSelection};
use crate::instance::Condition;
use crate::{Command, render};

/// Back-off settings: the delay starts at 10 s and doubles up to 35 s.
fn doubling() -> Value {
    json!({"backoffSeconds": 10, "backoffFactor": 2, "maxLaunchDelaySeconds": 35})
}

fn running(more: Value) -> World {
    let mut world = world(1);
    world.create(app("/nginx", 1, more)).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
    world
}

fn fail(world: &mut World) {
    let task = world.live_tasks().pop().unwrap();
    world.set_state(&task, TaskState::Failed);
    world.settle();
}

/// The `timeLeftSeconds` and `overdue` fields of the app's entry in the launch queue. Returns `None` if the app is not
/// in the queue.
fn delay(world: &World) -> Option<(u64, bool)> {
    let queue = render::launch_queue(&world.core.snapshot(), world.now, false).queue;
    queue.first().map(|item| (item.delay.time_left_seconds, item.delay.overdue))
}

#[test]
fn the_delay_grows_with_each_failure_and_is_shown_in_the_queue() {
    let mut world = running(doubling());
    for seconds in [10, 20, 35, 35] {
        fail(&mut world);
        assert_eq!(delay(&world), Some((seconds, false)));
        world.advance(Duration::from_millis(1_500));
        assert_eq!(delay(&world), Some((seconds - 2, false)), "the time left is rounded down");
        world.advance(Duration::from_secs(seconds - 2));
        assert_eq!(world.conditions("/nginx"), [Condition::Failed], "half a second is left");
        world.advance(Duration::from_millis(500));
        assert_eq!((delay(&world), world.live_tasks().len()), (None, 1));
    }
}

#[test]
fn an_expired_delay_is_shown_as_overdue_while_no_offer_fits() {
    let mut world = running(doubling());
    world.set_reachable("S0", false);
    let task = world.live_tasks().pop().unwrap();
    let failed = super::world::update(&task, &model::AgentId::from("S0"), TaskState::Failed);
    world.send(Command::StatusUpdate(failed));
    world.advance(Duration::from_millis(10_500));
    assert_eq!(delay(&world), Some((0, false)));
    world.advance(Duration::from_secs(1));
    assert_eq!(delay(&world), Some((0, true)));
}

#[test]
fn running_longer_than_the_maximum_delay_resets_the_back_off() {
    let mut world = running(doubling());
    fail(&mut world);
    world.advance(Duration::from_secs(10));
    world.advance(Duration::from_secs(34));
    fail(&mut world);
    assert_eq!(delay(&world), Some((20, false)), "the first failure still counts");
    world.advance(Duration::from_secs(20));
    world.advance(Duration::from_secs(36));
    fail(&mut world);
    assert_eq!(delay(&world), Some((10, false)));
}

#[test]
fn an_upgrade_or_restart_resets_the_back_off_but_scaling_does_not() {
    let more = |label: &str| {
        let mut more = doubling();
        more["labels"] = json!({"l": label});
        more
    };
    let mut world = running(more("a"));
    fail(&mut world);
    world.advance(Duration::from_secs(10));
    fail(&mut world);
    world.scale("/nginx", 2).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(delay(&world), Some((19, false)), "the new instance waits too");
    let put = AppChange::Put { spec: Box::new(app("/nginx", 1, more("b"))), based_on: None };
    world.change(vec![put], true).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!((delay(&world), world.live_tasks().len()), (None, 1));
    fail(&mut world);
    assert_eq!(delay(&world), Some((10, false)));
    world.change(vec![AppChange::Restart(id("/nginx"))], true).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!((delay(&world), world.live_tasks().len()), (None, 1));
}

#[test]
fn a_kill_causes_no_delay_and_a_client_can_reset_a_delay() {
    let mut world = running(doubling());
    let all = TaskSelection::OfApp { app: id("/nginx"), host: None };
    world.kill(all, AfterKill::Relaunch);
    world.advance(Duration::from_secs(1));
    assert_eq!((delay(&world), world.conditions("/nginx")), (None, vec![Condition::Running]));
    fail(&mut world);
    let clear = |request: RequestId| Command::ResetDelay { request, app: id("/nginx") };
    assert_eq!(world.send_request(clear), Some(crate::effect::Reply::Done));
    world.advance(Duration::from_secs(1));
    assert_eq!(world.conditions("/nginx"), [Condition::Running]);
    let reply = world.send_request(clear).unwrap();
    let crate::effect::Reply::Refused(refusal) = reply else {
        panic!("expected a refusal, got {reply:?}")
    };
    assert_eq!(refusal.to_string(), "Application /nginx not found in tasks queue.");
}

#[test]
fn a_failover_resets_the_back_off() {
    let mut world = running(doubling());
    fail(&mut world);
    world.restart();
    world.advance(Duration::from_secs(1));
    assert_eq!((delay(&world), world.conditions("/nginx")), (None, vec![Condition::Running]));
}
