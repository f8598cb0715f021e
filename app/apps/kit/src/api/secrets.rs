//! Builds change requests from the forms that set or delete a secret.

use std::fmt;

use kit::api::FailedChange;
use kit::boot::Lang;
use serde_json::{Value, json};
use wire::marathon::App;
use wire::secrets::{List, MAX_BYTES};

use crate::api::Change;
use crate::api::batch::is_id;
use crate::i18n::SecretWords;
use app_definition::Update;

/// Name of the dialog and form that set a secret.
pub const SET: &str = "set-secret";
/// Name of the dialog and form that delete a secret.
pub const DELETE: &str = "delete-secret";
/// Name of the dialog that moves the value of a variable into a secret.
pub const MOVE: &str = "move-to-secret";

/// A secret value to send to Marathon. It is redacted in `Debug` output.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretValue(pub(super) String);

impl fmt::Debug for SecretValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecretValue").finish_non_exhaustive()
    }
}

/// Builds the change that sets a secret, or returns a validation error.
pub fn set(lang: Lang, path: &str, value: &str, restarts: bool) -> Result<Change, &'static str> {
    let path = parse_path(lang, path)?;
    // Browsers submit every line break of a text area as CRLF.
    let value = value.replace("\r\n", "\n");
    if !(1..=MAX_BYTES).contains(&value.len()) {
        return Err(SecretWords::of(lang).bad_value);
    }
    Ok(Change::SetSecret { path, value: SecretValue(value), restarts })
}

/// Builds the changes that store the value of `variable` as a new secret, and make `app` use it.
pub fn moved(
    lang: Lang,
    app: &App,
    variable: &str,
    path: &str,
    existing: &List,
) -> Result<Vec<Change>, &'static str> {
    let (words, path) = (SecretWords::of(lang), parse_path(lang, path)?);
    if existing.secrets.iter().any(|secret| secret.path == path) {
        return Err(words.taken);
    }
    let value = app
        .env
        .get(variable)
        .and_then(Value::as_str)
        .filter(|it| (1..=MAX_BYTES).contains(&it.len()));
    let value = SecretValue(value.ok_or(words.bad_value)?.to_owned());
    let (mut env, mut secrets, mut name) =
        (app.env.clone(), app.secrets.clone(), variable.to_owned());
    while secrets.contains_key(&name) {
        name.push('_');
    }
    env.insert(variable.to_owned(), json!({"secret": name}));
    secrets.insert(name, json!({"source": path}));
    let update =
        Update { body: json!({"env": env, "secrets": secrets}).to_string(), is_whole: false };
    Ok(vec![
        Change::SetSecret { path, value, restarts: false },
        Change::Apply { app: app.id.clone(), is_pod: false, update },
    ])
}

/// Builds the change that deletes a secret, or returns a validation error.
pub fn delete(lang: Lang, path: &str) -> Result<Change, &'static str> {
    Ok(Change::DeleteSecret { path: parse_path(lang, path)? })
}

/// The message to show when Marathon rejects a change to a secret.
pub fn explain(lang: Lang, refusal: &FailedChange) -> String {
    if refusal.locked_by.is_empty() {
        refusal.reason()
    } else {
        SecretWords::of(lang).locked.to_owned()
    }
}

/// Validates a secret's path and makes it absolute. The path goes into a URL, where `..` or `?` would be unsafe.
pub fn parse_path(lang: Lang, input: &str) -> Result<String, &'static str> {
    let path = format!("/{}", input.trim().trim_start_matches('/'));
    let (group, name) = path.rsplit_once('/').unwrap_or_default();
    let is_valid = (group.is_empty() || is_id(group))
        && !name.is_empty()
        && name.trim_matches('.') == name
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    if is_valid { Ok(path) } else { Err(SecretWords::of(lang).bad_path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moving_a_value_keeps_the_other_variables_and_overwrites_no_secret() {
        let app = json!({"id": "/a", "env": {"A": "1", "KEY": "sesame"}, "secrets": {"KEY": {"source": "/old"}}});
        let app: App = serde_json::from_value(app).unwrap();
        let existing = List {
            secrets: vec![serde_json::from_value(json!({"path": "/old", "used_by": []})).unwrap()],
        };
        assert!(moved(Lang::En, &app, "KEY", "old", &existing).is_err());
        let changes = moved(Lang::En, &app, "KEY", "new", &existing).unwrap();
        let [stored, Change::Apply { update, .. }] = &changes[..] else { panic!("{changes:?}") };
        assert_eq!(Ok(stored), set(Lang::En, "/new", "sesame", false).as_ref());
        let expected = json!({"env": {"A": "1", "KEY": {"secret": "KEY_"}},
            "secrets": {"KEY": {"source": "/old"}, "KEY_": {"source": "/new"}}});
        assert_eq!(serde_json::from_str::<Value>(&update.body).unwrap(), expected);
    }

    #[test]
    fn invalid_input_is_rejected_and_debug_output_omits_the_value() {
        for path in ["", "/shop/", "/../db", "/shop/..", "/db?force=true"] {
            assert!(delete(Lang::En, path).is_err(), "{path}");
        }
        for value in [String::new(), "x".repeat(MAX_BYTES + 1)] {
            assert!(set(Lang::En, "db", &value, false).is_err());
        }
        let change = set(Lang::En, "db", "sesame", false).unwrap();
        assert!(!format!("{change:?}").contains("sesame"));
    }
}
