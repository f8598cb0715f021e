//! Reports the machine's hardware and load, and the memory use of our processes.

use std::fmt::Display;
use std::fs;

use anyhow::{Context, Result};

/// Load averages of the last 1, 5 and 15 minutes.
pub(crate) fn load() -> Result<String> {
    let text = fs::read_to_string("/proc/loadavg")?;
    Ok(text.split_whitespace().take(3).collect::<Vec<_>>().join(" "))
}

/// Processor model, number of cores, and memory.
pub(crate) fn description() -> Result<String> {
    let cpu = fs::read_to_string("/proc/cpuinfo")?;
    let model = cpu.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let cores = cpu.lines().filter(|line| line.starts_with("processor")).count();
    let memory = fs::read_to_string("/proc/meminfo")?;
    let kib: u64 = memory
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:")?.split_whitespace().next()?.parse().ok())
        .context("/proc/meminfo has no MemTotal")?;
    let name = model.map_or("unknown processor", |(_, name)| name);
    Ok(format!("{cores} cores of {name}, {} GiB", kib >> 20))
}

/// Proportional set size of a process.
pub(crate) fn pss_mib(pid: impl Display) -> Result<f64> {
    let rollup = fs::read_to_string(format!("/proc/{pid}/smaps_rollup"))?;
    let kib: f64 = rollup
        .lines()
        .find_map(|line| line.strip_prefix("Pss:")?.split_whitespace().next()?.parse().ok())
        .context("/proc/PID/smaps_rollup has no line `Pss`")?;
    Ok(kib / 1024.0)
}
