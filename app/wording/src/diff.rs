//! Compares two texts line by line.

use std::collections::BTreeMap;

/// Number of unchanged lines to show around a change.
const CONTEXT_LINES: usize = 3;
/// Maximum number of line pairs to compare at once. Longer texts are cut in two.
const MAX_PAIRS: usize = 1_000_000;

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

/// Lines that both texts have, in order, as pairs of indices.
fn common(old: &[&str], new: &[&str]) -> Vec<(usize, usize)> {
    let head = old.iter().zip(new).take_while(|(a, b)| a == b).count();
    let (old, new) = (&old[head..], &new[head..]);
    let tail = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
    let (old, new) = (&old[..old.len() - tail], &new[..new.len() - tail]);
    let mut pairs = Vec::new();
    if old.len().saturating_mul(new.len()) <= MAX_PAIRS {
        pairs = longest_common(old, new);
    } else if let Some((i, j)) = landmark(old, new) {
        pairs = common(&old[..i], &new[..j]);
        pairs.extend(common(&old[i..], &new[j..]).iter().map(|it| (i + it.0, j + it.1)));
    }
    pairs.extend((0..tail).map(|it| (old.len() + it, new.len() + it)));
    (0..head).map(|it| (it, it)).chain(pairs.iter().map(|it| (head + it.0, head + it.1))).collect()
}

/// A line from the middle half of `old` that `new` has exactly once.
fn landmark(old: &[&str], new: &[&str]) -> Option<(usize, usize)> {
    let mut places = BTreeMap::new();
    for (j, line) in new.iter().enumerate() {
        places.entry(line).and_modify(|it| *it = None).or_insert(Some(j));
    }
    let quarter = old.len().div_ceil(4);
    (quarter..old.len() - quarter).find_map(|i| Some((i, (*places.get(&old[i])?)?)))
}

/// The longest common subsequence.
fn longest_common(old: &[&str], new: &[&str]) -> Vec<(usize, usize)> {
    let (rows, columns) = (old.len(), new.len());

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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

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
    fn changes_far_apart_in_a_long_text_stay_small() {
        let long: String = (0..30_000).map(|n| format!("line {n}\n}}\n")).collect();
        let found = lines(&long, &long.replace("line 3\n", "").replace("line 29990\n", "x\n"));
        assert_eq!(found.iter().filter(|it| matches!(it, Line::Changed(..))).count(), 2);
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
