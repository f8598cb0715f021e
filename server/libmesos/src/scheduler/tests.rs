use prost::Message;
use serde_json::{Value, json};

use super::*;
use crate::driver::tests::series;
use crate::driver::{Driver, Status};

pub(crate) fn event(json: Value) -> Event {
    serde_json::from_value(json).unwrap()
}

pub(crate) fn subscribed() -> Event {
    event(json!({"subscribed": {"framework_id": {"value": "F"}}}))
}

fn offers(id: &str) -> Event {
    let offer = json!({"id": {"value": id}, "framework_id": {"value": "F"}, "agent_id": {"value": "S"}, "hostname": "h"});
    event(json!({"offers": {"offers": [offer]}}))
}

pub(crate) fn update(task: &str) -> Event {
    event(json!({"update": {"status":
        {"task_id": {"value": task}, "agent_id": {"value": "S"}, "state": "TASK_RUNNING", "uuid": "AQID"}}}))
}

pub(crate) fn launch(task: &str) -> Request {
    let task = json!({"name": "n", "task_id": {"value": task}, "agent_id": {"value": "S"}});
    let accept = json!({"offer_ids": [{"value": "O"}], "operations": [{"type": "LAUNCH", "launch": {"task_infos": [task]}}]});
    Request::Accept(serde_json::from_value(accept).unwrap())
}

pub(crate) fn kill(task: &str) -> Request {
    Request::Kill(TaskId { value: task.into() })
}

fn description(mut framework: Value) -> Description {
    (framework["user"], framework["name"]) = ("u".into(), "n".into());
    Description { framework: serde_json::from_value(framework).unwrap(), ..Description::default() }
}

pub(crate) fn scheduler() -> Scheduler {
    Scheduler::new(description(json!({})), true, || 7.0)
}

fn started(framework: Value, acknowledges: bool) -> Driver<Scheduler> {
    let mut driver = Driver::new(Scheduler::new(description(framework), acknowledges, || 7.0));
    assert!(driver.start());
    driver
}

/// Returns the subscription.
fn connect(driver: &mut Driver<Scheduler>) -> Call {
    let call = Call::decode(&*driver.subscription()).unwrap();
    driver.connected();
    driver.receive(subscribed());
    call
}

fn registered(framework: Value, acknowledges: bool) -> Driver<Scheduler> {
    let mut driver = started(framework, acknowledges);
    connect(&mut driver);
    driver.callbacks();
    driver
}

fn running() -> Driver<Scheduler> {
    registered(json!({}), true)
}

