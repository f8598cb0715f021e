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
    let (mut at_old, mut at_new) = (0, 0);
    let pairs = common(&old, &new).into_iter().chain([(old.len(), new.len())]);
    for (next_old, next_new) in pairs {
        let number = |lines: &[&str], at: usize| Some((at + 1, (*lines.get(at)?).to_owned()));
        while at_old < next_old || at_new < next_new {
            let left = (at_old < next_old).then(|| number(&old, at_old)).flatten();
            let right = (at_new < next_new).then(|| number(&new, at_new)).flatten();
            (at_old, at_new) = ((at_old + 1).min(next_old), (at_new + 1).min(next_new));
            all.push(Line::Changed(left, right));
        }
        if let (Some(left), Some(right)) = (number(&old, next_old), number(&new, next_new)) {
            all.push(Line::Same(left, right));
        }
        (at_old, at_new) = (next_old + 1, next_new + 1);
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
    let is_near = |at: usize| {
        let from = at.saturating_sub(CONTEXT_LINES);
        all[from..(at + CONTEXT_LINES + 1).min(all.len())].iter().any(is_change)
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
            for (at, (old, new)) in old.iter().zip(new).enumerate() {
                collect(format!("{path}[{at}]"), Some(old), Some(new), found);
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
pub(super) fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => {
            one == other || one.as_f64() == other.as_f64()
        }
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len()
                && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            let has = |(key, value)| other.get(key).is_some_and(|other| is_same(value, other));
            one.len() == other.len() && one.iter().all(has)
        }
        _ => one == other,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_changed_line_stands_beside_its_successor() {
        let found = lines("{\n  \"mem\": 32,\n  \"id\": 1\n}", "{\n  \"mem\": 64,\n  \"id\": 1\n}");
        let at = |number, text: &str| (number, text.to_owned());
        assert_eq!(
            found[1],
            Line::Changed(Some(at(2, "  \"mem\": 32,")), Some(at(2, "  \"mem\": 64,")))
        );
        assert_eq!(found[3], Line::Same(at(4, "}"), at(4, "}")));
    }

    #[test]
    fn what_stays_is_folded() {
        let many: String = (0..20).map(|n| format!("{n}\n")).collect();
        assert_eq!(lines(&many, &many), [Line::Folded(20)]);
        let found = lines(&many, &many.replace("10\n", "x\n"));
        assert_eq!((&found[0], found.len()), (&Line::Folded(7), 9));
        assert_eq!(found[8], Line::Folded(6));
    }

    #[test]
    fn values_that_differ_have_their_paths() {
        let before = json!({"mem": 32, "ports": [{"host": 1}], "env": {"A": "1"}, "cpus": 1});
        let after = json!({"mem": 32.0, "ports": [{"host": 2}], "env": {}, "cpus": 1, "user": "a"});
        let found = changes(&before, &after);
        let paths: Vec<_> = found.iter().map(|change| change.path.as_str()).collect();
        assert_eq!(paths, ["env.A", "ports[0].host", "user"]);
        assert_eq!((found[0].before.as_deref(), &found[0].after), (Some("\"1\""), &None));
    }

    proptest! {
        #[test]
        fn both_texts_can_be_read_off_the_lines(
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
