//! The program `ekiden`: the crate `program` in `src`, with what the build script embeds.
//!
//! Nothing else is here, so that a new bundle or commit costs only a link.
#![forbid(unsafe_code)]

// In `cargo install --git`, the compiler has to search for it; see the build script.
extern crate program;

use std::process::ExitCode;

include!(concat!(env!("OUT_DIR"), "/bundle.rs"));

fn main() -> ExitCode {
    program::main(program::Embedded {
        built_ms: env!("EKIDEN_BUILT_MS"),
        built_by: env!("EKIDEN_BUILT_BY"),
        git_sha: env!("EKIDEN_GIT_SHA"),
        bundle: FILES,
        libmesos: include_bytes!(concat!(env!("OUT_DIR"), "/libmesos.so")),
    })
}
