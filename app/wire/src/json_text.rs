//! Explains errors in JSON that people write by hand or paste.
//!
//! A JSON parser only reports an unexpected character. It is more helpful to tell users that their file contains
//! comments or has the wrong encoding. [`read`] parses JSON, skipping any byte order mark, and explains the cause of a
//! failure. [`repair`] corrects common mistakes. Both the server and the console's editor use this module.

use std::fmt;
use std::ops::Range;

use serde::de::IgnoredAny;
use serde_json::Value;

/// The byte order mark that some editors add. It is ignored.
const BYTE_ORDER_MARK: &str = "\u{FEFF}";
/// Maximum number of characters of a JSON comment that an error message quotes.
const MAX_QUOTED_CHARS: usize = 40;

/// An error in a JSON text, with its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    /// The kind of error.
    pub kind: MistakeKind,
    /// Line number, starting at 1.
    pub line: usize,
    /// The 1-based position in the line, counted in characters.
    pub column: usize,
}

/// The kinds of mistakes that are recognised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MistakeKind {
    /// The file was saved as UTF-16.
    Utf16,
    /// The file was saved as GBK or GB 18030.
    Gbk,
    /// The file was saved in an encoding other than UTF-8.
    OtherEncoding,
    /// The text contains a comment. Holds the comment, truncated if it is long.
    Comment(String),
    /// A trailing comma. Holds the closing bracket that follows it.
    TrailingComma(char),
    /// Markdown code fences.
    MarkdownFence,
    /// Punctuation that JSON does not accept: a typographic quotation mark, a full-width comma, a no-break space.
    Mark {
        /// The character in the text.
        found: char,
        /// The character that JSON expects instead.
        instead: char,
    },
    /// Any other error. Holds the parser's message, which includes the position.
    Syntax(String),
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            MistakeKind::Syntax(text) => return f.write_str(text),
            MistakeKind::Utf16 => {
                return f.write_str(
                    "the text is UTF-16, but JSON must be UTF-8: save the file as UTF-8",
                );
            }
            MistakeKind::Gbk => f.write_str(
                "the text looks like GBK, but JSON must be UTF-8: save the file as UTF-8",
            ),
            MistakeKind::OtherEncoding => {
                f.write_str("the text is not UTF-8: save the file as UTF-8")
            }
            MistakeKind::Comment(text) => {
                write!(f, "JSON does not allow comments: remove `{text}`")
            }
            MistakeKind::TrailingComma(bracket) => {
                write!(f, "remove the comma before the closing `{bracket}`")
            }
            MistakeKind::MarkdownFence => {
                f.write_str("remove the Markdown code fence: the lines with ```")
            }
            MistakeKind::Mark { found, instead: ' ' } => {
                write!(
                    f,
                    "replace the special space U+{:04X} with an ordinary one",
                    u32::from(*found)
                )
            }
            MistakeKind::Mark { found, instead: '"' } => {
                write!(f, "replace {found} with a straight \"")
            }
            MistakeKind::Mark { found, instead } => write!(f, "replace {found} with {instead}"),
        }?;
        write!(f, " (line {}, column {})", self.line, self.column)
    }
}

impl std::error::Error for Mistake {}

/// Parses JSON, ignoring a byte order mark at the start.
///
/// # Errors
///
/// When the text is not valid JSON. The error describes the first mistake.
pub fn read(body: &[u8]) -> Result<Value, Mistake> {
    let body = body.trim_prefix(BYTE_ORDER_MARK.as_bytes());
    serde_json::from_slice(body).map_err(|error| explain(body, &error))
}

/// The text with all recognised mistakes corrected; `None` if it is still not valid JSON.
pub fn repair(text: &str) -> Option<String> {
    let text = text.trim_prefix(BYTE_ORDER_MARK);
    let is_json = |text: &str| serde_json::from_str::<IgnoredAny>(text).is_ok();
    // Two passes may be needed. The first pass replaces full-width commas with ordinary ones. That may produce a
    // trailing comma, which the second pass removes.
    let once = without_mistakes(text);
    if is_json(&once) {
        return Some(once);
    }
    Some(without_mistakes(&once)).filter(|twice| is_json(twice))
}

