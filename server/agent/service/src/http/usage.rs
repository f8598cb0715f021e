//! The resource usage of running tasks: `/monitor/statistics`, `/containers` and GET_CONTAINERS.
//!
//! All containers are measured together, and all requests share the resulting sample. So additional clients cause no
//! extra measurements. Each function that renders a response is given a snapshot of the agent's state, and shows only
//! the tasks in that snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use agent_core::container::ContainerName;
use agent_core::session::SessionId;
use agent_core::{Executor, Phase, Snapshot};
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
use super::executors::{allocated, info};

/// How long a sample is reused.
const MAX_SAMPLE_AGE: Duration = Duration::from_millis(500);

/// The usage of all containers at one moment.
pub(super) struct Sample {
    taken: Instant,
    /// The containers that were running, whether they could be measured or not.
    running: BTreeSet<ContainerName>,
    measured: BTreeMap<ContainerName, Usage>,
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
    let running: BTreeSet<_> = running(&snapshot).map(|it| it.name.clone()).collect();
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

pub(crate) fn running(snapshot: &Snapshot) -> impl Iterator<Item = &Executor> {
    snapshot
        .live_executors()
        .filter(|executor| executor.phase == Phase::Running && !executor.is_hidden())
}

impl Sample {
    /// The container's usage and limits; `None` if it could not be measured.
    pub(super) fn statistics(
        &self,
        snapshot: &Snapshot,
        executor: &Executor,
    ) -> Option<v1::ResourceStatistics> {
        let measured = self.measured.get(&executor.name)?.statistics.clone();
        let requested = allocated(snapshot, executor);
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

    fn status(&self, snapshot: &Snapshot, executor: &Executor) -> Option<v1::ContainerStatus> {
        let reported = snapshot
            .tasks_of(executor)
            .find_map(|task| task.statuses.last()?.container_status.clone())?;
        let executor_pid = self.measured.get(&executor.name).map(|usage| usage.pid);
        Some(v1::ContainerStatus { executor_pid, ..reported })
    }

    fn executor(&self, snapshot: &Snapshot, executor: &Executor) -> ExecutorUsage {
        let info = info(snapshot, executor);
        ExecutorUsage {
            framework_id: executor.framework.to_string(),
            executor_id: executor.id.to_string(),
            executor_name: info.name.unwrap_or_default(),
            source: info.source.unwrap_or_default(),
            statistics: self
                .statistics(snapshot, executor)
                .and_then(|found| serde_json::to_value(found).ok()),
            container_id: None,
            status: None,
        }
    }
}

/// Builds the response of `/monitor/statistics`. Tasks that have no statistics are left out, because clients expect
/// statistics in every entry.
pub(super) fn statistics(snapshot: &Snapshot, sample: &Sample) -> Vec<ExecutorUsage> {
    let all = running(snapshot).map(|executor| sample.executor(snapshot, executor));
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
    let executors = running(snapshot).filter(|it| {
        let ids = [it.container.as_str(), it.framework.as_str(), it.id.as_str()];
        wanted.into_iter().zip(ids).all(|(wanted, id)| wanted.is_none_or(|wanted| wanted == id))
    });
    let containers = executors.map(|executor| ExecutorUsage {
        container_id: Some(executor.container.to_string()),
        status: sample
            .status(snapshot, executor)
            .and_then(|status| serde_json::to_value(status).ok()),
        ..sample.executor(snapshot, executor)
    });
    json(query, &containers.collect::<Vec<_>>())
}

/// GET_CONTAINERS. Each of the `sessions` follows its executor, whose statistics include it.
pub(super) fn containers_v1(
    snapshot: &Snapshot,
    sample: &Sample,
    sessions: &[SessionId],
) -> GetContainers {
    let mut containers = Vec::new();
    for executor in running(snapshot) {
        let named = |container_id| get_containers::Container {
            framework_id: Some(v1::FrameworkId { value: executor.framework.to_string() }),
            executor_id: Some(v1::ExecutorId { value: executor.shown_id().to_string() }),
            executor_name: info(snapshot, executor).name,
            container_id,
            container_status: None,
            resource_statistics: None,
        };
        containers.push(get_containers::Container {
            container_status: sample.status(snapshot, executor),
            resource_statistics: sample.statistics(snapshot, executor),
            ..named(executor.container_id())
        });
        let nested = sessions.iter().filter(|id| id.parent == executor.container);
        containers.extend(nested.map(|id| named(id.to_v1())));
    }
    GetContainers { containers }
}
