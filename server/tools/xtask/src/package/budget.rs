//! The sizes that a release may not exceed.

use std::{fs, path::Path};

use crate::{Failure, Result};

const PROGRAM_BYTES: u64 = 108_000_000;
/// A console's wasm and JavaScript with brotli, without the parts that other pages load.
const START_PAGE_BYTES: u64 = 400_000;

/// Compares the stripped program, and the start pages in the folder `bundle`, with their budgets.
pub(super) fn check(program_bytes: u64, bundle: &Path) -> Result<()> {
    let cure =
        "look for generic code that is compiled many times, with `nm --size-sort --demangle`";
    within("the program", program_bytes, PROGRAM_BYTES, cure)?;
    for console in ["apps_console", "cluster_console"] {
        let wasm = compressed(bundle, &format!("{console}_bg"), "wasm")?;
        let sum = wasm + compressed(bundle, console, "js")?;
        let cure = "move code into a part that is loaded later, as `lazy_page!` does";
        within(&format!("the start page of {console}"), sum, START_PAGE_BYTES, cure)?;
    }
    Ok(())
}

pub(super) fn bytes(file: &Path) -> Result<u64> {
    fs::metadata(file).map(|it| it.len()).map_err(|error| Failure::file("measure", file, &error))
}

fn within(what: &str, bytes: u64, budget: u64, cure: &str) -> Result<()> {
    if bytes > budget {
        return Err(Failure::new(format!(
            "{what} may have {budget} bytes, but has {bytes}; {cure}"
        )));
    }
    Ok(())
}

/// The size of the file `STEM-HASH.EXTENSION.br`.
fn compressed(bundle: &Path, stem: &str, extension: &str) -> Result<u64> {
    let end = format!(".{extension}.br");
    let is_wanted = |name: &str| {
        name.rsplit_once('-').is_some_and(|(start, rest)| start == stem && rest.ends_with(&end))
    };
    let files = fs::read_dir(bundle).map_err(|error| Failure::file("list", bundle, &error))?;
    match files.flatten().find(|file| file.file_name().to_str().is_some_and(is_wanted)) {
        Some(file) => bytes(&file.path()),
        None => Err(Failure::new(format!("{} has no file {stem}-*{end}", bundle.display()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_byte_too_many_in_the_program_or_a_start_page_fails_the_package() {
        let bundle = std::env::temp_dir().join(format!("ekiden-budget-{}", std::process::id()));
        fs::create_dir_all(&bundle).unwrap();
        let write = |name: &str, bytes| fs::write(bundle.join(name), vec![0; bytes]).unwrap();
        let complaint = |program_bytes| check(program_bytes, &bundle).unwrap_err().to_string();
        assert!(complaint(0).contains("has no file apps_console_bg-*.wasm.br"));

        for console in ["apps", "cluster"] {
            write(&format!("{console}_console_bg-0a.wasm.gz"), 500_000);
            write(&format!("{console}_console_bg-0a.wasm.br"), 390_000);
            write(&format!("{console}_console-1b.js.br"), 10_000);
        }
        check(PROGRAM_BYTES, &bundle).unwrap();
        assert!(complaint(PROGRAM_BYTES + 1).starts_with("the program may have 108000000 bytes"));

        write("cluster_console-1b.js.br", 10_001);
        assert!(complaint(0).contains("cluster_console may have 400000 bytes, but has 400001"));
        fs::remove_dir_all(&bundle).unwrap();
    }
}
