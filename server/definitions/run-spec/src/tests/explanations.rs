//! Human-readable explanations for the original's error keys and for bodies that are not JSON.

use serde_json::{Value, json};

use super::{nginx, parse, with};
use crate::{InvalidDefinition, RunSpec, read};

#[track_caller]
fn explanations(change: Value) -> Value {
    let refusal = parse(&with(nginx(), change)).unwrap_err();
    serde_json::to_value(refusal.body()).unwrap()["details"][0]["explanations"].clone()
}

#[test]
fn error_keys_come_with_an_explanation() {
    for (change, sentence) in [
        (json!({"cpus": 0}), "must be at least 0.001, got 0"),
        (json!({"instances": 1_000_000}), "must be at most 200000, got 1000000"),
        (json!({"cmd": ""}), "must not be empty"),
        (
            json!({"id": "/Foo_Bar"}),
            "must be lower-case letters, digits, inner `-` and `.`, with `/` between groups, got `/Foo_Bar`",
        ),
        (
            json!({"killSelection": "OLDEST"}),
            "must be one of YOUNGEST_FIRST, OLDEST_FIRST, got `OLDEST`",
        ),
        (json!({"env": {"VERSION": 1.10}}), "must be text: put it in quotes"),
        (json!({"env": {"PORT": 8080}}), "must be text: write it as \"8080\""),
        (json!({"id": 1}), "must be text in quotes, got `1`"),
        (json!({"instances": 1.5}), "must be a whole number, got `1.5`"),
        (json!({"labels": ["a"]}), "must be an object {…}, got a list"),
    ] {
        assert_eq!(explanations(change.clone()), json!([sentence]), "{change}");
    }
}

#[test]
fn explanations_are_omitted_unless_the_path_has_an_error_key() {
    assert_eq!(explanations(json!({"constraints": [["a"]]})), Value::Null);
    let mut errors = crate::Violations::default();
    errors.add("/", "a sentence");
    errors.add("/", crate::Message::explained("error.min", "too small"));
    assert_eq!(errors.as_slice()[0].explanations, ["a sentence", "too small"]);
}

#[track_caller]
fn syntax_error(body: impl AsRef<[u8]>) -> String {
    match read::<Value>(body.as_ref()) {
        Err(InvalidDefinition::Syntax(text)) => text,
        other => panic!("{other:?}"),
    }
}

/// As printed in the deployment guide, the first example file is not valid JSON, because it has a comment after the
/// image name.
#[test]
fn a_comment_in_json_is_refused_with_a_hint_to_remove_it() {
    let file = include_str!("../../tests/fixtures/nginx.json");
    let comment = "\"docker.io/nginx\",       #这个nginx镜像是在slave节点机上查看到的";
    let printed = file.replace("\"docker.io/nginx\",", comment);
    assert_ne!(printed, file);
    let hint = "JSON does not allow comments: remove `#这个nginx镜像是在slave节点机上查看到的`";
    assert!(syntax_error(&printed).starts_with(hint), "{}", syntax_error(&printed));
    // `curl -d @file` sends the file without its line breaks.
    let sent = printed.replace('\n', "");
    assert!(
        syntax_error(&sent).starts_with("JSON does not allow comments: remove `#这个nginx镜像")
    );
    assert!(syntax_error("{\"id\": }").starts_with("expected value"), "the parser's own message");
}

#[test]
fn a_byte_order_mark_is_accepted() {
    let body = format!("\u{feff}{}", nginx());
    assert!(read(body.as_bytes()).and_then(RunSpec::parse).is_ok());
}
