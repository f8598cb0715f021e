//! The one rule by which the values of a definition that look like passwords are hidden, in the API's differences and on
//! every page of the consoles.

mod in_files;
mod in_values;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub use in_files::{has_hidden_line, masked_file};
pub use in_values::{masked_line, masked_text};

/// If an environment variable's name contains one of these words, the variable's value is hidden.
const SECRETS: [&str; 7] = ["PASS", "_PW", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "PRIVATE"];
/// Shown in place of a hidden value.
pub const HIDDEN: &str = "•••";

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

/// Returns `value` with all secrets redacted, including nested ones. Nested values matter because a diff may contain a
/// whole object, such as a newly added `env`.
pub fn without_secrets(path: &str, value: &Value) -> Value {
    // A secret reference is safe to show: it holds the secret's name, not its value.
    if variable_of(path).is_some()
        && let Some(name) = value.get("secret")
    {
        return serde_json::json!({"secret": name});
    }
    let of_hook = || Some(path.strip_prefix("service.hooks.")?.split_once(".env.")?.1);
    if variable_of(path).or_else(of_hook).is_some_and(|it| holds_secret(it, value)) {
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
                let before = items[..index].last().and_then(Value::as_str);
                match before.zip(item.as_str()) {
                    Some((before, text)) => in_values::masked_argument(
                        items[0].as_str().unwrap_or_default(),
                        before,
                        text,
                    )
                    .into(),
                    _ => without_secrets(&child_path(path, &index.to_string()), item),
                }
            };
            Value::Array(items.iter().enumerate().map(item).collect())
        }
        Value::String(text) if file_of(path).is_some() => masked_file(text, None).into(),
        Value::String(text) if let Some(name) = in_workload(path).strip_prefix("labels.") => {
            masked_label(name, text).into()
        }
        // `--env NAME=VALUE` among the options of `docker run` sets a variable too.
        Value::String(text) if path.starts_with("container.docker.parameters.") => {
            match text.split_once('=') {
                Some((name, _)) if is_secret(name) => Value::from(format!("{name}={HIDDEN}")),
                Some(_) | None => masked_text(text).into(),
            }
        }
        Value::String(text) => masked_text(text).into(),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

/// The value of a label without its passwords.
pub fn masked_label(name: &str, value: &str) -> String {
    if is_secret_label(name) { HIDDEN.to_owned() } else { masked_text(value) }
}

/// The words for variables would also hide `partition-key` and `passHostHeader`.
fn is_secret_label(name: &str) -> bool {
    in_files::names_secret(name) || (name.starts_with("HAPROXY_") && name.ends_with("_AUTH"))
}

/// The JSON pointer of the first value in which a mask stands where [`without_secrets`] would put one.
pub fn first_mask(json: &Value) -> Option<String> {
    mask_below("", json)
}

