//! Reservations and volumes: what is stored, what is mounted, and when data is deleted.

use model::protocol::OwnLabel;
use model::standing::Standing;
use model::v1::operations::{self as op, as_volume};
use model::v1::resources_to_v1;
use model::{Resources, TaskState};
use proto::link::{AcknowledgeOperation, ApplyOperation, master_frame};
use proto::mesos::v1;

use super::harness::*;
use crate::container::{FoundContainer, FoundState, Kind};
use crate::fixtures::{executor_task, nginx_task, settings, shell_task};
use crate::holdings::Folder;
use crate::{Command, Effect, LaunchFailure, Record};

const DISK: &str = "disk[PATH:/mnt/a]:100";

fn disk() -> Vec<v1::Resource> {
    op::reserved(&Resources::parse(DISK).unwrap(), "db", None)
}

pub(super) fn volume() -> v1::Resource {
    as_volume(disk().remove(0), "one", "data")
}

impl Harness {
    pub(super) fn with_volume() -> Self {
        let mut settings = settings();
        settings.description.info.resources =
            resources_to_v1(&Resources::parse(DISK).unwrap(), None);
        let mut harness = Self::with(settings);
        harness.operate(op::reserve(disk()));
        harness.operate(v1::offer::Operation {
            id: Some(v1::OperationId { value: "o".into() }),
            ..op::create(vec![volume()])
        });
        harness
    }

    pub(super) fn operate(&mut self, info: v1::offer::Operation) -> Vec<Effect> {
        let operation =
            v1::Operation { info, uuid: v1::Uuid { value: "u".into() }, ..Default::default() };
        self.answer(master_frame::Body::ApplyOperation(ApplyOperation { operation }.into()))
    }

    pub(super) fn folder(&self) -> Folder {
        self.agent.snapshot().holdings.folders.values().next().unwrap().clone()
    }

    pub(super) fn run_on(&mut self, mut task: v1::TaskInfo, volume: v1::Resource) -> Vec<Effect> {
        task.resources.push(volume);
        self.run_info(task)
    }

    pub(super) fn is_taken(&mut self) -> bool {
        let task = shell_task(&format!("probe{}", self.journal.len()));
        updates(&self.run_on(task, volume()))
            .iter()
            .any(|it| it.status.message().contains("has not ended"))
    }

    fn deleted_after(&mut self, seconds: u64) -> Vec<Effect> {
        self.pass(seconds).into_iter().filter(|it| matches!(it, Effect::DeleteFolder(_))).collect()
    }
}

#[test]
fn a_volume_and_its_outcome_survive_a_power_loss() {
    let mut harness = Harness::with_volume();
    let folder = harness.folder();
    harness.journal.retain(Record::is_synced);
    harness.boot("next", usize::MAX);
    harness.restart();
    let report = harness.reconnect().0;
    assert_eq!((harness.folder(), &report.converted[0].disk), (folder, &volume().disk));
    assert_eq!(report.operations[0].latest_status.state(), v1::OperationState::OperationFinished);
    harness.answer(master_frame::Body::AcknowledgeOperation(AcknowledgeOperation {
        uuid: "u".into(),
    }));
    harness.restart();
    assert_eq!(harness.reconnect().0.operations, []);
}

#[test]
fn an_operation_that_does_not_fit_only_closes_the_link() {
    let effects = Harness::with_volume().operate(op::unreserve(disk()));
    assert!(matches!(effects[..], [Effect::CloseLink { .. }]), "{effects:?}");
}

#[test]
fn destroyed_data_is_kept_for_its_time_and_a_new_volume_of_that_id_is_not_touched() {
    let mut harness = Harness::with_volume();
    let old = harness.folder();
    harness.operate(op::destroy(vec![volume()]));
    harness.operate(op::create(vec![volume()]));
    assert_eq!(harness.deleted_after(7_000), []);
    harness.journal = harness.agent.checkpoint();
    let Some(Effect::ArmTimer { timer, .. }) = harness.restart().pop() else {
        panic!("nothing is planned")
    };
    harness.apply(Command::TimerFired(timer));
    assert_ne!(harness.folder(), old);
    assert_eq!(harness.deleted_after(199), []);
    for attempt in [1, 3_600] {
        assert_eq!(harness.deleted_after(attempt), [Effect::DeleteFolder(old.clone())]);
    }
    harness.apply(Command::FolderDeleted(old));
    assert_eq!(harness.deleted_after(3_600), []);
}

