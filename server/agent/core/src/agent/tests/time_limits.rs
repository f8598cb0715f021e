//! Grace periods and time limits of tasks, and how long their containers are kept.

use std::time::Duration;

use model::{TaskState, Timestamp};
use proto::link::master_frame;
use proto::mesos::v1;
use proto::mesos::v1::task_status::{Reason, Source};

use super::commands::launched;
use super::harness::*;
use crate::check::Outcome;
use crate::container::{ContainerName, Exit, FoundContainer, FoundState, Kind, ProcessExit};
use crate::fixtures::{nginx_task, settings, shell_task};
use crate::{Command, Effect, Settings};

fn seconds(count: i64) -> v1::DurationInfo {
    v1::DurationInfo { nanoseconds: count * 1_000_000_000 }
}

fn with_policy(task: v1::TaskInfo, grace: Option<i64>) -> v1::TaskInfo {
    let policy = grace.map(|grace| v1::KillPolicy { grace_period: Some(seconds(grace)) });
    v1::TaskInfo { kill_policy: policy, ..task }
}

/// Starts a Docker task or a command task, leaving its TASK_RUNNING update unacknowledged.
fn start(harness: &mut Harness, task: v1::TaskInfo) -> ContainerName {
    let container = begun(&harness.run_info(task)).name;
    harness.prepared(&container);
    harness.apply(launched(container.clone()));
    container
}

/// Extracts the grace period of each `Stop` effect.
fn graces(effects: &[Effect]) -> Vec<u64> {
    let grace = |effect: &Effect| match effect {
        Effect::Stop { grace, .. } => Some(grace.as_secs()),
        _ => None,
    };
    effects.iter().filter_map(grace).collect()
}

fn tear_down(harness: &mut Harness) -> Vec<Effect> {
    let request = proto::link::ShutdownFramework { framework_id: framework() };
    harness.answer(master_frame::Body::ShutdownFramework(request))
}

#[test]
fn kills_and_shutdowns_use_the_kill_policy_or_their_default_grace() {
    for (task, policy, killed, shut_down) in [
        (nginx_task("t", 31_000), None, 5, 3),
        (shell_task("t"), None, 3, 3),
        (nginx_task("t", 31_000), Some(60), 60, 60),
        (shell_task("t"), Some(60), 60, 60),
    ] {
        let started = || {
            let mut harness = Harness::admitted();
            start(&mut harness, with_policy(task.clone(), policy));
            harness
        };
        assert_eq!(graces(&started().kill("t", None)), [killed], "{policy:?}");
        assert_eq!(graces(&tear_down(&mut started())), [shut_down], "{policy:?}");
        let shutdown = master_frame::Body::Shutdown(proto::link::Shutdown { message: None });
        assert_eq!(graces(&started().answer(shutdown)), [shut_down], "{policy:?}");
    }
}

#[test]
fn a_teardown_does_not_shorten_a_kill_that_uses_the_kill_policy() {
    let mut harness = Harness::admitted();
    start(&mut harness, with_policy(nginx_task("t", 31_000), Some(60)));
    assert_eq!(graces(&harness.kill("t", None)), [60]);
    assert!(graces(&tear_down(&mut harness)).is_empty());
}

#[test]
fn an_unhealthy_task_is_killed_with_the_normal_grace_period() {
    for (task, policy, expected) in [
        (nginx_task("t", 31_000), None, 5),
        (shell_task("t"), None, 3),
        (shell_task("t"), Some(60), 60),
    ] {
        let tcp = v1::health_check::TcpCheckInfo { port: 80, ..Default::default() };
        let check = v1::HealthCheck {
            r#type: Some(v1::health_check::Type::Tcp.into()),
            tcp: Some(tcp),
            delay_seconds: Some(0.0),
            grace_period_seconds: Some(0.0),
            consecutive_failures: Some(1),
            ..Default::default()
        };
        let task = v1::TaskInfo { health_check: Some(Box::new(check)), ..task };
        let mut harness = Harness::admitted();
        start(&mut harness, with_policy(task, policy));
        let fired = harness.pass(0);
        let Some(Effect::Probe(probe)) = fired.last() else { panic!("{fired:?}") };
        let (task, kind, number) = (probe.task.clone(), probe.kind, probe.number);
        let outcome = Outcome::Failed("refused".to_owned());
        let effects = harness.apply(Command::Probed { task, kind, number, outcome });
        assert_eq!(graces(&effects), [expected]);
    }
}

