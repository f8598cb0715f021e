//! Tests of containers of type MESOS. Such a container is an image, or a command with volumes.

use serde_json::{Value, json};

use super::{parse, refused, rendered, spec, with};
use crate::{RunSpec, Volume};

/// An app with a command and a MESOS container. The container gets the fields in `more`.
fn command(more: Value) -> Value {
    let container = with(json!({"type": "MESOS"}), more);
    json!({"id": "/basic", "cmd": "sleep 1", "container": container})
}

#[track_caller]
fn refuses(app: &Value, path: &str, error: &str) {
    let (status, body) = refused(app);
    assert_eq!(status, 422);
    assert_eq!(body["details"], json!([{"path": path, "errors": [error]}]), "{app}");
}

#[test]
fn a_command_keeps_its_volumes_in_every_form_without_an_image() {
    let volumes = json!([
        {"containerPath": "data", "hostPath": "/srv/data", "mode": "RO"},
        {"containerPath": "/opt/own", "hostPath": "own", "mode": "RW"},
    ]);
    let wanted = json!({"type": "MESOS", "volumes": volumes});
    for docker in [
        json!({}),
        json!({"docker": null}),
        json!({"docker": {}}),
        json!({"docker": {"image": ""}}),
        json!({"docker": {"parameters": [], "privileged": false, "forcePullImage": false}}),
        json!({"docker": {"network": "HOST"}}),
        json!({"type": "mesos"}),
    ] {
        let app = command(with(docker.clone(), json!({"volumes": volumes})));
        let response = rendered(&app);
        assert_eq!(response["container"], wanted, "{docker}");
        assert_eq!(response["networks"], json!([{"mode": "host"}]));
        assert_eq!(response["portDefinitions"][0]["name"], "default");
        let spec = spec(&app);
        assert_eq!(spec.workload().image(), None);
        let volume = |source: &str, target: &str, is_writable| Volume {
            storage: crate::Storage::Host(source.to_owned()),
            container_path: target.to_owned(),
            is_writable,
        };
        assert_eq!(
            spec.workload().container.as_ref().unwrap().volumes,
            [volume("/srv/data", "data", false), volume("own", "/opt/own", true)]
        );
        assert_eq!(RunSpec::restore(&spec.to_record()).unwrap(), spec);
    }
    let bare = rendered(&command(json!({})));
    assert_eq!(bare["container"], json!({"type": "MESOS", "volumes": []}));
}

#[test]
fn a_command_needs_something_to_run() {
    let error = "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.";
    let nothing = json!({"id": "/basic", "container": {"type": "MESOS"}});
    refuses(&nothing, "/", error);
    assert!(
        spec(&with(nothing, json!({"args": ["sleep", "1"]})))
            .workload()
            .container
            .as_ref()
            .is_some()
    );
}

/// An app with a MESOS image. The container gets the fields in `more`.
fn image(more: Value) -> Value {
    json!({"id": "/ucr", "container": with(json!({"type": "MESOS", "docker": {"image": "nginx"}}), more)})
}

#[test]
fn every_setting_of_an_image_is_shown_and_stored() {
    let container = json!({
        "docker": {"image": "registry.example/web", "forcePullImage": true, "pullConfig": {"secret": "login"}},
        "linuxInfo": {"seccomp": {"profileName": "tight.json"}, "ipcInfo": {"mode": "PRIVATE", "shmSize": 256}},
        "portMappings": [{"containerPort": 80, "hostPort": 0, "networkNames": ["front"]}],
    });
    let more = json!({
        "gpus": 2, "tty": true, "secrets": {"login": {"source": "registry"}},
        "networks": [{"name": "front"}, {"name": "back"}],
    });
    let app = with(image(container.clone()), more);
    let shown = rendered(&app);
    for path in [
        "/docker/pullConfig",
        "/docker/forcePullImage",
        "/linuxInfo/ipcInfo",
        "/linuxInfo/seccomp/profileName",
    ] {
        assert_eq!(shown["container"].pointer(path), container.pointer(path), "{path}");
    }
    assert_eq!(
        [&shown["gpus"], &shown["tty"], &shown["networks"][1]["name"]],
        [&json!(2), &json!(true), &json!("back")]
    );
    assert_eq!(RunSpec::restore(&spec(&app).to_record()).unwrap(), spec(&app));
    assert_eq!(spec(&shown), spec(&app), "what is read can be sent back");
}

