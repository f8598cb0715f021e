//! Files that are fetched into the sandbox before an instance starts.

/// One file or archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fetch {
    /// A URL, or a path on the agent's machine.
    pub uri: String,
    /// Whether an archive is unpacked.
    pub extract: bool,
    /// Whether the file becomes executable.
    pub executable: bool,
    /// Whether the agent's cache is used.
    pub cache: bool,
    /// Name in the sandbox; the last part of the URI when absent.
    pub dest_path: Option<String>,
}