fn kinds(driver: &mut Driver<Scheduler>) -> Vec<call::Type> {
    driver.calls().iter().map(Call::r#type).collect()
}

/// Task, state and message of the updates among the callbacks that are due.
fn updates(driver: &mut Driver<Scheduler>) -> Vec<(String, TaskState, String)> {
    let summary = |callback| {
        let Callback::StatusUpdate(status) = callback else { return None };
        assert_eq!((status.agent_id.is_some(), status.timestamp), (true, Some(7.0)));
        Some((status.task_id.value.clone(), status.state(), status.message().to_owned()))
    };
    driver.callbacks().into_iter().filter_map(summary).collect()
}

#[test]
fn the_first_subscription_is_a_registration_even_with_an_id_and_later_ones_keep_it() {
    for (framework, first) in
        [(json!({"id": {"value": "F"}}), true), (json!({"id": {"value": ""}}), false)]
    {
        let mut driver = started(framework, true);
        assert_eq!(connect(&mut driver).framework_id.is_some(), first);
        driver.disconnected();
        let again = connect(&mut driver);
        let id = FrameworkId { value: "F".into() };
        assert_eq!(again.framework_id.as_ref(), Some(&id));
        assert_eq!(again.subscribe.unwrap().framework_info.id.as_ref(), Some(&id));
        let wanted = [
            Callback::Registered(id, Box::default()),
            Callback::Disconnected,
            Callback::Reregistered(Box::default()),
        ];
        assert_eq!(driver.callbacks(), wanted);
    }
}

#[test]
fn each_event_has_its_callback_or_none() {
    let mut driver = running();
    let (agent, executor) = (AgentId { value: "S".into() }, ExecutorId { value: "E".into() });
    for json in [
        json!({"type": "HEARTBEAT"}),
        json!({"offers": {}}),
        json!({"rescind_inverse_offer": {"inverse_offer_id": {"value": "I"}}}),
        json!({"rescind": {"offer_id": {"value": "O"}}}),
        json!({"failure": {"agent_id": agent}}),
        json!({"failure": {"agent_id": agent, "executor_id": executor, "status": 9}}),
    ] {
        driver.receive(event(json));
    }
    let wanted = [
        Callback::OfferRescinded(OfferId { value: "O".into() }),
        Callback::SlaveLost(agent.clone()),
        Callback::ExecutorLost(executor, agent, 9),
    ];
    assert_eq!(driver.callbacks(), wanted);
}

#[test]
fn an_update_is_acknowledged_only_after_its_callback_has_returned_to_a_running_driver() {
    for (has_thrown, stops, is_acknowledged) in
        [(false, false, true), (true, false, false), (false, true, false)]
    {
        let mut driver = running();
        driver.receive(update("t"));
        let callback = driver.next_callback().unwrap();
        assert_eq!(driver.calls(), []);
        if stops {
            driver.stop(true);
        }
        driver.returned(callback, has_thrown);
        assert_eq!(kinds(&mut driver).contains(&call::Type::Acknowledge), is_acknowledged);
        assert_eq!(driver.status() == Status::Aborted, has_thrown);
    }
}

#[test]
fn explicit_acknowledgements_are_left_to_the_program() {
    let mut driver = registered(json!({}), false);
    driver.receive(update("t"));
    let Callback::StatusUpdate(status) = driver.callbacks().remove(0) else { panic!() };
    let without_uuid = Box::new(TaskStatus { uuid: None, ..*status.clone() });
    driver.request(Request::Acknowledge(without_uuid)).unwrap();
    assert_eq!(driver.calls(), []);

    driver.request(Request::Acknowledge(status.clone())).unwrap();
    assert_eq!(driver.calls()[0].acknowledge.as_ref().unwrap().uuid, [1, 2, 3][..]);
    assert_eq!(
        running().request(Request::Acknowledge(status)),
        Err(Misuse::ImplicitAcknowledgements)
    );
}

#[test]
fn an_operation_with_an_id_is_refused_and_nothing_is_sent() {
    let (mut driver, Request::Accept(mut accept)) = (running(), launch("t")) else { panic!() };
    accept.operations[0].id = Some(v1::OperationId { value: "op".into() });
    assert_eq!(driver.request(Request::Accept(accept)), Err(Misuse::OperationId));
    assert_eq!(driver.calls(), []);
}

#[test]
fn without_a_master_calls_are_dropped_and_launches_are_lost() {
    let aware = json!({"capabilities": [{"type": "PARTITION_AWARE"}]});
    for (framework, state) in [(json!({}), TaskState::TaskLost), (aware, TaskState::TaskDropped)] {
        let mut driver = registered(framework, true);
        driver.request(launch("queued")).unwrap();
        driver.disconnected();
        assert_eq!(driver.request(launch("late")), Ok(Status::Running));
        driver.request(kill("other")).unwrap();
        let wanted =
            ["queued", "late"].map(|task| (task.into(), state, "Master disconnected".into()));
        assert_eq!(updates(&mut driver), wanted);
        connect(&mut driver);
        assert_eq!(driver.calls(), []);
    }
}

#[test]
fn a_launch_that_may_have_arrived_is_neither_repeated_nor_called_lost_but_reconciled() {
    for is_master_lost in [false, true] {
        let mut driver = running();
        driver.request(launch("t")).unwrap();
        driver.next_call().unwrap();
        if is_master_lost {
            driver.disconnected();
            connect(&mut driver);
        } else {
            driver.answered(Err(Undelivered::InDoubt));
        }
        let mut calls = driver.calls();
        assert_eq!(calls.pop().unwrap().reconcile.unwrap().tasks[0].task_id.value, "t");
        let others: Vec<_> = calls.iter().map(Call::r#type).collect();
        assert_eq!(others, if is_master_lost { vec![] } else { vec![call::Type::Decline] });
        assert_eq!(updates(&mut driver), []);
    }
}

#[test]
fn other_calls_in_doubt_are_repeated_in_their_place_except_messages() {
    let mut driver = running();
    for request in [Request::Message(call::Message::default()), kill("t"), Request::Revive(vec![])]
    {
        driver.request(request).unwrap();
    }
    for _ in 0..2 {
        driver.next_call().unwrap();
        driver.answered(Err(Undelivered::InDoubt));
    }
    assert_eq!(kinds(&mut driver), [call::Type::Kill, call::Type::Revive]);
}

#[test]
fn a_refused_launch_ends_its_tasks_with_the_reason_and_frees_its_offers() {
    let mut driver = running();
    driver.request(launch("t")).unwrap();
    driver.next_call().unwrap();
    driver.answered(Err(Undelivered::Refused("too large".into())));
    assert_eq!(updates(&mut driver), [("t".into(), TaskState::TaskError, "too large".into())]);
    assert_eq!(kinds(&mut driver), [call::Type::Decline]);
}

#[test]
fn suppressed_roles_reach_the_next_master_even_if_they_change_during_the_subscription() {
    let mut driver = registered(json!({"roles": ["a", "b", "c"]}), true);
    driver.request(Request::Suppress(vec![])).unwrap();
    driver.disconnected();
    driver.request(Request::Revive(vec!["a".into()])).unwrap();
    let subscription = Call::decode(&*driver.subscription()).unwrap();
    assert_eq!(subscription.subscribe.unwrap().suppressed_roles, ["b", "c"]);

    driver.request(Request::Revive(vec!["b".into()])).unwrap();
    driver.connected();
    driver.receive(subscribed());
    assert_eq!(driver.calls().remove(0).update_framework.unwrap().suppressed_roles, ["c"]);

    driver.request(Request::Revive(vec![])).unwrap();
    driver.disconnected();
    assert!(connect(&mut driver).subscribe.unwrap().suppressed_roles.is_empty());
    assert_eq!(driver.calls(), []);
}

#[test]
fn an_update_of_the_framework_needs_its_id_and_the_masters_consent() {
    let change = |id: &str| {
        Request::Update(Box::new(description(json!({"id": {"value": id}, "webui_url": "new"}))))
    };
    let error = |mut driver: Driver<Scheduler>| match &driver.callbacks()[..] {
        [Callback::Error(message)] if driver.status() == Status::Aborted => message.clone(),
        other => panic!("{other:?}"),
    };
    let [mut early, mut wrong, mut refused, mut accepted] =
        [started(json!({}), true), running(), running(), running()];
    early.request(change("F")).unwrap();
    assert!(error(early).contains("wait for `registered`"));
    wrong.request(change("G")).unwrap();
    assert!(error(wrong).contains("needs the id `F`, but got `G`"));
    refused.request(change("F")).unwrap();
    refused.next_call().unwrap();
    refused.answered(Err(Undelivered::Refused("no".into())));
    assert_eq!(error(refused), "no");

    accepted.request(change("F")).unwrap();
    assert_eq!(kinds(&mut accepted), [call::Type::UpdateFramework]);
    accepted.disconnected();
    assert_eq!(connect(&mut accepted).subscribe.unwrap().framework_info.webui_url(), "new");
}

#[test]
fn an_error_aborts_first_and_is_the_last_callback() {
    let mut driver = running();
    driver.receive(update("t"));
    driver.receive(event(json!({"error": {"message": "Framework failed over"}})));
    driver.receive(update("u"));
    assert_eq!((driver.status(), driver.is_silent()), (Status::Aborted, false));
    assert_eq!(driver.callbacks(), [Callback::Error("Framework failed over".into())]);
    assert!(driver.is_silent());
    // The framework now belongs to another scheduler.
    driver.stop(false);
    assert_eq!(driver.calls(), []);
}

#[test]
fn an_aborted_scheduler_holds_no_offers_and_can_still_tear_down() {
    let mut driver = running();
    for id in ["O", "held"] {
        driver.receive(offers(id));
    }
    driver.request(launch("t")).unwrap();
    assert_eq!(driver.abort(), Status::Aborted);
    driver.receive(offers("late"));
    assert_eq!(driver.request(kill("t")), Ok(Status::Aborted));
    assert_eq!((driver.callbacks(), driver.is_over()), (vec![], false));
    assert_eq!([driver.stop(false), driver.stop(false)], [Status::Aborted, Status::Stopped]);

    let calls = driver.calls();
    let declined = calls.iter().flat_map(|call| &call.decline).flat_map(|it| &it.offer_ids);
    assert_eq!(declined.map(|id| &id.value).collect::<Vec<_>>(), ["held", "late"]);
    let kinds: Vec<_> = calls.iter().map(|call| call.r#type().as_str_name()).collect();
    assert_eq!(kinds, ["ACCEPT", "SUPPRESS", "DECLINE", "DECLINE", "TEARDOWN"]);
    assert!(driver.is_over());
}

#[test]
fn a_driver_runs_once_and_stopping_for_a_failover_keeps_the_framework() {
    let mut driver = Driver::new(scheduler());
    assert_eq!([driver.stop(false), driver.abort()], [Status::NotStarted; 2]);
    assert_eq!(driver.request(launch("t")), Ok(Status::NotStarted));
    assert!(driver.start() && !driver.start());
    connect(&mut driver);
    assert_eq!([driver.stop(true), driver.abort()], [Status::Stopped; 2]);
    assert_eq!((driver.calls(), driver.callbacks(), driver.start()), (vec![], vec![], false));
}

#[test]
fn under_every_short_series_of_faults_a_launch_arrives_once_or_is_reported_or_is_reconciled() {
    for steps in series(["launch", "arrive", "arrive unanswered", "vanish", "cut", "connect"], 6) {
        let (mut driver, mut is_connected, mut launched) = (running(), true, 0);
        let mut arrived = Vec::new();
        for step in steps.iter().chain(&["connect"]) {
            match *step {
                "launch" => {
                    launched += 1;
                    driver.request(launch(&launched.to_string())).unwrap();
                }
                "connect" if is_connected => {}
                "connect" => drop(connect(&mut driver)),
                _ => {
                    let call = driver.next_call().map(|call| Call::decode(&*call).unwrap());
                    arrived.extend(call.filter(|_| step.starts_with("arrive")));
                    match *step {
                        "cut" => driver.disconnected(),
                        "arrive" => driver.answered(Ok(())),
                        _ => driver.answered(Err(Undelivered::InDoubt)),
                    }
                }
            }
            is_connected = *step == "connect" || (is_connected && *step != "cut");
        }
        arrived.extend(driver.calls());
        let reported = updates(&mut driver);
        for task in (1..=launched).map(|task: u8| task.to_string()) {
            let starts =
                arrived.iter().flat_map(calls::launches).filter(|it| it.task_id.value == task);
            let mut asked =
                arrived.iter().flat_map(|call| &call.reconcile).flat_map(|it| &it.tasks);
            let is_reconciled = asked.any(|it| it.task_id.value == task);
            let fates = starts.count() + reported.iter().filter(|(id, ..)| *id == task).count();
            assert!(fates == 1 || (fates == 0 && is_reconciled), "task {task} after {steps:?}");
        }
    }
}
