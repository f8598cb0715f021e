//! Provides a Linux kernel for tests that need other cgroups or modules than this machine has. The kernel is unpacked
//! into the target folder and never installed.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace,
    command::{capture, run},
    packages,
};

/// Package that depends on the newest kernel.
const NEWEST: &str = "linux-image-cloud-amd64";
/// The modules that tests load.
const MODULES: [&str; 4] = ["bridge", "veth", "vxlan", "wireguard"];

/// Where [`ensure`] puts the kernel.
pub(crate) fn path(workspace: &Workspace) -> PathBuf {
    workspace.target().join("kernel/vmlinuz")
}

/// Makes sure that the kernel and the emulator that boots it are available.
pub(crate) fn ensure(workspace: &Workspace) -> Result<()> {
    packages::ensure(&["qemu-system-x86", "kmod"], "testing")?;
    let (folder, file) = (workspace.target().join("kernel"), path(workspace));
    if file.exists() && folder.join("modules").exists() {
        return Ok(());
    }
    println!("testing needs a Linux kernel: unpacking Debian's into {}", folder.display());
    let failed = |error: io::Error| Failure::new(format!("{}: {error}", folder.display()));
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(failed)?;
    let package = newest()?;
    run(Command::new("apt-get").current_dir(&folder).args(["download", "--quiet", &package]))?;
    let archive = find_file(&folder, &format!("{package}_"))?;
    run(Command::new("dpkg-deb").arg("--extract").arg(&archive).arg(folder.join("unpacked")))?;
    let unpacked = find_file(&folder.join("unpacked/boot"), "vmlinuz-")?;
    keep_modules(&folder)?;
    // Rename rather than copy: an interrupted copy would leave a partial file that later runs would trust.
    fs::rename(unpacked, &file).map_err(failed)?;
    // The other modules take a lot of space.
    fs::remove_dir_all(folder.join("unpacked")).map_err(failed)?;
    fs::remove_file(archive).map_err(failed)
}

/// Copies [`MODULES`] and what they depend on into one folder, numbered in the order in which they load.
fn keep_modules(folder: &Path) -> Result<()> {
    let (root, kept) = (folder.join("unpacked"), folder.join("modules"));
    let release = find_file(&root.join("lib/modules"), "")?;
    let version = release.file_name().unwrap_or_default();
    run(Command::new("depmod").arg("--basedir").arg(&root).arg(version))?;
    let mut ask = Command::new("modprobe");
    ask.args(["--show-depends", "--all", "--dirname"]).arg(&root).arg("--set-version").arg(version);
    let (listing, mut files) = (capture(ask.args(MODULES))?, Vec::new());
    fs::create_dir_all(&kept).map_err(|error| Failure::file("create", &kept, &error))?;
    for file in listing.lines().filter_map(|it| Some(Path::new(it.strip_prefix("insmod ")?.trim())))
    {
        if !files.contains(&file) {
            let name =
                format!("{:02}-{}", files.len(), file.file_name().unwrap_or_default().display());
            fs::copy(file, kept.join(name)).map_err(|error| Failure::file("copy", file, &error))?;
            files.push(file);
        }
    }
    Ok(())
}

fn newest() -> Result<String> {
    let depends = || capture(Command::new("apt-cache").args(["depends", NEWEST]));
    let mut output = depends().unwrap_or_default();
    if !output.contains("Depends:") {
        // On a new machine the package lists are empty.
        run(Command::new("apt-get").args(["update", "--quiet", "--quiet"]))?;
        output = depends()?;
    }
    let mut names = output.lines().filter_map(|line| line.trim().strip_prefix("Depends: "));
    names
        .find(|name| name.starts_with("linux-image-"))
        .map(str::to_owned)
        .ok_or_else(|| Failure::new(format!("Debian's packages have no `{NEWEST}`")))
}

/// The file in the folder whose name starts with `prefix`.
pub(crate) fn find_file(folder: &Path, prefix: &str) -> Result<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries
        .map(|entry| entry.path())
        .find(|path| {
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(prefix))
        })
        .ok_or_else(|| Failure::new(format!("{} contains no `{prefix}…`", folder.display())))
}
