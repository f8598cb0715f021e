//! Jobs on volumes and their leases: when they may run, and what they keep from running.

use model::copying::{
    self, Job, Keys, LeaseStatus, Moment, Order, Outcome, Place, Report, Request, Status,
};
use model::protocol::Addressee;
use model::v1::operations::{self as op, as_volume};
use model::v1::resources_to_v1;
use model::{Resources, VolumeId};
use proto::link::{ExecutorMessage, agent_frame, master_frame};
use proto::mesos::v1;

use super::harness::*;
use crate::container::{ContainerName, Kind};
use crate::errand::{ErrandId, News};
use crate::fixtures::{nginx_task, settings};
use crate::{Command, Effect, Record};

fn disk() -> Vec<v1::Resource> {
    op::reserved(&Resources::parse("disk:100").unwrap(), copying::ROLE, None)
}

fn volume() -> v1::Resource {
    as_volume(disk().remove(0), "one", "data")
}

fn volumes() -> Vec<VolumeId> {
    vec![VolumeId::from("one")]
}

fn take() -> Order {
    Order::Take {
        with: Vec::new(),
        to: vec![Place::Offsite],
        snapshot: 1,
        max_pause_seconds: 1,
        next_in_seconds: 0,
        tags: copying::Tags::default(),
    }
}

impl Harness {
    pub(super) fn with_resident() -> Self {
        let mut settings = settings();
        settings.description.info.resources =
            resources_to_v1(&Resources::parse("disk:100").unwrap(), None);
        settings.description.incarnation = Some("this".to_owned());
        let mut harness = Self::with(settings);
        harness.operate(op::reserve(disk()));
        harness.operate(op::create(vec![volume()]));
        harness
    }

    fn request(&mut self, request: &Request) -> Vec<Effect> {
        let executor_id = v1::ExecutorId { value: Addressee::Volumes.id().to_owned() };
        let message = ExecutorMessage {
            framework_id: framework(),
            executor_id,
            data: copying::encode(request),
        };
        self.answer(master_frame::Body::ExecutorMessage(message))
    }

    fn order(&mut self, order: Order) -> Vec<Effect> {
        self.order_on(None, order)
    }

    /// `path` is where the volume has its files on the machine.
    fn order_on(&mut self, path: Option<&str>, order: Order) -> Vec<Effect> {
        let host_path = path.map(|it| copying::HostPath { path: it.into(), nested: Vec::new() });
        let job = Job {
            id: format!("{order:?}"),
            repository: "r".to_owned(),
            volumes: volumes(),
            order,
            known_parts: None,
            automatic_bytes: None,
            host_paths: volumes().into_iter().zip(host_path).collect(),
            keys: Keys::default(),
        };
        self.request(&Request { jobs: vec![job], ..Request::default() })
    }

    /// Grants a lease of 20 s, counted on the clock of `process`.
    fn grant(&mut self, process: &str) -> Vec<Effect> {
        let until =
            Some(Moment { process: process.to_owned(), millis: self.now.as_millis() + 20_000 });
        self.request(&Request { leased: volumes(), until, ..Request::default() })
    }

    fn launch_resident(&mut self) -> Vec<Effect> {
        self.run_on(nginx_task(&format!("t{}", self.journal.len()), 31_000), volume())
    }

    fn start_resident(&mut self) -> ContainerName {
        let name = launch(&self.launch_resident()).container;
        self.apply(Command::ContainerLaunched(name.clone(), inspection()));
        name
    }

    fn start_on_path(&mut self, path: &str, mode: v1::volume::Mode) -> ContainerName {
        let mut task = nginx_task(&format!("t{}", self.journal.len()), 31_000);
        let (container_path, host_path) = ("/data".to_owned(), Some(path.to_owned()));
        let volume =
            v1::Volume { container_path, host_path, mode: mode as i32, ..v1::Volume::default() };
        task.container.as_mut().unwrap().volumes.push(volume);
        let name = launch(&self.run_info(task)).container;
        self.apply(Command::ContainerLaunched(name.clone(), inspection()));
        name
    }

    fn refusal(&mut self) -> String {
        update(&self.launch_resident()).status.message().to_owned()
    }
}

fn started(effects: &[Effect]) -> Option<ErrandId> {
    effects
        .iter()
        .find_map(|it| if let Effect::RunErrand(errand) = it { Some(errand.id) } else { None })
}

