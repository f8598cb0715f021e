//! Starting an executor, and handing it tasks, kills and limits.

use std::collections::BTreeMap;

use proto::mesos::v1::environment::Variable;
use proto::mesos::v1::task_status::Reason;

use super::*;
use crate::Spec;

#[test]
fn an_executor_finds_its_agent_and_its_ids_in_its_environment() {
    for kind in [Kind::Process, Kind::Docker] {
        let mut task = executor_task("a", kind);
        task.executor.as_mut().unwrap().shutdown_grace_period =
            Some(v1::DurationInfo { nanoseconds: 90_000_000_000 });
        let launch = begun(&Harness::admitted().give_info("a", task));
        assert!(launch.needs_token && launch.name.kind() == kind);
        assert!(
            launch.sandbox().contains("/frameworks/F/executors/e/runs/"),
            "{}",
            launch.sandbox()
        );
        let (variables, memory) = match launch.spec.clone() {
            Spec::Docker(spec) => (spec.environment, u64::try_from(spec.memory_bytes).ok()),
            Spec::Process(spec) => (spec.environment, spec.memory_bytes),
            Spec::Sandbox(_) => unreachable!("a custom executor has a container"),
        };
        assert_eq!(memory, Some(164 << 20));
        let variables: BTreeMap<_, _> = variables.into_iter().collect();
        let sandbox = if kind == Kind::Docker { "/mnt/mesos/sandbox" } else { launch.sandbox() };
        for (name, value) in [
            ("MESOS_AGENT_ENDPOINT", "127.0.0.11:5051"),
            ("MESOS_SLAVE_PID", "slave(1)@127.0.0.11:5051"),
            ("MESOS_SLAVE_ID", "S5"),
            ("MESOS_FRAMEWORK_ID", "F"),
            ("MESOS_EXECUTOR_ID", "e"),
            ("MESOS_DIRECTORY", launch.sandbox()),
            ("MESOS_SANDBOX", sandbox),
            ("MESOS_CHECKPOINT", "0"),
            ("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", "90secs"),
        ] {
            assert_eq!(variables[name], value, "{name} of {kind:?}");
        }
    }
}

#[test]
fn tasks_wait_for_the_subscription_and_for_limits_that_fit_them() {
    let (mut harness, name) = Harness::with_started_executor();
    let grown = resizes(&harness.give("z"));
    assert_eq!((grown[0].cpu_shares, grown[0].memory_bytes), (2_560, Some(264 << 20)));
    assert!(resizes(&harness.give("b")).is_empty(), "one change at a time");
    assert_eq!(told(&harness.call(subscribe(&[], &[]))), ["SUBSCRIBED"]);
    let effects = harness.resized(&name);
    assert_eq!(told(&effects), ["LAUNCH a", "LAUNCH z"]);
    assert_eq!(
        events(&effects)[0].launch.as_ref().unwrap().task,
        executor_task("a", Kind::Process)
    );
    assert_eq!(resizes(&effects)[0].memory_bytes, Some(364 << 20));
    assert_eq!(told(&harness.resized(&name)), ["LAUNCH b"]);
}

#[test]
fn limits_shrink_a_second_after_a_task_ends_unless_another_takes_its_place() {
    let (mut harness, name) = Harness::with_busy_executor();
    harness.call(report(reported("a", TaskState::Finished, 2)));
    let effects = [harness.give("b"), harness.wait(2)].concat();
    assert_eq!((told(&effects), resizes(&effects)), (vec!["LAUNCH b".to_owned()], vec![]));
    assert!(resizes(&harness.call(report(reported("b", TaskState::Finished, 1)))).is_empty());
    let shrunk = resizes(&harness.wait(1));
    assert_eq!((shrunk[0].cpu_shares, shrunk[0].memory_bytes), (512, Some(64 << 20)));
    assert!(resizes(&[harness.resized(&name), harness.wait(5)].concat()).is_empty());
}

