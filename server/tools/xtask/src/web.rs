//! Builds the consoles' browser code: compiles the wasm with cargo, then creates the files that the server embeds.

use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace,
    command::{capture, exists, run, succeeds},
    machine, packages,
    workspace::Profile,
};

const TARGET: &str = "wasm32-unknown-unknown";
/// The WebAssembly files that the packages `frontend` and `terminal` become.
const PROGRAMS: [&str; 3] = ["apps_console", "cluster_console", "terminal"];

/// The packages of Debian's own Rust toolchain. If rustup cannot download the wasm target, the browser code is built
/// with Debian's toolchain instead.
const DEBIAN_PACKAGES: [&str; 4] = ["rustc-web", "cargo-web", "rust-web-src", "lld-19"];

/// The toolchain that compiles for the browser.
enum Compiler {
    /// The toolchain that built this tool.
    Rustup,
    /// Debian's toolchain, which also has to compile the standard library.
    Debian,
}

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
    let (mut cargo, target) = match compiler(workspace)? {
        Compiler::Rustup => (workspace.cargo(), workspace.target().to_path_buf()),
        Compiler::Debian => (debian_cargo(workspace), debian_target(workspace)),
    };
    cargo.args(["build", "--target", TARGET, "--profile", profile.wasm()]);
    cargo.args(["--package", "frontend", "--package", "terminal"]).envs(profile.environment());
    if target != workspace.target() {
        cargo.arg("-Zbuild-std=std,panic_abort");
    }
    run(&mut cargo)?;
    Ok(target.join(TARGET).join(profile.wasm()))
}

/// Finds a toolchain for the browser, and installs what is missing.
fn compiler(workspace: &Workspace) -> Result<Compiler> {
    if has_target(workspace) {
        return Ok(Compiler::Rustup);
    }
    if exists("rustup") {
        println!("the consoles need the target {TARGET}: adding it with rustup");
        if succeeds(
            Command::new("rustup").current_dir(workspace.root()).args(["target", "add", TARGET]),
        ) && has_target(workspace)
        {
            return Ok(Compiler::Rustup);
        }
    }
    if Path::new("/usr/bin/cargo").exists() && exists("wasm-ld-19") {
        return Ok(Compiler::Debian);
    }
    if machine::is_root() && machine::has_debian_packages() {
        packages::ensure(&DEBIAN_PACKAGES, "building for the browser without rustup's target")?;
        return Ok(Compiler::Debian);
    }
    Err(Failure::new(format!(
        "the Rust target {TARGET} is missing; run `rustup target add {TARGET}`, or on Debian `apt-get install {}`",
        DEBIAN_PACKAGES.join(" ")
    )))
}

fn has_target(workspace: &Workspace) -> bool {
    let mut ask = Command::new("rustc");
    ask.current_dir(workspace.root()).args(["--print", "target-libdir", "--target", TARGET]);
    capture(&mut ask).is_ok_and(|folder| Path::new(folder.trim()).is_dir())
}

fn debian_cargo(workspace: &Workspace) -> Command {
    let mut cargo = Command::new("/usr/bin/cargo");
    cargo
        .current_dir(workspace.root())
        .env("RUSTC", "/usr/bin/rustc")
        // Debian's Rust has no clippy.
        .env_remove("RUSTC_WORKSPACE_WRAPPER")
        .env("RUSTC_BOOTSTRAP", "1")
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER", "wasm-ld-19")
        .env("CARGO_TARGET_DIR", debian_target(workspace));
    cargo
}

/// The target folder for Debian's toolchain. Two compilers sharing a folder would invalidate each other's builds.
fn debian_target(workspace: &Workspace) -> PathBuf {
    workspace.target().join("debian-rust")
}
