//! Tests the task lifecycle: accepting, starting, exiting and killing.

use std::time::Duration;

use model::TaskState;
use proto::mesos::v1;
use proto::mesos::v1::task_status::{Reason, Source};

use super::harness::*;
use crate::container::{Exit, Kind};
use crate::fixtures::{marathon, nginx_task};
use crate::{Command, Effect, Entry, LaunchFailure, Record, Step};

#[test]
fn a_task_is_journalled_before_its_container_is_launched() {
    let mut harness = Harness::admitted();
    let effects = harness.run("nginx.1");
    let journalled = effects
        .iter()
        .position(|e| matches!(e, Effect::Journal(Record { entry: Entry::Taken { .. } })))
        .unwrap();
    let launched = effects.iter().position(|e| matches!(e, Effect::Launch(..))).unwrap();
    assert!(journalled < launched);
    let launch = launch(&effects);
    let id = launch.spec.name.strip_prefix("mesos-S5.").unwrap();
    let sandbox = format!("/var/lib/mesos/slaves/S5/frameworks/F/executors/nginx.1/runs/{id}");
    assert_eq!(launch.spec.sandbox, sandbox);
    assert_eq!(launch.spec.labels["ekiden.agent-dir"], "dir-1");
    assert_eq!(launch.spec.labels["ekiden.task"], "nginx.1");
    assert_eq!(launch.spec.ports[0].host_ip, "127.0.0.11");
}

#[test]
fn starting_and_running_are_reported_in_order() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let container = launch.container;
    let starting = update(&harness.prepared(&container));
    assert_eq!(state_of(&starting), TaskState::Starting);
    let addresses =
        &starting.status.container_status.as_ref().unwrap().network_infos[0].ip_addresses;
    assert_eq!(
        addresses[0].ip_address.as_deref(),
        Some("127.0.0.11"),
        "the agent's address is used until the container has its own"
    );

    let effects = harness.apply(Command::ContainerLaunched(container.clone(), inspection()));
    assert!(updates(&effects).is_empty(), "the previous update is not acknowledged yet");
    assert!(effects.iter().any(|e| matches!(e, Effect::Watch { name, .. } if *name == container)));

    let running = update(&harness.acknowledge_head("nginx.1"));
    assert_eq!(state_of(&running), TaskState::Running);
    let status = running.status;
    assert_eq!(status.data.as_deref(), Some(&br#"[{"Id":"b35f"}]"#[..]));
    assert_eq!(status.source, Some(Source::Executor as i32));
    assert_eq!(status.executor_id.unwrap().value, "nginx.1");
    assert_eq!(status.uuid.unwrap().len(), 16);
    let container_status = status.container_status.unwrap();
    assert_eq!(
        format!("mesos-S5.{}", container_status.container_id.unwrap().value),
        container.as_str()
    );
    assert_eq!(
        container_status.network_infos[0].ip_addresses[0].ip_address.as_deref(),
        Some("172.17.0.2")
    );
}

#[test]
fn an_exit_status_decides_between_finished_and_failed() {
    for (status, state) in
        [(0, TaskState::Finished), (3, TaskState::Failed), (137, TaskState::Failed)]
    {
        let mut harness = Harness::admitted();
        let container = harness.running("nginx.1");
        let update = update(&harness.ended(&container, status));
        assert_eq!(state_of(&update), state);
        assert_eq!(update.status.message, Some(format!("Container exited with status {status}")));
    }
}

#[test]
fn a_container_removed_by_hand_fails_its_task() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let update = update(&harness.apply(Command::ContainerEnded(container, Exit::Vanished)));
    assert_eq!(state_of(&update), TaskState::Failed);
    assert_eq!(update.status.reason, Some(Reason::ExecutorTerminated as i32));
}

#[test]
fn a_failed_launch_fails_the_task_with_the_engines_message() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let failure = LaunchFailure::Failed("failed to pull image `x`: no such host".to_owned());
    let update = update(&harness.apply(Command::LaunchFailed(launch.container, failure)));
    assert_eq!(state_of(&update), TaskState::Failed);
    assert_eq!(update.status.source, Some(Source::Agent as i32));
    assert_eq!(update.status.reason, Some(Reason::ContainerLaunchFailed as i32));
    assert_eq!(
        update.status.message.as_deref(),
        Some("Failed to launch container: failed to pull image `x`: no such host")
    );
}

