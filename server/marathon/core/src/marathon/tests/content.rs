//! Definitions that use the content store, and the folders that tie them to machines.

use std::time::Duration;

use content_core::{Change, Name, Refusal as Content};
use model::content::Digest;
use model::content::calls::{ImageFacts, Summary};
use model::content::messages::{Order, Report, Seeded, Status, Writes};
use model::{AgentId, Timestamp};
use serde_json::{Value, json};
use wire::content::FolderPolicy;
use wire::volumes::Reason;

use super::world::{World, app, id};
use crate::Command;
use crate::command::{AppChange, GroupChange, PutDocument};
use crate::document::Expected;
use crate::effect::{Call, Refusal, Reply};
use crate::folders;
use crate::run_spec::{Folder, RunSpec};

const TREE: Digest = Digest([1; 32]);
const NEWER: Digest = Digest([2; 32]);

fn mounting(instances: u32, volume: Value, mark: &str) -> RunSpec {
    let container = json!({"docker": {"image": "web"}, "volumes": [volume]});
    app("/shop/web", instances, json!({"container": container, "env": {"MARK": mark}}))
}

fn site(root: Digest) -> RunSpec {
    mounting(
        1,
        json!({"containerPath": "/srv", "hostPath": format!("files:site@{root}"), "mode": "RO"}),
        "",
    )
}

fn folder() -> RunSpec {
    folder_with(TREE)
}

fn folder_with(tree: Digest) -> RunSpec {
    let volume = json!({"containerPath": "/srv", "hostPath": format!("volume:site@{tree}"), "mode": "RW", "persistent": {"size": 10}});
    mounting(1, volume, "")
}

impl World {
    /// Has `agent` do all jobs of its latest request, and say `report` besides.
    pub(super) fn store_reports(&mut self, agent: &str, report: Report) {
        let (agent, content) = (AgentId::named(agent).unwrap(), &self.core.state.content);
        let request = self.calls.iter().rev().find_map(|it| {
            if let Call::Content { agent: to, request } = it {
                (*to == agent).then_some(request)
            } else {
                None
            }
        });
        let found = Status::Found(content.held_by(&agent).map(|it| (*it, 1)).collect());
        let jobs = request.into_iter().flat_map(|it| &it.jobs);
        let jobs = jobs.map(|it| {
            (it.id, if it.order == Order::Survey { found.clone() } else { Status::Done })
        });
        let report = Report { jobs: jobs.collect(), ..report };
        self.send(Command::ContentReported(agent, report));
        self.settle();
    }

    /// Has every agent report that it has nothing special.
    pub(super) fn stores_report(&mut self) {
        for agent in self.core.state.content.agents.clone().keys() {
            self.store_reports(agent.as_str(), Report::default());
        }
    }

    fn upload(&mut self, root: Digest) {
        self.upload_as(root, None);
    }

    pub(super) fn upload_as(&mut self, root: Digest, image: Option<ImageFacts>) {
        let name = Name {
            group: id("/shop"),
            text: if image.is_some() { "ekiden.invalid/shop/web" } else { "site" }.to_owned(),
            is_pushed: false,
            source: None,
            at: Timestamp::default(),
        };
        let upload = Some((AgentId::named("S0").unwrap(), Summary { bytes: 1, image }));
        let change = Change::Claim { root, name, upload };
        assert_eq!(
            self.send_request(|request| Command::Content { request, change }),
            Some(Reply::Done)
        );
        (0..3).for_each(|_| self.stores_report());
    }

    /// Returns the agent of the folder, and its report with this state.
    fn with_folder(state: Writes) -> (Self, String, impl Fn(Writes) -> Report) {
        let mut world = Self::with_disks();
        world.upload(TREE);
        world.roll_out(folder());
        let set = world.named("site");
        let (home, id) = (set.agent.to_string(), set.volumes[0].id.clone());
        let report = move |state| Report {
            volumes: vec![Seeded { id: id.clone(), state }],
            ..Report::default()
        };
        world.store_reports(&home, report(state));
        world.checks_capacity = false;
        (world, home, report)
    }

