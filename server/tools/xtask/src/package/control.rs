//! The fields of the Debian package.

use super::requirements::Requirements;

/// The file `control`.
pub(super) fn text(version: &str, requirements: &Requirements, installed_kibibytes: u64) -> String {
    let Requirements { architecture, packages } = requirements;
    format!(
        "\
Package: ekiden
Version: {version}
Architecture: {architecture}
Maintainer: Ekiden maintainers <maintainers@ekiden.invalid>
Installed-Size: {installed_kibibytes}
Depends: {packages}
Recommends: docker.io | docker-ce, ca-certificates, conntrack, nftables
Suggests: haproxy (>= 2.6), restic (>= 0.14), wireguard-tools, keepalived
Conflicts: mesos, marathon
Replaces: mesos, marathon
Section: admin
Priority: optional
Description: runs containers and commands on a cluster of machines
 Ekiden is a cluster in one program: the Mesos master and its agents, the
 scheduler Marathon, and two web consoles. Files, scripts and clients that
 were written for Mesos and Marathon keep working.
 .
 This package contains the units ekiden-master, ekiden-agent, ekiden-lb and
 ekiden-dns, which are not started by the installation.
"
    )
}

/// The content of the Debian control file `conffiles`. It lists every file that the package installs in `/etc`, so that
/// an upgrade does not overwrite those files.
pub(super) fn conffiles(files: &[(String, u64)]) -> String {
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
        let requirements =
            Requirements { architecture: "arm64", packages: "libc6 (>= 2.34)".to_owned() };
        let text = text("0.1.0+412.g7e6eab5", &requirements, 40_000);
        assert!(text.contains("\nVersion: 0.1.0+412.g7e6eab5\nArchitecture: arm64\n"), "{text}");
        assert!(text.contains("\nDepends: libc6 (>= 2.34)\n"), "{text}");
        assert!(text.lines().all(|line| !line.is_empty() && line.len() <= 80), "{text}");
    }
}
