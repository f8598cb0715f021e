//! The sizes that a release may not exceed.

use std::{fs, path::Path};

use super::requirements::Processor;
use crate::{Failure, Result};

/// For x86-64. Machine code for ARM64 has another size, which must not fail a release.
const PROGRAM_BYTES: u64 = 118_000_000;
/// The wasm and JavaScript that a page loads with brotli: a console's program, or that and one of its parts.
const PAGE_BYTES: [(&str, u64); 3] =
    [("apps_console", 400_000), ("cluster_console", 400_000), ("apps_console/app", 690_000)];

/// Compares the stripped program, and the pages in the folder `bundle`, with their budgets.
pub(super) fn check(processor: Processor, program_bytes: u64, bundle: &Path) -> Result<()> {
    if processor == Processor::X86 {
        let cure =
            "look for generic code that is compiled many times, with `nm --size-sort --demangle`";
        within("the program", program_bytes, PROGRAM_BYTES, cure)?;
    }
    let file = bundle.with_extension("sizes");
    let sizes = fs::read_to_string(&file).map_err(|error| Failure::file("read", &file, &error))?;
    check_pages(&sizes)
}

fn check_pages(sizes: &str) -> Result<()> {
    for (page, budget) in PAGE_BYTES {
        let bytes =
            sizes.lines().find_map(|it| it.strip_prefix(page)?.strip_prefix(' ')?.parse().ok());
        let bytes = bytes.ok_or_else(|| Failure::new(format!("the bundle has no page {page}")))?;
        let cure = "move code into a part that is loaded later, as `lazy_page!` does";
        within(&format!("the page {page}"), bytes, budget, cure)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_byte_too_many_in_the_program_or_a_page_fails_the_package() {
        let complaint = |processor| {
            check(processor, PROGRAM_BYTES + 1, Path::new("bundle")).unwrap_err().to_string()
        };
        let too_large = format!("the program may have {PROGRAM_BYTES} bytes");
        assert!(complaint(Processor::X86).starts_with(&too_large));
        assert!(complaint(Processor::Arm).contains("bundle.sizes"), "it goes on to the pages");

        let sizes = |heavy: &str| -> String {
            let line = |(page, most)| format!("{page} {}\n", most + u64::from(page == heavy));
            PAGE_BYTES.into_iter().rev().map(line).collect()
        };
        check_pages(&sizes("")).unwrap();
        for (page, most) in PAGE_BYTES {
            let expected = format!("{page} may have {most} bytes, but has {}", most + 1);
            assert!(check_pages(&sizes(page)).unwrap_err().to_string().contains(&expected));
        }
        assert!(check_pages("").unwrap_err().to_string().contains("has no page apps_console"));
    }
}