#[test]
fn limits_that_cannot_be_raised_fail_only_the_tasks_that_need_them() {
    let (mut harness, name) = Harness::with_busy_executor();
    harness.give("b");
    let failed = update(&harness.apply(Command::Resized(name, Err("no".to_owned())))).status;
    assert_eq!(
        (failed.state(), failed.reason()),
        (v1::TaskState::TaskFailed, Reason::ContainerUpdateFailed)
    );
    assert_eq!((failed.task_id.value.as_str(), harness.state("a")), ("b", TaskState::Running));
    assert_eq!(resizes(&harness.give("c")).len(), 1);
}

#[test]
fn a_kill_is_repeated_at_each_subscription_and_enforced_in_a_drain() {
    let (mut harness, name) = Harness::with_busy_executor();
    let effects = harness.kill("a", Some(9));
    assert!(!is_stopped(&effects) && updates(&effects).is_empty());
    let kill = events(&effects)[0].clone();
    assert_eq!(
        kill.kill.as_ref().unwrap().kill_policy.unwrap().grace_period.unwrap().nanoseconds,
        9_000_000_000
    );
    harness.restart_beside(&name);
    assert_eq!(events(&harness.call(subscribe(&[], &[])))[1..], [&kill]);

    let max_grace_period = Some(v1::DurationInfo { nanoseconds: 2 });
    let config = Some(v1::DrainConfig { max_grace_period, mark_gone: None });
    let effects = harness.answer(master_frame::Body::UpdateDrain(proto::link::UpdateDrain {
        config,
        started_at: None,
    }));
    assert_eq!(
        events(&effects)[0].kill.as_ref().unwrap().kill_policy.unwrap().grace_period,
        max_grace_period
    );
    assert!(told(&harness.wait(5)).is_empty());
    assert_eq!(told(&harness.wait(1)), ["SHUTDOWN"]);
}

#[test]
fn an_executor_that_ignores_a_kill_is_shut_down_only_if_its_label_says_so() {
    for (value, expected) in [("true", vec!["SHUTDOWN"]), ("false", vec![])] {
        let mut task = executor_task("a", Kind::Process);
        let label =
            v1::Label { key: "ekiden.enforce-kills".to_owned(), value: Some(value.to_owned()) };
        task.executor.as_mut().unwrap().labels = Some(v1::Labels { labels: vec![label] });
        task.kill_policy = Some(crate::task::policy(Some(std::time::Duration::from_secs(20))));
        let mut harness = Harness::admitted();
        let name = begun(&harness.give_info("a", task)).name;
        harness.apply(launched(name));
        harness.call(subscribe(&[], &[]));
        assert_eq!(told(&[harness.kill("a", None), harness.wait(24)].concat()), ["KILL a"]);
        assert_eq!(told(&harness.wait(1)), expected);
    }
}

#[test]
fn an_executor_whose_first_tasks_are_all_killed_before_delivery_is_shut_down() {
    let (mut harness, name) = Harness::with_started_executor();
    harness.give("b");
    harness.resized(&name);
    let killed = update(&harness.kill("a", None)).status;
    assert_eq!(
        (killed.state(), killed.reason()),
        (v1::TaskState::TaskKilled, Reason::TaskKilledDuringLaunch)
    );
    assert!(!is_stopped(&harness.wait(10)));
    harness.kill("b", None);
    assert_eq!(told(&harness.call(subscribe(&[], &[]))), ["SUBSCRIBED", "SHUTDOWN"]);
    assert!(is_stopped(&harness.wait(5)));
}

