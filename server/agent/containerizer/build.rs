//! Builds `ekiden-executor`, which is embedded in this crate.
//!
//! This script runs a nested cargo with its own target folder inside `OUT_DIR`. Each cargo locks only its own target
//! folder, so neither waits for the other. The nested build uses the workspace's `Cargo.lock`, but none of the outer
//! build's compiler flags and wrappers.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// Environment variables that cargo or clippy sets for this build, and that the nested cargo run must not inherit.
const NOT_INHERITED: [&str; 7] = [
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_BUILD_TARGET",
    "CARGO_TARGET_DIR",
    "CLIPPY_ARGS",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTC_WRAPPER",
    "RUSTFLAGS",
];

fn main() -> io::Result<()> {
    let required_var =
        |name| env::var_os(name).ok_or_else(|| io::Error::other(format!("no {name}")));
    let out = PathBuf::from(required_var("OUT_DIR")?);
    let package = Path::new(&required_var("CARGO_MANIFEST_DIR")?).join("../executor");
    for path in ["src", "Cargo.toml", "../../base/trimming", "../../../Cargo.lock"] {
        println!("cargo::rerun-if-changed={}", package.join(path).display());
    }
    println!("cargo::rerun-if-changed=build.rs");

    let target = required_var("TARGET")?;
    let folder = out.join("executor");
    let cargo = required_var("CARGO")?;
    let build = |extra_args: &[&str]| {
        let mut build = Command::new(&cargo);
        build.args(["build", "--locked", "--profile", "executor", "--bin", "ekiden-executor"]);
        build.arg("--manifest-path").arg(package.join("Cargo.toml")).arg("--target").arg(&target);
        build.arg("--target-dir").arg(&folder).args(extra_args);
        for name in NOT_INHERITED {
            build.env_remove(name);
        }
        // This replaces the rustflags in the workspace's configuration. The program is linked statically, because it is
        // the only file in the image of a task group's holder.
        build.env("CARGO_ENCODED_RUSTFLAGS", "-Ctarget-feature=+crt-static").status()
    };
    // Try an offline build first: the executor's dependencies are also the workspace's, so they are usually downloaded
    // already. Use the network only if that build fails.
    if !build(&["--offline"])?.success() && !build(&[])?.success() {
        return Err(io::Error::other("ekiden-executor could not be built"));
    }
    let program = folder.join(&target).join("executor/ekiden-executor");
    let bytes = fs::read(&program)?;
    fs::write(out.join("ekiden-executor"), &bytes)?;
    println!("cargo::rustc-env=EKIDEN_EXECUTOR_SUM={:016x}", sum(&bytes));
    // Delete the nested build's target folder, since only the executor binary is needed.
    fs::remove_dir_all(&folder)
}

/// Computes the 64-bit FNV-1a hash. The hash is good enough to tell two versions of a file apart, but it does not
/// protect against tampering.
fn sum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |sum, byte| {
        (sum ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}