#[test]
fn a_failed_launch_stays_counted_when_its_task_is_forgotten() {
    let mut harness = Harness::with_completed_limit(1);
    for task in ["a", "b", "c"] {
        let launch = launch(&harness.run(task));
        let failure = LaunchFailure::Failed("no such host".to_owned());
        harness.apply(Command::LaunchFailed(launch.container, failure));
        harness.acknowledge_head(task);
    }
    let snapshot = harness.agent.snapshot();
    assert_eq!((snapshot.tasks.len(), snapshot.counts.launch_failures), (1, 3));
}

#[test]
fn a_task_without_a_command_or_container_is_an_error() {
    let mut harness = Harness::admitted();
    let mut task = nginx_task("shell.1", 31_000);
    (task.container, task.command) = (None, None);
    let effects = harness.run_info(task);
    assert!(!effects.iter().any(|e| matches!(e, Effect::Launch(..))));
    let update = update(&effects);
    assert_eq!(state_of(&update), TaskState::Error);
    assert!(update.status.message.unwrap().contains("neither a command nor a container"));
    harness.acknowledge_head("shell.1");
    assert!(
        harness.reconnect().0.tasks.is_empty(),
        "an acknowledged terminal state is not reported again"
    );
}

#[test]
fn a_kill_reports_killing_stops_the_container_and_reports_killed() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let effects = harness.kill("nginx.1", None);
    assert_eq!(state_of(&update(&effects)), TaskState::Killing);
    let stop = effects
        .iter()
        .find_map(|e| if let Effect::Stop { grace, .. } = e { Some(*grace) } else { None });
    assert_eq!(stop, Some(Duration::from_secs(5)));
    harness.ended(&container, 0);
    assert_eq!(harness.state("nginx.1"), TaskState::Killed);
    let killed = update(&harness.acknowledge_head("nginx.1"));
    assert_eq!(killed.status.message.as_deref(), Some("Container exited with status 0"));
}

#[test]
fn a_second_kill_may_only_shorten_the_grace() {
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    harness.kill("nginx.1", Some(30));
    assert!(harness.kill("nginx.1", Some(60)).is_empty());
    let effects = harness.kill("nginx.1", Some(2));
    assert!(
        effects
            .iter()
            .any(|e| matches!(e, Effect::Stop { grace, .. } if *grace == Duration::from_secs(2)))
    );
}

#[test]
fn the_tasks_grace_period_applies_if_the_kill_specifies_none() {
    let mut harness = Harness::admitted();
    let mut task = nginx_task("nginx.1", 31_000);
    task.kill_policy = Some(v1::KillPolicy {
        grace_period: Some(v1::DurationInfo { nanoseconds: 9_000_000_000 }),
    });
    let launch = launch(&harness.run_info(task));
    harness.apply(Command::ContainerLaunched(launch.container, inspection()));
    let effects = harness.kill("nginx.1", None);
    assert!(
        effects
            .iter()
            .any(|e| matches!(e, Effect::Stop { grace, .. } if *grace == Duration::from_secs(9)))
    );
}

#[test]
fn a_kill_during_the_pull_cancels_the_launch() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let effects = harness.kill("nginx.1", None);
    assert!(
        effects.iter().any(
            |e| matches!(e, Effect::CancelLaunch(container) if *container == launch.container)
        )
    );
    let failed = Command::LaunchFailed(launch.container, LaunchFailure::Cancelled);
    let update = update(&harness.apply(failed));
    assert_eq!(state_of(&update), TaskState::Killed);
    assert_eq!(update.status.reason, Some(Reason::TaskKilledDuringLaunch as i32));
}

#[test]
fn a_container_that_starts_despite_a_cancelled_launch_is_stopped() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    harness.kill("nginx.1", None);
    let effects = harness.apply(Command::ContainerLaunched(launch.container.clone(), inspection()));
    assert!(effects.iter().any(|e| matches!(e, Effect::Stop { .. })));
    assert!(effects.iter().any(|e| matches!(e, Effect::Watch { .. })));
    harness.ended(&launch.container, 143);
    assert_eq!(harness.state("nginx.1"), TaskState::Killed);
}

#[test]
fn a_failed_container_stop_is_retried() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    harness.kill("nginx.1", None);
    harness.apply(Command::StopFailed(container, "no answer".to_owned()));
    let effects = harness.pass(5);
    assert!(effects.iter().any(|e| matches!(e, Effect::Stop { .. })), "{effects:?}");
    assert!(updates(&effects).is_empty(), "TASK_KILLING is sent once");
}

