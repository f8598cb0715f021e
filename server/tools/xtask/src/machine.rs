//! Checks this machine's prerequisites before a build starts, and says how to install what is missing.

use std::{path::Path, process::Command};

use crate::{
    Failure, Result, Workspace,
    command::{capture, exists, succeeds},
};

/// Oldest compiler that builds this workspace; the same as `rust-version` in the root manifest.
const OLDEST_RUST: (u32, u32) = (1, 100);

/// Whether this process may install packages and start an engine.
pub(crate) fn is_root() -> bool {
    capture(Command::new("id").arg("-u")).is_ok_and(|id| id.trim() == "0")
}

/// Whether Debian's package tools are available.
pub(crate) fn has_debian_packages() -> bool {
    exists("apt-get") && exists("dpkg-deb")
}

/// Checks the compiler and the linker.
pub(crate) fn check_compilers() -> Result<()> {
    let (major, minor) = OLDEST_RUST;
    let output = capture(Command::new("rustc").arg("--version"))?;
    match version(&output) {
        Some(found) if found >= OLDEST_RUST => {}
        _ => {
            return Err(Failure::new(format!(
                "Ekiden needs Rust {major}.{minor} or newer, but found `{}`; run `rustup update stable`",
                output.trim()
            )));
        }
    }
    if exists("cc") || exists("gcc") {
        Ok(())
    } else {
        Err(Failure::new(
            "Rust needs a C compiler for linking, but none was found; run `apt-get install gcc libc6-dev`",
        ))
    }
}

/// Adds the standard library for `target` if it is missing. `who_needs` begins the messages, as in "the consoles need".
pub(crate) fn ensure_target(workspace: &Workspace, target: &str, who_needs: &str) -> Result<()> {
    let is_installed = || {
        let mut ask = Command::new("rustc");
        ask.current_dir(workspace.root()).args(["--print", "target-libdir", "--target", target]);
        capture(&mut ask).is_ok_and(|folder| Path::new(folder.trim()).is_dir())
    };
    if is_installed() {
        return Ok(());
    }
    println!("{who_needs} the Rust target {target}: adding it with rustup");
    let mut add = Command::new("rustup");
    add.current_dir(workspace.root()).args(["target", "add", target]);
    capture(&mut add).map(drop).map_err(|failure| {
        Failure::new(format!("{who_needs} the Rust target {target}, but {failure}"))
    })
}

/// Whether a Docker Engine responds on `DOCKER_HOST` or the default socket.
pub(crate) fn docker_answers() -> bool {
    succeeds(Command::new("docker").args(["version", "--format", "{{.Server.Version}}"]))
}

/// Parses the output of `rustc --version`: `rustc 1.95.0 (59807616e 2026-04-14)` is 1.95.
fn version(output: &str) -> Option<(u32, u32)> {
    let mut numbers = output.split_whitespace().nth(1)?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rustc_version_is_parsed() {
        assert_eq!(version("rustc 1.95.0 (59807616e 2026-04-14)"), Some((1, 95)));
        assert_eq!(version("rustc 1.100.1-nightly"), Some((1, 100)));
        assert_eq!(version("rustc"), None);
        assert!(version("rustc 2.0.0") >= Some(OLDEST_RUST));
    }

    #[test]
    fn the_minimum_rust_version_matches_the_manifest() {
        let manifest = include_str!("../../../../Cargo.toml");
        let (major, minor) = OLDEST_RUST;
        assert!(
            manifest.contains(&format!("rust-version = \"{major}.{minor}\"")),
            "{OLDEST_RUST:?}"
        );
    }
}
