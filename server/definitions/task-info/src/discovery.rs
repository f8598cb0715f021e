//! The name and the ports by which DNS and other tools find a task.

use matching::ports;
use proto::mesos::v1;
use run_spec::{Networking, Workload};

use crate::{Launch, labels};

pub(super) fn of_task(launch: &Launch, workload: &Workload) -> v1::DiscoveryInfo {
    let whole = launch.spec().id().hostname();
    // A pod's name must lead to where its ports are, and a container without any may have another address.
    let is_apart = workload.ports.is_empty() && !launch.ports.is_empty();
    let own = workload.name.as_ref().filter(|_| is_apart).map(|name| format!("{name}.{whole}"));
    v1::DiscoveryInfo {
        visibility: v1::discovery_info::Visibility::Framework.into(),
        name: Some(own.unwrap_or(whole)),
        ports: Some(v1::Ports { ports: ports_of(launch, workload) }),
        ..v1::DiscoveryInfo::default()
    }
}

/// Each is the host port if there is one, and the container port otherwise.
fn ports_of(launch: &Launch, workload: &Workload) -> Vec<v1::Port> {
    let declared: Vec<_> = match launch.spec().networking() {
        Networking::Host { port_definitions, .. } => {
            port_definitions.iter().map(|it| (&it.name, it.protocol, &it.labels, None)).collect()
        }
        Networking::Bridge { port_mappings, .. } | Networking::Container { port_mappings, .. } => {
            let all = port_mappings.iter();
            all.map(|it| (&it.name, it.protocol, &it.labels, it.network_names.first())).collect()
        }
    };
    let numbers = ports::effective(launch.spec().networking(), launch.lead(), &launch.ports)
        .into_iter()
        .zip(&launch.ports);
    let own = declared.into_iter().zip(numbers).take(workload.ports.end).skip(workload.ports.start);
    let mut all = Vec::new();
    for ((name, protocol, port_labels, network), (number, host_port)) in own {
        let mut port_labels = port_labels.clone();
        let scope = if *host_port == 0 { "container" } else { "host" };
        port_labels.insert("network-scope".to_owned(), scope.to_owned());
        if let (0, Networking::Container { networks, .. }) =
            (*host_port, launch.spec().networking())
        {
            let network = network.or(networks.first().map(|it| &it.name));
            port_labels.extend(network.map(|it| ("network-name".to_owned(), it.clone())));
        }
        for transport in protocol.transports() {
            all.push(v1::Port {
                number: u32::from(number),
                name: name.clone(),
                protocol: Some((*transport).to_owned()),
                visibility: None,
                labels: Some(labels(&port_labels)),
            });
        }
    }
    all
}
