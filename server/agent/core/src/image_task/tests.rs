//! What the engine is asked for when a task has an image of type MESOS.

use serde_json::{Value, json};

use super::*;
use crate::container::{Kind, Network};
use crate::fixtures::{marathon, member, parsed, ports, settings};
use crate::{Executor, Launch, Settings, Spec};

/// The specification of a task whose container has these fields besides its image.
fn spec(command: Value, mut container: Value) -> Result<ContainerSpec, String> {
    let mut task = member("t", Kind::Docker);
    container["type"] = json!("MESOS");
    if container["mesos"].is_null() {
        container["mesos"] = json!(task.container.take().unwrap().mesos);
    }
    (task.command, task.container) = (Some(parsed(command)), Some(parsed(container)));
    task.resources.push(ports(31_000));
    let (agent, framework) = (&"S5".into(), marathon());
    let executor = &Executor::new("/w", agent, "F".into(), "t".into(), "c".into(), &task);
    let settings = &Settings { seccomp_folder: Some("/profiles".to_owned()), ..settings() };
    let context = Context { executor, agent, settings, framework: Some(&framework), parent: None };
    match Launch::of(task, context, &Default::default(), &[]).map_err(|it| it.to_string())?.spec {
        Spec::Docker(spec) => Ok(*spec),
        other @ (Spec::Process(_) | Spec::Sandbox(_)) => panic!("{other:?}"),
    }
}

fn with(container: Value) -> Result<ContainerSpec, String> {
    spec(json!({"shell": false}), container)
}

#[test]
fn the_command_follows_the_table_of_mesos() {
    for (command, entry_point, arguments) in [
        (json!({"value": "a b", "arguments": ["x"]}), Some("/bin/sh"), "-c,a b"),
        (json!({"shell": false, "value": "a", "arguments": ["a", "b"]}), Some("a"), "b"),
        (json!({"shell": false, "value": "a"}), Some("a"), ""),
        (json!({"shell": false, "arguments": ["a", "b"]}), None, "a,b"),
        (json!({"shell": false}), None, ""),
    ] {
        let spec = spec(command, json!({})).unwrap();
        assert_eq!(spec.entrypoint.map(|it| it.concat()).as_deref(), entry_point);
        assert_eq!(spec.arguments.join(","), arguments);
    }
    assert!(spec(json!({}), json!({})).unwrap_err().contains("no command value"));
}

#[test]
fn the_process_runs_as_the_commands_user_or_else_as_the_frameworks() {
    let user = |command| spec(command, json!({})).unwrap().options.user.unwrap();
    assert_eq!(user(json!({"value": "id", "user": "www"})), "www");
    assert_eq!(user(json!({"value": "id"})), "root");
}

#[test]
fn the_networks_are_those_of_the_engine() {
    assert_eq!(with(json!({})).unwrap().network, Network::Host);
    let labels = json!({"labels": [{"key": "team", "value": "a"}]});
    let networks = json!([crate::fixtures::bridge(), {"name": "back", "labels": labels}]);
    let spec = with(json!({"network_infos": networks})).unwrap();
    assert_eq!(
        (spec.network, spec.options.more_networks),
        (Network::Bridge, vec!["back".to_owned()])
    );
    assert_eq!((spec.ports[0].host_port, spec.labels["team"].as_str()), (31_000, "a"));
}

#[test]
fn credentials_reach_the_pull_and_are_never_shown() {
    let config = proto::mesos::v1::Secret::of_value("hunter2".into());
    let image =
        json!({"type": "DOCKER", "cached": false, "docker": {"name": "a", "config": config}});
    let container = json!({"type": "MESOS", "mesos": {"image": image}});
    let spec = with(container.clone()).unwrap();
    assert!(spec.force_pull && !format!("{:?}", spec.options).contains("hunter2"));
    assert_eq!(spec.options.credentials.unwrap().0, "hunter2");
    let task = TaskInfo { container: Some(parsed(container)), ..TaskInfo::default() };
    assert!(
        task.has_secrets() && !format!("{:?}", task.without_secret_values()).contains("hunter2")
    );
}

#[test]
fn linux_info_limits_and_a_terminal_become_options_of_the_engine() {
    let linux = json!({"ipc_mode": "PRIVATE", "shm_size": 16, "share_pid_namespace": true,
        "seccomp": {"profile_name": "strict.json"}, "effective_capabilities": {"capabilities": ["NET_RAW"]}});
    let limits = json!({"rlimits": [{"type": "RLMT_CORE"}]});
    let it =
        with(json!({"linux_info": linux, "rlimit_info": limits, "tty_info": {}})).unwrap().options;
    assert_eq!((it.ipc, it.shm_bytes, it.pid.as_deref()), (None, Some(16 << 20), Some("host")));
    assert_eq!(it.security_options, ["seccomp=/profiles/strict.json"]);
    assert_eq!([it.dropped_capabilities, it.added_capabilities], [["ALL"], ["NET_RAW"]]);
    assert_eq!(it.ulimits, [Ulimit { name: "core".to_owned(), soft: -1, hard: -1 }]);
    assert!(it.has_terminal);
}

#[test]
fn what_cannot_be_done_is_refused_by_name() {
    let volume =
        |source| json!({"volumes": [{"mode": "RW", "container_path": "/v", "source": source}]});
    let place = |kind, path| {
        volume(json!({"type": "SANDBOX_PATH", "sandbox_path": {"type": kind, "path": path}}))
    };
    for (container, problem) in [
        (json!({"mesos": {"image": {"type": "APPC"}}}), "APPC"),
        (json!({"linux_info": {"shm_size": 1}}), "PRIVATE"),
        (json!({"linux_info": {"seccomp": {"profile_name": "../a"}}}), "name of a file"),
        (json!({"network_infos": [{"name": "a", "groups": ["b"]}]}), "groups"),
        (volume(json!({"type": "CSI_VOLUME"})), "needs a source of type"),
        (place("PARENT", "a"), "in a task group"),
        (place("SELF", "a/../.."), "no `..`"),
    ] {
        let refusal = with(container).unwrap_err();
        assert!(refusal.contains(problem), "{refusal}");
    }
}
