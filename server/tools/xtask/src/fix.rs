//! `cargo xtask fix`: formats the code and applies automatic lint fixes, so that `test` never has to edit a file.

use crate::{Result, Workspace, command::run};

/// Applies clippy's automatic fixes, then formats.
pub(crate) fn run_all(workspace: &Workspace) -> Result<()> {
    run(workspace.cargo().args([
        "clippy",
        "--fix",
        "--allow-dirty",
        "--allow-staged",
        "--workspace",
        "--exclude",
        "frontend",
        "--all-targets",
    ]))?;
    run(workspace.cargo().args(["fmt", "--all"]))
}
