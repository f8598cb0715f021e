//! The files that a task needs in its sandbox before it starts.
//!
//! Source: apache/mesos: src/launcher/fetcher.cpp, src/slave/containerizer/fetcher.cpp (names, defaults, refusals).

use proto::mesos::v1::CommandInfo;

/// A file or archive to fetch; all values have been validated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchItem {
    /// The source: a URL, or a path on the agent's machine.
    pub uri: String,
    /// Whether to make the file executable; executable files are not unpacked.
    pub executable: bool,
    /// Whether to unpack the file if it has an archive file extension.
    pub extract: bool,
    /// Whether to use the agent's fetcher cache for this file.
    pub cache: bool,
    /// The destination, relative to the sandbox. Defaults to the last part of the URI.
    pub output_file: Option<String>,
}

/// Why a URI is rejected without trying to fetch it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    /// The URI is empty.
    #[error("Failed to fetch: a URI is empty")]
    Empty,
    /// The URI contains characters that are not allowed in a file name or a request.
    #[error("Failed to fetch `{0}`: a URI must not contain line breaks, quotes or backslashes")]
    Character(String),
    /// The output file would be outside the sandbox.
    #[error(
        "Failed to fetch `{uri}`: output file `{output_file}` must be a relative path inside the sandbox without `..`"
    )]
    OutputFile {
        /// The URI.
        uri: String,
        /// The output file that was asked for.
        output_file: String,
    },
}

impl FetchItem {
    /// Parses the URIs of a command, in their order.
    ///
    /// # Errors
    /// Returns the first URI that is invalid.
    pub fn all_of(command: Option<&CommandInfo>) -> Result<Vec<Self>, Invalid> {
        command.into_iter().flat_map(|command| &command.uris).map(Self::of).collect()
    }

    fn of(uri: &proto::mesos::v1::command_info::Uri) -> Result<Self, Invalid> {
        let value = uri.value.trim();
        if value.is_empty() {
            return Err(Invalid::Empty);
        }
        if value.contains(|c: char| matches!(c, '\'' | '\\') || c.is_control()) {
            return Err(Invalid::Character(value.escape_debug().to_string()));
        }
        let output_file = uri.output_file.clone().filter(|file| !file.is_empty());
        if let Some(file) = &output_file
            && !stays_inside(file)
        {
            return Err(Invalid::OutputFile { uri: value.to_owned(), output_file: file.clone() });
        }
        Ok(Self {
            uri: value.to_owned(),
            executable: uri.executable.unwrap_or(false),
            extract: uri.extract.unwrap_or(true),
            cache: uri.cache.unwrap_or(false),
            output_file,
        })
    }
}

/// Whether a relative path names a file inside its base folder.
fn stays_inside(path: &str) -> bool {
    let is_plain = |part: &str| !matches!(part, "" | "..") && !part.contains('\0');
    !path.ends_with('/') && path != "." && path.split('/').all(is_plain)
}

#[cfg(test)]
mod tests {
    use proto::mesos::v1::command_info::Uri;

    use super::*;

    fn read(uri: Uri) -> Result<FetchItem, Invalid> {
        let command = CommandInfo { uris: vec![uri], ..CommandInfo::default() };
        FetchItem::all_of(Some(&command)).map(|mut items| items.remove(0))
    }

    fn uri(value: &str) -> Uri {
        Uri { value: value.to_owned(), ..Uri::default() }
    }

    #[test]
    fn unset_fields_get_the_mesos_defaults() {
        let item = read(uri("http://files/app.tar.gz")).unwrap();
        assert_eq!(
            item,
            FetchItem {
                uri: "http://files/app.tar.gz".to_owned(),
                executable: false,
                extract: true,
                cache: false,
                output_file: None,
            }
        );
    }

    #[test]
    fn a_command_without_uris_fetches_nothing() {
        assert_eq!(FetchItem::all_of(None), Ok(Vec::new()));
        assert_eq!(FetchItem::all_of(Some(&CommandInfo::default())), Ok(Vec::new()));
    }

    #[test]
    fn an_output_file_may_be_anywhere_inside_the_sandbox() {
        for inside in ["a", "a/b.txt", ".hidden", "./a", "a..b", "..."] {
            let named = Uri { output_file: Some(inside.to_owned()), ..uri("/x") };
            assert_eq!(read(named).unwrap().output_file.as_deref(), Some(inside));
        }
    }

    #[test]
    fn an_output_file_outside_of_the_sandbox_is_refused_by_name() {
        for outside in ["/etc/passwd", "..", "../x", "a/../../x", "a/", "a//b", "."] {
            let named = Uri { output_file: Some(outside.to_owned()), ..uri("/x") };
            let refused = read(named).unwrap_err().to_string();
            assert!(refused.contains(&format!("`{outside}`")), "{refused}");
        }
    }

    #[test]
    fn empty_uris_and_forbidden_characters_are_refused() {
        assert_eq!(read(uri("  ")), Err(Invalid::Empty));
        for invalid in ["http://a/b\nc", "/a'b", "/a\\b"] {
            assert!(matches!(read(uri(invalid)), Err(Invalid::Character(_))), "{invalid:?}");
        }
    }
}
