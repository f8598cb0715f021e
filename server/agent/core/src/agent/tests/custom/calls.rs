//! What executors may say, and what becomes of it.

use bytes::Bytes;
use proto::link::ExecutorMessage;
use proto::mesos::v1::executor::call;

use super::*;
use crate::fixtures::calls::{bare, message};

#[test]
fn an_update_is_journalled_before_it_is_acknowledged_and_goes_on_with_all_it_has() {
    let (mut harness, _) = Harness::with_busy_executor();
    let labels =
        serde_json::from_str(r#"{"labels": [{"key": "wallTime", "value": "3"}]}"#).unwrap();
    let status = v1::TaskStatus {
        data: Some("result".into()),
        labels,
        ..reported("a", TaskState::Finished, 2)
    };
    let effects = harness.call(report(status.clone()));
    assert!(matches!(effects[..2], [Effect::Answer(_, Ok(())), Effect::Journal(_)]), "{effects:?}");
    assert_eq!(events(&effects)[0].acknowledged.as_ref().map(|it| &it.uuid), status.uuid.as_ref());
    let sent = update(&effects).status;
    assert_eq!(
        (&sent.data, &sent.labels, &sent.uuid),
        (&status.data, &status.labels, &status.uuid)
    );
    assert_eq!(
        (sent.agent_id.unwrap().value, sent.executor_id.unwrap().value),
        ("S5".to_owned(), "e".to_owned())
    );
    assert!(sent.timestamp.is_some() && sent.container_status.unwrap().container_id.is_some());
}

#[test]
fn repeated_updates_and_those_after_the_end_are_acknowledged_and_dropped() {
    let (mut harness, _) = Harness::with_busy_executor();
    for (task, state, number, is_taken) in [
        ("a", TaskState::Running, 1, false),
        ("a", TaskState::Failed, 2, true),
        ("a", TaskState::Finished, 3, false),
        ("forgotten", TaskState::Finished, 1, false),
    ] {
        let effects = harness.call(report(reported(task, state, number)));
        assert_eq!(
            (refusal(&effects), told(&effects)),
            (None, vec![format!("ACKNOWLEDGED {task}")])
        );
        assert_eq!(effects.iter().any(|it| matches!(it, Effect::Journal(_))), is_taken, "{state}");
    }
    assert_eq!(harness.state("a"), TaskState::Failed);
}

#[test]
fn of_the_updates_in_a_subscription_only_those_after_the_last_known_one_are_taken() {
    use TaskState::{Killed, Killing, Running};
    let (mut harness, name) = Harness::with_busy_executor();
    let all = [(Running, 1), (Running, 2), (Killing, 3), (Killed, 4)]
        .map(|(state, n)| reported("a", state, n));
    for status in &all[1..3] {
        harness.call(report(status.clone()));
        harness.acknowledge_head("a");
    }
    harness.restart_beside(&name);
    let effects = harness.call(subscribe(&[], &all));
    assert_eq!(told(&effects)[1..], ["ACKNOWLEDGED a"; 4]);
    assert_eq!(state_of(&update(&effects)), Killed);
}

#[test]
fn an_update_is_taken_between_a_restart_and_the_next_subscription_but_not_before_the_first() {
    let (mut harness, _) = Harness::with_started_executor();
    let finished = report(reported("a", TaskState::Finished, 2));
    assert_eq!(refusal(&harness.call(finished.clone())), Some(CallRefusal::NotSubscribed));
    let (mut harness, name) = Harness::with_busy_executor();
    harness.restart_beside(&name);
    assert_eq!(state_of(&update(&harness.call(finished))), TaskState::Finished);
}

#[test]
fn no_executor_speaks_for_another() {
    let (mut harness, name) = Harness::with_busy_executor();
    let command = harness.running("command");
    let mut task = executor_task("b", Kind::Process);
    task.executor.as_mut().unwrap().executor_id.value = "other".to_owned();
    let other = begun(&harness.give_info("b", task)).name;
    let before = harness.agent.checkpoint();
    for call in
        [subscribe(&[], &[]), report(reported("a", TaskState::Failed, 2)), message("hi".into())]
    {
        for proof in [&other, &command] {
            let effects = harness.call_with(call.clone(), Some(proof.clone()));
            assert_eq!((refusal(&effects), effects.len()), (Some(CallRefusal::ForeignToken), 1));
        }
    }
    for task in ["b", "command"] {
        let status = reported(task, TaskState::Failed, 1);
        let effects = harness.call_with(report(status.clone()), Some(name.clone()));
        assert_eq!(refusal(&effects), Some(CallRefusal::ForeignTask(task.into())));
        harness.call(subscribe(&[], &[status]));
    }
    let mut built_in = subscribe(&[], &[]);
    built_in.executor_id.value = "command".to_owned();
    assert_eq!(refusal(&harness.call(built_in.clone())), Some(CallRefusal::UnknownExecutor));
    built_in.framework_id.value = "G".to_owned();
    assert_eq!(refusal(&harness.call(built_in)), Some(CallRefusal::UnknownFramework));
    assert_eq!(harness.agent.checkpoint(), before);

    harness.exited(&name, 0);
    harness.give_info("next", executor_task("next", Kind::Process));
    let earlier_run = harness.call_with(subscribe(&[], &[]), Some(name));
    assert_eq!(refusal(&earlier_run), Some(CallRefusal::ForeignToken));
}

#[test]
fn a_malformed_call_is_refused_with_what_is_wrong() {
    let changed = |change: &dyn Fn(&mut v1::TaskStatus)| {
        let mut status = reported("a", TaskState::Running, 1);
        change(&mut status);
        report(status)
    };
    let large = Bytes::from(vec![0; (8 << 20) + 1]);
    for (call, problem) in [
        (bare(call::Type::Unknown), "'type' to be SUBSCRIBE"),
        (bare(call::Type::Subscribe), "'subscribe' to be present"),
        (bare(call::Type::Update), "'update' to be present"),
        (Call::default(), "'framework_id' is invalid"),
        (message(large.clone()), "at most 8388608 bytes"),
        (changed(&|it| it.data = Some(large.clone())), "at most 8388608 bytes"),
        (changed(&|it| it.message = Some("x".repeat(300_000))), "at most 262144 bytes"),
        (changed(&|it| it.uuid = None), "'uuid' to be present"),
        (changed(&|it| it.uuid = Some("x".into())), "16 bytes, but it has 1"),
        (changed(&|it| it.source = None), "SOURCE_EXECUTOR"),
        (changed(&|it| it.task_id.value.clear()), "'task_id' is invalid"),
        (changed(&|it| it.executor_id = Some(Default::default())), "does not match"),
        (changed(&|it| it.state = TaskState::Staging.number()), "must not report TASK_STAGING"),
        (subscribe(&[], &[reported("a", TaskState::Unreachable, 1)]), "must not report"),
    ] {
        let refusal = ExecutorCall::parse(call, None).unwrap_err().to_string();
        assert!(refusal.contains(problem), "{refusal}");
    }
}

#[test]
fn a_task_whose_updates_pile_up_may_only_end() {
    let (mut harness, _) = Harness::with_busy_executor();
    let mut send = |state, number| {
        let data = Some(vec![0; 5 << 20].into());
        refusal(&harness.call(report(v1::TaskStatus { data, ..reported("a", state, number) })))
    };
    assert_eq!([2, 3].map(|number| send(TaskState::Running, number)), [None, None]);
    assert_eq!(send(TaskState::Running, 4), Some(CallRefusal::Backlog("a".into())));
    assert_eq!(send(TaskState::Finished, 5), None);
}

#[test]
fn messages_pass_both_ways_and_are_counted_when_they_are_lost() {
    let (mut harness, _) = Harness::with_busy_executor();
    let (executor_id, data) = (v1::ExecutorId { value: "e".to_owned() }, Bytes::from("hi"));
    let frame = ExecutorMessage { framework_id: framework(), executor_id, data: data.clone() };
    assert_eq!(
        frames(&harness.call(message(data.clone()))),
        [agent_frame::Body::ExecutorMessage(frame.clone())]
    );
    let effects = harness.answer(master_frame::Body::ExecutorMessage(frame.clone()));
    assert_eq!(events(&effects)[0].message.as_ref().unwrap().data, data);
    harness.apply(Command::StreamClosed(RequestId(1)));
    assert_eq!(harness.answer(master_frame::Body::ExecutorMessage(frame)), []);
    let counts = harness.agent.snapshot().counts;
    assert_eq!((counts.messages, counts.lost_messages), (2, 1));
}
