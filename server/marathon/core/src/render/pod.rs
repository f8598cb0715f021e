//! The status of pods and of their instances.
//!
//! Source: d2iq-archive/marathon: PodStatusConversion.

use model::{Scalar, TaskState, Timestamp};
use wire::marathon::{
    ContainerStatus, ContainerTermination, EndedContainer, EndpointStatus, NetworkStatus,
    PodInstanceStatus, PodResources, PodStatus, PodTermination, StatusCondition,
};

use crate::health::CheckResult;
use crate::instance::{Condition, Instance, Run, Task};
use crate::offer::{REGION, ZONE};
use crate::run_spec::{CheckPort, Networking, RunSpec, VersionedRunSpec, Workload};
use crate::snapshot::{App, Snapshot, TaskFailure};

/// The status of a pod; `None` for an app.
pub fn pod_status(snapshot: &Snapshot, pod: &App) -> Option<PodStatus> {
    status_of(snapshot, &pod.definition, pod.last_failure.as_deref())
}

impl Snapshot {
    /// The status of each pod that a running deployment is still deleting.
    pub fn leaving_pods(&self) -> impl Iterator<Item = PodStatus> {
        let intents = self.deployments.values().flat_map(|it| &it.plan.intents);
        let leaving = intents.filter(|it| it.target.is_none() && !self.apps.contains_key(&it.app));
        let statuses = leaving.filter_map(|it| status_of(self, it.original.as_ref()?, None));
        statuses.map(|status| PodStatus { status: "TERMINAL".to_owned(), ..status })
    }
}

fn status_of(
    snapshot: &Snapshot,
    definition: &VersionedRunSpec,
    failure: Option<&TaskFailure>,
) -> Option<PodStatus> {
    let (spec, id) = (super::pod(definition)?, definition.spec.id());
    let all: Vec<_> = snapshot.listed_instances(id).collect();
    let instances: Vec<_> = all.iter().filter_map(|it| pod_instance(snapshot, it)).collect();
    let stable = instances.iter().filter(|it| it.status == "STABLE").count();
    let is_stable = stable >= snapshot.instances_for(&definition.spec) as usize;
    let changed = all.iter().map(|it| it.since).fold(definition.version, Timestamp::max);
    let changed = changed.to_rfc3339_millis();
    Some(PodStatus {
        id: id.to_string(),
        spec,
        status: if is_stable { "STABLE" } else { "DEGRADED" }.to_owned(),
        status_since: changed.clone(),
        instances,
        termination_history: failure.and_then(termination).into_iter().collect(),
        last_updated: changed.clone(),
        last_changed: changed,
    })
}

fn termination(failure: &TaskFailure) -> Option<PodTermination> {
    let (instance, _) = model::identity::instance_of(&failure.task)?;
    Some(PodTermination {
        instance_id: instance.to_string(),
        // When it started is not kept; the original Marathon has the same stand-in.
        started_at: failure.version.to_rfc3339_millis(),
        terminated_at: failure.timestamp.to_rfc3339_millis(),
        message: failure.message.clone(),
        containers: vec![EndedContainer {
            container_id: failure.task.to_string(),
            last_known_state: failure.state.name().to_owned(),
            termination: ContainerTermination { message: Some(failure.message.clone()) },
        }],
    })
}

/// The status of a pod's instance; `None` before its first launch.
pub fn pod_instance(snapshot: &Snapshot, instance: &Instance) -> Option<PodInstanceStatus> {
    let run = instance.run.as_ref()?;
    let definition =
        snapshot.definition_of(instance).or_else(|| snapshot.tree.get(&instance.app))?;
    let (spec, since) = (&definition.spec, instance.since.to_rfc3339_millis());
    let status = match instance.condition {
        Condition::Scheduled | Condition::Provisioned => "PENDING",
        Condition::Staging | Condition::Starting => "STAGING",
        Condition::Running if instance.is_healthy() => "STABLE",
        Condition::Running => "DEGRADED",
        Condition::Killing
        | Condition::Unreachable
        | Condition::UnreachableInactive
        | Condition::Finished
        | Condition::Killed
        | Condition::Failed
        | Condition::Error
        | Condition::Gone
        | Condition::Dropped
        | Condition::Unknown => "TERMINAL",
    };
    let containers = run.tasks.iter().zip(spec.workloads());
    Some(PodInstanceStatus {
        id: instance.id.to_string(),
        status: status.to_owned(),
        status_since: since.clone(),
        conditions: Vec::new(),
        agent_hostname: run.host.to_string(),
        agent_id: run.agent.to_string(),
        agent_region: run.attribute(REGION),
        agent_zone: run.attribute(ZONE),
        resources: resources(
            spec.footprint(),
            spec.workloads().iter().map(|it| i64::from(it.gpus)).sum(),
        ),
        networks: networks(spec, run),
        containers: containers.map(|(task, it)| container(spec, instance, run, task, it)).collect(),
        spec_reference: format!(
            "/v2/pods{}::versions/{}",
            instance.app,
            instance.version.to_rfc3339_millis()
        ),
        local_volumes: super::task::local_volumes(instance),
        last_updated: since.clone(),
        last_changed: since,
        role: run.role.to_string(),
    })
}

