use proto::mesos::v1::{
    DurationInfo, Environment, Image, KillPolicy, RLimitInfo, container_info, environment,
};

use super::*;
use crate::fixtures::{marathon, nginx_task, scalar_resource, settings, shell_task};
use crate::{Executor, Settings};

fn spec_with(task: &TaskInfo, settings: &Settings) -> Result<ProcessSpec, Unrunnable> {
    let id = task.task_id.value.parse().unwrap();
    let (agent, framework) = ("S5".into(), marathon());
    let executor = Executor::new("", &agent, "F".into(), id, "c".into(), task);
    let executor = &Executor { sandbox: "/sandbox".to_owned(), ..executor };
    process_spec(
        task,
        Context { executor, agent: &agent, settings, framework: Some(&framework), parent: None },
    )
}

fn spec(task: &TaskInfo) -> ProcessSpec {
    spec_with(task, &settings()).unwrap()
}

fn refusal(task: &TaskInfo) -> String {
    spec_with(task, &settings()).unwrap_err().to_string()
}

fn command(change: impl FnOnce(&mut CommandInfo)) -> TaskInfo {
    let mut task = shell_task("t");
    change(task.command.as_mut().unwrap());
    task
}

fn variable(name: &str, value: &str) -> environment::Variable {
    environment::Variable { name: name.into(), value: Some(value.into()), ..Default::default() }
}

fn value<'a>(spec: &'a ProcessSpec, name: &str) -> Option<&'a str> {
    let mut found = spec.environment.iter().filter(|(known, _)| known == name);
    let value = found.next().map(|(_, value)| value.as_str());
    assert_eq!(found.next(), None, "{name} is set twice");
    value
}

#[test]
fn a_shell_command_runs_in_a_shell_with_the_executors_allowance() {
    let spec = spec(&shell_task("basic-0.1"));
    assert_eq!(spec.program, "/bin/sh");
    assert_eq!(spec.arguments[..2], ["sh", "-c"]);
    assert!(spec.arguments[2].contains("/mnt/test"));
    assert_eq!((spec.user.as_deref(), spec.sandbox.as_str()), (Some("root"), "/sandbox"));
    // The expected totals are 0.2 CPUs and 42 MiB: the task's request plus the allowance for its executor.
    assert_eq!((spec.cpu_shares, spec.cpu_quota, spec.memory_bytes), (204, None, Some(42 << 20)));
}

#[test]
fn a_cpu_quota_is_set_if_the_agent_enforces_one() {
    let bound = Settings { limits_cpu: true, ..settings() };
    assert_eq!(spec_with(&shell_task("t"), &bound).unwrap().cpu_quota, Some(20_000));
}

#[test]
fn arguments_are_passed_unchanged() {
    let task = command(|command| {
        command.shell = Some(false);
        command.value = Some("sleep".into());
        command.arguments = vec!["named".into(), "$HOME".into()];
    });
    assert_eq!(
        (spec(&task).program, spec(&task).arguments),
        ("sleep".into(), vec!["named".into(), "$HOME".into()])
    );
    let bare =
        command(|command| (command.shell, command.value) = (Some(false), Some("true".into())));
    assert_eq!(spec(&bare).arguments, ["true"]);
}

