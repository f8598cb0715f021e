//! Tests that take too long for CI. `cargo xtask test --all` runs them.

#[cfg(target_arch = "x86_64")]
mod cgroup_v2;
