//! The disks are believed: after a restore of the masters, under a new agent, and when they are missing, old or copied.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use model::copying::{Findings, Fitness, Inspection, LeaseStatus, Note, OnDisk, Place};
use model::{AgentId, TaskState, VolumeId};
use serde_json::json;
use wire::volumes::{Doubt, Protection, Reason};

use super::copying::{MOVE, RESCUED, SNAPSHOT, refused};
use super::residents::{db, with_volume};
use super::world::{World, id, world};
use crate::Command;
use crate::command::{AppChange, CopyChange, Restore, VolumeChange};
use crate::effect::{CopyRefusal, Reply};

/// So short that a test can wait it out while the disks are inspected.
const KEPT_SECONDS: u64 = 600;

/// The agents' side of inspections.
#[derive(Default)]
pub(super) struct Disks {
    pub(super) generation: u64,
    pub(super) is_rehearsal: bool,
    notes: BTreeMap<String, BTreeMap<VolumeId, Note>>,
    unmounted: BTreeSet<&'static str>,
    /// The volumes whose paths of the machine are gone.
    pub(super) vanished: BTreeSet<VolumeId>,
    /// What every volume takes.
    pub(super) used_bytes: Option<u64>,
    /// Of the agents that lack something.
    pub(super) fitness: BTreeMap<&'static str, Fitness>,
    /// The agents that have the address of an earlier one, with its id.
    pub(super) successors: BTreeMap<&'static str, String>,
}

impl World {
    pub(super) fn inspect(&mut self, agent: &AgentId, inspection: &Inspection) -> Findings {
        let (total, disks) = (self.total_of(agent.as_str()).clone(), &mut self.errands.disks);
        let is_missing = disks.unmounted.contains(agent.as_str());
        let used_bytes = disks.used_bytes;
        let notes = disks.notes.entry(agent.to_string()).or_default();
        for write in &inspection.writes {
            if !is_missing && write.replaces(notes.get(&write.volume)) {
                notes.insert(write.volume.clone(), write.note.clone());
            }
        }
        let volumes = total.volumes().map(|(kind, it)| {
            let (size, note) = (
                total.filter(|it| it == kind).disk(),
                notes.get(&it.id).filter(|_| !is_missing).cloned(),
            );
            OnDisk {
                id: it.id.clone(),
                size,
                source: None,
                is_missing: is_missing
                    || (disks.vanished.contains(&it.id)
                        && inspection.host_paths.contains_key(&it.id)),
                note,
                used_bytes,
                is_paused: false,
            }
        });
        let volumes = volumes.collect();
        let earlier = self.errands.disks.successors.get(agent.as_str()).cloned();
        let place = Place::Agent(earlier.unwrap_or_else(|| agent.to_string()));
        let held =
            self.copy_jobs().filter(|(of, it)| *of == agent.as_str() && it.id.contains("/hold"));
        let repositories = held.map(|(_, it)| it.repository.clone()).collect();
        let fitness =
            Some(self.errands.disks.fitness.get(agent.as_str()).cloned().unwrap_or_default());
        Findings { id: inspection.id, volumes, repositories, place, has_streams: true, fitness }
    }

    /// Three agents that describe their volumes.
    pub(super) fn with_disks() -> Self {
        let mut world = world(3);
        world.lists_agents = true;
        world.settings.keep_volumes_for = std::time::Duration::from_secs(KEPT_SECONDS);
        world.checks_capacity = false;
        world.restart();
        world
    }

    /// The same, with `/db` on the first.
    pub(super) fn described(protection: Protection) -> Self {
        let mut world = Self::with_disks();
        world.roll_out(db(1, json!({})));
        world.protect(protection);
        world.wait(5);
        world
    }

    pub(super) fn restore_masters(&mut self, backup: &BTreeMap<String, Bytes>) {
        self.records.clone_from(backup);
        self.errands.disks.generation = self.now.as_millis();
        self.restart();
        self.rest();
    }

    pub(super) fn switch_off(&mut self, agent: &str) {
        self.lose_agent(agent);
        self.tasks.retain(|_, it| it.agent.as_str() != agent);
        self.list_agents();
    }

