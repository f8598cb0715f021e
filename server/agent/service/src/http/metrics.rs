//! The agent's metrics: `/metrics/snapshot`, which uses Mesos's metric names, and `/metrics` for Prometheus.

use std::collections::{BTreeMap, BTreeSet};

use agent_core::{Phase, Session, Snapshot};
use model::{Resources, TaskState};
use proto::mesos::v1::ResourceStatistics;
use web::operator::prometheus::Kind::{self, Counter, Gauge};
use web::operator::prometheus::{self, Exposition};
use web::operator::{system, timer};

use super::executors::all_allocated;
use super::usage::{self, Sample};
use super::{Api, Shared};
use crate::sandboxes;

/// Mesos counters that are always zero here:
/// - Preempted executors: nothing is preempted.
/// - Recovery errors: an agent that cannot recover does not start.
const ALWAYS_ZERO: [&str; 2] = ["slave/executors_preempted", "slave/recovery_errors"];

/// All metrics by name. They are agent-wide and reveal nothing about individual tasks.
pub(super) fn snapshot(api: &Api) -> BTreeMap<String, f64> {
    let snapshot = api.snapshot();
    let mut all = system::metrics();
    all.extend(ALWAYS_ZERO.map(|name| (name.to_owned(), 0.0)));
    resources(&snapshot, &mut all);
    tasks(&snapshot, &mut all);
    activity(&api.shared, &mut all);
    all
}

fn resources(snapshot: &Snapshot, all: &mut BTreeMap<String, f64>) {
    let total = model::v1::resources_from_v1(&snapshot.settings.description.info.resources)
        .unwrap_or_default();
    let used = all_allocated(snapshot);
    for name in ["cpus", "mem", "disk", "gpus"] {
        let amount = |resources: &Resources| resources.scalar(name).to_f64();
        let (total, used) = (amount(&total), amount(&used));
        let percent = if total > 0.0 { used / total } else { 0.0 };
        for (suffix, value) in [("total", total), ("used", used), ("percent", percent)] {
            all.insert(format!("slave/{name}_{suffix}"), value);
            // The agent offers no revocable resources.
            all.insert(format!("slave/{name}_revocable_{suffix}"), 0.0);
        }
    }
}

fn tasks(snapshot: &Snapshot, all: &mut BTreeMap<String, f64>) {
    use TaskState::{Failed, Finished, Gone, Killed, Killing, Lost, Running, Staging, Starting};
    for state in [Staging, Starting, Running, Killing] {
        let count = snapshot.tasks.values().filter(|task| task.state == state).count();
        all.insert(name(state), count as f64);
    }
    for state in [Finished, Failed, Killed, Lost, Gone] {
        all.insert(name(state), snapshot.counts.ended.get(&state).copied().unwrap_or(0) as f64);
    }
    let (mut registering, mut running, mut terminating) = (0, 0, 0);
    let mut frameworks = BTreeSet::new();
    for executor in snapshot.live_executors() {
        frameworks.insert(&executor.framework);
        let custom = executor.custom.as_ref();
        if executor.stop.is_some() || custom.is_some_and(|it| it.ending.is_some()) {
            terminating += 1;
        } else if executor.phase == Phase::Running
            && custom.is_none_or(|it| it.session != Session::New)
        {
            running += 1;
        } else {
            registering += 1;
        }
    }
    let counts = [
        ("registered", u64::from(snapshot.is_registered)),
        ("frameworks_active", frameworks.len() as u64),
        ("executors_registering", registering),
        ("executors_running", running),
        ("executors_terminating", terminating),
        ("executors_terminated", snapshot.counts.ended_executors),
        ("container_launch_errors", snapshot.counts.launch_failures),
        ("valid_status_updates", snapshot.counts.status_updates),
        ("invalid_status_updates", snapshot.counts.invalid_status_updates),
        ("valid_framework_messages", snapshot.counts.messages),
        ("invalid_framework_messages", snapshot.counts.lost_messages),
    ];
    all.extend(counts.map(|(name, count)| (format!("slave/{name}"), count as f64)));
}

