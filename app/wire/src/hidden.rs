//! Hides the values of variables and the texts of files: from a viewer always, and from others until they ask.
//!
//! What is hidden depends on the member that it is in, and not on where that member is. So one rule serves an app, a pod, a
//! job in each dialect, and every answer that embeds one. Only in a command line is a password guessed.

mod commands;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub use commands::{masked_arguments, masked_line, masked_text};

/// Shown in place of a hidden value.
pub const HIDDEN: &str = "•••";
/// The same for one that differs from the value that it is compared with.
pub const CHANGED: &str = "••••";

/// What a part of a JSON document holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Other,
    /// Members whose names are the user's own, and so say nothing.
    Names,
    /// Values by name.
    Values,
    /// Objects with a `name` and a `value`, as Chronos has them.
    Pairs,
    Value,
    /// The settings of a domain.
    Settings,
    /// Command lines, options of `docker run`, or URLs.
    Commands,
}

impl Content {
    fn of_member(self, name: &str, member: &Value) -> Self {
        match (self, name) {
            // A reference to a secret has only its name.
            (Self::Values, _) if !member.is_object() => Self::Value,
            (Self::Pairs, "value") | (Self::Settings, "password") => Self::Value,
            (Self::Names | Self::Values | Self::Pairs | Self::Value, _)
            | (_, "labels" | "secrets") => Self::Names,
            (_, "env" | "environment" | "configFiles") if member.is_object() => Self::Values,
            (_, "settings") => Self::Settings,
            (_, "environmentVariables") => Self::Pairs,
            (_, "cmd" | "command" | "args" | "arguments" | "parameters" | "uri" | "uris") => {
                Self::Commands
            }
            (Self::Other | Self::Settings | Self::Commands, _) => self,
        }
    }
}

/// The path of a member or an element of the value at `path`.
pub fn child_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// The name of the variable at `path`, which may be one of an app, of a pod, or of a pod's container.
pub fn variable_of(path: &str) -> Option<&str> {
    path.strip_prefix("env.").or_else(|| in_workload(path).strip_prefix("environment."))
}

/// The name of the config file at `path`.
pub fn file_of(path: &str) -> Option<&str> {
    in_workload(path).strip_prefix("configFiles.")
}

/// `path` from the container of a pod that it leads into, if any.
pub fn in_workload(path: &str) -> &str {
    path.strip_prefix("containers.").and_then(|it| it.split_once('.')).map_or(path, |it| it.1)
}

/// Whether `text` stands for a whole value.
pub fn is_mask(text: &str) -> bool {
    [HIDDEN, CHANGED].contains(&text)
}

/// The value of an option of `docker run`, which can set a variable too.
pub fn masked_option(key: &str, value: &str) -> String {
    match value.split_once('=') {
        Some((name, _)) if matches!(key, "env" | "e") => format!("{name}={HIDDEN}"),
        Some(_) | None => masked_text(value),
    }
}

/// Hides the values in a document of any shape.
pub fn hide(json: &mut Value) {
    hide_in(Content::Other, json);
}

pub fn without_values(json: &Value) -> Value {
    let mut shown = json.clone();
    hide(&mut shown);
    shown
}

