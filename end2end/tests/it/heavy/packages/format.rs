//! The two package formats, each with its real package manager.

use std::path::PathBuf;

use anyhow::Result;
use end2end::{cluster, debian_machine::DebianMachine};
use xtask::package::Compression;

use crate::packages::staged;

/// The machine's `rpm` knows nothing of Debian's packages. This package tells it what RHEL 9 has, so that it checks the
/// dependencies, and the folders that both packages own.
const RHEL: &str = "
    cat > /root/base.spec << 'END'
Name: base
Version: 9
Release: 1
Summary: a
License: a
BuildArch: noarch
Provides: glibc = 2.34-28.el9, libgcc, systemd, coreutils, grep, sed, /bin/sh
%description
%install
mkdir -p -m 555 %{buildroot}/usr/bin
%files
%dir /usr/bin
END
    rpmbuild --quiet -bb /root/base.spec
    rpm --install --justdb /root/rpmbuild/RPMS/noarch/base-*.rpm";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Debian,
    Rpm,
}

impl Format {
    /// Starts a machine that can install this format.
    pub(super) async fn machine(self) -> Result<DebianMachine> {
        let machine = DebianMachine::start().await?;
        if self == Self::Rpm {
            machine.run(RHEL).await?;
        }
        Ok(machine)
    }

    /// Builds a package of `program` that the machine can read, and returns its path.
    pub(super) async fn pack(
        self,
        program: PathBuf,
        version: &'static str,
        machine: &DebianMachine,
    ) -> Result<String> {
        let package = staged(program, version, machine.folder(), move |staged| match self {
            Self::Debian => staged.debian(Compression::Fast),
            Self::Rpm => staged.rpm(Compression::Fast),
        });
        Ok(package.await?.display().to_string())
    }

    /// The command that installs a package, or upgrades to it.
    pub(super) fn install(self, package: &str) -> String {
        match self {
            Self::Debian => format!("dpkg --install {package}"),
            Self::Rpm => format!("rpm --upgrade {package}"),
        }
    }

    pub(super) fn remove(self) -> &'static str {
        match self {
            Self::Debian => "dpkg --remove ekiden",
            Self::Rpm => "rpm --erase ekiden",
        }
    }

    /// Starts a machine on which this build is installed. Also returns the package's path.
    pub(super) async fn installed(self) -> Result<(DebianMachine, String)> {
        let machine = self.machine().await?;
        let package = self.pack(cluster::program()?, "0.1.0", &machine).await?;
        machine.run(&self.install(&package)).await?;
        Ok((machine, package))
    }
}
