//! The ports that a task opens on its machine. They are no resources of Mesos, so they cannot be port mappings.

use std::net::SocketAddr;

use proto::mesos::v1;

use crate::Launch;

/// Whether the port mapping at `index` is one of them.
pub(super) fn includes(launch: &Launch, index: usize) -> bool {
    launch.spec().machine_ports().any(|it| it.claim.mapping == index)
}

/// Adds the option `publish` for each.
pub(super) fn opened(mut info: v1::ContainerInfo, launch: &Launch) -> v1::ContainerInfo {
    let mappings = launch.spec().networking().port_mappings().unwrap_or_default();
    let options = launch.spec().machine_ports().filter_map(|it| {
        let (mapping, port) =
            (mappings.get(it.claim.mapping)?, *launch.ports.get(it.claim.mapping)?);
        let address = it.claim.address;
        let outer =
            address.map_or_else(|| format!("*:{port}"), |it| SocketAddr::new(it, port).to_string());
        let value = format!("{outer}:{}/{}", mapping.container_port, mapping.protocol.name());
        Some(v1::Parameter { key: "publish".to_owned(), value })
    });
    if let Some(docker) = &mut info.docker {
        docker.parameters.extend(options);
    }
    info
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::task_info;
    use crate::tests::launch;

    #[test]
    fn a_port_of_the_machine_is_an_option_and_no_mapping() {
        let mapping = |protocol| json!({"containerPort": 53, "hostPort": 0, "protocol": protocol});
        let published = json!([
            {"mapping": 0, "port": 53, "on": "balancers"},
            {"mapping": 1, "port": 53, "on": "machine"},
            {"mapping": 2, "port": 54, "on": "machine", "address": "::1"},
        ]);
        let app = json!({"id": "/a", "networks": [{"name": "ekiden"}],
            "container": {"docker": {"image": "a"}, "portMappings": (["tcp", "udp", "tcp"].map(mapping))},
            "service": {"ports": {"published": published}}});
        let task = task_info(&launch(app, &[31_000, 53, 10_002])).unwrap();
        let docker = task.container.unwrap().docker.unwrap();
        assert_eq!(Vec::from_iter(docker.port_mappings.iter().map(|it| it.host_port)), [31_000]);
        let options = docker.parameters.iter().filter(|it| it.key == "publish");
        assert_eq!(
            Vec::from_iter(options.map(|it| &it.value)),
            ["*:53:53/udp", "[::1]:10002:53/tcp"]
        );
    }
}