fn hide_in(content: Content, json: &mut Value) {
    let is_command = content == Content::Commands;
    match json {
        Value::Null => {}
        _ if content == Content::Value => *json = HIDDEN.into(),
        Value::Object(members) => {
            let text = |name: &str| members.get(name).filter(|_| is_command)?.as_str();
            if let Some(shown) =
                text("key").zip(text("value")).map(|(key, it)| masked_option(key, it))
            {
                members["value"] = shown.into();
            }
            members.iter_mut().for_each(|(name, it)| hide_in(content.of_member(name, it), it));
        }
        Value::Array(items) if is_command && items.iter().all(Value::is_string) => {
            let words = Vec::from_iter(items.iter().filter_map(Value::as_str).map(str::to_owned));
            *json = masked_arguments(&words).into();
        }
        Value::Array(items) => items.iter_mut().for_each(|it| hide_in(content, it)),
        Value::String(text) if is_command => *text = masked_text(text),
        Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// The JSON pointer of the first value in which a mask stands where [`hide`] would put one.
pub fn first_mask(json: &Value) -> Option<String> {
    mask_in(Content::Other, json)
}

fn mask_in(content: Content, json: &Value) -> Option<String> {
    match json {
        Value::Object(members) => members.iter().find_map(|(name, it)| {
            Some(format!("/{name}{}", mask_in(content.of_member(name, it), it)?))
        }),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .find_map(|(at, it)| Some(format!("/{at}{}", mask_in(content, it)?))),
        Value::String(text)
            if matches!(content, Content::Value | Content::Commands) && text.contains(HIDDEN) =>
        {
            commands::has_mask(&text.replace(CHANGED, HIDDEN)).then(String::new)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

/// A definition with its values hidden. One that is different in `other` is [`CHANGED`], so that a comparison of the two
/// still shows it.
pub fn masked<T: Serialize + DeserializeOwned + Default>(definition: &T, other: &T) -> T {
    let [real, other] = [definition, other].map(|it| serde_json::to_value(it).unwrap_or_default());
    let mut shown = without_values(&real);
    mark_changed(&mut shown, &real, &other);
    // The server keeps the order of members and the browser sorts them, and both must render the same page.
    shown.sort_all_objects();
    serde_json::from_value(shown).unwrap_or_default()
}

fn mark_changed(shown: &mut Value, real: &Value, other: &Value) {
    match shown {
        Value::Object(members) => {
            members.iter_mut().for_each(|(name, it)| mark_changed(it, &real[name], &other[name]));
        }
        Value::Array(items) => {
            items
                .iter_mut()
                .enumerate()
                .for_each(|(at, it)| mark_changed(it, &real[at], &other[at]));
        }
        Value::String(text) if real != text.as_str() && other.is_string() && real != other => {
            *text = text.replacen(HIDDEN, CHANGED, 1);
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::marathon::App;

    #[test]
    fn every_value_is_hidden_wherever_it_is_embedded_and_its_mask_is_recognised() {
        let (value, url) = ("hunter2", "postgres://u:hunter2@db/x");
        for app in [
            json!({"env": {"SMTP_AUTH": value}}),
            json!({"env": {"labels": value, "secret": value}}),
            json!({"containers": [{"environment": {"A": value}, "configFiles": {"/a": value}}]}),
            json!({"service": {"hooks": {"preStop": [{"env": {"A": value}}]}}}),
            json!({"run": {"env": {"A": value}}}),
            json!({"environmentVariables": [{"name": "A", "value": value}]}),
            json!({"container": {"docker": {"parameters": [{"key": "env", "value": "A=hunter2"}]}}}),
            json!({"fetch": [{"uri": url}]}),
            json!({"cmd": "PGPASSWORD=hunter2 psql"}),
            json!({"healthChecks": [{"command": {"value": "redis-cli -a hunter2 ping"}}]}),
            json!({"args": ["redis-server", "--requirepass", value]}),
            json!({"args": ["/bin/mysql", "db", "-phunter2"]}),
            json!({"args": ["curl", "-sSu", "a:hunter2"]}),
            json!({"args": ["curl", "--user=a:hunter2"]}),
        ] {
            let answer = json!({"plan": {"target": {"apps": [app]}}});
            let shown = without_values(&answer);
            assert!(!shown.to_string().contains(value), "{shown}");
            assert!(first_mask(&shown).is_some() && first_mask(&answer).is_none(), "{shown}");
        }
    }

    #[test]
    fn names_references_and_labels_stay() {
        let app = json!({
            "cmd": "echo •••",
            "env": {"DB": {"secret": "env"}},
            "secrets": {"env": {"source": "/shop/db"}},
            "labels": {"env": "prod", "command": "a --token b"},
        });
        assert_eq!((without_values(&app), first_mask(&app)), (app, None));
    }

    #[test]
    fn a_changed_value_is_hidden_and_still_differs() {
        let app = |value: &str| -> App {
            serde_json::from_value(json!({"env": {"A": value, "B": "same"}})).unwrap()
        };
        let (old, shown) = (masked(&app("old"), &app("old")), masked(&app("new"), &app("old")));
        assert_eq!(json!(shown.env), json!({"A": CHANGED, "B": HIDDEN}));
        assert_eq!(masked(&shown, &old), shown);
    }
}
