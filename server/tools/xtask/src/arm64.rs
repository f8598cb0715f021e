//! `cargo xtask arm64`: cross-builds the program for ARM64, and runs a master, an agent and a command under emulation.
//!
//! This shows that the code compiles there and that its system calls work. It shows nothing of containers, of the order
//! in which real processors see memory, or of speed. Releases are built on the real processor instead.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace, command::run as execute, flags, libmesos, machine,
    package::Requirements, packages, web, workspace::Profile,
};

mod toolchain;

use toolchain::Toolchain;

const JOURNEY: &str = include_str!("arm64/journey.sh");

/// Builds the program, checks what it asks of a system, and runs it.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let [bundle] = flags::parse("arm64", ["--bundle DIR"], arguments)?;
    if !cfg!(target_arch = "x86_64") || !machine::has_debian_packages() {
        return Err(Failure::new(
            "`cargo xtask arm64` needs Debian on x86-64; on an ARM64 machine, run `cargo xtask test`",
        ));
    }
    packages::ensure(&["curl", "iproute2"], "running the program for ARM64")?;
    machine::ensure_target(workspace, toolchain::TARGET, "a build for ARM64 needs")?;
    let folder = workspace.target().join("arm64");
    let toolchain = Toolchain::ensure(&folder.join("toolchain"))?;
    let program = build(workspace, &toolchain, &folder, bundle.map(PathBuf::from))?;
    Requirements::of(&program)?.check_oldest_system()?;
    emulate(&toolchain, &program, &folder.join("cluster"))
}

fn build(
    workspace: &Workspace,
    toolchain: &Toolchain,
    target: &Path,
    bundle: Option<PathBuf>,
) -> Result<PathBuf> {
    let cargo = || {
        let mut cargo = workspace.build(Profile::Quick);
        toolchain.select(cargo.arg("--target-dir").arg(target));
        cargo
    };
    let output = target.join(toolchain::TARGET).join("debug");
    // Both steps select the same packages, or cargo would compile the dependencies again with other features.
    let both = ["--package", "ekiden", "--package", "libmesos"];
    execute(cargo().args(both).args(["--package", "program", "--lib"]))?;
    let bundle = match bundle {
        Some(given) => fs::canonicalize(&given).map_err(|it| Failure::file("find", &given, &it))?,
        None => web::build(workspace, Profile::Quick)?,
    };
    let mut link = cargo();
    link.env("EKIDEN_BUNDLE_DIR", bundle).env(libmesos::VARIABLE, output.join("libmesos.so"));
    execute(link.args(both).args(["--bin", "ekiden"]))?;
    Ok(output.join("ekiden"))
}

/// Runs the journey in namespaces of its own. The emulator is registered only there, no packet can leave them, and
/// every process ends with the script.
fn emulate(toolchain: &Toolchain, program: &Path, data: &Path) -> Result<()> {
    let _ = fs::remove_dir_all(data);
    fs::create_dir_all(data).map_err(|error| Failure::file("create", data, &error))?;
    let mut journey = Command::new("unshare");
    journey.args([
        "--map-root-user",
        "--net",
        "--pid",
        "--kill-child",
        "--mount-proc",
        "sh",
        "-ec",
    ]);
    journey.env("EKIDEN", program).env("EMULATOR", toolchain.emulator());
    journey.env("BUSYBOX", toolchain.busybox()).env("QEMU_LD_PREFIX", toolchain::LIBRARIES);
    let status = journey.arg(JOURNEY).current_dir(data).status();
    match status.map_err(|error| Failure::new(format!("could not start `unshare`: {error}")))? {
        status if status.success() => Ok(()),
        status => Err(Failure::new(format!(
            "the cluster for ARM64 failed ({status}); read the logs in {}",
            data.display()
        ))),
    }
}
