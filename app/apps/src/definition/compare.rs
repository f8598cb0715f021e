//! Compares two definitions.

use std::collections::BTreeSet;

use serde_json::Value;

/// Number of unchanged lines to show around a change.
const CONTEXT_LINES: usize = 3;
/// Maximum number of line pairs to compare. Beyond this limit, the differing lines are shown as a single changed block.
const MAX_PAIRS: usize = 4_000_000;

/// A line with its number, starting at 1.
type Numbered = (usize, String);

/// One row of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Line {
    /// The line is the same on both sides.
    Same(Numbered, Numbered),
    /// A line that was removed, added, or replaced by another.
    Changed(Option<Numbered>, Option<Numbered>),
    /// A run of hidden, unchanged lines. Holds their count.
    Folded(usize),
}

/// A value that differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Path of the value, such as `container.portMappings[0].hostPort`.
    pub path: String,
    /// The old value as JSON; `None` if it was added.
    pub before: Option<String>,
    /// The new value as JSON; `None` if it was removed.
    pub after: Option<String>,
}

/// Compares two texts line by line and folds long unchanged parts.
pub fn lines(before: &str, after: &str) -> Vec<Line> {
    let (old, new): (Vec<&str>, Vec<&str>) = (before.lines().collect(), after.lines().collect());
    let mut all = Vec::new();
    let (mut old_index, mut new_index) = (0, 0);
    let pairs = common(&old, &new).into_iter().chain([(old.len(), new.len())]);
    for (next_old, next_new) in pairs {
        let number =
            |lines: &[&str], index: usize| Some((index + 1, (*lines.get(index)?).to_owned()));
        while old_index < next_old || new_index < next_new {
            let left = (old_index < next_old).then(|| number(&old, old_index)).flatten();
            let right = (new_index < next_new).then(|| number(&new, new_index)).flatten();
            (old_index, new_index) = ((old_index + 1).min(next_old), (new_index + 1).min(next_new));
            all.push(Line::Changed(left, right));
        }
        if let (Some(left), Some(right)) = (number(&old, next_old), number(&new, next_new)) {
            all.push(Line::Same(left, right));
        }
        (old_index, new_index) = (next_old + 1, next_new + 1);
    }
    folded(all)
}

/// The longest common subsequence of lines, as pairs of indices.
fn common(old: &[&str], new: &[&str]) -> Vec<(usize, usize)> {
    let (rows, columns) = (old.len(), new.len());
    if rows * columns > MAX_PAIRS {
        return Vec::new();
    }
    // `longest[i][j]` is the length of the longest common subsequence of `old[i..]` and `new[j..]`.
    let mut longest = vec![vec![0_u32; columns + 1]; rows + 1];
    for i in (0..rows).rev() {
        for j in (0..columns).rev() {
            longest[i][j] = if old[i] == new[j] {
                longest[i + 1][j + 1] + 1
            } else {
                longest[i + 1][j].max(longest[i][j + 1])
            };
        }
    }
    let (mut i, mut j, mut pairs) = (0, 0, Vec::new());
    while i < rows && j < columns {
        if old[i] == new[j] {
            pairs.push((i, j));
            (i, j) = (i + 1, j + 1);
        } else if longest[i + 1][j] >= longest[i][j + 1] {
            i += 1;
        } else {
            j += 1;
        }
    }
    pairs
}

fn folded(all: Vec<Line>) -> Vec<Line> {
    let is_change = |line: &Line| matches!(line, Line::Changed(..));
    let is_near = |index: usize| {
        let from = index.saturating_sub(CONTEXT_LINES);
        all[from..(index + CONTEXT_LINES + 1).min(all.len())].iter().any(is_change)
    };
    let near: Vec<bool> = (0..all.len()).map(is_near).collect();
    let mut out = Vec::new();
    for (line, is_near) in all.into_iter().zip(near) {
        match out.last_mut() {
            _ if is_near => out.push(line),
            Some(Line::Folded(count)) => *count += 1,
            _ => out.push(Line::Folded(1)),
        }
    }
    out
}

