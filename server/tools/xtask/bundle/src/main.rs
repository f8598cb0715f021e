//! Creates the files that browsers load: the wasm with its JavaScript, the style sheet and the static assets.
//!
//! File names contain a content hash, so browsers can cache the files forever. Each file has a brotli and a gzip copy,
//! so nothing is compressed at run time. `manifest.json` maps plain names to hashed ones. If no input has changed since
//! the last run, nothing is written. This avoids a rebuild of the server, which embeds the folder.
//!
//! Beside the folder, a file that ends in `.sizes` says how much each program and each of its parts makes a browser load.

#![forbid(unsafe_code)]
#![expect(clippy::print_stdout, reason = "a command-line tool prints to stdout")]

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail, ensure};

mod assets;
mod compact;
mod imports;
mod inputs;
mod packs;
mod prune;
mod split;
mod style;
mod wasm;

use assets::Assets;
use inputs::Inputs;

/// Command-line options.
#[derive(Debug, Default)]
struct Options {
    /// The compiled programs, each of which keeps the name of its file.
    wasm: Vec<PathBuf>,
    /// The style sheet whose imports are inlined.
    style: PathBuf,
    /// Folder with the static assets.
    public: PathBuf,
    /// Folder to write.
    out: PathBuf,
    /// Use faster, weaker compression. For clusters that are reached over loopback.
    quick: bool,
}

impl Options {
    fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Self> {
        let mut options = Self::default();
        let mut rest = arguments.into_iter();
        while let Some(flag) = rest.next() {
            let place = match flag.as_str() {
                "--quick" => {
                    options.quick = true;
                    continue;
                }
                "--wasm" => options.wasm.push_mut(PathBuf::new()),
                "--style" => &mut options.style,
                "--public" => &mut options.public,
                "--out" => &mut options.out,
                unknown => bail!(
                    "unknown flag `{unknown}`; expected --wasm, --style, --public, --out and --quick"
                ),
            };
            *place = rest.next().with_context(|| format!("`{flag}` needs a path"))?.into();
        }
        ensure!(!options.wasm.is_empty(), "`--wasm` is missing");
        for (flag, path) in
            [("--style", &options.style), ("--public", &options.public), ("--out", &options.out)]
        {
            if path.as_os_str().is_empty() {
                bail!("`{flag}` is missing");
            }
        }
        Ok(options)
    }
}

fn main() -> Result<()> {
    let options = Options::parse(std::env::args().skip(1))?;
    let inputs = Inputs::read(&options)?;
    // The stamp file is outside the output folder, because the server embeds that whole folder.
    let stamp = options.out.with_extension("stamp");
    let fingerprint = inputs.fingerprint();
    if fs::read_to_string(&stamp).is_ok_and(|found| found == fingerprint)
        && options.out.join(assets::MANIFEST).is_file()
    {
        println!("the browser bundle is up to date");
        return Ok(());
    }
    let assets = make(&options, inputs)?;
    replace(&options.out, &assets)?;
    let sizes = options.out.with_extension("sizes");
    fs::write(&sizes, assets.page_sizes(&options.out)?)
        .with_context(|| format!("could not write {}", sizes.display()))?;
    fs::write(&stamp, fingerprint)
        .with_context(|| format!("could not write {}", stamp.display()))?;
    println!("{}", assets.summary(&options.out));
    Ok(())
}

fn make(options: &Options, inputs: Inputs) -> Result<Assets> {
    let mut assets = Assets::new(options.quick);
    for (name, content) in inputs.public {
        assets.add(&name, content);
    }
    let sheet = style::with_hashed_addresses(&inputs.style, &assets);
    assets.add("main.css", sheet.into_bytes());
    let scratch = options.out.with_extension("scratch");
    for (module, code) in options.wasm.iter().zip(inputs.wasm) {
        let program = module.file_stem().unwrap_or_default().to_string_lossy();
        let (bound, plain) = (wasm::bind(&code, &program, &scratch)?, format!("{program}_bg.wasm"));
        let wasm = assets.add(&plain, bound.wasm);
        let (mut javascript, mut parts) = (bound.javascript.replace(&plain, &wasm), Vec::new());
        if let Some(split) = bound.split {
            (javascript, parts) = split.add_to(&mut assets, &program, &javascript);
        }
        for (name, content) in bound.snippets {
            // The JavaScript imports the snippets by their original names.
            assets.add_unhashed(&name, content);
        }
        let start =
            vec![wasm, assets.add(&format!("{program}.js"), lean(&javascript).into_bytes())];
        for (part, packs) in parts {
            assets.add_page(format!("{program}/{part}"), [start.clone(), packs].concat());
        }
        assets.add_page(program.into_owned(), start);
    }
    Ok(assets)
}

/// Replaces the output folder. The new folder is renamed into place, so it is never seen half-written.
fn replace(out: &Path, assets: &Assets) -> Result<()> {
    let new = out.with_extension("new");
    for folder in [&new, &out.to_path_buf()] {
        if folder.exists() {
            fs::remove_dir_all(folder)
                .with_context(|| format!("could not remove {}", folder.display()))?;
        }
    }
    assets.write(&new)?;
    fs::rename(&new, out).with_context(|| format!("could not put {} in place", out.display()))
}

/// Drops indentation and lines of comment. No string in our JavaScript or wasm-bindgen's spans lines.
fn lean(javascript: &str) -> String {
    Vec::from_iter(javascript.lines().map(str::trim_start).filter(|it| !it.starts_with("//")))
        .join("\n")
}
