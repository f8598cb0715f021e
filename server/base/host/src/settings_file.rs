//! Reads files of settings as people save them: in any encoding that keeps ASCII or has a byte-order mark, and with any
//! line endings, blank lines and comments.

use std::path::Path;
use std::{fs, io};

use model::text::{decode, decode_whole};

/// The text of a file, with `\n` for every line ending, and without trailing whitespace. Bytes that are not UTF-8
/// become [`char::REPLACEMENT_CHARACTER`], which does no harm in a comment.
pub fn read(path: &Path) -> io::Result<String> {
    read_with(path, |bytes| decode(bytes).0)
}

fn read_with(path: &Path, decode: fn(&[u8]) -> String) -> io::Result<String> {
    let text = Some(with_plain_ends(&decode(&fs::read(path)?))).filter(|text| !text.contains('\0'));
    text.ok_or_else(|| {
        io::Error::new(io::ErrorKind::InvalidData, "it has NUL bytes; save it as UTF-8")
    })
}

/// Like [`read`], without leading whitespace, and with the path in the error.
pub fn text(path: &Path) -> Result<String, String> {
    read(path).map(|text| text.trim_start().to_owned()).map_err(|error| unreadable(path, &error))
}

/// The text of a Java properties file, which is in Latin-1 unless it is in UTF-8.
pub fn properties(path: &Path) -> Result<String, String> {
    read_with(path, |it| decode_whole(it).unwrap_or_else(|| latin1(it)))
        .map_err(|error| unreadable(path, &error))
}

/// The password or token in a file. A secret may start with `#`, so only `#` and a space start a comment.
pub fn secret(path: &Path) -> Result<String, String> {
    let text = text(path)?;
    let is_comment = |line: &str| line.split_whitespace().next().is_none_or(|word| word == "#");
    let lines: Vec<_> = text.lines().map(str::trim).filter(|line| !is_comment(line)).collect();
    match lines.join("\n") {
        secret if secret.is_empty() => {
            Err(format!("`{}` is empty; write the secret into it", path.display()))
        }
        secret if secret.contains(char::REPLACEMENT_CHARACTER) => {
            Err(format!("`{}` is not UTF-8; save it as UTF-8", path.display()))
        }
        secret if secret.contains('\n') && !(secret.starts_with('{') && secret.ends_with('}')) => {
            Err(format!(
                "`{}` has several lines, but must have one secret; start comments with `# `",
                path.display()
            ))
        }
        secret => Ok(secret),
    }
}

fn unreadable(path: &Path, error: &io::Error) -> String {
    format!("could not read `{}`: {error}", path.display())
}

fn with_plain_ends(text: &str) -> String {
    text.trim_end().replace("\r\n", "\n").replace('\r', "\n")
}

fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_gives_the_same_settings_in_every_encoding() {
        let text = "\u{feff}# 说明\r\na=1\r\nb=2\r\n";
        let utf16 =
            |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<_>>();
        let (gbk, latin1) = (b"# \xcb\xb5\xc3\xf7\na=1 # \xcb\xb5\nb=2", b"# caf\xe9\ra=1\rb=2\r");
        for bytes in
            [text.as_bytes(), &utf16(u16::to_le_bytes), &utf16(u16::to_be_bytes), gbk, latin1]
        {
            let text = with_plain_ends(&decode(bytes).0);
            assert_eq!(settings(&text).collect::<Vec<_>>(), ["a=1", "b=2"], "{bytes:?}");
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), b"dataDir=/donn\xe9es").unwrap();
        assert_eq!(properties(file.path()).unwrap(), "dataDir=/données");
    }

    #[test]
    fn a_secret_may_start_with_a_hash_but_must_not_be_missing() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |bytes: &[u8]| fs::write(&file, bytes).map(|()| secret(file.path())).unwrap();
        assert_eq!(read(b"# ann's\r\n#s3cret\r\n").unwrap(), "#s3cret");
        assert!(read(b"# later\n\n").unwrap_err().contains("is empty"));
        assert!(read(b"caf\xe9").unwrap_err().contains("save it as UTF-8"));
    }
}
