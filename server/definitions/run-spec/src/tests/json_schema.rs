//! Tests that the published JSON Schema agrees with the parser.
//!
//! Each field in the schema's examples is set to values just inside and outside the allowed range.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;
use serde::de::value::Error;
use serde::de::{DeserializeOwned, Deserializer, Error as _, Visitor};
use serde_json::Value;
use wire::marathon as posted;

use super::{parse, rendered};
use crate::{APP_SCHEMA, HealthCheck, InvalidDefinition, KillSelection};

const SAMPLES: &str =
    r#"[null, true, false, -1, 0, 1, 2.5, 1e15, "", "a", "a_b", "No Name!", [], {}]"#;

fn schema() -> Value {
    serde_json::from_str(APP_SCHEMA).unwrap()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A location in an example app definition, given as a JSON pointer, together with the part of the schema that applies
/// to that location.
struct Field<'a> {
    example: &'a Value,
    pointer: String,
    rule: &'a Value,
}

impl Field<'_> {
    fn set_to(&self, value: &Value) -> Value {
        let mut app = self.example.clone();
        let (parent, name) = self.pointer.rsplit_once('/').unwrap();
        match app.pointer_mut(parent).unwrap() {
            Value::Array(items) => items[0] = value.clone(),
            object @ Value::Object(_) => object[name] = value.clone(),
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => unreachable!(),
        }
        app
    }
}

/// Lists the fields that the schema defines. A field is included only if its parent appears in one of the schema's
/// examples.
fn fields(schema: &Value) -> Vec<Field<'_>> {
    let root = |example| Field { example, pointer: String::new(), rule: schema };
    let mut pending: Vec<_> = list(&schema["examples"]).iter().map(root).collect();
    let mut all = Vec::new();
    while let Some(field) = pending.pop() {
        let (example, rule) = (field.example, field.rule);
        if example.pointer(&field.pointer).is_some() {
            let named = rule["properties"].as_object().into_iter().flatten();
            let unnamed =
                rule.get("items").or(rule.get("additionalProperties")).filter(|it| it.is_object());
            let children = named.map(|(name, rule)| (name.as_str(), rule));
            for (name, rule) in children.chain(unnamed.map(|rule| ("0", rule))) {
                pending.push(Field { example, pointer: format!("{}/{name}", field.pointer), rule });
            }
        }
        all.extend(Some(field).filter(|field| !field.pointer.is_empty()));
    }
    all
}

/// Whether the schema `rule` allows `value`. Nested values are not checked.
fn allows(rule: &Value, value: &Value) -> bool {
    let within = |number: f64, min: &str, max: &str| {
        rule[min].as_f64().is_none_or(|min| number >= min)
            && rule[max].as_f64().is_none_or(|max| number <= max)
    };
    let is = |kind: &str| {
        rule.get("type").is_none_or(|it| it == kind || list(it).contains(&kind.into()))
    };
    let fits = match value {
        Value::Null => is("null"),
        Value::Bool(_) => is("boolean"),
        Value::Number(number) => {
            let number = number.as_f64().unwrap();
            (is("number") || is("integer") && number.fract() == 0.0)
                && within(number, "minimum", "maximum")
        }
        Value::String(text) => {
            is("string")
                && within(text.len() as f64, "minLength", "maxLength")
                && rule["pattern"].as_str().is_none_or(|it| Regex::new(it).unwrap().is_match(text))
        }
        Value::Array(_) => is("array") && within(0.0, "minItems", "maxItems"),
        Value::Object(_) => is("object") && rule.get("required").is_none(),
    };
    fits && rule.get("enum").is_none_or(|allowed| list(allowed).contains(value))
}

fn samples(rule: &Value) -> Vec<Value> {
    let mut all: Vec<Value> = serde_json::from_str(SAMPLES).unwrap();
    all.extend_from_slice(list(&rule["enum"]));
    for (name, step) in [("minimum", -1), ("maximum", 1)] {
        all.extend(rule.get(name).cloned());
        all.extend(rule[name].as_i64().map(|bound| Value::from(bound + step)));
    }
    if let Some(max_length) = rule["maxLength"].as_u64() {
        let max_length = usize::try_from(max_length).unwrap();
        all.extend([max_length, max_length + 1].map(|length| Value::from("a".repeat(length))));
    }
    all
}

