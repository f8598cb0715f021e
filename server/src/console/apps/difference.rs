//! Compares two definitions of an application.

use marathon_core::render;
use marathon_core::run_spec::VersionedRunSpec;
use serde_json::Value;
use wire::console::{AppChange, ChangeKind, FieldChange};

/// Fields that hold timestamps or runtime state rather than the definition itself.
const NOT_DEFINED: [&str; 12] = [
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
/// Longest value shown, in characters; longer ones are cut.
const LONGEST: usize = 120;
/// The value of an environment variable is hidden when its name contains one of these words.
const SECRETS: [&str; 6] = ["PASS", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "PRIVATE"];
/// Shown in place of a hidden value.
const HIDDEN: &str = "•••";

/// JSON of a stored definition, as API clients see it.
pub(super) fn json(definition: &VersionedRunSpec) -> Value {
    serde_json::to_value(render::definition(&definition.spec)).unwrap_or_default()
}

/// Describes how `app` changed from definition `before` to definition `after`.
pub(super) fn change(app: &str, before: Option<&Value>, after: Option<&Value>) -> AppChange {
    let (kind, fields) = match (before, after) {
        (None, _) => (ChangeKind::Created, Vec::new()),
        (Some(_), None) => (ChangeKind::Removed, Vec::new()),
        (Some(before), Some(after)) => {
            let mut fields = Vec::new();
            compare("", Some(before), Some(after), &mut fields);
            // Put `instances` first: it is what most deployments change.
            fields.sort_by_key(|field| field.path != "instances");
            fields.truncate(AppChange::FIELDS);
            let is_same = fields.is_empty();
            (if is_same { ChangeKind::Restarted } else { ChangeKind::Changed }, fields)
        }
    };
    AppChange { app: app.to_owned(), kind, fields }
}

/// Collects every leaf in which two values differ; arrays of equal length are compared element by element.
fn compare(path: &str, from: Option<&Value>, to: Option<&Value>, found: &mut Vec<FieldChange>) {
    if from == to {
        return;
    }
    match (from, to) {
        (Some(Value::Object(old)), Some(Value::Object(new))) => {
            let added = new.keys().filter(|name| !old.contains_key(*name));
            for name in old.keys().chain(added) {
                if !path.is_empty() || !NOT_DEFINED.contains(&name.as_str()) {
                    compare(&below(path, name), old.get(name), new.get(name), found);
                }
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() => {
            for (at, (old, new)) in old.iter().zip(new).enumerate() {
                compare(&below(path, &at.to_string()), Some(old), Some(new), found);
            }
        }
        _ => {
            let value = |value: Option<&Value>| value.map(|value| text(path, value));
            found.push(FieldChange { path: path.to_owned(), from: value(from), to: value(to) });
        }
    }
}

/// The path of a member or an element of the value at `path`.
fn below(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

fn text(path: &str, value: &Value) -> String {
    let value = without_secrets(path, value);
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match text.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// The value with all nested secrets redacted. A diff may contain a whole object, such as a newly added `env`.
fn without_secrets(path: &str, value: &Value) -> Value {
    if path.strip_prefix("env.").is_some_and(is_secret) {
        return Value::from(HIDDEN);
    }
    match value {
        Value::Object(members) => {
            let member = |(name, value): (&String, &Value)| {
                (name.clone(), without_secrets(&below(path, name), value))
            };
            Value::Object(members.iter().map(member).collect())
        }
        Value::Array(items) => {
            let item =
                |(at, item): (usize, &Value)| without_secrets(&below(path, &at.to_string()), item);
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn told(change: &AppChange) -> Vec<(&str, Option<&str>, Option<&str>)> {
        let fields = change.fields.iter();
        fields.map(|it| (it.path.as_str(), it.from.as_deref(), it.to.as_deref())).collect()
    }

    #[test]
    fn only_what_differs_is_told_and_the_instances_first() {
        let before = json!({"cmd": "a", "env": {"A": "1", "DB_PASSWORD": "old"}, "instances": 1,
            "container": {"portMappings": [{"containerPort": 80, "hostPort": 9}]}, "version": "x"});
        let after = json!({"cmd": "a", "env": {"A": "1", "DB_PASSWORD": "new", "B": "2"}, "instances": 3,
            "container": {"portMappings": [{"containerPort": 80, "hostPort": 0}]}, "version": "y"});
        let change = change("/a", Some(&before), Some(&after));
        assert_eq!(change.kind, ChangeKind::Changed);
        let mut fields = told(&change);
        assert_eq!(fields.remove(0), ("instances", Some("1"), Some("3")));
        fields.sort_unstable();
        assert_eq!(
            fields,
            [
                ("container.portMappings.0.hostPort", Some("9"), Some("0")),
                ("env.B", None, Some("2")),
                ("env.DB_PASSWORD", Some("•••"), Some("•••")),
            ]
        );
    }

    #[test]
    fn secrets_stay_hidden_when_the_first_variable_comes_or_the_last_one_goes() {
        let without = json!({"cmd": "a"});
        let with = json!({"cmd": "a", "env": {"DB_PASSWORD": "sesame"}});
        let hidden = Some(r#"{"DB_PASSWORD":"•••"}"#);
        let told_of = |before, after| change("/a", Some(before), Some(after));
        assert_eq!(told(&told_of(&without, &with)), [("env", None, hidden)]);
        assert_eq!(told(&told_of(&with, &without)), [("env", hidden, None)]);
    }

    #[test]
    fn a_secret_is_known_by_its_whole_name_and_also_as_an_option_of_docker() {
        let with = |value: &str| {
            let option = json!({"key": "env", "value": format!("API_TOKEN={value}")});
            json!({
                "env": {"db.password.old": value},
                "container": {"docker": {"parameters": [option]}},
            })
        };
        let change = change("/a", Some(&with("sesame")), Some(&with("simsim")));
        let mut fields = told(&change);
        fields.sort_unstable();
        let option = Some("API_TOKEN=•••");
        assert_eq!(
            fields,
            [
                ("container.docker.parameters.0.value", option, option),
                ("env.db.password.old", Some("•••"), Some("•••")),
            ]
        );
    }

    #[test]
    fn an_application_comes_goes_or_starts_anew() {
        let definition = json!({"cmd": "a"});
        let kind = |before, after| change("/a", before, after).kind;
        assert_eq!(kind(None, Some(&definition)), ChangeKind::Created);
        assert_eq!(kind(Some(&definition), None), ChangeKind::Removed);
        assert_eq!(kind(Some(&definition), Some(&definition)), ChangeKind::Restarted);
    }

    #[test]
    fn long_values_are_cut_between_characters() {
        let (before, after) = (json!({"cmd": "短"}), json!({"cmd": "长".repeat(500)}));
        let change = change("/a", Some(&before), Some(&after));
        assert_eq!(change.fields[0].to.as_ref().unwrap().chars().count(), LONGEST + 1);
    }
}
