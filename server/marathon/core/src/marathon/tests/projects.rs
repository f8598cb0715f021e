//! Groups that change as one with their jobs, secrets and source.

use std::sync::Arc;

use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition};
use model::content::Digest;
use model::protocol::OwnLabel;
use model::{Role, TaskState, Timestamp};
use serde_json::{Value, json};
use wire::projects::{Action, Source};

use super::named::user;
use super::operator::{apps, cluster, deploying, marked, marked_with};
use super::world::{World, app, id};
use crate::Command;
use crate::change::{Kind, Moment, Outcome};
use crate::command::{GroupChange, PutDocument};
use crate::document::{DocumentKey, Expected};
use crate::effect::{Deploying, Refusal};
use crate::project::Project;
use crate::run_spec::RunSpec;
use crate::secret::SecretPath;

const MIGRATE: &str = "/shop/migrate";
const DOWN: GroupChange = GroupChange::Down { with_volumes: false };
const DOWN_WITH_VOLUMES: GroupChange = GroupChange::Down { with_volumes: true };

fn key() -> SecretPath {
    SecretPath::parse("/shop/key").unwrap()
}

fn job(name: &str, mark: char, mut more: Value) -> Arc<Definition> {
    (more["id"], more["task"]["cmd"]) = (json!(format!("/shop/{name}")), json!(mark));
    let defaults = Defaults { role: Role::any(), network: None };
    Arc::new(Definition::parse(typed(&more).unwrap(), defaults, Timestamp::default()).unwrap())
}

fn nightly(name: &str, mark: char) -> Arc<Definition> {
    job(name, mark, json!({"schedules": [{"cron": "0 3 * * *"}]}))
}

fn web(mark: char, mut more: Value) -> RunSpec {
    more["secrets"] = json!({"k": {"source": "/shop/key"}});
    marked_with("/shop/web", 1, mark, more)
}

/// An app, a job, a secret and a file, all with this mark.
fn shop(mark: char) -> Project {
    let files = [("c.yaml".to_owned(), mark.to_string())].into();
    Project {
        group: apps([web(mark, json!({}))]),
        jobs: Some(vec![nightly("report", mark)]),
        secrets: [(key(), Some(mark.to_string().into()))].into(),
        source: Some(Source { files, given: vec!["c.yaml".to_owned()], profiles: Vec::new() }),
        ..Project::default()
    }
}

fn with_migration(mark: char) -> Project {
    let group = apps([marked("/shop/db", 1, mark), web(mark, json!({"dependencies": [MIGRATE]}))]);
    let jobs = vec![nightly("report", mark), job("migrate", mark, json!({"dependencies": ["db"]}))];
    Project { group, jobs: Some(jobs), run: vec![id(MIGRATE)], ..shop(mark) }
}

/// `seed` and then `index` run after the app.
fn with_seeds(mark: char) -> Project {
    let jobs = vec![job("seed", mark, json!({})), job("index", mark, json!({}))];
    Project { run: jobs.iter().map(|it| it.id().clone()).collect(), jobs: Some(jobs), ..shop('a') }
}

fn up(project: Project) -> GroupChange {
    GroupChange::Up(Box::new(project))
}

impl World {
    fn up(&mut self, project: Project) -> Deploying {
        self.group("/shop", up(project)).unwrap()
    }

    /// The marks of the definition of the app, of each job, of the secret and of the file.
    fn parts(&self) -> String {
        let state = &self.core.state;
        let web = state.tree.get(&id("/shop/web")).map(|it| &*it.spec.workload().env["MARK"]);
        let jobs = state.jobs.jobs.iter().map(|(id, it)| {
            format!("{}={} ", id.name().unwrap(), it.definition.json.task["cmd"].as_str().unwrap())
        });
        let secret = state.documents.get(&DocumentKey::from(&key()));
        let source = state.source_of(&id("/shop"), None).unwrap();
        format!(
            "web={} {}key={} file={}",
            web.unwrap_or("-"),
            jobs.collect::<String>(),
            secret.map_or("-", |it| str::from_utf8(&it.value).unwrap()),
            source.as_ref().map_or("-", |it| &it.files["c.yaml"]),
        )
    }