    pub(super) fn switch_on(&mut self, agent: &str) {
        self.return_agent(agent);
        self.list_agents();
        self.reconcile();
        self.rest();
    }

    pub(super) fn fail_tasks(&mut self) {
        self.live_tasks().iter().for_each(|it| self.set_state(it, TaskState::Failed));
        self.rest();
    }

    /// A machine that is switched off comes back with its disk, and its agent with a new id.
    pub(super) fn rejoin(&mut self, old: &str, new: &str) {
        self.rename_agent(old, new);
        let notes = &mut self.errands.disks.notes;
        notes.insert(new.to_owned(), notes[old].clone());
        self.set_reachable(new, true);
        self.list_agents();
    }

    fn copy_disk(&mut self, from: &str, to: &str) {
        *self.total_of(to) = self.total_of(from).clone();
        let notes = &mut self.errands.disks.notes;
        notes.insert(to.to_owned(), notes[from].clone());
        self.list_agents();
        self.rest();
    }

    fn launches(&self) -> usize {
        self.tasks.len()
    }

    /// Returns a backup from before a move, and the volume of that time.
    fn moved() -> (Self, BTreeMap<String, Bytes>, String) {
        let mut world = Self::described(Protection::default());
        let (backup, old) = (world.records.clone(), world.held());
        world.does(MOVE);
        (world, backup, old)
    }
}

#[test]
fn masters_from_before_a_move_go_on_with_the_moved_data_despite_a_crash_after_any_effect() {
    for effects in 0.. {
        let (mut world, backup, old) = World::moved();
        let (new, launches) = (world.mounted(), world.launches());
        world.crashes_after = Some(world.performed + effects);
        world.restore_masters(&backup);
        assert_eq!(
            (world.mounted(), world.why_kept(&old)),
            (new, Some(Reason::Moved)),
            "{effects}"
        );
        assert_eq!(world.launches(), launches + 1, "{effects}");
        if world.crashes_after.is_some() {
            break;
        }
    }
}

#[test]
fn masters_from_before_a_restore_start_on_the_old_disk_only_if_the_other_agents_are_given_up() {
    for way_out in ["returns", "gone", "accept"] {
        let mut world = World::described(Protection::default());
        world.does(SNAPSHOT);
        let (backup, old, roster) =
            (world.records.clone(), world.held(), world.core.state.roster.agents.clone());
        world.switch_off("S0");
        world.does(CopyChange::Restore(Restore { machine_is_off: true, ..Restore::default() }));
        let (new, agent) = (world.held(), world.running_on()[0].to_owned());
        world.switch_off(&agent);
        world.return_agent("S0");
        world.records = backup;
        world.errands.disks.generation = world.now.as_millis();
        world.restart();
        // The master expects every agent of the backup for a minute.
        let agents = roster.into_iter().map(|(id, it)| (id, Some(it))).collect();
        world.send(Command::AgentsListed { agents, is_complete: true });
        world.wait(60);
        world.list_agents();
        world.wait(KEPT_SECONDS);
        world.restart();
        world.wait(KEPT_SECONDS);
        assert_eq!((world.mounted().len(), world.copies().doubt), (0, Some(Doubt::Unheard)));
        match way_out {
            "returns" => world.switch_on(&agent),
            "gone" => drop(world.send(Command::AgentsGone(vec![AgentId::named(&agent).unwrap()]))),
            _ => assert_eq!(world.change_volume(&old, VolumeChange::Accept), Some(Reply::Done)),
        }
        world.wait(KEPT_SECONDS);
        assert_eq!(
            world.mounted(),
            [if way_out == "returns" { new } else { old }].into(),
            "{way_out}"
        );
    }
}

#[test]
fn a_superseded_volume_waits_for_its_successor_or_for_a_person() {
    for is_accepted in [false, true] {
        let (mut world, backup, old) = World::moved();
        let (new, agent) = (world.held(), world.running_on()[0].to_owned());
        world.switch_off(&agent);
        world.restore_masters(&backup);
        world.wait(2 * KEPT_SECONDS);
        assert_eq!((world.mounted().len(), world.copies().doubt), (0, Some(Doubt::Superseded)));
        if is_accepted {
            assert_eq!(world.change_volume(&old, VolumeChange::Accept), Some(Reply::Done));
        }
        world.switch_on(&agent);
        world.wait(2 * KEPT_SECONDS);
        let expected = if is_accepted {
            ([old].into(), Some(Reason::Lost))
        } else {
            ([new.clone()].into(), None)
        };
        assert_eq!((world.mounted(), world.why_kept(&new)), expected);
    }
}

