//! The name of this machine.

/// As the kernel has it, which need not resolve.
pub fn own() -> Option<String> {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").ok()?;
    Some(name.trim().to_owned()).filter(|name| !name.is_empty())
}