#[test]
fn a_kill_of_an_unknown_task_is_answered_with_dropped() {
    let mut harness = Harness::admitted();
    let update = update(&harness.kill("stranger", None));
    assert_eq!(state_of(&update), TaskState::Dropped);
}

#[test]
fn a_repeated_launch_request_is_answered_with_the_tasks_state() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let effects = harness.run("nginx.1");
    assert!(!effects.iter().any(|e| matches!(e, Effect::Launch(..))));
    assert_eq!(state_of(&update(&effects)), TaskState::Running);
    harness.acknowledge_head("nginx.1");
    harness.ended(&container, 0);
    harness.acknowledge_head("nginx.1");
    let effects = harness.run("nginx.1");
    assert_eq!(state_of(&update(&effects)), TaskState::Finished, "the same launch, after its end");
}

#[test]
fn a_container_keeps_its_address_in_every_later_update() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let repeated = update(&harness.run("nginx.1"));
    harness.acknowledge_head("nginx.1");
    let killing = update(&harness.kill("nginx.1", None));
    harness.ended(&container, 0);
    let killed = update(&harness.acknowledge_head("nginx.1"));
    for (update, state) in
        [(repeated, TaskState::Running), (killing, TaskState::Killing), (killed, TaskState::Killed)]
    {
        assert_eq!(state_of(&update), state);
        let network = &update.status.container_status.as_ref().unwrap().network_infos[0];
        assert_eq!(network.ip_addresses[0].ip_address(), "172.17.0.2", "{state}");
    }
}

#[test]
fn a_framework_shutdown_kills_its_tasks_without_status_updates() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let shutdown = proto::link::ShutdownFramework { framework_id: framework() };
    let effects = harness.answer(proto::link::master_frame::Body::ShutdownFramework(shutdown));
    assert!(updates(&effects).is_empty());
    assert!(
        effects
            .iter()
            .any(|e| matches!(e, Effect::Stop { grace, .. } if *grace == Duration::from_secs(3)))
    );
    assert!(updates(&harness.ended(&container, 0)).is_empty());
    assert!(harness.reconnect().0.tasks.is_empty());
}

/// A framework is torn down, and then a new master takes over. The new master does not know about the teardown, so it
/// launches another task of that framework.
#[test]
fn a_framework_that_returns_after_a_shutdown_gets_updates_again() {
    for restarts in [false, true] {
        let mut harness = Harness::admitted();
        let container = harness.running("nginx.1");
        let shutdown = proto::link::ShutdownFramework { framework_id: framework() };
        harness.answer(proto::link::master_frame::Body::ShutdownFramework(shutdown));
        harness.ended(&container, 0);
        if restarts {
            harness.restart();
            harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
            harness.reconnect();
        }
        let launch = launch(&harness.run("nginx.2"));
        if restarts {
            harness.restart();
            harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
            harness.reconnect();
        }
        let effects = harness.prepared(&launch.container);
        assert_eq!(state_of(&update(&effects)), TaskState::Starting, "restarts: {restarts}");
    }
}

#[test]
fn tasks_of_a_shut_down_framework_are_not_reported_after_a_restart() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let shutdown = proto::link::ShutdownFramework { framework_id: framework() };
    harness.answer(proto::link::master_frame::Body::ShutdownFramework(shutdown));
    harness.ended(&container, 0);
    harness.restart();
    harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    let (reregister, effects) = harness.reconnect();
    assert!(reregister.tasks.is_empty(), "{reregister:?}");
    assert!(updates(&effects).is_empty(), "{effects:?}");
}

#[test]
fn an_agent_that_is_shutting_down_waits_for_its_containers() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let request = proto::link::Shutdown { message: Some("drained".to_owned()) };
    let effects = harness.answer(proto::link::master_frame::Body::Shutdown(request));
    assert!(!effects.iter().any(|e| matches!(e, Effect::Exit(_))));
    let effects = harness.ended(&container, 0);
    assert!(effects.contains(&Effect::Exit("drained".to_owned())));
}

#[test]
fn ended_tasks_are_remembered_up_to_a_limit() {
    let mut harness = Harness::admitted();
    for task in ["a", "b", "c"] {
        let container = harness.running(task);
        harness.ended(&container, 0);
        harness.acknowledge_head(task);
    }
    let kept: Vec<String> =
        harness.agent.snapshot().tasks.keys().map(|key| key.task.to_string()).collect();
    assert_eq!(kept, ["b", "c"]);
}

