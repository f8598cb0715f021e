//! No way of scaling puts a second instance on a database's data, or on an image's `VOLUME`.

use std::assert_matches;

use serde_json::{Value, json};

use super::world::{World, app, id};
use crate::command::{AfterKill, AppChange, GroupChange, TaskSelection};
use crate::effect::{Refusal, Reply};
use crate::run_spec::RunSpec;

fn db(instances: u32, volume: &str, mut more: Value) -> RunSpec {
    more["container"] = json!({"docker": {"image": "db"}, "volumes": [
        {"containerPath": "/data", "hostPath": format!("volume:{volume}"), "mode": "RW", "persistent": {"size": 100}}
    ]});
    app("/shop/db", instances, more)
}

/// The name of its volume, and what marks it.
fn kinds() -> [(&'static str, Value); 2] {
    [
        ("db-data", json!({"service": {"database": "redis"}})),
        ("db.data", json!({"labels": {"EKIDEN_IMAGE_VOLUMES": r#"["/data/"]"#}})),
    ]
}

#[test]
fn every_way_to_a_second_instance_is_refused() {
    for (volume, mark) in kinds() {
        let mut world = World::with_disks();
        assert_matches!(world.create(db(2, volume, mark.clone())), Err(Refusal::SecondWriter(_)));
        world.roll_out(db(1, volume, mark.clone()));
        let mut scaling = mark.clone();
        scaling["autoscale"] = json!({"min": 1, "max": 3, "cpuPercent": 70});

        assert_matches!(world.scale("/shop/db", 2), Err(Refusal::SecondWriter(_)));
        for spec in [db(2, volume, mark), db(2, volume, json!({})), db(1, volume, scaling)] {
            assert_matches!(world.put(spec), Err(Refusal::SecondWriter(_)));
        }
        let doubled = world.group("/shop", GroupChange::ScaleBy(2.0));
        assert_matches!(doubled, Err(Refusal::SecondWriter(_)));
        world.settle();
        assert_eq!(world.live_tasks().len(), 1, "{volume}");
    }
}

#[test]
fn a_new_instance_waits_until_the_one_that_was_scaled_away_has_ended() {
    for (volume, mark) in kinds() {
        let mut world = World::with_disks();
        world.roll_out(db(1, volume, mark));
        world.loses_kills = true;
        let killed =
            world.kill(TaskSelection::OfApp { app: id("/shop/db"), host: None }, AfterKill::Scale);
        assert_matches!(killed, Reply::Deploying(_) | Reply::Killing { .. });
        world
            .try_change(vec![AppChange::Scale { app: id("/shop/db"), instances: 1 }], true)
            .unwrap()
            .unwrap();
        world.wait(2);
        assert_eq!(world.tasks.len(), 1, "{volume}");
        world.loses_kills = false;
        world.wait(40);
        assert_eq!((world.tasks.len(), world.live_tasks().len()), (2, 1), "{volume}");
    }
}

#[test]
fn a_volume_that_is_shared_on_purpose_still_scales() {
    let mut world = World::with_disks();
    let [_, (_, of_image)] = kinds();
    world.roll_out(db(2, "uploads", of_image));
    assert_eq!(world.live_tasks().len(), 2);
}

#[test]
fn declaring_a_database_restarts_nothing() {
    let mut world = World::with_disks();
    world.roll_out(db(1, "db-data", json!({})));
    let before = world.live_tasks();
    world.roll_out(db(1, "db-data", json!({"service": {"database": "redis"}})));
    assert_eq!(world.live_tasks(), before);
}
