//! A cluster that has been restored on other machines, before and after an operator confirms that.

use model::copying::Order;
use serde_json::json;
use wire::volumes::Protection;

use super::copying::{SNAPSHOT, refused};
use super::residents::with_volume;
use super::world::World;
use crate::command::{CopyChange, Restore, VolumeChange};
use crate::effect::CopyRefusal;
use crate::{Command, records};

#[test]
fn a_rehearsal_restores_the_newest_snapshots_and_writes_nothing_until_it_is_confirmed() {
    let mut world = World::with_shop(Protection {
        every_seconds: Some(30),
        offsite: true,
        ..Protection::default()
    });
    world.put_job(json!({"id": "/mail", "schedules": [{"cron": "* * * * *"}]})).unwrap();
    let (backup, home) = (world.records.clone(), world.home_of_shop());
    world.wait(100);
    let newest = world.named("data").snapshots()[0].id;
    world.switch_off(&home);
    let amend = |(path, value): (String, bytes::Bytes)| {
        records::without_machines(&path, &value)
            .map_or(Some(value), |it| it.value)
            .map(|it| (path, it))
    };
    world.errands.disks.is_rehearsal = true;
    let earlier = world.orders().count();
    world.restore_masters(&backup.into_iter().filter_map(amend).collect());
    assert_eq!((world.running_on().len(), world.named("data").snapshots()[0].id), (0, newest));

    world.asks(
        "data",
        VolumeChange::Copy(CopyChange::Restore(Restore {
            machine_is_off: true,
            ..Restore::default()
        })),
    );
    let external = json!({"containerPath": "/srv", "mode": "RW", "external": {"name": "media", "provider": "dvdi", "options": {"dvdi/driver": "rexray"}}});
    world.roll_out(with_volume("/media", 1, external, json!({})));
    world.restart();
    world.wait(300);
    assert_ne!(world.home_of_shop(), home);
    assert!(world.core.state.volumes.all().all(|it| it.is_held()));
    assert_eq!(
        world.change_volume("/shop/data", VolumeChange::Copy(SNAPSHOT)),
        refused(CopyRefusal::Rehearsal)
    );
    let writes = |world: &World| {
        world
            .orders()
            .skip(earlier)
            .any(|(_, it)| matches!(it, Order::Take { .. } | Order::Thin { .. }))
    };
    assert_eq!((writes(&world), world.runs("/mail")), (false, 0));

    world.send(Command::RehearsalEnded);
    world.rest();
    assert_eq!(
        (writes(&world), world.runs("/mail") > 0, world.running_on().len()),
        (true, true, 4)
    );
}
