//! Validates networks and ports after they have been converted to the canonical form.

use std::collections::BTreeSet;

use wire::marathon::{PostedApp, PostedNetwork, PostedPortDefinition, PostedPortMapping};

use super::container::is_docker;
use crate::migrate::{PORTS_NEED_HOST, has_duplicates, mode_of};
use crate::{ContainerNetwork, Networking, PortDefinition, PortMapping, Protocol, Violations};

/// Name of the default port, which an app gets if it declares no ports.
const DEFAULT_PORT: &str = "default";

/// Parses the network mode and the ports; adds any violations to `errors`.
pub(super) fn parse(posted: &PostedApp, errors: &mut Violations) -> Networking {
    let Some(networks) = &posted.networks else {
        // Compat: if a definition has no networks, its port mappings are silently dropped.
        return host(posted, errors);
    };
    check_networks(networks, posted.container.as_ref().is_some_and(is_docker), errors);
    let forbid_ports =
        |is_present: bool, error, errors: &mut Violations| errors.forbid(is_present, "/", error);
    match networks.first().map(mode_of).as_deref() {
        Some("host") => {
            let container = posted.container.as_ref();
            let mappings = container.and_then(|container| container.port_mappings.as_ref());
            let is_mapped = mappings.is_some_and(|mappings| !mappings.is_empty());
            forbid_ports(is_mapped, "portMappings are not allowed with host-networking", errors);
            host(posted, errors)
        }
        mode => {
            let definitions = posted.port_definitions.as_ref();
            let is_defined = definitions.is_some_and(|definitions| !definitions.is_empty());
            forbid_ports(is_defined, PORTS_NEED_HOST, errors);
            if mode == Some("container/bridge") {
                let labels = networks.first().and_then(|network| network.labels.clone());
                let port_mappings = port_mappings(posted, Some(0), errors);
                Networking::Bridge { port_mappings, labels: labels.unwrap_or_default() }
            } else {
                let networks = networks.iter().map(container_network).collect();
                let port_mappings = port_mappings(posted, None, errors);
                Networking::Container { networks, port_mappings }
            }
        }
    }
}

fn check_networks(networks: &[PostedNetwork], is_docker: bool, errors: &mut Violations) {
    let modes: Vec<String> = networks.iter().map(mode_of).collect();
    let all_containers = modes.iter().all(|mode| mode == "container");
    let error = "May specify a single host network, single bridge network, or else 1-to-n container networks";
    errors.forbid(networks.len() > 1 && !all_containers, "/networks", error);
    for (network, mode) in networks.iter().zip(&modes) {
        let has_labels = network.labels.as_ref().is_some_and(|labels| !labels.is_empty());
        let has_name = network.name.is_some();
        match mode.as_str() {
            "host" => {
                let error = "Host networks may not have names or labels";
                errors.forbid(has_name || has_labels, "/networks", error);
            }
            "container/bridge" => {
                errors.forbid(has_name, "/networks", "Bridge networks may not have names");
            }
            _ => {
                errors.forbid(
                    !has_name,
                    "/networks",
                    "Network name must be specified when container network is selected.",
                );
            }
        }
    }
    let mut seen = BTreeSet::new();
    let mut all = networks.iter().zip(modes);
    let has_duplicate = all.any(|(it, mode)| !seen.insert((mode, &it.name, &it.labels)));
    errors.forbid(has_duplicate, "/networks", "Duplicate networks are not allowed");
    let error =
        "may only specify a single container network when using the Docker container engine";
    errors.forbid(networks.len() > 1 && all_containers && is_docker, "/", error);
}

fn container_network(given: &PostedNetwork) -> ContainerNetwork {
    ContainerNetwork {
        name: given.name.clone().unwrap_or_default(),
        labels: given.labels.clone().unwrap_or_default(),
    }
}

