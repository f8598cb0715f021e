//! Puts a container that names no network on the bridge, where Marathon would give it the host's.

use serde_json::{Map, Value, json};
use wire::marathon::{Pod, PostedApp, PostedNetwork, PostedPortMapping};

const BRIDGE: &str = "container/bridge";

fn bridge() -> Vec<PostedNetwork> {
    vec![PostedNetwork { mode: Some(BRIDGE.to_owned()), ..PostedNetwork::default() }]
}

/// `ekiden deploy` sends an empty `service` for any other app, to remove one that it had.
fn is_of_compose(service: &Value) -> bool {
    service.as_object().is_some_and(|it| !it.is_empty())
}

/// Each port is the same in the container as on its machine, so that `$PORT0` works as before.
pub fn bridge_by_default(app: &mut PostedApp) {
    let Some(container) = &mut app.container else { return };
    let Some(docker) = container.docker.as_mut().filter(|it| it.network.is_none()) else { return };
    // A compose service without a network has asked for the host's, and so has an app with fixed ports of the machine.
    let has_chosen = app.networks.as_ref().is_some_and(|it| !it.is_empty())
        || app.ip_address.is_some()
        || app.service.as_ref().is_some_and(is_of_compose)
        || app.require_ports == Some(true);
    if has_chosen || (app.ports.is_some() && app.port_definitions.is_some()) {
        return;
    }
    if docker.port_mappings.is_some() {
        docker.network = Some("BRIDGE".to_owned());
        return;
    }
    app.networks = Some(bridge());
    if container.port_mappings.is_some() {
        return;
    }
    let mapping = |service_port| PostedPortMapping {
        container_port: Some(0),
        host_port: Some(0),
        service_port,
        ..PostedPortMapping::default()
    };
    container.port_mappings = Some(match (app.port_definitions.take(), app.ports.take()) {
        (Some(all), _) => Vec::from_iter(all.into_iter().map(|it| PostedPortMapping {
            labels: it.labels,
            name: it.name,
            protocol: it.protocol,
            ..mapping(it.port)
        })),
        (None, Some(all)) => all.into_iter().map(Some).map(mapping).collect(),
        (None, None) => {
            vec![PostedPortMapping { name: Some("default".to_owned()), ..mapping(None) }]
        }
    });
}

/// The same for a pod, unless an endpoint has no port in its container.
pub fn bridge_pod_by_default(pod: &mut Pod) {
    let mut endpoints =
        pod.containers.iter().flatten().flat_map(|it| it.endpoints.iter().flatten());
    if pod.networks.as_ref().is_none_or(Vec::is_empty)
        && endpoints.all(|it| it.container_port.is_some())
    {
        pod.networks = Some(bridge());
    }
}

/// The same for the task of a job, which has no ports.
pub fn bridge_task_by_default(task: &mut Map<String, Value>) {
    let docker = task.get("container").map(|it| &it["docker"]);
    let names_none = task.get("networks").is_none_or(|it| it.as_array().is_none_or(Vec::is_empty));
    if names_none
        && !task.get("service").is_some_and(is_of_compose)
        && docker.is_some_and(|it| it.is_object() && it["network"].is_null())
    {
        task.insert("networks".to_owned(), json!([{"mode": BRIDGE}]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Networking, RunSpec};

    fn bridged(more: &Value) -> RunSpec {
        let mut app = json!({"id": "/a", "container": {"docker": {"image": "i"}}});
        app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let mut app = serde_json::from_value(app).unwrap();
        bridge_by_default(&mut app);
        RunSpec::parse(app).unwrap()
    }

    #[test]
    fn only_an_app_that_names_no_network_gets_the_bridge_and_it_keeps_its_ports() {
        for more in [
            json!({"ports": [10_001, 10_002]}),
            json!({"ports": [10_001, 10_002], "service": {}}),
            json!({"portDefinitions": [{"port": 10_001}, {"port": 10_002}]}),
        ] {
            let spec = bridged(&more);
            assert!(matches!(spec.networking(), Networking::Bridge { .. }));
            assert_eq!(spec.service_ports(), [10_001, 10_002]);
        }
        let mappings = json!([{"containerPort": 80, "servicePort": 10_001}]);
        for container in [
            json!({"docker": {"image": "i"}, "portMappings": mappings}),
            json!({"docker": {"image": "i", "portMappings": mappings}}),
        ] {
            let spec = bridged(&json!({"container": container}));
            assert!(
                matches!(spec.networking(), Networking::Bridge { .. })
                    && spec.service_ports() == [10_001]
            );
        }
        for more in [
            json!({"networks": [{"mode": "host"}]}),
            json!({"service": {"lifetime": {"restart": "always"}}}),
        ] {
            assert!(matches!(bridged(&more).networking(), Networking::Host { .. }), "{more}");
        }
    }
}