#[test]
fn the_environment_has_the_variables_and_precedence_of_mesos() {
    let mut task = command(|command| {
        let variables = vec![
            variable("MESOS_TASK_ID", "basic-0.1"),
            variable("PORT0", "31000"),
            variable("PATH", "/own"),
            variable("EMPTY", ""),
            variable("MESOS_SANDBOX", "elsewhere"),
        ];
        command.environment = Some(Environment { variables });
    });
    let grace_period = Some(DurationInfo { nanoseconds: 7_500_000_000 });
    task.kill_policy = Some(KillPolicy { grace_period });
    let settings = Settings {
        executor_environment: vec![("LANG".into(), "C".into()), ("PORT0".into(), "1".into())],
        ..settings()
    };
    let spec = spec_with(&task, &settings).unwrap();
    for (name, expected) in [
        ("LIBPROCESS_IP", Some("127.0.0.11")),
        ("LIBPROCESS_PORT", Some("0")),
        ("MESOS_FRAMEWORK_ID", Some("F")),
        ("MESOS_EXECUTOR_ID", Some("t")),
        ("MESOS_DIRECTORY", Some("/sandbox")),
        ("MESOS_SANDBOX", Some("/sandbox")),
        ("MESOS_SLAVE_ID", Some("S5")),
        ("MESOS_SLAVE_PID", Some("slave(1)@127.0.0.11:5051")),
        ("MESOS_AGENT_ENDPOINT", Some("127.0.0.11:5051")),
        ("MESOS_CHECKPOINT", Some("0")),
        ("MESOS_RECOVERY_TIMEOUT", None),
        ("MESOS_HTTP_COMMAND_EXECUTOR", Some("0")),
        ("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", Some("9500ms")),
        ("MESOS_ALLOCATION_ROLE", Some("*")),
        ("MESOS_TASK_ID", Some("basic-0.1")),
        ("PORT0", Some("31000")),
        ("PATH", Some("/own")),
        ("LANG", Some("C")),
        ("EMPTY", Some("")),
    ] {
        assert_eq!(value(&spec, name), expected, "{name}");
    }
    assert_eq!(value(&self::spec(&shell_task("t")), "PATH"), Some(PATH));
}

#[test]
fn commands_learn_where_libmesos_is_unless_the_operator_names_another() {
    const NAME: &str = "MESOS_NATIVE_JAVA_LIBRARY";
    let task = shell_task("t");
    assert_eq!(value(&spec(&task), NAME), None);
    let mut settings = Settings { java_library: Some("/agent/libmesos.so".into()), ..settings() };
    assert_eq!(value(&spec_with(&task, &settings).unwrap(), NAME), Some("/agent/libmesos.so"));
    settings.executor_environment = vec![(NAME.into(), "/other.so".into())];
    assert_eq!(value(&spec_with(&task, &settings).unwrap(), NAME), Some("/other.so"));
}

#[test]
fn the_commands_user_overrides_the_frameworks_user() {
    let task = command(|command| command.user = Some("nobody".into()));
    assert_eq!(spec(&task).user.as_deref(), Some("nobody"));
    let no_switching = Settings { switches_user: false, ..settings() };
    assert_eq!(spec_with(&task, &no_switching).unwrap().user, None);
}

