//! Computes the smallest request that applies the user's edits to a definition.

use serde_json::Value;

use super::compare::is_same;
use crate::json::{Node, parse, pretty, value_at};

/// JSON members that are never sent. `id` is left out because it is already in the URL. `version` is left out because
/// it would make Marathon roll back to that version.
const NOT_SENT: [&str; 2] = ["id", "version"];

/// An app update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Update {
    /// The changed members as JSON, or the whole definition.
    pub body: String,
    /// Whether the body replaces the whole definition. A full replacement is the only way to remove a member, because
    /// Marathon merges a partial body into the existing definition.
    pub is_whole: bool,
}

/// The update that applies the user's edits; `None` if there are none.
///
/// `original` is the definition before editing, `edited` is the result, and `latest` is the app's current definition.
/// Members that the user did not touch keep their value from `latest`, which preserves concurrent changes.
pub fn update(original: &str, latest: &str, edited: &str) -> Option<Update> {
    let (old, new, now) = (parse(original)?, parse(edited)?, parse(latest)?);
    let differs = |key: &str| !is_same(&value(original, &old, key), &value(edited, &new, key));
    let names = |root: &Node| -> Vec<String> {
        let keys = root.members().iter().map(|member| member.key.clone());
        keys.filter(|key| !NOT_SENT.contains(&key.as_str())).collect()
    };
    let is_whole = names(&old).iter().any(|key| new.member(key).is_none());
    let edited_members = names(&new).into_iter().filter(|key| differs(key));
    let edited_members = edited_members.filter_map(|key| member_text(edited, &new, &key));
    let mut members: Vec<String> = edited_members.collect();
    if members.is_empty() && !is_whole {
        return None;
    }
    // Marathon takes no part of a pod.
    let is_whole = is_whole || old.member("containers").is_some();
    if is_whole {
        let untouched = names(&now).into_iter().filter(|key| !differs(key));
        members.extend(untouched.filter_map(|key| member_text(latest, &now, &key)));
    }
    let body = pretty(&format!("{{{}}}", members.join(", ")))?;
    Some(Update { body, is_whole })
}

/// The source text of the JSON member `key`, with its original formatting.
fn member_text(text: &str, root: &Node, key: &str) -> Option<String> {
    let member = root.member(key)?;
    Some(format!("{}: {}", &text[member.key_span.clone()], &text[member.value.span.clone()]))
}

fn value(text: &str, root: &Node, key: &str) -> Value {
    let member = root.member(key);
    let value =
        member.and_then(|member| serde_json::from_str(&text[member.value.span.clone()]).ok());
    value.unwrap_or_default()
}

/// Whether the definition in `text` names an app other than `id`.
pub fn is_other_app(id: &str, text: &str) -> bool {
    match value_at(text, &["id"]) {
        Some(Value::String(named)) => named.trim_matches('/') != id.trim_matches('/'),
        Some(_) | None => false,
    }
}
