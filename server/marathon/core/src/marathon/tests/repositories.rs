//! The repositories are believed after a restore of the masters, and are checked.

use std::collections::BTreeMap;

use model::copying::{Job, Listed, Order, Place, Status};
use wire::volumes::{Activity, Doubt, Protection};

use super::copying::{RESCUED, SNAPSHOT, refused};
use super::world::World;
use crate::command::{CopyChange, Restore};
use crate::effect::CopyRefusal;

impl World {
    /// What the orders so far have left in the repository of `job`.
    pub(super) fn snapshots_in(&self, job: &Job, place: &Place) -> Vec<Listed> {
        let (mut all, [_, forgotten]) = (BTreeMap::new(), self.taken_and_forgotten());
        for (_, it) in self
            .copy_jobs()
            .filter(|(_, it)| it.repository == job.repository && !forgotten.contains(&it.id))
        {
            if let Order::Take { to, snapshot, tags, .. } = &it.order
                && to.contains(place)
            {
                all.insert(
                    snapshot,
                    Listed { snapshot: *snapshot, tags: tags.clone(), parts: vec![it.id.clone()] },
                );
            }
        }
        all.into_values().collect()
    }

    fn fail_at(&mut self, orders: fn(&Order) -> bool) {
        self.errands.upset = Some((orders, Status::Ended(Err("broken".to_owned()))));
    }

    fn snapshot_ids(&self) -> Vec<i64> {
        self.core
            .state
            .volumes
            .with_uuid(&self.held())
            .unwrap()
            .snapshots()
            .iter()
            .map(|it| it.id)
            .collect()
    }
}

#[test]
fn masters_from_a_backup_restore_the_newest_snapshot_that_exists() {
    let mut world = World::described(Protection {
        every_seconds: Some(60),
        offsite: true,
        ..Protection::default()
    });
    world.wait(3 * 60);
    let (backup, known) = (world.records.clone(), world.snapshot_ids());
    world.wait(12 * 60);
    let newest = world.snapshot_ids()[0];
    world.switch_off("S0");
    world.fail_at(|it| matches!(it, Order::List { .. }));
    world.restore_masters(&backup);
    let restore = CopyChange::Restore(Restore { machine_is_off: true, ..Restore::default() });
    assert_eq!(world.ask(restore.clone()), refused(CopyRefusal::Unlisted));
    assert!(world.problem(Activity::Listing).ends_with("broken"));

    world.errands.upset = None;
    world.wait(60);
    let listed = world.snapshot_ids();
    assert!(listed[0] == newest && !listed.contains(&known[0]), "{listed:?}");
    world.does(restore);
    let is_newest = |order: &Order| matches!(order, Order::Fill { from, .. } if from[0].1[0].ends_with(&newest.to_string()));
    assert!(world.orders().any(|(_, it)| is_newest(it)) && world.running_on().len() == 1);
}

#[test]
fn snapshots_that_began_after_the_backup_are_found_with_their_schedule() {
    let mut world = World::described(Protection::default());
    let (backup, protection) =
        (world.records.clone(), Protection { every_seconds: Some(3_600), ..Protection::default() });
    world.protect(protection);
    world.does(SNAPSHOT);
    let taken = world.snapshot_ids();
    world.restore_masters(&backup);
    assert_eq!(
        (taken.len(), world.snapshot_ids(), world.copies().protection),
        (2, taken, protection)
    );
    assert!(world.copies().latest.unwrap().is_manual);
}

#[test]
fn a_repository_shows_that_a_disk_was_replaced_while_it_was_away() {
    let mut world = World::described(Protection { offsite: true, ..RESCUED });
    let backup = world.records.clone();
    world.switch_off("S0");
    world.wait(100);
    let rescuer = world.running_on()[0].to_owned();
    world.switch_off(&rescuer);
    world.set_reachable("S0", true);
    world.restore_masters(&backup);
    assert_eq!((world.running_on().len(), world.copies().doubt), (0, Some(Doubt::Superseded)));
}