    fn roll_back(&mut self, change: &Deploying) {
        self.group("/shop", GroupChange::Rollback(Moment::Before(change.version))).unwrap();
    }

    fn seeds(&self) -> [usize; 2] {
        ["/shop/seed", "/shop/index"].map(|it| self.runs(it))
    }
}

fn all(mark: char) -> String {
    format!("web={mark} report={mark} key={mark} file={mark}")
}

#[test]
fn every_rollback_takes_back_apps_jobs_secrets_and_files() {
    let mut world = cluster();
    let first = world.up(shop('a'));
    let second = world.up(Project { jobs: Some(vec![nightly("other", 'b')]), ..shop('b') });
    assert_eq!(world.parts(), "web=b other=b key=b file=b");
    assert_eq!(world.core.state.changes.len(), 2);
    let file = |at: &Deploying| world.core.state.source_of(&id("/shop"), Some(at.version)).unwrap();
    assert_eq!([file(&first), file(&second)], [shop('a').source, shop('b').source]);
    world.restart();
    world.roll_back(&second);
    assert_eq!((world.parts(), world.marks("/shop/web")), (all('a'), "a".to_owned()));

    world.holds_tasks = true;
    let third = world.up(shop('c'));
    assert_eq!(world.parts(), all('c'));
    world.restart();
    world.cancel(&third, false);
    assert_eq!(world.parts(), all('a'));
    world.assert_stored();
}

#[test]
fn a_crash_after_any_write_leaves_all_of_a_change_or_nothing() {
    let only_jobs = Project { group: shop('a').group, secrets: Default::default(), ..shop('b') };
    for (change, after) in [
        (up(shop('b')), all('b')),
        (up(only_jobs), "web=a report=b key=a file=b".to_owned()),
        (up(with_seeds('b')), "web=a index=b seed=b key=a file=a".to_owned()),
        (DOWN, "web=- key=- file=a".to_owned()),
    ] {
        let (mut outcomes, mut effects) = (Vec::new(), 0);
        loop {
            let mut world = cluster();
            world.up(shop('a'));
            world.crashes_after = Some(world.performed + effects);
            let has_answered = world.try_group("/shop", change.clone(), false).is_some();
            world.crashes_after = None;
            world.wait(3);
            world.restart();
            world.assert_stored();
            assert!(world.records.keys().all(|it| !it.contains("unapplied")));
            let mut jobs = world.core.state.jobs.jobs.values();
            assert!(jobs.all(|it| it.next_due.is_some() || it.definition.schedules.is_empty()));
            outcomes.push(world.parts());
            effects += 1;
            if has_answered {
                break;
            }
        }
        outcomes.dedup();
        assert_eq!(outcomes, [all('a'), after]);
    }
}

#[test]
fn a_refused_project_changes_nothing() {
    let mut world = cluster();
    world.up(shop('a'));
    world.put_job(json!({"id": "/other/next", "after": ["/shop/report"]})).unwrap();
    let (parts, records) = (world.parts(), world.records.clone());
    let lacking = json!({"task": {"secrets": {"k": {"source": "/shop/none"}}}});
    let with = |more| Some(vec![nightly("report", 'b'), more]);
    for (jobs, words) in [
        (with(job("a", 'b', json!({"after": ["b"]}))), "which is no job"),
        (with(job("a", 'b', json!({"dependencies": ["a"]}))), "cycl"),
        (with(job("a", 'b', lacking)), "/shop/none"),
        (with(job("web", 'b', json!({}))), "'/shop/web' is a"),
        (Some(Vec::new()), "'/other/next' waits for"),
    ] {
        let refusal = world.group("/shop", up(Project { jobs, ..shop('b') })).unwrap_err();
        assert!(refusal.to_string().contains(words), "{refusal}");
    }
    assert_eq!((world.parts(), &world.records), (parts, &records));
}

