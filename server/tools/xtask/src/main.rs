//! Entry point of `cargo xtask …`; the library does the work.

use std::process::ExitCode;

fn main() -> ExitCode {
    xtask::run(std::env::args().skip(1).collect())
}
