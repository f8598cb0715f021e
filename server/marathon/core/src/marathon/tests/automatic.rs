//! The snapshots that volumes get without anybody asking.

use std::collections::BTreeSet;

use model::VolumeId;
use model::copying::{Fingerprint, Fitness, Order, Outcome, Room, Status};
use wire::volumes::{Activity, Protection};

use super::copying::SNAPSHOT;
use super::world::World;
use crate::Command;
use crate::command::{CopyChange, Restore};

const MINUTE: u64 = 60;

impl World {
    pub(super) fn fingerprints(&self, volumes: &[VolumeId]) -> Outcome {
        let of = |id: &VolumeId| {
            let named = self
                .errands
                .writes
                .iter()
                .find(|(name, _)| id.as_str().contains(&format!("#{name}#")));
            let count = named.map_or(0, |(_, count)| *count);
            (id.clone(), Fingerprint { hash: count, entries: count, bytes: count << 20 })
        };
        Outcome::Fingerprints(volumes.iter().map(of).collect())
    }

    /// `/db` has been written to a minute ago.
    fn written() -> Self {
        let mut world = Self::described(Protection::default());
        world.write("data");
        world.wait(MINUTE);
        world
    }

    fn write(&mut self, volume: &'static str) {
        *self.errands.writes.entry(volume).or_default() += 1;
    }

    /// Has `/db` changed and copied so many times.
    fn write_and_wait(&mut self, times: usize) {
        for _ in 0..times {
            self.write("data");
            self.wait(16 * MINUTE);
        }
    }

    fn holders(&self) -> Vec<String> {
        self.copies().latest.unwrap().hosts
    }

