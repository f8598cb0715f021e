//! Deployments that wait for jobs.

use std::sync::Arc;

use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition, Expected, Request};
use model::{Role, TaskState, Timestamp};
use serde_json::{Value, json};

use super::operator::{apps, cluster, marked, marked_with};
use super::world::{World, id, update};
use crate::Command;
use crate::change::Outcome;
use crate::command::AppChange;
use crate::effect::{Deploying, Refusal, Reply};

const JOB: &str = "/shop/migrate";

impl World {
    pub(super) fn ask_jobs(&mut self, change: Request) -> Result<(), Refusal> {
        let reply = self.send_request(|request| Command::Job { request, change });
        if let Some(Reply::Refused(refusal)) = reply { Err(refusal) } else { Ok(()) }
    }

    pub(super) fn put_job(&mut self, mut json: Value) -> Result<(), Refusal> {
        json["task"]["cmd"] = json!("work");
        let defaults = Defaults { role: Role::any(), network: None };
        let definition = Arc::new(
            Definition::parse(typed(&json).unwrap(), defaults, Timestamp::default()).unwrap(),
        );
        let old = self.core.state.jobs.jobs.get(definition.id());
        let expected = old.map_or(Expected::Absent, |it| Expected::Version(it.version()));
        self.ask_jobs(Request::Put { definition, expected })
    }

    pub(super) fn runs(&self, job: &str) -> usize {
        self.core.state.jobs.jobs[&id(job)].runs.len()
    }

    pub(super) fn launch_runs(&mut self) {
        let subscribed = Command::Subscribed { framework: "J".into(), master: String::new() };
        for command in [subscribed, Command::Offers(self.possible_offers())] {
            self.send(Command::ForJobs(Box::new(command)));
        }
    }

    /// Launches the run that waits, and ends its task.
    pub(super) fn end_run(&mut self, job: &str, state: TaskState) {
        self.launch_runs();
        let run = self.core.state.jobs.jobs[&id(job)].active().next().unwrap();
        let attempt = run.attempts.last().unwrap();
        let mut ended = update(&attempt.task, &attempt.agent, state);
        ended.uuid = Some(Arc::from([1]));
        self.send(Command::ForJobs(Box::new(Command::StatusUpdate(ended))));
        self.wait(2);
    }

    fn deploy_shop(&mut self, mark: char) -> Deploying {
        let web = marked_with("/shop/web", 1, mark, json!({"dependencies": [JOB]}));
        self.deploy_group("/shop", apps([marked("/shop/db", 1, mark), web]))
    }

    /// The version of the database, the number of migrations, and the version of the web server.
    fn shop(&self) -> String {
        format!("{} {} {}", self.marks("/shop/db"), self.runs(JOB), self.marks("/shop/web"))
    }
}

fn with_shop() -> World {
    let mut world = cluster();
    world.put_job(json!({"id": JOB, "dependencies": ["db"]})).unwrap();
    world.deploy_shop('a');
    world.end_run(JOB, TaskState::Finished);
    assert_eq!(world.shop(), "a 1 a");
    world
}

#[test]
fn a_migration_runs_once_between_its_database_and_its_app_whoever_leads() {
    let mut world = with_shop();
    world.holds_tasks = true;
    let upgrade = world.deploy_shop('b');
    assert_eq!(world.shop(), "ab 1 a");

    world.holds_tasks = false;
    world.set_state(&world.tasks_of("/shop/db", 'b')[0], TaskState::Running);
    for _ in 0..2 {
        world.wait(60);
        assert_eq!(world.shop(), "b 2 a");
        world.restart();
    }
    world.end_run(JOB, TaskState::Finished);

    assert_eq!(world.shop(), "b 2 b");
    assert_eq!(world.outcome(&upgrade), Some(Outcome::Succeeded));
}

