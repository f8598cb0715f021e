//! Leads requests through the cluster's network where that is encrypted, or is the only way to a port.

use std::net::IpAddr;

use wire::routes::Routes;

pub(super) const OUTSIDE: &str = "the cluster's network is encrypted, and this machine is not on it, so this balancer serves no app; \
     run an agent here, or `ekiden network decrypt` on a master";
pub(super) const DETACHED: &str = "this machine is not on the cluster's network, so this balancer cannot serve the domains \
     whose ports are open only there; run an agent here, or deploy their projects again";

/// The same routes, with the targets' addresses on that network. `own` are those of this machine that are on it.
pub(super) fn through(routes: &Routes, own: &[IpAddr]) -> Routes {
    let (mut routes, is_encrypted) = (routes.clone(), !routes.encrypting.is_empty());
    let ports = routes.apps.iter_mut().flat_map(|it| &mut it.ports);
    for port in ports.filter(|it| is_encrypted || it.undeclared.is_some()) {
        port.targets.retain(|_| !own.is_empty());
        for target in &mut port.targets {
            if let Some(inside) = target.inside {
                (target.host, target.port) = (inside.ip().to_string(), inside.port());
            } else if let Some(alias) = target.alias.filter(|it| !own.contains(&it.machine)) {
                target.host = alias.address.to_string();
            }
        }
    }
    routes
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn no_request_leaves_the_machine_outside_of_the_network() {
        let target = |task: &str, last: u8| {
            let alias = json!({"machine": format!("192.0.2.{last}"), "address": format!("10.64.{last}.255")});
            json!({"task": task, "host": "name", "port": 31_000, "weight": 1, "alias": alias})
        };
        let mut attached = target("attached", 2);
        attached["inside"] = "10.64.2.7:80".into();
        let mut app = crate::tests::app("/web", 10_000, &[]);
        app.ports[0].targets =
            serde_json::from_value(json!([target("here", 1), target("there", 2), attached]))
                .unwrap();
        let routes = Routes {
            apps: vec![app],
            encrypting: vec![[192, 0, 2, 1].into()],
            ..Routes::default()
        };
        let reached = |own: &[IpAddr]| {
            let all = through(&routes, own).apps.remove(0).ports.remove(0).targets;
            Vec::from_iter(all.iter().map(|it| format!("{}:{}", it.host, it.port)))
        };
        assert_eq!(
            reached(&[[192, 0, 2, 1].into()]),
            ["name:31000", "10.64.2.255:31000", "10.64.2.7:80"]
        );
        assert_eq!(reached(&[]), [""; 0]);
    }

    #[test]
    fn outside_of_a_plain_network_only_the_undeclared_ports_are_out_of_reach() {
        let mut app = crate::tests::app("/web", 10_000, &[]);
        app.ports.push(wire::routes::Port { undeclared: Some(80), ..app.ports[0].clone() });
        let routes =
            Routes { apps: vec![app], attached: vec![[192, 0, 2, 1].into()], ..Routes::default() };
        let counts = |own: &[IpAddr]| {
            Vec::from_iter(through(&routes, own).apps[0].ports.iter().map(|it| it.targets.len()))
        };
        assert_eq!([counts(&routes.attached), counts(&[])], [[1, 1], [1, 0]]);
    }
}
