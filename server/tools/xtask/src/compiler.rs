//! Stands in for rustc while `cargo xtask test` compiles. It times all crates, and lints our own on the way.
//!
//! `cargo clippy` cannot use what `cargo build` has compiled: it checks every dependency again, and then our crates.
//! Clippy's driver is a whole compiler, so here it builds each crate's tests, which contain all of the crate, and lints
//! in the same pass. Any warning is an error.

use std::{env, ffi::OsString, path::Path, process::Command};

use crate::crate_costs::{self, Purpose};
use crate::{Failure, Result};

/// The tests start thousands of processes, and a large program that may be loaded anywhere first relocates for 15 ms.
const FIXED_ADDRESS: &str = "-Crelocation-model=static";
/// A cluster with many tasks and a long simulation need these optimised. That takes longer than it saves in one run of the tests.
const UNOPTIMISED: [&str; 5] =
    ["agent_core", "marathon_core", "master_core", "matching", "run_spec"];
/// Our programs. Cargo does not tell the compiler whether a binary is an example, so every other one is.
const PROGRAMS: [&str; 5] = ["bundle", "ekiden", "ekiden-executor", "sim", "xtask"];

/// The variables with which Cargo compiles through `wrapper`, which is this program, and fails on any warning.
pub fn environment(wrapper: &Path) -> [(&'static str, OsString); 3] {
    [
        ("RUSTC_WRAPPER", wrapper.into()),
        ("RUSTC_WORKSPACE_WRAPPER", wrapper.into()),
        ("CARGO_BUILD_WARNINGS", "deny".into()),
    ]
}

/// Whether cargo has started this program as a wrapper. It then names the compiler first, or for our own crates the
/// workspace's wrapper, which is this program too.
pub(crate) fn is_called_for(arguments: &[String]) -> bool {
    match arguments {
        [wrapper, rustc, ..] if Path::new(wrapper).ends_with("xtask") => {
            Path::new(rustc).ends_with("rustc")
        }
        [rustc, ..] => Path::new(rustc).ends_with("rustc"),
        [] => false,
    }
}

/// Compiles one target, and lints it if it is ours.
pub(crate) fn run(arguments: &[String]) -> Result<()> {
    let Some((first, rest)) = arguments.split_first() else { return Ok(()) };
    let is_ours = Path::new(first).ends_with("xtask");
    let mut command = match rest.split_first().filter(|_| is_ours) {
        Some((rustc, arguments)) => linting(rustc, arguments),
        None => unchanged(first, rest),
    };
    let status = command.status().map_err(|error| {
        Failure::new(format!(
            "could not start `{}`: {error}; run `rustup component add clippy`",
            command.get_program().display()
        ))
    })?;
    if !status.success() {
        // The compiler has said why, and cargo names the target.
        return Err(Failure::new(format!("{} failed", command.get_program().display())));
    }
    crate_costs::record(match Target::of(rest) {
        Target::Test | Target::Example => Purpose::Tests,
        _ if is_for_browsers(rest) => Purpose::Browser,
        Target::Question | Target::Untested | Target::Shipped => Purpose::Server,
    });
    Ok(())
}

/// What cargo wants compiled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    /// Nothing: cargo asks about the compiler.
    Question,
    Test,
    Example,
    /// Code that is in no test program: a build script, or code for the browser.
    Untested,
    /// A library or a program.
    Shipped,
}

impl Target {
    fn of(arguments: &[String]) -> Self {
        let (Some(name), Some(_)) =
            (value(arguments, "--crate-name"), value(arguments, "--out-dir"))
        else {
            return Self::Question;
        };
        if arguments.iter().any(|argument| argument == "--test") {
            Self::Test
        } else if name.starts_with("build_script_") || is_for_browsers(arguments) {
            Self::Untested
        } else if env::var("CARGO_BIN_NAME").is_ok_and(|it| !PROGRAMS.contains(&&*it)) {
            Self::Example
        } else {
            Self::Shipped
        }
    }
}

fn linting(rustc: &str, arguments: &[String]) -> Command {
    let compiler = |program: &[&str], arguments: &[String], more: &[&str]| {
        let mut compiler = Command::new(program[0]);
        compiler.args(&program[1..]).args(arguments).args(more);
        compiler
    };
    let clippy =
        |arguments: &[String], more: &[&str]| compiler(&["clippy-driver", rustc], arguments, more);
    match Target::of(arguments) {
        Target::Question => unchanged(rustc, arguments),
        // The cores are optimised for the simulation. Cargo would optimise their own tests too, which takes much longer
        // than running them, and has no setting to prevent that.
        Target::Test => clippy(arguments, &["-Copt-level=0", FIXED_ADDRESS]),
        Target::Untested => clippy(arguments, &[]),
        // No test runs an example, so it needs no machine code.
        Target::Example => clippy(&without(arguments, &["--emit="]), &["--emit=dep-info,metadata"]),
        Target::Shipped => compiler(&[rustc], arguments, shortcuts(arguments)),
    }
}

fn shortcuts(arguments: &[String]) -> &'static [&'static str] {
    match value(arguments, "--crate-name") {
        Some("ekiden") => &[FIXED_ADDRESS],
        Some(name) if UNOPTIMISED.contains(&name) => &["-Copt-level=0"],
        Some(_) | None => &[],
    }
}

fn unchanged(rustc: &str, arguments: &[String]) -> Command {
    let mut rustc = Command::new(rustc);
    rustc.args(arguments);
    rustc
}

fn is_for_browsers(arguments: &[String]) -> bool {
    value(arguments, "--target").is_some_and(|it| it.starts_with("wasm"))
}

/// The argument that follows `flag`.
fn value<'a>(arguments: &'a [String], flag: &str) -> Option<&'a str> {
    arguments.iter().skip_while(|argument| *argument != flag).nth(1).map(String::as_str)
}

fn without(arguments: &[String], prefixes: &[&str]) -> Vec<String> {
    let is_kept = |argument: &&String| !prefixes.iter().any(|prefix| argument.starts_with(prefix));
    arguments.iter().filter(is_kept).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::line;

    #[test]
    fn browser_code_and_build_scripts_go_to_clippy_too() {
        for target in
            ["--crate-name app --target wasm32-unknown-unknown", "--crate-name build_script_build"]
        {
            let line = format!("{target} --out-dir deps");
            let command = linting("rustc", &line.split(' ').map(str::to_owned).collect::<Vec<_>>());
            assert_eq!(command.get_program(), "clippy-driver", "{target}");
        }
    }

    #[test]
    fn questions_about_the_compiler_go_to_the_compiler() {
        assert_eq!(line(&linting("/bin/rustc", &["-vV".into()])), "/bin/rustc -vV");
    }
}