    fn given_up(&self) -> usize {
        self.core.state.volumes.all().filter(|it| it.reason() == Some(Reason::Replaced)).count()
    }
}

#[test]
fn a_change_may_newly_name_only_what_the_store_has() {
    let mut world = World::with_disks();
    let missing = Content::Missing(id("/shop/web"), format!("site@{TREE}"));
    assert_eq!(world.create(site(TREE)).unwrap_err(), Refusal::Content(missing));
    world.upload(TREE);
    world.roll_out(site(TREE));
    let image =
        json!({"container": {"docker": {"image": format!("ekiden.invalid/shop/a@{TREE}")}}});
    let refusal = world.create(app("/shop/a", 1, image)).unwrap_err();
    assert!(matches!(refusal, Refusal::Content(Content::NoImage(_))), "{refusal}");

    world.records.retain(|path, _| !path.contains("/content/"));
    world.restart();
    world.scale("/shop/web", 2).unwrap();
}

#[test]
fn a_tree_stays_while_a_rollback_may_need_it() {
    let mut world = World::with_disks();
    world.settings.keep_volumes_for = Duration::from_secs(20);
    world.restart();
    for root in [TREE, NEWER] {
        world.upload(root);
        world.roll_out(site(root));
    }
    world.change(vec![AppChange::Delete(id("/shop/web"))], false).unwrap();
    world.wait(60);
    assert_eq!(world.core.state.content.items.len(), 2);
    world.expire_changes();
    world.wait(60);
    assert!(world.core.state.content.items.is_empty());
}

#[test]
fn an_unwritten_folder_is_made_anew_when_its_machine_is_lost_and_deleted_when_that_confirms_it() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    world.restart();
    world.switch_off(&home);
    world.wait(15);
    assert_ne!(world.named("site").agent.as_str(), home);
    world.switch_on(&home);
    world.wait(15);
    assert_eq!(world.running_on(), [world.named("site").agent.as_str()]);
    for (state, kept) in [(Writes::NoneSoFar, 1), (Writes::None, 0)] {
        world.store_reports(&home, report(state));
        assert_eq!(world.given_up(), kept, "{state:?}");
    }
}

#[test]
fn a_write_that_was_not_known_when_a_folder_was_made_anew_is_kept_for_a_person() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    let old = world.named("site").volumes[0].uuid().to_owned();
    world.switch_off(&home);
    world.wait(15);
    world.switch_on(&home);
    world.wait(15);
    for state in [Writes::Some, Writes::None] {
        world.store_reports(&home, report(state));
        assert_eq!(world.why_kept(&old), Some(Reason::Lost), "{state:?}");
    }
}

#[test]
fn an_unwritten_folder_is_not_moved_but_left_behind_by_a_drain() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    world.drain(&home);
    world.store_reports(&home, report(Writes::NoneSoFar));
    world.wait(15);
    assert_eq!(
        (world.given_up(), world.running_on()),
        (1, vec![world.named("site").agent.as_str()])
    );
    assert!(world.has_accepted() && world.named("site").agent.as_str() != home);
}

#[test]
fn after_down_a_folder_has_data_until_its_agent_has_looked_again() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    world.group("/shop", GroupChange::Down { with_volumes: false }).unwrap();
    world.settle();
    assert!(!world.core.state.is_unwritten_set(&world.named("site")));
    world.store_reports(&home, report(Writes::NoneSoFar));
    assert!(world.core.state.is_unwritten_set(&world.named("site")));
}

#[test]
fn a_drain_waits_for_the_agent_to_say_whether_a_folder_is_still_unwritten() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    world.drain(&home);
    world.wait(5);
    world.store_reports(&home, report(Writes::Some));
    world.wait(15);
    assert_eq!((world.given_up(), world.named("site").agent.as_str()), (0, &*home));
}

