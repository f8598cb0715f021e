//! Converts app definitions from the format of Marathon 1.4 to that of 1.5 and later.
//!
//! `container.docker.network` and `ipAddress` become `networks`, `container.docker.portMappings` moves to the
//! container, `ports` becomes `portDefinitions`. A definition may contain both old and new fields only if they agree.
//! Such a mix is not refused outright, because Marathon 1.4 responses contain redundant fields and clients send back
//! what they received.

use std::collections::BTreeSet;

use serde_json::Value;
use wire::marathon::{
    PostedApp, PostedContainer, PostedNetwork, PostedPortDefinition, PostedPortMapping,
};

use super::parse::{default_port_mapping, is_blank, is_docker};
use super::{InvalidDefinition, Violations};

/// Converts a posted definition or update to the canonical form.
pub(super) fn migrate(mut posted: PostedApp) -> Result<PostedApp, InvalidDefinition> {
    let mut errors = Violations::default();
    let old_network = take_docker_network(&mut posted, &mut errors);
    let old_network = take_ip_address(&mut posted, old_network, &mut errors);
    move_port_mappings(&mut posted, &mut errors);
    if let Some(network) = &old_network {
        use_old_network(&mut posted, network, &mut errors);
    } else if posted.networks.as_ref().is_none_or(Vec::is_empty) && posted.networks.is_some() {
        posted.networks = None;
    }
    move_ports(&mut posted, old_network.is_some(), &mut errors);
    errors.or_invalid()?;
    Ok(posted)
}

fn take_docker_network(posted: &mut PostedApp, errors: &mut Violations) -> Option<PostedNetwork> {
    let network = posted.container.as_mut()?.docker.as_mut()?.network.take()?;
    let mode = match network.to_ascii_uppercase().as_str() {
        "BRIDGE" => "container/bridge",
        "HOST" => "host",
        "USER" => "container",
        _ => {
            errors.add("/", format!("unsupported docker network type {network}"));
            return None;
        }
    };
    Some(PostedNetwork { mode: Some(mode.to_owned()), ..PostedNetwork::default() })
}

/// Returns the network that `ipAddress` describes, or `network` if there is no `ipAddress`.
fn take_ip_address(
    posted: &mut PostedApp,
    network: Option<PostedNetwork>,
    errors: &mut Violations,
) -> Option<PostedNetwork> {
    let Some(given) = posted.ip_address.take() else { return network };
    let is_given = |value: &Option<Value>| value.as_ref().is_some_and(|v| !is_blank(v));
    let ports = given.discovery.as_ref().and_then(|discovery| discovery.get("ports"));
    if let Some(ports) = ports.filter(|ports| !is_blank(ports)) {
        take_discovery_ports(posted, ports, errors);
    }
    errors.forbid(is_given(&given.groups), "/ipAddress/groups", "groups are not supported");
    let mode = network.as_ref().map(mode_of);
    let error = "must not specify ipAddress unless container.docker.network is USER";
    errors.forbid(mode.is_some_and(|mode| mode != "container"), "/", error);
    let definitions = posted.port_definitions.iter().flatten().count();
    let has_ports = posted.ports.iter().flatten().count() + definitions > 0;
    // Allow `ports` and `portDefinitions` together with `ipAddress` only if `docker.network` is set. In that case the
    // two fields merely repeat the service ports of the port mappings.
    let error = "cannot specify both an IP address and port";
    errors.forbid(has_ports && network.is_none(), "/", error);
    let from_address = PostedNetwork {
        mode: Some("container".to_owned()),
        name: given.network_name,
        labels: given.labels,
    };
    if network.is_none() && posted.networks.as_ref().is_some_and(|networks| !networks.is_empty()) {
        let is_same = posted.networks.as_deref() == Some(std::slice::from_ref(&from_address));
        errors.forbid(!is_same, "/", "must not specify both networks and ipAddress");
        return None;
    }
    Some(from_address)
}