/// The metric name for a task state, such as `slave/tasks_running` for `TASK_RUNNING`.
fn name(state: TaskState) -> String {
    format!("slave/tasks_{}", state.name().trim_start_matches("TASK_").to_ascii_lowercase())
}

fn activity(shared: &Shared, all: &mut BTreeMap<String, f64>) {
    let counts = shared.activity.counts().clone();
    all.extend(timer::metrics("containerizer/docker/image_pull_ms", counts.pulls));
    let numbers = [
        ("containerizer/mesos/container_destroy_errors", counts.destroy_errors),
        ("containerizer/fetcher/task_fetches_succeeded", counts.fetches_succeeded),
        ("containerizer/fetcher/task_fetches_failed", counts.fetches_failed),
        ("containerizer/fetcher/cache_size_total_bytes", shared.cache_size),
        ("containerizer/fetcher/cache_size_used_bytes", shared.fetcher.cached_bytes()),
        ("gc/path_removals_pending", counts.sandboxes_pending),
        ("gc/path_removals_succeeded", counts.sandboxes_removed),
        ("gc/path_removals_failed", counts.sandbox_removals_failed),
    ];
    all.extend(numbers.map(|(name, number)| (name.to_owned(), number as f64)));
    let uptime = shared.clock.wall().as_secs_f64() - shared.started.as_secs_f64();
    let age = sandboxes::allowed_age(shared.retention, sandboxes::usage(&shared.work_dir));
    let times = [
        ("slave/uptime_secs", Some(uptime.max(0.0))),
        ("slave/executor_directory_max_allowed_age_secs", Some(age.as_secs_f64())),
        // Compat: as in Mesos, a duration is absent until it has been measured.
        ("slave/recovery_time_secs", counts.recovery.map(|time| time.as_secs_f64())),
    ];
    all.extend(times.into_iter().filter_map(|(name, time)| Some((name.to_owned(), time?))));
}

/// The agent's metrics, and the usage of each task in `snapshot`.
pub(super) fn exposition(
    metrics: &BTreeMap<String, f64>,
    snapshot: &Snapshot,
    sample: &Sample,
) -> Exposition {
    let mut text = prometheus::exposition(metrics);
    for executor in usage::running(snapshot) {
        let Some(statistics) = sample.statistics(snapshot, executor) else { continue };
        // The tasks of a custom executor share its container, so they are measured together, under its name.
        let name = match executor.own_task().and_then(|key| snapshot.tasks.get(&key)) {
            Some(task) => task.info.name.as_str(),
            None => executor.custom.as_ref().map_or("", |custom| custom.info.name()),
        };
        let labels = [
            ("framework_id", executor.framework.as_str()),
            ("task_id", executor.id.as_str()),
            ("task_name", name),
        ];
        for (kind, name, value) in series(&statistics) {
            let Some(value) = value else { continue };
            text.add(kind, &format!("mesos_task_{name}"), &labels, value);
        }
    }
    text
}

fn series(used: &ResourceStatistics) -> [(Kind, &'static str, Option<f64>); 12] {
    let bytes = |number: Option<u64>| number.map(|number| number as f64);
    [
        (Counter, "cpu_user_seconds_total", used.cpus_user_time_secs),
        (Counter, "cpu_system_seconds_total", used.cpus_system_time_secs),
        (Counter, "cpu_throttled_seconds_total", used.cpus_throttled_time_secs),
        (Gauge, "cpu_limit", used.cpus_limit),
        (Gauge, "memory_bytes", bytes(used.mem_total_bytes)),
        (Gauge, "memory_rss_bytes", bytes(used.mem_rss_bytes)),
        (Gauge, "memory_cache_bytes", bytes(used.mem_cache_bytes)),
        (Gauge, "memory_limit_bytes", bytes(used.mem_limit_bytes)),
        (Counter, "network_receive_bytes_total", bytes(used.net_rx_bytes)),
        (Counter, "network_transmit_bytes_total", bytes(used.net_tx_bytes)),
        (Gauge, "processes", used.processes.map(f64::from)),
        (Gauge, "threads", used.threads.map(f64::from)),
    ]
}
