//! Reads a program's system requirements from its ELF headers.

use std::{fmt, path::Path, process::Command};

use crate::{Failure, Result, command::capture};

/// The newest versions of symbols on RHEL 9, which has the oldest libraries among the systems that a release is for.
const OLDEST_GLIBC: [u32; 2] = [2, 34];
const OLDEST_GCC: [u32; 2] = [11, 0];

/// What a program needs of the system on which it runs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Requirements {
    pub(super) processor: Processor,
    /// The highest version of a symbol from the C library.
    pub(super) glibc: Version,
    pub(super) needs_libgcc: bool,
    /// The highest version of a symbol from `libgcc_s`.
    gcc: Version,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Processor {
    X86,
    Arm,
}

impl Processor {
    pub(super) fn debian_name(self) -> &'static str {
        match self {
            Self::X86 => "amd64",
            Self::Arm => "arm64",
        }
    }

    pub(super) fn rpm_name(self) -> &'static str {
        match self {
            Self::X86 => "x86_64",
            Self::Arm => "aarch64",
        }
    }
}

/// The numbers in a name like `GLIBC_2.2.5`.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version(Vec<u32>);

impl fmt::Display for Version {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&Vec::from_iter(self.0.iter().map(u32::to_string)).join("."))
    }
}

impl Requirements {
    pub(crate) fn of(program: &Path) -> Result<Self> {
        // Unlike `objdump`, `readelf` understands the programs of every processor.
        let mut readelf = Command::new("readelf");
        readelf.env("LC_ALL", "C").args(["--wide", "--file-header", "--dynamic", "--version-info"]);
        Self::parse(&capture(readelf.arg(program))?)
    }

    /// What two files for the same processor need together.
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            processor: self.processor,
            glibc: self.glibc.max(other.glibc),
            needs_libgcc: self.needs_libgcc || other.needs_libgcc,
            gcc: self.gcc.max(other.gcc),
        }
    }

    /// Fails if the program would not start on RHEL 9. The linker takes the newest version that this machine has of
    /// each function, so a single new call can raise the requirement.
    pub(crate) fn check_oldest_system(&self) -> Result<()> {
        for (name, needed, most) in
            [("GLIBC", &self.glibc, OLDEST_GLIBC), ("GCC", &self.gcc, OLDEST_GCC)]
        {
            let most = Version(most.to_vec());
            if *needed > most {
                return Err(Failure::new(format!(
                    "a release may need symbols up to {name}_{most}, as RHEL 9 has them, but this build needs \
                     {name}_{needed}; build on Debian 12, or avoid the functions that \
                     `readelf --wide --dyn-syms FILE | grep {name}_{needed}` lists for the program and libmesos.so"
                )));
            }
        }
        Ok(())
    }

    /// Parses the output of `readelf`.
    fn parse(headers: &str) -> Result<Self> {
        let machine = headers.lines().find_map(|line| line.trim().strip_prefix("Machine:"));
        let processor = match machine.map_or("unknown", str::trim) {
            "Advanced Micro Devices X86-64" => Processor::X86,
            "AArch64" => Processor::Arm,
            other => {
                return Err(Failure::new(format!(
                    "only programs for amd64 and arm64 can be packed, but this one is for {other}"
                )));
            }
        };
        let mut needs_libgcc = false;
        for (_, library) in headers.lines().filter_map(|it| it.split_once("Shared library: [")) {
            match library.trim_end_matches(']') {
                "libgcc_s.so.1" => needs_libgcc = true,
                "libc.so.6" | "libm.so.6" | "libdl.so.2" | "libpthread.so.0" | "librt.so.1" => {}
                loader if loader.starts_with("ld-linux") => {}
                other => {
                    return Err(Failure::new(format!(
                        "the program needs {other}; name its packages in xtask's package/debian.rs and rpm.rs"
                    )));
                }
            }
        }
        let glibc = newest(headers, "GLIBC")?;
        if glibc == Version::default() {
            return Err(Failure::new("the program is not linked against glibc"));
        }
        Ok(Self { processor, glibc, needs_libgcc, gcc: newest(headers, "GCC")? })
    }

    #[cfg(test)]
    pub(super) fn example(machine: &str, glibc: &str) -> Self {
        let headers = tests::HEADERS.replace("Advanced Micro Devices X86-64", machine);
        Self::parse(&headers.replace("2.34", glibc)).unwrap()
    }
}

/// The highest version of a library's symbols that the program requires.
fn newest(headers: &str, library: &str) -> Result<Version> {
    let (start, mut newest) = (format!("Name: {library}_"), Version::default());
    for (_, rest) in headers.lines().filter_map(|line| line.split_once(&start)) {
        let name = rest.split(' ').next().unwrap_or_default();
        let numbers = name.split('.').map(|number| number.parse().ok()).collect::<Option<_>>();
        let unknown =
            || Failure::new(format!("the program needs the unknown version {library}_{name}"));
        newest = newest.max(Version(numbers.ok_or_else(unknown)?));
    }
    Ok(newest)
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) const HEADERS: &str = "
  Machine:                           Advanced Micro Devices X86-64

 0x0000000000000001 (NEEDED)             Shared library: [libgcc_s.so.1]
 0x0000000000000001 (NEEDED)             Shared library: [libc.so.6]

  000000: Version: 1  File: libgcc_s.so.1  Cnt: 1
  0x0030:   Name: GCC_4.2.0  Flags: none  Version: 16
  0x0010: Version: 1  File: libc.so.6  Cnt: 3
  0x0040:   Name: GLIBC_2.2.5  Flags: none  Version: 3
  0x0050:   Name: GLIBC_2.34  Flags: none  Version: 2
  0x0060:   Name: GLIBC_2.9  Flags: none  Version: 12
";

    #[test]
    fn the_highest_version_of_a_symbol_counts() {
        let requirements = Requirements::parse(HEADERS).unwrap();
        assert_eq!(requirements.glibc.to_string(), "2.34");
        assert_eq!((requirements.processor, requirements.needs_libgcc), (Processor::X86, true));
    }

    #[test]
    fn one_symbol_that_rhel_9_lacks_in_either_file_fails_a_release() {
        let plain = || Requirements::parse(HEADERS).unwrap();
        plain().check_oldest_system().unwrap();
        for (from, to) in [("GLIBC_2.9", "GLIBC_2.35"), ("GCC_4.2.0", "GCC_12.0.0")] {
            let library = Requirements::parse(&HEADERS.replace(from, to)).unwrap();
            let failure = plain().and(library).check_oldest_system().unwrap_err().to_string();
            assert!(failure.contains(&format!("this build needs {to}")), "{failure}");
        }
    }

    #[test]
    fn unsupported_libraries_and_architectures_are_rejected() {
        for (from, to, expected) in [
            ("[libc.so.6]", "[libssl.so.3]", "libssl.so.3"),
            ("Advanced Micro Devices X86-64", "Intel 80386", "Intel 80386"),
            ("GLIBC_2.34", "GLIBC_PRIVATE", "GLIBC_PRIVATE"),
            ("GLIBC_", "OTHER_", "glibc"),
        ] {
            let failure = Requirements::parse(&HEADERS.replace(from, to)).unwrap_err().to_string();
            assert!(failure.contains(expected), "{failure}");
        }
    }
}
