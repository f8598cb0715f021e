//! Compares two definitions.

use std::collections::BTreeSet;

use serde_json::Value;

/// A value that differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Path of the value, such as `container.portMappings[0].hostPort`.
    pub path: String,
    /// The old value as JSON; `None` if it was added.
    pub before: Option<String>,
    /// The new value as JSON; `None` if it was removed.
    pub after: Option<String>,
}

/// The values that differ, sorted by path.
pub fn changes(before: &Value, after: &Value) -> Vec<Change> {
    let mut found = Vec::new();
    collect(String::new(), Some(before), Some(after), &mut found);
    found
}

fn collect(path: String, before: Option<&Value>, after: Option<&Value>, found: &mut Vec<Change>) {
    match (before, after) {
        (Some(Value::Object(old)), Some(Value::Object(new))) => {
            let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            for key in keys {
                let dot = if path.is_empty() { "" } else { "." };
                collect(format!("{path}{dot}{key}"), old.get(key), new.get(key), found);
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                collect(format!("{path}[{index}]"), Some(old), Some(new), found);
            }
        }
        (Some(old), Some(new)) if is_same(old, new) => {}
        _ => {
            let text = |value: Option<&Value>| value.map(ToString::to_string);
            found.push(Change { path, before: text(before), after: text(after) });
        }
    }
}

/// Whether two JSON values are equivalent. For example, 32 equals 32.0.
pub(super) fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a == b || a.as_f64() == b.as_f64(),
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b))
        }
        (Value::Object(a), Value::Object(b)) => {
            let has = |(key, value)| b.get(key).is_some_and(|b| is_same(value, b));
            a.len() == b.len() && a.iter().all(has)
        }
        _ => a == b,
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use super::*;

    #[test]
    fn changed_values_are_listed_with_their_paths() {
        let before = json!({"mem": 32, "ports": [{"host": 1}], "env": {"A": "1"}, "cpus": 1});
        let after = json!({"mem": 32.0, "ports": [{"host": 2}], "env": {}, "cpus": 1, "user": "a"});
        let found = changes(&before, &after);
        let paths: Vec<_> = found.iter().map(|change| change.path.as_str()).collect();
        assert_eq!(paths, ["env.A", "ports[0].host", "user"]);
        assert_eq!((found[0].before.as_deref(), &found[0].after), (Some("\"1\""), &None));
    }
}
