//! `cargo xtask upgrade-test`: upgrades a running cluster from an earlier build to the build of this checkout.

use std::{
    fs,
    path::{self, Path, PathBuf},
    process::Command,
};

use crate::{Failure, Result, Workspace, command, images, packages, up, workspace::Profile};

const PACKAGES: &[&str] =
    &["conntrack", "curl", "haproxy", "iproute2", "nftables", "python3", "restic"];

/// Runs the benchmarks `upgrade` and `upgrade-hosts`, starting from the git revision or binary given in `arguments`.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let [earlier] = arguments else {
        return Err(Failure::new(
            "`cargo xtask upgrade-test` takes one argument: the revision or the program to upgrade from",
        ));
    };
    packages::ensure(PACKAGES, "the upgrade test")?;
    images::run()?;
    let earlier = program(workspace, earlier, Profile::Dev.name())?;
    let program = up::build(workspace, Profile::Dev)?;
    let mut cargo = workspace.cargo();
    cargo.args(["run", "--package", "end2end", "--example", "bench"]);
    cargo.args(["--profile", Profile::Dev.name(), "--", "upgrade", "upgrade-hosts"]);
    command::run(cargo.env("EKIDEN_PROGRAM", program).env(crate::bench::EARLIER, earlier))
}

/// The program that `earlier` names: a file, or a revision to build with `profile`.
pub(crate) fn program(workspace: &Workspace, earlier: &str, profile: &str) -> Result<PathBuf> {
    let file = Path::new(earlier);
    if file.is_file() {
        path::absolute(file).map_err(|error| Failure::file("find", file, &error))
    } else {
        build(workspace, &resolve(workspace, earlier)?, profile)
    }
}

/// The hash of the commit that `revision` names.
fn resolve(workspace: &Workspace, revision: &str) -> Result<String> {
    let mut rev_parse = git(workspace);
    rev_parse.args([
        "rev-parse",
        "--verify",
        "--end-of-options",
        &format!("{revision}^{{commit}}"),
    ]);
    command::capture(&mut rev_parse).map(|hash| hash.trim().to_owned()).map_err(|failure| {
        Failure::new(format!("`{revision}` is neither a file nor a commit: {failure}"))
    })
}

/// Builds `ekiden` from the given commit, without the consoles' browser code. The binary is cached for later runs.
fn build(workspace: &Workspace, commit: &str, profile: &str) -> Result<PathBuf> {
    let folder = workspace.target().join("earlier");
    let cached = folder.join(format!("ekiden-{commit}-{profile}"));
    if cached.is_file() {
        return Ok(cached);
    }
    let earlier = workspace.elsewhere(folder.join("source"), folder.join("target"));
    export(workspace, commit, earlier.root())?;
    let mut cargo = earlier.cargo();
    cargo.args(["build", "--package", "ekiden", "--profile", profile]);
    let no_bundle = folder.join("no-bundle");
    fs::create_dir_all(&no_bundle).map_err(|error| Failure::file("create", &no_bundle, &error))?;
    cargo.env("EKIDEN_BUNDLE_DIR", no_bundle).env_remove(crate::libmesos::VARIABLE);
    command::run(cargo.env("CARGO_TARGET_DIR", earlier.target()))?;
    let built = earlier.output(if profile == "dev" { "debug" } else { profile }).join("ekiden");
    fs::rename(&built, &cached).map_err(|error| Failure::file("move", &built, &error))?;
    Ok(cached)
}

/// Replaces the content of `folder` with the files of a commit.
fn export(workspace: &Workspace, commit: &str, folder: &Path) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(|error| Failure::file("remove", folder, &error))?;
    }
    fs::create_dir_all(folder).map_err(|error| Failure::file("create", folder, &error))?;
    let archive = folder.with_extension("tar");
    command::run(git(workspace).args(["archive", "--output"]).arg(&archive).arg(commit))?;
    // Give the extracted files the current time as their mtime. If they had the commit's date, they could look older
    // than the build output of another commit, and cargo would skip the rebuild.
    let mut tar = Command::new("tar");
    command::run(tar.current_dir(folder).args(["--extract", "--touch", "--file"]).arg(&archive))
}

fn git(workspace: &Workspace) -> Command {
    let mut git = Command::new("git");
    git.current_dir(workspace.root());
    git
}
