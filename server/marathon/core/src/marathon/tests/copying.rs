//! Snapshots, restores, moves and lost machines, with agents that do every job at once unless a test says otherwise.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use model::copying::{
    Job, LeaseStatus, Moment, Order, Outcome, Place, Report, Request, Room, Status, Stored,
};
use model::{AgentId, TaskState};
use serde_json::json;
use wire::volumes::{Activity, Copies, Protection, Reason, Step};

use super::residents::db;
use super::world::{World, id, world};
use crate::Command;
use crate::command::{AppChange, CopyChange, Restore, VolumeChange};
use crate::effect::{Call, CopyRefusal, Reply};

const DAY: u64 = 86_400;
pub(super) const RESCUED: Protection = Protection {
    every_seconds: Some(30),
    manual_only: false,
    copies: 1,
    offsite: false,
    onsite_only: false,
    max_pause_seconds: 10,
    move_on_drain: false,
    restore_on_loss: true,
    restore_after_seconds: None,
    max_loss_seconds: None,
};

type Selector = fn(&Order) -> bool;

/// The agents' side of the talks.
#[derive(Default)]
pub(super) struct Errands {
    pub(super) requests: VecDeque<(AgentId, Request)>,
    /// The jobs that get this status instead of succeeding.
    pub(super) upset: Option<(Selector, Status)>,
    pub(super) lease: Option<LeaseStatus>,
    pub(super) disks: super::disks::Disks,
    /// How often each volume has been written to, by its name.
    pub(super) writes: BTreeMap<&'static str, u64>,
}

impl World {
    pub(super) fn deliver_reports(&mut self) -> bool {
        let Some((agent, request)) = self.errands.requests.pop_front() else { return false };
        if self.is_reachable(&agent) {
            let guarded = self.errands.lease.clone().unwrap_or(LeaseStatus::Guarded);
            let leased = request.leased.iter().map(|it| (it.clone(), guarded.clone()));
            let report = Report {
                serial: request.serial,
                inspects: true,
                findings: request.inspection.as_ref().map(|it| self.inspect(&agent, it)),
                at: Moment { process: agent.to_string(), millis: self.now.as_millis() },
                jobs: request
                    .jobs
                    .iter()
                    .map(|it| (it.id.clone(), self.status_of(&agent, it)))
                    .collect(),
                leases: leased
                    .chain(request.released.iter().map(|it| (it.clone(), LeaseStatus::Absent)))
                    .collect(),
            };
            self.send(Command::Reported(agent, report));
        }
        true
    }

    fn status_of(&self, agent: &AgentId, job: &Job) -> Status {
        let is_full = |agent: &str| {
            let fitness = self.errands.disks.fitness.get(agent);
            job.automatic_bytes.is_some() && fitness.is_some_and(|it| it.room != Room::Ample)
        };
        let copy = |place: &Place| match place {
            Place::Agent(at) if is_full(at) => (place.clone(), Err("no room".to_owned())),
            Place::Agent(at) if !self.is_reachable(&AgentId::named(at).unwrap()) => {
                (place.clone(), Err("down".to_owned()))
            }
            Place::Agent(_) | Place::Offsite => {
                (place.clone(), Ok(Stored { parts: vec![job.id.clone()], ..Stored::default() }))
            }
        };
        let stored = self.stored_volumes();
        if !job.volumes.iter().all(|id| stored.iter().any(|it| id.as_str().ends_with(it.as_str())))
        {
            return Status::Ended(Err("the agent has no such volume".to_owned()));
        }
        let outcome = match (&job.order, &self.errands.upset) {
            (order, Some((is_upset, status))) if is_upset(order) => return status.clone(),
            (Order::Hold, _) if is_full(agent.as_str()) => {
                return Status::Ended(Err("no room".to_owned()));
            }
            (Order::Hold, _) => Outcome::Held(Place::Agent(agent.to_string())),
            (Order::Take { to, .. }, _) => {
                Outcome::Copied { pause_ms: 7, copies: to.iter().map(copy).collect() }
            }
            (Order::Fingerprint, _) => self.fingerprints(&job.volumes),
            (Order::Send { to, .. }, _) => Outcome::Copied { pause_ms: 0, copies: vec![copy(to)] },
            (Order::List { at, .. }, _) => Outcome::Listed(
                at.iter()
                    .map(|it| (it.clone(), copy(it).1.map(|_| self.snapshots_in(job, it))))
                    .collect(),
            ),
            (
                Order::Check { .. }
                | Order::Discard
                | Order::Thin { .. }
                | Order::Fill { .. }
                | Order::Import
                | Order::Export { .. }
                | Order::AwaitIdle,
                _,
            ) => Outcome::Done,
        };
        Status::Ended(Ok(outcome))
    }

