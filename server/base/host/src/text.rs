//! Users' text on its way to a log or a terminal.

use std::borrow::Cow;

/// `text` with escapes such as `\n` in place of characters that end a line, steer a terminal or reverse the writing.
pub fn inert(text: &str) -> Cow<'_, str> {
    let acts =
        |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if !text.contains(acts) {
        return Cow::Borrowed(text);
    }
    text.chars().map(|c| if acts(c) { c.escape_debug().to_string() } else { c.into() }).collect()
}
