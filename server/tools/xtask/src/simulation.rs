//! `cargo xtask sim`: runs the simulation with more seeds than the tests use, or replays one seed and shows its trace.

use crate::{Result, Workspace, command};

/// Passes the arguments on to the program `sim`, which validates them.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let mut cargo = workspace.cargo();
    command::run(cargo.args(["run", "--quiet", "--package", "sim", "--"]).args(arguments))
}
