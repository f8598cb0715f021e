//! Reads files of settings as people save them: with a byte-order mark, any line endings, blank lines and comments.

use std::path::Path;

/// The text of a file, with any byte-order mark and surrounding whitespace removed.
pub fn text(path: &Path) -> Result<String, String> {
    let text = std::fs::read_to_string(path)
        .map_err(|error| format!("could not read `{}`: {error}", path.display()))?;
    Ok(text.trim_start_matches('\u{feff}').trim().to_owned())
}

/// The lines of `text`, without comments and blank lines. A comment starts with a `#` at the beginning of a line or
/// after whitespace.
pub fn settings(text: &str) -> impl Iterator<Item = &str> {
    let comment_start = |line: &str| {
        let follows_whitespace =
            |at: &usize| line[..*at].chars().next_back().is_none_or(char::is_whitespace);
        let comment = line.match_indices('#').map(|(at, _)| at).find(follows_whitespace);
        comment.unwrap_or(line.len())
    };
    let lines = text.lines().map(move |line| line[..comment_start(line)].trim());
    lines.filter(|line| !line.is_empty())
}
