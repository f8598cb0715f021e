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

/// Checks and builds the framework in `mesos_go` against Debian's package of that library. Returns the program.
pub async fn mesos_go() -> Result<PathBuf> {
    let home = Workspace::locate()?.target().join("clients/mesos_go");
    let program = home.join("framework");
    let output_flag = format!("-o={}", program.display());
    for arguments in [&["build", &output_flag][..], &["vet"]] {
        let mut go = Command::new("go");
        go.args(arguments).current_dir(file("mesos_go")?).env("GOCACHE", home.join("cache"));
        go.envs([("GO111MODULE", "off"), ("GOPATH", "/usr/share/gocode"), ("CGO_ENABLED", "0")]);
        let output = go.stdin(Stdio::null()).output().await?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "`go {}` has failed: {errors}", arguments[0]);
    }
    Ok(program)
}

/// Creates a Python environment by running `<library>_install.py`, unless it exists. Returns its interpreter.
pub async fn python_with(library: &str) -> Result<PathBuf> {
    let home = Workspace::locate()?.target().join("clients").join(library);
    let mut install = Command::new("python3");
    install.arg("-B").arg(file(&format!("{library}_install.py"))?).arg(&home).stdin(Stdio::null());
    let output = install.output().await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "could not install {library}: {errors}");
    Ok(home.join("bin/python"))
}
