//! Keeps the values of a draft's variables from the eyes of whoever stands behind the user.

use serde_json::Value;
use wire::hidden::HIDDEN;

use crate::json::{set, value_at};

/// The text of an app or a job, with its variables as Configuration shows them.
pub fn masked(text: &str) -> String {
    let (mut shown, mask) = (text.to_owned(), Value::from(HIDDEN).to_string());
    for keys in [&["env"][..], &["task", "env"]] {
        let Some(Value::Object(all)) = value_at(text, keys) else { continue };
        for (name, _) in all.iter().filter(|(_, it)| it.is_string()) {
            shown = set(&shown, &[keys, &[name]].concat(), &mask).unwrap_or(shown);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_hidden_and_the_layout_stays() {
        let env = r#"{"env": {"A":  "tiger", "DB": {"secret": "db"}}}"#;
        for text in [env.to_owned(), format!(r#"{{"task": {env}}}"#)] {
            assert_eq!(masked(&text), text.replace("tiger", "•••"));
        }
    }
}
