//! The options of the label filter.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use console_data::{LabelCount, is_setting};

/// Maximum number of labels that the label filter offers as options. Labels that are already selected do not count
/// towards this limit.
const MAX_OPTIONS: usize = 20;
/// Labels longer than this many bytes are not offered as filter options. The limit keeps out labels whose values are
/// long texts, such as configuration templates.
const MAX_BYTES: usize = 200;

/// The length of the longest label that can be an option.
pub(super) fn max_bytes(selected: &[String]) -> usize {
    selected.iter().map(String::len).fold(MAX_BYTES, usize::max)
}

/// The labels that occur most often in `labels` and are no settings, sorted by name. Selected labels are always
/// included, so that they can be deselected.
pub(super) fn options(
    labels: impl Iterator<Item = String>,
    selected: &[String],
) -> Vec<LabelCount> {
    let mut counts: BTreeMap<String, u64> =
        selected.iter().map(|label| (label.clone(), 0)).collect();
    let is_offered = |label: &String| label.len() <= MAX_BYTES && !is_setting(label);
    for label in labels.filter(|label| is_offered(label) || selected.contains(label)) {
        *counts.entry(label).or_default() += 1;
    }
    let mut options: Vec<_> =
        counts.into_iter().map(|(label, count)| LabelCount { label, count }).collect();
    options.sort_by_key(|option| Reverse(option.count));
    let rare = options.split_off(MAX_OPTIONS.min(options.len()));
    options.extend(rare.into_iter().filter(|option| selected.contains(&option.label)));
    options.sort_by(|a, b| a.label.cmp(&b.label));
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_offered_only_while_the_address_selects_it() {
        let labels =
            ["HAPROXY_GROUP:a", "EKIDEN_DOCKER_DEFAULTS:true", "team:web"].map(str::to_owned);
        let offered = |selected: &[String]| {
            Vec::from_iter(
                options(labels.clone().into_iter(), selected).into_iter().map(|it| it.label),
            )
        };
        assert_eq!(offered(&[]), ["team:web"]);
        assert_eq!(offered(&labels[..1]), ["HAPROXY_GROUP:a", "team:web"]);
    }

    #[test]
    fn common_and_selected_labels_are_offered() {
        let rare = (0..100).map(|number| format!("build:{number}"));
        let common = ["team:web".to_owned(), "x".repeat(MAX_BYTES + 1)];
        let options = options(rare.chain(common.clone()).chain(common), &["unused".to_owned()]);
        let last = options[MAX_OPTIONS - 1..].iter().map(|it| (it.label.as_str(), it.count));
        assert_eq!(last.collect::<Vec<_>>(), [("team:web", 2), ("unused", 0)]);
    }
}