fn without_mistakes(text: &str) -> String {
    let mut repaired = String::with_capacity(text.len());
    let mut end = 0;
    for found in mistakes(text, usize::MAX) {
        repaired.push_str(&text[end..found.span.start]);
        if let MistakeKind::Mark { instead, .. } = found.kind {
            repaired.push(instead);
        }
        end = found.span.end;
    }
    repaired.push_str(&text[end..]);
    repaired
}

/// Finds the cause of the parser's error.
fn explain(body: &[u8], error: &serde_json::Error) -> Mistake {
    // JSON starts with an ASCII character. So in UTF-16 text that has no byte order mark, one of the first two bytes is
    // zero.
    if matches!(body, [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] | [0, 1..=0xFF, ..] | [1..=0xFF, 0, ..]) {
        return Mistake { kind: MistakeKind::Utf16, line: 1, column: 1 };
    }
    let text = match std::str::from_utf8(body) {
        Ok(text) => text,
        Err(error) => {
            let (valid, rest) = body.split_at(error.valid_up_to());
            let kind = if is_gbk(rest) { MistakeKind::Gbk } else { MistakeKind::OtherEncoding };
            let text = std::str::from_utf8(valid).unwrap_or_default();
            return mistake_at(text, text.len(), kind);
        }
    };
    // Report a mistake found by `mistakes` only if it lies before the position where the parser stopped. A later
    // mistake cannot have caused the parse error.
    let (line, column) = (error.line(), error.column());
    let before: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
    match mistakes(text, 1).into_iter().next().filter(|found| found.span.start < before + column) {
        Some(found) => mistake_at(text, found.span.start, found.kind),
        None => Mistake { kind: MistakeKind::Syntax(error.to_string()), line, column },
    }
}

fn mistake_at(text: &str, offset: usize, kind: MistakeKind) -> Mistake {
    let before = &text[..offset];
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    Mistake {
        kind,
        line: before.matches('\n').count() + 1,
        column: before[line_start..].chars().count() + 1,
    }
}

/// Whether the bytes are valid GBK, an encoding that mixes ASCII with two-byte characters. If misread as Latin-1, a
/// two-byte character looks like `Ê×`.
fn is_gbk(bytes: &[u8]) -> bool {
    let mut rest = bytes;
    loop {
        rest = match rest {
            [] => return true,
            [..=0x7F, rest @ ..] => rest,
            [0x81..=0xFE, 0x40..=0x7E | 0x80..=0xFE, rest @ ..] => rest,
            // GB 18030 also has characters of four bytes.
            [0x81..=0xFE, b'0'..=b'9', 0x81..=0xFE, b'0'..=b'9', rest @ ..] => rest,
            _ => return false,
        };
    }
}

/// A mistake and its position in the text.
struct Found {
    kind: MistakeKind,
    span: Range<usize>,
}

