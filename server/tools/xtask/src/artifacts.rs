//! Finds what a build has made by asking Cargo, whose layout of the target folder changes between versions.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Runs a `cargo build`, and returns the lines with which a build script lets `extern crate NAME` find that build's
/// library.
pub(crate) fn search_paths(build: &mut Command, name: &str) -> io::Result<String> {
    build.arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit());
    let output = build.output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("cargo has failed ({})", output.status)));
    }
    let messages = String::from_utf8_lossy_owned(output.stdout);
    let (own, mut lines) = (format!("lib{name}"), BTreeSet::new());
    for file in messages.lines().flat_map(filenames) {
        let stem = file.file_stem().unwrap_or_default().to_string_lossy();
        let kind = if stem.split('-').next() == Some(&own) { "crate" } else { "dependency" };
        let is_library =
            file.extension().is_some_and(|it| it == "rlib" || it == "rmeta" || it == "so");
        if let Some(folder) = file.parent().map(Path::display).filter(|_| is_library) {
            lines.insert(format!("cargo::rustc-link-search={kind}={folder}\n"));
        }
    }
    Ok(String::from_iter(lines))
}

/// The member `filenames` of one message. This crate has no dependencies, and so no parser for JSON.
fn filenames(message: &str) -> Vec<PathBuf> {
    let Some((_, list)) = message.split_once(r#""filenames":["#) else { return Vec::new() };
    let (mut characters, mut all) = (list.chars(), Vec::new());
    while characters.next() == Some('"') {
        let mut name = String::new();
        while let Some(next) = characters.next().filter(|next| *next != '"') {
            name.extend(if next == '\\' { characters.next() } else { Some(next) });
        }
        all.push(PathBuf::from(name));
        if characters.next() != Some(',') {
            break;
        }
    }
    all
}
