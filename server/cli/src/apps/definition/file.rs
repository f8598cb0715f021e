//! Reads JSON or YAML as people save it.

use std::fs::File;
use std::io::{Read, stdin};
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use marathon_core::run_spec::MAX_CONFIG_BYTES;
use serde_json::Value;

/// Marathon takes no larger request.
const MAX_MIB: u64 = 40;

/// A file that the command line names.
pub(in crate::apps) struct Source<'a> {
    pub(in crate::apps) path: &'a Path,
    /// For messages.
    pub(in crate::apps) name: String,
    pub(in crate::apps) text: String,
}

impl<'a> Source<'a> {
    /// Reads a file, or standard input for `-`.
    pub(in crate::apps) fn read(path: &'a Path) -> Result<Self> {
        let name =
            if path == "-" { "standard input".to_owned() } else { path.display().to_string() };
        let text = read(path).with_context(|| format!("cannot read {name}"))?;
        Ok(Self { path, name, text })
    }

    pub(super) fn json(&self) -> Result<Value> {
        parse(
            &self.text,
            &self.path.extension().unwrap_or_default().to_string_lossy().to_lowercase(),
        )
    }
}

fn read(path: &Path) -> Result<String> {
    let source: Box<dyn Read> =
        if path == "-" { Box::new(stdin()) } else { Box::new(File::open(path)?) };
    let (mut source, mut bytes) = (source.take(MAX_MIB << 20), Vec::new());
    source.read_to_end(&mut bytes)?;
    ensure!(
        source.limit() > 0,
        "it must be smaller than {MAX_MIB} MiB; deploy its groups one by one"
    );
    decode(&bytes)
}

/// Reads a config file. Only its encoding changes.
pub(super) fn read_text(path: &Path) -> Result<String> {
    let (mut source, mut bytes) = (File::open(path)?.take(MAX_CONFIG_BYTES as u64 + 1), Vec::new());
    source.read_to_end(&mut bytes)?;
    let cure =
        "mount it as a volume instead: {containerPath: PATH, file: FILE} in `container.volumes`";
    ensure!(source.limit() > 0, "it must have at most {MAX_CONFIG_BYTES} bytes; {cure}");
    decode(&bytes).map_err(|error| anyhow!("{error}, or {cure}"))
}

pub(in crate::apps) fn decode(bytes: &[u8]) -> Result<String> {
    model::text::decode_whole(bytes)
        .context("it is neither UTF-8 nor UTF-16 with a byte-order mark; save it as UTF-8")
}

fn parse(text: &str, extension: &str) -> Result<Value> {
    ensure!(
        !text.trim().is_empty(),
        "it is empty, but must define an app, a pod, a group or a job"
    );
    // Damaged JSON is often valid YAML with another meaning, so one is never tried after the other.
    if extension == "json" || (!matches!(extension, "yaml" | "yml") && looks_like_json(text)) {
        return wire::json_text::read(text.as_bytes()).map_err(|mistake| anyhow!("{mistake}"));
    }
    match <[Value; 1]>::try_from(super::yaml::documents(text)?) {
        Ok([only]) => Ok(only),
        Err(all) => bail!(
            "it has {} documents, but must have one; several apps go into the `apps` of a group",
            all.len()
        ),
    }
}

/// YAML can begin with a brace too, but then has no quotes around its first name.
fn looks_like_json(text: &str) -> bool {
    let inside = text.trim_start().strip_prefix(['{', '[']);
    inside.is_some_and(|it| !it.trim_start().starts_with(char::is_alphabetic))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn files_are_read_as_people_save_them() {
        let expected = json!({"id": "NO", "cmd": "日\nb\n", "mem": 8});
        for text in [
            format!("{expected:#}"),
            r#"{id: NO, mem: 8, cmd: "日\nb\n"}"#.to_owned(),
            "---\n# Ours\nid: NO\nmem: 8\ncmd: |\n  日\n  b\n".to_owned(),
        ] {
            let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
            let utf16 = |order: fn(u16) -> [u8; 2]| {
                windows.encode_utf16().flat_map(order).collect::<Vec<_>>()
            };
            for bytes in [
                text.as_bytes(),
                windows.as_bytes(),
                &utf16(u16::to_le_bytes),
                &utf16(u16::to_be_bytes),
            ] {
                assert_eq!(decode(bytes).and_then(|it| parse(&it, "")).unwrap(), expected);
            }
        }
    }

    #[test]
    fn what_cannot_be_read_is_named_without_quoting_the_file() {
        for (bytes, problem) in [
            (&b"id: caf\xe9"[..], "UTF-8"),
            (b" \n", "empty"),
            (b"{\"id\": 1,}", "comma"),
            (b"id: a\n---\nid: b", "2 documents"),
            (b"id: a\nkey: hunter2\nid: b", "line 3"),
        ] {
            let error = decode(bytes).and_then(|it| parse(&it, "")).unwrap_err().to_string();
            assert!(error.contains(problem) && !error.contains("hunter2"), "{error}");
        }
    }
}
