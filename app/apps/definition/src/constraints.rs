//! Constraints as users write them: `hostname:UNIQUE, rack:LIKE:rack-[1-3]`.

use serde_json::Value;

/// The operators that Marathon supports.
const OPERATORS: [&str; 7] = ["UNIQUE", "CLUSTER", "GROUP_BY", "LIKE", "UNLIKE", "MAX_PER", "IS"];

/// Formats JSON constraints such as `[["hostname", "UNIQUE"], …]` as text, omitting trailing empty elements.
pub(super) fn show(constraints: &[Value]) -> String {
    let format_constraint = |constraint: &Value| {
        let parts: Vec<&str> =
            constraint.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        parts.join(":").trim_end_matches(':').to_owned()
    };
    constraints.iter().map(format_constraint).collect::<Vec<_>>().join(", ")
}

/// Parses comma-separated constraints; `None` if any of them is invalid.
///
/// A value may contain commas (`rack:LIKE:a{1,2}`), so a comma is a separator only if the text after it looks like a
/// constraint. Full-width colons and commas, which Chinese input methods produce, are accepted too.
pub(super) fn read(text: &str) -> Option<Vec<Vec<String>>> {
    let text = text.replace('：', ":").replace('，', ",");
    let mut constraints: Vec<Vec<String>> = Vec::new();
    for part in text.split(',') {
        if let Some(constraint) = parse_constraint(part.trim()) {
            constraints.push(constraint);
        } else if let Some(value) = constraints.last_mut().and_then(|last| last.get_mut(2)) {
            value.push(',');
            value.push_str(part);
        } else if !part.trim().is_empty() {
            return None;
        }
    }
    Some(constraints)
}

fn parse_constraint(text: &str) -> Option<Vec<String>> {
    let mut parts = text.splitn(3, ':').map(str::trim);
    let (field, operator) = (parts.next()?, parts.next()?.to_uppercase());
    if field.is_empty() || !OPERATORS.contains(&operator.as_str()) {
        return None;
    }
    let value = parts.next().filter(|value| !value.is_empty()).map(str::to_owned);
    Some([field.to_owned(), operator].into_iter().chain(value).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn constraints_are_parsed_and_formatted_in_the_documented_syntax() {
        let unique = json!([["hostname", "UNIQUE", ""]]);
        assert_eq!(show(unique.as_array().unwrap()), "hostname:UNIQUE");
        assert_eq!(read("hostname:unique").unwrap(), [["hostname", "UNIQUE"]]);
        assert_eq!(read("").unwrap(), Vec::<Vec<String>>::new());
        for invalid in ["hostname", "hostname:NEAR", ":UNIQUE", "a, hostname:UNIQUE"] {
            assert_eq!(read(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn full_width_colons_and_commas_are_accepted() {
        let read = read("hostname：UNIQUE，rack：LIKE：a").unwrap();
        assert_eq!(read, [vec!["hostname", "UNIQUE"], vec!["rack", "LIKE", "a"]]);
    }

    #[test]
    fn a_value_may_contain_commas() {
        let text = "rack:LIKE:r{1,2}, url:IS:http://a:80, hostname:UNIQUE";
        let read = read(text).unwrap();
        assert_eq!(read[0], ["rack", "LIKE", "r{1,2}"]);
        assert_eq!(read[1], ["url", "IS", "http://a:80"]);
        assert_eq!(show(json!(read).as_array().unwrap()), text);
    }
}
