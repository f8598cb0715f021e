//! Values from a fixed set are case-insensitive.

use serde_json::{Value, json};

use super::{nginx, rendered, spec, with};

/// Definitions that together cover every field that has a fixed set of values.
fn definitions() -> [Value; 3] {
    [
        with(
            nginx(),
            json!({
                "container": {"type": "DOCKER",
                    "docker": {"image": "a", "network": "BRIDGE",
                        "portMappings": [{"protocol": "tcp", "name": "a"}, {"protocol": "udp,tcp"}]},
                    "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}]},
                "healthChecks": [{"protocol": "HTTPS"}, {"protocol": "TCP"},
                    {"protocol": "MESOS_HTTP", "ipProtocol": "IPv6"}],
                "readinessChecks": [{"protocol": "HTTPS", "portName": "a"}],
                "killSelection": "OLDEST_FIRST", "unreachableStrategy": "disabled",
                "resourceLimits": {"mem": "unlimited"},
                "constraints": [["hostname", "UNIQUE"], ["rack", "GROUP_BY"]],
            }),
        ),
        json!({"id": "/a", "networks": [{"mode": "container/bridge"}], "container": {"docker": {"image": "a"}}}),
        json!({"id": "/a", "cmd": "sleep 1", "portDefinitions": [{"protocol": "udp"}],
            "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}}],
            "check": {"http": {"scheme": "HTTP"}}}),
    ]
}

/// The fields with a fixed set of values.
const ENUM_FIELDS: [&str; 10] = [
    "type",
    "network",
    "protocol",
    "mode",
    "ipProtocol",
    "killSelection",
    "unreachableStrategy",
    "mem",
    "constraints",
    "scheme",
];

fn swapped(word: &str) -> String {
    let swap = |letter: char| match letter {
        'a'..='z' => letter.to_ascii_uppercase(),
        _ => letter.to_ascii_lowercase(),
    };
    word.chars().map(swap).collect()
}

/// Swaps upper and lower case in the values of the fields listed in `ENUM_FIELDS`.
fn swap_enum_case(value: &mut Value, name: &str) {
    match value {
        Value::String(text) => {
            // A constraint's first element is a field name, which is case-sensitive.
            let is_name = matches!(text.as_str(), "hostname" | "rack");
            if ENUM_FIELDS.contains(&name) && !is_name {
                *text = swapped(text);
            }
        }
        Value::Array(elements) => {
            elements.iter_mut().for_each(|element| swap_enum_case(element, name));
        }
        Value::Object(members) => {
            members.iter_mut().for_each(|(name, member)| swap_enum_case(member, name));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

#[test]
fn enum_values_are_case_insensitive() {
    for definition in definitions() {
        let mut other = definition.clone();
        swap_enum_case(&mut other, "");
        assert_ne!(other, definition, "the case was swapped");
        assert_eq!(spec(&other), spec(&definition), "{other}");
        assert_eq!(rendered(&other), rendered(&definition), "responses always use the same case");
    }
}
