//! Apps that sleep, alone and with their project.

use jobs_core::Request;
use model::TaskState;
use serde_json::{Value, json};

use super::operator::{apps, cluster, marked_with};
use super::world::{World, id, update};
use crate::command::{GroupChange, StatusUpdate};
use crate::health::Outcome;
use crate::project::Project;
use crate::run_spec::RunSpec;
use crate::{Command, render};

const WEB: &str = "/p/web";
const DB: &str = "/p/db";

fn on_host(app: &str, mark: char, mut more: Value) -> RunSpec {
    (more["container"], more["networks"]) = (Value::Null, json!([{"mode": "host"}]));
    more["cmd"] = "serve".into();
    marked_with(app, 1, mark, more)
}

fn alone(mark: char) -> RunSpec {
    on_host(WEB, mark, json!({"autoscale": {"min": 0, "max": 3, "requestsInFlight": 10}}))
}

/// `restart` says what follows the end of `/p/setup`.
fn project(mark: char, restart: &str) -> GroupChange {
    let member = |app, mark, lifetime: Value, mut more: Value| {
        more["service"] = json!({"sleepAfterSeconds": 60, "lifetime": lifetime});
        on_host(app, mark, more)
    };
    let check = json!({"healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}}]});
    let all = [
        member(DB, 'd', json!({"patientCheck": {"retries": 3, "startIntervalSeconds": 5}}), check),
        member("/p/setup", 's', json!({"restart": restart}), json!({})),
        member(WEB, mark, json!({"dependsOn": {"db": "healthy"}}), json!({"dependencies": [DB]})),
    ];
    GroupChange::Up(Box::new(Project { group: apps(all), ..Project::default() }))
}

fn listening() -> World {
    let mut world = cluster();
    world.probe_result = Some(Outcome::Connected);
    world
}

impl World {
    fn make_asleep(&mut self, app: &str, is_asleep: bool) {
        self.send_request(|request| Command::SetAsleep { request, apps: vec![id(app)], is_asleep });
        self.wait(2);
    }

    fn targets(&self) -> usize {
        render::app_routes(&self.core.state, &id(WEB)).unwrap().ports[0].targets.len()
    }

    fn says(&mut self, app: &str, mark: char, state: TaskState, healthy: Option<bool>) {
        let task = self.tasks_of(app, mark)[0].clone();
        self.tasks.get_mut(&task).unwrap().state = state;
        let status = StatusUpdate { healthy, ..update(&task, &self.tasks[&task].agent, state) };
        self.send(Command::StatusUpdate(status));
        self.wait(2);
    }

    fn database_is_healthy(&mut self) {
        self.says(DB, 'd', TaskState::Running, Some(true));
    }
}

#[test]
fn an_app_sleeps_through_a_failover_and_gets_requests_once_its_port_is_open() {
    let mut world = listening();
    world.deploy(alone('a'));
    let version = world.core.state.root_version;
    world.make_asleep(WEB, true);
    world.restart();
    world.wait(60);
    assert!(world.live_tasks().is_empty() && world.core.state.apps[&id(WEB)].wanted() == 0);
    world.probe_result = Some(Outcome::Failed("refused".to_owned()));
    world.make_asleep(WEB, false);
    assert_eq!((world.live_tasks().len(), world.targets()), (1, 0));
    world.restart();
    world.wait(2);
    assert_eq!(world.targets(), 0, "the new leader has forgotten the wait");
    world.probe_result = Some(Outcome::Connected);
    world.wait(1);
    assert_eq!((world.targets(), world.core.state.root_version), (1, version));
    world.assert_stored();
}

#[test]
fn a_deploy_wakes_an_app_until_the_new_version_is_proven_but_no_request_wakes_a_suspended_one() {
    let mut world = listening();
    world.deploy(alone('a'));
    world.make_asleep(WEB, true);
    world.probe_result = Some(Outcome::Failed("refused".to_owned()));
    world.deploy(alone('b'));
    world.make_asleep(WEB, true);
    assert_eq!((world.marks(WEB), world.deployments().len()), ("b".to_owned(), 1));
    world.probe_result = Some(Outcome::Connected);
    world.wait(1);
    world.make_asleep(WEB, true);
    assert!(world.deployments().is_empty() && world.core.state.is_asleep(&id(WEB)));
    world.scale(WEB, 0).unwrap();
    world.restart();
    world.make_asleep(WEB, false);
    assert!(world.live_tasks().is_empty() && !world.core.state.is_asleep(&id(WEB)));
    assert!(
        !render::app_routes(&world.core.state, &id(WEB)).unwrap().sleeps,
        "its requests would be held"
    );
}

fn sleeping_project(restart: &str) -> World {
    let mut world = listening();
    world.group("/p", project('a', restart)).unwrap();
    world.wait(2);
    world.database_is_healthy();
    world.says("/p/setup", 's', TaskState::Finished, None);
    assert!(world.deployments().is_empty());
    world.make_asleep(DB, true);
    assert!(world.live_tasks().is_empty());
    world
}

#[test]
fn a_project_wakes_in_the_order_of_its_dependencies_without_what_has_ended() {
    let mut world = sleeping_project("no");
    world.make_asleep(WEB, false);
    world.restart();
    world.wait(10);
    assert_eq!((world.marks(DB), world.live_tasks().len()), ("d".to_owned(), 1));
    world.database_is_healthy();
    assert_eq!((world.targets(), world.live_tasks().len()), (1, 2));
}

#[test]
fn a_run_wakes_the_project_and_starts_once_what_it_depends_on_is_healthy() {
    let own = json!({"id": "/p/dump", "task": {"service": {"lifetime": {"dependsOn": {"db": "healthy"}}}}});
    for job in [own, json!({"id": "/p/dump", "oneOff": WEB})] {
        let mut world = sleeping_project("no");
        world.put_job(job.clone()).unwrap();
        if job["oneOff"].is_null() {
            world
                .ask_jobs(Request::Run { job: id("/p/dump"), user: None, arguments: None })
                .unwrap();
        }
        let attempts = |world: &mut World| {
            world.wait(2);
            world.launch_runs();
            world.core.state.jobs.jobs[&id("/p/dump")].active().next().unwrap().attempts.len()
        };
        assert_eq!((attempts(&mut world), world.marks(DB)), (0, "d".to_owned()), "{job}");
        world.database_is_healthy();
        assert_eq!(attempts(&mut world), 1, "{job}");
    }
}

#[test]
fn a_deploy_wakes_the_whole_project_in_order_unless_it_changes_nothing() {
    let mut world = sleeping_project("always");
    world.group("/p", project('a', "always")).unwrap();
    world.wait(2);
    assert!(world.live_tasks().is_empty());
    world.group("/p", project('b', "always")).unwrap();
    world.wait(10);
    assert_eq!([DB, WEB].map(|it| world.marks(it)), ["d", ""]);
    world.database_is_healthy();
    assert_eq!((world.marks(WEB), world.deployments().len()), ("b".to_owned(), 0));
}

#[test]
fn an_app_does_not_sleep_alone_while_another_depends_on_it_whichever_comes_first() {
    let worker = || marked_with("/p/worker", 1, 'w', json!({"dependencies": [WEB]}));
    for [first, second] in [[alone('a'), worker()], [worker(), alone('a')]] {
        let mut world = listening();
        world.deploy(first);
        let refusal = world.put(second).unwrap_err().to_string();
        assert!(
            refusal.contains("'/p/web' cannot sleep, since '/p/worker' depends on it"),
            "{refusal}"
        );
    }
}
