//! Keeps the passwords in a draft's variables from the eyes of whoever stands behind the user.

use serde_json::Value;
use wire::hidden::without_secrets;

use crate::json::{set, value_at};

/// Whether Configuration would hide this variable, or a part of it.
pub fn is_hidden(name: &str, value: &str) -> bool {
    without_secrets(&format!("env.{name}"), &value.into()) != value
}

/// The text of an app or a job, with its variables as Configuration shows them.
pub fn masked(text: &str) -> String {
    let mut shown = text.to_owned();
    for keys in [&["env"][..], &["task", "env"]] {
        let Some(Value::Object(all)) = value_at(text, keys) else { continue };
        for (name, value) in all.iter().filter(|(_, it)| it.is_string()) {
            let hidden = without_secrets(&format!("env.{name}"), value);
            if hidden != *value {
                shown =
                    set(&shown, &[keys, &[name]].concat(), &hidden.to_string()).unwrap_or(shown);
            }
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_hidden_by_its_name_and_inside_a_url() {
        let env = r#"{"env": {"A":  "1", "URL": "postgres://site:tiger@db/site", "DB_PASSWORD": "tiger"}}"#;
        for text in [env.to_owned(), format!(r#"{{"task": {env}}}"#)] {
            assert_eq!(masked(&text), text.replace("tiger", "•••"));
        }
        assert!(is_hidden("URL", "redis://:tiger@db") && !is_hidden("URL", "redis://db"));
    }
}
