//! Checks the workflows for GitHub with `actionlint`, and the scripts of the packages with `shellcheck`. Both come from
//! conda-forge.

use std::{fs, process::Command};

use crate::{Failure, Result, Workspace, command::run, gate};

/// Fails if a linter has a complaint.
pub(crate) fn lint(workspace: &Workspace) -> Result<()> {
    gate::install_client(workspace, "linters")?;
    let programs = workspace.target().join("clients/linters/bin");
    let files = |folder: &str| {
        let folder = workspace.root().join(folder);
        let entries = fs::read_dir(&folder).map_err(|it| Failure::file("read", &folder, &it))?;
        Ok(entries.flatten().map(|entry| entry.path()).filter(|path| !path.ends_with("triggers")))
    };
    let mut actionlint = Command::new(programs.join("actionlint"));
    actionlint.arg("-shellcheck").arg(programs.join("shellcheck"));
    run(actionlint.args(files(".github/workflows")?))?;
    // A script uses variables that an included file sets, and the other way round.
    let mut shellcheck = Command::new(programs.join("shellcheck"));
    shellcheck.arg("--exclude=SC2034,SC2154");
    for folder in ["debian", "rpm", "scripts"] {
        shellcheck.args(files(&format!("server/packaging/{folder}"))?);
    }
    run(&mut shellcheck)
}
