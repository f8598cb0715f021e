//! Sandbox folders and files, as shown in the consoles. Byte positions in the returned text map one-to-one to byte
//! offsets in the file.

use serde::{Deserialize, Serialize};

use super::{FileEntry, Page};

/// The files that contain a task's output.
pub const STREAMS: [&str; 2] = ["stdout", "stderr"];

/// `GET /ui/api/v1/agents/{id}/files/folder?path=&q=&sort=&page=`: one page of a folder's entries.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Folder {
    /// The folder's entries. By default, subfolders come before files, and each kind is sorted by name.
    pub page: Page<FileEntry>,
    /// The files from [`STREAMS`] that exist in the folder, even if they are not on this page of entries.
    pub streams: Vec<String>,
}

/// U+001A ("substitute"), which replaces each invalid UTF-8 byte in [`FilePart::data`]. It is one byte long, so offsets
/// are preserved.
pub const SUBSTITUTE: char = '\u{1a}';

/// A request for a part of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartQuery {
    /// Id of the agent.
    pub agent: String,
    /// Path of the file on the agent.
    pub path: String,
    /// Offset of the part, or -1 for the last `length` bytes.
    pub offset: i64,
    /// Maximum length in bytes.
    pub length: u64,
    /// Long-poll timeout in seconds. If the file does not grow past `offset` within this time, an empty part is
    /// returned.
    pub wait: u64,
}

/// A request to search a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SearchQuery {
    /// Id of the agent.
    pub agent: String,
    /// Path of the file on the agent.
    pub path: String,
    /// The search text; see [`super::search`] for the rules.
    pub text: String,
    /// The file offset at which the search starts. A forward search finds matches that start at or after this offset. A
    /// backward search finds matches that start before it.
    pub offset: u64,
    /// Whether to search towards the start of the file.
    pub is_backward: bool,
}

/// Result of a search request. If `found` and `next` are both `None`, there are no more matches in the search
/// direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// Offset of the closest match.
    pub found: Option<u64>,
    /// Offset from which to continue, if only a part of the file was searched.
    pub next: Option<u64>,
    /// Current size of the file. If it is smaller than before, the file was replaced.
    pub size: u64,
}

/// A part of a file.
///
/// `offset` plus the length of `data` is always the offset of the next part, whatever the file contains. Two rules
/// ensure this. A character that would be split is left for the next part. Each invalid byte is replaced by one
/// [`SUBSTITUTE`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilePart {
    /// Offset of the part in the file.
    pub offset: u64,
    pub data: String,
    /// Size of the file when the part was read. If it is smaller than `offset`, the file was replaced.
    pub size: u64,
}

impl FilePart {
    /// Builds a `FilePart` from bytes that were read at `offset`.
    pub fn of(offset: u64, bytes: &[u8], size: u64) -> Self {
        let mut data = String::with_capacity(bytes.len());
        let mut chunks = bytes.utf8_chunks().peekable();
        while let Some(chunk) = chunks.next() {
            data.push_str(chunk.valid());
            let is_cut = chunks.peek().is_none() && is_partial_character(chunk.invalid());
            if !is_cut {
                data.extend(chunk.invalid().iter().map(|_| SUBSTITUTE));
            }
        }
        Self { offset, data, size }
    }

    /// Offset after the last byte.
    pub fn end(&self) -> u64 {
        self.offset + self.data.len() as u64
    }
}

/// Whether the bytes are the start of an incomplete character.
fn is_partial_character(bytes: &[u8]) -> bool {
    std::str::from_utf8(bytes).is_err_and(|error| error.error_len().is_none())
}

/// Location of a running or ended task.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogLocation {
    pub agent: String,
    pub framework: String,
    pub executor: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> (String, u64) {
        let part = FilePart::of(10, bytes, 1_000);
        let end = part.end();
        (part.data, end)
    }

    #[test]
    fn a_split_character_is_left_for_the_next_part() {
        let bytes = "中文日志".as_bytes();
        assert_eq!(read(&bytes[..7]), ("中文".to_owned(), 16));
        assert_eq!(read(&bytes[..8]), ("中文".to_owned(), 16));
        assert_eq!(read(&bytes[6..]), ("日志".to_owned(), 16));
    }

    #[test]
    fn text_positions_match_byte_offsets_for_any_content() {
        for bytes in [
            b"plain\n".to_vec(),
            "字".repeat(9).into_bytes(),
            b"\xff\xfe\x00text\x80\x81 end".to_vec(),
            (0..=255).collect(),
            "中".as_bytes()[1..].to_vec(),
        ] {
            let part = FilePart::of(10, &bytes, 1_000);
            let left = 10 + bytes.len() as u64 - part.end();
            assert!(left < 4, "{left} bytes of {bytes:?} are left");
            for (offset, (shown, byte)) in part.data.bytes().zip(&bytes).enumerate() {
                let is_replaced = char::from(shown) == SUBSTITUTE && !byte.is_ascii();
                assert!(shown == *byte || is_replaced, "byte {offset} of {bytes:?} has moved");
            }
        }
        assert_eq!(read(b"a\xffb\x80"), ("a\u{1a}b\u{1a}".to_owned(), 14));
    }

    #[test]
    fn parts_of_any_length_reassemble_into_the_original_text() {
        let text = "第一行\n🦀 second\n第三行";
        let bytes = text.as_bytes();
        for length in 4..bytes.len() {
            let (mut at, mut seen) = (0, String::new());
            while at < bytes.len() {
                let part = FilePart::of(at as u64, &bytes[at..bytes.len().min(at + length)], 0);
                assert!(!part.data.is_empty());
                at = usize::try_from(part.end()).unwrap();
                seen.push_str(&part.data);
            }
            assert_eq!(seen, text, "in parts of {length}");
        }
    }
}
