//! Tests that secrets are passed to the container and do not leak anywhere else.

use model::TaskState;
use proto::mesos::v1::environment::Variable;
use proto::mesos::v1::{Environment, Secret, TaskInfo};
use serde_json::json;

use super::harness::*;
use crate::container::{Inspection, Kind};
use crate::fixtures::{nginx_task, shell_task};
use crate::{Command, Effect};

const VALUE: &str = "open sesame";

fn with_secret(mut task: TaskInfo, secret: Secret) -> TaskInfo {
    let volume = json!({"mode": "RO", "container_path": "db", "source": {"type": "SECRET", "secret": secret}});
    let plain = serde_json::from_value(json!({"type": "MESOS"})).unwrap();
    task.container.get_or_insert(plain).volumes.push(serde_json::from_value(volume).unwrap());
    let variables = vec![Variable::of_secret("DB".to_owned(), secret)];
    task.command.as_mut().unwrap().environment = Some(Environment { variables });
    task
}

fn docker_task() -> TaskInfo {
    with_secret(nginx_task("t", 31_000), Secret::of_value(VALUE.into()))
}

#[test]
fn containers_and_commands_get_the_value_as_variable_and_file() {
    let docker = launch(&Harness::admitted().run_info(docker_task()));
    let task = with_secret(shell_task("t"), Secret::of_value(VALUE.into()));
    let command = process(&Harness::admitted().run_info(task));
    for (name, environment, volumes, files) in [
        (docker.spec.name, docker.spec.environment, docker.spec.volumes, docker.secret_files),
        (command.spec.name, command.spec.environment, command.spec.volumes, command.secret_files),
    ] {
        assert!(environment.contains(&("DB".to_owned(), VALUE.to_owned())));
        assert_eq!(files[0].content, VALUE);
        assert_eq!(files[0].path, format!("/var/lib/mesos/secrets/{name}/0"));
        assert_eq!((&volumes[0].source, volumes[0].is_writable), (&files[0].path, false));
    }
}

#[test]
fn the_value_is_not_stored_and_the_container_is_removed_on_exit() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run_info(docker_task()));
    let json = json!([{"Config": {"Env": [format!("DB={VALUE}"), "DB2=x"]}}]).to_string();
    let inspection = Inspection { json, addresses: Vec::new() };
    let effects = harness.apply(Command::ContainerLaunched(launch.container.clone(), inspection));
    assert_eq!(update(&effects).status.data.unwrap(), r#"[{"Config":{"Env":["DB2=x"]}}]"#);
    assert!(!format!("{launch:?} {:?}", harness.agent.snapshot().tasks).contains(VALUE));
    for record in &harness.journal {
        assert!(!String::from_utf8_lossy(&record.to_bytes()).contains(VALUE));
    }
    assert!(harness.ended(&launch.container, 0).contains(&Effect::Remove(launch.container)));
}

#[test]
fn a_restart_during_the_launch_fails_the_task() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run_info(docker_task()));
    harness.restart();
    let effects = harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Discard(_))), "{effects:?}");
    harness.apply(Command::ContainerDiscarded(launch.container));
    assert_eq!(harness.state("t"), TaskState::Failed);
}

#[test]
fn an_unusable_secret_is_refused_without_quoting_it() {
    for (secret, reason) in [
        (Secret::of_reference("/team/db".to_owned()), "no value for the secret `/team/db`"),
        (Secret::of_value(format!("{VALUE}\0").into()), "without a NUL"),
        (Secret::of_value(vec![0xff_u8].into()), "UTF-8"),
        (Secret::default(), "has no value"),
    ] {
        let refused = update(&Harness::admitted().run_info(with_secret(shell_task("t"), secret)));
        assert_eq!(state_of(&refused), TaskState::Error);
        let message = refused.status.message.unwrap();
        assert!(message.contains(reason) && !message.contains(VALUE), "{message}");
    }
}

#[test]
fn a_task_with_only_files_gets_one_variable_that_older_agents_refuse() {
    let mut task = docker_task();
    task.command.as_mut().unwrap().environment = None;
    task.require_secret_support();
    task.require_secret_support();
    assert_eq!(task.secret_variables().collect::<Vec<_>>(), ["EKIDEN_SECRET_FILES"]);
    assert_eq!(launch(&Harness::admitted().run_info(task)).secret_files.len(), 1);
}
