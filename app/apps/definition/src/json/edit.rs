//! Edits individual values in a JSON document without reformatting the rest.

use super::tree::{Kind, Node, parse};

/// Maximum width of an array that is written on one line.
const MAX_INLINE_WIDTH: usize = 60;

/// Sets the value at `keys` to `value`, which is JSON text. Creates any objects that are missing along the path.
/// Returns `None` if `text` is not a JSON object.
///
/// The new value is formatted as in [`pretty`]; the surrounding text does not change.
pub fn set(text: &str, keys: &[&str], value: &str) -> Option<String> {
    let root = parse(text)?;
    let value = &format_value(value, keys.len());
    let mut node = &root;
    for (depth, key) in keys.iter().enumerate() {
        let Kind::Object(members) = &node.kind else {
            // A value along the path is not an object, so replace it.
            return Some(replace_node(text, node, &nested(&keys[depth..], value, depth)));
        };
        match members.iter().find(|member| member.key == *key) {
            Some(member) => node = &member.value,
            None => return Some(insert_member(text, node, &keys[depth..], value, depth)),
        }
    }
    Some(replace_node(text, node, value))
}

/// Removes the member at `keys`. `None` if there is none.
pub fn remove(text: &str, keys: &[&str]) -> Option<String> {
    let (last, parent_keys) = keys.split_last()?;
    let root = parse(text)?;
    let mut node = &root;
    for key in parent_keys {
        node = &node.member(key)?.value;
    }
    let members = node.members();
    let index = members.iter().position(|member| member.key == *last)?;
    let range = if index > 0 {
        members[index - 1].value.span.end..members[index].value.span.end
    } else if let Some(next) = members.get(1) {
        members[0].key_span.start..next.key_span.start
    } else {
        node.span.start + 1..node.span.end - 1
    };
    Some(format!("{}{}", &text[..range.start], &text[range.end..]))
}

fn format_value(value: &str, depth: usize) -> String {
    let mut out = String::new();
    match parse(value) {
        Some(node) => write(value, &node, depth, &mut out),
        None => out.push_str(value),
    }
    out
}

fn replace_node(text: &str, node: &Node, value: &str) -> String {
    format!("{}{value}{}", &text[..node.span.start], &text[node.span.end..])
}

fn insert_member(text: &str, object: &Node, keys: &[&str], value: &str, depth: usize) -> String {
    let indent = "  ".repeat(depth + 1);
    let Some((key, rest)) = keys.split_first() else { return text.to_owned() };
    let value = if rest.is_empty() { value.to_owned() } else { nested(rest, value, depth + 1) };
    let member = format!("\n{indent}{}: {value}", quoted(key));
    match object.members().last() {
        Some(last) => {
            let offset = last.value.span.end;
            format!("{},{member}{}", &text[..offset], &text[offset..])
        }
        None => {
            let outer = "  ".repeat(depth);
            let (start, end) = (object.span.start + 1, object.span.end - 1);
            format!("{}{member}\n{outer}{}", &text[..start], &text[end..])
        }
    }
}

/// Wraps `value` in nested objects, one level per key.
fn nested(keys: &[&str], value: &str, depth: usize) -> String {
    match keys.split_first() {
        None => value.to_owned(),
        Some((key, rest)) => {
            let inner = nested(rest, value, depth + 1);
            let (indent, outer) = ("  ".repeat(depth + 1), "  ".repeat(depth));
            format!("{{\n{indent}{}: {inner}\n{outer}}}", quoted(key))
        }
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Reformats a JSON text and keeps the order of members. `None` if `text` is not valid JSON.
pub fn pretty(text: &str) -> Option<String> {
    let root = parse(text)?;
    let mut out = String::new();
    write(text, &root, 0, &mut out);
    out.push('\n');
    Some(out)
}

fn write(text: &str, node: &Node, depth: usize, out: &mut String) {
    let indent = "  ".repeat(depth + 1);
    match &node.kind {
        Kind::Scalar => out.push_str(&text[node.span.clone()]),
        Kind::Object(members) if members.is_empty() => out.push_str("{}"),
        Kind::Array(items) if items.is_empty() => out.push_str("[]"),
        Kind::Object(members) => {
            for (index, member) in members.iter().enumerate() {
                out.push_str(if index == 0 { "{\n" } else { ",\n" });
                out.push_str(&indent);
                out.push_str(&text[member.key_span.clone()]);
                out.push_str(": ");
                write(text, &member.value, depth + 1, out);
            }
            out.push('\n');
            out.push_str(&"  ".repeat(depth));
            out.push('}');
        }
        Kind::Array(items) => {
            if let Some(line) = one_line(text, node).filter(|line| line.len() <= MAX_INLINE_WIDTH) {
                out.push_str(&line);
                return;
            }
            for (index, item) in items.iter().enumerate() {
                out.push_str(if index == 0 { "[\n" } else { ",\n" });
                out.push_str(&indent);
                write(text, item, depth + 1, out);
            }
            out.push('\n');
            out.push_str(&"  ".repeat(depth));
            out.push(']');
        }
    }
}

/// Formats an array on one line, provided that it contains only scalars and nested arrays of scalars.
fn one_line(text: &str, node: &Node) -> Option<String> {
    match &node.kind {
        Kind::Scalar => Some(text[node.span.clone()].to_owned()),
        Kind::Object(_) => None,
        Kind::Array(items) => {
            let items: Option<Vec<String>> =
                items.iter().map(|item| one_line(text, item)).collect();
            Some(format!("[{}]", items?.join(", ")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_changes_one_value_and_preserves_the_formatting() {
        let text = "{ \"cpus\":  0.20,\n\"id\": \"a\" }";
        assert_eq!(set(text, &["cpus"], "1").unwrap(), "{ \"cpus\":  1,\n\"id\": \"a\" }");
    }

    #[test]
    fn set_creates_missing_parent_objects() {
        let text = set("{}", &["container", "docker", "image"], "\"nginx\"").unwrap();
        assert_eq!(
            text,
            "{\n  \"container\": {\n    \"docker\": {\n      \"image\": \"nginx\"\n    }\n  }\n}"
        );
        let text = set(&text, &["id"], "\"a\"").unwrap();
        assert_eq!(
            pretty(&text).unwrap().trim_end(),
            text,
            "new members are formatted like in `pretty`"
        );
        assert_eq!(set("[", &["id"], "1"), None);
    }

    #[test]
    fn remove_deletes_a_member_and_its_comma() {
        let text = "{\"a\": 1, \"b\": 2, \"c\": 3}";
        assert_eq!(remove(text, &["a"]).unwrap(), "{\"b\": 2, \"c\": 3}");
        assert_eq!(remove(text, &["c"]).unwrap(), "{\"a\": 1, \"b\": 2}");
        assert_eq!(remove("{\"a\": {\"b\": 1}}", &["a", "b"]).unwrap(), "{\"a\": {}}");
        assert_eq!(remove(text, &["d"]), None);
    }

    #[test]
    fn pretty_keeps_member_order_and_inlines_short_arrays() {
        let text =
            "{\"z\":1,\"constraints\":[[\"hostname\",\"UNIQUE\",\"\"]],\"a\":[{\"b\":null}]}";
        let expected = "{\n  \"z\": 1,\n  \"constraints\": [[\"hostname\", \"UNIQUE\", \"\"]],\n  \"a\": [\n    {\n      \"b\": null\n    }\n  ]\n}\n";
        assert_eq!(pretty(text).unwrap(), expected);
    }
}