#[test]
fn a_snapshot_that_is_asked_for_during_another_is_taken_next() {
    let mut world = World::described(Protection::default());
    world.errands.upset = Some((|it| matches!(it, Order::Take { .. }), Status::Running(None)));
    world.protect(Protection { every_seconds: Some(3_600), ..Protection::default() });
    world.does(SNAPSHOT);
    world.restart();
    world.errands.upset = None;
    world.wait(5);
    assert_eq!((world.copies().snapshots, world.copies().latest.unwrap().is_manual), (2, true));
}

#[test]
fn a_daily_check_finds_damage_and_only_a_new_repository_that_works_replaces_the_old() {
    let mut world = World::described(Protection { manual_only: true, ..Protection::default() });
    world.does(SNAPSHOT);
    let old = world.snapshot_ids();
    world.fail_at(|it| matches!(it, Order::Check { slice: (1, 30), .. }));
    // In one leap, since a day has thousands of inspections.
    world.now = world.now + std::time::Duration::from_secs(86_400);
    world.wait(5);
    assert_eq!(world.problem(Activity::Check), "host0: broken");
    world.fail_at(|it| matches!(it, Order::Take { .. }));
    world.does(CopyChange::Renew { user: None });
    assert_eq!((world.snapshot_ids(), world.copies().problems.len()), (old.clone(), 2));
    world.errands.upset = None;
    world.does(CopyChange::Renew { user: None });
    assert!(
        matches!(world.snapshot_ids()[..], [new] if new != old[0])
            && world.copies().problems.is_empty()
    );
}

#[test]
fn no_snapshot_succeeds_between_a_check_that_fails_and_one_that_passes() {
    let mut world = World::described(Protection::default());
    world.does(SNAPSHOT);
    world.fail_at(|it| matches!(it, Order::Check { .. }));
    world.does(CopyChange::Verify);
    world.does(SNAPSHOT);
    assert!(world.problem(Activity::Snapshot).contains("may not be restorable"));
    world.errands.upset = None;
    world.does(CopyChange::Verify);
    world.does(SNAPSHOT);
    assert_eq!(world.copies().problems, []);
}

#[test]
fn no_snapshot_succeeds_after_a_restore_has_run_into_damage() {
    let mut world = World::described(Protection::default());
    world.does(SNAPSHOT);
    world.fail_at(|it| matches!(it, Order::Fill { .. } | Order::Check { .. }));
    world.does(CopyChange::Restore(Restore::default()));
    world.does(SNAPSHOT);
    assert!(world.problem(Activity::Snapshot).contains("may not be restorable"));
}

#[test]
fn a_resting_volume_goes_off_site_once_that_is_wanted_and_again_for_a_new_location() {
    let protection = Protection { every_seconds: Some(60), ..Protection::default() };
    let mut world = World::described(protection);
    world.scale("/db", 0).unwrap();
    world.wait(130);
    world.protect(Protection { offsite: true, ..protection });
    world.wait(130);
    assert!(world.copies().latest.unwrap().is_offsite);
    let before = world.snapshot_ids();
    world.send(crate::Command::OffsiteMoved);
    world.restart();
    world.wait(130);
    assert_eq!(
        (&world.snapshot_ids()[1..], world.copies().latest.unwrap().is_manual),
        (&before[..], false)
    );
}

#[test]
fn a_rescue_uses_the_snapshot_that_was_still_on_its_way_off_site() {
    let mut world = World::described(Protection { offsite: true, ..RESCUED });
    world.errands.upset = Some((|it| matches!(it, Order::Take { .. }), Status::Running(Some(60))));
    world.wait(100);
    let [taken, _] = world.taken_and_forgotten();
    world.switch_off("S0");
    world.wait(60);
    let is_newest = |order: &Order| matches!(order, Order::Fill { from, .. } if from[0].1.first() == taken.last());
    assert!(world.orders().any(|(_, it)| is_newest(it)) && world.running_on().len() == 1);
}
