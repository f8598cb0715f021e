//! Which ports and labels the load balancers get while an app is upgraded.

use serde_json::json;
use wire::routes::App;

use super::operator::{blue_green, canary, cluster, marked_with};
use super::world::{World, id};
use crate::command::Control;
use crate::render;
use crate::run_spec::RunSpec;

fn with_ports(mark: char, ports: &[u16]) -> RunSpec {
    let ports: Vec<_> = ports.iter().map(|port| json!({"servicePort": port})).collect();
    let docker = json!({"image": "nginx", "network": "BRIDGE", "portMappings": ports});
    marked_with("/a", 1, mark, json!({"container": {"docker": docker}}))
}

fn routes(world: &World) -> App {
    render::app_routes(&world.core.state, &id("/a")).unwrap()
}

/// For each service port, the host port of its only target.
fn host_ports(world: &World) -> Vec<Option<u16>> {
    routes(world).ports.iter().map(|port| port.targets.first().map(|it| it.port)).collect()
}

#[test]
fn an_old_task_keeps_serving_its_service_ports_when_an_upgrade_moves_them() {
    // Each case lists the new service ports and then, for each of them, the index of the old task's port that serves
    // it.
    for (ports, wanted) in [
        ([10_002, 10_001], [Some(1), Some(0)]),
        ([10_003, 10_001], [None, Some(0)]),
        ([10_001, 10_003], [Some(0), Some(1)]),
    ] {
        let mut world = cluster();
        world.deploy(with_ports('a', &[10_001, 10_002]));
        let before: Vec<_> = host_ports(&world).into_iter().flatten().collect();
        world.holds_tasks = true;
        world.deploy(with_ports('b', &ports));
        assert_eq!(
            host_ports(&world),
            wanted.map(|index| index.map(|index: usize| before[index])),
            "{ports:?}"
        );
    }
}

#[test]
fn the_labels_of_a_staged_upgrade_apply_from_its_promotion() {
    let with_host =
        |mark: char| marked_with("/a", 2, mark, json!({"labels": {"HAPROXY_0_VHOST": mark}}));
    for strategy in [canary(&[(0.5, None)]), blue_green(None)] {
        let mut world = cluster();
        world.deploy(with_host('a'));
        world.set_strategy("/a", strategy);
        let upgrade = world.deploy(with_host('b')).id;
        assert_eq!(routes(&world).labels["HAPROXY_0_VHOST"], "a");
        let revision = world.core.state.traffic_revision;
        world.holds_tasks = true;
        world.control(&upgrade, Control::Promote);
        assert_eq!(routes(&world).labels["HAPROXY_0_VHOST"], "b");
        assert_ne!(world.core.state.traffic_revision, revision);
    }
}
