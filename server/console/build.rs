//! Lists the pages of the manual, which the consoles serve.

use std::{env, fs, io, path::PathBuf};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=../docs");
    let mut pages = Vec::new();
    for entry in fs::read_dir(fs::canonicalize("../docs")?)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|it| it.to_str()?.strip_suffix(".md"));
        if let Some(name) = name.filter(|it| !it.starts_with('.')) {
            pages.push(format!("({name:?}, include_str!({path:?})),"));
        }
    }
    pages.sort();
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    fs::write(PathBuf::from(out).join("manual.rs"), format!("&[{}]", pages.concat()))
}
