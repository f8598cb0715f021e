//! Restarting from the journal: nothing is lost, and nothing is started twice.

use model::TaskState;
use proto::link::agent_frame;

use super::harness::*;
use crate::container::{ContainerName, FoundContainer, FoundState, Kind};
use crate::{Command, Effect};

fn found(container: &ContainerName, state: FoundState) -> FoundContainer {
    FoundContainer { name: container.to_string(), labels: [].into(), state }
}

#[test]
fn a_running_container_is_watched_again_without_duplicate_updates() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    assert_eq!(harness.restart(), [Kind::Process, Kind::Docker].map(Effect::FindContainers));
    let (reregistration, effects) = harness.reconnect();
    assert_eq!(reregistration.tasks[0].task.state, TaskState::Running.number());
    assert!(updates(&effects).is_empty());
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&container, FoundState::Running)],
    ));
    assert!(
        matches!(&effects[..], [Effect::Watch { name, .. }, Effect::ArmTimer { .. }] if *name == container),
        "{effects:?}"
    );
}

#[test]
fn a_container_that_exited_while_the_agent_was_down_is_reported() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    harness.restart();
    harness.reconnect();
    let effects = harness
        .apply(Command::ContainersFound(Kind::Docker, vec![found(&container, FoundState::Exited)]));
    assert!(matches!(&effects[..], [Effect::Watch { .. }, Effect::ArmTimer { .. }]), "{effects:?}");
    assert_eq!(state_of(&update(&harness.ended(&container, 0))), TaskState::Finished);
}

#[test]
fn a_container_that_is_gone_fails_its_task() {
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    harness.restart();
    harness.reconnect();
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert_eq!(state_of(&update(&effects)), TaskState::Failed);
}

#[test]
fn a_launch_interrupted_before_the_container_started_is_resumed() {
    for state in [None, Some(FoundState::Created)] {
        let mut harness = Harness::admitted();
        let before = launch(&harness.run("nginx.1"));
        harness.prepared(&before.container);
        harness.restart();
        let list = state.map(|state| found(&before.container, state)).into_iter().collect();
        let effects = harness.apply(Command::ContainersFound(Kind::Docker, list));
        assert_eq!(launch(&effects), before, "the same container, not another one");
    }
}

#[test]
fn a_container_started_just_before_a_restart_is_not_started_again() {
    let mut harness = Harness::admitted();
    let before = launch(&harness.run("nginx.1"));
    harness.restart();
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&before.container, FoundState::Running)],
    ));
    assert!(matches!(&effects[..], [Effect::Describe(_), Effect::ArmTimer { .. }]), "{effects:?}");
    harness.apply(Command::ContainerLaunched(before.container, inspection()));
    assert_eq!(harness.state("nginx.1"), TaskState::Running);

    let mut harness = Harness::admitted();
    let before = launch(&harness.run("nginx.1"));
    harness.restart();
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&before.container, FoundState::Exited)],
    ));
    assert!(matches!(&effects[..], [Effect::Watch { .. }, Effect::ArmTimer { .. }]), "{effects:?}");
}

#[test]
fn a_kill_survives_a_restart() {
    let mut harness = Harness::admitted();
    let container = harness.running("nginx.1");
    harness.kill("nginx.1", None);
    harness.restart();
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&container, FoundState::Running)],
    ));
    assert!(effects.iter().any(|e| matches!(e, Effect::Stop { .. })), "{effects:?}");
    harness.ended(&container, 0);
    assert_eq!(harness.state("nginx.1"), TaskState::Killed);
}

#[test]
fn a_kill_during_recovery_is_deferred_until_containers_are_listed() {
    let mut harness = Harness::admitted();
    let container = harness.running("a");
    let before = launch(&harness.run("b"));
    harness.restart();
    harness.reconnect();
    harness.kill("a", None);
    harness.kill("b", None);
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&container, FoundState::Running)],
    ));
    assert!(effects.iter().any(|e| matches!(e, Effect::Stop { .. })));
    assert!(
        !effects
            .iter()
            .any(|e| matches!(e, Effect::Launch(_, launch) if launch.name == before.container))
    );
    assert_eq!(discarded(&effects), Some(&before.container));
    assert_eq!(harness.state("b"), TaskState::Staging);
    harness.apply(Command::ContainerDiscarded(before.container));
    assert_eq!(harness.state("b"), TaskState::Killed);
}

/// Returns the container of the first `Discard` effect.
fn discarded(effects: &[Effect]) -> Option<&ContainerName> {
    effects.iter().find_map(|effect| match effect {
        Effect::Discard(container) => Some(container),
        _ => None,
    })
}

