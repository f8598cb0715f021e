//! Translates between our jobs and those of Metronome and Chronos.
//!
//! **Invariant:** a client that reads a job in one of these forms and writes it back changes only what it has changed
//! itself. What its form cannot express stays.

pub mod chronos;
pub mod metronome;

use run_spec::{InvalidDefinition, read};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use wire::jobs as json;

use crate::JobId;

type Result<T> = std::result::Result<T, InvalidDefinition>;

/// An id with dots between its groups: `shop.export`.
pub fn dotted(id: &JobId) -> String {
    id.as_str()[1..].replace('/', ".")
}

/// Reads JSON as a `T`.
///
/// # Errors
/// With the path of each member that does not fit.
pub fn typed<T: DeserializeOwned>(json: &Value) -> Result<T> {
    if !json.is_object() {
        return Err(InvalidDefinition::rule("/", "must be an object {…}"));
    }
    read(json.to_string().as_bytes())
}

/// Applies to `stored` what differs between the translations of what a client was `shown` and what it has `sent`.
fn merged(stored: &json::Definition, shown: &Value, sent: &Value) -> Result<json::Definition> {
    let mut json = json!(stored);
    apply(&mut json, shown, sent);
    typed(&json)
}

fn apply(target: &mut Value, shown: &Value, sent: &Value) {
    let (Value::Object(members), Value::Object(old), Value::Object(new)) =
        (&mut *target, shown, sent)
    else {
        return sent.clone_into(target);
    };
    members.retain(|name, _| new.contains_key(name) || !old.contains_key(name));
    for (name, value) in new.iter().filter(|(name, value)| shown[name] != **value) {
        apply(members.entry(name).or_insert(Value::Null), &shown[name], value);
    }
}

/// An object without its members that are null, false, or an empty list or object.
fn lean(mut object: Value) -> Value {
    let is_empty = |it: &Value| {
        it.is_null()
            || *it == false
            || *it == json!([])
            || it.as_object().is_some_and(Map::is_empty)
    };
    object.as_object_mut().into_iter().for_each(|all| all.retain(|_, it| !is_empty(it)));
    object
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Replaces the beginning of each path of an error by the first pair of ours and theirs that fits.
fn renamed(error: InvalidDefinition, paths: &[(&str, &str)]) -> InvalidDefinition {
    error.renamed(|path| {
        let theirs = paths
            .iter()
            .find_map(|(ours, theirs)| Some(format!("{theirs}{}", path.strip_prefix(ours)?)));
        theirs.filter(|it| !it.is_empty()).unwrap_or_else(|| path.to_owned())
    })
}

#[cfg(test)]
mod tests;
