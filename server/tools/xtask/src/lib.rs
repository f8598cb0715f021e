//! Builds, starts, checks and packages Ekiden from a clone: `up`, `test`, `check`, `package`, `sim`, `tidy` and more.
//!
//! This crate uses only the standard library, so that it compiles within seconds in a fresh clone. Anything that needs
//! other crates is in `xtask/bundle`. The crate is also a library, so that the end-to-end tests can start their
//! clusters with [`up`], the same code that users run.
//!
//! Invariant: each user-fixable failure is printed once, here, as a single sentence that explains the fix.

#![forbid(unsafe_code)]
#![expect(clippy::print_stdout, reason = "a command-line tool prints to stdout")]

use std::process::ExitCode;

mod arm64;
mod artifacts;
pub mod bench;
mod command;
pub mod compiler;
mod crate_costs;
mod crates;
mod engine;
mod failure;
mod fix;
mod flags;
mod gate;
pub mod images;
mod kernel;
mod libmesos;
mod linker;
mod linters;
mod machine;
pub mod package;
mod packages;
mod processor_time;
mod promtool;
mod python;
pub mod release;
mod side_by_side;
mod simulation;
mod some_tests;
mod tidy;
pub mod up;
mod upgrade;
mod waiting;
mod web;
mod workspace;

pub use failure::{Failure, Result};
pub use workspace::Workspace;

const USAGE: &str = "\
usage: cargo xtask <command>

  up [--masters N] [--agents N]            build all, start a cluster on this machine, print the consoles' addresses
     [--data DIR] [--fresh] [--release]
     [--net 127.0.N.0/24]
     [--lb] [--dns] [--high_ports]         with a load balancer and a name server
     [--dev]                               for working on the code: builds incrementally; styles and scripts are read from disk
  test                                     every check, as CI runs it; changes no file
  test [CRATE] [NAME]                      only the tests of a crate (by name or folder), or those with NAME in their names
  test --all                               every check, and the tests with other people's programs that are too heavy for CI
  test --clients                           only the frameworks among those
  check                                    format, tidy, and every test that needs neither Docker nor a browser
  bench [JOURNEY ...]                      measure the journeys and their lower bounds and print the tables; all by default.
                                           server/docs/figures.md has their names, and explains
                                           --program FILE, --earlier REV|FILE and --nomad FILE
  pictures [tutorial]                      take the README's or the tutorial's screenshots again
  upgrade-test REV|PROGRAM                 upgrade clusters node by node under load, from that commit or program to this checkout
  data-folder NAME                         create the data folder of a whole cluster, for the test that starts later builds with it
  package [--out DIR] [--program FILE]     make a Debian package and an archive, in target/package by default; FILE is a program that
                                           is built already
  release [--out DIR] [--program FILE]     make those two, an RPM and SHA256SUMS, in target/release-files by default. Fails if the
          [--tag TAG]                      program would not run on RHEL 9, or if TAG is not `v` and the version
  publish --tag TAG --from DIR             create the tag's release on GitHub, from the files of both processors in DIR
  arm64 [--bundle DIR]                     cross-build for ARM64, and run a master, an agent and a command under emulation; DIR has
                                           the browsers' files, if they are built already
  bundle                                   build the files that browsers load and print their folder; `cargo install --path` runs this
  libmesos                                 build libmesos.so alone and print its path; `cargo install --path` runs this too
  parts                                    both, and all of the server but its last link; `cargo install --git` runs this
  sim [consensus|zookeeper|copies]
      [--seeds A..B|--seed N]              simulate a cluster under faults for many seeds, or replay one with its last events
  images                                   build stand-ins for docker.io/nginx, docker.io/tomcat and busybox, for machines that cannot reach a registry
  proto                                    regenerate the Rust messages from the `.proto` files in app/proto/proto
  tidy                                     check sizes, module headers, names, licences, and which crate uses which
  fix                                      format, and apply clippy's automatic fixes
";

/// Runs one command line and reports the outcome.
pub fn run(arguments: Vec<String>) -> ExitCode {
    match dispatch(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn dispatch(arguments: &[String]) -> Result<()> {
    if compiler::is_called_for(arguments) {
        return compiler::run(arguments);
    }
    let wants_help = arguments.iter().any(|word| matches!(word.as_str(), "--help" | "-h"));
    let Some((command, rest)) = arguments.split_first().filter(|_| !wants_help) else {
        print!("{USAGE}");
        return Ok(());
    };
    let workspace = Workspace::locate()?;
    match command.as_str() {
        "up" => up::run(&workspace, &up::Options::parse(rest)?),
        "help" => {
            print!("{USAGE}");
            Ok(())
        }
        "bundle" | "libmesos" | "parts" | "check" | "images" | "proto" | "tidy" | "fix"
            if !rest.is_empty() =>
        {
            Err(Failure::new(format!(
                "`cargo xtask {command}` takes no arguments, but it was given `{}`",
                rest.join(" ")
            )))
        }
        "package" => package::run(&workspace, rest),
        "release" => release::run(&workspace, rest),
        "publish" => release::publish(&workspace, rest),
        "arm64" => arm64::run(&workspace, rest),
        "bundle" => {
            println!("{}", web::build(&workspace, up::Profile::Release)?.display());
            Ok(())
        }
        "libmesos" => {
            println!("{}", libmesos::build(&workspace)?.display());
            Ok(())
        }
        "parts" => up::print_parts(&workspace),
        "sim" => simulation::run(&workspace, rest),
        "test" if rest.is_empty() => gate::run(&workspace, gate::Scope::Ci),
        "test" if rest == ["--all"] => gate::run(&workspace, gate::Scope::All),
        "test" if rest == ["--clients"] => some_tests::heavy_clients(&workspace),
        "test" => some_tests::run(&workspace, rest),
        "check" => some_tests::check(&workspace),
        "bench" => bench::run(&workspace, rest),
        "upgrade-test" => upgrade::run(&workspace, rest),
        "images" => images::run(),
        "pictures" => end_to_end(&workspace, "pictures", rest),
        "data-folder" => end_to_end(&workspace, "cluster_data_folder", rest),
        "proto" => generate_messages(&workspace),
        "tidy" => tidy::run(&workspace),
        "fix" => fix::run_all(&workspace),
        unknown => {
            Err(Failure::new(format!("unknown command `{unknown}`; `cargo xtask help` lists them")))
        }
    }
}

/// Runs the message generator. It is not a workspace member, so ordinary builds do not compile its dependencies.
fn generate_messages(workspace: &Workspace) -> Result<()> {
    let mut cargo = workspace.cargo();
    cargo.args(["run", "--manifest-path", "server/tools/xtask/proto/Cargo.toml", "--target-dir"]);
    command::run(cargo.arg(workspace.target().join("proto")))
}

/// Runs one of the examples of the `end2end` crate.
fn end_to_end(workspace: &Workspace, program: &str, args: &[String]) -> Result<()> {
    let mut cargo = workspace.cargo();
    cargo.args(["run", "--package", "end2end", "--example", program, "--"]);
    command::run(cargo.args(args))
}