#[test]
fn masters_from_before_a_destruction_give_the_app_its_last_data_back() {
    for is_moved in [false, true] {
        let mut world = World::described(Protection::default());
        let backup = world.records.clone();
        if is_moved {
            world.does(MOVE);
        }
        let last = world.mounted();
        world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
        world.rest();
        world.restore_masters(&backup);
        assert_eq!(world.mounted(), last);
    }
}

#[test]
fn masters_from_before_a_second_deployment_go_on_with_the_last_choice_and_keep_the_rest() {
    for is_given_back in [false, true] {
        let mut world = World::described(Protection::default());
        let (backup, first) = (world.records.clone(), world.held());
        world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
        world.rest();
        world.roll_out(db(1, json!({})));
        if is_given_back {
            let give = VolumeChange::Give {
                to: volumes_core::Owner::App(id("/db")),
                replace: Some(world.held()),
            };
            world.change_volume(&first, give);
        }
        let last = world.mounted();
        for _ in 0..2 {
            world.restore_masters(&backup);
            assert_eq!((&world.mounted(), world.copies().doubt), (&last, None));
            assert_eq!(world.why_kept(&first), (!is_given_back).then_some(Reason::Found));
        }
    }
}

#[test]
fn an_app_that_is_newer_than_the_backup_gets_its_data_when_it_is_deployed_again() {
    let mut world = World::described(Protection::default());
    let backup = world.records.clone();
    let late = || {
        with_volume(
            "/late",
            1,
            json!({"containerPath": "data", "persistent": {"size": 1}}),
            json!({}),
        )
    };
    world.roll_out(late());
    let both = world.mounted();
    world.restore_masters(&backup);
    world.wait(2 * KEPT_SECONDS);
    assert_eq!(world.mounted().len(), 1);
    world.roll_out(late());
    assert_eq!((world.mounted(), world.stored_volumes()), (both.clone(), both));
}

#[test]
fn a_disk_in_another_machine_is_followed() {
    let mut world = World::described(Protection::default());
    let data = world.mounted();
    world.switch_off("S0");
    world.copy_disk("S0", "S2");
    assert_eq!((world.mounted(), world.running_on()), (data, vec!["S2"]));
}

#[test]
fn a_copy_of_a_disk_in_use_is_used_only_when_a_person_accepts_it() {
    let mut world = World::described(Protection::default());
    world.copy_disk("S0", "S2");
    world.switch_off("S0");
    world.rest();
    assert_eq!(world.running_on(), [""; 0]);
    assert_eq!(world.change_volume(&world.held(), VolumeChange::Accept), Some(Reply::Done));
    assert_eq!(world.running_on(), ["S2"]);
}

#[test]
fn nothing_starts_on_a_disk_that_is_missing_or_has_gone_back_in_time() {
    let mut world = World::described(Protection::default());
    let (data, earlier) = (world.mounted(), world.errands.disks.notes.clone());
    world.errands.disks.unmounted.insert("S0");
    world.rest();
    assert_eq!(
        (world.copies().doubt, world.ask(SNAPSHOT)),
        (Some(Doubt::Missing), refused(CopyRefusal::Doubted))
    );
    world.fail_tasks();
    assert_eq!(world.launches(), 1);
    world.errands.disks.unmounted.clear();
    world.rest();
    assert_eq!(world.mounted(), data);

    world.errands.disks.notes = earlier;
    world.fail_tasks();
    assert_eq!((world.launches(), world.copies().doubt), (2, Some(Doubt::Outdated)));
    world.change_volume(&world.held(), VolumeChange::Accept);
    assert_eq!(world.mounted(), data);
}

