//! Derives a Docker container's resource limits from the task's `resources` and `limits`.
//!
//! `cpus` sets a relative CPU weight; a hard CPU quota applies only if the agent's settings or the task ask for one.
//! `mem` is a hard limit. Disk space is not limited.
//!
//! Source: apache/mesos: src/docker/docker.cpp (`Docker::RunOptions::create`).

use model::Scalar;
use proto::mesos::v1::TaskInfo;

/// Minimum memory of a container, in MiB.
const MIN_MEMORY_MIB: i64 = 32;
/// Minimum CPU time per period, in microseconds.
const MIN_QUOTA: i64 = 1_000;

/// The values that are passed to the engine.
pub(super) struct Limits {
    pub(super) cpu_shares: i64,
    pub(super) cpu_quota: Option<i64>,
    pub(super) memory_bytes: i64,
    pub(super) memory_reservation_bytes: Option<i64>,
}

/// Computes a task's limits. An infinite value means unlimited.
pub(super) fn of(task: &TaskInfo, limits_cpu: bool) -> Limits {
    let limit =
        |name: &str| task.limits.get(name).map(|scalar| Scalar::from_f64(scalar.value).ok());
    let cpus = scalar(task, "cpus");
    let memory =
        |amount: Scalar| (amount.thousandths() * 1_048_576 / 1_000).max(MIN_MEMORY_MIB << 20);
    let mem = memory(scalar(task, "mem"));
    let quota = |cpus: Scalar| (cpus.thousandths() * 100).max(MIN_QUOTA);
    let (memory_bytes, memory_reservation_bytes) = match limit("mem") {
        None => (mem, None),
        Some(limit) => (limit.map_or(0, memory), Some(mem)),
    };
    Limits {
        cpu_shares: (cpus.thousandths() * 1_024 / 1_000).max(2),
        cpu_quota: match limit("cpus") {
            None => limits_cpu.then(|| quota(cpus)),
            Some(limit) => limit.map(quota),
        },
        memory_bytes,
        memory_reservation_bytes,
    }
}

/// The sum of a scalar resource over all its entries; entries with an invalid amount are skipped.
fn scalar(task: &TaskInfo, name: &str) -> Scalar {
    task.resources
        .iter()
        .filter(|resource| resource.name == name)
        .filter_map(|resource| Scalar::from_f64(resource.scalar.as_ref()?.value).ok())
        .fold(Scalar::ZERO, |sum, amount| sum.checked_add(amount).unwrap_or(sum))
}
