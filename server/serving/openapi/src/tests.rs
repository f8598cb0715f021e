//! What every operation must say of itself.

use std::collections::BTreeMap;

use serde_json::json;

use super::*;

const ROLES: [&str; 6] = ["anyone", "balancer", "viewer", "deployer", "operator", "machine"];

/// The places in `schema` that allow values of any shape without saying so.
fn untyped(schema: &Value, at: &str) -> Vec<String> {
    if schema["x-free-form"] == true
        || ["$ref", "enum", "const"].iter().any(|it| schema.get(it).is_some())
    {
        return Vec::new();
    }
    let is = |kind: &str| schema["type"] == kind || items(&schema["type"]).any(|it| it == kind);
    let choices = Vec::from_iter(["oneOf", "anyOf"].iter().flat_map(|it| items(&schema[it])));
    let values = Some(&schema["additionalProperties"]).filter(|it| it.is_object());
    let has_members = schema.get("properties").is_some()
        || values.is_some()
        || schema["additionalProperties"] == false;
    let has_items = schema.get("items").or(schema.get("prefixItems")).is_some();
    let is_vague =
        schema.get("type").is_none() || is("object") && !has_members || is("array") && !has_items;
    if is_vague && choices.is_empty() {
        return vec![at.to_owned()];
    }
    let inner = choices.into_iter().filter(|_| is_vague).chain(values).chain(schema.get("items"));
    let inner = inner.map(|it| ("*", it)).chain(members(&schema["properties"]));
    inner.flat_map(|(name, it)| untyped(it, &format!("{at}/{name}"))).collect()
}

fn faults(operation: &Operation<'_>) -> Vec<String> {
    let mut faults = Vec::new();
    let mut require =
        |is_met: bool, what: &str| faults.extend((!is_met).then(|| format!("no {what}")));
    require(operation.text("operationId").starts_with(char::is_lowercase), "id");
    require(ROLES.contains(&operation.text("x-role")), "role");
    require(operation.text("summary").ends_with('.'), "summary");
    require(operation.responses().count() > 1, "answer");
    require(!operation.example_target().contains('{'), "parameter for a part of its path");
    for parameter in operation.parameters().filter(|it| it["required"] == true) {
        require(parameter.get("example").is_some(), "example of a parameter");
    }
    if let Some((_, body)) = operation.bodies().next() {
        require(body.get("example").is_some(), "example of its body");
    }
    let answers = operation.responses().flat_map(|(_, it)| members(&it["content"]));
    let typed =
        operation.bodies().chain(answers).chain(operation.parameters().map(|it| ("parameter", it)));
    faults
        .extend(typed.flat_map(|(kind, it)| untyped(&it["schema"], &format!("no type at {kind}"))));
    faults
}

#[test]
fn every_operation_has_an_id_a_role_typed_bodies_and_examples() {
    let (mut found, mut ids) = (Vec::new(), BTreeMap::new());
    for description in Port::ALL.map(Port::description) {
        for operation in description.operations() {
            let place = format!("{} {}", operation.method, operation.path);
            found.extend(faults(&operation).iter().map(|fault| format!("{place}: {fault}")));
            let other = ids.insert(operation.text("operationId").to_owned(), place.clone());
            found.extend(
                other.filter(|it| *it != place).map(|it| format!("{place}: the id of {it}")),
            );
        }
        let schemas = members(&description.0["components"]["schemas"]);
        found.extend(schemas.flat_map(|(name, it)| untyped(it, &format!("no type at {name}"))));
    }
    assert!(ids.len() > 250 && found.is_empty(), "{found:#?}");
}

#[test]
fn a_bare_object_or_list_counts_as_untyped() {
    let schema = json!({"type": "object", "properties": {
        "a": {"type": "object"}, "b": {"type": ["array", "null"]}, "c": {"type": "array", "items": {}},
        "d": {"type": "object", "x-free-form": true}, "e": {"type": "string"},
    }});
    assert_eq!(untyped(&schema, ""), ["/a", "/b", "/c/*"]);
}

#[test]
fn a_route_without_a_described_path_is_found() {
    let printed = r#"{"/v2/apps", "/v2/apps/{*rest}", "/v2/apps/{a}/b", "/v3", "/ui/apps", "/"}"#;
    assert_eq!(Port::Marathon.description().lacks(printed), ["/v2/apps/{a}/b", "/v3"]);
}

#[test]
fn a_curl_line_of_mesos_follows_the_redirect_to_the_leader() {
    let description = Port::Mesos.description();
    let line = |path| description.operations().find(|it| it.path == path).unwrap().curl("");
    assert!(
        line("/state").contains("--location-trusted") && !line("/redirect").contains("--location")
    );
}

#[test]
fn a_curl_line_has_the_examples_and_quotes_them() {
    let parameter = |name, place, example| json!({"name": name, "in": place, "required": true, "example": example});
    let description = Description(json!({"paths": {"/a/{id}": {"put": {
        "x-role": "deployer",
        "parameters": [parameter("id", "path", "b/c"), parameter("q", "query", "d e"), {"name": "more", "in": "query"}],
        "requestBody": {"content": {"application/json": {"example": {"cmd": "echo 'hi'"}}}},
    }}}}));
    let lines = [
        "curl -X PUT 'http://m:1/a/b%2Fc?q=d%20e'",
        r#"-H "Authorization: Bearer $EKIDEN_TOKEN""#,
        r#"-H 'Content-Type: application/json' --data-binary '{"cmd":"echo '\''hi'\''"}'"#,
    ];
    assert_eq!(description.operations().next().unwrap().curl("http://m:1"), lines.join(" \\\n  "));
}