/// Turns the ports of `ipAddress.discovery` into port mappings without host ports.
fn take_discovery_ports(posted: &mut PostedApp, ports: &Value, errors: &mut Violations) {
    let container = posted.container.get_or_insert_with(plain_container);
    let error = "ipAddress/discovery is not allowed for Docker containers";
    errors.forbid(is_docker(container), "/ipAddress", error);
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let mapping = |port: &Value| {
        Some(PostedPortMapping {
            container_port: Some(port["number"].as_i64()?),
            name: text(&port["name"]),
            protocol: text(&port["protocol"]),
            labels: serde_json::from_value(port["labels"].clone()).ok()?,
            ..PostedPortMapping::default()
        })
    };
    let mappings = ports.as_array().and_then(|all| all.iter().map(mapping).collect());
    let error = r#"must be a list like [{"number": 80, "name": "http", "protocol": "tcp"}]"#;
    errors.forbid(Option::is_none(&mappings), "/ipAddress/discovery/ports", error);
    container.port_mappings = container.port_mappings.take().or(mappings);
}

/// A container of type MESOS that has nothing.
pub(super) fn plain_container() -> PostedContainer {
    PostedContainer { kind: Some("MESOS".to_owned()), ..PostedContainer::default() }
}

fn use_old_network(posted: &mut PostedApp, old: &PostedNetwork, errors: &mut Violations) {
    match &posted.networks {
        Some(networks) if !networks.is_empty() => {
            let is_same = networks.len() == 1 && mode_of(&networks[0]) == mode_of(old);
            let error = "must not specify both container.docker.network and networks";
            errors.forbid(!is_same, "/", error);
        }
        Some(_) | None => posted.networks = Some(vec![old.clone()]),
    }
    // Compat: in the old format, port mappings are silently dropped if the app uses host networking.
    if mode_of(old) == "host"
        && let Some(container) = &mut posted.container
    {
        container.port_mappings = None;
    }
}

fn move_port_mappings(posted: &mut PostedApp, errors: &mut Violations) {
    let Some(container) = &mut posted.container else { return };
    let Some(old) = container.docker.as_mut().and_then(|docker| docker.port_mappings.take()) else {
        return;
    };
    match &container.port_mappings {
        Some(new) if *new != old => {
            errors.add("/", "cannot specify both portMappings and docker.portMappings");
        }
        Some(_) | None => container.port_mappings = Some(old),
    }
}

fn move_ports(posted: &mut PostedApp, is_old_form: bool, errors: &mut Violations) {
    let ports = posted.ports.take();
    errors.forbid(ports.as_deref().is_some_and(has_duplicates), "/", "ports must be unique");
    let mode = posted.networks.as_ref().and_then(|networks| networks.first()).map(mode_of);
    let has_mappings = mode.is_some_and(|mode| mode != "host");
    if has_mappings && is_old_form {
        // Compat: in the Marathon 1.4 format, `ports` and `portDefinitions` merely repeat the service ports of the port
        // mappings. So only the number of entries in those two lists matters.
        let definitions = posted.port_definitions.take().unwrap_or_default();
        let count = definitions.len().max(ports.unwrap_or_default().len());
        return pad_port_mappings(posted, count);
    }
    let Some(ports) = ports else { return };
    if has_mappings {
        return errors.forbid(!ports.is_empty(), "/", PORTS_NEED_HOST);
    }
    match &posted.port_definitions {
        Some(definitions) => {
            let given = definitions.iter().map(|definition| definition.port.unwrap_or(0));
            let error = "cannot specify both ports and port definitions";
            errors.forbid(!given.eq(ports.iter().copied()), "/", error);
        }
        None => {
            posted.port_definitions = Some(ports.into_iter().map(port_definition).collect());
        }
    }
}

pub(super) const PORTS_NEED_HOST: &str = "portDefinitions are only allowed with host-networking";

/// The network's mode in lower case; `container` if none is given.
pub(super) fn mode_of(network: &PostedNetwork) -> String {
    network.mode.as_deref().unwrap_or("container").to_ascii_lowercase()
}

/// Pads the list of port mappings to `count` entries. The added mappings have no port numbers.
fn pad_port_mappings(posted: &mut PostedApp, count: usize) {
    let Some(container) = posted.container.as_mut().filter(|_| count > 0) else { return };
    let mappings = container.port_mappings.get_or_insert_with(|| vec![default_port_mapping()]);
    let unnamed = PostedPortMapping { container_port: Some(0), ..PostedPortMapping::default() };
    mappings.resize(mappings.len().max(count), unnamed);
}

fn port_definition(port: i64) -> PostedPortDefinition {
    PostedPortDefinition { port: Some(port), ..PostedPortDefinition::default() }
}

/// Whether a port other than 0 occurs twice.
pub(super) fn has_duplicates(ports: &[i64]) -> bool {
    let mut seen = BTreeSet::new();
    ports.iter().any(|port| *port != 0 && !seen.insert(port))
}
