//! Compares two definitions of an app, field by field.
//!
//! Invariant: no value that looks like a secret appears in the result.

use serde_json::Value;
use wire::changes::Difference;
use wire::hidden::{child_path, file_of, in_workload, masked_file, variable_of, without_secrets};
use wire::marathon::additions::CONFIG_FILES;

use crate::VersionedRunSpec;
use crate::render;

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

/// JSON of a stored definition, with the additions.
pub fn json(definition: &VersionedRunSpec) -> Value {
    render::json(&definition.spec)
}

/// The fields in which two definitions differ.
pub fn between(before: &Value, after: &Value) -> Vec<Difference> {
    let mut fields = Vec::new();
    compare("", Some(before), Some(after), &mut fields);
    // Put `instances` first: it is what most deployments change.
    fields.sort_by_key(|field| !matches!(field.path.as_str(), "instances" | "scaling.instances"));
    fields
}

/// Collects every leaf in which two values differ; arrays of equal length are compared element by element.
fn compare(path: &str, from: Option<&Value>, to: Option<&Value>, found: &mut Vec<Difference>) {
    if from == to {
        return;
    }
    // The first file and the last one are differences of their own, like any other.
    let no_files = (in_workload(path) == CONFIG_FILES).then(|| serde_json::json!({}));
    match (from.or(no_files.as_ref()), to.or(no_files.as_ref())) {
        (Some(Value::String(old)), Some(Value::String(new))) if file_of(path).is_some() => {
            let [before, after] = [old, new].map(|it| Some(masked_file(it, Some(old)).into()));
            found.push(Difference { path: path.to_owned(), before, after });
        }
        (Some(Value::Object(old)), Some(Value::Object(new))) if variable_of(path).is_none() => {
            let added = new.keys().filter(|name| !old.contains_key(*name));
            for name in old.keys().chain(added) {
                if !path.is_empty() || !IGNORED_FIELDS.contains(&name.as_str()) {
                    compare(&child_path(path, name), old.get(name), new.get(name), found);
                }
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new)))
            if old.len() == new.len() && !has_secret_argument(old) && !has_secret_argument(new) =>
        {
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

/// Such a list is shown whole, since only the items before tell that one is a password.
fn has_secret_argument(list: &[Value]) -> bool {
    let alone = || list.iter().map(|it| without_secrets("", it)).collect::<Value>();
    list.iter().all(Value::is_string) && without_secrets("", &list.into()) != alone()
}