fn report(effects: &[Effect]) -> Report {
    let Some(agent_frame::Body::ExecutorMessage(message)) = frames(effects).pop() else {
        panic!("{effects:?}")
    };
    copying::decode(&message.data).unwrap()
}

#[test]
fn a_job_runs_once_however_often_it_is_asked_for_and_again_after_a_restart() {
    let mut harness = Harness::with_resident();
    let id = started(&harness.order(take())).unwrap();
    harness.apply(Command::ErrandNews(id, News::Ended(Ok(Outcome::Done))));
    let again = harness.order(take());
    assert_eq!(
        (started(&again), &report(&again).jobs[0].1),
        (None, &Status::Ended(Ok(Outcome::Done)))
    );
    harness.restart();
    harness.reconnect();
    assert!(started(&harness.order(take())).is_some());
}

#[test]
fn a_volume_is_never_filled_and_mounted_at_once_even_if_the_job_is_cancelled() {
    let mut harness = Harness::with_resident();
    let name = harness.start_resident();
    assert_eq!(started(&harness.order(Order::Fill { from: Vec::new(), is_final: true })), None);
    let id = started(&harness.ended(&name, 0)).unwrap();
    assert_eq!(harness.request(&Request::default())[0], Effect::CancelErrand(id));
    assert!(harness.refusal().contains("still being copied"));
    assert_eq!(started(&harness.order(take())), None);
    assert!(
        started(&harness.apply(Command::ErrandNews(id, News::Ended(Err("cancelled".into())))))
            .is_some()
    );
    harness.start_resident();
}

#[test]
fn no_snapshot_succeeds_if_a_container_may_have_escaped_its_pause() {
    let upsets: [fn(&mut Harness, ErrandId); 3] = [
        |harness, id| {
            harness.launch_resident();
            harness.apply(Command::ErrandNews(id, News::Pausing));
        },
        |harness, id| {
            harness.apply(Command::ErrandNews(id, News::Pausing));
            harness.launch_resident();
        },
        |harness, id| {
            harness.start_resident();
            harness.apply(Command::ErrandNews(id, News::Pausing));
        },
    ];
    for upset in upsets {
        let mut harness = Harness::with_resident();
        let id = started(&harness.order(take())).unwrap();
        upset(&mut harness, id);
        harness.apply(Command::ErrandNews(id, News::Resumed { had_users: false }));
        let ended = harness.apply(Command::ErrandNews(id, News::Ended(Ok(Outcome::Done))));
        assert!(!matches!(report(&ended).jobs[0].1, Status::Ended(Ok(_))));
    }
}

#[test]
fn a_snapshot_that_a_launch_has_spoilt_is_taken_again_once_the_container_runs() {
    let mut harness = Harness::with_resident();
    let id = started(&harness.order(take())).unwrap();
    harness.apply(Command::ErrandNews(id, News::Pausing));
    let name = launch(&harness.launch_resident()).container;
    let end = |result| Command::ErrandNews(id, News::Ended(result));
    assert_eq!(started(&harness.apply(end(Err("cancelled".to_owned())))), None);
    assert_eq!(started(&harness.apply(Command::ContainerLaunched(name, inspection()))), Some(id));
    assert_eq!(
        report(&harness.apply(end(Ok(Outcome::Done)))).jobs[0].1,
        Status::Ended(Ok(Outcome::Done))
    );
}

#[test]
fn a_described_volume_is_adopted_once_on_whichever_disk_has_room() {
    let holdings = Harness::with_resident().agent.snapshot().holdings;
    let (folder, description) = holdings.descriptions().next().unwrap();
    let description = serde_json::from_value(serde_json::json!(description)).unwrap();
    let mut settings = settings();
    settings.description.info.resources =
        resources_to_v1(&Resources::parse("disk:99;disk[PATH:/mnt]:200").unwrap(), None);
    let mut agent = crate::Agent::recover(settings, [1, 2], []).unwrap();
    let disk = model::Source { root: "/mnt".to_owned(), is_mount: false };
    let adopted = [None, Some(&disk), Some(&disk)]
        .map(|it| agent.adopt(it, folder.name(), &description).is_ok());
    assert_eq!(adopted, [false, true, false]);
    assert_eq!(agent.folder_of(&volumes()[0]).unwrap().path("/work"), folder.path("/mnt"));
}