    fn set_room(&mut self, agents: &[&'static str], room: Room) {
        let fitness = Fitness { obstacle: None, room };
        self.errands.disks.fitness.extend(agents.iter().map(|it| (*it, fitness.clone())));
    }

    fn snapshots_ordered(&self) -> usize {
        let [taken, _] = self.taken_and_forgotten();
        taken.len()
    }
}

#[test]
fn a_volume_is_copied_within_a_minute_of_its_first_write_and_then_only_when_it_has_changed() {
    let mut world = World::described(Protection::default());
    world.wait(10 * MINUTE);
    assert_eq!(world.snapshots_ordered(), 0);
    world.write("data");
    world.wait(35);
    assert!(matches!(&world.holders()[..], [other] if other != "host0"));
    world.write("data");
    world.wait(14 * MINUTE);
    assert_eq!(world.snapshots_ordered(), 1);
    world.wait(2 * MINUTE);
    world.restart();
    world.wait(60 * MINUTE);
    assert_eq!((world.copies().snapshots, world.copies().problems), (2, Vec::new()));
}

#[test]
fn only_a_snapshot_on_request_may_pause_for_more_than_a_second_or_fill_a_disk() {
    let mut world = World::written();
    world.does(SNAPSHOT);
    let limits = world.copy_jobs().filter_map(|(_, job)| {
        let Order::Take { max_pause_seconds, .. } = job.order else { return None };
        Some((max_pause_seconds, job.automatic_bytes))
    });
    assert_eq!(BTreeSet::from_iter(limits), [(1, Some(1 << 20)), (10, None)].into());
}

#[test]
fn a_volume_that_takes_two_minutes_to_copy_rests_for_forty() {
    let mut world = World::described(Protection::default());
    world.errands.upset = Some((|it| matches!(it, Order::Take { .. }), Status::Running(Some(0))));
    world.write("data");
    while world.snapshots_ordered() == 0 {
        world.wait(1);
    }
    world.wait(2 * MINUTE);
    world.errands.upset = None;
    world.write("data");
    world.wait(5);
    world.restart();
    world.wait(36 * MINUTE);
    assert_eq!(world.copies().snapshots, 1);
    world.wait(4 * MINUTE);
    assert_eq!(world.copies().snapshots, 2);
}

#[test]
fn going_without_is_stored_and_no_linked_volume_inherits_it() {
    let never = Protection { manual_only: true, ..Protection::default() };
    let mut world = World::described(never);
    world.write("data");
    world.restart();
    world.wait(20 * MINUTE);
    assert_eq!(world.snapshots_ordered(), 0);

    let mut shop = World::with_shop(never);
    shop.roll_out(super::named::user("db", 1, &["data", "log", "more"]));
    assert!(shop.core.state.volumes.protection_of(&shop.named("more").owner).is_automatic());
}

#[test]
fn an_agent_that_cannot_copy_is_not_asked_to_until_that_is_mended() {
    let mut world = World::with_disks();
    let obstacle = Some("no restic".to_owned());
    world
        .errands
        .disks
        .fitness
        .insert("S0", Fitness { obstacle: obstacle.clone(), room: Room::Ample });
    world.roll_out(super::residents::db(1, serde_json::json!({})));
    world.write("data");
    world.wait(20 * MINUTE);
    assert_eq!((world.copies().obstacle, world.orders().count()), (obstacle, 0));
    world.errands.disks.fitness.clear();
    world.wait(70);
    assert_eq!((world.copies().obstacle, world.copies().snapshots), (None, 1));
}

#[test]
fn a_lone_agent_keeps_its_snapshots_until_a_second_joins() {
    let mut world = World::described(Protection::default());
    ["S1", "S2"].into_iter().for_each(|it| world.switch_off(it));
    world.write_and_wait(2);
    let copies = world.copies();
    assert_eq!((copies.snapshots, world.holders(), copies.problems), (2, Vec::new(), Vec::new()));
    world.switch_on("S2");
    world.wait(MINUTE);
    assert_eq!(world.holders(), ["host2"]);
}

#[test]
fn an_unchanged_volume_is_copied_again_when_its_holder_is_lost() {
    let mut world = World::written();
    let first = world.holders();
    world.switch_off(&first[0].replace("host", "S"));
    world.wait(6 * MINUTE);
    assert!(world.holders().len() == 1 && world.holders() != first);
    assert_eq!(world.copies().problems, Vec::new());
}

#[test]
fn a_holder_that_returns_with_an_empty_disk_no_longer_counts_for_its_snapshots() {
    let mut world = World::written();
    let first = world.copies().latest.unwrap();
    let holder = first.hosts[0].replace("host", "S");
    ["S1", "S2"].into_iter().for_each(|it| world.switch_off(it));
    world.rename_agent(&holder, "S9");
    world.errands.disks.successors.insert("S9", holder);
    world.set_reachable("S9", true);
    world.list_agents();
    world.wait(6 * MINUTE);
    let copies = world.copies();
    assert_eq!((copies.snapshots, world.holders()), (1, first.hosts.clone()));
    assert_ne!(copies.latest, Some(first));
}

#[test]
fn the_last_snapshot_on_another_machine_outlasts_those_of_a_time_alone() {
    let mut world = World::written();
    let first = world.copies().latest.unwrap();
    ["S1", "S2"].into_iter().for_each(|it| world.switch_off(it));
    world.write_and_wait(8);
    world.switch_off("S0");
    world.switch_on(&first.hosts[0].replace("host", "S"));
    assert_eq!(world.copies().latest, Some(first));
    let old = world.held();
    world.does(CopyChange::Restore(Restore { machine_is_off: true, ..Restore::default() }));
    assert_ne!(world.held(), old);
}

#[test]
fn a_full_holder_gives_up_older_snapshots_first_and_the_last_only_when_no_agent_has_room() {
    let mut world = World::written();
    world.write_and_wait(2);
    let latest = world.copies().latest;
    world.set_room(&["S1", "S2"], Room::Short);
    world.wait(2 * MINUTE);
    let [_, forgotten] = world.taken_and_forgotten();
    assert_eq!((forgotten.len(), world.copies().snapshots, world.copies().latest), (2, 1, latest));
    world.set_room(&["S1", "S2"], Room::Exhausted);
    world.wait(2 * MINUTE);
    assert!(world.orders().any(|(_, it)| *it == Order::Discard) && world.copies().snapshots == 0);
    assert!(world.problem(Activity::Snapshot).contains("is full"));
}

#[test]
fn a_snapshot_moves_from_a_full_holder_to_one_with_room() {
    let mut world = World::written();
    let first = world.holders();
    world.set_room(&[if first == ["host1"] { "S1" } else { "S2" }], Room::Exhausted);
    world.wait(3 * MINUTE);
    assert!(world.holders().len() == 1 && world.holders() != first);
    assert_eq!((world.copies().snapshots, world.copies().problems), (1, Vec::new()));
}

#[test]
fn no_snapshot_of_a_lost_machine_makes_room() {
    let mut world = World::written();
    world.write_and_wait(1);
    world.switch_off("S0");
    world.set_room(&["S1", "S2"], Room::Exhausted);
    world.wait(30 * MINUTE);
    assert_eq!(world.copies().snapshots, 2);
}

#[test]
fn an_off_site_repository_gets_all_volumes_that_have_not_declined() {
    for onsite_only in [false, true] {
        let mut world = World::written();
        world.protect(Protection { onsite_only, ..Protection::default() });
        world.send(Command::OffsiteIs(Some("s3".to_owned())));
        world.wait(MINUTE);
        assert_eq!(world.copies().latest.unwrap().is_offsite, !onsite_only);
    }
}

#[test]
fn linked_volumes_are_copied_together_when_one_has_changed() {
    let mut world = World::with_shop(Protection::default());
    let latest = |world: &World| {
        ["data", "log"].map(|name| world.named(name).snapshots().first().map(|it| it.id))
    };
    world.write("log");
    world.wait(MINUTE);
    let [data, log] = latest(&world);
    assert!(data.is_some() && data == log);
    world.write_and_wait(1);
    assert!(latest(&world)[0] > data && latest(&world)[0] == latest(&world)[1]);
}