fn with_time_limit(task: v1::TaskInfo, limit: i64) -> v1::TaskInfo {
    v1::TaskInfo { max_completion_time: Some(seconds(limit)), ..task }
}

/// Lets time pass, while the master pings every second, and returns all effects.
fn pass(harness: &mut Harness, seconds: u64) -> Vec<Effect> {
    let mut effects = Vec::new();
    for _ in 0..seconds {
        harness.answer(master_frame::Body::Ping(proto::link::Ping::default()));
        effects.extend(harness.pass(1));
    }
    effects
}

fn last_status(harness: &Harness) -> v1::TaskStatus {
    harness.agent.snapshot().tasks[&key("t")].statuses.last().unwrap().clone()
}

#[test]
fn a_task_over_its_time_limit_is_killed_immediately_and_fails() {
    for (task, exit, message) in [
        (
            nginx_task("t", 31_000),
            Exit::Exited { status: 137, out_of_memory: false },
            "Container exited with status 137",
        ),
        (
            shell_task("t"),
            Exit::Process(ProcessExit::Signaled(9)),
            "Command terminated with signal Killed",
        ),
        // The task exited on its own between the kill request and the signal.
        (shell_task("t"), Exit::Process(ProcessExit::Exited(0)), "Command exited with status 0"),
    ] {
        let mut harness = Harness::admitted();
        let container = start(&mut harness, with_time_limit(with_policy(task, Some(60)), 100));
        assert!(graces(&pass(&mut harness, 99)).is_empty());
        assert_eq!(graces(&pass(&mut harness, 1)), [0]);
        assert_eq!(harness.state("t"), TaskState::Running, "nobody requested a kill");
        harness.apply(Command::ContainerEnded(container, exit));
        let last = last_status(&harness);
        assert_eq!((last.state(), last.source()), (v1::TaskState::TaskFailed, Source::Executor));
        assert_eq!(last.reason(), Reason::MaxCompletionTimeReached);
        assert_eq!(last.message(), message);
    }
}

#[test]
fn the_time_limit_does_not_apply_to_a_task_that_is_being_killed() {
    let mut harness = Harness::admitted();
    let container = start(&mut harness, with_time_limit(nginx_task("t", 31_000), 100));
    pass(&mut harness, 90);
    assert_eq!(graces(&harness.kill("t", Some(60))), [60]);
    assert!(graces(&pass(&mut harness, 30)).is_empty());
    harness.ended(&container, 0);
    assert_eq!(last_status(&harness).state(), v1::TaskState::TaskKilled);
}

/// Restarts the agent and tells it that the task's container is in `state`.
fn restart(harness: &mut Harness, container: &ContainerName, state: FoundState) -> Vec<Effect> {
    harness.restart();
    let (name, labels) = (container.to_string(), Default::default());
    let effects = harness.apply(Command::ContainersFound(
        Kind::Docker,
        vec![FoundContainer { name, labels, state }],
    ));
    harness.reconnect();
    effects
}

