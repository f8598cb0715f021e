//! Tests that apps exported from Marathon 1.4 with `GET /v2/apps/x` can be posted unchanged.

use serde_json::{Value, json};

use super::{rendered, spec, with};

/// An exported app: the fields that every export contains, overridden by those of `more`.
fn exported(more: Value) -> Value {
    let common = json!({
        "id": "/web", "cmd": null, "args": null, "user": null, "env": {}, "instances": 1, "cpus": 0.2, "mem": 32,
        "disk": 0, "gpus": 0, "executor": "", "constraints": [["hostname", "UNIQUE"]], "uris": [], "fetch": [],
        "storeUrls": [], "backoffSeconds": 1, "backoffFactor": 1.15, "maxLaunchDelaySeconds": 3600,
        "container": null, "healthChecks": [], "readinessChecks": [], "dependencies": [],
        "upgradeStrategy": {"minimumHealthCapacity": 1, "maximumOverCapacity": 1}, "labels": {},
        "ipAddress": null, "version": "2017-03-01T10:00:00.000Z", "residency": null, "secrets": {},
        "taskKillGracePeriodSeconds": null, "ports": [], "portDefinitions": [], "requirePorts": false,
        "unreachableStrategy": {"inactiveAfterSeconds": 300, "expungeAfterSeconds": 600},
        "killSelection": "YOUNGEST_FIRST", "acceptedResourceRoles": null, "tasksRunning": 1, "deployments": [],
        "versionInfo": {"lastScalingAt": "2017-03-01T10:00:00.000Z", "lastConfigChangeAt": "2017-03-01T10:00:00.000Z"},
    });
    with(common, more)
}

fn docker(network: &str, mappings: Value) -> Value {
    json!({"type": "DOCKER", "volumes": [], "docker": {"image": "docker.io/nginx", "network": network,
        "portMappings": mappings, "privileged": false, "parameters": [], "forcePullImage": false}})
}

fn mapping(service: u16) -> Value {
    json!({"containerPort": 80, "hostPort": 0, "servicePort": service, "protocol": "tcp", "labels": {}})
}

fn repeated(service: u16) -> Value {
    json!({"ports": [service], "portDefinitions": [{"port": service, "protocol": "tcp", "labels": {}}]})
}

#[test]
fn bridge_apps_may_repeat_their_service_ports() {
    let container = json!({"container": docker("BRIDGE", json!([mapping(10_004)]))});
    let app = rendered(&with(exported(repeated(10_004)), container));
    assert_eq!(app["networks"], json!([{"mode": "container/bridge"}]));
    assert_eq!(app["container"]["portMappings"], json!([mapping(10_004)]));
    assert_eq!(app.get("portDefinitions"), None);
}

#[test]
fn named_network_apps_may_repeat_their_service_ports() {
    let address =
        json!({"groups": [], "labels": {}, "discovery": {"ports": []}, "networkName": "blue"});
    let container =
        json!({"container": docker("USER", json!([mapping(10_005)])), "ipAddress": address});
    let app = rendered(&with(exported(repeated(10_005)), container));
    assert_eq!(app["networks"][0]["name"], "blue");
    assert_eq!(app["container"]["portMappings"], json!([mapping(10_005)]));
}

#[test]
fn host_network_apps_and_commands_keep_their_port_definitions() {
    let host = with(exported(repeated(10_006)), json!({"container": docker("HOST", json!([]))}));
    let command = with(exported(repeated(10_006)), json!({"cmd": "sleep 1"}));
    for app in [host, command] {
        assert_eq!(rendered(&app)["portDefinitions"], json!([{"port": 10_006, "protocol": "tcp"}]));
    }
}

#[test]
fn uris_may_repeat_the_fetch_list() {
    let uri = "http://files/site.tgz";
    let fetch = json!([{"uri": uri, "extract": true, "executable": false, "cache": false}]);
    let app = exported(json!({"cmd": "sleep 1", "uris": [uri], "fetch": fetch}));
    assert_eq!(rendered(&app)["fetch"], fetch);
}

/// Old clients send only `ports`. With bridge networking, each entry of `ports` is converted to a port mapping.
#[test]
fn a_bridge_app_gets_one_mapping_per_requested_port() {
    let bridge = |more: Value| {
        let container = json!({"docker": {"image": "a", "network": "BRIDGE"}});
        spec(&with(json!({"id": "/a", "container": container}), more)).service_ports().len()
    };
    assert_eq!(bridge(json!({})), 1, "one by default");
    assert_eq!(bridge(json!({"ports": [0]})), 1);
    assert_eq!(bridge(json!({"ports": [0, 0]})), 2);
    assert_eq!(bridge(json!({"portDefinitions": [{"port": 1}, {"port": 2}, {"port": 3}]})), 3);
}