#[test]
fn a_probe_that_meets_a_pause_does_not_count() {
    let mut harness = Harness::with_resident();
    let name = launch(&harness.run_on(super::checking::checked("t"), volume())).container;
    harness.apply(Command::ContainerLaunched(name, inspection()));
    let probe = super::checking::probe(&super::checking::pass(&mut harness, 15)).unwrap();
    let id = started(&harness.order(take())).unwrap();
    for news in [News::Pausing, News::Resumed { had_users: true }] {
        harness.apply(Command::ErrandNews(id, news));
    }
    let written = harness.journal.len();
    let failed = || crate::check::Outcome::Failed("no answer".to_owned());
    super::checking::answer(&mut harness, &probe, failed());
    assert_eq!(harness.journal.len(), written);
    let probe = super::checking::probe(&super::checking::pass(&mut harness, 10)).unwrap();
    super::checking::answer(&mut harness, &probe, failed());
    assert!(harness.journal.len() > written);
}

#[test]
fn a_leased_volume_is_launched_on_only_while_a_guarded_lease_lasts_even_after_a_power_loss() {
    let mut harness = Harness::with_resident();
    let folder = harness.folder();
    assert_eq!(report(&harness.grant("earlier")).leases[0].1, LeaseStatus::Absent);
    assert_eq!(report(&harness.grant("this")).leases[0].1, LeaseStatus::Pending);
    assert!(harness.refusal().contains("lease"));
    assert_eq!(
        report(&harness.apply(Command::Guarded(folder.clone(), Ok(())))).leases[0].1,
        LeaseStatus::Guarded
    );
    let name = harness.start_resident();
    harness.now = harness.now + std::time::Duration::from_secs(20);
    let release = Request { released: volumes(), ..Request::default() };
    assert_eq!(
        report(&harness.request(&release)).leases[0].1,
        LeaseStatus::Guarded,
        "its container has overstayed"
    );
    harness.ended(&name, 137);
    let last = harness
        .agent
        .snapshot()
        .tasks
        .values()
        .filter_map(|it| it.statuses.last().cloned())
        .collect::<Vec<_>>();
    assert!(last.iter().any(|it| it.message().contains("its lease had ended")), "{last:?}");

    harness.journal.retain(Record::is_synced);
    harness.boot("next", usize::MAX);
    harness.restart();
    harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    harness.reconnect();
    assert!(harness.refusal().contains("lease"));
    assert!(harness.request(&release).contains(&Effect::Unguard(folder)));
    harness.start_resident();
}

#[test]
fn a_snapshot_of_a_path_pauses_all_that_can_write_there_and_begins_again_for_a_newcomer() {
    use v1::volume::Mode::{Ro, Rw};
    let writers = |effects: &[Effect]| {
        effects.iter().find_map(|it| {
            if let Effect::RunErrand(errand) = it { Some(errand.path_writers.len()) } else { None }
        })
    };
    let mut harness = Harness::with_resident();
    for (path, mode) in [("/srv", Rw), ("/srv/db", Ro), ("/srv/db2", Rw), ("/", Rw)] {
        harness.start_on_path(path, mode);
    }
    let first = harness.order_on(Some("/srv/db"), take());
    assert_eq!(writers(&first), Some(1));
    let id = started(&first).unwrap();
    harness.start_on_path("/srv/db/log", Rw);
    assert!(
        harness.apply(Command::ErrandNews(id, News::Pausing)).contains(&Effect::CancelErrand(id))
    );
    assert_eq!(
        writers(&harness.apply(Command::ErrandNews(id, News::Ended(Err("cancelled".to_owned()))))),
        Some(2)
    );
}

#[test]
fn a_path_does_not_move_away_from_a_task_that_still_writes_there() {
    let mut harness = Harness::with_resident();
    harness.start_on_path("/srv/db", v1::volume::Mode::Rw);
    let effects = harness
        .order_on(Some("/srv/db"), Order::Send { to: Place::Offsite, after: Some(Vec::new()) });
    let (_, status) = report(&effects).jobs.remove(0);
    assert!(
        matches!(&status, Status::Ended(Err(problem)) if problem.contains("stop that first")),
        "{status:?}"
    );
}