    /// Three agents, and `/db` on the first.
    pub(super) fn protected(protection: Protection) -> Self {
        let mut world = world(3);
        world.roll_out(db(1, json!({})));
        world.protect(protection);
        world.wait(5);
        world
    }

    pub(super) fn protect(&mut self, protection: Protection) {
        let reply = self.send_request(|request| Command::SetProtection {
            request,
            app: id("/db"),
            protection,
        });
        assert_eq!(reply, Some(Reply::Done));
    }

    pub(super) fn held(&self) -> String {
        let app = id("/db");
        let mut held = self.core.state.volumes.of(&app).filter(|it| it.is_held());
        held.next().unwrap().volumes[0].uuid().to_owned()
    }

    pub(super) fn ask(&mut self, change: CopyChange) -> Option<Reply> {
        let (volume, change) = (self.held(), VolumeChange::Copy(change));
        self.send_request(|request| Command::ChangeVolume { request, volume, change })
    }

    pub(super) fn does(&mut self, change: CopyChange) {
        assert_eq!(self.ask(change), Some(Reply::Done));
        self.wait(25);
    }

    pub(super) fn copies(&self) -> Copies {
        let state = &self.core.state;
        state
            .volumes
            .copies_of(state.volumes.with_uuid(&self.held()).unwrap(), state.wall(self.now))
    }

    pub(super) fn problem(&self, of: Activity) -> String {
        self.copies()
            .problems
            .into_iter()
            .find(|it| it.of == of)
            .map(|it| it.message)
            .unwrap_or_default()
    }

    pub(super) fn orders(&self) -> impl Iterator<Item = (&str, &Order)> {
        self.copy_jobs().map(|(agent, job)| (agent, &job.order))
    }

    /// The parts of the snapshots that have been ordered, and of those whose deletion has.
    pub(super) fn taken_and_forgotten(&self) -> [BTreeSet<String>; 2] {
        let [mut taken, mut forgotten] = [BTreeSet::new(), BTreeSet::new()];
        for (_, job) in self.copy_jobs() {
            if let Order::Take { .. } = job.order {
                taken.insert(job.id.clone());
            } else if let Order::Thin { forget, .. } = &job.order {
                forgotten.extend(forget.iter().cloned());
            }
        }
        [taken, forgotten]
    }

    pub(super) fn copy_jobs(&self) -> impl Iterator<Item = (&str, &Job)> {
        let requests = self.calls.iter().filter_map(|call| {
            if let Call::Volumes { agent, request } = call { Some((agent, request)) } else { None }
        });
        requests.flat_map(|(agent, request)| request.jobs.iter().map(|it| (agent.as_str(), it)))
    }

    pub(super) fn running_on(&self) -> Vec<&str> {
        self.tasks
            .values()
            .filter(|it| it.state == TaskState::Running)
            .map(|it| it.agent.as_str())
            .collect()
    }
}

pub(super) const SNAPSHOT: CopyChange = CopyChange::Snapshot { user: None };
pub(super) const MOVE: CopyChange = CopyChange::Move { host: None };

pub(super) fn refused(why: CopyRefusal) -> Option<Reply> {
    Some(Reply::Refused(why.into()))
}