#[test]
fn a_written_folder_and_one_that_a_restored_backup_calls_unwritten_wait_for_their_machine() {
    for is_restored in [false, true] {
        let (mut world, home, _) =
            World::with_folder(if is_restored { Writes::NoneSoFar } else { Writes::Some });
        if is_restored {
            world.restore_masters(&world.records.clone());
            world.wait(70);
        }
        world.switch_off(&home);
        world.wait(120);
        assert_eq!((world.given_up(), world.named("site").agent.as_str()), (0, &*home));
    }
}

#[test]
fn a_launch_has_the_policy_that_its_folder_has_now_also_in_a_rollback() {
    let (mut world, ..) = World::with_folder(Writes::Some);
    let synced_at_last_launch = |world: &World| {
        let mut launches = world.calls.iter().rev().filter_map(|call| {
            if let Call::Accept { launches, .. } = call { launches.last() } else { None }
        });
        Vec::from_iter(launches.next().unwrap().synced.clone())
    };
    let choose = |world: &mut World, policy| {
        let key = folders::key_of(&Folder::all_of(&folder()).next().unwrap().folder);
        let (value, expected) = (Some(folders::encode(policy)), Expected::Any);
        let put = |request| Command::PutDocument(PutDocument { request, key, value, expected });
        assert_eq!(world.send_request(put), Some(Reply::Done));
    };
    let (first, tasks) = (world.core.state.root_version, world.live_tasks());
    assert!(synced_at_last_launch(&world).is_empty());

    choose(&mut world, FolderPolicy::Sync);
    world.restart();
    assert_eq!(world.live_tasks(), tasks);
    let volume = json!({"containerPath": "/srv", "hostPath": format!("volume:site@{TREE}"), "mode": "RW", "persistent": {"size": 10}});
    world.roll_out(mounting(1, volume, "second"));
    assert_eq!(synced_at_last_launch(&world), ["/srv"]);

    choose(&mut world, FolderPolicy::Keep);
    world.group("/shop", GroupChange::Version(first)).unwrap();
    assert!(synced_at_last_launch(&world).is_empty());
}

#[test]
fn new_files_come_into_a_written_folder_only_after_a_snapshot() {
    for (writes, policy, waits) in [
        (Writes::Some, FolderPolicy::Sync, true),
        (Writes::Some, FolderPolicy::Keep, false),
        (Writes::NoneSoFar, FolderPolicy::Sync, false),
    ] {
        let (mut world, home, report) = World::with_folder(writes);
        world.upload(NEWER);
        world.store_reports(&home, report(writes));
        let key = folders::key_of(&Folder::all_of(&folder()).next().unwrap().folder);
        let (value, expected) = (Some(folders::encode(policy)), Expected::Any);
        world.send_request(|request| {
            Command::PutDocument(PutDocument { request, key, value, expected })
        });
        world.errands.upset = Some((
            |it| matches!(it, model::copying::Order::Take { .. }),
            model::copying::Status::Running(None),
        ));
        let launches = world.tasks.len();
        world.put(folder_with(NEWER)).unwrap();
        world.wait(60);
        world.restart();
        world.wait(60);
        assert_eq!(world.tasks.len() == launches, waits, "{writes:?} {policy:?}");
        world.errands.upset = None;
        world.wait(60);
        assert_eq!(world.tasks.len(), launches + 1);
    }
}

#[test]
fn a_folder_whose_first_write_is_not_known_yet_does_not_give_way_to_older_data_unasked() {
    let (mut world, _, _) = World::with_folder(Writes::NoneSoFar);
    let source = format!("volume:other@{TREE}");
    let volume = json!({"containerPath": "/srv", "hostPath": source, "mode": "RW", "persistent": {"size": 10}});
    let other = super::renaming::up([mounting(1, volume, "")]);
    world.group("/shop", GroupChange::Renaming(Vec::new(), Box::new(other))).unwrap();
    world.rest();
    let set = world.named("other");
    let (home, id) = (set.agent.to_string(), set.volumes[0].id.clone());
    // Of the first folder nobody says any more that it is unwritten.
    world.stores_report();
    let volumes = vec![Seeded { id, state: Writes::NoneSoFar }];
    world.store_reports(&home, Report { volumes, ..Report::default() });
    assert!(world.core.state.is_unwritten_set(&world.named("other")));
    let left = world.left_by("/shop", &super::renaming::up([folder()]));
    assert_eq!(left, json!([["/shop/other", "occupied"]]));
}