/// The values that differ, sorted by path.
pub fn changes(before: &Value, after: &Value) -> Vec<Change> {
    let mut found = Vec::new();
    collect(String::new(), Some(before), Some(after), &mut found);
    found
}

fn collect(path: String, before: Option<&Value>, after: Option<&Value>, found: &mut Vec<Change>) {
    match (before, after) {
        (Some(Value::Object(old)), Some(Value::Object(new))) => {
            let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            for key in keys {
                let dot = if path.is_empty() { "" } else { "." };
                collect(format!("{path}{dot}{key}"), old.get(key), new.get(key), found);
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                collect(format!("{path}[{index}]"), Some(old), Some(new), found);
            }
        }
        (Some(old), Some(new)) if is_same(old, new) => {}
        _ => {
            let text = |value: Option<&Value>| value.map(ToString::to_string);
            found.push(Change { path, before: text(before), after: text(after) });
        }
    }
}

/// Whether two JSON values are equivalent. For example, 32 equals 32.0.
pub(super) fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a == b || a.as_f64() == b.as_f64(),
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b))
        }
        (Value::Object(a), Value::Object(b)) => {
            let has = |(key, value)| b.get(key).is_some_and(|b| is_same(value, b));
            a.len() == b.len() && a.iter().all(has)
        }
        _ => a == b,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_changed_line_is_paired_with_its_replacement() {
        let found = lines("{\n  \"mem\": 32,\n  \"id\": 1\n}", "{\n  \"mem\": 64,\n  \"id\": 1\n}");
        let numbered = |number, text: &str| (number, text.to_owned());
        assert_eq!(
            found[1],
            Line::Changed(Some(numbered(2, "  \"mem\": 32,")), Some(numbered(2, "  \"mem\": 64,")))
        );
        assert_eq!(found[3], Line::Same(numbered(4, "}"), numbered(4, "}")));
    }

    #[test]
    fn unchanged_lines_are_folded() {
        let many: String = (0..20).map(|n| format!("{n}\n")).collect();
        assert_eq!(lines(&many, &many), [Line::Folded(20)]);
        let found = lines(&many, &many.replace("10\n", "x\n"));
        assert_eq!((&found[0], found.len()), (&Line::Folded(7), 9));
        assert_eq!(found[8], Line::Folded(6));
    }

    #[test]
    fn changed_values_are_listed_with_their_paths() {
        let before = json!({"mem": 32, "ports": [{"host": 1}], "env": {"A": "1"}, "cpus": 1});
        let after = json!({"mem": 32.0, "ports": [{"host": 2}], "env": {}, "cpus": 1, "user": "a"});
        let found = changes(&before, &after);
        let paths: Vec<_> = found.iter().map(|change| change.path.as_str()).collect();
        assert_eq!(paths, ["env.A", "ports[0].host", "user"]);
        assert_eq!((found[0].before.as_deref(), &found[0].after), (Some("\"1\""), &None));
    }

    proptest! {
        #[test]
        fn the_diff_accounts_for_every_line_of_both_texts(
            before in "([ab]\n){0,9}", after in "([ab]\n){0,9}"
        ) {
            let found = lines(&before, &after);
            let (mut left, mut right) = (0, 0);
            for line in found {
                match line {
                    Line::Same(one, other) => {
                        prop_assert_eq!(&one.1, &other.1);
                        (left, right) = (left + 1, right + 1);
                        prop_assert_eq!((one.0, other.0), (left, right));
                    }
                    Line::Changed(one, other) => {
                        prop_assert!(one.is_some() || other.is_some());
                        (left, right) = (left + usize::from(one.is_some()), right + usize::from(other.is_some()));
                    }
                    Line::Folded(count) => (left, right) = (left + count, right + count),
                }
            }
            prop_assert_eq!((left, right), (before.lines().count(), after.lines().count()));
        }
    }
}
