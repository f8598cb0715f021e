//! Lists the pages and the pictures of the manual, which the consoles serve.

use std::{env, fs, io, path::PathBuf};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=../docs");
    list("../docs", "manual.rs", "include_str", |name| name.strip_suffix(".md"))?;
    list("../docs/pictures", "pictures.rs", "include_bytes", |name| Some(name))
}

/// Writes a slice with the name and the content of each file to which `name` gives one.
fn list(
    folder: &str,
    target: &str,
    include: &str,
    name: fn(&str) -> Option<&str>,
) -> io::Result<()> {
    let mut files = Vec::new();
    for entry in fs::read_dir(fs::canonicalize(folder)?)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|it| name(it.to_str()?));
        if let Some(name) = name.filter(|it| !it.starts_with('.')) {
            files.push(format!("({name:?}, {include}!({path:?})),"));
        }
    }
    files.sort();
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    fs::write(PathBuf::from(out).join(target), format!("&[{}]", files.concat()))
}
