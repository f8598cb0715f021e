//! Health and readiness checks: accepted and refused input, and responses.

use serde_json::{Value, json};

use super::{nginx, refused, rendered, spec, with};

fn checks(checks: Value) -> Value {
    with(nginx(), json!({"healthChecks": checks}))
}

#[track_caller]
fn refuses(app: &Value, path: &str, error: &str) {
    let (status, body) = refused(app);
    assert_eq!(status, 422);
    assert_eq!(body["details"], json!([{"path": path, "errors": [error]}]), "{app}");
}

#[test]
fn an_empty_health_check_gets_the_defaults_of_marathon() {
    assert_eq!(
        rendered(&checks(json!([{}])))["healthChecks"],
        json!([{"gracePeriodSeconds": 300, "ignoreHttp1xx": false, "intervalSeconds": 60,
            "maxConsecutiveFailures": 3, "portIndex": 0, "protocol": "HTTP", "ipProtocol": "IPv4",
            "timeoutSeconds": 20, "delaySeconds": 15}])
    );
    assert!(rendered(&nginx()).get("healthChecks").is_none());
    assert!(rendered(&nginx()).get("readinessChecks").is_none());
}

#[test]
fn every_protocol_round_trips_with_its_fields() {
    for (posted, fields) in [
        (
            json!({"protocol": "HTTP", "path": "/health", "ignoreHttp1xx": true}),
            json!({"path": "/health", "ignoreHttp1xx": true, "portIndex": 0}),
        ),
        (json!({"protocol": "HTTPS", "port": 8443}), json!({"port": 8443, "ignoreHttp1xx": false})),
        (json!({"protocol": "TCP", "path": "/dropped"}), json!({"portIndex": 0})),
        (json!({"protocol": "MESOS_HTTP", "path": "/"}), json!({"path": "/", "portIndex": 0})),
        (json!({"protocol": "MESOS_HTTPS", "portIndex": 0.0}), json!({"portIndex": 0})),
        (
            json!({"protocol": "MESOS_TCP", "ipProtocol": "IPv6"}),
            json!({"portIndex": 0, "ipProtocol": "IPv6"}),
        ),
        (
            json!({"protocol": "COMMAND", "command": {"value": "true"}}),
            json!({"command": {"value": "true"}}),
        ),
    ] {
        let defaults = json!({"gracePeriodSeconds": 300, "intervalSeconds": 60, "maxConsecutiveFailures": 3,
            "ipProtocol": "IPv4", "timeoutSeconds": 20, "delaySeconds": 15, "protocol": posted["protocol"]});
        let response = rendered(&checks(json!([posted])));
        assert_eq!(response["healthChecks"], json!([with(defaults, fields)]), "{posted}");
        let again = spec(&response);
        assert_eq!(again, spec(&checks(json!([posted]))));
        assert_eq!(crate::RunSpec::restore(&again.to_record()).unwrap(), again);
    }
}

#[test]
fn an_update_replaces_all_checks_and_is_an_upgrade() {
    let old = spec(&checks(json!([{"path": "/a"}, {"protocol": "TCP"}])));
    let update = |body: Value| old.merged(serde_json::from_value(body).unwrap()).unwrap();
    assert_eq!(update(json!({"instances": 3})).health_checks(), old.health_checks());
    let new = update(json!({"healthChecks": [{"path": "/b"}]}));
    assert_eq!(new.health_checks().len(), 1);
    assert!(new.is_upgrade_from(&old));
}