#[test]
fn a_schedule_keeps_copies_on_other_agents_thins_them_and_rests_with_its_app() {
    let mut world = World::protected(Protection {
        every_seconds: Some(60),
        copies: 2,
        offsite: true,
        ..Protection::default()
    });
    world.wait(20 * 60);
    let Copies { snapshots, latest, problems, .. } = world.copies();
    let latest = latest.unwrap();
    assert_eq!((latest.hosts.len(), latest.is_offsite, problems), (2, true, Vec::new()));
    assert!(
        !latest.hosts.contains(&"host0".to_owned()) && (5..=6).contains(&snapshots),
        "{snapshots}"
    );
    assert!(world.orders().any(
        |(_, it)| matches!(it, Order::Thin { at, forget, .. } if at.len() == 3 && forget.len() == 3 * 8)
    ));
    world.scale("/db", 0).unwrap();
    world.wait(70);
    let last = world.copies().latest;
    world.restart();
    world.wait(DAY);
    assert_eq!((world.copies().latest, world.copies().is_overdue), (last, false));
}

#[test]
fn the_daily_snapshot_of_a_volume_that_was_just_made_is_repeated_once() {
    let daily = Protection { every_seconds: Some(86_400), ..Protection::default() };
    let mut world = World::protected(daily);
    let first = world.copies().latest.unwrap().id;
    world.wait(16 * 60);
    let second = world.copies().latest.unwrap().id;
    world.wait(3_600);
    assert!(first < second && world.copies().latest.unwrap().id == second);
}

#[test]
fn masters_from_a_backup_thin_only_the_snapshots_that_they_know() {
    let mut world =
        World::protected(Protection { every_seconds: Some(60), ..Protection::default() });
    world.wait(3 * 60);
    let (backup, [known, _]) = (world.records.clone(), world.taken_and_forgotten());
    world.calls.clear();
    world.wait(4 * 60);
    let [unknown, _] = world.taken_and_forgotten();
    world.records = backup;
    world.restart();
    world.wait(30 * 60);
    let [_, forgotten] = world.taken_and_forgotten();
    assert_eq!(unknown.len(), 4);
    assert!(forgotten.is_disjoint(&unknown) && !forgotten.is_disjoint(&known), "{forgotten:?}");
}

#[test]
fn what_a_failed_pruning_has_left_goes_with_the_next_under_any_leader() {
    let mut world =
        World::protected(Protection { every_seconds: Some(60), ..Protection::default() });
    let is_thin: Selector = |it| matches!(it, Order::Thin { .. });
    world.errands.upset = Some((is_thin, Status::Ended(Err("locked".to_owned()))));
    let forgotten_within = |world: &mut World, minutes: u64| {
        world.calls.clear();
        world.wait(minutes * 60);
        let [_, forgotten] = world.taken_and_forgotten();
        assert!(!forgotten.is_empty());
        forgotten
    };
    let left = forgotten_within(&mut world, 16);
    world.errands.upset = None;
    world.restart();
    assert!(forgotten_within(&mut world, 10).is_superset(&left));
    assert!(forgotten_within(&mut world, 10).is_disjoint(&left));
}

#[test]
fn a_replaced_holder_is_told_which_snapshots_may_go_with_its_repository() {
    let mut world =
        World::protected(Protection { every_seconds: Some(30), ..Protection::default() });
    let (holder, [taken, _]) =
        (world.copies().latest.unwrap().hosts.remove(0), world.taken_and_forgotten());
    world.lose_agent(&holder.replace("host", "S"));
    world.wait(400);
    world.calls.clear();
    world.restart();
    world.wait(20);
    let (_, discard) = world.copy_jobs().find(|(_, it)| it.order == Order::Discard).unwrap();
    assert_eq!(discard.known_parts, Some(Vec::from_iter(taken)));
}