#[test]
fn a_disk_from_earlier_in_the_same_run_is_outdated() {
    let mut world = World::described(Protection::default());
    world.wait(100);
    let earlier = world.errands.disks.notes.clone();
    world.wait(31);
    world.errands.disks.notes = earlier;
    world.fail_tasks();
    assert_eq!((world.launches(), world.copies().doubt), (1, Some(Doubt::Outdated)));
}

#[test]
fn what_a_rescue_or_a_restore_leaves_behind_is_deleted_only_by_a_person() {
    let mut world = World::described(RESCUED);
    let (lost, snapshot) = (world.held(), world.copies().latest.unwrap().id);
    world.switch_off("S0");
    world.rest();
    world.switch_on("S0");
    let replaced = world.held();
    world.does(CopyChange::Restore(Restore::default()));
    world.wait(2 * KEPT_SECONDS);
    assert_eq!(
        [&lost, &replaced].map(|it| world.why_kept(it)),
        [Reason::Lost, Reason::Replaced].map(Some)
    );
    assert_eq!(world.core.state.volumes.with_uuid(&lost).unwrap().copies.forked_at, Some(snapshot));
    world.change_volume(&lost, VolumeChange::Delete);
    assert!(!world.stored_volumes().contains(&lost));
}

#[test]
fn what_a_move_leaves_behind_stays_while_the_new_machine_is_lost() {
    let (mut world, _, old) = World::moved();
    let agent = world.running_on()[0].to_owned();
    world.switch_off(&agent);
    world.wait(2 * KEPT_SECONDS);
    assert!(world.stored_volumes().contains(&old));
    world.switch_on(&agent);
    world.wait(KEPT_SECONDS);
    assert!(!world.stored_volumes().contains(&old));
}

#[test]
fn a_rescue_waits_as_long_as_it_is_told_and_takes_no_snapshot_that_is_too_old() {
    for (max_loss, rescued) in [(200, 1), (50, 0)] {
        let mut world = World::described(Protection {
            every_seconds: Some(3_600),
            restore_after_seconds: Some(300),
            max_loss_seconds: Some(max_loss),
            ..RESCUED
        });
        world.wait(100);
        world.switch_off("S0");
        world.wait(290);
        assert_eq!(world.running_on().len(), 0);
        world.wait(60);
        assert_eq!(world.running_on().len(), rescued);
    }
}

#[test]
fn after_a_reboot_the_launch_waits_for_the_lease() {
    let mut world = World::described(RESCUED);
    world.errands.lease = Some(LeaseStatus::Pending);
    world.fail_tasks();
    assert_eq!(world.launches(), 1);
    world.errands.lease = None;
    world.wait(3);
    assert_eq!(world.running_on(), ["S0"]);
}

#[test]
fn scaling_down_keeps_the_oldest_data_whatever_has_restarted_or_moved() {
    let upsets: [fn(&mut World); 3] = [World::rest, World::settle, |world| {
        world.rest();
        let oldest = world.core.state.volumes.all().min_by_key(|it| it.created_at).unwrap().volumes
            [0]
        .clone();
        world.change_volume(oldest.uuid(), VolumeChange::Copy(MOVE));
    }];
    for (upset, more) in
        upsets.into_iter().flat_map(|it| [(it, json!({})), (it, json!({"mem": 33}))])
    {
        let mut world = World::described(Protection::default());
        let (first, data) = (world.live_tasks().remove(0), world.mounted());
        world.roll_out(db(2, json!({})));
        let empty = &world.mounted() - &data;
        world.set_state(&first, TaskState::Failed);
        upset(&mut world);
        world.roll_out(db(1, more.clone()));
        assert!(world.mounted().len() == 1 && world.mounted() != empty, "{more}");
    }
}

#[test]
fn an_app_gets_the_default_protection_with_its_first_volume_and_not_later() {
    let mut world = World::described(Protection::default());
    let protection = Protection { every_seconds: Some(3_600), ..Protection::default() };
    world.send_request(|request| Command::SetProtection { request, app: id("/"), protection });
    world.restart();
    world.roll_out(db(2, json!({})));
    world.roll_out(with_volume(
        "/new",
        1,
        json!({"containerPath": "data", "persistent": {"size": 1}}),
        json!({}),
    ));
    let snapshots =
        world.core.state.volumes.all().map(|it| (it.owner.place().as_str(), it.snapshots().len()));
    assert_eq!(Vec::from_iter(snapshots), [("/db", 0), ("/db", 0), ("/new", 1)]);
}

