//! Finds what Marathon would ignore in the text of a definition.

pub use wording::unknown::Unknown;

use crate::json::{Node, parse, value_at};

/// The settings of Docker that Marathon takes in a container of type MESOS, and drops.
pub fn dropped(text: &str) -> Vec<&'static str> {
    wording::unknown::dropped(&value_at(text, &["container"]).unwrap_or_default())
}

/// The unknown members of the definition in `text`.
pub fn unknown(text: &str) -> Vec<Unknown> {
    parse(text).map(|root| wording::unknown::unknown(&root, members)).unwrap_or_default()
}

fn members(node: &Node) -> Vec<(&str, &Node)> {
    let all = node.items().iter().chain([node]).flat_map(Node::members);
    all.map(|it| (it.key.as_str(), &it.value)).collect()
}

#[cfg(test)]
mod tests {
    use wire::marathon as m;

    use super::*;
    use crate::template;

    #[test]
    fn misspelt_members_are_found_with_what_was_meant() {
        let text = r#"{"cpu": 1, "memory": 5, "command": "x", "zebra": 1, "env": {"any": "1"}, "tasksRunning": 1,
            "container": {"docker": {"images": "x"}}, "healthChecks": [{"port_index": 0}]}"#;
        let found = unknown(text);
        let found: Vec<_> = found.iter().map(|it| (it.path.as_str(), it.meant)).collect();
        let expected = [
            ("cpu", Some("cpus")),
            ("memory", Some("mem")),
            ("command", Some("cmd")),
            ("zebra", None),
            ("container.docker.images", Some("image")),
            ("healthChecks.port_index", Some("portIndex")),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn only_type_mesos_drops_settings_of_docker() {
        let app = |kind: &str, parameters: &str| {
            format!(
                r#"{{"container": {{"type": "{kind}", "docker": {{"privileged": true, "parameters": [{parameters}]}}}}}}"#
            )
        };
        assert_eq!(dropped(&app("MESOS", "{}")), ["parameters", "privileged"]);
        assert_eq!(dropped(&app("mesos", "")), ["privileged"]);
        assert!(dropped(&app("DOCKER", "{}")).is_empty());
    }

    #[test]
    fn templates_and_marathons_own_answers_have_no_unknown_members() {
        let answer = serde_json::json!({"container": {"docker": {}, "volumes": [{}], "portMappings": [{}]}, "fetch": [{}],
            "healthChecks": [{}], "readinessChecks": [{}], "networks": [{}], "portDefinitions": [{}], "check": {}});
        let answer =
            serde_json::to_string(&serde_json::from_value::<m::App>(answer).unwrap()).unwrap();
        for text in [template(""), template("nginx"), &answer] {
            assert_eq!(unknown(text), []);
        }
    }
}
