//! Translates between our jobs and those of Metronome and Chronos.
//!
//! **Invariant:** a client that reads a job in one of these forms and writes it back changes only what it has changed
//! itself. What its form cannot express stays.

pub mod chronos;
pub mod metronome;

use model::Timestamp;
use run_spec::InvalidDefinition;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use wire::jobs as json;
use wording::Lang;

use crate::{Job, JobId};

type Result<T> = std::result::Result<T, InvalidDefinition>;

/// Whose form a job is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    Own,
    Metronome,
    Chronos,
}

impl Dialect {
    /// `None` if the JSON does not look like a job at all.
    pub fn of(posted: &Value) -> Option<Self> {
        let has = |name| posted.get(name).is_some();
        if has("task") || (!has("run") && (has("schedules") || has("after"))) {
            Some(Self::Own)
        } else if has("run") {
            Some(Self::Metronome)
        } else {
            let is_job = has("command") || has("schedule") || has("parents");
            (has("name") && !has("id") && is_job).then_some(Self::Chronos)
        }
    }

    /// An error about our definition, with the names of this dialect.
    pub fn renamed(self, error: InvalidDefinition) -> InvalidDefinition {
        match self {
            Self::Own => error,
            Self::Metronome => metronome::renamed(error),
            Self::Chronos => chronos::renamed(error),
        }
    }
}

/// The definition that results from a job in any dialect, whichever way it comes in.
///
/// # Errors
/// If the API of its dialect would refuse its form.
pub fn read(posted: &Value, old: Option<&Job>, now: Timestamp) -> Result<json::Definition> {
    match Dialect::of(posted) {
        Some(Dialect::Metronome) => metronome::read_job(posted, old),
        Some(Dialect::Chronos) => chronos::read_job(posted, old, now),
        Some(Dialect::Own) | None => {
            let mut own = posted.clone();
            let lists = ["labels", "schedules", "after", "dependencies"];
            let is_given =
                |name: &String, it: &mut Value| !it.is_null() || !lists.contains(&name.as_str());
            own.as_object_mut().into_iter().for_each(|all| all.retain(is_given));
            typed(&own)
        }
    }
}

/// A sentence for each part of a posted job that has no effect.
pub fn warnings(posted: &Value) -> Vec<String> {
    if Dialect::of(posted) == Some(Dialect::Chronos) {
        chronos::warnings(posted)
    } else {
        Vec::new()
    }
}

/// What is doubtful about the schedules of a job in our own form.
pub fn doubts(lang: Lang, posted: &Value) -> Vec<String> {
    let own = items(&posted["schedules"]).filter(|_| Dialect::of(posted) == Some(Dialect::Own));
    own.flat_map(typed::<json::Schedule>)
        .flat_map(|it| wording::schedules::doubts(lang, &it))
        .collect()
}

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
    run_spec::read(json.to_string().as_bytes())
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
