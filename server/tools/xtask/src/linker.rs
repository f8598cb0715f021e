//! What this machine's linker can do.

use std::{fs, path::Path, process::Command};

use crate::command::succeeds;

/// Keeps one of several functions with the same machine code. Generic code has megabytes of those.
pub(crate) const FOLD_IDENTICAL_CODE: &str = "-Clink-arg=-Wl,--icf=all";

/// Whether an empty program links with [`FOLD_IDENTICAL_CODE`]. LLD knows the flag, but GNU ld refuses it, and rustc's
/// choice between them depends on the processor and on who has built rustc.
pub(crate) fn folds_identical_code(scratch: &Path) -> bool {
    let program = scratch.join("linker-probe");
    // The source is the empty standard input, to which `--test` adds a `main`.
    let links = succeeds(
        Command::new("rustc").args(["--test", "-", FOLD_IDENTICAL_CODE, "-o"]).arg(&program),
    );
    links && fs::remove_file(program).is_ok()
}
