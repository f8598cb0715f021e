//! Reads a program's system requirements from its ELF headers.

use std::{path::Path, process::Command};

use crate::{Failure, Result, command::capture};

/// A program's architecture, and the Debian packages that contain its shared libraries.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Requirements {
    /// The Debian architecture name.
    pub(super) architecture: &'static str,
    /// Value of the field `Depends`.
    pub(super) packages: String,
}

impl Requirements {
    pub(super) fn of(program: &Path) -> Result<Self> {
        let headers = capture(Command::new("objdump").env("LC_ALL", "C").arg("-p").arg(program))?;
        Self::parse(&headers)
    }

    /// Parses the output of `objdump -p`.
    fn parse(headers: &str) -> Result<Self> {
        let format =
            headers.lines().find_map(|line| line.split_once("file format ")).map(|(_, f)| f);
        let architecture = match format.map(str::trim) {
            Some("elf64-x86-64") => "amd64",
            Some("elf64-littleaarch64") => "arm64",
            other => {
                let found = other.unwrap_or("unknown");
                return Err(Failure::new(format!(
                    "only programs for amd64 and arm64 can be packed, but the format of this one is {found}"
                )));
            }
        };
        let mut packages = vec![format!("libc6 (>= {})", glibc(headers)?)];
        for line in headers.lines() {
            let Some(library) = line.trim().strip_prefix("NEEDED") else { continue };
            match library.trim() {
                "libgcc_s.so.1" => packages.push("libgcc-s1".to_owned()),
                "libc.so.6" | "libm.so.6" | "libdl.so.2" | "libpthread.so.0" | "librt.so.1" => {}
                loader if loader.starts_with("ld-linux") => {}
                other => {
                    return Err(Failure::new(format!(
                        "the program needs {other}; name its package in xtask's package/requirements.rs"
                    )));
                }
            }
        }
        Ok(Self { architecture, packages: packages.join(", ") })
    }
}

/// The highest C library symbol version that the program requires.
fn glibc(headers: &str) -> Result<String> {
    let mut newest = Vec::new();
    for name in headers.lines().filter_map(|line| line.split_once(" GLIBC_")).map(|(_, name)| name)
    {
        let version: Vec<u32> =
            name.split('.').map(str::parse).collect::<std::result::Result<_, _>>().map_err(
                |_| Failure::new(format!("the program needs the unknown version GLIBC_{name}")),
            )?;
        newest = newest.max(version);
    }
    if newest.is_empty() {
        return Err(Failure::new("the program is not linked against glibc"));
    }
    Ok(newest.iter().map(u32::to_string).collect::<Vec<_>>().join("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADERS: &str = "
ekiden:     file format elf64-x86-64

Dynamic Section:
  NEEDED               libgcc_s.so.1
  NEEDED               libc.so.6

Version References:
  required from libgcc_s.so.1:
    0x09276060 0x00 16 GCC_4.2.0
  required from libc.so.6:
    0x09691a75 0x00 03 GLIBC_2.2.5
    0x069691b4 0x00 02 GLIBC_2.34
    0x06969188 0x00 12 GLIBC_2.28
";

    #[test]
    fn the_package_depends_on_the_highest_glibc_symbol_version() {
        let requirements = Requirements::parse(HEADERS).unwrap();
        assert_eq!(requirements.packages, "libc6 (>= 2.34), libgcc-s1");
        assert_eq!(requirements.architecture, "amd64");
    }

    #[test]
    fn unsupported_libraries_and_architectures_are_rejected() {
        for (from, to, expected) in [
            ("libc.so.6\n\n", "libssl.so.3\n\n", "libssl.so.3"),
            ("elf64-x86-64", "elf32-i386", "elf32-i386"),
            ("GLIBC_2.34", "GLIBC_PRIVATE", "GLIBC_PRIVATE"),
            ("GLIBC_", "OTHER_", "glibc"),
        ] {
            let failure = Requirements::parse(&HEADERS.replace(from, to)).unwrap_err().to_string();
            assert!(failure.contains(expected), "{failure}");
        }
    }
}
