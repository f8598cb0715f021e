//! Converts the compiled wasm module into the wasm and JavaScript files that browsers load.

use std::{fs, path::Path};

use anyhow::{Context, Result};
use wasm_bindgen_cli_support::Bindgen;

use crate::{compact::compact, imports, split::Split};

/// The browser code, ready to serve.
#[derive(Debug)]
pub(crate) struct Bound {
    pub(crate) javascript: String,
    pub(crate) wasm: Vec<u8>,
    /// The wasm-bindgen snippets (JavaScript files shipped by crates), with their paths.
    pub(crate) snippets: Vec<(String, Vec<u8>)>,
    /// What is loaded on demand.
    pub(crate) split: Option<Split>,
}

/// Generates the JavaScript bindings for `module`, after splitting it if it has relocations.
///
/// `wasm-opt` is not used: it made the WebAssembly file 20% smaller before compression, but 5% larger after brotli
/// compression.
pub(crate) fn bind(module: &[u8], program: &str, scratch: &Path) -> Result<Bound> {
    if scratch.exists() {
        fs::remove_dir_all(scratch)
            .with_context(|| format!("could not remove {}", scratch.display()))?;
    }
    fs::create_dir_all(scratch)
        .with_context(|| format!("could not create {}", scratch.display()))?;
    let main = scratch.join("main.wasm");
    let split = if module.array_windows().rev().any(|name| name == b"reloc.CODE") {
        Some(Split::of(module, &main)?)
    } else {
        fs::write(&main, module).with_context(|| format!("could not write {}", main.display()))?;
        None
    };
    let mut bindgen = Bindgen::new();
    bindgen
        .input_path(main)
        .keep_lld_exports(split.is_some())
        .demangle(false)
        .out_name(program)
        .typescript(false)
        .remove_name_section(true)
        .remove_producers_section(true);
    bindgen
        .web(true)?
        .generate(scratch)
        .with_context(|| format!("could not generate JavaScript for `{program}`"))?;
    let read = |name: &str| {
        fs::read(scratch.join(name))
            .with_context(|| format!("wasm-bindgen did not create `{name}`"))
    };
    let javascript = String::from_utf8(read(&format!("{program}.js"))?)
        .context("the generated JavaScript is not text")?;
    let (wasm, javascript) = imports::number(&read(&format!("{program}_bg.wasm"))?, javascript)?;
    let bound = Bound {
        javascript,
        wasm: compact(&wasm)?,
        snippets: snippets(scratch, "snippets")?,
        split,
    };
    fs::remove_dir_all(scratch)
        .with_context(|| format!("could not remove {}", scratch.display()))?;
    Ok(bound)
}

fn snippets(scratch: &Path, folder: &str) -> Result<Vec<(String, Vec<u8>)>> {
    let mut found = Vec::new();
    let Ok(entries) = fs::read_dir(scratch.join(folder)) else { return Ok(found) };
    for entry in entries.flatten() {
        let name = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            found.extend(snippets(scratch, &name)?);
        } else {
            let content =
                fs::read(entry.path()).with_context(|| format!("could not read `{name}`"))?;
            found.push((name, content));
        }
    }
    found.sort();
    Ok(found)
}
