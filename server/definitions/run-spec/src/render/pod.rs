//! Pod definitions.

use wire::marathon::{Pod, PodBackoff, PodConstraint, PodPlacement, PodScaling, PodScheduling};

use super::posted;
use crate::{RunSpec, VersionedRunSpec};

/// A pod in canonical form, with the additions but without its version; `None` for an app.
pub fn pod_definition(spec: &RunSpec) -> Option<Pod> {
    let mut pod = spec.pod()?.contents.clone();
    for (container, workload) in pod.containers.iter_mut().flatten().zip(spec.workloads()) {
        container.config_files = Some(workload.config_files.to_map()).filter(|it| !it.is_empty());
    }
    let containers = pod.containers.iter_mut().flatten();
    let endpoints = containers.flat_map(|container| container.endpoints.iter_mut().flatten());
    for (endpoint, port) in endpoints.zip(spec.service_ports()) {
        endpoint.service_port = Some(port.into());
    }
    let constraints = spec.constraints().iter().map(|it| PodConstraint {
        field_name: Some(it.field.clone()),
        operator: Some(it.operator.name().to_owned()),
        value: it.operator.value(),
    });
    let (app, backoff) = (posted(spec), spec.backoff());
    let scheduling = PodScheduling {
        backoff: Some(PodBackoff {
            backoff: Some(backoff.initial.as_secs_f64()),
            backoff_factor: Some(backoff.factor),
            max_launch_delay: Some(backoff.max.as_secs_f64()),
        }),
        upgrade: app.upgrade_strategy,
        placement: Some(PodPlacement {
            constraints: Some(constraints.collect()),
            accepted_resource_roles: Some(app.accepted_resource_roles.unwrap_or_default()),
        }),
        kill_selection: app.kill_selection,
        unreachable_strategy: app.unreachable_strategy,
    };
    Some(Pod {
        id: app.id,
        labels: app.labels,
        secrets: app.secrets,
        networks: app.networks,
        scaling: Some(PodScaling { kind: Some("fixed".to_owned()), instances: app.instances }),
        on_every_agent: app.on_every_agent,
        scheduling: Some(scheduling),
        dependencies: app.dependencies,
        role: app.role,
        ..pod
    })
}

/// A stored pod as `/v2` shows it, with its version; `None` for an app.
pub fn pod(versioned: &VersionedRunSpec) -> Option<Pod> {
    whole_pod(versioned).map(Pod::without_additions)
}

pub(super) fn whole_pod(versioned: &VersionedRunSpec) -> Option<Pod> {
    let version = Some(versioned.version.to_rfc3339_millis());
    Some(Pod { version, ..pod_definition(&versioned.spec)? })
}
