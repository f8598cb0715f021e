//! Leads requests through the cluster's encrypted network. A machine's own address would be reached outside of it.

use std::net::IpAddr;

use wire::routes::Routes;

pub(super) const OUTSIDE: &str = "the cluster's network is encrypted, and this machine is not on it, so this balancer serves no app; \
     run an agent here, or `ekiden network decrypt` on a master";

/// The same routes, with the targets' addresses on that network. `own` are those of this machine that are on it.
pub(super) fn through(routes: &Routes, own: &[IpAddr]) -> Routes {
    let mut routes = routes.clone();
    for port in routes.apps.iter_mut().flat_map(|it| &mut it.ports) {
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
        let routes =
            Routes { revision: 1, apps: vec![app], draining: Vec::new(), encrypting: Vec::new() };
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
}