#[test]
fn a_failure_is_told_and_then_overdue_until_a_snapshot_succeeds() {
    let mut world =
        World::protected(Protection { every_seconds: Some(60), ..Protection::default() });
    world.errands.upset =
        Some((|it| matches!(it, Order::Take { .. }), Status::Ended(Err("disk full".to_owned()))));
    world.wait(65);
    assert_eq!(
        (world.problem(Activity::Snapshot).as_str(), world.copies().is_overdue),
        ("host0: disk full", false)
    );
    world.wait(130);
    assert!(world.copies().is_overdue);
    world.errands.upset = None;
    world.wait(60);
    assert_eq!((world.copies().problems, world.copies().is_overdue), (Vec::new(), false));
}

#[test]
fn a_holder_that_stays_away_is_replaced_and_too_few_agents_are_told() {
    let mut world =
        World::protected(Protection { every_seconds: Some(30), ..Protection::default() });
    let first = world.copies().latest.unwrap().hosts.remove(0);
    world.lose_agent(&first.replace("host", "S"));
    world.wait(200);
    assert!(world.copies().problems.is_empty() && world.copies().latest.unwrap().hosts != [first]);
    world.protect(Protection { every_seconds: Some(30), copies: 3, ..Protection::default() });
    world.wait(100);
    assert!(world.problem(Activity::Snapshot).contains("3 copies are wanted, but only 1"));
}

#[test]
fn a_restore_in_place_keeps_the_address_the_snapshots_and_the_data_that_it_replaces() {
    let mut world = World::protected(Protection::default());
    assert_eq!(
        world.ask(CopyChange::Restore(Restore::default())),
        refused(CopyRefusal::NoSnapshots)
    );
    world.does(SNAPSHOT);
    let (old, first) = (world.held(), world.copies().latest.unwrap());
    world.does(SNAPSHOT);
    let address =
        |world: &World| world.instances("/db")[0].run.clone().map(|it| (it.host, it.ports));
    let before = address(&world);
    world.does(CopyChange::Restore(Restore { snapshot: Some(first.id), ..Restore::default() }));
    assert_eq!((address(&world), world.why_kept(&old)), (before, Some(Reason::Replaced)));
    assert_eq!(
        (world.mounted(), world.copies().snapshots, world.copies().latest),
        ([world.held()].into(), 2, Some(first))
    );
}

#[test]
fn another_app_waits_for_its_snapshot_and_one_with_data_gets_it_as_a_kept_volume() {
    let mut world = World::protected(Protection::default());
    world.does(SNAPSHOT);
    let (own, copy) =
        (world.held(), db(1, json!({})).copy_as(&id("/copy"), &model::Role::any()).unwrap());
    world.create(copy).unwrap();
    let restore = CopyChange::Restore(Restore {
        to: Some(volumes_core::Owner::App(id("/copy"))),
        ..Restore::default()
    });
    world.errands.upset = Some((|it| matches!(it, Order::Fill { .. }), Status::Running(Some(40))));
    world.does(restore.clone());
    world.scale("/copy", 1).unwrap();
    world.wait(25);
    assert_eq!((world.mounted().len(), world.copies().transfer.unwrap().percent), (1, Some(40)));
    world.errands.upset = None;
    world.wait(25);
    assert_eq!((world.mounted().len(), world.stored_volumes().len(), world.held()), (2, 2, own));
    world.does(restore);
    let kept = (&world.stored_volumes() - &world.mounted()).pop_first().unwrap();
    assert_eq!(world.why_kept(&kept), Some(Reason::Restored));
}

