//! Reads a call from JSON, and names the member that is wrong.
//!
//! Serde compiles a type's reader anew for each kind of input, and the readers of Mesos' calls are large. So a call is only
//! ever read from bytes, and the path to an error is found from the error's line.

use serde::Serialize as _;
use serde::de::DeserializeOwned;
use serde_json::ser::PrettyFormatter;
use serde_json::{Error, Serializer, Value};

pub(super) fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    serde_json::from_slice(body).or_else(|_| {
        let (value, lines) = one_member_a_line(body)
            .map_err(|error| format!("Failed to parse body into JSON: {error}"))?;
        serde_json::from_slice(&lines).map_err(|error| {
            format!("Failed to convert JSON into Call protobuf: {}", explain(&value, &error))
        })
    })
}

/// Compat: of a member that is given twice, this keeps the last, as Mesos does.
fn one_member_a_line(body: &[u8]) -> Result<(Value, Vec<u8>), Error> {
    let value: Value = serde_json::from_slice(body)?;
    let mut lines = Serializer::with_formatter(Vec::new(), PrettyFormatter::with_indent(b""));
    value.serialize(&mut lines)?;
    Ok((value, lines.into_inner()))
}

fn explain(call: &Value, error: &Error) -> String {
    let text = error.to_string();
    let cause = text.rsplit_once(" at line ").map_or(text.as_str(), |(cause, _)| cause);
    // The reader may have looked at the line break after a number.
    let mut line = error.line().saturating_sub(usize::from(error.column() == 0));
    let path = path_to(call, &mut line).unwrap_or_default();
    let Some(path) = path.strip_prefix('.') else { return cause.to_owned() };
    let member = path.rsplit('.').next().and_then(|it| it.split('[').next());
    match member.and_then(example_of).filter(|_| cause.ends_with("expected an object")) {
        Some(example) => format!("'{path}': {cause} such as {example}"),
        None => format!("'{path}': {cause}"),
    }
}

/// The path to the value that begins or ends on `line`. Counts `line` down by the lines that it passes.
fn path_to(value: &Value, line: &mut usize) -> Option<String> {
    let pass = |line: &mut usize| {
        *line = line.saturating_sub(1);
        (*line == 0).then(String::new)
    };
    pass(line).or_else(|| {
        let within = match value {
            Value::Object(members) if !members.is_empty() => {
                members.iter().find_map(|(name, it)| Some(format!(".{name}{}", path_to(it, line)?)))
            }
            Value::Array(items) if !items.is_empty() => items
                .iter()
                .enumerate()
                .find_map(|(at, it)| Some(format!("[{at}]{}", path_to(it, line)?))),
            _ => return None,
        };
        within.or_else(|| pass(line))
    })
}

/// The form of the objects that people mistake for plain values.
fn example_of(member: &str) -> Option<&'static str> {
    match member {
        "max_grace_period" => Some(r#"{"seconds": 600}"#),
        "duration" | "grace_period" | "max_completion_time" | "start" | "timeout" => {
            Some(r#"{"nanoseconds": 600000000000}"#)
        }
        "machines" | "machine_ids" => Some(r#"{"hostname": "node1", "ip": "10.0.0.1"}"#),
        _ if member.ends_with("_id") || member.ends_with("_ids") => Some(r#"{"value": "ID"}"#),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proto::mesos::v1::scheduler::call::Decline;

    use super::*;

    #[test]
    fn an_error_names_its_member_wherever_that_stands() {
        for (body, expected) in [
            (
                r#"{"offer_ids": [{"value": "a"}, {"value": 5}]}"#,
                "'offer_ids[1].value': invalid type",
            ),
            (r#"{"offer_ids": [{"value": [1]}, {}]}"#, "'offer_ids[0].value': invalid type"),
            (r#"{"offer_ids": [{"value": {"a": 1}}]}"#, "'offer_ids[0].value': invalid type"),
            (
                r#"{"a": [[], {}], "offer_ids": [{"b": 1}]}"#,
                "'offer_ids[0]': missing field `value`",
            ),
            (r#"{"offer_ids": [{}], "filters": {}}"#, "'offer_ids[0]': missing field `value`"),
            (r#"{"offer_ids": ["a"]}"#, r#"expected an object such as {"value": "ID"}"#),
            (r#"{"filters": {"refuse_seconds": "x"}}"#, "'filters.refuse_seconds': invalid value"),
            (r#"{"filters": 5, "offer_ids": []}"#, "'filters': invalid type"),
            ("5", "Call protobuf: invalid type"),
        ] {
            let error = read::<Decline>(body.as_bytes()).unwrap_err();
            assert!(error.contains(expected) && !error.contains(" at line "), "{body}: {error}");
        }
        assert!(read::<Decline>(b"{").unwrap_err().starts_with("Failed to parse body into JSON"));
    }

    #[test]
    fn the_last_of_two_equal_members_counts() {
        let call: Decline = read(br#"{"offer_ids": [{"value": "a", "value": "b"}]}"#).unwrap();
        assert_eq!(call.offer_ids[0].value, "b");
    }
}
