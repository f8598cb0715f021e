//! Builds `libmesos.so`, which the program embeds.

use std::path::PathBuf;

use crate::{Result, Workspace, command::run, workspace::Profile};

/// Tells the program's build script where the library is.
pub(crate) const VARIABLE: &str = "EKIDEN_LIBMESOS";

/// Where cargo puts the library.
pub(crate) fn path(workspace: &Workspace, profile: Profile) -> PathBuf {
    workspace.program(profile, "libmesos.so")
}

/// Builds the library of a release without the server, and returns its path.
pub(crate) fn build(workspace: &Workspace) -> Result<PathBuf> {
    run(workspace.cargo().args(["build", "--package", "libmesos", "--release"]))?;
    Ok(path(workspace, Profile::Release))
}
