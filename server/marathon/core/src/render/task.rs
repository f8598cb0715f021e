//! Tasks, as JSON and as text for old load balancer scripts.

use std::fmt::Write as _;
use std::net::IpAddr;

use matching::ports;
use wire::marathon::{HealthCheckResult, IpAddress, ReadinessCheckResult, ReadinessResponse, Task};

use crate::health::Health;
use crate::instance::{self, Condition, Instance};
use crate::offer::{REGION, ZONE};
use crate::run_spec::RunSpec;
use crate::snapshot::{App, Snapshot};
use volumes_core::LocalVolume;

/// The instance's current or last task; `None` before its first launch.
///
/// A task that has ended and is waiting to be relaunched is still shown, but without its times, version and ports.
pub fn task(instance: &Instance) -> Option<Task> {
    let run = instance.run.as_ref()?;
    let is_active = instance.condition.is_active();
    let state = instance.task_state().map_or("TASK_STAGING", model::TaskState::name);
    Some(Task {
        app_id: instance.app.to_string(),
        check_result: run.tasks[0].check.map(super::check::check_result),
        health_check_results: health_check_results(instance),
        host: run.host.to_string(),
        id: run.lead().to_string(),
        ip_addresses: addresses(run),
        ports: if is_active { ports::host_ports(&run.ports) } else { Vec::new() },
        service_ports: Vec::new(),
        slave_id: Some(run.agent.to_string()),
        state: state.to_owned(),
        staged_at: is_active.then(|| run.staged_at.to_rfc3339_millis()),
        started_at: run.started_at.filter(|_| is_active).map(|time| time.to_rfc3339_millis()),
        version: is_active.then(|| instance.version.to_rfc3339_millis()),
        local_volumes: local_volumes(instance),
        region: run.attribute(REGION),
        zone: run.attribute(ZONE),
        role: run.role.to_string(),
    })
}

pub(super) fn local_volumes(instance: &Instance) -> Vec<wire::marathon::LocalVolume> {
    let volume = |it: &LocalVolume| wire::marathon::LocalVolume {
        run_spec_id: instance.app.to_string(),
        container_path: it.name.clone(),
        uuid: it.uuid().to_owned(),
        persistence_id: it.id.to_string(),
    };
    instance.volumes.iter().map(volume).collect()
}

/// The health check results, in the order in which the checks are defined. Checks that have no result are left out.
fn health_check_results(instance: &Instance) -> Vec<HealthCheckResult> {
    let time = |at: Option<model::Timestamp>| at.map(|at| at.to_rfc3339_millis());
    let known = instance.checks.results.iter().flatten();
    let result = |health: &Health| HealthCheckResult {
        alive: health.is_alive,
        consecutive_failures: health.consecutive_failures,
        first_success: time(health.first_success),
        last_success: time(health.last_success),
        last_failure: time(health.last_failure),
        last_failure_cause: health.last_failure_cause.clone(),
        // Compat: we send the plain instance id. The original Marathon sends the id in the format that it uses in its
        // logs.
        instance_id: instance.id.to_string(),
    };
    known.map(result).collect()
}

/// The readiness check results of an app's instances.
pub fn readiness_results(snapshot: &Snapshot, app: &model::AppId) -> Vec<ReadinessCheckResult> {
    let result = |instance: &Instance| {
        let readiness = instance.checks.readiness.as_ref()?;
        let response = readiness.last_response.as_ref();
        Some(ReadinessCheckResult {
            name: readiness.name.clone(),
            task_id: instance.run.as_ref()?.lead().to_string(),
            ready: readiness.is_ready,
            last_response: response.map(|response| ReadinessResponse {
                status: response.status,
                content_type: response.content_type.clone(),
                body: response.body.clone(),
            }),
        })
    };
    snapshot.instances_of(app).filter_map(|instance| result(instance)).collect()
}

/// The tasks of one app, without service ports.
pub fn tasks_of(snapshot: &Snapshot, app: &model::AppId) -> Vec<Task> {
    snapshot.listed_instances(app).filter_map(|instance| task(&instance)).collect()
}

/// `GET /v2/tasks`: the tasks of all apps, filtered by instance condition unless `conditions` is empty.
pub fn all_tasks(snapshot: &Snapshot, conditions: &[Condition]) -> Vec<Task> {
    let is_wanted =
        |instance: &Instance| conditions.is_empty() || conditions.contains(&instance.condition);
    let mut tasks = Vec::new();
    for (id, app) in snapshot.plain_apps() {
        let service_ports = app.definition.spec.service_ports();
        let wanted = snapshot.listed_instances(id).filter(|instance| is_wanted(instance));
        tasks.extend(
            wanted
                .filter_map(|instance| task(&instance))
                .map(|task| Task { service_ports: service_ports.clone(), ..task }),
        );
    }
    tasks
}

/// Renders the tasks as plain text, with one line for each service port of each app. A tab follows every field,
/// including the last, because old scripts expect that format.
///
/// Only running instances are listed. An app with no running instances still gets its lines, but they contain no
/// addresses.
pub fn tasks_text<'a>(
    snapshot: &Snapshot,
    apps: impl IntoIterator<Item = (&'a model::AppId, &'a std::sync::Arc<App>)>,
) -> String {
    let mut text = String::new();
    for (id, app) in apps {
        let running: Vec<&Instance> = snapshot
            .instances_of(id)
            .map(AsRef::as_ref)
            .filter(|instance| instance.condition == Condition::Running)
            .collect();
        write_lines(&mut text, &app.definition.spec, &running);
    }
    text
}

fn write_lines(text: &mut String, spec: &RunSpec, running: &[&Instance]) {
    let path = spec.id().safe_path();
    let service_ports = spec.service_ports();
    let tasks = || running.iter().filter_map(|instance| instance.run.as_ref());
    if service_ports.is_empty() {
        let hosts = tasks().map(|run| run.host.to_string()).collect();
        write_line(text, &path, " ", hosts);
    }
    for (index, service_port) in service_ports.iter().enumerate() {
        // Compat: a task without this host port is omitted, as in Marathon 1.9.136 and later. Earlier versions list it
        // with the unusable port 0.
        let addresses = tasks().filter_map(|run| {
            let port = run.ports.get(index).filter(|port| **port != 0)?;
            Some(format!("{}:{port}", run.host))
        });
        write_line(text, &path, &service_port.to_string(), addresses.collect());
    }
}

fn write_line(text: &mut String, path: &str, port: &str, mut addresses: Vec<String>) {
    addresses.sort_unstable();
    let _ = write!(text, "{path}\t{port}\t");
    for address in addresses {
        let _ = write!(text, "{address}\t");
    }
    text.push('\n');
}

/// The addresses in the task's last status update.
pub(crate) fn addresses(run: &instance::Run) -> Vec<IpAddress> {
    let address = |ip: &IpAddr| IpAddress {
        ip_address: ip.to_string(),
        protocol: if ip.is_ipv4() { "IPv4" } else { "IPv6" }.to_owned(),
    };
    run.addresses.iter().map(address).collect()
}
