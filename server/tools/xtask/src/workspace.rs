//! Finds the checkout, the target folder and the host's target triple.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{Failure, Result, command::capture};

/// Lets rustc's allocator use huge pages, which spares it three of four page faults.
const HUGE_PAGES: (&str, &str) = ("MALLOC_CONF", "thp:always,metadata_thp:always");

/// The checkout from which this tool was built, and its target folder.
#[derive(Debug, Clone)]
pub struct Workspace {
    root: PathBuf,
    target: PathBuf,
    host: String,
}

impl Workspace {
    /// Finds the checkout. The target folder is `CARGO_TARGET_DIR`, or else `target` inside the checkout.
    pub fn locate() -> Result<Self> {
        // Prefer the run-time value of `CARGO_MANIFEST_DIR`, which cargo sets both for this tool and for tests. The
        // value from compile time is stale if the checkout has moved.
        let package = env::var_os("CARGO_MANIFEST_DIR")
            .map_or_else(|| PathBuf::from(env!("CARGO_MANIFEST_DIR")), PathBuf::from);
        let root = root_above(&package).ok_or_else(|| {
            Failure::new(format!("{} is not in a checkout of Ekiden", package.display()))
        })?;
        let target = match env::var_os("CARGO_TARGET_DIR") {
            Some(folder) if !folder.is_empty() => root.join(folder),
            _ => root.join("target"),
        };
        let about = capture(Command::new("rustc").arg("-vV"))?;
        let host = about
            .lines()
            .find_map(|line| line.strip_prefix("host: "))
            .ok_or_else(|| Failure::new("`rustc -vV` does not report a host"))?
            .to_owned();
        Ok(Self { root, target, host })
    }

    /// Another copy of the sources on this machine, with its own target folder.
    pub(crate) fn elsewhere(&self, root: PathBuf, target: PathBuf) -> Self {
        Self { root, target, host: self.host.clone() }
    }

    /// Root folder of the checkout.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Folder for cargo's build results.
    pub fn target(&self) -> &Path {
        &self.target
    }

    /// Path of a program of this workspace, built for this machine with `profile`.
    pub fn program(&self, profile: Profile, name: &str) -> PathBuf {
        self.output(if profile.name() == "dev" { "debug" } else { profile.name() }).join(name)
    }

    /// One of cargo's output folders for this machine.
    ///
    /// `.cargo/config.toml` sets the build target explicitly, so they are below a folder named after the host's target
    /// triple.
    pub(crate) fn output(&self, folder: &str) -> PathBuf {
        self.target.join(&self.host).join(folder)
    }

    /// Returns `cargo build`, with the environment of `profile`.
    pub(crate) fn build(&self, profile: Profile) -> Command {
        let mut cargo = self.cargo();
        cargo.arg("build").envs(profile.environment());
        cargo
    }

    /// Returns a `cargo` command whose working directory is the checkout.
    pub(crate) fn cargo(&self) -> Command {
        let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.current_dir(&self.root);
        // This tool runs under `cargo run`, which sets variables that describe the tool's own package. Remove those
        // variables, so that the nested build does not inherit them.
        for (name, _) in env::vars_os() {
            if name.to_str().is_some_and(|name| {
                name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")
            }) {
                cargo.env_remove(name);
            }
        }
        cargo
    }
}

/// The build profiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Profile {
    /// For trying out a cluster: [`Self::Dev`] without the cost of incremental compilation. They share all dependencies.
    Quick,
    /// For `cargo install` and `cargo xtask up --release`.
    Release,
    /// For packages: with link-time optimisation, which takes much longer.
    Package,
    /// For tests and for working on the code: compiles quickly, and the result is fast enough to run a cluster.
    Dev,
}

impl Profile {
    /// The name of the cargo profile for host builds, as defined in the root manifest.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Release => "release",
            Self::Package => "dist",
            Self::Quick | Self::Dev => "dev",
        }
    }

    /// The variables for cargo's builds.
    pub(crate) fn environment(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        [HUGE_PAGES].into_iter().chain((self == Self::Quick).then_some(("CARGO_INCREMENTAL", "0")))
    }

    /// The profile for the browser code.
    pub(crate) fn wasm(self) -> &'static str {
        match self {
            Self::Release | Self::Package => "wasm-release",
            Self::Quick | Self::Dev => "wasm-dev",
        }
    }
}

/// The checkout that contains `folder`.
fn root_above(folder: &Path) -> Option<PathBuf> {
    let is_root = |folder: &&Path| folder.join("server/tools/xtask/Cargo.toml").is_file();
    folder.ancestors().find(is_root).map(Path::to_path_buf)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkout_is_found_where_it_is_now() {
        let folder = env::temp_dir().join(format!("ekiden-moved-{}", std::process::id()));
        let package = folder.join("server/tools/xtask");
        std::fs::create_dir_all(&package).unwrap();
        std::fs::write(package.join("Cargo.toml"), "").unwrap();
        let found = [root_above(&package), root_above(&folder.join("end2end"))];
        std::fs::remove_dir_all(&folder).unwrap();
        assert_eq!(found, [Some(folder.clone()), Some(folder.clone())]);
        assert_eq!(root_above(&folder), None);
    }
}