/// Finds mistakes from left to right, and stops after `limit` of them.
fn mistakes(text: &str, limit: usize) -> Vec<Found> {
    let mut found = Vec::new();
    // The last comma, if only whitespace and comments have followed it.
    let mut comma = None;
    let mut position = 0;
    while let Some(first) = text[position..].chars().next().filter(|_| found.len() < limit) {
        let rest = &text[position..];
        let mut length = first.len_utf8();
        let mut note = |kind, length| found.push(Found { kind, span: position..position + length });
        match first {
            ' ' | '\t' | '\r' | '\n' => {}
            '#' | '/' if comment_length(rest) > 0 => {
                length = comment_length(rest);
                let quoted = rest[..length].trim_end().chars().take(MAX_QUOTED_CHARS).collect();
                note(MistakeKind::Comment(quoted), length);
            }
            '`' if rest.starts_with("```") => {
                length = rest.find('\n').unwrap_or(rest.len());
                note(MistakeKind::MarkdownFence, length);
            }
            ',' => comma = Some(position),
            '}' | ']' => {
                if let Some(at) = comma.take() {
                    found.push(Found { kind: MistakeKind::TrailingComma(first), span: at..at + 1 });
                }
            }
            _ => {
                if let Some(instead) = replacement_for(first) {
                    note(MistakeKind::Mark { found: first, instead }, length);
                }
                match closing_marks(first) {
                    Some(closing) => {
                        length = string_length(rest, closing);
                        let last = rest[..length].char_indices().next_back();
                        if let Some((offset, mark)) = last.filter(|(offset, _)| *offset > 0)
                            && closing.contains(&mark)
                            && mark != '"'
                        {
                            let start = position + offset;
                            let kind = MistakeKind::Mark { found: mark, instead: '"' };
                            found.push(Found { kind, span: start..start + mark.len_utf8() });
                        }
                        comma = None;
                    }
                    None if first.is_whitespace() => {}
                    None => comma = None,
                }
            }
        }
        position += length;
    }
    // Sort the findings back into text order. A trailing comma is detected only at the closing bracket, so it is
    // recorded after any comments that follow the comma.
    found.sort_by_key(|found| found.span.start);
    found
}

/// Length of the comment at the start of `text`; 0 if there is none.
fn comment_length(text: &str) -> usize {
    if let Some(inner) = text.strip_prefix("/*") {
        return inner.find("*/").map_or(text.len(), |end| end + "/**/".len());
    }
    let is_comment = text.starts_with('#') || text.starts_with("//");
    if is_comment { text.find('\n').unwrap_or(text.len()) } else { 0 }
}

/// The character that JSON expects in place of this punctuation mark.
fn replacement_for(mark: char) -> Option<char> {
    match mark {
        '“' | '”' | '„' | '‟' | '＂' | '\'' | '‘' | '’' | '‚' => Some('"'),
        '，' | '、' => Some(','),
        '：' => Some(':'),
        '｛' => Some('{'),
        '｝' => Some('}'),
        '［' | '【' => Some('['),
        '］' | '】' => Some(']'),
        _ => mark.is_whitespace().then_some(' '),
    }
}

/// The quotation marks that can close a string opened by `opening`; `None` if `opening` is not an opening quote.
fn closing_marks(opening: char) -> Option<&'static [char]> {
    match opening {
        '"' => Some(&['"']),
        '“' | '”' | '„' | '‟' | '＂' => Some(&['“', '”', '‟', '＂', '"']),
        '\'' => Some(&['\'']),
        '‘' | '’' | '‚' => Some(&['‘', '’']),
        _ => None,
    }
}