#[test]
fn the_older_forms_of_an_image_mean_the_same() {
    let networks = json!({"networks": [{"name": "blue"}]});
    let new =
        with(image(json!({"portMappings": [{"containerPort": 80, "name": "http"}]})), networks);
    let ports = json!([{"number": 80, "name": "http", "protocol": "tcp"}]);
    let old = with(
        image(json!({})),
        json!({"ipAddress": {"networkName": "blue", "discovery": {"ports": ports}}}),
    );
    assert_eq!(spec(&old), spec(&new));

    let docker = json!({"image": "nginx", "privileged": true, "parameters": [{"key": "pid", "value": "host"}]});
    assert_eq!(spec(&image(json!({"docker": docker}))), spec(&image(json!({}))));
}

#[test]
fn settings_that_cannot_apply_are_refused_at_their_paths() {
    let docker =
        |more| with(image(more), json!({})).to_string().replace("MESOS", "DOCKER").parse().unwrap();
    let pulled = json!({"docker": {"image": "x", "pullConfig": {"secret": "none"}}});
    let linux = |info| image(json!({"linuxInfo": info}));
    for (app, path) in [
        (command(json!({"docker": {"forcePullImage": true}})), "/container/docker/forcePullImage"),
        (image(pulled.clone()), "/container/docker/pullConfig"),
        (docker(pulled), "/container/docker/pullConfig"),
        (docker(json!({"linuxInfo": {"seccomp": {"unconfined": true}}})), "/container/linuxInfo"),
        (with(docker(json!({})), json!({"gpus": 1})), "/"),
        (linux(json!({"seccomp": {"profileName": "../x"}})), "/container/linuxInfo/seccomp"),
        (
            linux(json!({"seccomp": {"profileName": "x", "unconfined": true}})),
            "/container/linuxInfo/seccomp",
        ),
        (
            linux(json!({"ipcInfo": {"mode": "SHARE_PARENT", "shmSize": 1}})),
            "/container/linuxInfo/ipcInfo/shmSize",
        ),
    ] {
        assert_eq!(refused(&app).1["details"][0]["path"], path, "{app}");
    }
}

#[test]
fn accepted_roles_keep_only_those_that_an_offer_can_have() {
    for (role, given, kept) in [
        ("*", json!(["*", "slave_public"]), json!(["*"])),
        ("*", json!(["slave_public"]), json!(["*"])),
        ("slave_public", json!(["slave_public"]), json!(["slave_public"])),
        ("slave_public", json!(["slave_public", "other", "*"]), json!(["*", "slave_public"])),
    ] {
        let app = with(command(json!({})), json!({"role": role, "acceptedResourceRoles": given}));
        assert_eq!(rendered(&app)["acceptedResourceRoles"], kept, "{app}");
    }
    assert!(parse(&with(command(json!({})), json!({"role": "a b"}))).is_err());
}

#[test]
fn volumes_that_the_agent_would_refuse_are_refused_at_once() {
    let at = |name: &str| format!("/container/volumes(0){name}");
    for (volume, path, error) in [
        (
            json!({"containerPath": "../a", "hostPath": "/a", "mode": "RO"}),
            at("/containerPath"),
            "must not contain `..`",
        ),
        (
            json!({"containerPath": "a", "hostPath": "/a/../b", "mode": "RO"}),
            at("/hostPath"),
            "must not contain `..`",
        ),
        (
            json!({"containerPath": "a", "hostPath": "b", "mode": "RO"}),
            at(""),
            "Both host_path 'b' and container_path 'a' of a volume are relative",
        ),
        (
            json!({"containerPath": "a", "hostPath": "", "mode": "RO"}),
            at("/hostPath"),
            "must not be empty",
        ),
    ] {
        let (status, body) = refused(&command(json!({"volumes": [volume]})));
        assert_eq!(status, 422);
        let first = &body["details"][0];
        assert_eq!((&first["path"], &first["errors"][0]), (&json!(path), &json!(error)));
    }
    // Two dots inside a name are harmless.
    let dotted = json!([{"containerPath": "a..b", "hostPath": "/a/..b", "mode": "RO"}]);
    assert!(spec(&command(json!({"volumes": dotted}))).workload().container.as_ref().is_some());
}
