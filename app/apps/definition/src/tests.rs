//! Tests that the form and the JSON stay consistent for any input.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::json::{text_at, value_at};

/// The example app definition from the user guide, in Marathon 1.4 format.
const GUIDE: &str = r#"{
  "id": "nginx",
  "cpus": 0.2,
  "mem": 32.0,
  "constraints": [["hostname", "UNIQUE", ""]],
  "container": {
    "type": "DOCKER",
    "docker": {
      "image": "docker.io/nginx",
      "network": "BRIDGE",
      "portMappings": [
        { "containerPort": 80, "hostPort": 31030, "servicePort": 33180, "protocol": "tcp" }
      ]
    }
  }
}"#;

/// A definition that uses every section of the form, and also contains JSON members that have no form field.
const FULL: &str = r#"{
  "id": "/prod/web", "unknown": {"a": [1, 2.50]},
  "cpus": 0.5, "mem": 64.0, "disk": 0.0, "instances": 2, "cmd": "run \"it\"",
  "acceptedResourceRoles": ["*"], "constraints": [["rack", "LIKE", "r{1,2}"], ["hostname", "UNIQUE"]],
  "container": {
    "type": "DOCKER", "more": true,
    "docker": {"image": "a/b:1", "privileged": false, "parameters": [{"key": "memory-swap", "value": "0"}]},
    "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}],
    "portMappings": [
      {"containerPort": 80, "hostPort": 0, "labels": {"VIP_0": "1"}, "protocol": "tcp", "servicePort": 10000},
      {"containerPort": 53, "hostPort": 0, "name": "dns", "protocol": "udp,tcp", "servicePort": 10001}
    ]
  },
  "networks": [{"mode": "container/bridge", "labels": {"x": "y"}}],
  "env": {"A": "1", "SECRET": {"secret": "s"}}, "labels": {"team": "web"},
  "healthChecks": [{"protocol": "HTTP", "path": "/", "portIndex": 0, "ipProtocol": "IPv4"}, {"protocol": "COMMAND", "command": {"value": "true"}}],
  "fetch": [{"uri": "http://a/b.tgz", "extract": true, "executable": false, "cache": false, "destPath": "c"}],
  "upgradeStrategy": {"maximumOverCapacity": 1.0, "minimumHealthCapacity": 0.5}, "user": "www"
}"#;

/// A definition in the format used before Marathon 1.5.
const OLD: &str =
    r#"{"id": "a", "cmd": "sleep 1", "ports": [8080, 0], "uris": ["http://a", "http://b"]}"#;

fn form(text: &str) -> Form {
    Form::read(text).unwrap()
}