#[test]
fn an_agent_restart_does_not_extend_the_time_limit() {
    let mut harness = Harness::admitted();
    let container = start(&mut harness, with_time_limit(nginx_task("t", 31_000), 100));
    for _ in 0..3 {
        pass(&mut harness, 30);
        restart(&mut harness, &container, FoundState::Running);
    }
    assert!(graces(&pass(&mut harness, 9)).is_empty());
    assert_eq!(graces(&pass(&mut harness, 1)), [0]);
    // If the agent restarts before the container ends, it recovers the kill reason, even from a compacted journal.
    harness.journal = harness.agent.checkpoint();
    let effects = restart(&mut harness, &container, FoundState::Running);
    assert_eq!(graces(&effects), [0]);
    harness.ended(&container, 137);
    assert_eq!(last_status(&harness).reason(), Reason::MaxCompletionTimeReached);
}

/// Restarts the agent, and returns how many seconds pass until the container is removed. The result is capped at
/// `limit`.
fn seconds_until_removal(
    harness: &mut Harness,
    name: &ContainerName,
    ended: Option<Timestamp>,
    limit: u64,
) -> u64 {
    harness.restart();
    harness.reconnect();
    let (labels, state) = (Default::default(), FoundState::Exited);
    let list = vec![FoundContainer { name: name.to_string(), labels, state }];
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, list.clone()));
    if effects.contains(&Effect::FindExitTime(name.clone())) {
        assert!(
            !harness.apply(Command::ContainersFound(Kind::Docker, list)).contains(&effects[0]),
            "asked for the end time twice"
        );
        harness.apply(Command::ExitTimeFound(name.clone(), ended));
    }
    let removal = Effect::Remove(name.clone());
    (0..limit).find(|_| pass(harness, 1).contains(&removal)).map_or(limit, |passed| passed + 1)
}

#[test]
fn agent_restarts_do_not_extend_the_container_removal_delay() {
    let mut harness =
        Harness::with(Settings { remove_delay: Duration::from_secs(100), ..settings() });
    let container = harness.running("nginx.1");
    harness.ended(&container, 0);
    let (known, stranger) = (&container, &docker("stranger"));
    for expected in [30, 30, 30, 10] {
        assert_eq!(seconds_until_removal(&mut harness, known, None, 30), expected);
    }
    // If the agent no longer knows the task, only the engine can say when the task's container ended.
    for (age_ms, expected) in [(95_000, 5), (1_000_000_000, 1), (-86_400_000, 100)] {
        let ended = Timestamp::from_millis(harness.wall().as_millis() - age_ms);
        assert_eq!(seconds_until_removal(&mut harness, stranger, Some(ended), 101), expected);
    }
    assert_eq!(seconds_until_removal(&mut harness, stranger, None, 101), 100);
}

#[test]
fn a_container_with_rm_is_removed_as_soon_as_it_exits() {
    for (value, expected) in [("true", true), ("false", false)] {
        let mut task = nginx_task("t", 31_000);
        let docker = task.container.as_mut().and_then(|container| container.docker.as_mut());
        let parameter = v1::Parameter { key: "rm".to_owned(), value: value.to_owned() };
        docker.unwrap().parameters = vec![parameter];
        let mut harness = Harness::admitted();
        let container = start(&mut harness, task);
        let exit = Exit::Exited { status: 0, out_of_memory: false };
        let effects = harness.apply(Command::ContainerEnded(container, exit));
        let is_removed = effects.iter().any(|effect| matches!(effect, Effect::Remove(_)));
        assert_eq!(is_removed, expected, "--rm={value}");
    }
}

#[test]
fn a_drain_limits_the_grace_period_of_new_and_running_kills() {
    let drain = |seconds: i64| {
        let max_grace_period = Some(v1::DurationInfo { nanoseconds: seconds * 1_000_000_000 });
        let config = Some(v1::DrainConfig { max_grace_period, mark_gone: None });
        master_frame::Body::UpdateDrain(proto::link::UpdateDrain { config, started_at: None })
    };
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    assert!(graces(&harness.answer(drain(2))).is_empty());
    let shutdown = master_frame::Body::Shutdown(proto::link::Shutdown::default());
    assert_eq!(graces(&harness.answer(shutdown)), [2]);
    assert_eq!(graces(&harness.answer(drain(1))), [1]);
}
