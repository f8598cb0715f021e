//! Parses resources given as a JSON array, a format that Mesos accepts for `--resources`:
//! `[{"name":"cpus","type":"SCALAR","scalar":{"value":2},"role":"web"}]`.
//!
//! The newer format names the role in `"reservations":[{"type":"STATIC","role":"web"}]`. Unknown fields are an
//! error: if a misspelled `role` were ignored, the reserved resource would be offered to every role.

use proto::mesos::v1;
use serde_json::Value;

use super::{Kind, MalformedResources, Resources, total};

pub(super) fn parse(text: &str) -> Result<Resources, MalformedResources> {
    let list = Resources::strict_list(text)?;
    let all = total(&list)?;
    if all.kinds().any(Kind::is_converted) || list.iter().any(|it| it.allocation_info.is_some()) {
        return Err(MalformedResources::NotDeclarable);
    }
    Ok(all)
}

impl Resources {
    /// Reads a JSON array of resources that a person has written.
    ///
    /// # Errors
    /// If it is malformed, or has a field that resources do not have.
    pub fn strict_list(text: &str) -> Result<Vec<v1::Resource>, MalformedResources> {
        let malformed = |error: serde_json::Error| MalformedResources::Json(error.to_string());
        let list: Vec<v1::Resource> = serde_json::from_str(text).map_err(malformed)?;
        let given = serde_json::from_str(text).map_err(malformed)?;
        match ignored(&given, &serde_json::to_value(&list).map_err(malformed)?) {
            Some(field) => Err(MalformedResources::Json(format!(
                "the field `{field}` is unknown, or has an unknown value"
            ))),
            None => Ok(list),
        }
    }
}

/// The first field of `given` that has content, but is missing from what was understood.
fn ignored<'a>(given: &'a Value, understood: &Value) -> Option<&'a str> {
    if let Some((given, understood)) = given.as_array().zip(understood.as_array()) {
        return given
            .iter()
            .zip(understood)
            .find_map(|(given, understood)| ignored(given, understood));
    }
    given.as_object()?.iter().find_map(|(name, value)| match understood.get(name) {
        Some(understood) => ignored(value, understood),
        None => (!value.is_null() && value.as_array().is_none_or(|it| !it.is_empty()))
            .then_some(name.as_str()),
    })
}
