//! Two builds of the program, installed one after the other at the same path, as in a package upgrade.
//!
//! The "earlier" build is a copy of the program with a few characters patched, so that its embedded executor differs in
//! both content and file name. The two builds behave identically but run from different files.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use crate::cluster;

/// File name of the earlier build's executor.
pub const OLD_EXECUTOR: &str = "ekiden-executor-0000000000000000";

/// `sed` script that patches the executor's file name and usage text in the binary. Each replacement has the same
/// length as the original, so all offsets in the binary stay valid.
const PATCH_SCRIPT: &str = r"s/ekiden-executor-[0-9a-f]{16}/ekiden-executor-0000000000000000/g
s/usage: ekiden-executor run/usage; ekiden-executor run/g";

/// An installed copy of the binary, which a test can upgrade in place.
#[derive(Debug)]
pub struct Installed {
    later: PathBuf,
    folder: TempDir,
}

impl Installed {
    /// Installs `program`.
    pub fn of(program: &Path) -> Result<Self> {
        let installed =
            Self { later: cluster::program()?, folder: TempDir::with_prefix("ekiden-program-")? };
        // `fs::copy` keeps the file's mode.
        fs::copy(program, installed.path()).context("could not copy the program")?;
        Ok(installed)
    }

    /// Installs the earlier build.
    pub fn earlier() -> Result<Self> {
        let installed = Self::of(&cluster::program()?)?;
        let path = installed.path();
        let mut sed = Command::new("sed");
        sed.env("LC_ALL", "C").args(["--regexp-extended", "--in-place", PATCH_SCRIPT]).arg(&path);
        ensure!(sed.status().context("could not start `sed`")?.success(), "`sed` failed");
        let length = |path: &Path| fs::metadata(path).map(|found| found.len());
        ensure!(
            length(&path)? == length(&installed.later)?,
            "`sed` changed the size of the program"
        );
        Ok(installed)
    }

    /// Path of the installed program.
    pub fn path(&self) -> PathBuf {
        self.folder.path().join("ekiden")
    }

    /// Upgrades the installed program by writing the later build to a new file and renaming that file over the program.
    pub fn upgrade(&self) -> Result<()> {
        let new = self.folder.path().join("ekiden.new");
        fs::copy(&self.later, &new)?;
        Ok(fs::rename(&new, self.path())?)
    }
}
