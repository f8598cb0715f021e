//! The RPM, for RHEL 9 and the distributions that are built from it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{Compression, Staged, requirements::Requirements, scripts, tree::Tree};
use crate::{
    Failure, Result,
    command::{capture, exists},
    packages,
};

/// The scripts in `server/packaging/rpm`, each with the arguments of its section.
const SCRIPTS: [(&str, &str); 5] = [
    ("post", ""),
    ("posttrans", ""),
    ("transfiletriggerin", " -- /etc/init.d /etc/rc.d/init.d"),
    ("preun", ""),
    ("postun", ""),
];

/// The zsh of these distributions does not search Debian's folder.
const ZSH_COMPLETIONS: &str = "usr/share/zsh/site-functions";

/// Writes the package, and returns its path.
pub(super) fn write(staged: &Staged, compression: Compression) -> Result<PathBuf> {
    if !exists("rpmbuild") {
        packages::ensure(&["rpm"], "making an RPM")?;
    }
    let architecture = staged.requirements.processor.rpm_name();
    let work = Tree::new(&staged.tree.root().with_added_extension("rpm"))?;
    let mut spec = header(&staged.version, &staged.requirements);
    for (name, arguments) in SCRIPTS {
        let script = scripts::text(&staged.packaging, &format!("rpm/{name}"))?;
        spec += &format!("\n%{name}{arguments}\n{}", script.replace('%', "%%"));
    }
    work.write("ekiden.spec", &(spec + &files(&staged.tree.paths()?)))?;

    let payload = match compression {
        Compression::Best => "w7.xzdio",
        Compression::Fast => "w.ufdio",
    };
    let path = |path: &Path| path.display().to_string().replace('%', "%%");
    let mut build = Command::new("rpmbuild");
    for definition in [
        format!("_topdir {}", path(work.root())),
        format!("_rpmdir {}", path(work.root())),
        format!("_dbpath {}/database", path(work.root())),
        "_build_name_fmt package".to_owned(),
        format!("_binary_payload {payload}"),
    ] {
        build.args(["--define", &definition]);
    }
    build.args(["-bb", "--target", &format!("{architecture}-linux")]);
    capture(build.env("EKIDEN_TREE", staged.tree.root()).arg(work.root().join("ekiden.spec")))?;
    let package = staged.out.join(format!("ekiden-{}-1.el9.{architecture}.rpm", staged.label()));
    fs::rename(work.root().join("package"), &package)
        .map_err(|error| Failure::file("write", &package, &error))?;
    Ok(package)
}

/// The specification up to its scripts.
fn header(version: &str, requirements: &Requirements) -> String {
    let gcc = if requirements.needs_libgcc { ", libgcc" } else { "" };
    format!(
        "\
# The files are finished, and rpmbuild must not strip, compress or add to them.
%global __os_install_post %{{nil}}
%global debug_package %{{nil}}
%global _build_id_links none

Name: ekiden
Version: {version}
Release: 1.el9
Summary: Runs containers and commands on a cluster of machines
License: Apache-2.0
# The search would also take the interpreters of the manual's examples for dependencies.
AutoReqProv: no
Requires: glibc >= {glibc}{gcc}
Requires(posttrans,preun,postun): systemd, coreutils, grep, sed
Recommends: (docker-ce or moby-engine), ca-certificates, conntrack-tools, nftables, restic >= 0.14, wireguard-tools
Suggests: haproxy >= 2.6, keepalived
Conflicts: mesos, marathon

%description
{description}
%install
mkdir -p '%{{buildroot}}'
cp -al \"$EKIDEN_TREE/.\" '%{{buildroot}}'
mkdir -p '%{{buildroot}}/{ZSH_COMPLETIONS}'
ln -s ../vendor-completions/_ekiden '%{{buildroot}}/{ZSH_COMPLETIONS}'
",
        glibc = requirements.glibc,
        description = super::DESCRIPTION,
    )
}

/// The section `%files`, from the paths of all files and folders. Those of folders end in a slash.
fn files(paths: &[String]) -> String {
    let line = |path: &String| match path.strip_suffix('/') {
        Some(folder) if is_own(folder) => Some(format!("%dir \"/{folder}\"\n")),
        Some(_) => None,
        None if path.starts_with("etc/") => Some(format!("%config(noreplace) \"/{path}\"\n")),
        None => Some(format!("\"/{path}\"\n")),
    };
    let lines: String = paths.iter().filter_map(line).collect();
    format!("\n%files\n%defattr(-,root,root,-)\n/{ZSH_COMPLETIONS}/_ekiden\n{lines}")
}

/// Unlike dpkg, rpm refuses a folder that two packages have with different modes, such as `/usr/bin`.
fn is_own(folder: &str) -> bool {
    ["ekiden", "mesos", "marathon"].iter().any(|name| folder.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_survive_upgrades_and_the_folders_of_the_system_are_left_alone() {
        let paths = ["etc/", "etc/mesos/", "etc/mesos/zk", "usr/bin/", "usr/bin/ekiden"];
        let files = files(&paths.map(str::to_owned));
        assert_eq!(
            files.lines().skip(4).collect::<Vec<_>>(),
            ["%dir \"/etc/mesos\"", "%config(noreplace) \"/etc/mesos/zk\"", "\"/usr/bin/ekiden\""]
        );
    }
}