#[test]
fn a_kill_is_reported_only_once_a_pre_restart_start_cannot_take_effect() {
    let mut harness = Harness::admitted();
    let before = launch(&harness.run("nginx.1"));
    harness.prepared(&before.container);
    harness.acknowledge_head("nginx.1");
    // The engine was told to start the container but has not done so yet.
    harness.restart();
    harness.reconnect();
    harness.kill("nginx.1", None);
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![found(&before.container, FoundState::Created)],
    ));
    assert!(updates(&effects).is_empty(), "{effects:?}");
    assert_eq!(discarded(&effects), Some(&before.container));
    // If the agent crashes before the engine has confirmed that the container is discarded, the agent asks the engine
    // again after the restart.
    harness.restart();
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert_eq!(discarded(&effects), Some(&before.container));
    harness.reconnect();
    let effects = harness.apply(Command::ContainerDiscarded(before.container));
    assert_eq!(state_of(&update(&effects)), TaskState::Killed);
}

#[test]
fn orphaned_containers_are_stopped_and_removed_after_the_delay() {
    let mut harness = Harness::admitted();
    harness.restart();
    let orphan = found(&docker("orphan"), FoundState::Running);
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, vec![orphan]));
    assert!(
        matches!(&effects[0], Effect::Stop { name, .. } if *name == docker("orphan")),
        "{effects:?}"
    );
    assert!(harness.pass(60).contains(&Effect::Remove(docker("orphan"))));
}

#[test]
fn an_unacknowledged_update_is_the_same_update_after_a_restart() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let before = update(&harness.prepared(&launch.container));
    harness.restart();
    let (_, effects) = harness.reconnect();
    assert_eq!(update(&effects), before);
}

#[test]
fn a_compacted_journal_restores_the_same_state() {
    let mut harness = Harness::admitted();
    let container = harness.running("a");
    harness.ended(&container, 0);
    harness.acknowledge_head("a");
    harness.running("b");
    harness.kill("b", Some(9));
    let started = launch(&harness.run("c"));
    harness.prepared(&started.container);
    let before = harness.agent.snapshot();
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    let after = harness.agent.snapshot();
    assert_eq!(after.id, before.id);
    for (key, task) in &before.tasks {
        let restored = crate::Task::clone(&after.tasks[key]);
        // Compare the pending updates, but not the number of send attempts. That number applies to one connection and
        // does not survive a restart.
        let pending: Vec<_> = task.updates.iter().collect();
        assert_eq!(restored.updates.iter().collect::<Vec<_>>(), pending);
        assert_eq!(crate::Task { updates: task.updates.clone(), ..restored }, **task);
    }
    for (name, executor) in &before.executors {
        let restored = crate::Executor::clone(&after.executors[name]);
        let container_may_exist = executor.container_may_exist;
        assert_eq!(
            crate::Executor { is_recovering: false, container_may_exist, ..restored },
            **executor
        );
    }
    assert_eq!(harness.agent.checkpoint(), harness.journal);
}

#[test]
fn a_launch_interrupted_by_a_power_loss_is_not_resumed() {
    for restarts in 0..2 {
        let mut harness = Harness::admitted();
        harness.boot("first", usize::MAX);
        harness.reconnect();
        let lost = launch(&harness.run("nginx.1"));
        let kept = harness.journal.len();
        // The task's terminal update is sent and acknowledged, but a power failure then loses the journal records of
        // both steps.
        harness.kill("nginx.1", None);
        harness
            .apply(Command::LaunchFailed(lost.container.clone(), crate::LaunchFailure::Cancelled));
        harness.acknowledge_head("nginx.1");
        harness.boot("second", kept);
        for _ in 0..restarts {
            harness.boot("second", usize::MAX);
        }
        let list = vec![found(&lost.container, FoundState::Created)];
        let effects = harness.apply(Command::ContainersFound(Kind::Docker, list));
        let [Effect::Discard(container), Effect::ArmTimer { .. }] = effects.as_slice() else {
            panic!("{effects:?}");
        };
        harness.apply(Command::ContainerDiscarded(container.clone()));
        assert_eq!(harness.state("nginx.1"), TaskState::Failed);
        // Accept a new task after the reboot. If the agent process then restarts, but the machine does not reboot, the
        // agent launches that task again.
        harness.reconnect();
        let accepted = launch(&harness.run("nginx.2"));
        harness.boot("second", usize::MAX);
        let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
        assert_eq!(launch(&effects), accepted);
    }
}

#[test]
fn the_boot_id_from_before_the_first_registration_is_remembered() {
    let mut harness = Harness::new();
    harness.boot("first", usize::MAX);
    harness.admit();
    let accepted = launch(&harness.run("nginx.1"));
    harness.boot("first", usize::MAX);
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert_eq!(launch(&effects), accepted);
}

