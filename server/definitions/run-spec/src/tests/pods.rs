//! Pods, in the shapes that Marathon's manual and the DC/OS examples have.

use serde_json::{Value, json};

use super::with;
use crate::{Command, InvalidDefinition, MAX_CONTAINERS, RunSpec, difference, read, render};

fn container(name: &str, more: Value) -> Value {
    let plain = json!({"name": name, "resources": {"cpus": 0.1, "mem": 32}, "image": {"kind": "DOCKER", "id": "nginx"}});
    with(plain, more)
}

/// A pod with one container, which gets the fields in `own`.
fn pod(own: Value, more: Value) -> Value {
    with(json!({"id": "/shop/site", "containers": [container("web", own)]}), more)
}

fn parse(body: &Value) -> Result<RunSpec, InvalidDefinition> {
    RunSpec::parse_pod(read(body.to_string().as_bytes())?)
}

fn spec(body: &Value) -> RunSpec {
    parse(body).unwrap_or_else(|refusal| panic!("{:?}: {body}", refusal.body()))
}

fn shapes() -> Vec<Value> {
    let http = json!([{"name": "http", "containerPort": 80, "hostPort": 0, "protocol": ["http"], "labels": {"VIP_0": "/site:80"}}]);
    let mount =
        |name: &str, path: &str| json!({"volumeMounts": [{"name": name, "mountPath": path}]});
    let shell = |line: &str| json!({"command": {"shell": line}});
    let scheduling = json!({
        "backoff": {"backoff": 0.5, "backoffFactor": 2.0, "maxLaunchDelay": 90.5},
        "upgrade": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.0},
        "placement": {"constraints": [{"fieldName": "@zone", "operator": "GROUP_BY", "value": "3"}], "acceptedResourceRoles": ["*"]},
        "killSelection": "OLDEST_FIRST",
        "unreachableStrategy": {"inactiveAfterSeconds": 60, "expungeAfterSeconds": 120},
    });
    vec![
        json!({"id": "/sleeper", "containers": [{"name": "nap", "resources": {"cpus": 0.1, "mem": 32.0}, "exec": shell("sleep 60")}]}),
        pod(
            json!({"endpoints": [{"name": "http", "hostPort": 8080, "protocol": ["HTTP", "tcp"]}, {"name": "dns", "protocol": ["udp", "tcp"]}]}),
            json!({"networks": [{"mode": "host"}]}),
        ),
        pod(
            json!({"endpoints": http, "healthCheck": {"http": {"endpoint": "http", "path": "/ping"}}}),
            json!({"networks": [{"mode": "container/bridge"}]}),
        ),
        pod(
            json!({"endpoints": [{"name": "http", "containerPort": 80}], "check": {"tcp": {"endpoint": "http"}}}),
            json!({"networks": [{"mode": "container", "name": "blue"}]}),
        ),
        pod(
            json!({"healthCheck": {"exec": {"command": {"argv": ["test", "-e", "up"]}}, "gracePeriodSeconds": 5}}),
            json!({}),
        ),
        pod(
            mount("logs", "/var/log/nginx"),
            json!({"volumes": [{"name": "logs", "host": "/srv/logs"}]}),
        ),
        pod(
            mount("data", "data"),
            json!({"volumes": [{"name": "data", "persistent": {"type": "root", "size": 100}}]}),
        ),
        pod(
            mount("key", "key.pem"),
            json!({"volumes": [{"name": "key", "secret": "tls"}], "secrets": {"tls": {"source": "shop/tls"}}}),
        ),
        pod(
            json!({"environment": {"PASS": {"secret": "db"}}}),
            json!({"environment": {"MODE": "live"}, "secrets": {"db": {"source": "db"}}}),
        ),
        pod(
            json!({"image": {"kind": "DOCKER", "id": "own/web", "forcePull": true, "pullConfig": {"secret": "hub"}}}),
            json!({"secrets": {"hub": {"source": "hub"}}}),
        ),
        pod(
            json!({"artifacts": [{"uri": "https://files.example/site.tgz", "destPath": "site.tgz"}], "tty": true, "user": "www"}),
            json!({"user": "nobody"}),
        ),
        pod(
            json!({"lifecycle": {"killGracePeriodSeconds": 2.5}, "resourceLimits": {"cpus": "unlimited", "mem": 64.0}, "labels": {"tier": "front"}}),
            json!({}),
        ),
        pod(
            json!({"resources": {"cpus": 1.0, "mem": 512.0, "gpus": 1}, "linuxInfo": {"ipcInfo": {"mode": "SHARE_PARENT"}}}),
            json!({"linuxInfo": {"ipcInfo": {"mode": "PRIVATE", "shmSize": 64}}}),
        ),
        pod(
            json!({}),
            json!({"scheduling": scheduling, "scaling": {"kind": "fixed", "instances": 3}, "executorResources": {"cpus": 0.2, "mem": 64.0, "disk": 20.0}}),
        ),
        pod(
            json!({}),
            json!({"legacySharedCgroups": true, "role": "shop", "labels": {"HAPROXY_GROUP": "external"}, "dependencies": ["/shop/db"]}),
        ),
        json!({"id": "/relay", "volumes": [{"name": "spool"}], "containers": [
            container("writer", with(mount("spool", "out"), json!({"exec": shell("date >> out/log")}))),
            container("reader", json!({"volumeMounts": [{"name": "spool", "mountPath": "/in", "readOnly": true}]})),
        ]}),
    ]
}

