//! Converts text that contains terminal escape sequences into styled text. The sequences are removed, but their colours
//! are kept.
//!
//! Styles reset at the start of every line, even if the program did not reset them. Rendering and search both use
//! `console_data::escapes` to recognise sequences.

mod level;
mod style;

use std::ops::Range;

use console_data::escapes::{Escapes, Turn, visible};
use leptos::prelude::*;

pub use self::level::{Level, level_of};
pub use self::style::Style;

const ESCAPE: char = '\u{1b}';

/// A styled part of a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// Byte range in the line.
    pub range: Range<usize>,
    pub style: Style,
}

/// Returns a line's visible text, and a list of its styled parts in order. The line break, escape sequences and other
/// control characters are removed.
pub fn read(raw: &str) -> (String, Vec<Span>) {
    let mut spans: Vec<Span> = Vec::new();
    let (mut style, mut begin) = (Style::default(), 0);
    let text = visible(raw, &mut |turn| match turn {
        Turn::Styled { at, parameters } => {
            push_span(&mut spans, begin..at, style);
            begin = at;
            style.apply(parameters);
        }
        Turn::Overwritten => {
            (begin, style) = (0, Style::default());
            spans.clear();
        }
    });
    push_span(&mut spans, begin..text.len(), style);
    (text, spans)
}

/// Length in bytes of the incomplete escape sequence at the end of `text`, if any. A line must not be split inside such
/// a sequence.
pub fn open_escape(text: &str) -> usize {
    let Some(begin) = text.rfind(ESCAPE) else { return 0 };
    let mut escapes = Escapes::default();
    for byte in text[begin..].bytes() {
        escapes.step(byte);
    }
    if escapes.is_within() { text.len() - begin } else { 0 }
}

fn push_span(spans: &mut Vec<Span>, range: Range<usize>, style: Style) {
    if !range.is_empty() && style != Style::default() {
        spans.push(Span { range, style });
    }
}

/// Non-overlapping matches of `needle` in `text`, ignoring ASCII case as `console_data::search` does.
pub fn hits(text: &str, needle: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    if needle.is_empty() {
        return found;
    }
    let mut next = 0;
    for (index, _) in text.char_indices() {
        let end = index + needle.len();
        let candidate = text.as_bytes().get(index..end);
        if index >= next
            && candidate.is_some_and(|candidate| candidate.eq_ignore_ascii_case(needle.as_bytes()))
        {
            found.push(index..end);
            next = end;
        }
    }
    found
}

/// Renders a line in its colours, with the matches of `needle` marked.
pub fn styled(text: &str, spans: &[Span], needle: &str) -> Vec<AnyView> {
    let render = |piece: Piece| match (piece.is_hit, piece.class.as_str()) {
        (true, _) => view! { <mark class=piece.class>{piece.text}</mark> }.into_any(),
        (false, "") => piece.text.into_any(),
        (false, _) => view! { <span class=piece.class>{piece.text}</span> }.into_any(),
    };
    pieces(text, spans, needle).into_iter().map(render).collect()
}

/// A part of a line with a single style.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Piece {
    text: String,
    /// CSS classes; empty for plain text.
    class: String,
    /// Whether this part is a search match.
    is_hit: bool,
}

