//! Leads requests through the cluster's encrypted network. A host port would be reached outside of it.

use wire::routes::Routes;

pub(super) const OUTSIDE: &str = "the cluster's network is encrypted, but requests from this balancer to the apps are not; \
     run an agent on this machine";

/// The same routes, with the containers' own addresses wherever they have one on that network.
pub(super) fn through(routes: &Routes) -> Routes {
    let mut routes = routes.clone();
    let ports = routes.apps.iter_mut().flat_map(|it| &mut it.ports);
    for target in ports.flat_map(|it| &mut it.targets) {
        if let Some(inside) = target.inside {
            (target.host, target.port) = (inside.ip().to_string(), inside.port());
        }
    }
    routes
}