#[test]
fn rlimits_are_applied_and_incomplete_ones_are_refused() {
    let limited = |limit: RLimit| {
        let mut task = shell_task("t");
        task.container = Some(ContainerInfo {
            r#type: ContainerType::Mesos as i32,
            rlimit_info: Some(RLimitInfo { rlimits: vec![limit] }),
            ..ContainerInfo::default()
        });
        task
    };
    let kind = Some(r_limit::Type::RlmtNofile as i32);
    let limit = RLimit { r#type: kind, soft: Some(64), hard: Some(128) };
    let expected = ProcessLimit { name: "NOFILE".into(), soft: Some(64), hard: Some(128) };
    assert_eq!(spec(&limited(limit)).limits, [expected]);
    assert!(refusal(&limited(RLimit { soft: None, ..limit })).contains("`NOFILE`"));
    assert!(
        refusal(&limited(RLimit { r#type: Some(0), ..limit })).contains("unknown type of limit")
    );
}

#[test]
fn unsupported_fields_are_named_in_the_refusal() {
    let with = |change: fn(&mut TaskInfo)| {
        let mut task = shell_task("t");
        change(&mut task);
        refusal(&task)
    };
    let disk = |task: &mut TaskInfo| task.limits = [("disk".into(), Default::default())].into();
    assert!(with(disk).contains("`disk`"));
    assert!(with(|task| task.command = None).contains("command"));
    let empty = command(|command| command.value = None);
    assert_eq!(refusal(&empty), "Shell specified but no command value provided");
    let nul = command(|command| command.value = Some("a\0b".into()));
    assert!(refusal(&nul).contains("NUL"));
}

#[test]
fn commands_and_containers_are_told_apart() {
    assert!(is_command(&shell_task("t")));
    assert!(!is_command(&nginx_task("t", 31_000)));
    let mut task = shell_task("t");
    let container = ContainerInfo { r#type: ContainerType::Mesos as i32, ..Default::default() };
    task.container = Some(container.clone());
    assert!(is_command(&task));
    let image = Some(Image::default());
    task.container =
        Some(ContainerInfo { mesos: Some(container_info::MesosInfo { image }), ..container });
    assert!(!is_command(&task));
}

#[test]
fn exits_are_reported_with_the_messages_of_mesos() {
    let report = |exit: ProcessExit, is_killed| {
        let change = ending(&exit, is_killed);
        (change.state, change.message.unwrap())
    };
    let exited = |status| ProcessExit::Exited(status);
    assert_eq!(
        report(exited(0), false),
        (TaskState::Finished, "Command exited with status 0".into())
    );
    assert_eq!(
        report(exited(3), false),
        (TaskState::Failed, "Command exited with status 3".into())
    );
    assert_eq!(report(exited(0), true).0, TaskState::Killed);
    let killed = (TaskState::Killed, "Command terminated with signal Killed".into());
    assert_eq!(report(ProcessExit::Signaled(9), true), killed);
    let failed = (TaskState::Failed, "Command terminated with signal Segmentation fault".into());
    assert_eq!(report(ProcessExit::Signaled(11), false), failed);
    assert_eq!(signal_name(35), "Real-time signal 1");
    assert_eq!(signal_name(0), "Unknown signal 0");
}

#[test]
fn exceeding_the_memory_limit_is_reported_as_a_limitation() {
    let exit = ProcessExit::OutOfMemory {
        limit: 42 << 20,
        used: (42 << 20) - 4_096,
        statistics: "cache 0\nrss 9\n".to_owned(),
    };
    let change = ending(&exit, false);
    assert_eq!(change.reason, Some(Reason::ContainerLimitationMemory));
    assert_eq!(
        change.limitation.unwrap().resources,
        [Resource { allocation_info: None, ..scalar_resource("mem", 42.0) }]
    );
    assert_eq!(
        change.message.unwrap(),
        "Memory limit exceeded: Requested: 42MB Maximum Used: 43004KB\n\nMEMORY STATISTICS: \ncache 0\nrss 9\n\n"
    );
}

fn limited(limits: &[(&str, f64)]) -> TaskInfo {
    let mut task = shell_task("t");
    let limits = limits.iter();
    let limits = limits.map(|(name, value)| ((*name).to_owned(), value::Scalar { value: *value }));
    task.limits = limits.collect();
    task
}

#[test]
fn limits_cap_a_command_and_must_not_be_below_its_requests() {
    let bounds = |task: &TaskInfo| {
        let spec = spec(task);
        (spec.cpu_quota, spec.memory_bytes, spec.memory_reservation_bytes)
    };
    let mib = |number: u64| Some(number << 20);
    assert_eq!(bounds(&shell_task("t")), (None, mib(42), None));
    // The executor's allowance is added to limits as well.
    assert_eq!(
        bounds(&limited(&[("cpus", 0.5), ("mem", 100.0)])),
        (Some(60_000), mib(132), mib(42))
    );
    let unlimited = limited(&[("cpus", f64::INFINITY), ("mem", f64::INFINITY)]);
    assert_eq!(bounds(&unlimited), (None, None, mib(42)));
    let settings = Settings { limits_cpu: true, ..settings() };
    assert_eq!(
        spec_with(&unlimited, &settings).unwrap().cpu_quota,
        None,
        "the task's own limit takes precedence"
    );
    for (name, value) in [("mem", 9.0), ("cpus", 0.05), ("mem", f64::NAN), ("mem", -1.0)] {
        let refused = refusal(&limited(&[(name, value)]));
        assert!(refused.contains(&format!("of `{name}`")), "{name} {value}: {refused}");
    }
}

#[test]
fn the_process_limit_is_set_and_reported_when_it_is_hit() {
    assert_eq!(spec(&shell_task("t")).max_processes, Some(4_096));
    let end = Box::new(ProcessExit::Exited(2));
    let change = ending(&ProcessExit::OutOfProcesses { end, limit: 64, refused: 3 }, false);
    assert_eq!(change.state, TaskState::Failed);
    let message = change.message.unwrap();
    assert!(
        message.starts_with(
            "Command exited with status 2; starting another process or thread failed 3 times"
        ),
        "{message}"
    );
    assert!(message.ends_with("at most 64 (--max_processes_per_task)"), "{message}");
}