#[test]
fn a_failed_migration_takes_back_the_jobs_and_a_first_one_stays_to_be_read() {
    let mut world = cluster();
    world.up(with_migration('a'));
    world.end_run(MIGRATE, TaskState::Failed);
    assert_eq!((world.parts().as_str(), world.runs(MIGRATE)), ("web=- migrate=a key=a file=a", 1));

    world.up(with_migration('a'));
    world.end_run(MIGRATE, TaskState::Finished);
    assert_eq!((world.runs(MIGRATE), world.deployments().len()), (2, 0));
    world.up(with_migration('b'));
    world.try_group("/shop", up(with_migration('c')), true);
    world.wait(2);
    world.end_run(MIGRATE, TaskState::Failed);
    assert_eq!(world.parts(), "web=a migrate=a report=a key=a file=a");
    assert_eq!([world.marks("/shop/db"), world.marks("/shop/web")], ["c", "a"]);
    world.assert_stored();
}

#[test]
fn jobs_run_after_the_apps_one_at_a_time_and_once_whoever_leads() {
    let mut world = cluster();
    world.holds_tasks = true;
    let first = world.up(with_seeds('a'));
    assert!(world.core.state.preview(&id("/shop"), up(with_seeds('a'))).unwrap().is_empty);
    world.restart();
    assert_eq!(world.seeds(), [0, 0]);
    world.release();
    for (runs, job) in [([1, 0], "/shop/seed"), ([1, 1], "/shop/index")] {
        world.restart();
        world.wait(2);
        assert_eq!((world.seeds(), world.outcome(&first)), (runs, None));
        world.end_run(job, TaskState::Finished);
    }
    assert_eq!(world.outcome(&first), Some(Outcome::Succeeded));
    let records = world.records.clone();
    world.up(with_seeds('a'));
    assert_eq!(world.records, records);

    let second = world.up(with_seeds('b'));
    world.restart();
    world.end_run("/shop/seed", TaskState::Failed);
    assert!(
        matches!(world.outcome(&second), Some(Outcome::Failed(_, Some(it))) if it.kind == wire::changes::FailureKind::JobAfterApps)
    );
    assert_eq!((world.seeds(), world.deployments().len()), ([2, 1], 0));
    world.up(with_seeds('b'));
    assert_eq!(world.seeds(), [3, 1]);
}

#[test]
fn a_changed_secret_restarts_only_its_users_and_one_set_since_is_not_taken_back() {
    let mut world = cluster();
    let with_key = |value: Option<&'static str>| Project {
        group: apps([marked("/shop/db", 1, 'a'), web('a', json!({}))]),
        secrets: [(key(), value.map(Into::into))].into(),
        ..shop('a')
    };
    let tasks = |world: &World| ["/shop/db", "/shop/web"].map(|it| world.tasks_of(it, 'a'));
    world.up(with_key(Some("a")));
    let before = tasks(&world);
    world.up(with_key(None));
    assert_eq!(tasks(&world), before);
    let change = world.up(with_key(Some("b")));
    let after = tasks(&world);
    assert!(after[0] == before[0] && after[1] != before[1] && after[1].len() == 1);

    let (key, value, expected) = (DocumentKey::from(&key()), Some("c".into()), Expected::Any);
    world.send_request(|request| {
        Command::PutDocument(PutDocument { request, key, value, expected })
    });
    world.roll_back(&change);
    assert_eq!((world.parts().as_str(), tasks(&world)), ("web=a report=a key=c file=a", after));
}

#[test]
fn a_corrected_project_replaces_a_deployment_only_if_that_is_failing_and_keeps_its_order() {
    let mut world = cluster();
    let with_db = |mark| Project {
        group: apps([marked("/shop/db", 1, mark), web('a', json!({"dependencies": ["db"]}))]),
        ..shop('a')
    };
    world.holds_tasks = true;
    let first = world.up(with_db('a'));
    assert!(matches!(world.group("/shop", up(with_db('b'))), Err(Refusal::Locked(_))));

    world.set_state(&world.tasks_of("/shop/db", 'a')[0], TaskState::Failed);
    world.wait(1);
    assert!(matches!(world.put(marked("/shop/db", 1, 'b')), Err(Refusal::Locked(_))));
    let second = world.up(with_db('b'));
    assert_eq!(world.outcome(&first), Some(Outcome::Superseded));
    assert_eq!(world.marks("/shop/web"), "");
    (0..3).for_each(|_| world.release());
    assert_eq!([world.marks("/shop/db"), world.marks("/shop/web")], ["b", "a"]);
    assert_eq!(world.outcome(&second), Some(Outcome::Succeeded));
}