/// Length of the string at the start of `text`, including its quotation marks. An unterminated string stops at the end
/// of the line.
fn string_length(text: &str, closing: &[char]) -> usize {
    let mut is_escaped = false;
    for (offset, character) in text.char_indices().skip(1) {
        if character == '\n' {
            return offset;
        }
        if !is_escaped && closing.contains(&character) {
            return offset + character.len_utf8();
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[track_caller]
    fn error_message(body: impl AsRef<[u8]>) -> String {
        read(body.as_ref()).unwrap_err().to_string()
    }

    #[test]
    fn each_common_mistake_is_reported_with_its_fix() {
        let hash = "{\n  \"image\": \"docker.io/nginx\",   #这个nginx镜像\n  \"cpus\": 1\n}";
        let open = "{\"id\": \"/a\" // all\n}";
        for (text, expected) in [
            (hash, "JSON does not allow comments: remove `#这个nginx镜像` (line 2, column 33)"),
            (open, "JSON does not allow comments: remove `// all` (line 1, column 13)"),
            (
                "[1, /* two */ 2]",
                "JSON does not allow comments: remove `/* two */` (line 1, column 5)",
            ),
            ("[1, 2,\n]", "remove the comma before the closing `]` (line 1, column 6)"),
            (
                "```json\n{\"id\": \"/a\"}\n```\n",
                "remove the Markdown code fence: the lines with ``` (line 1, column 1)",
            ),
            ("{“id”: \"/a\"}", "replace “ with a straight \" (line 1, column 2)"),
            ("{'id': 1}", "replace ' with a straight \" (line 1, column 2)"),
            ("{\"id\"： 1}", "replace ： with : (line 1, column 6)"),
            (
                "{\u{A0}\"id\": 1}",
                "replace the special space U+00A0 with an ordinary one (line 1, column 2)",
            ),
        ] {
            assert_eq!(error_message(text), expected, "{text}");
        }
    }

    #[test]
    fn encodings_other_than_utf8_are_identified() {
        let utf16 = "the text is UTF-16, but JSON must be UTF-8: save the file as UTF-8";
        let text = "{\"id\": \"/a\"}";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for body in [little.clone(), big, [vec![0xFF, 0xFE], little].concat()] {
            assert_eq!(error_message(body), utf16);
        }
        let gbk = b"{\"labels\": {\"name\": \"\xCA\xD7\xD2\xB3\"}}";
        assert_eq!(
            error_message(gbk),
            "the text looks like GBK, but JSON must be UTF-8: save the file as UTF-8 (line 1, column 22)"
        );
        let latin = b"{\"name\": \"caf\xE9\"}";
        assert_eq!(
            error_message(latin),
            "the text is not UTF-8: save the file as UTF-8 (line 1, column 14)"
        );
    }

    #[test]
    fn other_errors_keep_the_parsers_message() {
        for text in ["{\"id\": }", "{\"id\": \"/a\"", "", "{\"a\": 1 / 2}"] {
            let mistake = read(text.as_bytes()).unwrap_err();
            assert!(matches!(mistake.kind, MistakeKind::Syntax(_)), "{text}: {mistake}");
        }
        // The closing quotation mark after `/a` is missing, so `#x` appears to be outside any string. It must not be
        // reported as a comment.
        assert!(
            error_message("{\"id\": \"/a, \"cmd\": \"#x\"}").starts_with("expected `,` or `}`")
        );
    }

    #[test]
    fn a_byte_order_mark_is_ignored() {
        assert_eq!(read(b"\xEF\xBB\xBF{}").unwrap(), json!({}));
        assert_eq!(repair("\u{FEFF}{}").unwrap(), "{}");
    }

    #[test]
    fn mend_succeeds_only_if_every_mistake_is_a_recognised_one() {
        let text =
            "```json\n{\n  “id”: '/a'， # the id\n\u{A0} \"args\"：[\"#1\", \"//，\",]，\n}\n```";
        let repaired = repair(text).unwrap();
        assert_eq!(read(repaired.as_bytes()).unwrap(), json!({"id": "/a", "args": ["#1", "//，"]}));
        assert_eq!(repair("{\"id\": } # no value"), None);
    }

    proptest! {
        #[test]
        fn valid_json_parses_and_is_left_unchanged_by_mend(texts in prop::collection::vec(".*", 0..4)) {
            let text = serde_json::to_string_pretty(&texts).unwrap();
            prop_assert_eq!(read(text.as_bytes()).unwrap(), json!(texts));
            prop_assert_eq!(repair(&text).unwrap(), text);
        }

        #[test]
        fn arbitrary_input_never_causes_a_panic(
            body in prop::collection::vec(any::<u8>(), 0..64),
            text in "[\"'“”#/*`,}\\]\\\\ \n中：]{0,24}",
        ) {
            let _ = read(&body);
            let _ = read(text.as_bytes());
            repair(&text);
        }
    }
}
