//! The ways in which an executor ends, and what its tasks and the master hear of it.

use proto::link::{ShutdownExecutor, ShutdownFramework};
use proto::mesos::v1::task_status::Reason;

use super::*;
use crate::LaunchFailure;

fn shutdown() -> master_frame::Body {
    let executor_id = v1::ExecutorId { value: "e".to_owned() };
    master_frame::Body::ShutdownExecutor(ShutdownExecutor {
        framework_id: framework(),
        executor_id,
    })
}

#[test]
fn an_executor_that_exits_fails_its_tasks_and_its_id_can_be_used_again() {
    let (mut harness, name) = Harness::with_busy_executor();
    harness.give("killed");
    harness.resized(&name);
    harness.kill("killed", None);
    let effects = harness.exited(&name, 3);
    let failed = harness.last_status("a");
    assert_eq!(
        (failed.state(), failed.reason()),
        (v1::TaskState::TaskFailed, Reason::ExecutorTerminated)
    );
    assert_eq!(failed.message(), "Executor terminated: Command exited with status 3");
    assert_eq!(
        (failed.executor_id.unwrap().value.as_str(), harness.state("killed")),
        ("e", TaskState::Killed)
    );
    let Some(agent_frame::Body::ExecutorEnded(end)) = frames(&effects).pop() else {
        panic!("{effects:?}")
    };
    assert_eq!((end.launch_id.as_str(), end.status), ("a", Some(3 << 8)));
    assert!(
        effects.contains(&Effect::CloseStream(RequestId(1)))
            && effects.contains(&Effect::Remove(name.clone()))
    );

    let next = begun(&harness.give_info("next", executor_task("next", Kind::Process))).name;
    let late = harness.give("late");
    assert_eq!(
        (state_of(&update(&late)), ends(&late)),
        (TaskState::Lost, vec![]),
        "it was for the earlier run"
    );
    harness.apply(launched(next.clone()));
    harness.restart_beside(&next);
    let held = harness.reconnect().0;
    assert_eq!(Vec::from_iter(held.executors.iter().map(|it| it.launch_id.as_str())), ["next"]);
    assert!(held.tasks.iter().all(|it| it.task.executor_id.is_some()) && held.tasks.len() == 3);
}

#[test]
fn an_end_between_the_registration_and_its_answer_is_reported_afterwards() {
    let (mut harness, name) = Harness::with_busy_executor();
    harness.open();
    assert_eq!(ends(&harness.exited(&name, 0)), []);
    let agent_id = v1::AgentId { value: "S5".to_owned() };
    let answer = proto::link::Reregistered { agent_id, terms: terms(), master: None };
    assert_eq!(ends(&harness.answer(master_frame::Body::Reregistered(answer))).len(), 1);
}

#[test]
fn an_idle_executor_keeps_its_framework_in_the_registration() {
    let (mut harness, _) = Harness::with_busy_executor();
    harness.call(report(reported("a", TaskState::Finished, 2)));
    harness.acknowledge_head("a");
    let held = harness.reconnect().0;
    assert_eq!((held.tasks.len(), held.executors.len(), held.frameworks.len()), (0, 1, 1));
}

#[test]
fn a_shutdown_is_announced_and_enforced_after_the_grace_period_also_across_a_restart() {
    let teardown =
        master_frame::Body::ShutdownFramework(ShutdownFramework { framework_id: framework() });
    for (order, restarts) in [(shutdown(), false), (shutdown(), true), (teardown, false)] {
        let (mut harness, name) = Harness::with_busy_executor();
        assert_eq!(told(&harness.answer(order)), ["SHUTDOWN"]);
        if restarts {
            harness.restart_beside(&name);
            assert_eq!(told(&harness.call(subscribe(&[], &[]))), ["SUBSCRIBED", "SHUTDOWN"]);
        }
        assert_eq!(state_of(&update(&harness.give("b"))), TaskState::Lost);
        assert_eq!(refusal(&harness.call(report(reported("a", TaskState::Killed, 2)))), None);
        assert!(!is_stopped(&harness.wait(4)));
        assert!(is_stopped(&harness.wait(1)));
        assert_eq!(ends(&harness.exited(&name, 137)).len(), 1);
        assert_eq!(harness.state("a"), TaskState::Killed);
    }
}

#[test]
fn an_executor_that_does_not_subscribe_in_time_is_killed() {
    let (mut harness, name) = Harness::with_started_executor();
    assert!(!is_stopped(&harness.wait(59)) && is_stopped(&harness.wait(1)));
    assert!(is_stopped(&harness.restart_beside(&name)), "the reason is in the journal");
    let failed = update(&harness.exited(&name, 137)).status;
    assert_eq!(
        (failed.state(), failed.reason()),
        (v1::TaskState::TaskFailed, Reason::ExecutorRegistrationTimeout)
    );
    assert!(failed.message().contains("within 1mins"), "{failed:?}");
}

#[test]
fn an_executor_that_does_not_subscribe_again_in_time_is_killed() {
    for restarts in [false, true] {
        let (mut harness, name) = Harness::with_busy_executor();
        harness.apply(Command::StreamClosed(RequestId(1)));
        harness.wait(20);
        harness.call(subscribe(&[], &[]));
        let stream = RequestId(harness.requests);
        harness.apply(Command::StreamClosed(RequestId(1)));
        assert!(!is_stopped(&harness.wait(100)));
        match restarts {
            true => harness.restart_beside(&name),
            false => harness.apply(Command::StreamClosed(stream)),
        };
        assert!(!is_stopped(&harness.wait(29)) && is_stopped(&harness.wait(1)));
        let lost = update(&harness.exited(&name, 137)).status;
        assert_eq!(
            (lost.state(), lost.reason()),
            (v1::TaskState::TaskLost, Reason::ExecutorReregistrationTimeout)
        );
    }
}

#[test]
fn a_failed_launch_and_the_memory_limit_are_given_as_the_reason_for_every_task() {
    let out_of_memory = Exit::Exited { status: 137, out_of_memory: true };
    for is_started in [false, true] {
        let mut harness = Harness::admitted();
        let name = begun(&harness.give_info("a", executor_task("a", Kind::Docker))).name;
        harness.give_info("a", executor_task("b", Kind::Docker));
        let (end, reason) = match is_started {
            true => (
                Command::ContainerEnded(name, out_of_memory.clone()),
                Reason::ContainerLimitationMemory,
            ),
            false => (
                Command::LaunchFailed(name, LaunchFailure::Failed("no image".to_owned())),
                Reason::ContainerLaunchFailed,
            ),
        };
        let effects = harness.apply(end);
        assert_eq!(
            Vec::from_iter(updates(&effects).iter().map(|it| it.status.reason())),
            [reason; 2]
        );
        assert_eq!(ends(&effects).len(), 1);
    }
}

#[test]
fn an_agent_that_leaves_waits_for_its_executors() {
    let (mut harness, name) = Harness::with_busy_executor();
    let exits = |effects: &[Effect]| effects.iter().any(|it| matches!(it, Effect::Exit(_)));
    let effects = harness.answer(master_frame::Body::Shutdown(Default::default()));
    assert_eq!((told(&effects), exits(&effects)), (vec!["SHUTDOWN".to_owned()], false));
    assert!(exits(&harness.exited(&name, 0)));
}