/// `name` is that of the member, or the item before this one.
fn mask_below(name: &str, json: &Value) -> Option<String> {
    match json {
        Value::Object(members) => {
            members.iter().find_map(|(name, it)| Some(format!("/{name}{}", mask_below(name, it)?)))
        }
        Value::Array(items) => items.iter().enumerate().find_map(|(at, it)| {
            let before = items[..at].last().and_then(Value::as_str).unwrap_or_default();
            Some(format!("/{at}{}", mask_below(before, it)?))
        }),
        Value::String(text) if text.contains(HIDDEN) => {
            let text = text.replace("••••", HIDDEN);
            let is_mask = match text.strip_suffix(HIDDEN) {
                Some("") => is_secret(name) || is_secret_label(name) || name.starts_with('-'),
                Some("-p" | "-u" | "-a" | "--user=") => true,
                Some(setting) if setting.ends_with('=') && is_secret(setting) => true,
                _ => has_hidden_line(&text) || in_values::has_mask(&text),
            };
            is_mask.then(String::new)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

/// Whether a variable with this name probably holds a secret.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_uppercase();
    SECRETS.iter().any(|part| name.contains(part))
}

/// Whether a variable probably holds a secret. By the convention of many images, `PASSWORD_FILE` only says where one is.
pub fn holds_secret(name: &str, value: &Value) -> bool {
    let is_path = value.as_str().is_some_and(|it| it.starts_with('/'));
    is_secret(name) && !(is_path && name.to_uppercase().ends_with("_FILE"))
}

/// A definition with its secrets hidden. One that has another value in `other` gets a fourth dot, so that a comparison of the
/// two still shows that it has changed.
pub fn masked<T: Serialize + DeserializeOwned + Default>(definition: &T, other: &T) -> T {
    let [real, other] = [definition, other].map(|it| serde_json::to_value(it).unwrap_or_default());
    let mut shown = without_secrets("", &real);
    mark_changed("", &mut shown, &real, &other);
    serde_json::from_value(shown).unwrap_or_default()
}

fn mark_changed(path: &str, shown: &mut Value, real: &Value, other: &Value) {
    match shown {
        Value::Object(members) => {
            members.iter_mut().for_each(|(name, it)| {
                mark_changed(&child_path(path, name), it, &real[name], &other[name])
            });
        }
        Value::Array(items) => {
            items.iter_mut().enumerate().for_each(|(at, it)| {
                mark_changed(&child_path(path, &at.to_string()), it, &real[at], &other[at])
            });
        }
        Value::String(text) if file_of(path).is_some() => {
            *text = masked_file(real.as_str().unwrap_or_default(), other.as_str());
        }
        Value::String(text) if real != text.as_str() && other.is_string() && real != other => {
            *text = text.replacen(HIDDEN, "••••", 1);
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
    fn the_password_of_a_hook_is_hidden() {
        let service = |password| json!({"hooks": {"preStop": [{"env": {"A": "a", "DB_PASSWORD": password}}]}});
        assert_eq!(without_secrets("service", &service("tiger")), service(HIDDEN));
    }

    #[test]
    fn the_path_of_a_file_with_a_password_is_shown() {
        let env = json!({"DB_PASSWORD_FILE": "/run/secrets/db", "KEY_FILE": "hunter2", "KEY": "/hunter2"});
        let shown =
            json!({"DB_PASSWORD_FILE": "/run/secrets/db", "KEY_FILE": HIDDEN, "KEY": HIDDEN});
        assert_eq!(without_secrets("env", &env), shown);
    }

    #[test]
    fn a_changed_password_is_hidden_and_still_differs() {
        let app = |value: &str| -> App {
            serde_json::from_value(
                json!({"env": {"A": value, "DB_PASSWORD": value, "KEY": "same"}}),
            )
            .unwrap()
        };
        let shown = masked(&app("new"), &app("old"));
        assert_eq!(json!(shown.env), json!({"A": "new", "DB_PASSWORD": "••••", "KEY": "•••"}));
    }

    #[test]
    fn a_password_is_hidden_in_every_member_and_its_mask_is_recognised() {
        let url = "postgres://u:hunter2@db/x";
        for app in [
            json!({"env": {"DATABASE_URL": url}}),
            json!({"env": {"PASS": "hunter2"}}),
            json!({"env": {"DB_PW": "hunter2"}}),
            json!({"labels": {"a": url}}),
            json!({"labels": {"db.password": "hunter2"}}),
            json!({"labels": {"HAPROXY_0_AUTH": "ann:hunter2"}}),
            json!({"fetch": [{"uri": url}]}),
            json!({"cmd": "PGPASSWORD=hunter2 psql"}),
            json!({"args": ["redis-server", "--requirepass", "hunter2"]}),
            json!({"args": ["/bin/mysql", "db", "-phunter2"]}),
            json!({"args": ["curl", "-s", "-u", "a:hunter2"]}),
            json!({"args": ["curl", "-sSu", "a:hunter2"]}),
            json!({"args": ["curl", "--user=a:hunter2"]}),
            json!({"env": {"MYSQL_PWD": "hunter2"}}),
            json!({"configFiles": {"/a": "#!/bin/sh\nmysql -phunter2 db\n"}}),
            json!({"configFiles": {"/a": url}}),
            json!({"container": {"docker": {"parameters": [{"key": "env", "value": "MY_KEY=hunter2"}]}}}),
        ] {
            let shown = without_secrets("", &app);
            assert!(!shown.to_string().contains("hunter2"), "{shown}");
            assert!(first_mask(&shown).is_some() && first_mask(&app).is_none(), "{shown}");
        }
        assert_eq!(first_mask(&json!({"cmd": "echo •••", "env": {"DOTS": "•••"}})), None);
    }
}
