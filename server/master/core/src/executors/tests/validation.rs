//! The launches that are refused, and those that only look different.

use proto::mesos::v1::environment::Variable;
use proto::mesos::v1::{container_info, executor_info};

use super::*;

type Edit = fn(&mut ExecutorInfo);

fn edited(id: &str, edit: impl FnOnce(&mut ExecutorInfo)) -> TaskInfo {
    let mut task = job(id);
    edit(task.executor.as_mut().unwrap());
    task
}

fn set_resources(executor: &mut ExecutorInfo, text: &str) {
    executor.resources = model::v1::resources_to_v1(&resources(text), None);
}

fn variables(executor: &mut ExecutorInfo) -> &mut Vec<Variable> {
    &mut executor.command.as_mut().unwrap().environment.get_or_insert_default().variables
}

fn variable(name: &str) -> Variable {
    Variable { name: name.into(), value: Some("1".into()), ..Variable::default() }
}

fn docker() -> pb::ContainerInfo {
    pb::ContainerInfo { r#type: container_info::Type::Docker.into(), ..Default::default() }
}

/// Checks that the task gets TASK_ERROR with this text in its message, and that nothing is booked.
#[track_caller]
fn assert_refused(cluster: &mut TestMaster, task: TaskInfo, text: &str) {
    let before = (cluster.used(), cluster.get_framework().executors.clone());
    let effects = cluster.launch(&[task]);
    let sent = sent_updates(&effects).join("\n");
    assert!(sent.starts_with("TASK_ERROR") && sent.contains(text), "{sent}");
    assert!(frames(&effects).is_empty());
    assert_eq!((cluster.used(), cluster.get_framework().executors.clone()), before);
}

#[test]
fn an_invalid_executor_is_refused() {
    let cases: [(Edit, &str); 9] = [
        (|it| it.executor_id.value = "../x".into(), "Invalid ExecutorID"),
        (
            |it| it.framework_id = Some(pb::FrameworkId { value: "G".into() }),
            "invalid FrameworkID (Actual: G vs Expected: m-0000)",
        ),
        (|it| it.r#type = Some(executor_info::Type::Default.into()), "must be 'CUSTOM'"),
        (|it| it.command = None, "'ExecutorInfo.command' must be set"),
        (
            |it| it.shutdown_grace_period = Some(pb::DurationInfo { nanoseconds: -1 }),
            "'shutdown_grace_period' must be non-negative",
        ),
        (|it| variables(it).push(Variable::default()), "Executor's `CommandInfo` is invalid"),
        (|it| it.container = Some(docker()), "Executor's `ContainerInfo` is invalid"),
        (|it| it.resources[0].scalar = None, "Executor uses invalid resources"),
        (|it| set_resources(it, "cpus:3.5"), "Total resources cpus:4.5 required by task and its"),
    ];
    let mut cluster = empty();
    for (edit, text) in cases {
        assert_refused(&mut cluster, edited("t", edit), text);
    }
    let same_port = on_executor(task("t", "ports:[1-1]"), "e", "ports:[1-2]");
    assert_refused(&mut cluster, same_port, "use the same ports");
    let container = Some(pb::ContainerInfo { docker: Some(Default::default()), ..docker() });
    assert_refused(&mut cluster, TaskInfo { container, ..job("t") }, "move its DOCKER container");
    let data = Some(vec![0; link::MAX_FRAME].into());
    assert_refused(&mut cluster, TaskInfo { data, ..job("t") }, "can be sent to an agent");
}

#[test]
fn an_executor_needs_no_resources_type_or_framework_id() {
    let mut cluster = empty();
    let effects = cluster.launch(&[edited("t", |it| it.resources.clear())]);
    assert_eq!(started(&effects)[0].info.framework_id.as_ref().unwrap().value, "m-0000");
    assert_eq!(cluster.used(), resources("cpus:1"));
}

#[test]
fn a_running_executor_takes_only_tasks_that_describe_it() {
    let (mut cluster, _) = busy();
    let cases: [(Edit, &str); 3] = [
        (|it| set_resources(it, "cpus:0.5"), "different 'resources'"),
        (|it| variables(it).push(variable("A")), "different 'command'"),
        (|it| it.data = Some("x".into()), "different 'data'"),
    ];
    for (edit, text) in cases {
        assert_refused(&mut cluster, edited("u", edit), text);
    }
    // All that is free, which leaves no room to count the executor again.
    let large = TaskInfo { resources: task("u", "cpus:2.5").resources, ..job("u") };
    assert_eq!(runs(&cluster.launch(&[large])).len(), 1);
}

#[test]
fn the_order_of_variables_and_resources_makes_no_other_executor() {
    let first = edited("t", |it| *variables(it) = vec![variable("A"), variable("B")]);
    let second = edited("u", |it| {
        *variables(it) = vec![variable("B"), variable("A")];
        it.resources.reverse();
    });
    let effects = empty().launch(&[first, second]);
    assert_eq!((runs(&effects).len(), started(&effects).len()), (2, 1));
}

#[test]
fn a_custom_and_a_built_in_executor_cannot_share_an_id() {
    let (mut cluster, _) = busy();
    assert_refused(&mut cluster, task("e", "cpus:1"), "is the ID of a custom executor");
    cluster.launch(&[task("plain", "cpus:0.1")]);
    let named = |task_id, id| on_executor(task(task_id, "cpus:0.1"), id, "");
    assert_refused(&mut cluster, named("u", "plain"), "in use by the built-in executor");
    // Tasks with a custom executor have no built-in one.
    assert_eq!(runs(&cluster.launch(&[named("u", "t"), named("v", "v"), job("e")])).len(), 3);
}

#[test]
fn the_values_of_secrets_reach_the_agent_and_are_not_kept() {
    let secret = || pb::Secret::of_value("hunter2".into());
    let source = Some(pb::volume::Source { secret: Some(secret()), ..Default::default() }.into());
    let volumes = vec![pb::Volume { source, ..pb::Volume::default() }];
    let r#type = container_info::Type::Mesos.into();
    let container = Some(pb::ContainerInfo { r#type, volumes, ..Default::default() });
    let with_secrets = |id| TaskInfo {
        container: container.clone(),
        ..edited(id, |it| {
            variables(it).push(Variable::of_secret("KEY".into(), secret()));
            it.container.clone_from(&container);
        })
    };
    let mut cluster = empty();
    let effects = cluster.launch(&[with_secrets("t"), with_secrets("u")]);
    let mut sent = runs(&effects)[1].task.clone();
    assert_eq!(sent.secrets_mut().iter().filter(|it| it.value.is_some()).count(), 3);
    assert_eq!(sent.command, None);
    let kept = json_of(crate::view::v1::state(&cluster.master.snapshot())).to_string();
    let value = "aHVudGVyMg==";
    assert!(json_of(sent).to_string().contains(value));
    assert!(kept.contains("KEY") && !kept.contains(value), "{kept}");
}