#[test]
fn the_schema_and_the_parser_agree_on_types_bounds_patterns_and_enums() {
    let schema = schema();
    for example in list(&schema["examples"]) {
        rendered(example);
    }
    let mut differences = BTreeSet::new();
    // A value may satisfy the schema but still break a cross-field rule. It is therefore enough if the parser accepts
    // the value in at least one example.
    let mut accepted = BTreeMap::<String, bool>::new();
    for field in fields(&schema) {
        for value in samples(field.rule) {
            let (case, outcome) =
                (format!("{} = {value}", field.pointer), parse(&field.set_to(&value)));
            if allows(field.rule, &value) {
                let is_other_rule = matches!(outcome, Err(InvalidDefinition::Invalid(_)))
                    && field.rule.get("enum").is_none();
                *accepted.entry(case).or_default() |= outcome.is_ok() || is_other_rule;
            // Skip the case where a list is given in place of an object. Serde accepts a list for a struct, but the
            // schema deliberately does not.
            } else if outcome.is_ok() && !(value.is_array() && field.rule["properties"].is_object())
            {
                differences.insert(format!("only the parser accepts {case}"));
            }
        }
    }
    accepted.retain(|_, is_accepted| !*is_accepted);
    differences.extend(accepted.keys().map(|case| format!("only the schema accepts {case}")));
    assert!(differences.is_empty(), "{differences:#?}");
    let properties = &schema["properties"];
    let protocol = &properties["healthChecks"]["items"]["properties"]["protocol"];
    assert!(HealthCheck::PROTOCOLS.iter().all(|name| allows(protocol, &(*name).into())));
    assert!(
        KillSelection::NAMES
            .iter()
            .all(|name| allows(&properties["killSelection"], &(*name).into()))
    );
}

#[test]
fn schema_defaults_match_the_defaults_of_the_parser() {
    for field in fields(&schema()) {
        let Some(default) = field.rule.get("default") else { continue };
        let read = |value| parse(&field.set_to(value)).ok();
        assert_eq!(read(default), read(&Value::Null), "{}", field.pointer);
    }
}

/// A deserializer that always fails, listing the target struct's field names in the error.
struct FieldNames;

impl<'de> Deserializer<'de> for FieldNames {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("not a struct"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        names: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Error> {
        Err(Error::custom(names.join(" ")))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

#[track_caller]
fn assert_fields<T: DeserializeOwned>(fields: &[Field<'_>], parent: &str) {
    let read = T::deserialize(FieldNames).map(drop).unwrap_err().to_string();
    let places = fields.iter().filter_map(|field| field.pointer.rsplit_once('/'));
    let described: BTreeSet<_> =
        places.filter(|(owner, _)| *owner == parent).map(|(_, name)| name).collect();
    assert_eq!(described, read.split(' ').collect(), "at `{parent}`");
}

#[test]
fn the_schema_names_exactly_the_fields_that_are_read() {
    let schema = schema();
    let all = fields(&schema);
    assert_fields::<posted::PostedApp>(&all, "");
    assert_fields::<posted::PostedCheck>(&all, "/check");
    assert_fields::<posted::PostedExecCheck>(&all, "/check/exec");
    assert_fields::<posted::ExecCommand>(&all, "/check/exec/command");
    assert_fields::<posted::PostedHttpCheck>(&all, "/check/http");
    assert_fields::<posted::PostedTcpCheck>(&all, "/check/tcp");
    assert_fields::<posted::PostedContainer>(&all, "/container");
    assert_fields::<posted::PostedDocker>(&all, "/container/docker");
    assert_fields::<posted::PostedParameter>(&all, "/container/docker/parameters/0");
    assert_fields::<posted::PostedPortMapping>(&all, "/container/docker/portMappings/0");
    assert_fields::<posted::PostedPortMapping>(&all, "/container/portMappings/0");
    assert_fields::<posted::PostedVolume>(&all, "/container/volumes/0");
    assert_fields::<posted::ExternalVolume>(&all, "/container/volumes/0/external");
    assert_fields::<posted::PersistentVolume>(&all, "/container/volumes/0/persistent");
    assert_fields::<posted::PostedFetch>(&all, "/fetch/0");
    assert_fields::<posted::PostedHealthCheck>(&all, "/healthChecks/0");
    assert_fields::<posted::PostedIpAddress>(&all, "/ipAddress");
    assert_fields::<posted::PostedNetwork>(&all, "/networks/0");
    assert_fields::<posted::PostedPortDefinition>(&all, "/portDefinitions/0");
    assert_fields::<posted::PostedReadinessCheck>(&all, "/readinessChecks/0");
    assert_fields::<posted::PostedUpgradeStrategy>(&all, "/upgradeStrategy");
}
