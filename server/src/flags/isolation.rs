//! `--isolation`: isolators for commands, and which of them are available.

use super::value::FlagValue;

/// Isolators that apply to every command even if `--isolation` does not list them, provided that the agent is allowed
/// to use cgroups and mounts.
const ALWAYS: [&str; 13] = [
    "cgroups/cpu",
    "cgroups/mem",
    "cgroups/pids",
    "cgroups",
    "environment_secret",
    "filesystem/linux",
    "filesystem/posix",
    "posix/cpu",
    "posix/mem",
    "process",
    "volume/host_path",
    "volume/sandbox_path",
    "volume/secret",
];

/// Unsupported isolators that would restrict a command's privileges.
const CONFINING: [&str; 9] = [
    "cgroups/devices",
    "filesystem/shared",
    "linux/capabilities",
    "linux/nnp",
    "linux/seccomp",
    "namespaces/ipc",
    "namespaces/pid",
    "network/port_mapping",
    "network/ports",
];

/// The requested isolators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Isolation(Vec<String>);

impl Isolation {
    /// Requested isolators that are not available.
    pub(crate) fn missing(&self) -> Vec<&str> {
        let names = self.0.iter().map(String::as_str);
        names.filter(|name| !ALWAYS.contains(name)).collect()
    }
}

impl FlagValue for Isolation {
    fn parse(text: &str) -> Result<Self, String> {
        let names = text.split(',').map(str::trim).filter(|name| !name.is_empty());
        let isolation = Self(names.map(str::to_owned).collect());
        // A name without a slash refers to a Mesos module. We cannot tell what a module does, so assume that the module
        // restricts the privileges of commands.
        let confines = |name: &&str| CONFINING.contains(name) || !name.contains('/');
        if let Some(name) = isolation.missing().into_iter().find(confines) {
            return Err(format!(
                "`{name}` is not available, so commands would have more rights than it allows; run them in Docker, and remove it"
            ));
        }
        Ok(isolation)
    }

    fn shown(&self) -> String {
        self.0.join(",")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unavailable_isolators_are_listed() {
        let missing = |text| Isolation::parse(text).unwrap().missing().join(" ");
        assert_eq!(missing("cgroups/cpu, cgroups/mem,posix/cpu"), "");
        assert_eq!(missing("cgroups/cpu,disk/du,network/cni"), "disk/du network/cni");
    }
}
