//! Builds the consoles' browser code: compiles the wasm with cargo, then creates the files that the server embeds.

use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{Failure, Result, Workspace, command::run, machine, workspace::Profile};

const TARGET: &str = "wasm32-unknown-unknown";
/// The WebAssembly files that the packages `frontend` and `terminal` become.
const PROGRAMS: [&str; 3] = ["apps_console", "cluster_console", "terminal"];

/// Runs one build command. `cargo xtask test` uses this hook to add a deadline and environment variables.
pub(crate) type Runner<'a> = &'a dyn Fn(&mut Command) -> Result<()>;

/// Folder of a profile's bundle.
pub(crate) fn folder(workspace: &Workspace, profile: Profile) -> PathBuf {
    workspace.target().join(match profile {
        Profile::Release | Profile::Package => "ekiden-bundle",
        Profile::Quick => "ekiden-bundle-quick",
        Profile::Dev => "ekiden-bundle-dev",
    })
}

/// The folders from which a cluster for development reads what browsers load, as a search path.
pub(crate) fn sources(workspace: &Workspace) -> Result<OsString> {
    let root = workspace.root();
    env::join_paths([root.join("style"), root.join("app/public"), folder(workspace, Profile::Dev)])
        .map_err(|_| {
            Failure::new(format!("`--dev` needs paths without a colon; move {}", root.display()))
        })
}

/// Builds a profile's bundle without the server, and returns the folder to embed.
pub(crate) fn build(workspace: &Workspace, profile: Profile) -> Result<PathBuf> {
    let wasm = compile(workspace, profile, &run)?;
    let mut cargo = workspace.cargo();
    cargo.args(["run", "--package", "bundle", "--profile", Profile::Quick.name(), "--"]);
    run(&mut bundle(workspace, profile, cargo, &wasm))?;
    Ok(folder(workspace, profile))
}

/// Adds the arguments with which `bundler` makes the profile's bundle from the compiled browser code.
pub(crate) fn bundle(
    workspace: &Workspace,
    profile: Profile,
    mut bundler: Command,
    wasm: &Path,
) -> Command {
    for program in PROGRAMS {
        bundler.arg("--wasm").arg(wasm.join(program).with_extension("wasm"));
    }
    bundler.arg("--out").arg(folder(workspace, profile));
    bundler.arg("--style").arg(workspace.root().join("style/main.css"));
    bundler.arg("--public").arg(workspace.root().join("app/public"));
    // These bundles are loaded over loopback, where their size hardly matters.
    if matches!(profile, Profile::Dev | Profile::Quick) {
        bundler.arg("--quick");
    }
    bundler
}

/// Compiles the browser code and returns the folder of the wasm files.
pub(crate) fn compile(workspace: &Workspace, profile: Profile, run: Runner<'_>) -> Result<PathBuf> {
    machine::ensure_target(workspace, TARGET, "the consoles need")?;
    let mut cargo = workspace.build(profile);
    cargo.args(["--target", TARGET, "--profile", profile.wasm()]);
    run(cargo.args(["--package", "frontend", "--package", "terminal"]))?;
    Ok(workspace.target().join(TARGET).join(profile.wasm()))
}
