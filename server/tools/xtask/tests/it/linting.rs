//! This program as Cargo's wrapper around the compiler, as in `cargo xtask test`.

use std::io;

use crate::project::Project;

const MANIFEST: &str = "[package]\nname = 'bundle'\nedition = '2024'\n[workspace]";
const CLEAN: &str = "fn main() {}";
/// Only clippy objects to it.
const SLOPPY: &str = "fn main() { return; }";

/// Builds all targets of a package, and returns what Cargo said if it has failed.
fn build(name: &str, files: &[(&str, &str)]) -> io::Result<(Project, Option<String>)> {
    let project = Project::new(name, &[&[("Cargo.toml", MANIFEST)], files].concat())?;
    let mut cargo = project.command("cargo");
    cargo.args(["build", "--bins", "--lib", "--tests", "--examples"]);
    let output =
        cargo.envs(xtask::compiler::environment(env!("CARGO_BIN_EXE_xtask").as_ref())).output()?;
    let said = (!output.status.success()).then(|| String::from_utf8_lossy_owned(output.stderr));
    Ok((project, said))
}

#[test]
fn a_program_is_linked_and_an_example_is_only_checked() -> io::Result<()> {
    let files = [("src/lib.rs", ""), ("src/main.rs", CLEAN), ("examples/demo.rs", CLEAN)];
    let (project, said) = build("clean", &files)?;
    assert_eq!(said, None);
    assert!(project.root().join("target/debug/bundle").is_file());
    assert!(!project.root().join("target/debug/examples/demo").exists());
    Ok(())
}

#[test]
fn a_warning_of_clippy_fails_every_kind_of_target() -> io::Result<()> {
    for file in ["src/main.rs", "examples/demo.rs", "tests/it.rs", "build.rs"] {
        let (_, said) = build("sloppy", &[("src/lib.rs", ""), (file, SLOPPY)])?;
        assert!(
            said.as_ref().is_some_and(|it| it.contains("unneeded `return`")),
            "{file}: {said:?}"
        );
    }
    Ok(())
}

#[test]
fn code_that_only_tests_use_fails_the_library() -> io::Result<()> {
    let source = "fn unused() {} #[test] fn test() { unused(); }";
    let (_, said) = build("unused", &[("src/lib.rs", source)])?;
    assert!(said.as_ref().is_some_and(|it| it.contains("never used")), "{said:?}");
    Ok(())
}
