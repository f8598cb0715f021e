use prost::Message as _;
use proto::mesos::v1::TaskState;
use serde_json::{Value, json};

use super::*;
use crate::driver::tests::series;
use crate::driver::{Driver, Status};

const GRACE: Duration = Duration::from_secs(5);

fn receive(driver: &mut Driver<Executor>, json: Value) {
    driver.receive(serde_json::from_value(json).unwrap());
}

fn subscribe(driver: &mut Driver<Executor>) -> call::Subscribe {
    Call::decode(&*driver.subscription()).unwrap().subscribe.unwrap()
}

fn accept(driver: &mut Driver<Executor>) {
    driver.connected();
    driver.receive(Event { subscribed: Some(event::Subscribed::default()), ..Event::default() });
}

fn registered(is_checkpointed: bool) -> Driver<Executor> {
    let agent = AgentId { value: "S".into() };
    let settings =
        Settings { agent, is_checkpointed, shutdown_grace: GRACE, ..Settings::default() };
    let mut driver = Driver::new(Executor::new(settings));
    driver.start();
    subscribe(&mut driver);
    accept(&mut driver);
    assert_eq!(driver.callbacks(), [Callback::Registered(Box::default())]);
    driver
}

fn launch(driver: &mut Driver<Executor>, task: &str) {
    let task = json!({"name": "n", "task_id": {"value": task}, "agent_id": {"value": "S"}});
    receive(driver, json!({"launch": {"task": task}}));
}

fn report(driver: &mut Driver<Executor>, task: &str, uuid: u8) {
    let (task_id, state) = (TaskId { value: task.into() }, TaskState::TaskRunning.into());
    let status = Box::new(TaskStatus { task_id, state, ..TaskStatus::default() });
    let request = Request::Update { status, timestamp: 7.0, uuid: vec![uuid].into() };
    assert_eq!(driver.request(request), Ok(Status::Running));
}

fn uuids<'a>(updates: impl IntoIterator<Item = &'a call::Update>) -> Vec<u8> {
    updates.into_iter().map(|update| update.status.uuid()[0]).collect()
}

#[test]
fn an_update_is_stamped_with_what_the_agent_requires() {
    let mut driver = registered(false);
    report(&mut driver, "t", 1);
    let status = driver.calls().remove(0).update.unwrap().status;
    assert_eq!(
        (status.source(), status.timestamp, status.uuid()),
        (Source::Executor, Some(7.0), &[1][..])
    );
    assert_eq!(status.agent_id.unwrap().value, "S");
}

#[test]
fn after_a_restart_of_the_agent_each_unacknowledged_update_arrives_once_and_in_order() {
    let mut driver = registered(true);
    launch(&mut driver, "known");
    launch(&mut driver, "new");
    report(&mut driver, "known", 1);
    report(&mut driver, "known", 2);
    driver.calls();
    receive(&mut driver, json!({"acknowledged": {"task_id": {"value": "known"}, "uuid": "AQ=="}}));
    report(&mut driver, "new", 3);
    driver.next_call().unwrap();
    driver.callbacks();
    driver.disconnected();
    report(&mut driver, "new", 4);
    driver.request(Request::Message("hello".into())).unwrap();

    let subscription = subscribe(&mut driver);
    report(&mut driver, "new", 5);
    accept(&mut driver);
    assert_eq!(uuids(&subscription.unacknowledged_updates), [2, 3, 4]);
    let tasks: Vec<_> =
        subscription.unacknowledged_tasks.iter().map(|it| &it.task_id.value).collect();
    assert_eq!(tasks, ["new"]);
    let calls = driver.calls();
    assert_eq!(calls[0].message.as_ref().unwrap().data, "hello");
    assert_eq!(uuids(calls.iter().flat_map(|call| &call.update)), [5]);
    assert_eq!(
        driver.callbacks(),
        [Callback::Disconnected, Callback::Reregistered(Box::default())]
    );
}

#[test]
fn without_checkpointing_the_loss_of_the_agent_is_a_shutdown() {
    let mut driver = registered(false);
    driver.disconnected();
    driver.abandoned();
    assert_eq!(driver.callbacks(), [Callback::Shutdown(GRACE)]);
}

#[test]
fn after_a_shutdown_there_are_no_callbacks_but_updates_still_go_out() {
    let mut driver = registered(true);
    receive(&mut driver, json!({"type": "SHUTDOWN"}));
    launch(&mut driver, "late");
    receive(&mut driver, json!({"type": "SHUTDOWN"}));
    assert_eq!(driver.callbacks(), [Callback::Shutdown(GRACE)]);
    report(&mut driver, "t", 1);
    driver.stop(false);
    assert!(!driver.is_over());
    assert_eq!(driver.calls().len(), 1);
    assert!(driver.is_over());
}

#[test]
fn a_refused_update_is_an_error_but_a_refused_message_is_not() {
    let mut driver = registered(true);
    driver.request(Request::Message("hello".into())).unwrap();
    report(&mut driver, "t", 1);
    for status in [Status::Running, Status::Aborted] {
        driver.next_call().unwrap();
        driver.answered(Err(Undelivered::Refused("too large".into())));
        assert_eq!(driver.status(), status);
    }
    let message = "the agent refused an update of task `t`: too large";
    assert_eq!(driver.callbacks(), [Callback::Error(message.into())]);
}

#[test]
fn under_every_short_series_of_faults_all_updates_reach_the_agent_in_order() {
    for steps in series(["report", "arrive", "vanish", "acknowledge", "cut", "connect"], 6) {
        let (mut driver, mut is_connected, mut reported) = (registered(true), true, 0);
        let mut arrived = Vec::new();
        for step in steps.iter().chain(&["connect"]) {
            match (*step, is_connected) {
                ("report", _) => {
                    reported += 1;
                    report(&mut driver, "t", reported);
                }
                ("connect", false) => {
                    arrived.extend(uuids(&subscribe(&mut driver).unacknowledged_updates));
                    accept(&mut driver);
                    is_connected = true;
                }
                ("connect", true) | (_, false) => {}
                ("acknowledge", true) => {
                    let uuid = arrived.first().map_or_else(Bytes::new, |uuid| vec![*uuid].into());
                    let acknowledged = Some(event::Acknowledged { uuid, ..Default::default() });
                    driver.receive(Event { acknowledged, ..Event::default() });
                }
                ("arrive", true) => {
                    let call = driver.next_call().map(|call| Call::decode(&*call).unwrap());
                    arrived.extend(uuids(call.iter().flat_map(|call| &call.update)));
                    driver.answered(Ok(()));
                }
                (_, true) => {
                    driver.next_call();
                    is_connected = *step == "vanish";
                    if is_connected {
                        driver.answered(Err(Undelivered::InDoubt))
                    } else {
                        driver.disconnected()
                    }
                }
            }
        }
        arrived.extend(uuids(driver.calls().iter().flat_map(|call| &call.update)));
        // The agent drops an update that it has had before.
        let mut seen = std::collections::BTreeSet::new();
        arrived.retain(|uuid| seen.insert(*uuid));
        assert_eq!(arrived, Vec::from_iter(1..=reported), "{steps:?}");
    }
}