/// Splits a line wherever its style changes or a match starts or ends.
fn pieces(text: &str, spans: &[Span], needle: &str) -> Vec<Piece> {
    let hits = hits(text, needle);
    let edges = spans.iter().map(|span| &span.range).chain(&hits);
    let mut cuts: Vec<usize> = edges.flat_map(|range| [range.start, range.end]).collect();
    cuts.extend([0, text.len()]);
    cuts.sort_unstable();
    cuts.dedup();
    let pieces = cuts.windows(2).filter_map(|cut| {
        let (start, end) = (cut[0], cut[1]);
        let span = spans.iter().find(|span| span.range.contains(&start));
        Some(Piece {
            text: text.get(start..end)?.to_owned(),
            class: span.map(|span| span.style.class()).unwrap_or_default(),
            is_hit: hits.iter().any(|hit| hit.contains(&start)),
        })
    });
    pieces.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn styled_pieces(raw: &str) -> Vec<(String, String)> {
        let (text, spans) = read(raw);
        let pieces = pieces(&text, &spans, "");
        pieces.into_iter().map(|piece| (piece.text, piece.class)).collect()
    }

    fn pair(text: &str, class: &str) -> (String, String) {
        (text.to_owned(), class.to_owned())
    }

    #[test]
    fn escape_sequences_are_stripped() {
        assert_eq!(read("\u{1b}[31mred\u{1b}[0m\u{7} end\r\n").0, "red end");
        assert_eq!(read("\u{1b}]0;title\u{7}text").0, "text");
        assert_eq!(read("cut \u{1b}[3").0, "cut ");
        assert_eq!(read("a\u{1a}\u{0}b").0, "a\u{fffd}b");
    }

    #[test]
    fn text_overwritten_after_a_carriage_return_is_dropped() {
        assert_eq!(read(" 10 %\r 20 %\r\n").0, " 20 %");
        assert_eq!(
            styled_pieces("\u{1b}[31mold\rnew \u{1b}[32mok"),
            [pair("new ", ""), pair("ok", "c2")]
        );
        assert_eq!(read("text\r\n").0, "text");
    }

    #[test]
    fn text_colours_and_bold_are_preserved() {
        assert_eq!(
            styled_pieces("a \u{1b}[1;31mred\u{1b}[22m thin\u{1b}[m plain"),
            [pair("a ", ""), pair("red", "ab c1"), pair(" thin", "c1"), pair(" plain", "")]
        );
        assert_eq!(styled_pieces("\u{1b}[92mok\u{1b}[39m."), [pair("ok", "c2"), pair(".", "")]);
        assert_eq!(
            styled_pieces("\u{1b}[38;5;3mw\u{1b}[38;2;1;2;3mx"),
            [pair("w", "c3"), pair("x", "")]
        );
    }

    #[test]
    fn background_colours_and_inverse_video_are_preserved() {
        assert_eq!(
            styled_pieces(
                "\u{1b}[41m on red \u{1b}[7m turned \u{1b}[27;49m plain \u{1b}[48;2;0;0;250;9mb"
            ),
            [
                pair(" on red ", "g1"),
                pair(" turned ", "av g1"),
                pair(" plain ", ""),
                pair("b", "as g4")
            ]
        );
    }

    #[test]
    fn malformed_or_non_style_sequences_neither_hide_nor_style_text() {
        for (raw, text) in [
            ("\u{1b}[31日志\u{1b}[", "日志"),
            ("\u{1b}[>4;1mx\u{1b}[?1my", "xy"),
            ("\u{1b}[31;mx", "x"),
            ("\u{1b}[38;5mx\u{1b}[48;2;1my", "xy"),
            ("\u{1b}(B\u{1b}[mx", "x"),
            ("\u{1b}]8;;http://a\\b\u{1b}\\x\u{1b}]8;;\u{1b}\\y", "xy"),
            ("a\u{1b}\u{1b}[1", "a"),
        ] {
            assert_eq!(read(raw), (text.to_owned(), Vec::new()), "{raw:?}");
        }
    }

    #[test]
    fn an_incomplete_trailing_sequence_is_detected() {
        for (text, open) in [
            ("", 0),
            ("text", 0),
            ("text\u{1b}", 1),
            ("text\u{1b}[48;5;1", 8),
            ("text\u{1b}[48;5;1m", 0),
            ("\u{1b}[1mtext\u{1b}]0;日", 7),
            ("\u{1b}[1日", 0),
        ] {
            assert_eq!(open_escape(text), open, "{text:?}");
        }
    }

    #[test]
    fn search_ignores_ascii_case_and_matches_chinese() {
        assert_eq!(hits("Error error", "ERROR"), [0..5, 6..11]);
        assert_eq!(hits("aaa aa", "aa"), [0..2, 4..6]);
        assert_eq!(hits("日志：错误，错误", "错误"), [9..15, 18..24]);
        assert!(hits("日", "\u{65}").is_empty());
        assert!(hits("text", "").is_empty());
    }

    #[test]
    fn a_hit_across_two_styles_is_marked_in_both() {
        let (text, spans) = read("ab\u{1b}[31mcd");
        let pieces = pieces(&text, &spans, "bc");
        let seen: Vec<_> =
            pieces.iter().map(|p| (p.text.as_str(), p.class.as_str(), p.is_hit)).collect();
        assert_eq!(
            seen,
            [("a", "", false), ("b", "", true), ("c", "c1", true), ("d", "c1", false)]
        );
    }
}