#[test]
fn a_move_that_fails_or_is_cancelled_at_any_step_leaves_the_instance_at_home() {
    let steps: [fn(&Order) -> bool; 6] = [
        |it| matches!(it, Order::Hold),
        |it| matches!(it, Order::Send { after: None, .. }),
        |it| matches!(it, Order::Fill { is_final: false, .. }),
        |it| matches!(it, Order::AwaitIdle),
        |it| matches!(it, Order::Send { after: Some(_), .. }),
        |it| matches!(it, Order::Fill { is_final: true, .. }),
    ];
    for (at, step) in steps.into_iter().enumerate() {
        let mut world = World::protected(Protection::default());
        let before = world.mounted();
        world.errands.upset = Some((step, Status::Running(None)));
        world.does(MOVE);
        assert_eq!(
            (world.running_on().len(), world.ask(MOVE)),
            (usize::from(at < 3), refused(CopyRefusal::Busy))
        );
        world.does(CopyChange::Cancel);
        assert_eq!(
            (&world.mounted(), &world.stored_volumes(), world.copies().problems),
            (&before, &before, Vec::new())
        );
        world.errands.upset = Some((step, Status::Ended(Err("broken".to_owned()))));
        world.does(MOVE);
        assert_eq!((&world.mounted(), &world.stored_volumes()), (&before, &before));
        assert!(world.problem(Activity::Move).ends_with("broken"));
    }
}

#[test]
fn a_failover_after_any_effect_of_a_move_ends_with_one_instance_on_the_moved_data() {
    for effects in 3.. {
        let mut world = World::protected(Protection::default());
        world.does(SNAPSHOT);
        let (old, crashes) = (world.held(), world.crashes);
        world.crashes_after = Some(world.performed + effects);
        world.ask(MOVE);
        world.wait(5);
        let is_last = world.crashes == crashes;
        world.crashes_after = None;
        world.wait(60);
        // A failover may swallow the reservation, which fails the move.
        let has_moved = world.problem(Activity::Move).is_empty();
        assert_eq!(world.why_kept(&old), has_moved.then_some(Reason::Moved), "after {effects}");
        assert_eq!(
            (world.mounted(), world.copies().latest.is_some()),
            ([world.held()].into(), true),
            "after {effects}"
        );
        assert_eq!(world.stored_volumes().len(), 1 + usize::from(has_moved), "after {effects}");
        if is_last {
            return assert!(has_moved);
        }
    }
}

#[test]
fn a_move_to_the_only_holder_is_followed_by_a_snapshot_and_without_that_nothing_is_offered() {
    for is_taken in [true, false] {
        let mut world = World::protected(Protection::default());
        world.does(SNAPSHOT);
        let holder = world.copies().latest.unwrap().hosts.remove(0);
        let is_take: Selector = |it| matches!(it, Order::Take { .. });
        world.errands.upset = (!is_taken).then_some((is_take, Status::Running(None)));
        world.does(CopyChange::Move { host: Some(holder.clone()) });
        let hosts = world.copies().latest.unwrap().hosts;
        assert!(hosts.len() == usize::from(is_taken) && !hosts.contains(&holder), "{hosts:?}");
        world.lose_agent(&holder.replace("host", "S"));
        assert_eq!(world.copies().latest.is_some(), is_taken);
    }
}

#[test]
fn a_move_says_why_it_finds_no_agent() {
    let mut world = World::protected(Protection::default());
    let to = |host: &str| CopyChange::Move { host: Some(host.to_owned()) };
    assert_eq!(world.ask(to("host0")), refused(CopyRefusal::SameHost("host0".to_owned())));
    world.does(to("nowhere"));
    assert!(world.problem(Activity::Move).starts_with("no agent named `nowhere`"));
    world.roll_out(db(1, json!({"constraints": [["hostname", "IS", "host0"]]})));
    world.does(MOVE);
    assert!(world.problem(Activity::Move).contains("UnfulfilledConstraint"));
}