#[test]
fn a_failed_migration_stops_the_deployment_and_the_next_tries_again() {
    let mut world = with_shop();
    let (served, upgrade) = (world.tasks_of("/shop/web", 'a'), world.deploy_shop('b'));
    world.end_run(JOB, TaskState::Failed);

    assert!(
        matches!(world.outcome(&upgrade), Some(Outcome::Failed(why, _)) if why.contains("/shop/migrate did not succeed in run #2"))
    );
    assert_eq!((world.shop().as_str(), world.tasks_of("/shop/web", 'a')), ("b 2 a", served));
    assert_eq!(world.deployments().len(), 0);

    world.deploy_shop('b');
    world.end_run(JOB, TaskState::Finished);
    assert_eq!(world.shop(), "b 3 b");
}

#[test]
fn a_task_that_fails_during_the_wait_comes_back_in_the_old_version() {
    let mut world = with_shop();
    world.deploy_shop('b');
    world.set_state(&world.tasks_of("/shop/web", 'a')[0], TaskState::Failed);
    world.wait(60);

    assert_eq!(world.shop(), "b 2 a");
}

#[test]
fn scaling_and_rolling_back_run_no_job() {
    let mut world = with_shop();
    world.scale("/shop/web", 2).unwrap();
    world.wait(2);
    assert_eq!(world.shop(), "a 1 aa");

    let upgrade = world.deploy_shop('b');
    world.cancel(&upgrade, false);
    world.wait(2);
    assert_eq!(world.shop(), "a 2 aa");
}

#[test]
fn jobs_that_depend_on_jobs_take_turns() {
    let mut world = with_shop();
    world.put_job(json!({"id": "/shop/dump", "dependencies": ["db"]})).unwrap();
    world.put_job(json!({"id": JOB, "dependencies": ["dump"]})).unwrap();
    world.deploy_shop('b');
    for (before, job) in [("b 1 a", "/shop/dump"), ("b 2 a", JOB)] {
        assert_eq!(world.shop(), before);
        world.end_run(job, TaskState::Finished);
    }

    assert_eq!(world.shop(), "b 2 b");
}

#[test]
fn jobs_and_apps_cannot_contradict_each_other() {
    let mut world = with_shop();
    let records = world.records.clone();
    for (outcome, words) in [
        (world.put_job(json!({"id": "/shop/db"})), "is an app"),
        (world.create(marked(JOB, 1, 'a')).map(drop), "is a job"),
        (world.put_job(json!({"id": JOB, "dependencies": ["web"]})), "cycl"),
        (
            world.put(marked_with("/shop/db", 1, 'a', json!({"dependencies": [JOB]}))).map(drop),
            "cycl",
        ),
        (
            world.ask_jobs(Request::Remove { job: id(JOB), stops_runs: true }),
            "'/shop/web' waits for",
        ),
    ] {
        let refusal = outcome.unwrap_err().to_string();
        assert!(refusal.contains(words), "{refusal}");
    }
    assert_eq!(world.records, records);
}

#[test]
fn no_forced_change_gets_an_upgrade_past_its_job() {
    let (app, spec) = (
        id("/shop/web"),
        Box::new(marked_with("/shop/web", 1, 'c', json!({"dependencies": [JOB]}))),
    );
    for change in [
        AppChange::Restart(app.clone()),
        AppChange::Scale { app, instances: 2 },
        AppChange::Put { spec, based_on: None },
        AppChange::Restart(id("/shop/db")),
    ] {
        for (mut world, left) in [(with_shop(), "a"), (cluster(), "")] {
            world.put_job(json!({"id": JOB, "dependencies": ["db"]})).unwrap();
            world.deploy_shop('b');
            world.change(vec![change.clone()], true).unwrap();
            world.restart();
            world.wait(9);
            world.end_run(JOB, TaskState::Failed);
            world.wait(9);

            assert_eq!(
                (world.marks("/shop/web").as_str(), world.deployments().len()),
                (left, 0),
                "{change:?}"
            );
        }
    }
}
