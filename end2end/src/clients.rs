//! Other people's programs, which the scripts in `end2end/clients` install and use.

use std::path::PathBuf;
use std::process::Stdio;

use anyhow::{Result, ensure};
use tokio::process::Command;
use xtask::Workspace;

/// The path of a file in `end2end/clients`.
pub fn file(name: &str) -> Result<PathBuf> {
    Ok(Workspace::locate()?.root().join("end2end/clients").join(name))
}

/// Creates a Python environment by running `<library>_install.py`, unless it exists. Returns its interpreter.
pub async fn python_with(library: &str) -> Result<PathBuf> {
    let home = Workspace::locate()?.target().join("clients").join(library);
    let mut install = Command::new("python3");
    install.arg(file(&format!("{library}_install.py"))?).arg(&home).stdin(Stdio::null());
    let output = install.output().await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "could not install {library}: {errors}");
    Ok(home.join("bin/python"))
}