/// Extracts the `Reregister` message from the effects.
fn reregistration(effects: &[Effect]) -> Option<proto::link::Reregister> {
    frames(effects).into_iter().find_map(|body| match body {
        agent_frame::Body::Reregister(reregistration) => Some(reregistration),
        _ => None,
    })
}

#[test]
fn tasks_that_ended_while_the_agent_was_down_are_not_reported_running() {
    let mut harness = Harness::admitted();
    let ran = harness.running("ran");
    harness.running("removed");
    let runs = harness.running("runs");
    harness.restart();
    assert_eq!(reregistration(&harness.open()), None, "the engine has not answered yet");
    let list = vec![found(&ran, FoundState::Exited), found(&runs, FoundState::Running)];
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, list));
    assert_eq!(reregistration(&effects), None, "how `ran` ended is not known yet");
    let reregistration = reregistration(&harness.ended(&ran, 137)).unwrap();
    let states: Vec<_> = reregistration
        .tasks
        .iter()
        .map(|held| {
            (held.task.task_id.value.as_str(), TaskState::from_number(held.task.state).unwrap())
        })
        .collect();
    assert_eq!(
        states,
        [("ran", TaskState::Failed), ("removed", TaskState::Failed), ("runs", TaskState::Running)]
    );
}

#[test]
fn an_unresponsive_engine_delays_registration_by_only_five_seconds() {
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    harness.restart();
    assert_eq!(reregistration(&harness.open()), None);
    assert_eq!(reregistration(&harness.pass(4)), None);
    let late = reregistration(&harness.pass(1)).unwrap();
    assert_eq!(late.tasks[0].task.state, TaskState::Running.number());
    harness.close();
    assert!(
        reregistration(&harness.open()).is_some(),
        "the next master does not have to wait again"
    );
    // The agent still processes the engine's list of containers, even though the list arrives late.
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert!(effects.iter().any(|e| matches!(e, Effect::Journal(_))));
    assert_eq!(harness.state("nginx.1"), TaskState::Failed);
}

#[test]
fn no_registration_is_sent_on_a_link_that_closed_during_recovery() {
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    harness.restart();
    harness.open();
    harness.close();
    assert_eq!(
        reregistration(&harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()))),
        None
    );
    assert!(reregistration(&harness.open()).is_some());
}

#[test]
fn periodic_listings_find_orphaned_containers() {
    let mut harness = Harness::admitted();
    harness.restart();
    harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    harness.reconnect();
    let container = harness.running("nginx.1");
    assert!(harness.pass(60).contains(&Effect::FindContainers(Kind::Docker)));
    let list = vec![
        found(&container, FoundState::Running),
        found(&docker("late"), FoundState::Running),
        found(&docker("old"), FoundState::Exited),
    ];
    let stopped = |effects: &[Effect]| {
        let name =
            |e: &Effect| if let Effect::Stop { name, .. } = e { Some(name.clone()) } else { None };
        effects.iter().filter_map(name).collect::<Vec<_>>()
    };
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, list.clone()));
    assert_eq!(stopped(&effects), [docker("late")]);
    let timers = harness.timers.len();
    harness.apply(Command::ContainersFound(Kind::Docker, list));
    assert_eq!(harness.timers.len(), timers + 1, "a removal is scheduled once");
    assert_eq!(harness.state("nginx.1"), TaskState::Running);
}

#[test]
fn a_task_missing_from_a_later_listing_keeps_running() {
    let mut harness = Harness::admitted();
    harness.restart();
    harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    harness.reconnect();
    harness.running("nginx.1");
    // This empty container listing is stale: it was taken before the task's container was created.
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert!(updates(&effects).is_empty());
    assert_eq!(harness.state("nginx.1"), TaskState::Running);
}

#[test]
fn leftovers_of_a_failed_launch_are_removed_right_after_a_restart() {
    for state in [FoundState::Created, FoundState::Running, FoundState::Exited] {
        let mut harness = Harness::admitted();
        let ran = harness.running("ran");
        harness.ended(&ran, 0);
        let lost = launch(&harness.run("nginx.1"));
        harness.prepared(&lost.container);
        let failure = crate::LaunchFailure::NoResponse("no answer within 60 s".to_owned());
        harness.apply(Command::LaunchFailed(lost.container.clone(), failure));
        harness.restart();
        let list = vec![found(&lost.container, state), found(&ran, FoundState::Exited)];
        let effects = harness.apply(Command::ContainersFound(Kind::Docker, list));
        let removed: Vec<_> = effects.iter().filter(|e| matches!(e, Effect::Remove(_))).collect();
        assert_eq!(removed, [&Effect::Remove(lost.container)], "{state:?}");
    }
}
