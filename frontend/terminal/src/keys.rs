//! What a key does, and the bytes that xterm sends for it.

/// What the program has asked of the keyboard.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Modes {
    pub(crate) application_cursor: bool,
    pub(crate) bracketed_paste: bool,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Modifiers {
    pub(crate) shift: bool,
    pub(crate) alt: bool,
    pub(crate) control: bool,
    pub(crate) command: bool,
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Situation {
    pub(crate) modes: Modes,
    pub(crate) has_selection: bool,
    /// The focus is on the terminal as a whole, from where Tab goes on through the page.
    pub(crate) is_outside: bool,
    /// There ⌘ copies and pastes, and Option types characters.
    pub(crate) is_apple: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Send(String),
    /// The browser types or pastes into the field.
    Insert,
    Copy,
    /// By so many pages.
    Scroll(i32),
    Leave,
    Return,
    /// The key is the browser's.
    Ignore,
}

/// `key` is what the key means in the user's layout, and `code` is where it lies.
pub(crate) fn action(key: &str, code: &str, modifiers: Modifiers, situation: Situation) -> Action {
    let Modifiers { shift, alt, control, command } = modifiers;
    // With a Cyrillic layout, Ctrl+C is still Ctrl+C.
    let key = code.strip_prefix("Key").filter(|_| control && !key.is_ascii()).unwrap_or(key);
    let is_text = key.chars().count() == 1 || key == "Dead";
    let is_clipboard = if situation.is_apple { command } else { control && !alt };
    match key {
        "c" | "C" if is_clipboard && (shift || situation.has_selection) => Action::Copy,
        "v" | "V" if is_clipboard => Action::Insert,
        "Insert" if control => Action::Copy,
        "Insert" if shift => Action::Insert,
        "PageUp" if shift => Action::Scroll(-1),
        "PageDown" if shift => Action::Scroll(1),
        "Tab" if situation.is_outside => Action::Ignore,
        "Enter" if situation.is_outside => Action::Return,
        _ if command => Action::Ignore,
        _ if control && (key == "]" || (code == "BracketRight" && key != "[")) => Action::Leave,
        _ if is_text && !control && (!alt || situation.is_apple) => Action::Insert,
        _ => sequence(key, modifiers, situation.modes).map_or(Action::Ignore, Action::Send),
    }
}

pub(crate) fn sequence(key: &str, modifiers: Modifiers, modes: Modes) -> Option<String> {
    let Modifiers { shift, alt, control, .. } = modifiers;
    let held = 1 + u8::from(shift) + 2 * u8::from(alt) + 4 * u8::from(control);
    let lettered = |letter: char, is_application: bool| match held {
        1 if is_application => format!("\x1bO{letter}"),
        1 => format!("\x1b[{letter}"),
        _ => format!("\x1b[1;{held}{letter}"),
    };
    let numbered = |number: u8| match held {
        1 => format!("\x1b[{number}~"),
        _ => format!("\x1b[{number};{held}~"),
    };
    let single = |byte: u8| format!("{}{}", if alt { "\x1b" } else { "" }, char::from(byte));
    let cursor = |letter| lettered(letter, modes.application_cursor);
    Some(match key {
        "ArrowUp" => cursor('A'),
        "ArrowDown" => cursor('B'),
        "ArrowRight" => cursor('C'),
        "ArrowLeft" => cursor('D'),
        "Home" => cursor('H'),
        "End" => cursor('F'),
        "Insert" => numbered(2),
        "Delete" => numbered(3),
        "PageUp" => numbered(5),
        "PageDown" => numbered(6),
        "Enter" => single(b'\r'),
        "Escape" => single(0x1b),
        "Tab" if shift => "\x1b[Z".to_owned(),
        "Tab" => single(b'\t'),
        // This stands in for Ctrl+W, with which the browser closes the tab.
        "Backspace" if control => single(0x17),
        "Backspace" => single(0x7f),
        _ => match *key.as_bytes() {
            [byte] if !control => single(byte),
            [byte] if shift && byte.is_ascii_alphabetic() => return None,
            [byte @ (b' ' | b'@'..=b'_' | b'a'..=b'z')] => single(byte & 0x1f),
            [digit @ b'3'..=b'7'] => single(digit - b'3' + 0x1b),
            [b'/'] => single(0x1f),
            _ => match key.strip_prefix('F')?.parse::<usize>().ok()? {
                number @ 1..=4 => lettered(['P', 'Q', 'R', 'S'][number - 1], true),
                number @ 5..=12 => numbered([15, 17, 18, 19, 20, 21, 23, 24][number - 5]),
                _ => return None,
            },
        },
    })
}

/// Leaves out control characters, with which a copied text could end the paste and run commands.
pub(crate) fn paste(text: &str, modes: Modes) -> String {
    let mut text = text.replace("\r\n", "\r").replace('\n', "\r");
    text.retain(|it| !it.is_control() || matches!(it, '\r' | '\t'));
    if modes.bracketed_paste { format!("\x1b[200~{text}\x1b[201~") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn press(chord: &str, situation: Situation) -> Action {
        let [shift, alt, control, command] =
            ["Shift+", "Alt+", "Ctrl+", "⌘+"].map(|it| chord.contains(it));
        let key = chord.rsplit('+').next().unwrap();
        let code = if key == "с" { "KeyC" } else { "" };
        action(key, code, Modifiers { shift, alt, control, command }, situation)
    }

    fn send(sequence: &str) -> Action {
        Action::Send(sequence.to_owned())
    }

    #[test]
    fn keys_send_what_xterm_sends() {
        for (chord, expected) in [
            ("ArrowUp", "\x1b[A"),
            ("Ctrl+ArrowLeft", "\x1b[1;5D"),
            ("Shift+Delete", "\x1b[3;2~"),
            ("F1", "\x1bOP"),
            ("F10", "\x1b[21~"),
            ("Shift+Tab", "\x1b[Z"),
            ("Alt+Backspace", "\x1b\x7f"),
            ("Alt+.", "\x1b."),
            ("Ctrl+k", "\x0b"),
            ("Ctrl+ ", "\0"),
            ("Ctrl+5", "\x1d"),
            ("Ctrl+с", "\x03"),
        ] {
            assert_eq!(press(chord, Situation::default()), send(expected), "{chord}");
        }
        let modes = Modes { application_cursor: true, ..Modes::default() };
        assert_eq!(press("Home", Situation { modes, ..Situation::default() }), send("\x1bOH"));
    }

    #[test]
    fn the_clipboard_and_the_browser_keep_the_keys_of_their_platform() {
        let selected = Situation { has_selection: true, ..Situation::default() };
        let apple = Situation { is_apple: true, ..selected };
        for (chord, elsewhere, on_apple) in [
            ("Ctrl+c", Action::Copy, send("\x03")),
            ("Ctrl+v", Action::Insert, send("\x16")),
            ("⌘+c", Action::Ignore, Action::Copy),
            ("Alt+|", send("\x1b|"), Action::Insert),
            ("Ctrl+]", Action::Leave, Action::Leave),
            ("Ctrl+-", Action::Ignore, Action::Ignore),
            ("Ctrl+Control", Action::Ignore, Action::Ignore),
        ] {
            assert_eq!(
                (press(chord, selected), press(chord, apple)),
                (elsewhere, on_apple),
                "{chord}"
            );
        }
    }

    #[test]
    fn a_pasted_text_cannot_end_the_paste() {
        let modes = Modes { bracketed_paste: true, ..Modes::default() };
        assert_eq!(paste("一\r\n\x1b[201~\x03rm\n", modes), "\x1b[200~一\r[201~rm\r\x1b[201~");
    }
}
