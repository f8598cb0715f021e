//! `--default_network_name`: the default for container networks that a definition leaves unnamed.

use wire::marathon::{Pod, PostedApp, PostedIpAddress, PostedNetwork};

use super::migrate::mode_of;

/// Sets `default` as the name of every unnamed container network in `posted`. Handles both the 1.4 and 1.5 formats.
pub fn name_networks(posted: &mut PostedApp, default: &str) {
    name_all(posted.networks.as_deref_mut().unwrap_or_default(), default);
    let docker = posted.container.as_ref().and_then(|container| container.docker.as_ref());
    let mode = docker.and_then(|docker| docker.network.as_deref());
    let is_user = mode.is_some_and(|mode| mode.eq_ignore_ascii_case("USER"));
    if is_user && posted.networks.as_ref().is_none_or(Vec::is_empty) {
        posted.ip_address.get_or_insert_with(PostedIpAddress::default);
    }
    if let Some(address) = &mut posted.ip_address {
        address.network_name.get_or_insert_with(|| default.to_owned());
    }
}

/// Like [`name_networks`], for a pod.
pub fn name_pod_networks(posted: &mut Pod, default: &str) {
    name_all(posted.networks.as_deref_mut().unwrap_or_default(), default);
}

fn name_all(networks: &mut [PostedNetwork], default: &str) {
    for network in networks.iter_mut().filter(|network| mode_of(network) == "container") {
        network.name.get_or_insert_with(|| default.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{Networking, RunSpec};

    fn network(more: Value) -> Result<Option<String>, String> {
        let mut body = json!({"id": "/a", "container": {"docker": {"image": "a"}}});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let mut posted: PostedApp = serde_json::from_value(body).unwrap();
        name_networks(&mut posted, "blue");
        let spec = RunSpec::parse(posted).map_err(|refusal| refusal.to_string())?;
        Ok(match spec.networking() {
            Networking::Container { networks, .. } => Some(networks[0].name.clone()),
            Networking::Host { .. } | Networking::Bridge { .. } => None,
        })
    }

    #[test]
    fn unnamed_networks_get_the_default_name_in_every_format() {
        let blue = Ok(Some("blue".to_owned()));
        let user = |more: Value| {
            let mut app = json!({"container": {"docker": {"image": "a", "network": "USER"}}});
            app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            network(app)
        };
        assert_eq!(network(json!({"networks": [{"mode": "container"}]})), blue);
        assert_eq!(network(json!({"networks": [{}]})), blue);
        assert_eq!(network(json!({"ipAddress": {}})), blue);
        assert_eq!(user(json!({})), blue);
        assert_eq!(user(json!({"ipAddress": {"labels": {"a": "b"}}})), blue);
        let red = Ok(Some("red".to_owned()));
        assert_eq!(network(json!({"networks": [{"mode": "container", "name": "red"}]})), red);
        assert_eq!(user(json!({"ipAddress": {"networkName": "red"}})), red);
    }

    #[test]
    fn host_and_bridge_networks_are_left_unchanged() {
        for mode in ["host", "container/bridge"] {
            assert_eq!(network(json!({"networks": [{"mode": mode}]})), Ok(None));
        }
        assert_eq!(network(json!({})), Ok(None));
        let bridge = json!({"container": {"docker": {"image": "a", "network": "BRIDGE"}}});
        assert_eq!(network(bridge), Ok(None));
    }
}
