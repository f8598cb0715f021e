//! Volumes that have lost their instance are kept, can be given back, and are deleted only when that is due.

use std::time::Duration;

use model::{Scalar, TaskId};
use serde_json::json;
use wire::volumes::{NEVER_MS, Reason, State};

use super::residents::{db, with_volume};
use super::world::{World, app, id};
use crate::access::Forbidden;
use crate::change::Moment;
use crate::command::{AfterKill, AppChange, GroupChange, TaskSelection, VolumeChange};
use crate::effect::{Reply, VolumeRefusal};
use crate::{Command, render};

const DAY: Duration = Duration::from_secs(86_400);

impl World {
    /// A world in which `/db` has been destroyed, and the uuid of its volume.
    fn with_kept() -> (Self, String) {
        let mut world = Self::with_db(1);
        let uuid = world.mounted().pop_first().unwrap();
        world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
        world.rest();
        (world, uuid)
    }

    pub(super) fn change_volume(&mut self, uuid: &str, change: VolumeChange) -> Option<Reply> {
        let reply = self.send_request(|request| Command::ChangeVolume {
            request,
            volume: uuid.into(),
            change,
        });
        self.rest();
        reply
    }

    pub(super) fn give(&mut self, uuid: &str, app: &str, replace: Option<&str>) -> Option<Reply> {
        self.change_volume(
            uuid,
            VolumeChange::Give {
                to: volumes_core::Owner::App(id(app)),
                replace: replace.map(Into::into),
            },
        )
    }

    pub(super) fn why_kept(&self, uuid: &str) -> Option<Reason> {
        let state = &self.core.state;
        if let State::Kept { reason, .. } = state.volumes.state_of(state.volumes.with_uuid(uuid)?) {
            Some(reason)
        } else {
            None
        }
    }
}

fn refused(why: VolumeRefusal) -> Option<Reply> {
    Some(Reply::Refused(why.into()))
}

#[test]
fn a_destroyed_apps_volume_is_kept_for_seven_days_and_the_rest_is_freed_at_once() {
    let (mut world, uuid) = World::with_kept();
    assert_eq!((world.reserved()[0].kinds().len(), world.deployments().len()), (1, 0));
    world.advance(3 * DAY);
    world.restart();
    world.advance(4 * DAY - Duration::from_secs(41));
    assert_eq!((world.why_kept(&uuid), world.stored_volumes().len()), (Some(Reason::Destroyed), 1));
    world.rest();
    assert_eq!(world.reserved(), []);
    assert!(world.records.keys().all(|path| !path.contains("residences")));
}

#[test]
fn a_suspended_volume_is_never_deleted_and_is_wiped_by_its_last_task() {
    let mut world = World::with_db(1);
    let uuid = world.mounted().pop_first().unwrap();
    world.roll_out(db(0, json!({})));
    world.advance(8 * DAY);
    assert_eq!(
        world.change_volume(&uuid, VolumeChange::Delete),
        refused(VolumeRefusal::Held(id("/db")))
    );
    let task = TaskId::named(&render::tasks_of(&world.core.state, &id("/db"))[0].id).unwrap();
    world.kill(TaskSelection::One { app: id("/db"), task }, AfterKill::Wipe);
    assert_eq!(
        (world.why_kept(&uuid), render::all_tasks(&world.core.state, &[])),
        (Some(Reason::Wiped), Vec::new())
    );
}

#[test]
fn a_wipe_starts_afresh_even_if_the_agent_is_lost_and_can_be_undone() {
    let mut world = World::with_db(1);
    let (old, instance) =
        (world.mounted().pop_first().unwrap(), world.instances("/db")[0].id.clone());
    world.lose_agent("S0");
    world.kill(TaskSelection::OfApp { app: id("/db"), host: None }, AfterKill::Wipe);
    world.rest();
    assert!(world.hosts("/db") == ["host1"] && world.instances("/db")[0].id != instance);
    world.return_agent("S0");
    world.rest();
    let new = world.mounted().pop_first().unwrap();
    assert_eq!(
        world.give(&old, "/db", None),
        refused(VolumeRefusal::NoVacancy(volumes_core::Owner::App(id("/db"))))
    );
    assert_eq!(
        world.give(&old, "/db", Some(&old)),
        refused(VolumeRefusal::NotOwn(volumes_core::Owner::App(id("/db")), old.clone()))
    );
    assert_eq!(world.give(&old, "/db", Some(&new)), Some(Reply::Done));
    assert_eq!(
        (world.mounted(), world.why_kept(&new)),
        ([old.clone()].into(), Some(Reason::Replaced))
    );
    world.advance(8 * DAY);
    assert_eq!(world.stored_volumes(), [old, new].into());
}