#[test]
fn masters_from_before_a_second_instance_never_go_on_with_its_volume() {
    // Destroy and deploy, the same without instances, give the oldest data, scale up, scale down, move, wipe.
    for history in ["DGU", "DUG", "DUdG", "DGMU", "ZGU", "DUM", "WGU"] {
        let mut world = World::described(Protection::default());
        let backup = world.records.clone();
        let oldest = |world: &World, is_held: bool| {
            let all = world
                .core
                .state
                .volumes
                .all()
                .filter(|it| it.is_held() == is_held && it.reason() != Some(Reason::Moved));
            all.min_by_key(|it| it.created_at).map(|it| it.volumes[0].uuid().to_owned())
        };
        let mut second = BTreeSet::new();
        for step in history.chars() {
            let first = oldest(&world, true);
            match step {
                'D' | 'Z' => {
                    world.change(vec![AppChange::Delete(id("/db"))], true).unwrap();
                    world.rest();
                    world.roll_out(db((step == 'D').into(), json!({})));
                }
                'G' => drop(world.change_volume(
                    &oldest(&world, false).unwrap(),
                    VolumeChange::Give { to: (&id("/db")).into(), replace: first },
                )),
                'M' => drop(world.change_volume(&first.unwrap(), VolumeChange::Copy(MOVE))),
                'W' => drop(world.change_volume(&first.unwrap(), VolumeChange::Wipe)),
                'U' => {
                    world.roll_out(db(2, json!({})));
                    second = &world.mounted() - &BTreeSet::from_iter(first);
                }
                _ => world.roll_out(db(1, json!({}))),
            }
        }
        let ages = |world: &World| {
            BTreeMap::from_iter(
                world.core.state.volumes.all().map(|it| (it.label.clone(), it.created_at)),
            )
        };
        let before = ages(&world);
        world.restore_masters(&backup);
        assert_eq!(((&world.mounted() - &second).len(), ages(&world)), (1, before), "{history}");
    }
}

#[test]
fn restored_masters_never_prefer_the_volume_of_a_second_instance() {
    for deeds in [
        "redeploy give up",
        "redeploy up",
        "redeploy up down",
        "up redeploy",
        "up redeploy give up down",
        "up destroy",
        "redeploy up destroy",
        "redeploy up move",
        "move redeploy give up",
        "redeploy give up move",
    ] {
        let mut world = World::described(Protection::default());
        let (backup, mut own, mut kept) = (world.records.clone(), world.held(), String::new());
        let backed_up = own.clone();
        for deed in deeds.split(' ') {
            let before = world.mounted();
            match deed {
                "up" | "down" => drop(world.scale("/db", 1 + u32::from(deed == "up")).unwrap()),
                "give" => assert_eq!(world.give(&kept, "/db", Some(&own)), Some(Reply::Done)),
                "move" => assert_eq!(
                    world.change_volume(&own, VolumeChange::Copy(MOVE)),
                    Some(Reply::Done)
                ),
                _ => drop(world.change(vec![AppChange::Delete(id("/db"))], true).unwrap()),
            }
            world.wait(30);
            if deed == "redeploy" {
                world.roll_out(db(1, json!({})));
            }
            if let Some(new) = (&world.mounted() - &before).pop_first().filter(|_| deed != "up") {
                kept = std::mem::replace(&mut own, new);
            }
        }
        world.restore_masters(&backup);
        if deeds == "move redeploy give up" {
            // The gift has put the moved volume into another line, so a person has to choose it again.
            assert_eq!((world.mounted().len(), world.copies().doubt), (0, Some(Doubt::Superseded)));
            assert_eq!(world.give(&own, "/db", Some(&backed_up)), Some(Reply::Done));
            world.rest();
        }
        // A restore undoes a destruction.
        let expected = if deeds.ends_with("destroy") { backed_up } else { own };
        assert_eq!(world.mounted(), [expected].into(), "{deeds}");
    }
}