fn host(posted: &PostedApp, errors: &mut Violations) -> Networking {
    let port_definitions = match &posted.port_definitions {
        Some(given) => given.iter().map(port_definition).collect(),
        None => vec![PortDefinition {
            port: 0,
            host_port: None,
            protocol: Protocol::Tcp,
            name: Some(DEFAULT_PORT.to_owned()),
            labels: Default::default(),
        }],
    };
    let ports: Vec<i64> =
        port_definitions.iter().map(|definition| definition.port.into()).collect();
    errors.forbid(has_duplicates(&ports), "/portDefinitions", "Ports must be unique.");
    let names = port_definitions.iter().filter_map(|definition| definition.name.as_deref());
    check_names(names.collect(), "/portDefinitions", errors);
    Networking::Host { port_definitions, require_ports: posted.require_ports.unwrap_or(false) }
}

/// Parses the port mappings of a container that has its own network; `host_port` is the default host port.
fn port_mappings(
    posted: &PostedApp,
    host_port: Option<u16>,
    errors: &mut Violations,
) -> Vec<PortMapping> {
    let given = posted.container.as_ref().and_then(|container| container.port_mappings.as_ref());
    let port_mappings: Vec<_> = match given {
        Some(given) => given.iter().map(|mapping| port_mapping(mapping, host_port)).collect(),
        None => vec![port_mapping(&default_port_mapping(), host_port)],
    };
    for (index, mapping) in given.into_iter().flatten().enumerate() {
        check_network_names(posted, index, mapping, errors);
    }
    let names = port_mappings.iter().filter_map(|mapping| mapping.name.as_deref());
    check_names(names.collect(), "/container/portMappings", errors);
    port_mappings
}

/// Checks that each network named in a port mapping exists.
fn check_network_names(
    posted: &PostedApp,
    index: usize,
    mapping: &PostedPortMapping,
    errors: &mut Violations,
) {
    let networks = posted.networks.iter().flatten();
    let known: Vec<&str> = networks.filter_map(|network| network.name.as_deref()).collect();
    for (position, name) in mapping.network_names.iter().flatten().enumerate() {
        let path = format!("/container/portMappings({index})/networkNames({position})");
        let error = format!("is not one of ({})", known.join(","));
        errors.forbid(!known.contains(&name.as_str()), path, error);
    }
    let is_ambiguous = known.len() > 1
        && mapping.host_port.is_some()
        && mapping.network_names.as_ref().is_none_or(|names| names.len() != 1);
    let error = "networkNames must be a single item list when hostPort is specified and more than 1 container network is defined";
    errors.forbid(is_ambiguous, format!("/container/portMappings({index})"), error);
}

fn check_names(names: Vec<&str>, path: &str, errors: &mut Violations) {
    let mut seen = BTreeSet::new();
    let has_duplicate = names.into_iter().any(|name| !seen.insert(name));
    errors.forbid(has_duplicate, path, "Port names must be unique.");
}

/// The default port mapping for a container that declares no mappings.
pub(crate) fn default_port_mapping() -> PostedPortMapping {
    PostedPortMapping { name: Some(DEFAULT_PORT.to_owned()), ..PostedPortMapping::default() }
}

fn port_definition(given: &PostedPortDefinition) -> PortDefinition {
    PortDefinition {
        port: port(given.port),
        host_port: None,
        protocol: protocol(given.protocol.as_deref()),
        name: given.name.clone(),
        labels: given.labels.clone().unwrap_or_default(),
    }
}

fn port_mapping(given: &PostedPortMapping, host_port: Option<u16>) -> PortMapping {
    PortMapping {
        container_port: port(given.container_port),
        host_port: given.host_port.map(|number| port(Some(number))).or(host_port),
        service_port: port(given.service_port),
        protocol: protocol(given.protocol.as_deref()),
        name: given.name.clone(),
        labels: given.labels.clone().unwrap_or_default(),
        network_names: given.network_names.clone().unwrap_or_default(),
    }
}

/// Converts a port number; the schema check has already refused invalid ones.
fn port(number: Option<i64>) -> u16 {
    number.and_then(|number| u16::try_from(number).ok()).unwrap_or(0)
}

fn protocol(name: Option<&str>) -> Protocol {
    name.and_then(Protocol::from_name).unwrap_or(Protocol::Tcp)
}
