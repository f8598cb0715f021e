//! Sandbox folders and files, as shown in the consoles. Byte positions in the returned text map one-to-one to byte
//! offsets in the file.

use serde::{Deserialize, Serialize};

use super::params::QueryBuilder;
use super::read::fill_route;
use super::{FileEntry, ListQuery, Page, Read, ReadUrl, SandboxPath, escape};

/// The files that contain a task's output.
pub const STREAMS: [&str; 2] = ["stdout", "stderr"];

/// A request for the path of an executor's sandbox on its agent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SandboxPathQuery {
    /// Id of the agent.
    pub agent: String,
    /// Id of the framework.
    pub framework: String,
    /// Id of the executor.
    pub executor: String,
}

impl Read for SandboxPathQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/sandbox";
    type Answer = SandboxPath;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self {
            agent: url.path.text("id"),
            framework: url.params.text("framework"),
            executor: url.params.text("executor"),
        })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new()
            .with("framework", &self.framework)
            .with("executor", &self.executor)
            .finish()
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.agent)
    }
}

/// A request for all entries of a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BrowseQuery {
    /// Id of the agent.
    pub agent: String,
    /// Path of the folder on the agent.
    pub path: String,
}

impl Read for BrowseQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/files/browse";
    type Answer = Vec<FileEntry>;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self { agent: url.path.text("id"), path: url.params.text("path") })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new().with("path", &self.path).finish()
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.agent)
    }
}

/// A request for one page of a folder. A sandbox may have too many entries to load them all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FolderQuery {
    /// Id of the agent.
    pub agent: String,
    /// Path of the folder on the agent.
    pub path: String,
    /// Filter, sort order and page.
    pub list: ListQuery,
}

impl Read for FolderQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/files/folder";
    type Answer = Folder;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self {
            agent: url.path.text("id"),
            path: url.params.text("path"),
            list: ListQuery::from_query(url.query, ""),
        })
    }

    fn to_query(&self) -> String {
        QueryBuilder::new().with("path", &self.path).append(&self.list.to_query("")).finish()
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.agent)
    }
}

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

impl PartQuery {
    /// The most bytes that an agent returns at once.
    pub const MAX_LENGTH: u64 = 65_536;
}

impl Read for PartQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/files/read";
    type Answer = FilePart;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let number = |name| url.params.get(name)?.parse::<u64>().ok();
        let offset = url.params.text("offset").parse().unwrap_or(0);
        // A negative offset counts from the end of the file. Without a `length`, it asks only for the file's size.
        let default_length = if offset < 0 { 0 } else { Self::MAX_LENGTH };
        Ok(Self {
            agent: url.path.text("id"),
            path: url.params.text("path"),
            offset,
            length: number("length").unwrap_or(default_length),
            wait: number("wait").unwrap_or(0),
        })
    }

    fn to_query(&self) -> String {
        let Self { path, offset, length, wait, .. } = self;
        format!("path={}&offset={offset}&length={length}&wait={wait}", escape(path))
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.agent)
    }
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

impl Read for SearchQuery {
    const PATH: &str = "/ui/api/v1/agents/{id}/files/search";
    type Answer = Found;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        let offset = match url.params.get("offset").unwrap_or_default() {
            "" => 0,
            text => text
                .parse()
                .map_err(|_| format!("offset is `{text}`, but must be a number of bytes"))?,
        };
        let is_backward = match url.params.get("back").unwrap_or_default() {
            "" | "false" => false,
            "true" => true,
            text => return Err(format!("back is `{text}`, but must be true or false")),
        };
        // The agent validates the text.
        let (path, text) = (url.params.text("path"), url.params.text("text"));
        Ok(Self { agent: url.path.text("id"), path, text, offset, is_backward })
    }

    fn to_query(&self) -> String {
        let (path, text) = (escape(&self.path), escape(&self.text));
        format!("path={path}&text={text}&offset={}&back={}", self.offset, self.is_backward)
    }

    fn to_path(&self) -> String {
        fill_route(Self::PATH, &self.agent)
    }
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
