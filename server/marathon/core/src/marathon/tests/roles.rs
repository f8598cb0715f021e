//! Roles, fault domains and GPUs: which offers a definition may use.

use model::Role;
use serde_json::json;

use super::operator::apps;
use super::world::{World, app, id, world, world_of, world_with};
use crate::Settings;
use crate::change::Moment;
use crate::command::{AppChange, GroupChange, GroupUpdate};
use crate::effect::Refusal;
use crate::queue::RejectReason;
use crate::run_spec::RunSpec;

fn roles(world: &World, app: &str) -> Vec<String> {
    world.instances(app).iter().flat_map(|it| &it.run).map(|it| it.role.to_string()).collect()
}

fn command(id: &str, instances: u32, more: serde_json::Value) -> RunSpec {
    let mut fields = json!({"cmd": "x", "container": null, "networks": null});
    fields.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    app(id, instances, fields)
}

#[test]
fn each_app_runs_on_the_offers_of_its_role_also_under_a_new_leader() {
    let mut world = world(1);
    world.deploy(app("/team/a", 1, json!({"role": "team"})));
    world.deploy(app("/team/b", 1, json!({})));
    world.restart();
    world.scale("/team/a", 2).unwrap();
    world.wait(2);
    assert_eq!(
        [roles(&world, "/team/a"), roles(&world, "/team/b")],
        [vec!["team", "team"], vec!["*"]]
    );

    world.deploy(app("/team/b", 1, json!({"role": "team"})));
    assert_eq!(roles(&world, "/team/b"), ["team"]);
}

#[test]
fn volumes_are_reserved_below_the_role_of_their_app_and_stay_there() {
    let volumes = json!([{"containerPath": "data", "persistent": {"size": 10}}]);
    let db = |instances, role| {
        command(
            "/team/db",
            instances,
            json!({"role": role, "container": {"type": "MESOS", "volumes": volumes}}),
        )
    };
    let mut world = world(1);
    world.deploy(db(1, "team"));
    world.restart();
    world.deploy(db(2, "*"));
    world.wait(5);
    let mut found = roles(&world, "/team/db");
    found.sort();
    assert_eq!(
        (found, world.live_tasks().len()),
        (vec!["marathon".to_owned(), "team/marathon".to_owned()], 2)
    );

    world.change(vec![AppChange::Delete(id("/team/db"))], true).unwrap();
    world.wait(5);
    world.restart();
    world.wait(world.settings.keep_volumes_for.as_secs() + 60);
    assert_eq!(world.reserved(), []);
}

#[test]
fn accepted_roles_choose_between_reserved_and_other_resources() {
    let agents =
        ["cpus:4;mem:999;ports:[1-9]", "cpus(public):4;mem(public):999;ports(public):[1-9]"];
    let mut world =
        world_with(&agents, Settings { role: Role::from("public"), ..Settings::default() });
    for (name, accepted, host) in [("/edge", "public", "host1"), ("/inner", "*", "host0")] {
        world.deploy(app(name, 2, json!({"role": "public", "acceptedResourceRoles": [accepted]})));
        assert_eq!(world.hosts(name), [host, host]);
    }
}

#[test]
fn a_group_that_enforces_its_role_admits_no_other_but_keeps_what_it_has() {
    let mut world = world(1);
    let refusal = world.put(app("/team/a", 0, json!({"role": "bank"}))).unwrap_err();
    assert_eq!(
        refusal.to_string(),
        "'/team/a' may have the role `*` (--mesos_role) or `team` (its top-level group), got `bank`"
    );
    world.deploy(app("/team/old", 0, json!({})));

    let enforced = world
        .deploy_group("/team", GroupUpdate { enforces_role: Some(true), ..GroupUpdate::default() });
    world.assert_stored();
    assert!(matches!(world.put(app("/team/sub/new", 0, json!({}))), Err(Refusal::Role(..))));
    world.deploy_group("/team", apps([app("/team/old", 0, json!({"mem": 64}))]));
    let defaults = |world: &World| {
        ["/team/old", "/team/new"].map(|it| world.core.state.tree.default_role(&id(it)).to_string())
    };
    assert_eq!(defaults(&world), ["*", "team"]);

    world.group("/team", GroupChange::Rollback(Moment::Before(enforced.version))).unwrap();
    assert_eq!(defaults(&world), ["*", "*"]);
    world.assert_stored();
}

#[test]
fn a_remote_region_is_used_only_by_a_constraint_on_regions() {
    let mut world = world(3);
    world.set_attributes("S0", "@region:west;@zone:a");
    world.set_attributes("S1", "@region:west;@zone:b");
    world.set_attributes("S2", "@region:east;@zone:c;@remote:true");
    world.deploy(app("/zones", 3, json!({"constraints": [["@zone", "UNIQUE"]]})));
    world.deploy(app("/east", 2, json!({"constraints": [["@region", "IS", "east"]]})));

    assert_eq!(
        [world.hosts("/zones"), world.hosts("/east")],
        [["host0", "host1"], ["host2", "host2"]]
    );
    assert_eq!(
        world.reasons("/zones")[2],
        [RejectReason::UnfulfilledConstraint, RejectReason::RemoteRegion]
    );
}

#[test]
fn a_gpu_goes_to_one_instance_and_its_agent_can_be_kept_for_such() {
    let mut world = world_of(&["cpus:4;mem:999;gpus:2;ports:[1-9]", "cpus:4;mem:999;ports:[1-9]"]);
    world.deploy(command(
        "/plain",
        2,
        json!({"labels": {"GPU_SCHEDULING_BEHAVIOR": "restricted"}}),
    ));
    world.deploy(command("/train", 3, json!({"gpus": 1})));

    assert_eq!(
        [world.hosts("/plain"), world.hosts("/train")],
        [["host1", "host1"], ["host0", "host0"]]
    );
    assert_eq!(world.reasons("/train"), [[RejectReason::InsufficientGpus]; 2]);
}