#[test]
fn an_exited_container_is_removed_after_the_delay() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    harness.ended(&container, 0);
    assert!(harness.pass(59).iter().all(|e| !matches!(e, Effect::Remove(_))));
    let effects = harness.pass(1);
    assert!(effects.contains(&Effect::Remove(container)));
}

#[test]
fn a_cancelled_launch_is_reported_only_after_its_container_is_removed() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let container = launch.container;
    harness.prepared(&container);
    harness.acknowledge_head("nginx.1");
    harness.kill("nginx.1", None);
    let created = Command::StepTaken(container.clone(), Step::Create);
    assert_eq!(harness.apply(created), [Effect::Discard(container.clone())]);
    assert_eq!(
        harness.state("nginx.1"),
        TaskState::Starting,
        "the engine may still start the container"
    );
    let effects = harness.apply(Command::ContainerDiscarded(container.clone()));
    assert_eq!(state_of(&update(&effects)), TaskState::Killed);
    assert_eq!(harness.apply(Command::ContainerDiscarded(container)), []);
}

#[test]
fn a_failed_launch_is_reported_only_after_its_container_is_removed() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    // The failure must not be reported while the container exists. If the agent has restarted, the engine may still be
    // processing a start request from before the restart.
    harness.prepared(&launch.container);
    let container = launch.container;
    let failure = LaunchFailure::Failed("no such image".to_owned());
    let effects = harness.apply(Command::LaunchFailed(container.clone(), failure));
    assert!(matches!(effects.as_slice(), [Effect::Discard(_)]), "{effects:?}");
    assert_eq!(harness.state("nginx.1"), TaskState::Starting, "the failure is not reported yet");
    harness.acknowledge_head("nginx.1");
    let effects = harness.apply(Command::ContainerDiscarded(container));
    let reported = update(&effects);
    assert_eq!(state_of(&reported), TaskState::Failed);
    assert!(reported.status.message().contains("no such image"), "{reported:?}");
}

#[test]
fn a_delayed_removal_holds_back_a_cancellation_but_not_a_launch_failure() {
    for is_cancelled in [false, true] {
        let mut harness = Harness::admitted();
        let launch = launch(&harness.run("nginx.1"));
        harness.prepared(&launch.container);
        harness.acknowledge_head("nginx.1");
        let container = launch.container;
        let failure = if is_cancelled {
            LaunchFailure::Cancelled
        } else {
            LaunchFailure::Failed("the engine is shutting down".to_owned())
        };
        harness.apply(Command::LaunchFailed(container.clone(), failure));
        let effects = harness.apply(Command::DiscardDelayed(container.clone()));
        let reported = updates(&effects);
        let state = if is_cancelled { TaskState::Starting } else { TaskState::Failed };
        assert_eq!((reported.len(), harness.state("nginx.1")), (usize::from(!is_cancelled), state));
        let effects = harness.apply(Command::ContainerDiscarded(container));
        assert_eq!(updates(&effects).len(), usize::from(is_cancelled));
    }
}

#[test]
fn an_unanswered_start_fails_the_task_and_then_removes_the_container() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    harness.prepared(&launch.container);
    let failure = LaunchFailure::NoResponse("no answer within 60 s".to_owned());
    let effects = harness.apply(Command::LaunchFailed(launch.container.clone(), failure));
    let name = launch.container;
    let journalled = effects.iter().position(|e| matches!(e, Effect::Journal(_))).unwrap();
    let removed = effects.iter().position(|e| *e == Effect::Remove(name.clone())).unwrap();
    assert!(journalled < removed, "{effects:?}");
    assert!(!effects.iter().any(|e| matches!(e, Effect::Stop { .. })), "{effects:?}");
}

/// Launches a task that the agent rejects, then shuts down the task's framework.
fn launch_and_shut_down(harness: &mut Harness, framework: &str) {
    let id = v1::FrameworkId { value: framework.to_owned() };
    let framework = v1::FrameworkInfo { id: Some(id.clone()), ..marathon() };
    let mut task = nginx_task("refused", 31_000);
    task.container = None;
    let request = proto::link::RunTask {
        framework,
        task,
        launch_id: "l".to_owned(),
        executor_launch_id: None,
    };
    harness.answer(proto::link::master_frame::Body::RunTask(Box::new(request)));
    let shutdown = proto::link::ShutdownFramework { framework_id: id };
    harness.answer(proto::link::master_frame::Body::ShutdownFramework(shutdown));
}

