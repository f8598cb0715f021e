//! Reads the value of a flag from a file. The file may contain comments.
//!
//! A comment may be on its own line, or may follow the value, which is common in Mesos installation guides. Line
//! endings and blank lines are ignored.

use std::path::Path;

use host::settings_file::{self, settings, text};

use super::flag::Flag;

pub(super) const NOT_UTF8: &str =
    "the value is not UTF-8, so some of its characters are lost; save it as UTF-8";
pub(super) const EMPTY: &str =
    "the value is empty; give one, or remove the setting to run without it";

/// Reads the value of `flag` from a file.
pub(super) fn value(path: &Path, flag: &Flag) -> Result<String, String> {
    let text = text(path)?;
    let uncommented = without_comment_lines(&text);
    if flag.is_free_text || uncommented.starts_with(['{', '[']) {
        return Ok(uncommented);
    }
    Ok(settings(&text).collect::<Vec<_>>().join("\n"))
}

/// The JSON in a flag's value: the text itself or, if the text is an absolute path, the content of that file. Errors
/// quote neither, because what looks like a path may be a secret.
///
/// Source: apache/mesos: src/common/parse.hpp (structured values also accept a plain path).
pub(super) fn json(text: &str) -> Result<String, String> {
    let is_foreign_comment =
        |line: &str| line.starts_with("// ") || line.starts_with("/*") || line == "//";
    let is_path = text.starts_with('/') && !text.contains('\n') && !is_foreign_comment(text);
    let text = if is_path {
        let content = settings_file::read(Path::new(text));
        let content =
            content.map_err(|error| format!("could not read the file that it names: {error}"))?;
        let text =
            Some(without_comment_lines(&content)).filter(|text| !text.is_empty()).ok_or(EMPTY)?;
        Some(text).filter(|text| !text.contains(char::REPLACEMENT_CHARACTER)).ok_or(NOT_UTF8)?
    } else {
        text.to_owned()
    };
    if text.lines().any(|line| is_foreign_comment(line) || line.starts_with("//")) {
        return Err("a line is a comment with `//` or `/*`; start comments with `#`".to_owned());
    }
    Ok(text)
}

fn without_comment_lines(text: &str) -> String {
    let lines = text.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#')).collect::<Vec<_>>().join("\n")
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
