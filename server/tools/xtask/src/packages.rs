//! Installs the Debian packages that a command needs, and tells the user about it.

use std::process::Command;

use crate::{
    Failure, Result,
    command::{capture, run},
    machine,
};

/// Installs the missing packages. `why` names the step that needs them, for the message shown to the user.
pub(crate) fn ensure(packages: &[&str], why: &str) -> Result<()> {
    let missing: Vec<&str> =
        packages.iter().copied().filter(|package| !is_installed(package)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let names = missing.join(" ");
    if !machine::has_debian_packages() {
        return Err(Failure::new(format!(
            "{why} needs {names}, which are only installed automatically on Debian; install them manually"
        )));
    }
    if !machine::is_root() {
        return Err(Failure::new(format!(
            "{why} needs {names}; run `sudo apt-get install {names}`"
        )));
    }
    println!("{why} needs {names}: installing");
    if install(&missing).is_err() {
        // On a new machine the package lists are empty or outdated.
        run(Command::new("apt-get").args(["update", "--quiet", "--quiet"]))?;
        install(&missing)?;
    }
    Ok(())
}

fn install(packages: &[&str]) -> Result<()> {
    run(Command::new("apt-get")
        .env("DEBIAN_FRONTEND", "noninteractive")
        .args(["install", "--yes", "--quiet", "--quiet", "--no-install-recommends"])
        .args(packages))
}

fn is_installed(package: &str) -> bool {
    capture(Command::new("dpkg-query").args([
        "--show",
        "--showformat",
        "${db:Status-Status}",
        package,
    ]))
    .is_ok_and(|status| status.trim() == "installed")
}
