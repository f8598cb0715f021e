//! File names as text. A name may consist of any bytes. Each byte that is not valid UTF-8 is shown as U+FFFD followed
//! by two hexadecimal digits, so that no two names look the same and every file can be requested.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;

/// Prefix of a hex-escaped byte.
const MARK: char = char::REPLACEMENT_CHARACTER;

/// A file name or a path as text.
pub fn shown(name: &[u8]) -> String {
    let mut text = String::with_capacity(name.len());
    for chunk in name.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            // Writing to a string cannot fail.
            let _ = write!(text, "{MARK}{byte:02X}");
        }
    }
    text
}

/// Converts text produced by [`shown`] back to the original path. Returns `None` if the text contains no escaped bytes.
pub(super) fn unescape(text: &str) -> Option<PathBuf> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut parts = text.split(MARK);
    bytes.extend(parts.next()?.as_bytes());
    let mut has_marks = false;
    for part in parts {
        match part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                has_marks = true;
                bytes.push(byte);
                bytes.extend(&part.as_bytes()[2..]);
            }
            None => {
                bytes.extend(MARK.to_string().as_bytes());
                bytes.extend(part.as_bytes());
            }
        }
    }
    has_marks.then(|| OsString::from_vec(bytes).into())
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStrExt as _;

    use super::*;

    #[test]
    fn escaped_names_round_trip() {
        // "日志" encoded in GBK. Its last two bytes also happen to be a valid UTF-8 character.
        let name = b"a/\xc8\xd5\xd6\xbe.txt";
        let text = shown(name);
        assert_eq!(text, "a/\u{fffd}C8\u{fffd}D5\u{5be}.txt");
        assert_eq!(unescape(&text).unwrap().as_os_str().as_bytes(), name);
        assert_ne!(shown(b"\xc8"), shown(b"\xc9"));
        for plain in ["日志.txt", "a\u{fffd}", "\u{fffd}xy"] {
            assert_eq!((shown(plain.as_bytes()).as_str(), unescape(plain)), (plain, None));
        }
    }
}