fn resources(amounts: [Scalar; 3], gpus: i64) -> PodResources {
    let [cpus, mem, disk] = amounts.map(|it| Some(it.to_f64()));
    PodResources { cpus, mem, disk, gpus: Some(gpus) }
}

/// Mesos reports one address for each network, in their order.
fn networks(spec: &RunSpec, run: &Run) -> Vec<NetworkStatus> {
    let names = match spec.networking() {
        Networking::Host { .. } => Vec::new(),
        Networking::Bridge { .. } => vec![model::MESOS_BRIDGE],
        Networking::Container { networks, .. } => networks.iter().map(|it| &*it.name).collect(),
    };
    let network = |(index, address): (usize, &std::net::IpAddr)| NetworkStatus {
        name: names.get(index).map(|name| (*name).to_owned()),
        addresses: vec![address.to_string()],
    };
    run.addresses.iter().enumerate().map(network).collect()
}

fn container(
    spec: &RunSpec,
    instance: &Instance,
    run: &Run,
    task: &Task,
    workload: &Workload,
) -> ContainerStatus {
    let (since, has_ended) = (task.since.to_rfc3339_millis(), task.condition.is_terminal());
    let checked = workload.health_checks.clone().next().filter(|_| !has_ended);
    // A new leader knows only the health of the whole instance.
    let result = |number: usize| Some(instance.checks.results.get(number)?.as_ref()?.is_alive);
    let health = checked.map(|number| result(number).or(instance.healthy.filter(|it| *it)));
    let probed = checked.and_then(|it| spec.health_checks().get(it)?.port());
    let declared = spec.networking().declared_ports().into_iter().zip(&run.ports).zip(0..);
    let own = declared.take(workload.ports.end).skip(workload.ports.start);
    let endpoints = own.map(|(((_, name), port), index)| EndpointStatus {
        name: name.unwrap_or_default().to_owned(),
        allocated_host_port: Some(*port).filter(|port| *port != 0 && !has_ended),
        healthy: health.flatten().filter(|_| probed == Some(CheckPort::Index(index))),
    });
    let condition = |name: &str, value: String, reason: Option<&str>| StatusCondition {
        name: name.to_owned(),
        last_changed: since.clone(),
        last_updated: since.clone(),
        value,
        reason: reason.map(str::to_owned),
    };
    let healthy = health.map(|known| match known {
        Some(value) => condition("healthy", value.to_string(), Some("health-reported-by-mesos")),
        None => condition("healthy", "false".to_owned(), Some("health-unreported-by-mesos")),
    });
    let check = task.check.and_then(check_value).map(|value| condition("check", value, None));
    let message = task.message.as_deref().map(str::to_owned);
    ContainerStatus {
        name: workload.name.clone().unwrap_or_default(),
        status: task.state.unwrap_or(TaskState::Staging).name().to_owned(),
        conditions: healthy.into_iter().chain(check).collect(),
        container_id: task.id.to_string(),
        endpoints: endpoints.collect(),
        resources: Some(resources(
            [workload.cpus, workload.mem, workload.disk],
            workload.gpus.into(),
        )),
        termination: has_ended.then(|| ContainerTermination { message: message.clone() }),
        message,
        status_since: since.clone(),
        last_updated: since.clone(),
        last_changed: since,
    }
}

fn check_value(result: CheckResult) -> Option<String> {
    match result {
        CheckResult::Http { status } => status.map(|it| it.to_string()),
        CheckResult::Tcp { succeeded } => succeeded.map(|it| it.to_string()),
        CheckResult::Command { exit_code } => exit_code.map(|it| it.to_string()),
    }
}
