//! Renders the state of the cluster's network.

use model::AppId;
use network_core::Refused;
use overlay::{Ranges, Service, names};
use wire::network::{Agent, App, Instance, Network, Refusal};

use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// `GET /ekiden/v1/network`. `wanted` is what the leader's flags say.
pub fn network(snapshot: &Snapshot, wanted: Ranges) -> Network {
    let (map, conditions) = (&snapshot.network.map, &snapshot.network.conditions);
    let ranges = if snapshot.network.is_in_use() { map.ranges() } else { wanted };
    let pending = wanted.by_flag().into_iter().filter(|it| !ranges.by_flag().contains(it));
    let mut problems = Vec::from_iter(pending.map(|(flag, range)| {
        format!("{flag}={range} is not in force yet; suspend all apps on the network for a moment")
    }));
    problems.extend(
        conditions.iter().filter_map(|(id, it)| Some(format!("agent {id}: {}", it.problem()?))),
    );
    let specs = || snapshot.apps.values().map(|it| &it.definition.spec);
    for spec in specs() {
        problems.extend(
            snapshot.network.problems_of(spec).iter().map(|it| format!("{}: {it}", spec.id())),
        );
    }
    let agents = map.machines().iter().filter_map(|(id, it)| {
        let state = conditions.get(id).map_or("silent", |it| match (it.failure(), it.problem()) {
            (Some(_), _) => "broken",
            (None, Some(_)) => "impaired",
            (None, None) => "working",
        });
        Some(Agent {
            id: id.to_string(),
            address: it.address,
            subnet: it.subnet?.to_string(),
            state,
        })
    });
    Network {
        container_range: ranges.containers.to_string(),
        app_range: ranges.apps.to_string(),
        isolated: snapshot.network.isolation.is_complete(),
        encryption: snapshot
            .network
            .encryption_state(|it| Some(&*snapshot.roster.agents.get(it)?.host)),
        problems,
        agents: agents.collect(),
        apps: specs()
            .map(|it| app(snapshot, it))
            .filter(|it| it.address.is_some() || !it.vips.is_empty())
            .collect(),
    }
}

/// The refused connections from and to `app`. The names of apps that `snapshot` lacks are left out, since it may be a
/// deployer's.
pub fn refusals(snapshot: &Snapshot, app: &AppId) -> Vec<Refusal> {
    let shown = |id: &AppId| snapshot.spec_of(id).map(|_| id.to_string());
    let all = snapshot.network.refusals.iter().filter(|_| shown(app).is_some());
    let own = all.filter(|((from, to), _)| from == app || to.as_ref() == Some(app));
    let refusal = |((from, to), it): (&(AppId, Option<AppId>), &Refused)| Refusal {
        from: shown(from),
        to: to.as_ref().and_then(shown),
        outward: to.is_none(),
        count: it.count,
        last_ms: it.last.as_millis().unsigned_abs(),
    };
    own.map(refusal).collect()
}

fn app(snapshot: &Snapshot, spec: &RunSpec) -> App {
    let (map, app) = (&snapshot.network.map, spec.id());
    let instances = map.endpoints_of(app).map(|(id, it)| Instance {
        id: id.to_string(),
        agent: it.agent.to_string(),
        name: it.is_attached.then(|| names::of_instance(app, id)),
        names: map.names().get(app).and_then(|all| all.get(id)).cloned().unwrap_or_default(),
        address: it.address,
        ready: it.weight > 0,
    });
    App {
        id: app.to_string(),
        name: map.address_of(app).map(|_| Service::App(app.clone()).name()),
        address: map.address_of(app),
        zones: spec.zoned().into_iter().flat_map(|it| it.zones.keys()).cloned().collect(),
        vips: Vec::from_iter(snapshot.network.vips_of(spec)),
        instances: instances.collect(),
    }
}
