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
fn every_text_colour_is_readable_on_every_background_in_both_themes() {
    let (mut foregrounds, mut backgrounds) = (tokens_of("fg"), tokens_of("back"));
    assert_eq!((foregrounds.len(), backgrounds.len()), (7, 8), "{foregrounds:?} {backgrounds:?}");
    // Add the default text and background colours. Inverse video needs no separate check, because it only swaps the two
    // colours of a pair.
    foregrounds.push("text");
    backgrounds.push("well");
    for foreground in &foregrounds {
        backgrounds.iter().for_each(|background| assert_readable(foreground, background));
    }
}
