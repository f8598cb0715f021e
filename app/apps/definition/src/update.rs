//! Computes the smallest request that applies the user's edits to a definition.

use serde_json::Value;
use wire::marathon::additions::{
    AUTOSCALE, CONFIG_FILES, DOMAINS, FILE_PERMISSIONS, ON_EVERY_AGENT, SERVICE, spell_out,
};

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
    let edited_members = edited_members.filter_map(|key| {
        let files = || {
            merged_files(
                [(original, &old), (latest, &now), (edited, &new)]
                    .map(|(text, root)| value(text, root, &key)),
            )
        };
        (key == CONFIG_FILES).then(files).flatten().or_else(|| member_text(edited, &new, &key))
    });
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
    let mut body = format!("{{{}}}", members.join(", "));
    // Marathon keeps an addition that even a whole definition leaves out.
    if is_whole
        && ([CONFIG_FILES, FILE_PERMISSIONS, ON_EVERY_AGENT].iter().any(|it| latest.contains(it))
            || [SERVICE, AUTOSCALE, DOMAINS].iter().any(|it| now.member(it).is_some()))
    {
        let mut whole = serde_json::from_str(&body).ok()?;
        spell_out(&mut whole);
        body = whole.to_string();
    }
    Some(Update { body: pretty(&body)?, is_whole })
}

/// The member for the config files, with the latest text of each file that the user has not touched.
fn merged_files([original, mut latest, edited]: [Value; 3]) -> Option<String> {
    for path in
        original.as_object().into_iter().chain([edited.as_object()?]).flat_map(|it| it.keys())
    {
        match edited.get(path) {
            text if text == original.get(path) => {}
            Some(text) => latest[path] = text.clone(),
            None => drop(latest.as_object_mut().map(|it| it.remove(path))),
        }
    }
    latest.is_object().then(|| format!("\"{CONFIG_FILES}\": {latest}"))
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
