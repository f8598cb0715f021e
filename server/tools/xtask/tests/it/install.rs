//! `cargo install --git`, with the real package `ekiden` around stand-ins for all that takes long to compile.

use std::io;

use crate::project::Project;

const WORKSPACE: &str = r#"
[workspace]
resolver = "3"
members = ["server", "program", "leaf", "macros", "xtask"]
[workspace.package]
version = "1.0.0"
edition = "2024"
rust-version = "1.100"
license = "Apache-2.0"
publish = false
[workspace.dependencies]
program = { path = "program" }
[workspace.lints.rust]
unexpected_cfgs = "allow"
"#;

const PROGRAM: &str = r#"
pub struct Embedded {
    pub built_ms: &'static str,
    pub built_by: &'static str,
    pub git_sha: &'static str,
    pub bundle: &'static [(&'static str, &'static [u8])],
    pub libmesos: &'static [u8],
}

pub fn main(embedded: Embedded) -> std::process::ExitCode {
    let (has_flag, library) = (cfg!(erase_components), embedded.libmesos.escape_ascii());
    println!("{} {has_flag} {} {library}", leaf::answer(), embedded.bundle[0].0);
    std::process::ExitCode::SUCCESS
}
"#;

const MACROS: &str = r#"
#[proc_macro]
pub fn number(_: proc_macro::TokenStream) -> proc_macro::TokenStream { "42".parse().unwrap() }
"#;

/// Answers `parts` as the real tool does.
const XTASK: &str = r#"
mod artifacts;

fn main() {
    let mut build = std::process::Command::new("cargo");
    build.args(["build", "--release", "--target", "host-tuple", "--package", "program"]);
    print!("{}", artifacts::search_paths(&mut build, "program").unwrap());
    let parts = std::env::current_dir().unwrap().join("parts");
    println!("{0}/libmesos.so\n{0}/bundle", parts.display());
}
"#;

fn manifest(name: &str, rest: &str) -> String {
    format!("[package]\nname = \"{name}\"\nedition = \"2024\"\n{rest}")
}

#[test]
fn an_installation_from_git_shows_its_progress_and_links_the_nested_build() -> io::Result<()> {
    let project = Project::new(
        "install",
        &[
            ("Cargo.toml", WORKSPACE),
            ("server/Cargo.toml", include_str!("../../../../Cargo.toml")),
            ("server/build.rs", include_str!("../../../../build.rs")),
            ("server/main.rs", include_str!("../../../../main.rs")),
            ("program/Cargo.toml", &manifest("program", "[dependencies]\nleaf.path = '../leaf'")),
            ("program/src/lib.rs", PROGRAM),
            ("leaf/Cargo.toml", &manifest("leaf", "[dependencies]\nmacros.path = '../macros'")),
            ("leaf/src/lib.rs", "pub fn answer() -> u8 { macros::number!() }"),
            ("macros/Cargo.toml", &manifest("macros", "[lib]\nproc-macro = true")),
            ("macros/src/lib.rs", MACROS),
            ("xtask/Cargo.toml", &manifest("xtask", "")),
            ("xtask/src/main.rs", XTASK),
            ("xtask/src/artifacts.rs", include_str!("../../src/artifacts.rs")),
            ("parts/libmesos.so", "library"),
            ("parts/bundle/console.js", ""),
        ],
    )?;
    let install = "cargo generate-lockfile --offline && git init -q && git add . ':!.home' && \
        git -c user.name=test -c user.email=test@example.com commit -qm all && \
        cargo install --git \"file://$PWD\" ekiden";
    let installed = project.command("sh").args(["-c", install]).output()?;
    let said = String::from_utf8_lossy_owned(installed.stderr);
    assert!(installed.status.success(), "{said}");
    assert!(said.contains("Compiling leaf"), "{said}");

    let ran = std::process::Command::new(project.root().join(".home/bin/ekiden")).output()?;
    assert_eq!(String::from_utf8_lossy_owned(ran.stdout), "42 true console.js library\n");
    Ok(())
}