#[test]
fn a_kept_volume_takes_the_name_and_size_of_the_app_that_waits_for_disk() {
    let (mut world, uuid) = World::with_kept();
    world.lose_agent("S1");
    world.roll_out(app("/web", 0, json!({})));
    assert_eq!(
        world.give(&uuid, "/web", None),
        refused(VolumeRefusal::Unsuitable(id("/web"), "`data` of 100 MiB".into()))
    );
    world.roll_out(with_volume(
        "/new",
        1,
        json!({"containerPath": "files", "persistent": {"size": 950}}),
        json!({}),
    ));
    assert_eq!((world.live_tasks().len(), world.why_kept(&uuid)), (0, Some(Reason::Destroyed)));
    assert_eq!(world.give(&uuid, "/new", None), Some(Reply::Done));
    let resources = &world.tasks[&world.live_tasks()[0]].resources;
    assert_eq!(
        (&*resources.volumes().next().unwrap().1.container_path, resources.disk()),
        ("files", Scalar::from_units(950))
    );
    assert_eq!((world.mounted(), world.deployments().len()), ([uuid].into(), 0));
}

#[test]
fn a_deletion_waits_for_the_agent_and_cannot_be_undone() {
    let (mut world, uuid) = World::with_kept();
    world.roll_out(db(0, json!({})));
    world.lose_agent("S0");
    assert_eq!(world.change_volume(&uuid, VolumeChange::Delete), Some(Reply::Done));
    assert_eq!(world.give(&uuid, "/db", None), refused(VolumeRefusal::Deleting));
    world.return_agent("S0");
    world.advance(Duration::from_secs(600));
    assert_eq!((world.reserved().len(), world.core.state.volumes.sets.len()), (0, 0));
}

#[test]
fn a_new_app_of_the_same_id_starts_empty_but_a_rollback_gets_the_data() {
    let (mut world, first) = World::with_kept();
    world.roll_out(db(1, json!({})));
    let second = world.mounted();
    assert!(!second.contains(&first));
    let destruction = world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
    world.cancel(&destruction, false);
    world.rest();
    assert_eq!((world.mounted(), world.why_kept(&first)), (second, Some(Reason::Destroyed)));
}

/// Restores the records from before a volume was made.
fn with_a_found_volume() -> (World, String) {
    let mut world = World::with_db(0);
    let backup = world.records.clone();
    world.roll_out(db(1, json!({})));
    let uuid = world.mounted().pop_first().unwrap();
    world.records = backup;
    world.restart();
    world.rest();
    (world, uuid)
}

#[test]
fn a_volume_that_is_newer_than_a_restored_backup_is_found_and_kept() {
    let (mut world, uuid) = with_a_found_volume();
    assert_eq!(
        (world.why_kept(&uuid), world.reserved()[0].kinds().len()),
        (Some(Reason::Found), 1)
    );
    let change = VolumeChange::Give { to: volumes_core::Owner::App(id("/db")), replace: None };
    let reply = world.send_request(|request| Command::Within {
        request,
        scope: [id("/db")].into_iter().collect(),
        command: Box::new(Command::ChangeVolume { request, volume: uuid, change }),
    });
    assert_eq!(reply, Some(Reply::Refused(Forbidden::OperatorsOnly.into())));
}

