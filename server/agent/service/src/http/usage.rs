//! The resource usage of running tasks: `/monitor/statistics`, `/containers` and GET_CONTAINERS.
//!
//! All containers are measured together, and all requests share the resulting sample. So additional clients cause no
//! extra measurements. Each function that renders a response is given a snapshot of the agent's state, and shows only
//! the tasks in that snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use agent_core::{Phase, Snapshot, Task};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use containerizer::{Meter, Usage};
use proto::mesos::v1;
use proto::mesos::v1::agent::response::{GetContainers, get_containers};
use tokio::time::Instant;
use web::json;
use web::query::Query;
use wire::mesos::v0::ExecutorUsage;

use super::Api;
use super::state::{executor_name, live_tasks, resources_of};

/// How long a sample is reused.
const MAX_SAMPLE_AGE: Duration = Duration::from_millis(500);

/// The usage of all containers at one moment.
pub(super) struct Sample {
    taken: Instant,
    /// The containers that were running, whether they could be measured or not.
    running: BTreeSet<String>,
    measured: BTreeMap<String, Usage>,
}

/// The usage meter and the latest sample that it took.
pub(super) struct Sampler {
    pub(super) meter: Meter,
    pub(super) latest: Option<Arc<Sample>>,
}

/// Measures the usage of all containers, or reuses the latest sample if it is still fresh.
pub(super) async fn sample(api: &Api) -> Arc<Sample> {
    let (requested_at, clock) = (Instant::now(), api.shared.clock);
    let mut sampler = api.shared.sampler.lock().await;
    let snapshot = api.snapshot();
    let running: BTreeSet<_> = running(&snapshot).map(|task| task.container_name.clone()).collect();
    // If a sample was taken while we waited for the lock, always reuse it. That way, no request has to wait for two
    // measurements.
    if let Some(latest) = &sampler.latest
        && (latest.taken >= requested_at
            || (latest.taken.elapsed() < MAX_SAMPLE_AGE && running.is_subset(&latest.running)))
    {
        return Arc::clone(latest);
    }
    let measured = sampler.meter.measure(running.clone(), move || clock.wall()).await;
    let sample = Arc::new(Sample { taken: Instant::now(), running, measured });
    sampler.latest = Some(Arc::clone(&sample));
    sample
}

pub(super) fn running(snapshot: &Snapshot) -> impl Iterator<Item = &Task> {
    live_tasks(snapshot).filter(|task| task.phase == Phase::Running)
}

impl Sample {
    /// The task's usage and limits; `None` if it could not be measured.
    pub(super) fn statistics(&self, task: &Task) -> Option<v1::ResourceStatistics> {
        let measured = self.measured.get(&task.container_name)?.statistics.clone();
        let requested = resources_of(task);
        let cpus = Some(requested.scalar("cpus").to_f64());
        let memory = requested.scalar("mem").thousandths().saturating_mul(1 << 20) / 1_000;
        let memory = u64::try_from(memory).ok();
        Some(v1::ResourceStatistics {
            // Compat: clients divide usage by these limits, so the limits must always be set. If the kernel enforces no
            // limit, report the amount that the task requested.
            cpus_limit: measured.cpus_limit.or(cpus),
            mem_limit_bytes: measured.mem_limit_bytes.or(memory),
            cpus_soft_limit: cpus,
            mem_soft_limit_bytes: memory,
            ..measured
        })
    }

    fn status(&self, task: &Task) -> Option<v1::ContainerStatus> {
        let reported = task.statuses.last()?.container_status.clone()?;
        let executor_pid = self.measured.get(&task.container_name).map(|usage| usage.pid);
        Some(v1::ContainerStatus { executor_pid, ..reported })
    }

    fn executor(&self, task: &Task) -> ExecutorUsage {
        ExecutorUsage {
            framework_id: task.key.framework.to_string(),
            executor_id: task.key.task.to_string(),
            executor_name: executor_name(task),
            source: task.key.task.to_string(),
            statistics: self.statistics(task).and_then(|found| serde_json::to_value(found).ok()),
            container_id: None,
            status: None,
        }
    }
}

/// Builds the response of `/monitor/statistics`. Tasks that have no statistics are left out, because clients expect
/// statistics in every entry.
pub(super) fn statistics(snapshot: &Snapshot, sample: &Sample) -> Vec<ExecutorUsage> {
    let all = running(snapshot).map(|task| sample.executor(task));
    all.filter(|executor| executor.statistics.is_some()).collect()
}

/// `/containers`.
pub(super) fn containers(snapshot: &Snapshot, sample: &Sample, query: &Query) -> Response {
    let wanted = ["container_id", "framework_id", "executor_id"].map(|name| query.get(name));
    if matches!(wanted, [Some(_), Some(_), _] | [_, None, Some(_)]) {
        let text = "Supported query parameters are container_id only, framework_id only, or executor_id and \
                    framework_id only";
        return (StatusCode::BAD_REQUEST, text).into_response();
    }
    let tasks = running(snapshot).filter(|task| {
        let ids = [task.container.as_str(), task.key.framework.as_str(), task.key.task.as_str()];
        wanted.into_iter().zip(ids).all(|(wanted, id)| wanted.is_none_or(|wanted| wanted == id))
    });
    let containers = tasks.map(|task| ExecutorUsage {
        container_id: Some(task.container.to_string()),
        status: sample.status(task).and_then(|status| serde_json::to_value(status).ok()),
        ..sample.executor(task)
    });
    json(query, &containers.collect::<Vec<_>>())
}

/// GET_CONTAINERS. The call's options are ignored, because there are no nested or standalone containers.
pub(super) fn containers_v1(snapshot: &Snapshot, sample: &Sample) -> GetContainers {
    let containers = running(snapshot).map(|task| get_containers::Container {
        framework_id: Some(v1::FrameworkId { value: task.key.framework.to_string() }),
        executor_id: Some(v1::ExecutorId { value: task.key.task.to_string() }),
        executor_name: Some(executor_name(task)),
        container_id: v1::ContainerId { value: task.container.to_string(), parent: None },
        container_status: sample.status(task),
        resource_statistics: sample.statistics(task),
    });
    GetContainers { containers: containers.collect() }
}
