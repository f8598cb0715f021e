//! Reads the value of a flag from a file. The file may contain comments.
//!
//! A comment may be on its own line, or may follow the value, which is common in Mesos installation guides. Line
//! endings and blank lines are ignored.

use std::path::Path;

use host::settings_file::{settings, text};

use super::flag::Flag;

/// Reads the value of `flag` from a file.
pub(super) fn value(path: &Path, flag: &Flag) -> Result<String, String> {
    let text = text(path)?;
    let lines: Vec<_> = if flag.is_free_text || text.starts_with(['{', '[']) {
        let lines = text.lines().map(str::trim);
        lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect()
    } else {
        settings(&text).collect()
    };
    Ok(lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_blank_lines_are_stripped_from_values() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let read = |flag: Flag, text: &str| {
            std::fs::write(&path, text).unwrap();
            value(&path, &flag).unwrap()
        };
        let plain = Flag::ignored("plain", &[]);
        for text in [
            "2\n",
            "2",
            "2\r\n",
            "\n\n2\n\n",
            "# masters\n2\n",
            "2    #数字\n",
            "\u{feff}2\t# a\r\n  # b\r\n",
        ] {
            assert_eq!(read(plain, text), "2", "{text:?}");
        }
        assert_eq!(read(plain, "/data/zoo#1\n"), "/data/zoo#1");
        assert_eq!(read(plain, "# nothing\n"), "");
        assert_eq!(read(plain, "{\"a\":\n \"b #1\"}\n"), "{\"a\":\n\"b #1\"}");
        assert_eq!(read(plain.free_text(), "# name\nRack #1\n"), "Rack #1");
    }
}