#[test]
fn a_found_volume_is_deleted_by_a_person_and_never_by_a_timer() {
    let (mut world, uuid) = with_a_found_volume();
    for _ in 0..2 {
        world.advance(8 * DAY);
        world.restart();
        world.rest();
    }
    let state = &world.core.state;
    let kept = state.volumes.state_of(state.volumes.with_uuid(&uuid).unwrap());
    assert!(
        matches!(kept, State::Kept { reason: Reason::Found, until_ms: NEVER_MS, .. }),
        "{kept:?}"
    );
    assert!(world.stored_volumes().contains(&uuid));
    assert_eq!(world.change_volume(&uuid, VolumeChange::Delete), Some(Reply::Done));
    world.rest();
    assert!(world.stored_volumes().is_empty());
}

#[test]
fn a_found_volume_that_its_agent_has_never_made_is_forgotten_with_its_deletion() {
    let (mut world, uuid) = with_a_found_volume();
    world.rename_agent("S1", "S0");
    world.change_volume(&uuid, VolumeChange::Delete);
    world.advance(DAY);
    assert_eq!(world.core.state.volumes.sets.len(), 0);
}

#[test]
fn an_old_backup_does_not_delete_a_volume_that_was_given_back_since() {
    let (mut world, uuid) = World::with_kept();
    let backup = world.records.clone();
    world.roll_out(db(0, json!({})));
    world.give(&uuid, "/db", None);
    world.advance(8 * DAY);
    world.records = backup;
    world.restart();
    world.advance(DAY / 2);
    assert_eq!(world.stored_volumes(), [uuid].into());
}

#[test]
fn a_rollback_gets_all_its_own_data_despite_a_crash_and_a_later_namesake() {
    for effects in 0.. {
        let mut world = World::with_db(2);
        let (own, version) =
            (world.mounted(), world.core.state.apps[&id("/db")].definition.version);
        world.crashes_after = Some(world.performed + effects);
        while world.try_change(vec![AppChange::Delete(id("/db"))], true).is_none() {}
        world.rest();
        world.crashes_after = None;
        world.roll_out(db(2, json!({})));
        world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
        world.rest();
        world.try_group("/db", GroupChange::Rollback(Moment::After(version)), false).unwrap();
        world.rest();
        assert_eq!(world.mounted(), own, "{effects}");
        if world.crashes == 0 {
            break;
        }
    }
}

#[test]
fn a_deletion_is_not_forgotten_while_a_returned_task_holds_the_volume() {
    let mut world = World::with_db(1);
    let uuid = world.mounted().pop_first().unwrap();
    world.lose_agent("S0");
    world.change_volume(&uuid, VolumeChange::Wipe);
    world.change_volume(&uuid, VolumeChange::Delete);
    world.loses_kills = true;
    world.return_agent("S0");
    world.rest();
    world.loses_kills = false;
    world.rest();
    assert!(!world.stored_volumes().contains(&uuid));
}

#[test]
fn a_crash_after_any_effect_neither_loses_a_volume_nor_leaks_one() {
    for effects in 0.. {
        let mut world = World::with_db(1);
        let first = world.mounted().pop_first().unwrap();
        world.crashes_after = Some(world.performed + effects);
        for (instances, mark) in [(2, "a"), (0, "a"), (2, "b")] {
            let put = AppChange::Put {
                spec: Box::new(db(instances, json!({"env": {"A": mark}}))),
                based_on: None,
            };
            while world.try_change(vec![put.clone()], true).is_none() {}
            world.rest();
        }
        assert!(world.mounted().contains(&first) && world.stored_volumes().len() == 2, "{effects}");
        let before = world.mounted();
        while world.change_volume(&first, VolumeChange::Wipe).is_none() {}
        let empty = (&world.mounted() - &before).pop_first().unwrap();
        if world.give(&first, "/db", Some(&empty)).is_none() {
            world.give(&first, "/db", Some(&empty));
        }
        assert_eq!(
            (world.mounted(), world.why_kept(&empty)),
            (before, Some(Reason::Replaced)),
            "{effects}"
        );
        assert_eq!(world.stored_volumes().len(), 3, "{effects}");
        if world.crashes == 0 {
            break;
        }
    }
}