fn value(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

fn cell(form: &Form, list: List, row: usize, name: &str) -> Place {
    let column = list.columns().iter().position(|column| column.name == name).unwrap();
    Place::Cell(list, form.keys(list)[row], column)
}

fn edit(text: &str, change: impl FnOnce(&mut Form)) -> String {
    let mut form = form(text);
    change(&mut form);
    form.write(text)
}

fn every_place(form: &Form) -> Vec<Place> {
    let cells = List::ALL.into_iter().flat_map(|list| {
        let keys = form.keys(list).into_iter();
        keys.flat_map(move |key| {
            (0..list.columns().len()).map(move |at| Place::Cell(list, key, at))
        })
    });
    Field::ALL.into_iter().map(Place::Field).chain(cells).collect()
}

#[test]
fn the_form_reads_the_user_guide_example() {
    let form = form(GUIDE);
    let shown = |field| form.text(Place::Field(field));
    assert_eq!((shown(Field::Id), shown(Field::Cpus), shown(Field::Mem)), ("nginx", "0.2", "32"));
    assert_eq!((shown(Field::Network), shown(Field::Constraints)), ("bridge", "hostname:UNIQUE"));
    assert_eq!(form.text(cell(&form, List::Mappings, 0, "servicePort")), "33180");
    assert_eq!(form.problems(), []);
}

#[test]
fn an_unedited_form_leaves_the_json_unchanged() {
    for text in [GUIDE, FULL, OLD, template(""), template("nginx"), template("tomcat")] {
        assert_eq!(form(text).write(text), text);
    }
}

#[test]
fn port_mappings_are_restored_when_switching_back_to_bridge_mode() {
    for text in [GUIDE, FULL, template("tomcat")] {
        let mut form = form(text);
        form.put(Place::Field(Field::Network), "host".to_owned());
        let host = form.write(text);
        assert!(!host.contains("containerPort"), "{host}");
        form.put(Place::Field(Field::Network), "bridge".to_owned());
        assert_eq!(form.write(text), text);
    }
}

#[test]
fn new_rows_are_written_only_if_filled_in() {
    let text = edit(template(""), |form| {
        form.put(Place::Field(Field::Network), "bridge".to_owned());
        form.put(Place::Field(Field::Image), "tomcat".to_owned());
        for _ in 0..2 {
            form.add(List::Mappings);
            form.add(List::Env);
        }
        form.put(cell(form, List::Mappings, 1, "containerPort"), "8080".to_owned());
        assert_eq!(
            form.path(cell(form, List::Mappings, 1, "hostPort")),
            "/container/portMappings(0)/hostPort"
        );
    });
    let container = json!({
        "type": "DOCKER", "docker": {"image": "tomcat"},
        "portMappings": [{"containerPort": 8080, "protocol": "tcp"}],
    });
    assert_eq!(value_at(&text, &["container"]), Some(container));
    assert_eq!(text_at(&text, &["env"]), None);
}

#[test]
fn a_container_without_an_image_becomes_mesos_or_is_removed_if_empty() {
    let text = edit(template(""), |form| {
        form.add(List::Volumes);
        form.put(cell(form, List::Volumes, 0, "hostPath"), "/a".to_owned());
        form.put(cell(form, List::Volumes, 0, "containerPath"), "b".to_owned());
    });
    assert_eq!(value_at(&text, &["container", "type"]), Some(json!("MESOS")));
    let text = edit(template("tomcat"), |form| form.put(Place::Field(Field::Image), String::new()));
    assert_eq!(text_at(&text, &["container"]), None);
}

#[test]
fn a_container_is_kept_if_it_has_members_that_the_form_does_not_show() {
    let text = edit(FULL, |form| {
        form.put(Place::Field(Field::Image), String::new());
        form.take(List::Volumes, form.keys(List::Volumes)[0]);
    });
    let member = |name| value_at(&text, &["container", name]);
    assert_eq!((member("more"), member("type")), (Some(json!(true)), Some(json!("MESOS"))));
    assert_eq!(member("docker"), None);
}

#[test]
fn legacy_members_are_converted_to_the_current_format_when_edited() {
    let text = edit(OLD, |form| {
        form.put(cell(form, List::Fetch, 1, "uri"), "http://c".to_owned());
        form.take(List::Definitions, form.keys(List::Definitions)[1]);
    });
    let value = value(&text);
    assert_eq!((&value["uris"], &value["ports"]), (&Value::Null, &Value::Null));
    assert_eq!(
        (&value["fetch"][0]["uri"], &value["fetch"][1]["uri"]),
        (&json!("http://a"), &json!("http://c"))
    );
    assert_eq!(value["portDefinitions"], json!([{"port": 8080, "protocol": "tcp"}]));
}

#[test]
fn changing_a_health_checks_port_or_protocol_drops_conflicting_fields() {
    let text = edit(FULL, |form| form.put(cell(form, List::Checks, 0, "port"), "81".to_owned()));
    let check = json!({"protocol": "HTTP", "path": "/", "port": 81, "ipProtocol": "IPv4"});
    assert_eq!(value(&text)["healthChecks"][0], check);
    let text =
        edit(FULL, |form| form.put(cell(form, List::Checks, 1, "protocol"), "TCP".to_owned()));
    assert_eq!(value(&text)["healthChecks"][1], json!({"protocol": "TCP"}));
}

#[test]
fn a_health_check_has_only_the_fields_that_apply_to_its_protocol() {
    let check = |protocol: &str| {
        let text = edit(template(""), |form| {
            form.add(List::Checks);
            for (column, typed) in [
                ("protocol", protocol),
                ("command", "true"),
                ("delaySeconds", "5"),
                ("ignoreHttp1xx", "true"),
            ] {
                form.put(cell(form, List::Checks, 0, column), typed.to_owned());
            }
        });
        value(&text)["healthChecks"][0].clone()
    };
    for protocol in ["HTTP", "HTTPS"] {
        assert_eq!(check(protocol), json!({"protocol": protocol, "ignoreHttp1xx": true}));
    }
    for protocol in ["MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP"] {
        assert_eq!(check(protocol), json!({"protocol": protocol, "delaySeconds": 5}));
    }
    assert_eq!(check("TCP"), json!({"protocol": "TCP"}));
    let command = json!({"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 5});
    assert_eq!(check("COMMAND"), command);
}

#[test]
fn fields_that_do_not_apply_are_kept_unless_the_protocol_changes() {
    let text =
        r#"{"healthChecks": [{"protocol": "HTTP", "delaySeconds": 7, "ignoreHttp1xx": true}]}"#;
    let changed = |column: &str, typed: &str| {
        let change = |form: &mut Form| {
            form.put(cell(form, List::Checks, 0, column), typed.to_owned());
        };
        value(&edit(text, change))["healthChecks"][0].clone()
    };
    let path = json!({"protocol": "HTTP", "path": "/a", "delaySeconds": 7, "ignoreHttp1xx": true});
    assert_eq!(changed("path", "/a"), path);
    let agent_check = json!({"protocol": "MESOS_HTTP", "delaySeconds": 7});
    assert_eq!(changed("protocol", "MESOS_HTTP"), agent_check);
}

#[test]
fn secret_references_survive_edits_to_the_environment() {
    let secret = |text: &str, name: &str| value(text)["env"][name].clone();
    let reference = json!({"secret": "s"});
    let text = edit(FULL, |form| {
        form.put(cell(form, List::Env, 0, "value"), "2".to_owned());
        form.add(List::Env);
        form.put(cell(form, List::Env, 2, "key"), "B".to_owned());
    });
    assert_eq!(
        secret(&text, "SECRET"),
        reference,
        "the reference must survive edits to other variables"
    );
    let text = edit(FULL, |form| {
        let secret_cell = cell(form, List::Env, 1, "value");
        assert!(
            form.is_read_only(secret_cell) && !form.is_read_only(cell(form, List::Env, 0, "value"))
        );
        form.put(secret_cell, "x".to_owned());
        form.put(cell(form, List::Env, 1, "key"), "PASSWORD".to_owned());
    });
    assert_eq!(
        secret(&text, "PASSWORD"),
        reference,
        "the reference must survive renaming its variable"
    );
}

#[test]
fn the_executor_is_read_and_written() {
    let place = Place::Field(Field::Executor);
    assert_eq!(form(r#"{"executor": ""}"#).text(place), "");
    let text = edit(FULL, |form| form.put(place, "//cmd".to_owned()));
    assert_eq!(value(&text)["executor"], "//cmd");
    assert_eq!(form(&text).problems(), []);
    let mut form = form(&text);
    form.put(place, "/opt/run".to_owned());
    assert_eq!(form.problems(), []);
    form.put(place, "/opt//run".to_owned());
    assert_eq!(form.problems(), [(place, Problem::Executor)]);
    assert_eq!(form.place_of("/executor"), Some(place));
}

#[test]
fn error_paths_map_to_form_fields() {
    let form = form(FULL);
    for (path, place) in [
        ("/cpus", Some(Place::Field(Field::Cpus))),
        ("/constraints(1)", Some(Place::Field(Field::Constraints))),
        ("/container/portMappings(1)/hostPort", Some(cell(&form, List::Mappings, 1, "hostPort"))),
        ("/container/docker/portMappings(0)/name", Some(cell(&form, List::Mappings, 0, "name"))),
        ("/env/SECRET", Some(cell(&form, List::Env, 1, "key"))),
        ("/healthChecks(1)/command/value", Some(cell(&form, List::Checks, 1, "command"))),
        ("/dependencies(0)", None),
        ("/", None),
    ] {
        assert_eq!(form.place_of(path), place, "{path}");
    }
}

#[test]
fn missing_values_and_duplicate_keys_are_reported() {
    let mut form = form(FULL);
    form.put(Place::Field(Field::Id), String::new());
    let duplicate = cell(&form, List::Env, 1, "key");
    form.put(duplicate, "A".to_owned());
    form.add(List::Labels);
    let value = cell(&form, List::Labels, 1, "value");
    form.put(value, "x".to_owned());
    let key = cell(&form, List::Labels, 1, "key");
    let first = cell(&form, List::Env, 0, "key");
    assert_eq!(
        form.problems(),
        [
            (Place::Field(Field::Id), Problem::Missing),
            (first, Problem::Duplicate),
            (duplicate, Problem::Duplicate),
            (key, Problem::Missing),
        ]
    );
}

#[test]
fn the_summary_lists_resources_constraints_and_ports() {
    let summary = summary(GUIDE).unwrap();
    assert_eq!(summary.constraints, "hostname:UNIQUE");
    assert_eq!(summary.amounts, ("1".to_owned(), "0.2".to_owned(), "32".to_owned()));
    assert_eq!(summary.ports, [("31030".to_owned(), "80".to_owned())]);
    assert_eq!(super::summary("[]"), None);
}

#[test]
fn only_changed_members_are_sent() {
    let edited = FULL.replace("64.0", "128").replace("\"1\", \"SECRET\"", "\"2\", \"SECRET\"");
    let sent = update(FULL, FULL, &edited).unwrap();
    let body = json!({"mem": 128, "env": {"A": "2", "SECRET": {"secret": "s"}}});
    assert_eq!((value(&sent.body), sent.is_whole), (body, false));
    assert_eq!(update(FULL, FULL, &FULL.replace("64.0", "64")), None);
    assert_eq!(update(FULL, FULL, &FULL.replace("\"user\"", "\"version\": \"1\", \"user\"")), None);
}

#[test]
fn concurrent_changes_are_preserved() {
    let scaled = FULL.replace("\"instances\": 2", "\"instances\": 5, \"disk\": 9");
    let scaled = scaled.replace("\"disk\": 0.0, ", "").replace("\"labels\"", "\"args\"");
    let edited = FULL.replace(", \"user\": \"www\"", "").replace("0.5, \"mem\"", "1, \"mem\"");
    let sent = update(FULL, &scaled, &edited).unwrap();
    let body = value(&sent.body);
    assert!(sent.is_whole, "removing a member requires sending the whole definition");
    assert_eq!(
        (&body["instances"], &body["cpus"], &body["user"]),
        (&json!(5), &json!(1), &Value::Null)
    );
    let concurrent = (&body["args"], &body["labels"]);
    assert_eq!(
        concurrent,
        (&json!({"team": "web"}), &Value::Null),
        "changes by other users are kept"
    );
}

#[test]
fn app_ids_match_with_or_without_a_leading_slash() {
    assert!(!is_other_app("/nginx", GUIDE));
    assert!(!is_other_app("/nginx", "{}"));
    assert!(is_other_app("/nginx", FULL));
}

fn user_input() -> impl Strategy<Value = String> {
    prop_oneof!["[0-9]{1,5}", "[a-z:,. ]{0,9}", "\\PC{0,6}", Just("hostname:UNIQUE".to_owned())]
}

proptest! {
    /// Types a value into one field, one character at a time, and checks that the other fields are unchanged.
    #[test]
    fn editing_one_field_changes_nothing_else(
        text in prop::sample::select(vec![GUIDE, FULL, OLD]),
        at in any::<prop::sample::Index>(),
        typed in user_input(),
    ) {
        let mut form = form(text);
        let places = every_place(&form);
        let place = places[at.index(places.len())];
        prop_assume!(matches!(place.kind(), Kind::Text | Kind::Id | Kind::Number { .. } | Kind::Constraints));
        // Skip fields whose edits also change other parts of the definition. Other tests cover them.
        prop_assume!(!matches!(place, Place::Field(Field::Image | Field::NetworkName) | Place::Cell(List::Volumes, ..)));
        // Setting a port removes the port index.
        prop_assume!(!place.id().ends_with("-port") || !place.id().starts_with("healthChecks"));
        let before: Vec<String> = every_place(&form).iter().map(|place| form.text(*place).to_owned()).collect();
        for (end, _) in typed.char_indices().skip(1) {
            form.put(place, typed[..end].to_owned());
            form.write(text);
        }
        form.put(place, typed.clone());
        let written = form.write(text);
        let Some(again) = Form::read(&written) else { return Err(TestCaseError::fail(written)) };
        for ((old, place), new) in before.iter().zip(&places).zip(every_place(&again)) {
            if form.is_shown(*place) && again.text(new) != old {
                prop_assert_eq!(form.text(*place), &typed, "{} changed", place.id());
            }
        }
        for unknown in [["unknown", "a"], ["container", "more"]] {
            prop_assert_eq!(text_at(&written, &unknown), text_at(text, &unknown));
        }
    }
}

#[test]
fn the_form_keeps_a_mesos_container_and_what_it_does_not_show() {
    let text = r#"{"id": "a", "role": "shop", "gpus": 1, "tty": true, "secrets": {"r": {"source": "/r"}}, "container":
        {"type": "MESOS", "linuxInfo": {"seccomp": {"unconfined": true}}, "docker": {"image": "old", "pullConfig": {"secret": "r"}}}}"#;
    let mut form = Form::read(text).unwrap();
    form.put(Place::Field(Field::Image), "new".to_owned());
    assert_eq!(form.write(text), text.replace("old", "new"));
}

#[test]
fn a_pod_is_sent_whole_with_what_others_have_changed() {
    let pod = |user: &str, instances: u32| {
        format!(
            r#"{{"id": "/p", "user": "{user}", "containers": [], "scaling": {{"instances": {instances}}}}}"#
        )
    };
    let sent = update(&pod("a", 1), &pod("a", 5), &pod("b", 1)).unwrap();
    let body: Value = serde_json::from_str(&sent.body).unwrap();
    assert_eq!(
        (sent.is_whole, body),
        (true, json!({"user": "b", "containers": [], "scaling": {"instances": 5}}))
    );
    assert_eq!(update(&pod("a", 1), &pod("a", 5), &pod("a", 1)), None);
}

#[test]
fn the_members_of_an_app_are_unknown_in_a_pod() {
    assert_eq!(unknown(template("pod")), []);
    let found = unknown(r#"{"instances": 2, "containers": [{"resources": {"memory": 1}}]}"#);
    let found: Vec<_> = found.iter().map(|it| (&*it.path, it.meant)).collect();
    assert_eq!(found, [("instances", None), ("containers.resources.memory", Some("mem"))]);
}

#[test]
fn an_edited_config_file_keeps_its_line_endings() {
    let text = r#"{"configFiles": {"/a": "1\r\n", "/b": "1\n"}}"#;
    let mut form = Form::read(text).unwrap();
    for key in form.keys(List::Files) {
        form.put(Place::Cell(List::Files, key, 1), "1\n2\n".to_owned());
    }
    assert_eq!(
        value_at(&form.write(text), &["configFiles"]),
        Some(json!({"/a": "1\r\n2\r\n", "/b": "1\n2\n"}))
    );
}

#[test]
fn an_addition_that_is_deleted_from_the_json_is_sent_empty() {
    let text = r#"{"cmd": "a", "configFiles": {"/a": "1"}, "onEveryAgent": true}"#;
    let body: Value =
        serde_json::from_str(&update(text, text, r#"{"cmd": "a"}"#).unwrap().body).unwrap();
    let wanted = json!({"cmd": "a", "configFiles": {}, "filePermissions": {}, "onEveryAgent": false, "service": {}, "autoscale": {}, "domains": []});
    assert_eq!(body, wanted);
}

#[test]
fn files_that_others_have_changed_meanwhile_stay() {
    let [original, latest, edited] = [
        json!({"a": "1", "b": "1", "c": "1"}),
        json!({"a": "1", "b": "theirs", "c": "1", "d": "theirs"}),
        json!({"a": "mine", "b": "1"}),
    ]
    .map(|it| json!({"configFiles": it}).to_string());
    let sent = value_at(&update(&original, &latest, &edited).unwrap().body, &["configFiles"]);
    assert_eq!(sent, Some(json!({"a": "mine", "b": "theirs", "d": "theirs"})));
}

#[test]
fn ticking_and_unticking_every_agent_changes_nothing() {
    let (mut form, place) = (Form::read(FULL).unwrap(), Place::Field(Field::OnEveryAgent));
    form.put(place, "true".to_owned());
    assert_eq!(value_at(&form.write(FULL), &["instances"]), Some(json!(1)));
    form.put(place, "false".to_owned());
    assert_eq!(form.write(FULL), FULL);
}

#[test]
fn the_field_for_the_command_shows_and_edits_args() {
    let (text, field) =
        (r#"{"id": "a", "args": ["sh", "-c", "echo 1"]}"#, Place::Field(Field::Cmd));
    let mut form = Form::read(text).unwrap();
    assert_eq!(form.text(field), "sh -c 'echo 1'");
    form.put(field, "say \"a b\" 'c d".to_owned());
    let written: Value = form.write(text).parse().unwrap();
    assert_eq!(written, json!({"id": "a", "args": ["say", "a b", "c d"]}));
}