/// The next version of [`folder`], which takes `cpus` and says when it starts first.
fn successor(starts_first: Option<&str>, cpus: f64) -> RunSpec {
    let volume = json!({"containerPath": "/srv", "hostPath": format!("volume:site@{TREE}"), "mode": "RW", "persistent": {"size": 10}});
    let container = json!({"docker": {"image": "newer"}, "volumes": [volume]});
    app(
        "/shop/web",
        1,
        json!({"container": container, "cpus": cpus, "service": {"startsFirst": starts_first}}),
    )
}

impl World {
    /// Begins that upgrade, in which the new task does not get to run. Returns whether the old one is still wanted then.
    fn upgrades_beside(&mut self, spec: RunSpec) -> bool {
        self.holds_tasks = true;
        self.put(spec).unwrap();
        self.wait(2);
        self.keeps_old()
    }

    fn keeps_old(&self) -> bool {
        let since = self.core.state.apps[&id("/shop/web")].definition.version;
        self.instances("/shop/web").iter().any(|it| it.version < since && it.is_wanted())
    }
}

#[test]
fn an_upgrade_starts_first_beside_a_volume_if_it_is_told_to_or_nobody_has_written_there() {
    for (starts_first, writes, is_beside) in [
        (Some("always"), Writes::Some, true),
        (Some("whileUnwritten"), Writes::NoneSoFar, true),
        (Some("whileUnwritten"), Writes::Some, false),
        (None, Writes::NoneSoFar, false),
    ] {
        let (mut world, ..) = World::with_folder(writes);
        assert_eq!(
            world.upgrades_beside(successor(starts_first, 0.1)),
            is_beside,
            "{starts_first:?} {writes:?}"
        );
        assert_eq!(world.live_tasks().len() == 2, is_beside);
        world.holds_tasks = false;
        world.release();
        world.wait(5);
        assert!(world.deployments().is_empty() && !world.keeps_old());
    }
}

#[test]
fn the_old_instance_stops_first_after_all_when_writes_turn_up_or_there_is_no_room_for_both() {
    let (mut world, home, report) = World::with_folder(Writes::NoneSoFar);
    assert!(world.upgrades_beside(successor(Some("whileUnwritten"), 0.1)));
    world.store_reports(&home, report(Writes::Some));
    assert!(!world.keeps_old());

    let (mut world, home, _) = World::with_folder(Writes::NoneSoFar);
    let all = world.total_of(&home).cpus().to_f64();
    assert!(world.upgrades_beside(successor(Some("whileUnwritten"), all)));
    world.holds_tasks = false;
    world.wait(20);
    assert!(world.deployments().is_empty() && !world.keeps_old());
}

#[test]
fn a_drain_wakes_an_app_that_is_asleep_beside_its_volume() {
    let (mut world, home, _) = World::with_folder(Writes::Some);
    let volume = json!({"containerPath": "/srv", "hostPath": format!("volume:site@{TREE}"), "mode": "RW", "persistent": {"size": 10}});
    let container = json!({"docker": {"image": "web"}, "portMappings": [], "volumes": [volume]});
    world.roll_out(app(
        "/shop/web",
        1,
        json!({"container": container, "service": {"sleepAfterSeconds": 9}}),
    ));
    world.send_request(|request| Command::SetAsleep {
        request,
        apps: vec![id("/shop/web")],
        is_asleep: true,
    });
    world.wait(2);
    assert!(world.live_tasks().is_empty());
    world.drain(&home);
    assert!(!world.core.state.is_asleep(&id("/shop/web")));
}