/// Whether `shown` has all that `sent` has.
fn includes(shown: &Value, sent: &Value) -> bool {
    match sent {
        Value::Object(members) => members.iter().all(|(name, it)| includes(&shown[name], it)),
        Value::Array(items) => items.iter().enumerate().all(|(at, it)| includes(&shown[at], it)),
        Value::Number(number) => shown.as_f64() == number.as_f64(),
        Value::Null | Value::Bool(_) | Value::String(_) => shown == sent,
    }
}

#[test]
fn every_shape_is_shown_whole_and_can_be_stored_and_sent_back() {
    for body in shapes() {
        let parsed = spec(&body);
        let shown = render::json(&parsed);
        assert!(includes(&shown, &body), "{shown} lacks something of {body}");
        assert_eq!(spec(&shown), parsed, "{shown}");
        assert_eq!(RunSpec::restore(&parsed.to_record()).unwrap(), parsed);
    }
}

#[test]
fn an_instance_takes_what_its_containers_and_its_executor_take() {
    let both = spec(
        &json!({"id": "/a", "containers": [container("a", json!({})), container("b", json!({}))]}),
    );
    assert_eq!(both.footprint().map(model::Scalar::thousandths), [300, 96_000, 10_000]);
}

#[test]
fn a_container_inherits_from_its_pod_what_it_does_not_set() {
    let own = json!({"environment": {"B": "own"}, "exec": {"command": {"argv": ["run"]}, "overrideEntrypoint": true}});
    let parsed = spec(&pod(own, json!({"user": "www", "environment": {"A": "pod", "B": "pod"}})));
    let workload = parsed.workload();
    assert_eq!(json!(workload.env), json!({"A": "pod", "B": "own"}));
    assert_eq!(
        (workload.user.as_deref(), &workload.command),
        (Some("www"), &Command::Program(vec!["run".to_owned()]))
    );
}

#[test]
fn each_mistake_is_reported_at_its_own_path() {
    let own = |fields| pod(fields, json!({}));
    let whole = |fields| pod(json!({}), fields);
    let many: Vec<_> =
        (0..=MAX_CONTAINERS).map(|it| container(&format!("c{it}"), json!({}))).collect();
    let twice = |more: Value| {
        whole(json!({"containers": [container("a", more.clone()), container("b", more)]}))
    };
    for (body, path) in [
        (json!({"id": "/a"}), "/containers"),
        (whole(json!({"containers": []})), "/containers"),
        (whole(json!({"containers": many})), "/containers"),
        (
            whole(json!({"containers": [container("a", json!({})), container("a", json!({}))]})),
            "/containers",
        ),
        (whole(json!({"id": format!("/{}", "a".repeat(190))})), "/id"),
        (whole(json!({"scaling": {"instances": -1}})), "/scaling/instances"),
        (whole(json!({"volumes": [{"name": "idle"}]})), "/volumes(0)"),
        (whole(json!({"executorResources": {"mem": 1}})), "/executorResources/mem"),
        (
            whole(json!({"scheduling": {"upgrade": {"maximumOverCapacity": 2}}})),
            "/scheduling/upgrade/maximumOverCapacity",
        ),
        (twice(json!({"endpoints": [{"name": "http"}]})), "/containers"),
        (own(json!({"name": "Web"})), "/containers(0)/name"),
        (own(json!({"image": null})), "/containers(0)"),
        (own(json!({"image": {"kind": "APPC", "id": "x"}})), "/containers(0)/image/kind"),
        (own(json!({"resources": {"cpus": -1}})), "/containers(0)/resources/cpus"),
        (
            own(json!({"endpoints": [{"name": "http", "containerPort": 80}]})),
            "/containers(0)/endpoints(0)/containerPort",
        ),
        (
            own(json!({"healthCheck": {"http": {"endpoint": "none"}}})),
            "/containers(0)/healthCheck/http/endpoint",
        ),
        (
            own(json!({"volumeMounts": [{"name": "none", "mountPath": "a"}]})),
            "/containers(0)/volumeMounts(0)/name",
        ),
        (
            own(json!({"volumeMounts": [{"name": "v", "mountPath": "../a"}]})),
            "/containers(0)/volumeMounts(0)/mountPath",
        ),
    ] {
        let refusal = parse(&body).expect_err(&body.to_string());
        assert_eq!(json!(refusal.body())["details"][0]["path"], path, "{:?}", refusal.body());
    }
}

#[test]
fn a_difference_hides_the_passwords_of_the_pod_and_of_its_containers() {
    let with_password = |text: &str| {
        let environment = json!({"environment": {"DB_PASSWORD": text}});
        render::json(&spec(&pod(environment.clone(), environment)))
    };
    for before in [json!({}), with_password("hunter1")] {
        let shown = json!(difference::between(&before, &with_password("hunter2"))).to_string();
        assert!(shown.contains("DB_PASSWORD") && !shown.contains("hunter"), "{shown}");
    }
}

#[test]
fn a_misspelt_volume_is_not_taken_for_an_empty_folder() {
    for member in ["persistant", "hostPath", "external"] {
        let body = json!({"volumes": [{"name": "data", member: {}}]}).to_string();
        let refusal = json!(read::<wire::marathon::Pod>(body.as_bytes()).unwrap_err().body());
        assert_eq!(refusal["details"][0]["path"], format!("/volumes(0)/{member}"));
    }
}
