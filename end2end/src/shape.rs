//! Compares a JSON body with a golden one that contains placeholders for values that differ in every run.
//!
//! The placeholders are `"<time>"`, `"<uuid>"`, `"<text>"`, `"<number>"` and `"<any>"`; each matches any value of that
//! form. Everything else must be equal, and there must be no missing or additional members.

use anyhow::{Context, Result, bail};
use serde_json::Value;

/// Fails with a list of all places where `found` differs from `golden`.
pub fn compare(golden: &str, found: &Value) -> Result<()> {
    let golden = serde_json::from_str(golden).context("the golden body is not valid JSON")?;
    let mut differences = Vec::new();
    walk("$", &golden, found, &mut differences);
    if differences.is_empty() {
        return Ok(());
    }
    bail!("{}\nthe whole body: {found}", differences.join("\n"))
}

fn walk(path: &str, golden: &Value, found: &Value, differences: &mut Vec<String>) {
    match (golden, found) {
        (Value::String(pattern), _) if pattern.starts_with('<') && pattern.ends_with('>') => {
            if !matches_placeholder(pattern, found) {
                differences.push(format!("{path}: {found} does not match {pattern}"));
            }
        }
        (Value::Object(expected), Value::Object(actual)) => {
            for (name, value) in expected {
                match actual.get(name) {
                    Some(found) => walk(&format!("{path}.{name}"), value, found, differences),
                    None => differences.push(format!("{path}.{name} is missing")),
                }
            }
            for name in actual.keys().filter(|name| !expected.contains_key(*name)) {
                differences.push(format!("{path}.{name} should not be there"));
            }
        }
        (Value::Array(expected), Value::Array(actual)) => {
            if expected.len() != actual.len() {
                differences.push(format!(
                    "{path} has {} elements instead of {}",
                    actual.len(),
                    expected.len()
                ));
            }
            for (index, (value, found)) in expected.iter().zip(actual).enumerate() {
                walk(&format!("{path}[{index}]"), value, found, differences);
            }
        }
        // Clients do not distinguish between 1 and 1.0.
        (Value::Number(expected), Value::Number(actual))
            if expected.as_f64() == actual.as_f64() => {}
        _ if golden == found => {}
        _ => differences.push(format!("{path}: {found} instead of {golden}")),
    }
}

fn matches_placeholder(pattern: &str, found: &Value) -> bool {
    let text = found.as_str();
    match pattern {
        "<any>" => true,
        "<text>" => text.is_some(),
        "<number>" => found.is_number(),
        // 2023-11-27T08:15:02.417Z
        "<time>" => text.is_some_and(|text| has_form(text, "dddd-dd-ddTdd:dd:dd.dddZ")),
        "<uuid>" => text.is_some_and(|text| has_form(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx")),
        _ => false,
    }
}

/// In `form`, `d` matches a digit, `x` matches a hexadecimal digit, and any other character matches itself.
fn has_form(text: &str, form: &str) -> bool {
    text.len() == form.len()
        && text.chars().zip(form.chars()).all(|(found, wanted)| match wanted {
            'd' => found.is_ascii_digit(),
            'x' => found.is_ascii_hexdigit(),
            other => found == other,
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn placeholders_match_only_values_of_the_right_format() {
        let golden = r#"{"version":"<time>","id":"<uuid>","mem":32.0}"#;
        let good = json!({"version": "2023-11-27T08:15:02.417Z", "id": "2f0d1a1e-6c0b-4a2b-9d0f-0f6a4b8b1c11", "mem": 32});
        compare(golden, &good).unwrap();
        let bad = json!({"version": "2023-11-27T08:15:02Z", "id": "2f0d", "mem": 31, "more": null});
        let message = compare(golden, &bad).unwrap_err().to_string();
        for place in ["$.version", "$.id", "$.mem", "$.more should not be there"] {
            assert!(message.contains(place), "{message}");
        }
    }

    #[test]
    fn a_missing_member_does_not_match_null() {
        assert!(
            compare(r#"{"a":null}"#, &json!({}))
                .unwrap_err()
                .to_string()
                .contains("$.a is missing")
        );
    }
}
