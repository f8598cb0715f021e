//! Recognises terminal escape sequences byte by byte. The log viewer and the search share this module, so that a search
//! finds exactly what is shown.
//!
//! A character that is invalid inside a sequence ends the sequence and counts as text. Therefore a malformed sequence
//! never hides the text after it.

/// Maximum length of an escape sequence in bytes. Any further bytes count as text.
pub const MAX_ESCAPE: u16 = 4_096;

const ESCAPE: u8 = 0x1b;
const BELL: u8 = 0x07;

/// The role of a byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Text, or a control character outside a sequence.
    Text,
    /// Part of an escape sequence.
    Escape,
    /// Last byte of a control sequence, such as `m` in `ESC [ 31 m`.
    Final,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Text,
    /// After an escape character.
    AfterEscape,
    /// After an escape character and an intermediate byte, `ESC (`.
    Intermediate,
    /// In a control sequence, `ESC [`.
    Control,
    /// In a control string, such as one that sets the window title. Control strings are not displayed.
    String,
}

/// Parser state that tracks whether the input is currently inside an escape sequence.
///
/// Source: ECMA-48, 5.3 (escape sequences), 5.4 (control sequences), 5.6 (control strings). As in xterm, BEL also ends
/// a string.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Escapes {
    state: State,
    length: u16,
}

impl Escapes {
    /// Whether an escape sequence has started and not yet ended, so that the next byte may belong to it.
    pub fn is_within(self) -> bool {
        self.state != State::Text
    }

    /// Processes the next byte and returns its role.
    pub fn step(&mut self, byte: u8) -> Role {
        if byte == ESCAPE {
            *self = Self { state: State::AfterEscape, length: 1 };
            return Role::Escape;
        }
        if self.state == State::Text {
            return Role::Text;
        }
        self.length += 1;
        let (state, role) = if self.length > MAX_ESCAPE {
            (State::Text, Role::Text)
        } else {
            Self::next(self.state, byte)
        };
        self.state = state;
        role
    }

    fn next(state: State, byte: u8) -> (State, Role) {
        match (state, byte) {
            (State::AfterEscape, b'[') => (State::Control, Role::Escape),
            (State::AfterEscape, b']' | b'P' | b'X' | b'^' | b'_') => (State::String, Role::Escape),
            (State::AfterEscape | State::Intermediate, 0x20..=0x2f) => {
                (State::Intermediate, Role::Escape)
            }
            (State::AfterEscape | State::Intermediate, 0x30..=0x7e) => (State::Text, Role::Escape),
            (State::Control, 0x20..=0x3f) => (State::Control, Role::Escape),
            (State::Control, 0x40..=0x7e) => (State::Text, Role::Final),
            (State::String, BELL) => (State::Text, Role::Escape),
            // U+001A is a control character, but here it stands for an invalid byte (see `SUBSTITUTE`). It therefore
            // does not end the escape sequence's string.
            (State::String, 0x1a | 0x20..=0x7e | 0x80..) => (State::String, Role::Escape),
            _ => (State::Text, Role::Text),
        }
    }
}

/// A place in a line at which its look changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn<'a> {
    /// A style sequence with these parameters stands at this offset of the visible text.
    Styled { at: usize, parameters: &'a str },
    /// Text after a carriage return replaces all before it. Progress bars rely on this.
    Overwritten,
}

/// A line without its line break, its escape sequences and its other control characters.
pub fn plain(raw: &str) -> String {
    visible(raw, &mut |_| {})
}

/// Like [`plain`], and reports each turn in order.
pub fn visible(raw: &str, turn: &mut dyn FnMut(Turn<'_>)) -> String {
    let (mut text, mut escapes) = (String::with_capacity(raw.len()), Escapes::default());
    // The current escape sequence without its first character. For a style, this is `[` and the parameters.
    let mut sequence = String::new();
    let mut chars = raw.chars();
    while let Some(c) = chars.next() {
        match role(&mut escapes, c) {
            Role::Escape if c == char::from(ESCAPE) => sequence.clear(),
            Role::Escape => sequence.push(c),
            Role::Final => {
                if let (Some(parameters), 'm') = (sequence.strip_prefix('['), c) {
                    turn(Turn::Styled { at: text.len(), parameters });
                }
            }
            Role::Text
                if c == '\r' && chars.as_str().contains(|c: char| c != '\r' && c != '\n') =>
            {
                text.clear();
                turn(Turn::Overwritten);
            }
            Role::Text if c == crate::SUBSTITUTE => text.push(char::REPLACEMENT_CHARACTER),
            Role::Text if c == '\t' || !c.is_control() => text.push(c),
            Role::Text => {}
        }
    }
    text
}

/// Classifies a character by its first byte.
fn role(escapes: &mut Escapes, c: char) -> Role {
    let mut bytes = [0; 4];
    let mut roles = c.encode_utf8(&mut bytes).bytes().map(|byte| escapes.step(byte));
    let role = roles.next().unwrap_or(Role::Text);
    roles.for_each(drop);
    role
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text with escape sequences removed.
    fn text(raw: &[u8]) -> String {
        let mut escapes = Escapes::default();
        let visible = raw.iter().filter(|byte| escapes.step(**byte) == Role::Text);
        String::from_utf8(visible.copied().collect()).unwrap()
    }

    #[test]
    fn sequences_of_every_kind_are_stripped() {
        for (raw, expected) in [
            ("\u{1b}[1;31mred\u{1b}[m.", "red."),
            ("\u{1b}[?25lhidden cursor\u{1b}[2 q", "hidden cursor"),
            ("\u{1b}(Bbold off\u{1b}=", "bold off"),
            ("\u{1b}]0;the title\u{7}text", "text"),
            ("\u{1b}]8;;http://a\\b\u{1b}\\link\u{1b}]8;;\u{1b}\\", "link"),
            ("\u{1b}P1$r0m\u{1b}\\answer", "answer"),
        ] {
            assert_eq!(text(raw.as_bytes()), expected, "{raw:?}");
        }
    }

    #[test]
    fn a_byte_that_interrupts_a_sequence_counts_as_text() {
        for (raw, expected) in [
            ("\u{1b}[31日志", "日志"),
            ("\u{1b}日志", "日志"),
            ("\u{1b}[3\nnext", "\nnext"),
            ("\u{1b}]0;no end\nnext", "\nnext"),
            ("\u{1b}[3\u{1b}[1mtwice", "twice"),
            ("end\u{1b}", "end"),
            ("end\u{1b}[38;5", "end"),
        ] {
            assert_eq!(text(raw.as_bytes()), expected, "{raw:?}");
        }
    }

    #[test]
    fn an_unterminated_sequence_hides_at_most_max_escape_bytes() {
        let raw = format!("\u{1b}]{}", "x".repeat(10_000));
        assert_eq!(text(raw.as_bytes()).len(), 10_002 - usize::from(MAX_ESCAPE));
    }
}
