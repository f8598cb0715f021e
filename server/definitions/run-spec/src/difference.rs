//! Compares two definitions of an app, field by field.

use serde_json::Value;
use serde_json::value::Index;
use wire::changes::Difference;
use wire::hidden::{child_path, in_workload, variable_of, without_values};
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

/// [`between`] or [`with_values`].
pub type Compare = fn(&Value, &Value) -> Vec<Difference>;

/// A part of one definition, and what is shown of it.
#[derive(Clone, Copy)]
struct Side<'a> {
    real: &'a Value,
    shown: &'a Value,
}

impl<'a> Side<'a> {
    fn plain(real: &'a Value) -> Self {
        Self { real, shown: real }
    }

    fn get(self, index: impl Index + Copy) -> Option<Self> {
        Some(Self { real: self.real.get(index)?, shown: self.shown.get(index)? })
    }
}

/// The fields in which two definitions differ, without the values of variables and files.
pub fn between(before: &Value, after: &Value) -> Vec<Difference> {
    let [old, new] = [before, after].map(without_values);
    of_sides(Side { real: before, shown: &old }, Side { real: after, shown: &new })
}

/// The same with those values, for somebody who has asked for them.
pub fn with_values(before: &Value, after: &Value) -> Vec<Difference> {
    of_sides(Side::plain(before), Side::plain(after))
}

fn of_sides(before: Side<'_>, after: Side<'_>) -> Vec<Difference> {
    let mut fields = Vec::new();
    compare("", Some(before), Some(after), &mut fields);
    // Put `instances` first: it is what most deployments change.
    fields.sort_by_key(|field| !matches!(field.path.as_str(), "instances" | "scaling.instances"));
    fields
}

/// Collects every leaf in which two values differ; arrays of equal length are compared element by element.
fn compare(path: &str, from: Option<Side<'_>>, to: Option<Side<'_>>, found: &mut Vec<Difference>) {
    if from.map(|it| it.real) == to.map(|it| it.real) {
        return;
    }
    // The first file and the last one are differences of their own, like any other.
    let empty = serde_json::json!({});
    let none = (in_workload(path) == CONFIG_FILES).then(|| Side::plain(&empty));
    match from.or(none).zip(to.or(none)).map(|(old, new)| (old, new, old.real, new.real)) {
        Some((from, to, Value::Object(old), Value::Object(new))) if variable_of(path).is_none() => {
            let added = new.keys().filter(|name| !old.contains_key(*name));
            for name in old.keys().chain(added) {
                if !path.is_empty() || !IGNORED_FIELDS.contains(&name.as_str()) {
                    compare(&child_path(path, name), from.get(name), to.get(name), found);
                }
            }
        }
        Some((from, to, Value::Array(old), Value::Array(new)))
            if old.len() == new.len() && from.shown.is_array() && to.shown.is_array() =>
        {
            for at in 0..old.len() {
                compare(&child_path(path, &at.to_string()), from.get(at), to.get(at), found);
            }
        }
        _ => {
            let [before, after] = [from, to].map(|side| side.map(|it| it.shown.clone()));
            found.push(Difference { path: path.to_owned(), before, after });
        }
    }
}
