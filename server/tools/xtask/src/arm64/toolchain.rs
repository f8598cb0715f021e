//! The compilers for ARM64, and an emulator for that processor.
//!
//! The emulator is unpacked into the target folder and never installed, since its package would register itself for the
//! whole machine.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result,
    command::{capture, succeeds},
    images,
    kernel::find_file,
    packages,
};

pub(super) const TARGET: &str = "aarch64-unknown-linux-gnu";
/// Where the C compiler's package has the C library for ARM64.
pub(super) const LIBRARIES: &str = "/usr/aarch64-linux-gnu";

/// The folder with the unpacked packages.
pub(super) struct Toolchain(PathBuf);

impl Toolchain {
    /// Unpacks the packages into `folder`, unless they are there.
    pub(super) fn ensure(folder: &Path) -> Result<Self> {
        let compiler = ["gcc-aarch64-linux-gnu", "libc6-dev-arm64-cross"];
        packages::ensure(&compiler, "building for ARM64")?;
        let toolchain = Self(folder.to_owned());
        // The emulator is unpacked last, so it marks a complete folder.
        if toolchain.emulator().exists() {
            return Ok(toolchain);
        }
        println!(
            "running the program for ARM64 needs QEMU: unpacking it into {}",
            folder.display()
        );
        let _ = fs::remove_dir_all(folder);
        let (downloads, root) = (folder.join("downloads"), folder.join("root"));
        let arm64 = ["APT::Architecture=arm64", "APT::Architectures=arm64"];
        unpack(&["busybox-static"], &arm64, &downloads.join("arm64"), &root)?;
        unpack_emulator(&downloads, &root)?;
        fs::remove_dir_all(&downloads)
            .map_err(|error| Failure::file("remove", &downloads, &error))?;
        Ok(toolchain)
    }

    /// Makes a `cargo build` compile for ARM64.
    pub(super) fn select(&self, cargo: &mut Command) {
        cargo.args(["--target", TARGET]);
        cargo.env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER", "aarch64-linux-gnu-gcc");
        // The profile optimises some crates for the tests. That takes far longer than this one run gains.
        cargo.env("CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUSTFLAGS", "-Copt-level=0");
    }

    pub(super) fn emulator(&self) -> PathBuf {
        self.0.join("root/usr/bin/qemu-aarch64")
    }

    /// A shell and its tools for ARM64.
    pub(super) fn busybox(&self) -> PathBuf {
        self.0.join("root/bin/busybox")
    }
}

/// Takes QEMU from the backports. Debian 12's own refuses `PR_SET_CHILD_SUBREAPER`, without which no command starts.
fn unpack_emulator(downloads: &Path, root: &Path) -> Result<()> {
    let ((release, mirror), list) = (images::origin()?, downloads.join("backports.list"));
    let key = "signed-by=/usr/share/keyrings/debian-archive-keyring.gpg";
    fs::write(&list, format!("deb [{key}] {mirror} {release}-backports main\n"))
        .map_err(|error| Failure::file("write", &list, &error))?;
    let sources = [&format!("Dir::Etc::sourcelist={}", list.display()), "Dir::Etc::sourceparts=-"];
    unpack(&["qemu-user"], &sources, &downloads.join("backports"), root)
}

/// Unpacks packages without their dependencies. The package lists for these `options` of apt go into `downloads`, so
/// this machine needs no further architecture or source.
fn unpack(names: &[&str], options: &[&str], downloads: &Path, root: &Path) -> Result<()> {
    let lists = downloads.join("lists");
    fs::create_dir_all(lists.join("partial")).map_err(|it| Failure::file("create", &lists, &it))?;
    let apt = || {
        let mut apt = Command::new("apt-get");
        apt.current_dir(downloads).arg(format!("-oDir::State::lists={}", lists.display()));
        apt.arg(format!("-oDir::Cache={}", downloads.display()));
        apt.args(["-oDir::State::status=/dev/null", "-oAPT::Sandbox::User=root"]);
        apt.args(options.iter().map(|option| format!("-o{option}")));
        apt
    };
    // Sources other than Debian's may have nothing for ARM64. If Debian's fail, the download says so.
    succeeds(apt().arg("update"));
    capture(apt().arg("download").args(names))?;
    for name in names {
        let package = find_file(downloads, &format!("{name}_"))?;
        capture(Command::new("dpkg-deb").arg("--extract").arg(package).arg(root))?;
    }
    Ok(())
}
