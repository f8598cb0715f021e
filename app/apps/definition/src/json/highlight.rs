//! Simple JSON syntax highlighting. Each line is handled on its own, which works because JSON strings never span lines.

/// A part of a line with its CSS class; "" means no class.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece {
    /// `k` for a key, `s` for a string, `n` for a number, `b` for a literal.
    pub class: &'static str,
    pub text: String,
}

/// Splits a line into pieces. Concatenating them reproduces the line exactly, even if it is not valid JSON.
pub fn highlight(line: &str) -> Vec<Piece> {
    let mut pieces: Vec<Piece> = Vec::new();
    let mut rest = line;
    while let Some(first) = rest.chars().next() {
        let (class, length) = match first {
            '"' => {
                let length = string_length(rest);
                let is_key = rest[length..].trim_start().starts_with(':');
                (if is_key { "k" } else { "s" }, length)
            }
            '-' | '0'..='9' => {
                ("n", prefix_length(rest, |c| c.is_ascii_alphanumeric() || "+-.".contains(c)))
            }
            'a'..='z' => ("b", prefix_length(rest, |c| c.is_ascii_alphanumeric())),
            _ => (
                "",
                prefix_length(rest, |c| {
                    !(c == '"' || c == '-' || c.is_ascii_digit() || c.is_ascii_lowercase())
                }),
            ),
        };
        let (text, after) = rest.split_at(length.max(first.len_utf8()));
        pieces.push(Piece { class, text: text.to_owned() });
        rest = after;
    }
    pieces
}

fn prefix_length(text: &str, is_part: impl Fn(char) -> bool) -> usize {
    text.find(|c| !is_part(c)).unwrap_or(text.len())
}

fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn classes(line: &str) -> Vec<(&'static str, String)> {
        highlight(line).into_iter().map(|piece| (piece.class, piece.text)).collect()
    }

    #[test]
    fn keys_strings_numbers_and_literals_get_different_classes() {
        let pieces = classes("  \"cpus\" : -0.2e3, \"a\\\"b\": true, [\"x\"");
        let texts_of = |class| {
            let texts = pieces.iter().filter(|(piece_class, _)| *piece_class == class);
            texts.map(|(_, text)| text.as_str()).collect::<Vec<_>>()
        };
        assert_eq!(texts_of("k"), ["\"cpus\"", "\"a\\\"b\""]);
        assert_eq!(texts_of("n"), ["-0.2e3"]);
        assert_eq!(texts_of("b"), ["true"]);
        assert_eq!(texts_of("s"), ["\"x\""]);
    }

    #[test]
    fn concatenating_the_pieces_reproduces_the_line() {
        for line in ["", "日本 \"x", "{\"\\", "-", "Abc \u{1F600} 1x\"", "\t}\\\\"] {
            let joined: String = highlight(line).into_iter().map(|piece| piece.text).collect();
            assert_eq!(joined, line);
        }
    }
}
