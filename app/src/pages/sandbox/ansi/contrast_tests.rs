//! Tests that every combination of text and background colours in a log is readable in both themes.

use crate::contrast::assert_readable;

const PAGES: &str = include_str!("../../../../../style/pages.css");

/// The colour tokens that the style sheet assigns to `property`, in rules such as `.c1 { --fg: var(--danger); }`.
fn tokens_of(property: &str) -> Vec<&'static str> {
    let log = PAGES.lines().skip_while(|line| !line.contains(".log .lines { .c1")).take(2);
    let rules = log.flat_map(|line| line.split('}'));
    let values = rules.filter_map(|rule| rule.split_once(&format!("--{property}: var(--")));
    values.filter_map(|(_, value)| value.split(')').next()).collect()
}

#[test]
fn every_ink_can_be_read_on_every_ground_in_both_themes() {
    let (mut inks, mut grounds) = (tokens_of("fg"), tokens_of("back"));
    assert_eq!((inks.len(), grounds.len()), (7, 8), "{inks:?} {grounds:?}");
    // The default colours. Inverse video uses the same pairs the other way round.
    inks.push("text");
    grounds.push("well");
    for ink in &inks {
        grounds.iter().for_each(|ground| assert_readable(ink, ground));
    }
}