#[test]
fn only_the_projects_own_jobs_leave_with_its_file_and_one_can_become_an_app() {
    let mut world = cluster();
    let composed = json!({"labels": {OwnLabel::DockerDefaults.key(): "true"}});
    world.put_job(json!({"id": "/shop/own"})).unwrap();
    for name in ["gone", "web"] {
        world
            .put_job(json!({"id": format!("/shop/{name}"), "labels": composed["labels"]}))
            .unwrap();
    }
    assert!(world.group("/shop", up(shop('a'))).is_err(), "this is no compose file");
    let first = world.up(Project { group: apps([web('a', composed)]), ..shop('a') });
    assert_eq!(world.parts(), "web=a own=work report=a key=a file=a");
    assert_eq!(world.kinds(), [Kind::Update]);
    world.up(Project { jobs: None, ..shop('b') });
    assert_eq!(world.parts(), "web=b own=work report=a key=b file=b");

    world.roll_back(&first);
    assert!(world.parts().starts_with("web=- gone=work own=work web=work key=b"));
    assert!(world.live_tasks().is_empty());
    world.assert_stored();
}

#[test]
fn a_rollback_does_not_take_a_service_off_the_data_of_its_images_volume() {
    let db = |image: &str, instances, volumes: Value, labels: Value| {
        let container = json!({"docker": {"image": image}, "volumes": volumes});
        let more = json!({"container": container, "labels": labels});
        Project { group: apps([app("/shop/db", instances, more)]), ..Project::default() }
    };
    let place = json!([{"containerPath": "/data", "hostPath": "volume:db.data", "mode": "RW", "persistent": {"size": 100}}]);
    let mut world = cluster();
    world.up(db("old", 2, json!([]), json!({})));
    let labels = json!({wire::projects::IMAGE_VOLUMES_LABEL: r#"["/data"]"#});
    let first = world.up(db("new", 1, place, labels));
    let rollback = GroupChange::Rollback(Moment::Before(first.version));
    deploying(world.try_group("/shop", rollback, true).unwrap()).unwrap();
    let spec = &world.core.state.tree.get(&id("/shop/db")).unwrap().spec;
    assert_eq!((&*spec.workload().image().unwrap().image, spec.instances()), ("old", 1));
    assert_eq!(Vec::from_iter(spec.single_writer_volumes().iter().map(|it| it.0)), ["db.data"]);
    world.assert_stored();
}

#[test]
fn a_projects_files_outlast_its_changes_and_what_a_job_had_does_not() {
    let mut world = cluster();
    let root = Digest([1; 32]);
    let volume =
        json!({"containerPath": "/a", "hostPath": format!("files:a@{root}"), "mode": "RO"});
    let task = json!({"task": {"container": {"docker": {"image": "i"}, "volumes": [volume]}}});
    let old = job("report", 'a', task);
    let batch = [(old.id().clone(), Some(old))].into();
    let receipt = model::RecordWrite::delete("/none".to_owned());
    world.core.with_jobs(|jobs, cx| jobs.impose(cx, &batch, receipt));
    world.send(Command::Tick);
    world.up(shop('b'));
    world.restart();
    let is_kept = |world: &World| world.core.state.stored_specs().any(|it| it.roots().count() > 0);
    assert!(is_kept(&world));

    world.expire_changes();
    world.restart();
    assert_eq!((world.parts(), is_kept(&world)), (all('b'), false));
    assert_eq!(world.records.keys().filter(|it| it.contains("/changes/")).count(), 2);
}

#[test]
fn a_project_stops_and_starts_in_order_and_gets_its_numbers_back() {
    let project = |spare: u32| {
        let web = marked_with("/shop/web", 2, 'a', json!({"dependencies": ["/shop/db"]}));
        let group = apps([marked("/shop/db", 1, 'a'), web, marked("/shop/spare", spare, 'a')]);
        Project { group, ..shop(char::from_digit(spare, 10).unwrap()) }
    };
    let mut world = cluster();
    for spare in [1, 0] {
        world.up(project(spare));
    }
    let numbers =
        |world: &World| ["/shop/db", "/shop/web", "/shop/spare"].map(|it| world.marks(it).len());
    world.loses_kills = true;
    world.group("/shop", GroupChange::Act(Action::Stop)).unwrap();
    world.restart();
    let is_wanted = |app| world.instances(app).iter().all(|it| it.is_wanted());
    assert_eq!(["/shop/db", "/shop/web"].map(is_wanted), [true, false]);
    world.loses_kills = false;
    world.wait(120);
    assert_eq!(numbers(&world), [0, 0, 0]);
    world.group("/shop", GroupChange::Act(Action::Start)).unwrap();
    world.wait(10);
    assert_eq!(numbers(&world), [1, 2, 0], "the file has turned the third off");
    let before = world.live_tasks();
    world.group("/shop", GroupChange::Act(Action::Restart)).unwrap();
    world.wait(10);
    assert!(
        numbers(&world) == [1, 2, 0] && world.live_tasks().iter().all(|it| !before.contains(it))
    );
    world.group("/shop/spare", GroupChange::Act(Action::Start)).unwrap();
    world.wait(10);
    assert_eq!(numbers(&world), [1, 2, 1]);
    world.assert_stored();
}

#[test]
fn a_partial_project_leaves_the_other_apps_and_jobs_until_the_next_whole_one() {
    let mut world = cluster();
    world.up(shop('a'));
    let (group, jobs) = (apps([marked("/shop/db", 1, 'b')]), Some(vec![nightly("dump", 'b')]));
    world.up(Project { group, jobs, is_partial: true, ..shop('a') });
    assert_eq!(
        (world.parts(), world.marks("/shop/db")),
        ("web=a dump=b report=a key=a file=a".to_owned(), "b".to_owned())
    );
    world.up(shop('a'));
    assert_eq!((world.parts(), world.marks("/shop/db")), (all('a'), String::new()));
}

#[test]
fn down_stops_an_app_only_after_those_that_depend_on_it() {
    let mut world = cluster();
    world.up(with_migration('a'));
    world.end_run(MIGRATE, TaskState::Finished);
    world.loses_kills = true;
    world.group("/shop", DOWN).unwrap();
    world.restart();
    let is_wanted = |app| world.instances(app).iter().all(|it| it.is_wanted());
    assert_eq!(["/shop/db", "/shop/web"].map(is_wanted), [true, false]);

    world.loses_kills = false;
    world.wait(120);
    assert!(world.live_tasks().is_empty() && world.deployments().is_empty());
}

#[test]
fn the_same_project_starts_a_service_again_that_has_ended_and_no_other() {
    let mut world = cluster();
    let service = json!({"service": {"lifetime": {"restart": "no"}}});
    let group = apps([marked_with("/shop/seed", 1, 'a', service), web('a', json!({}))]);
    world.up(Project { group: group.clone(), ..shop('a') });
    let served = world.tasks_of("/shop/web", 'a');
    world.set_state(&world.tasks_of("/shop/seed", 'a')[0], TaskState::Finished);
    world.wait(30);
    assert_eq!(world.marks("/shop/seed"), "");

    world.up(Project { group, ..shop('a') });
    world.wait(30);
    assert_eq!(
        (world.marks("/shop/seed").as_str(), world.tasks_of("/shop/web", 'a')),
        ("a", served)
    );
}

#[test]
fn each_deploy_runs_a_migration_with_dockers_behaviour_before_the_dependants_that_have_ended() {
    let mut world = cluster();
    let project = || {
        let task =
            json!({"container": {"docker": {"image": "i"}}, "service": {"dockerDefaults": true}});
        let seed = json!({"dependencies": [MIGRATE], "service": {"lifetime": {"restart": "no"}}});
        let all =
            [marked_with("/shop/seed", 1, 'a', seed), web('a', json!({"dependencies": [MIGRATE]}))];
        let jobs = Some(vec![job("migrate", 'a', json!({"task": task}))]);
        Project { group: apps(all), jobs, run: vec![id(MIGRATE)], ..shop('a') }
    };
    world.up(project());
    world.end_run(MIGRATE, TaskState::Finished);
    world.wait(2);
    let served = world.tasks_of("/shop/web", 'a');
    let second = world.up(project());
    assert!(world.core.state.preview(&id("/shop"), up(project())).unwrap().is_empty);
    world.end_run(MIGRATE, TaskState::Finished);
    assert_eq!((world.runs(MIGRATE), world.outcome(&second)), (2, Some(Outcome::Succeeded)));

    world.set_state(&world.tasks_of("/shop/seed", 'a')[0], TaskState::Finished);
    world.wait(2);
    world.up(project());
    world.restart();
    world.wait(2);
    assert_eq!(world.marks("/shop/seed"), "");
    world.end_run(MIGRATE, TaskState::Finished);
    world.wait(2);
    assert_eq!((world.runs(MIGRATE), world.marks("/shop/seed").as_str()), (3, "a"));
    assert_eq!((world.tasks_of("/shop/web", 'a'), world.deployments().len()), (served, 0));
    assert_eq!(world.kinds()[1..], [Kind::Restart; 2]);
}

#[test]
fn a_corrected_migration_with_dockers_behaviour_replaces_the_run_that_hangs() {
    for (is_like_docker, mark, is_stopped) in
        [(true, 'b', true), (true, 'a', false), (false, 'b', false)]
    {
        let project = |mark, of_web| {
            let task = json!({"container": {"docker": {"image": "i"}}, "service": {"dockerDefaults": is_like_docker}});
            let group = apps([web(of_web, json!({"dependencies": [MIGRATE]}))]);
            let jobs = Some(vec![job("migrate", mark, json!({"task": task}))]);
            Project { group, jobs, run: vec![id(MIGRATE)], ..shop('a') }
        };
        let mut world = cluster();
        world.up(project('a', 'a'));
        world.launch_runs();
        world.try_group("/shop", up(project(mark, 'b')), true).unwrap();
        world.wait(2);
        let runs = Vec::from_iter(world.core.state.jobs.jobs[&id(MIGRATE)].active());
        assert_eq!(runs.len(), 2);
        assert_eq!(matches!(runs[0].phase, jobs_core::Phase::Stopping(_)), is_stopped, "{mark}");
    }
}

#[test]
fn down_and_up_finds_the_data_and_secrets_stay_while_a_volume_does() {
    let mut world = World::with_disks();
    let own = json!({"containerPath": "data", "persistent": {"size": 10}});
    let own = json!({"container": {"docker": {"image": "i"}, "volumes": [own]}});
    let group = apps([user("db", 1, &["data"]), app("/shop/own", 1, own)]);
    let project = up(Project { group, ..shop('a') });
    let held = |world: &World| {
        let sets = world.core.state.volumes.all().filter(|it| it.is_held());
        Vec::from_iter(sets.map(|it| it.volumes[0].uuid().to_owned()))
    };
    let change = |world: &mut World, change: &GroupChange| {
        deploying(world.try_group("/shop", change.clone(), false).unwrap()).unwrap();
        world.restart();
        (0..2).for_each(|_| world.rest());
        assert_eq!(world.deployments().len(), 0);
    };
    change(&mut world, &project);
    let data = held(&world);
    change(&mut world, &DOWN);
    assert_eq!((world.parts().as_str(), world.live_tasks().len()), ("web=- key=a file=a", 0));
    change(&mut world, &project);
    assert_eq!((data.len(), world.live_tasks().len()), (2, 2));
    assert_eq!(held(&world), data);

    for _ in 0..2 {
        change(&mut world, &DOWN_WITH_VOLUMES);
        assert_eq!((held(&world).len(), world.core.state.volumes.all().count()), (0, 2));
        assert_eq!(world.parts(), "web=- key=a file=a");
    }
    world.advance(world.settings.keep_volumes_for);
    (0..3).for_each(|_| world.rest());
    change(&mut world, &DOWN);
    assert!(world.core.state.documents.is_empty());
}
