//! The Debian package.

use std::{path::PathBuf, process::Command};

use super::{Compression, Staged, requirements::Requirements, scripts, tree};
use crate::{Result, command::capture};

/// Writes the package, and returns its path.
pub(super) fn write(staged: &Staged, compression: Compression) -> Result<PathBuf> {
    let Staged { tree, requirements, version, packaging, out } = staged;
    let architecture = requirements.processor.debian_name();
    let package = out.join(format!("ekiden_{}_{architecture}.deb", staged.label()));
    let files = tree.files()?;
    // The other formats must not get this folder, which is removed at the end of this function.
    let fields = tree::Tree::new(&tree.root().join("DEBIAN"))?;
    fields.write("control", &control(version, requirements, tree::kibibytes(&files)))?;
    fields.write("conffiles", &conffiles(&files))?;
    fields.write("triggers", &scripts::text(packaging, "debian/triggers")?)?;
    for name in ["postinst", "prerm", "postrm"] {
        fields.write_program(name, &scripts::text(packaging, &format!("debian/{name}"))?)?;
    }
    let mut build = Command::new("dpkg-deb");
    if compression == Compression::Fast {
        build.arg("-Znone");
    }
    build.args(["--root-owner-group", "--build"]).arg(tree.root()).arg(&package);
    capture(&mut build).map(|_| package)
}

/// The file `control`.
fn control(version: &str, requirements: &Requirements, installed_kibibytes: u64) -> String {
    let (architecture, glibc) = (requirements.processor.debian_name(), &requirements.glibc);
    let gcc = if requirements.needs_libgcc { ", libgcc-s1" } else { "" };
    let indented = |line: &str| format!(" {}\n", if line.is_empty() { "." } else { line });
    let description: String = super::DESCRIPTION.lines().map(indented).collect();
    format!(
        "\
Package: ekiden
Version: {version}
Architecture: {architecture}
Maintainer: Ekiden maintainers <maintainers@ekiden.invalid>
Installed-Size: {installed_kibibytes}
Depends: libc6 (>= {glibc}){gcc}
Recommends: docker.io | docker-ce, ca-certificates, conntrack, nftables,
 restic (>= 0.14), wireguard-tools
Suggests: haproxy (>= 2.6), keepalived
Conflicts: mesos, marathon
Replaces: mesos, marathon
Section: admin
Priority: optional
Description: runs containers and commands on a cluster of machines
{description}"
    )
}

/// The content of the Debian control file `conffiles`. It lists every file that the package installs in `/etc`, so that
/// an upgrade does not overwrite those files.
fn conffiles(files: &[(String, u64)]) -> String {
    let settings = files.iter().filter(|(path, _)| path.starts_with("etc/"));
    settings.map(|(path, _)| format!("/{path}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_in_etc_is_a_conffile() {
        let files = ["etc/mesos/zk", "usr/bin/ekiden", "etc/default/ekiden-agent"];
        let files = files.map(|path| (path.to_owned(), 1));
        assert_eq!(conffiles(&files), "/etc/mesos/zk\n/etc/default/ekiden-agent\n");
    }

    #[test]
    fn the_fields_are_one_paragraph() {
        let requirements = Requirements::example("AArch64", "2.34");
        let text = control("0.1.0+412.g7e6eab5", &requirements, 40_000);
        assert!(text.contains("\nVersion: 0.1.0+412.g7e6eab5\nArchitecture: arm64\n"), "{text}");
        assert!(text.contains("\nDepends: libc6 (>= 2.34), libgcc-s1\n"), "{text}");
        assert!(text.lines().all(|line| !line.is_empty() && line.len() <= 80), "{text}");
    }
}