#[test]
fn a_volume_is_mounted_in_the_sandbox_and_under_its_alias_in_the_tasks_mode() {
    let run = |host_path: &str| {
        let (mut task, mut volume) = (nginx_task("a", 31_000), volume());
        let mount = volume.disk.as_mut().unwrap().volume.as_mut().unwrap();
        let alias = v1::Volume {
            container_path: "/srv".into(),
            host_path: Some(host_path.into()),
            ..mount.clone()
        };
        mount.set_mode(v1::volume::Mode::Ro);
        task.container.as_mut().unwrap().volumes.push(alias);
        Harness::with_volume().run_on(task, volume)
    };
    let mounts = launch(&run("data")).spec.volumes;
    assert_eq!(
        mounts.iter().map(|it| it.target.as_str()).collect::<Vec<_>>(),
        ["/mnt/mesos/sandbox/data", "/srv"]
    );
    assert!(
        mounts
            .iter()
            .all(|it| it.source.starts_with("/mnt/a/volumes/data/one.") && !it.is_writable)
    );
    assert_eq!(state_of(&update(&run("data/inner"))), TaskState::Error);
}

#[test]
fn a_volume_never_gets_a_second_writer_even_under_a_new_agent_id() {
    let mut harness = Harness::with_volume();
    let first = begun(&harness.run_on(nginx_task("a", 31_000), volume()));
    assert!(harness.is_taken());
    harness.journal = Record::inherited(harness.journal);
    harness.restart();
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    assert_eq!(frames(&harness.open()), [], "it registers before it has looked");
    harness.pass(5);
    harness.admit();
    for state in [FoundState::Running, FoundState::Exited] {
        assert!(harness.is_taken());
        let old =
            FoundContainer { name: first.name.to_string(), labels: Default::default(), state };
        harness.apply(Command::ContainersFound(Kind::Docker, vec![old]));
    }
    assert_eq!(begun(&harness.run_on(shell_task("b"), volume())).volumes, first.volumes);
}

#[test]
fn the_only_instance_of_an_app_shares_a_named_volume_with_others_but_not_with_its_predecessor() {
    let mut harness = Harness::with_resident();
    for (instance, is_sole, is_refused) in [
        ("db.instance-1", true, false),
        ("cron.instance-1", true, false),
        ("web.instance-1", false, false),
        ("web.instance-2", false, false),
        ("db.instance-2", true, true),
    ] {
        let mut task = nginx_task(&format!("{instance}._app.1"), 31_000);
        let mut mount = v1::Volume {
            container_path: "/srv".into(),
            host_path: Some("volume:one".into()),
            ..Default::default()
        };
        mount.set_mode(v1::volume::Mode::Rw);
        task.container.as_mut().unwrap().volumes.push(mount);
        let label =
            v1::Label { key: OwnLabel::SoleWriter.key().into(), value: Some("true".into()) };
        task.labels = is_sole.then(|| v1::Labels { labels: vec![label] });
        let effects = harness.run_info(task);
        if is_refused {
            assert!(update(&effects).status.message().contains("has not ended"));
        } else {
            assert_eq!(launch(&effects).spec.volumes[0].target, "/srv", "{instance}");
        }
    }
}

