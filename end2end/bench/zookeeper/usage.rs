//! The CPU time that the servers and the generator use.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use rustix::time::{ClockId, clock_gettime};

/// The unit of the times in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);

/// User and system time of each process, including its threads that have ended.
pub(crate) fn cpu(pids: &[u32]) -> Result<Vec<Duration>> {
    pids.iter().map(|pid| cpu_in(&fs::read_to_string(format!("/proc/{pid}/stat"))?)).collect()
}

/// User and system time of the JVM's compiler threads in all these processes.
pub(super) fn compiler_cpu(pids: &[u32]) -> Result<Duration> {
    let mut sum = Duration::ZERO;
    for pid in pids {
        for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
            // Ignore read errors, because the thread may have exited. Match only part of the thread name, because the
            // kernel truncates names such as `C2 CompilerThread0`.
            if let Ok(stat) = fs::read_to_string(thread?.path().join("stat"))
                && stat.contains(" CompilerThre")
            {
                sum += cpu_in(&stat)?;
            }
        }
    }
    Ok(sum)
}

/// CPU time that each process has used since the [`cpu`] reading in `before`.
pub(crate) fn cpu_since(pids: &[u32], before: &[Duration]) -> Result<Vec<Duration>> {
    Ok(cpu(pids)?.into_iter().zip(before).map(|(now, before)| now - *before).collect())
}

/// User and system time of the calling thread.
pub(super) fn thread_cpu() -> Result<Duration> {
    Ok(clock_gettime(ClockId::ThreadCPUTime).try_into()?)
}

fn cpu_in(stat: &str) -> Result<Duration> {
    let (_, fields) = stat.rsplit_once(')').context("/proc/PID/stat has no process name")?;
    let times = fields.split_whitespace().skip(11).take(2).map(str::parse::<u32>);
    Ok(TICK * times.sum::<Result<u32, _>>()?)
}
