//! Compares two definitions of an app, field by field.
//!
//! Invariant: no value that looks like a secret appears in the result.

use serde_json::Value;
use wire::changes::Difference;

use crate::render;
use crate::run_spec::VersionedRunSpec;

/// Fields that hold timestamps or runtime state rather than the definition itself.
const IGNORED_FIELDS: [&str; 12] = [
    "id",
    "version",
    "versionInfo",
    "tasks",
    "tasksStaged",
    "tasksRunning",
    "tasksHealthy",
    "tasksUnhealthy",
    "deployments",
    "lastTaskFailure",
    "readinessCheckResults",
    "taskStats",
];
/// If an environment variable's name contains one of these words, the variable's value is hidden.
const SECRETS: [&str; 6] = ["PASS", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "PRIVATE"];
/// Shown in place of a hidden value.
const HIDDEN: &str = "•••";

/// JSON of a stored definition, as API clients see it.
pub fn json(definition: &VersionedRunSpec) -> Value {
    serde_json::to_value(render::definition(&definition.spec)).unwrap_or_default()
}

/// The fields in which two definitions differ.
pub fn between(before: &Value, after: &Value) -> Vec<Difference> {
    let mut fields = Vec::new();
    compare("", Some(before), Some(after), &mut fields);
    // Put `instances` first: it is what most deployments change.
    fields.sort_by_key(|field| field.path != "instances");
    fields
}

/// Collects every leaf in which two values differ; arrays of equal length are compared element by element.
fn compare(path: &str, from: Option<&Value>, to: Option<&Value>, found: &mut Vec<Difference>) {
    if from == to {
        return;
    }
    match (from, to) {
        (Some(Value::Object(old)), Some(Value::Object(new))) if !path.starts_with("env.") => {
            let added = new.keys().filter(|name| !old.contains_key(*name));
            for name in old.keys().chain(added) {
                if !path.is_empty() || !IGNORED_FIELDS.contains(&name.as_str()) {
                    compare(&child_path(path, name), old.get(name), new.get(name), found);
                }
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                compare(&child_path(path, &index.to_string()), Some(old), Some(new), found);
            }
        }
        _ => {
            let value = |value: Option<&Value>| value.map(|value| without_secrets(path, value));
            found.push(Difference { path: path.to_owned(), before: value(from), after: value(to) });
        }
    }
}

/// The path of a member or an element of the value at `path`.
fn child_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// Returns `value` with all secrets redacted, including nested ones. Nested values matter because a diff may contain a
/// whole object, such as a newly added `env`.
pub fn without_secrets(path: &str, value: &Value) -> Value {
    // A secret reference is safe to show: it holds the secret's name, not its value.
    if path.starts_with("env.")
        && let Some(name) = value.get("secret")
    {
        return serde_json::json!({"secret": name});
    }
    if path.strip_prefix("env.").is_some_and(is_secret) {
        return Value::from(HIDDEN);
    }
    match value {
        Value::Object(members) => {
            let member = |(name, value): (&String, &Value)| {
                (name.clone(), without_secrets(&child_path(path, name), value))
            };
            Value::Object(members.iter().map(member).collect())
        }
        Value::Array(items) => {
            let item = |(index, item): (usize, &Value)| {
                without_secrets(&child_path(path, &index.to_string()), item)
            };
            Value::Array(items.iter().enumerate().map(item).collect())
        }
        // `--env NAME=VALUE` among the options of `docker run` sets a variable too.
        Value::String(text) if path.starts_with("container.docker.parameters.") => {
            match text.split_once('=') {
                Some((name, _)) if is_secret(name) => Value::from(format!("{name}={HIDDEN}")),
                Some(_) | None => value.clone(),
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => value.clone(),
    }
}

/// Whether a variable with this name probably holds a secret.
fn is_secret(name: &str) -> bool {
    let name = name.to_uppercase();
    SECRETS.iter().any(|part| name.contains(part))
}