#[test]
fn only_instances_with_one_number_are_rivals_for_a_volume_that_was_made_for_an_instance() {
    let (mut settings, id) = (settings(), "shop#web.1~data#1");
    settings.description.info.resources = resources_to_v1(&Resources::parse(DISK).unwrap(), None);
    let mut harness = Harness::with(settings);
    let mut disk = op::reserved(&Resources::parse(DISK).unwrap(), model::copying::ROLE, None);
    harness.operate(op::reserve(disk.clone()));
    harness.operate(op::create(vec![as_volume(disk.remove(0), id, "data")]));
    for (instance, number, is_refused) in [(1, 1, false), (2, 2, false), (3, 1, true)] {
        let mut task = nginx_task(&format!("web.instance-{instance}._app.1"), 31_000 + instance);
        let host_path = Some(format!("volume:{id}"));
        let mut mount =
            v1::Volume { container_path: "/srv".into(), host_path, ..Default::default() };
        mount.set_mode(v1::volume::Mode::Rw);
        task.container.as_mut().unwrap().volumes.push(mount);
        let value = Standing { number: Some(number), ..Standing::default() }.label();
        task.labels = Some(v1::Labels {
            labels: vec![v1::Label { key: OwnLabel::Standing.key().into(), value }],
        });
        let effects = harness.run_info(task);
        let said = String::from_iter(updates(&effects).iter().map(|it| it.status.message()));
        assert_eq!(
            [said.contains("has not ended"), !said.is_empty()],
            [is_refused; 2],
            "{instance}: {said}"
        );
    }
}

#[test]
fn a_container_that_the_engine_may_still_start_keeps_its_volume() {
    let mut harness = Harness::with_volume();
    let name = begun(&harness.run_on(nginx_task("a", 31_000), volume())).name;
    harness.prepared(&name);
    harness.apply(Command::LaunchFailed(name, LaunchFailure::NoResponse("timed out".into())));
    assert!(harness.state("a") == TaskState::Failed && harness.is_taken());
    harness.apply(Command::ContainersFound(Kind::Docker, Vec::new()));
    assert!(!harness.is_taken());
}

#[test]
fn an_executor_keeps_the_volume_of_its_first_task_and_takes_no_other() {
    let mut harness = Harness::with_volume();
    let run = |id: &str, volume: Option<v1::Resource>| {
        let mut task = executor_task(id, Kind::Process);
        task.resources.extend(volume);
        let request = proto::link::RunTask {
            framework: crate::fixtures::marathon(),
            task,
            launch_id: id.into(),
            executor_launch_id: Some("a".into()),
        };
        master_frame::Body::RunTask(request.into())
    };
    let name = begun(&harness.answer(run("a", Some(volume())))).name;
    harness.answer(run("b", None));
    harness.kill("a", None);
    assert!(harness.state("a") == TaskState::Killed && harness.is_taken());
    assert_eq!(updates(&harness.answer(run("c", Some(volume())))), []);
    harness.operate(op::destroy(vec![volume()]));
    harness.operate(op::create(vec![volume()]));
    assert_eq!(state_of(&update(&harness.answer(run("d", Some(volume()))))), TaskState::Error);
    assert_eq!(harness.deleted_after(7_200), []);
    harness.ended(&name, 0);
    assert_eq!(harness.deleted_after(3_600).len(), 1);
}

#[test]
fn only_the_framework_that_has_waited_itself_gets_a_volume_deleted_at_once() {
    for (caller, deleted) in [(Some("F"), 1), (Some("G"), 0), (None, 0)] {
        let (mut harness, mut labelled) = (Harness::with_volume(), disk().remove(0));
        let label =
            v1::Label { key: OwnLabel::DelaysRemoval.key().into(), value: Some("F".into()) };
        labelled.reservations[0].labels = Some(v1::Labels { labels: vec![label] });
        let own = vec![as_volume(labelled.clone(), "two", "data")];
        for info in [
            op::destroy(vec![volume()]),
            op::rereserve(disk(), vec![labelled]),
            op::create(own.clone()),
        ] {
            harness.operate(info);
        }
        let framework_id = caller.map(|id| v1::FrameworkId { value: id.into() });
        let operation =
            v1::Operation { info: op::destroy(own), framework_id, ..Default::default() };
        harness.answer(master_frame::Body::ApplyOperation(ApplyOperation { operation }.into()));
        assert_eq!(harness.deleted_after(1).len(), deleted, "{caller:?}");
    }
}
