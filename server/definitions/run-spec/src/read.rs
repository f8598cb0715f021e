//! Parses a JSON body into a wire type and reports all type errors at once.

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::{Path, Segment};
use wire::json_text;

use super::{InvalidDefinition, Message, Violations};

/// Maximum number of type errors that are reported.
const MAX_VIOLATIONS: usize = 64;
/// After each type error, the body is parsed again to look for more errors. This limits the total number of bytes
/// parsed, and so bounds the time spent on a large body with many errors.
const MAX_REPARSED_BYTES: usize = 4 << 20;

/// Parses the body of a request.
///
/// Each field of the wrong type is reported and removed, and the rest is parsed again, so that the response lists all
/// such fields. If a field occurs twice, the last value wins, as in Marathon. A byte-order mark is skipped.
///
/// # Errors
/// If the body is empty, is not JSON, or has fields of the wrong type.
pub fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, InvalidDefinition> {
    if body.iter().all(u8::is_ascii_whitespace) {
        return Err(InvalidDefinition::Empty);
    }
    let mut value = json_text::read(body)
        .map_err(|syntax_error| InvalidDefinition::Syntax(syntax_error.to_string()))?;
    let mut violations = Violations::default();
    for _ in 0..(MAX_REPARSED_BYTES / body.len()).clamp(2, MAX_VIOLATIONS) {
        match serde_path_to_error::deserialize(&value) {
            Ok(read) if violations.is_empty() => return Ok(read),
            Ok(_) => break,
            Err(error) => {
                let text = error.inner().to_string();
                // The field that is missing may be one that was just removed.
                if text.starts_with("missing field") && !violations.is_empty() {
                    break;
                }
                violations.add(path_of(error.path()), message_of(&text));
                if !remove_field(&mut value, error.path()) {
                    break;
                }
            }
        }
    }
    Err(InvalidDefinition::Schema(violations))
}

/// Formats a JSON path as the original Marathon does: `/name` for fields, `(0)` for list elements, `/` for the whole
/// body.
fn path_of(path: &Path) -> String {
    let text: String = path
        .iter()
        .map(|segment| match segment {
            Segment::Seq { index } => format!("({index})"),
            Segment::Map { key } => format!("/{key}"),
            Segment::Enum { .. } | Segment::Unknown => String::new(),
        })
        .collect();
    if text.is_empty() { "/".to_owned() } else { text }
}

/// Translates a serde type error into Marathon's error key, with an explanation.
///
/// Compat: the keys come from Marathon's validation library (`play.api.data.validation`).
fn message_of(error: &str) -> Message {
    let Some((actual, expected)) = error.split_once("expected ") else {
        let fits_none = error.starts_with("data did not match any variant");
        return if fits_none {
            Message::explained("error.expected.jsobject", "must be an object {…}")
        } else {
            error.into()
        };
    };
    let (key, wanted) = match expected {
        "an integer" if actual.contains("floating point") => {
            ("error.expected.int", "a whole number")
        }
        "an integer" | "f64" | "i64" => ("error.expected.jsnumber", "a number"),
        "u32" => ("error.expected.int", "a whole number that is not negative"),
        "a string" => ("error.expected.jsstring", "text in quotes"),
        "a boolean" => ("error.expected.jsboolean", "true or false"),
        "a sequence" => ("error.expected.jsarray", "a list […]"),
        text if text.starts_with("struct") || text == "a map" => {
            ("error.expected.jsobject", "an object {…}")
        }
        _ => return error.into(),
    };
    Message::explained(key, format!("must be {wanted}, got {}", value_in(actual)))
}

/// Extracts the unexpected value from a serde error, in the form that the client wrote. For example, returns `1` for
/// "invalid type: integer `1`, ".
fn value_in(actual: &str) -> &str {
    let actual =
        actual.split_once(": ").map_or(actual, |(_, actual)| actual).trim_end_matches(", ");
    match actual {
        "sequence" => "a list",
        "map" => "an object",
        _ => ["integer ", "floating point ", "boolean ", "string "]
            .iter()
            .find_map(|kind| actual.strip_prefix(kind))
            .unwrap_or(actual),
    }
}

/// Removes the field at `path` so that the rest can be parsed. If `path` points to a list element, the list is
/// truncated at that element.
fn remove_field(value: &mut Value, path: &Path) -> bool {
    let segments: Vec<_> = path
        .iter()
        .filter(|segment| matches!(segment, Segment::Seq { .. } | Segment::Map { .. }))
        .collect();
    let Some((last, parents)) = segments.split_last() else { return false };
    let mut current = value;
    for segment in parents {
        let next = match segment {
            Segment::Seq { index } => current.get_mut(index),
            Segment::Map { key } => current.get_mut(key),
            Segment::Enum { .. } | Segment::Unknown => None,
        };
        match next {
            Some(next) => current = next,
            None => return false,
        }
    }
    match (last, current) {
        (Segment::Map { key }, Value::Object(members)) => members.remove(key).is_some(),
        // Truncate the list instead of removing one element. A removal would shift the later elements, so their errors
        // would be reported with the wrong indices.
        (Segment::Seq { index }, Value::Array(elements)) => {
            elements.truncate(*index);
            true
        }
        _ => false,
    }
}