#[test]
fn invalid_health_checks_are_refused_with_the_expected_messages() {
    const INDEX: &str = "Health check port indices must address an element of the ports array or container port mappings.";
    const V6: &str =
        "IPv6 can only be used for container type DOCKER and Mesos http/https/tcp health checks";
    refuses(&checks(json!([{"portIndex": 1}])), "/healthChecks(0)", INDEX);
    let none =
        json!({"container": {"docker": {"image": "a", "network": "HOST"}}, "portDefinitions": []});
    refuses(&with(checks(json!([{}])), none.clone()), "/healthChecks(0)", INDEX);
    assert_eq!(spec(&with(checks(json!([{"port": 80}])), none)).health_checks().len(), 1);
    refuses(&checks(json!([{"ipProtocol": "IPv6"}])), "/healthChecks(0)", V6);
    refuses(
        &checks(json!([{"protocol": "MESOS_TCP"}, {"protocol": "MESOS_HTTP"}])),
        "/",
        "AppDefinition can contain at most one Mesos health check",
    );
    let commands = json!([{"protocol": "COMMAND", "command": {"value": "a"}}, {"protocol": "COMMAND", "command": {"value": "b"}}]);
    assert_eq!(spec(&checks(commands)).health_checks().len(), 2);
    let needed = "a command is required with protocol COMMAND and not allowed with any other";
    refuses(&checks(json!([{"protocol": "COMMAND"}])), "/healthChecks(0)/command", needed);
    refuses(&checks(json!([{"command": {"value": "a"}}])), "/healthChecks(0)/command", needed);
}

#[test]
fn schema_violations_name_the_field() {
    for (check, path, error) in [
        (json!({"protocol": "UDP"}), "/protocol", "error.unknown.enum.literal"),
        (json!({"ipProtocol": "IPX"}), "/ipProtocol", "error.unknown.enum.literal"),
        (json!({"port": 0}), "/port", "error.min"),
        (json!({"port": 65_536}), "/port", "error.max"),
        (json!({"portIndex": -1}), "/portIndex", "error.min"),
        (json!({"gracePeriodSeconds": -1}), "/gracePeriodSeconds", "error.min"),
        (json!({"intervalSeconds": 0}), "/intervalSeconds", "error.min"),
        (json!({"timeoutSeconds": 0}), "/timeoutSeconds", "error.min"),
        (json!({"maxConsecutiveFailures": -1}), "/maxConsecutiveFailures", "error.min"),
        (json!({"delaySeconds": -1}), "/delaySeconds", "error.min"),
        (json!({"path": ""}), "/path", "error.minLength"),
        (json!({"path": "/a b"}), "/path", "error.pattern"),
        (json!({"intervalSeconds": "5"}), "/intervalSeconds", "error.expected.jsnumber"),
        (json!({"command": "true"}), "/command", "error.expected.jsobject"),
    ] {
        refuses(&checks(json!([{}, check])), &format!("/healthChecks(1){path}"), error);
    }
}

#[test]
fn a_readiness_check_needs_a_named_port_and_a_timeout_below_its_interval() {
    let named = json!({"container": {"docker": {"image": "a", "network": "BRIDGE",
        "portMappings": [{"containerPort": 80, "name": "http-api"}, {"containerPort": 81, "name": "admin"}]}}});
    let readiness =
        |check: Value| with(with(nginx(), named.clone()), json!({"readinessChecks": [check]}));
    assert_eq!(
        rendered(&readiness(json!({})))["readinessChecks"],
        json!([{"name": "readinessCheck", "protocol": "HTTP", "path": "/", "portName": "http-api",
            "intervalSeconds": 30, "timeoutSeconds": 10, "httpStatusCodesForReady": [200],
            "preserveLastResponse": false}])
    );
    let full = json!({"name": "up", "protocol": "HTTPS", "path": "/ready", "portName": "admin",
        "intervalSeconds": 5, "timeoutSeconds": 4, "httpStatusCodesForReady": [200, 204], "preserveLastResponse": true});
    let response = rendered(&readiness(full.clone()));
    assert_eq!(response["readinessChecks"], json!([full]));
    assert_eq!(spec(&response), spec(&readiness(full)));
    let path = "/readinessChecks(0)";
    refuses(
        &readiness(json!({"portName": "x"})),
        &format!("{path}/portName"),
        "No port definition reference for portName x",
    );
    refuses(
        &readiness(json!({"timeoutSeconds": 30})),
        &format!("{path}/timeoutSeconds"),
        "got 30, expected less than 30",
    );
    refuses(
        &readiness(json!({"protocol": "TCP"})),
        &format!("{path}/protocol"),
        "error.unknown.enum.literal",
    );
    refuses(
        &readiness(json!({"httpStatusCodesForReady": []})),
        &format!("{path}/httpStatusCodesForReady"),
        "error.minLength",
    );
    let twice = with(with(nginx(), named), json!({"readinessChecks": [{}, {}]}));
    refuses(&twice, "/readinessChecks", "only one readiness check is supported");
}