#[test]
fn shut_down_frameworks_are_forgotten_oldest_first_regardless_of_id() {
    let mut harness = Harness::admitted();
    // Framework ids start with the random id of the master that issued them, so their sort order says nothing about
    // their age.
    launch_and_shut_down(&mut harness, "f00d-0000");
    for number in 0..49 {
        launch_and_shut_down(&mut harness, &format!("beef-{number:04}"));
    }
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    harness.reconnect();
    launch_and_shut_down(&mut harness, "cafe-0000");
    let frameworks = harness.agent.snapshot().frameworks;
    assert_eq!((frameworks.len(), frameworks.contains_key("f00d-0000")), (50, false));
}

#[test]
fn shut_down_frameworks_are_remembered_up_to_a_limit() {
    let mut harness = Harness::admitted();
    for number in 0..60 {
        launch_and_shut_down(&mut harness, &format!("F-{number:04}"));
    }
    let snapshot = harness.agent.snapshot();
    assert_eq!((snapshot.frameworks.len(), snapshot.tasks.len()), (50, 50));
    assert!(
        snapshot.frameworks.contains_key(&model::FrameworkId::from("F-0059")),
        "the most recent ones are kept"
    );
    assert!(harness.agent.checkpoint().len() < 60 * 5);
    let before = harness.agent.checkpoint();
    harness.restart();
    assert_eq!(harness.agent.checkpoint(), before);
}

#[test]
fn pull_progress_is_reported_without_queueing_up_updates() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let container = launch.container;
    let progress = |harness: &mut Harness, text: &str| {
        let change = Command::LaunchProgress(container.clone(), text.to_owned());
        updates(&harness.apply(change))
    };
    let reported = progress(&mut harness, "1 of 3 layers");
    assert_eq!(reported.len(), 1);
    assert_eq!(state_of(&reported[0]), TaskState::Staging);
    assert_eq!(reported[0].status.message.as_deref(), Some("1 of 3 layers"));
    assert!(
        progress(&mut harness, "2 of 3 layers").is_empty(),
        "the previous update is still in flight"
    );
    harness.acknowledge_head("nginx.1");
    assert_eq!(progress(&mut harness, "3 of 3 layers").len(), 1);
    harness.acknowledge_head("nginx.1");
    harness.prepared(&container);
    harness.acknowledge_head("nginx.1");
    assert!(progress(&mut harness, "late").is_empty(), "the container is being created");
}

#[test]
fn an_oom_killed_container_fails_with_the_memory_limit_reason() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    let exit = Exit::Exited { status: 137, out_of_memory: true };
    let ended = harness.apply(Command::ContainerEnded(container, exit));
    let status = update(&ended).status;
    assert_eq!(status.state, TaskState::Failed.number());
    assert_eq!(status.reason, Some(Reason::ContainerLimitationMemory as i32));
    let message = "Container exited with status 137: it needed more memory than its limit";
    assert_eq!(status.message.as_deref(), Some(message));
    assert_eq!(status.limitation.unwrap().resources[0].name, "mem");
}

#[test]
fn a_full_disk_fails_new_tasks_unjournalled_and_spares_existing_ones() {
    let mut harness = Harness::admitted();
    let container = harness.running("here");
    harness.apply(Command::DiskChanged { is_full: true });
    let effects = harness.run("new");
    let [Effect::Send(..)] = &effects[..] else { panic!("expected only the answer: {effects:?}") };
    let refused = update(&effects);
    assert_eq!(state_of(&refused), TaskState::Failed);
    assert_eq!(refused.status.reason, Some(Reason::ContainerLaunchFailed as i32));
    assert!(refused.status.message.unwrap().contains("the disk of agent S5 is full"));
    assert!(harness.acknowledge("new", &refused.status.uuid.unwrap()).is_empty());

    assert_eq!(state_of(&update(&harness.run("here"))), TaskState::Running, "a known task");
    harness.acknowledge_head("here");
    assert!(harness.kill("here", None).iter().any(|e| matches!(e, Effect::Stop { .. })));
    harness.ended(&container, 0);
    assert_eq!(harness.state("here"), TaskState::Killed);

    harness.apply(Command::DiskChanged { is_full: false });
    launch(&harness.run("newer"));
}
