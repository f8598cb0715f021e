//! Renders the routes for load balancers: each app's service ports, and the task addresses behind them.

use model::AppId;
use network_core::Way;
use wire::routes::{App, Claim, Port, Routes, Target, Upgrade};
use wire::scaling::Metric;

use crate::endpoint;
use crate::run_spec::{CheckPort, Networking, Protocol, RunSpec};
use crate::snapshot::Snapshot;
use crate::traffic;

/// `GET /ekiden/v1/routes`.
pub fn routes(snapshot: &Snapshot) -> Routes {
    let apps = snapshot.apps.keys().filter_map(|app| app_routes(snapshot, app));
    let apps = Vec::from_iter(apps.filter(|app| !app.ports.is_empty()));
    let encrypting = snapshot.network.encrypting();
    let has_undeclared = apps.iter().flat_map(|it| &it.ports).any(|it| it.undeclared.is_some());
    let added = snapshot.all_added_domains().flat_map(|it| it.1);
    Routes {
        revision: snapshot.traffic_revision,
        generation: snapshot.generation,
        apps,
        draining: snapshot.draining.iter().map(ToString::to_string).collect(),
        attached: if has_undeclared && encrypting.is_empty() {
            snapshot.network.attached()
        } else {
            Vec::new()
        },
        encrypting,
        protected: added
            .filter(|it| it.settings.restricts())
            .map(|it| it.name.to_string())
            .collect(),
    }
}

/// The routes of one app; `None` if it does not exist.
pub fn app_routes(snapshot: &Snapshot, app: &AppId) -> Option<App> {
    let spec = snapshot.routed_definition(app)?;
    let present = &snapshot.tree.get(app)?.spec;
    let (mut traffic, sleeps) =
        (snapshot.traffic_of(app), present.sleep().is_some() && present.instances() > 0);
    // A request is better held than sent to a port that is still closed.
    traffic.retain(|it| !sleeps || it.instance.checks.awaited_ports.is_empty());
    let declared = spec.service_ports().into_iter().zip(protocols(spec)).enumerate();
    let ports = declared.map(|(index, (service_port, protocol))| Port {
        service_port,
        is_tcp: protocol.transports().contains(&"tcp"),
        health_check: health_check(spec, index),
        is_of_service: spec.service().is_some(),
        claim: claim(spec, index),
        undeclared: None,
        targets: traffic.iter().filter_map(|to| target(snapshot, spec, to, index)).collect(),
    });
    let labels = spec.labels().iter().filter(|(name, _)| name.starts_with("HAPROXY_"));
    let mut routes = App {
        id: spec.id().to_string(),
        labels: labels.map(|(name, value)| (name.clone(), value.clone())).collect(),
        ports: ports.collect(),
        upgrade: upgrade(snapshot, app),
        is_counted: sleeps
            || present.autoscale().is_some_and(|it| it.metric == Metric::RequestsInFlight),
        sleeps,
        ..App::default()
    };
    let undeclared = network_core::domains::route(&mut routes, spec, &snapshot.added_domains(app));
    routes.ports.extend(undeclared.into_iter().map(|number| Port {
        is_tcp: true,
        is_of_service: spec.service().is_some(),
        undeclared: Some(number),
        targets: traffic.iter().filter_map(|to| container_target(snapshot, to, number)).collect(),
        ..Port::default()
    }));
    Some(routes)
}

fn container_target(snapshot: &Snapshot, to: &traffic::Target, port: u16) -> Option<Target> {
    let run = to.instance.run.as_ref()?;
    let host =
        crate::network::own_address(&snapshot.network.map, &run.agent, &run.addresses)?.to_string();
    Some(Target {
        task: run.lead().to_string(),
        host,
        port,
        weight: to.weight,
        inside: None,
        alias: None,
    })
}

fn claim(spec: &RunSpec, index: usize) -> Option<Claim> {
    spec.claimed_ports().find(|it| it.claim.mapping == index).map(|it| Claim {
        port: it.claim.port,
        address: it.claim.address,
        is_on_machine: it.is_on_machine(),
        is_taken: it.claim.is_taken,
    })
}

fn upgrade(snapshot: &Snapshot, app: &AppId) -> Option<Upgrade> {
    snapshot.deployment_of(app)?.staged.get(app)?;
    let since = snapshot.apps.get(app)?.definition.info.last_config_change_at;
    let new = snapshot.instances_of(app).filter(|instance| instance.version >= since);
    Some(Upgrade {
        version: since.to_rfc3339_millis(),
        new_tasks: new.filter_map(|it| Some(it.run.as_ref()?.lead().to_string())).collect(),
    })
}

fn protocols(spec: &RunSpec) -> Vec<Protocol> {
    match spec.networking() {
        Networking::Host { port_definitions, .. } => {
            port_definitions.iter().map(|port| port.protocol).collect()
        }
        Networking::Bridge { port_mappings, .. } | Networking::Container { port_mappings, .. } => {
            port_mappings.iter().map(|port| port.protocol).collect()
        }
    }
}

fn health_check(spec: &RunSpec, index: usize) -> Option<String> {
    let check = spec.health_checks().iter().find(|check| match check.port() {
        Some(CheckPort::Index(checked)) => checked as usize == index,
        // Compat: if a check specifies a port number, marathon-lb applies the check to every port.
        Some(CheckPort::Number(_)) => true,
        None => false,
    });
    check.map(|check| check.protocol().to_owned())
}

fn target(
    snapshot: &Snapshot,
    routed: &RunSpec,
    to: &traffic::Target,
    index: usize,
) -> Option<Target> {
    let run = to.instance.run.as_ref()?;
    // `routed` is the app definition that is used for routing. During an upgrade, the task may have been launched from
    // another definition, with a different network and different ports.
    let launched = snapshot.definition_of(&to.instance).map_or(routed, |it| &it.spec);
    let index = same_port(&routed.service_ports(), index, &launched.service_ports())?;
    let (host, port) = endpoint::of_port(launched, run, index)
        .filter(|(host, _)| !snapshot.network.hides(&run.agent, host))?;
    let inside = crate::network::inside(&snapshot.network.map, launched, run, index);
    let address = snapshot.roster.agents.get(&run.agent).and_then(|it| it.address);
    let alias = match snapshot.network.way_to(&run.agent, address) {
        // A container of another network may have an address of its own.
        _ if inside.is_some() || host != *run.host => None,
        Way::Direct => None,
        Way::Tunnel(alias) => Some(alias),
        Way::Closed => return None,
    };
    Some(Target { task: run.lead().to_string(), host, port, weight: to.weight, inside, alias })
}

/// Returns the position of the service port `routed[index]` in `launched`, which lists the service ports that the task
/// was launched with. A port that has kept its position but has been given a new number counts as the same port.
fn same_port(routed: &[u16], index: usize, launched: &[u16]) -> Option<usize> {
    let wanted = routed.get(index)?;
    let is_renumbered = || launched.get(index).is_some_and(|old| !routed.contains(old));
    launched.iter().position(|port| port == wanted).or_else(|| is_renumbered().then_some(index))
}