#[test]
fn after_a_restart_an_executor_gets_only_the_tasks_that_it_has_missed() {
    let (mut harness, name) = Harness::with_busy_executor();
    for task in ["held", "missed", "killed"] {
        harness.give(task);
        assert_eq!(told(&harness.resized(&name)), [format!("LAUNCH {task}")]);
    }
    assert!(told(&harness.restart_beside(&name)).is_empty());
    assert!(updates(&harness.kill("killed", None)).is_empty(), "the executor may have it");
    assert_eq!(told(&harness.call(subscribe(&["held"], &[]))), ["SUBSCRIBED", "LAUNCH missed"]);
    assert_eq!(harness.state("killed"), TaskState::Killed);
}

#[test]
fn what_an_executor_cannot_be_given_is_refused_and_its_end_is_reported() {
    let secret = v1::Secret::of_value("open sesame".into());
    let environment =
        Some(v1::Environment { variables: vec![Variable::of_secret("DB".to_owned(), secret)] });
    let command = Some(v1::CommandInfo { environment, ..Default::default() });
    let health_check = Some(Box::new(v1::HealthCheck { command, ..Default::default() }));
    let mut limited = executor_task("a", Kind::Docker);
    let docker =
        limited.executor.as_mut().unwrap().container.as_mut().unwrap().docker.as_mut().unwrap();
    docker.parameters.push(v1::Parameter { key: "memory".to_owned(), value: "1g".to_owned() });
    for (task, is_full, reason) in [
        (
            v1::TaskInfo { health_check, ..executor_task("a", Kind::Process) },
            false,
            "secrets of its own",
        ),
        (limited, false, "parameter `memory` of an executor"),
        (executor_task("a", Kind::Process), true, "disk of agent S5 is full"),
    ] {
        let mut harness = Harness::admitted();
        harness.apply(Command::DiskChanged { is_full });
        let effects = harness.give_info("a", task);
        assert!(update(&effects).status.message().contains(reason), "{effects:?}");
        assert_eq!(
            Vec::from_iter(ends(&effects).into_iter().map(|end| end.launch_id)),
            ["a"],
            "{reason}"
        );
    }
}

#[test]
fn the_secrets_of_an_executor_reach_its_container_and_nothing_else() {
    let mut task = executor_task("a", Kind::Process);
    let variables =
        vec![Variable::of_secret("DB".to_owned(), v1::Secret::of_value("open sesame".into()))];
    task.executor.as_mut().unwrap().command.as_mut().unwrap().environment =
        Some(v1::Environment { variables });
    let mut harness = Harness::admitted();
    let begun = process(&harness.give_info("a", task));
    assert!(begun.spec.environment.contains(&("DB".to_owned(), "open sesame".to_owned())));
    harness.apply(launched(begun.container));
    let seen = (harness.call(subscribe(&[], &[])), harness.reconnect(), harness.agent.snapshot());
    assert!(!format!("{seen:?}").contains("sesame"));
    assert!(
        harness
            .journal
            .iter()
            .all(|it| !String::from_utf8_lossy(&it.to_bytes()).contains("sesame"))
    );
}

#[test]
fn an_executor_remembers_its_last_200_tasks() {
    let (mut harness, name) = Harness::with_busy_executor();
    for task in (0..250).map(|number| format!("t{number}")) {
        harness.give(&task);
        harness.resized(&name);
        harness.call(report(reported(&task, TaskState::Finished, 1)));
        harness.acknowledge_head(&task);
    }
    harness.restart_beside(&name);
    let tasks = harness.agent.snapshot().tasks;
    assert_eq!(
        (tasks.len(), tasks.contains_key(&key("t49")), tasks.contains_key(&key("t50"))),
        (201, false, true)
    );
}

#[test]
fn a_task_that_waited_for_a_new_stream_is_sent_once() {
    let (mut harness, name) = Harness::with_busy_executor();
    harness.restart_beside(&name);
    harness.give("b");
    harness.resized(&name);
    let effects = harness.call(subscribe(&[], &[reported("a", TaskState::Finished, 2)]));
    assert_eq!(told(&effects), ["SUBSCRIBED", "ACKNOWLEDGED a", "LAUNCH b"]);
}
