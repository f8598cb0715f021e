//! Definitions that no agent can run.

use model::identity;
use serde_json::{Value, json};

use super::{nginx, parse, refused, spec, with};
use crate::limits::{MAX_ARGUMENT, MAX_ID};
use crate::{RunSpec, read};

fn named(length: usize) -> Value {
    with(nginx(), json!({"id": format!("/{}", "a".repeat(length))}))
}

#[test]
fn an_id_leaves_room_for_the_name_of_a_sandbox() {
    let longest = spec(&named(MAX_ID));
    let uuid = "f1a121be-2e79-11e8-8c1c-5b0e2f574d0b";
    let instance =
        model::InstanceId::generate(format_args!("{}.instance-{uuid}", longest.id().safe_path()));
    let task = identity::task_of(&instance, 9_999_999_999);
    assert_eq!(task.as_str().len(), 255, "{task}");
    let (status, body) = refused(&named(MAX_ID + 1));
    let error = format!("must have at most {MAX_ID} characters, got {}", MAX_ID + 1);
    assert_eq!(status, 422);
    assert_eq!(body["details"], json!([{"path": "/id", "errors": [error]}]));
}

#[test]
fn variables_and_arguments_have_the_kernels_limit() {
    let fits = "x".repeat(MAX_ARGUMENT - "A=".len());
    assert!(parse(&with(nginx(), json!({"env": {"A": fits}}))).is_ok());
    let long = "x".repeat(MAX_ARGUMENT + 1);
    for (change, path) in [
        (json!({"env": {"A": format!("{fits}x")}}), "/env/A"),
        (json!({"cmd": long}), "/cmd"),
        (json!({"args": ["a", long]}), "/args(1)"),
        (
            json!({"healthChecks": [{"protocol": "COMMAND", "command": {"value": long}}]}),
            "/healthChecks(0)/command/value",
        ),
    ] {
        let (status, body) = refused(&with(nginx(), change));
        assert_eq!((status, &body["details"][0]["path"]), (422, &json!(path)));
    }
}

#[test]
fn an_oversized_app_from_an_earlier_release_can_be_read_and_scaled() {
    let long = "x".repeat(MAX_ARGUMENT);
    let stored = with(named(MAX_ID + 5), json!({"env": {"A": long}})).to_string();
    let old = RunSpec::restore(stored.as_bytes()).unwrap();
    let scaled = old.merged(read(br#"{"instances": 0}"#).unwrap()).unwrap();
    assert_eq!(scaled.instances(), 0);
    let update = json!({"env": {"A": long, "B": long}}).to_string();
    assert!(
        old.merged(read(update.as_bytes()).unwrap()).is_err(),
        "no other value that is too long can be added"
    );
}

#[test]
fn values_that_are_too_long_can_be_repaired_one_at_a_time() {
    let long = "x".repeat(MAX_ARGUMENT);
    let stored = with(nginx(), json!({"env": {"A": long, "B": long}})).to_string();
    let old = RunSpec::restore(stored.as_bytes()).unwrap();
    let merged = |b: &str| {
        let update = json!({"env": {"A": "short", "B": b}}).to_string();
        old.merged(read(update.as_bytes()).unwrap())
    };
    assert_eq!(merged(&long).unwrap().workload().env["A"], "short");
    assert!(merged(&format!("{long}x")).is_err(), "the other value has become longer");
}

#[test]
fn at_most_200_errors_are_reported_and_a_large_valid_body_is_accepted() {
    let env: serde_json::Map<_, _> = (0..50_000).map(|n| (format!("A{n}"), json!(1))).collect();
    let (_, body) = refused(&with(nginx(), json!({"env": env})));
    assert_eq!(body["details"].as_array().unwrap().len(), 200);
    let mappings: Vec<_> = (0..50_000).map(|n| json!({"name": format!("p{n}")})).collect();
    let many = json!({"container": {"docker": {"image": "a", "network": "BRIDGE", "portMappings": mappings}}});
    assert!(parse(&with(nginx(), many)).is_ok());
}