#[test]
fn a_drain_moves_only_if_asked_and_does_not_end_before_the_data_has_left() {
    let mut world = World::protected(Protection::default());
    world.drain("S0");
    assert!(world.copies().holds_agent && world.copies().transfer.is_none());
    world.errands.upset =
        Some((|it| matches!(it, Order::Send { after: Some(_), .. }), Status::Running(None)));
    world.protect(Protection { move_on_drain: true, ..Protection::default() });
    world.wait(5);
    let is_free = |world: &World| {
        (world.has_accepted(), world.tasks.values().all(|it| it.updates.is_empty()))
    };
    for _ in 0..2 {
        assert_eq!(
            (world.copies().transfer.unwrap().step, is_free(&world)),
            (Step::Finishing, (false, false))
        );
        world.restart();
        world.wait(5);
    }
    world.errands.upset = None;
    world.wait(5);
    assert_eq!((is_free(&world), world.running_on()), ((true, true), vec!["S1"]));
}

#[test]
fn a_lost_machine_is_waited_for_until_somebody_says_that_it_is_off() {
    let mut world = World::protected(Protection::default());
    world.does(SNAPSHOT);
    let old = world.held();
    world.lose_agent("S0");
    world.wait(DAY);
    assert_eq!(
        world.ask(CopyChange::Restore(Restore::default())),
        refused(CopyRefusal::MayBeRunning("host0".to_owned()))
    );
    world.does(CopyChange::Restore(Restore { machine_is_off: true, ..Restore::default() }));
    world.return_agent("S0");
    world.wait(8 * DAY);
    assert_eq!(
        (world.why_kept(&old), world.mounted()),
        (Some(Reason::Lost), [world.held()].into())
    );
    assert!(world.stored_volumes().contains(&old));
}

#[test]
fn a_rescue_waits_out_the_lease_and_a_new_leader_counts_again() {
    let mut world = World::protected(RESCUED);
    let old = world.held();
    assert!(world.copies().is_leased);
    world.lose_agent("S0");
    world.wait(20);
    world.restart();
    world.wait(23);
    assert_eq!(
        (world.held(), world.copies().transfer.unwrap().step),
        (old.clone(), Step::Stopping)
    );
    world.wait(4);
    assert_eq!(
        (world.why_kept(&old), world.running_on().len(), world.copies().is_leased),
        (Some(Reason::Lost), 2, true)
    );
}

#[test]
fn a_machine_that_returns_in_time_keeps_its_instance() {
    let mut world = World::protected(RESCUED);
    let before = world.mounted();
    world.lose_agent("S0");
    world.wait(10);
    assert_eq!(world.ask(CopyChange::Cancel), refused(CopyRefusal::Automatic("restore_on_loss")));
    world.return_agent("S0");
    world.wait(60);
    assert_eq!(
        (&world.mounted(), &world.stored_volumes(), world.copies().transfer),
        (&before, &before, None)
    );
}

#[test]
fn there_is_no_rescue_without_a_lease_that_the_agent_has_confirmed() {
    for lease in [LeaseStatus::Pending, LeaseStatus::Failed("blind".to_owned())] {
        let mut world = World::protected(Protection { restore_on_loss: false, ..RESCUED });
        world.errands.lease = Some(lease.clone());
        world.protect(RESCUED);
        world.wait(5);
        assert_eq!(world.problem(Activity::Lease).is_empty(), lease == LeaseStatus::Pending);
        world.lose_agent("S0");
        world.wait(600);
        assert_eq!((world.copies().transfer, world.stored_volumes().len()), (None, 1));
    }
}

#[test]
fn snapshots_go_with_their_volume_and_then_nothing_is_left_to_talk_about() {
    let mut world = World::protected(RESCUED);
    world.change(vec![AppChange::Delete(id("/db"))], false).unwrap();
    world.wait(7 * DAY - 60);
    assert!(
        !world.orders().any(|(_, it)| *it == Order::Discard)
            && world.core.state.volumes.protections.len() == 1
    );
    world.wait(120);
    assert!(world.orders().any(|(_, it)| *it == Order::Discard));
    world.calls.clear();
    world.wait(60);
    let is_left = |path: &String| {
        ["residences", "discards", "protections"].iter().any(|it| path.contains(it))
    };
    assert!(
        !world.records.keys().any(is_left)
            && !world.calls.iter().any(|it| matches!(it, Call::Volumes { .. }))
    );
}
