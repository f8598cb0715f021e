//! Services: what follows an exit, what a patient check holds back, and the order of starts.

use model::TaskState;
use serde_json::{Value, json};

use super::operator::{apps, cluster, marked_with};
use super::world::{World, id, update};
use crate::Command;
use crate::change::{Kind, Outcome};
use crate::command::{AfterKill, AppChange, GroupChange, StatusUpdate, TaskSelection};
use crate::instance::Condition;
use crate::project::Project;
use crate::run_spec::RunSpec;

fn service(app: &str, mark: char, restart: &str, mut more: Value) -> RunSpec {
    let needs = more.as_object_mut().unwrap().remove("needs").unwrap_or(json!({}));
    let names = needs.as_object().unwrap().keys().map(|it| format!("/p/{it}"));
    let jobs = more["dependencies"].as_array().cloned().unwrap_or_default();
    more["dependencies"] = names.map(Value::from).chain(jobs).collect();
    more["service"]["lifetime"] = json!({"restart": restart, "dependsOn": needs});
    if more["healthChecks"].is_array() {
        more["service"]["lifetime"]["patientCheck"] =
            json!({"retries": 3, "startIntervalSeconds": 5});
    }
    marked_with(app, 1, mark, more)
}

fn checked(app: &str, mark: char, mut more: Value) -> RunSpec {
    more["healthChecks"] = json!([{"protocol": "COMMAND", "command": {"value": "true"}}]);
    service(app, mark, "always", more)
}

fn with(restart: &str) -> World {
    let mut world = cluster();
    world.deploy(service("/p/a", 'a', restart, json!({})));
    world
}

impl World {
    fn update_of(&self, app: &str, mark: char, state: TaskState) -> StatusUpdate {
        let task = &self.tasks_of(app, mark)[0];
        update(task, &self.tasks[task].agent, state)
    }

    /// Ends the task of `/p/a` that has this mark.
    fn end_as(&mut self, mark: char, state: TaskState, message: &str) {
        let ended = StatusUpdate {
            message: Some(message.to_owned()),
            ..self.update_of("/p/a", mark, state)
        };
        self.tasks.get_mut(&ended.task).unwrap().state = state;
        self.send(Command::StatusUpdate(ended));
    }

    fn exit_with(&mut self, status: u8) {
        let state = if status == 0 { TaskState::Finished } else { TaskState::Failed };
        self.end_as('a', state, &format!("Container exited with status {status}"));
        self.wait(8);
    }

    fn check_finds(&mut self, app: &str, mark: char, is_healthy: bool) {
        let status = self.update_of(app, mark, TaskState::Running);
        self.send(Command::StatusUpdate(StatusUpdate { healthy: Some(is_healthy), ..status }));
        self.wait(2);
    }

    fn has_ended(&self) -> bool {
        let state = &self.core.state;
        let has_ended = state.apps[&id("/p/a")].counts.ended > 0;
        assert_eq!(has_ended, self.live_tasks().is_empty());
        assert!(state.queue.is_empty() && state.deployments.is_empty());
        has_ended
    }

    fn obstacle(&self, app: &str) -> Option<String> {
        self.core.state.obstacle_of(&id(app)).map(ToString::to_string)
    }
}

#[test]
fn the_exit_status_and_restart_decide_whether_a_service_has_ended_whoever_leads() {
    for (restart, statuses, ends) in [
        ("no", &[0][..], true),
        ("no", &[3], true),
        ("on-failure", &[1, 1, 1, 1], false),
        ("on-failure", &[1, 0], true),
        ("on-failure:2", &[1, 1], false),
        ("on-failure:2", &[1, 1, 1], true),
        ("always", &[0, 1, 0], false),
    ] {
        let mut world = with(restart);
        for status in statuses {
            assert!(!world.has_ended(), "{restart}");
            world.exit_with(*status);
            world.restart();
            world.wait(2);
        }
        assert_eq!(world.has_ended(), ends, "{restart} {statuses:?}");
    }
}

#[test]
fn an_exit_counts_once_wherever_the_leader_crashes() {
    for effects in 0..5 {
        let mut world = with("on-failure:1");
        for has_ended in [false, true] {
            let first = world.update_of("/p/a", 'a', TaskState::Failed);
            let failed =
                StatusUpdate { message: Some("Container exited with status 1".into()), ..first };
            world.tasks.get_mut(&failed.task).unwrap().state = TaskState::Failed;
            world.crashes_after = Some(world.performed + effects);
            world.send(Command::StatusUpdate(failed.clone()));
            world.crashes_after = None;
            world.send(Command::StatusUpdate(failed));
            world.wait(8);
            assert_eq!(world.has_ended(), has_ended, "after {effects} effects");
        }
    }
}

#[test]
fn a_kill_a_lost_machine_or_a_failed_launch_ends_no_service() {
    let events: [fn(&mut World); 5] = [
        |it| {
            drop(it.kill(TaskSelection::OfApp { app: id("/p/a"), host: None }, AfterKill::Relaunch))
        },
        |it| {
            it.loses_kills = true;
            it.kill(TaskSelection::OfApp { app: id("/p/a"), host: None }, AfterKill::Relaunch);
            it.end_as('a', TaskState::Finished, "Container exited with status 0");
        },
        |it| it.lose_agent(it.instances("/p/a")[0].agent().unwrap().clone().as_str()),
        |it| it.end_as('a', TaskState::Failed, "The machine was rebooted"),
        |it| {
            it.end_as(
                'a',
                TaskState::Failed,
                "Failed to launch container: tar exited with status 2",
            )
        },
    ];
    for (number, event) in events.into_iter().enumerate() {
        let mut world = with("no");
        let first = world.tasks_of("/p/a", 'a');
        event(&mut world);
        world.wait(8);
        assert_eq!(world.conditions("/p/a"), [Condition::Running], "{number}");
        assert_ne!(world.tasks_of("/p/a", 'a'), first, "{number}");
    }
}

#[test]
fn a_restart_a_new_version_or_scaling_starts_an_ended_service_again() {
    let newer = Box::new(service("/p/a", 'b', "no", json!({})));
    for (change, marks) in [
        (AppChange::Restart(id("/p/a")), "a"),
        (AppChange::Put { spec: newer, based_on: None }, "b"),
        (AppChange::Scale { app: id("/p/a"), instances: 2 }, "aa"),
        (AppChange::Delete(id("/p/a")), ""),
    ] {
        let mut world = with("no");
        world.exit_with(0);
        world.change(vec![change], false).unwrap();
        world.wait(2);
        assert_eq!((&*world.marks("/p/a"), world.deployments().len()), (marks, 0));
        assert!(world.records.keys().all(|it| !it.contains("/exits/")), "{marks}");
    }
}

#[test]
fn a_second_deploy_starts_what_has_ended_and_nothing_else() {
    let mut world = cluster();
    let up = |world: &mut World| {
        let all = ["/p/a", "/p/db"].map(|it| service(it, 'a', "on-failure", json!({})));
        let project = Project { group: apps(all), ..Project::default() };
        world.group("/p", GroupChange::Up(Box::new(project))).unwrap();
        world.wait(8);
        (world.marks("/p/a"), world.tasks_of("/p/db", 'a'), world.tasks.len())
    };
    let (_, db, _) = up(&mut world);
    world.exit_with(0);
    assert_eq!(world.marks("/p/a"), "");
    for _ in 0..2 {
        assert_eq!(up(&mut world), ("a".to_owned(), db.clone(), 3));
    }
}

#[test]
fn a_second_deploy_leaves_the_replicas_that_still_run() {
    let mut world = cluster();
    let up = |world: &mut World| {
        let both = service("/p/a", 'a', "no", json!({})).with_instances(2);
        let project = Project { group: apps([both]), ..Project::default() };
        let deploying = world.group("/p", GroupChange::Up(Box::new(project))).unwrap();
        world.wait(8);
        assert_eq!(world.outcome(&deploying), Some(Outcome::Succeeded));
        assert_eq!(world.marks("/p/a"), "aa");
    };
    up(&mut world);
    world.exit_with(0);
    let running = world.live_tasks();
    up(&mut world);
    assert_eq!((running.len(), world.tasks.len()), (1, 3));
    assert!(world.live_tasks().contains(&running[0]));
    assert_eq!(world.kinds(), [Kind::Create, Kind::Restart]);
}

#[test]
fn a_deployment_finishes_with_a_service_that_ends_before_it_is_seen_running() {
    let mut world = cluster();
    world.holds_tasks = true;
    for mark in ['a', 'b'] {
        let deploying = world.deploy(service("/p/a", mark, "on-failure", json!({})));
        world.end_as(mark, TaskState::Finished, "");
        world.wait(2);
        assert_eq!(world.outcome(&deploying), Some(Outcome::Succeeded));
        assert!(world.has_ended());
    }
}

#[test]
fn a_service_on_every_agent_ends_once_on_each() {
    let mut world = cluster();
    world.lists_agents = true;
    world.list_agents();
    world.deploy(service("/p/a", 'a', "no", json!({"onEveryAgent": true})));
    world.live_tasks().iter().for_each(|it| world.set_state(it, TaskState::Finished));
    world.wait(30);
    assert!(world.has_ended());
    assert_eq!(world.tasks.len(), 3);
}

#[test]
fn the_back_off_of_a_service_begins_anew_after_a_good_run() {
    let mut world = with("always");
    for _ in 0..15 {
        world.wait(12);
        world.end_as('a', TaskState::Finished, "");
        let until = world.core.state.queue[&id("/p/a")].delayed_until.unwrap();
        assert_eq!(until.duration_since(world.now).as_secs(), 1);
    }
}

#[test]
fn a_check_that_has_never_passed_holds_back_only_those_who_ask_for_health() {
    let mut world = cluster();
    let needing = |app, needs: Value| service(app, 'a', "always", json!({"needs": needs}));
    let all = [
        checked("/p/db", 'a', json!({})),
        needing("/p/strict", json!({"db": "healthy"})),
        needing("/p/optional", json!({"db": "checked"})),
        needing("/p/plain", json!({"db": "started"})),
        needing("/p/third", json!({"plain": "started"})),
    ];
    let running = |world: &World| {
        ["db", "strict", "optional", "plain", "third"]
            .map(|it| world.marks(&format!("/p/{it}")).len())
    };
    world.holds_tasks = true;
    let deploying = world.deploy_group("/p", apps(all));
    assert_eq!(running(&world), [1, 0, 0, 0, 0]);
    world.holds_tasks = false;
    world.release();
    world.wait(8);
    assert_eq!((running(&world), world.obstacle("/p/strict")), ([1, 0, 0, 1, 1], None));
    world.restart();
    world.wait(2);
    assert_eq!(running(&world), [1, 0, 0, 1, 1]);
    world.check_finds("/p/db", 'a', false);
    assert_eq!(running(&world), [1, 0, 1, 1, 1]);
    assert_eq!(world.obstacle("/p/strict").as_deref(), Some("/p/db"));
    assert_eq!(world.traffic("/p/db").len(), 1, "it is not hidden");
    world.check_finds("/p/db", 'a', true);
    assert_eq!(running(&world), [1; 5]);
    assert_eq!(world.outcome(&deploying), Some(Outcome::Succeeded));
}

#[test]
fn a_restart_takes_along_those_that_ask_for_it_in_their_order() {
    let mut world = cluster();
    let following = |app, other: &str| {
        let more = json!({"needs": {other: "started"}, "service": {"restartsWith": {other: "1"}}});
        service(app, 'a', "always", more)
    };
    let all = [
        service("/p/db", 'a', "always", json!({})),
        following("/p/web", "db"),
        following("/p/proxy", "web"),
        service("/p/plain", 'a', "always", json!({"needs": {"db": "started"}})),
    ];
    world.deploy_group("/p", apps(all));
    world.wait(8);
    let names = ["/p/db", "/p/web", "/p/proxy", "/p/plain"];
    let before = names.map(|it| world.tasks_of(it, 'a'));
    let changed =
        |world: &World| [0, 1, 2, 3].map(|at| world.tasks_of(names[at], 'a') != before[at]);
    world.holds_tasks = true;
    let deploying = world.change(vec![AppChange::Restart(id("/p/db"))], false).unwrap();
    world.wait(2);
    assert_eq!(changed(&world), [true, false, false, false]);
    world.holds_tasks = false;
    world.release();
    world.wait(8);
    assert_eq!(changed(&world), [true, true, true, false]);
    assert_eq!(world.outcome(&deploying), Some(Outcome::Succeeded));
}

#[test]
fn a_job_that_asks_for_health_runs_only_then() {
    let mut world = cluster();
    let task = json!({"service": {"lifetime": {"dependsOn": {"db": "healthy"}}}});
    world.put_job(json!({"id": "/p/migrate", "dependencies": ["/p/db"], "task": task})).unwrap();
    let web = service("/p/web", 'a', "always", json!({"dependencies": ["/p/migrate"]}));
    world.deploy_group("/p", apps([checked("/p/db", 'a', json!({})), web]));
    world.check_finds("/p/db", 'a', false);
    assert_eq!((world.runs("/p/migrate"), world.obstacle("/p/db").is_some()), (0, true));
    world.check_finds("/p/db", 'a', true);
    assert_eq!((world.runs("/p/migrate"), &*world.marks("/p/web")), (1, ""));
}

#[test]
fn only_an_upgrade_from_a_healthy_version_waits_for_health() {
    let stops_first =
        json!({"upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}});
    for (more, meanwhile) in [(json!({}), "bc"), (stops_first, "c")] {
        let mut world = cluster();
        for mark in ['a', 'b'] {
            let deploying = world.deploy(checked("/p/a", mark, more.clone()));
            world.wait(8);
            assert_eq!(world.outcome(&deploying), Some(Outcome::Succeeded));
            assert_eq!(world.marks("/p/a"), mark.to_string());
        }
        world.check_finds("/p/a", 'b', true);
        let deploying = world.deploy(checked("/p/a", 'c', more));
        world.wait(8);
        world.check_finds("/p/a", 'c', false);
        assert_eq!((&*world.marks("/p/a"), world.outcome(&deploying)), (meanwhile, None));
        assert_eq!(world.obstacle("/p/a").as_deref(), Some("/p/a"));
        assert_eq!(String::from_iter(world.traffic("/p/a").iter().map(|it| it.0)), meanwhile[..1]);
        world.check_finds("/p/a", 'c', true);
        assert_eq!(
            (&*world.marks("/p/a"), world.outcome(&deploying)),
            ("c", Some(Outcome::Succeeded))
        );
    }
}

#[test]
fn a_successor_that_has_failed_for_good_leaves_the_old_instance_and_is_named() {
    let mut world = with("no");
    world.holds_tasks = true;
    let deploying = world.deploy(service("/p/a", 'b', "no", json!({})));
    assert_eq!(world.obstacle("/p/a"), None);
    world.end_as('b', TaskState::Failed, "Container exited with status 1");
    world.wait(8);
    assert_eq!((&*world.marks("/p/a"), world.outcome(&deploying)), ("a", None));
    assert_eq!(world.obstacle("/p/a").as_deref(), Some("/p/a"));
}

#[test]
fn the_last_instance_of_a_service_is_never_taken_out_of_traffic() {
    let mut world = cluster();
    world.deploy(checked("/p/a", 'a', json!({})).with_instances(2));
    assert_eq!(world.traffic("/p/a").len(), 2);
    world.check_finds("/p/a", 'a', true);
    assert_eq!(world.traffic("/p/a").len(), 1, "a healthy one is preferred");
    world.check_finds("/p/a", 'a', false);
    assert_eq!(world.traffic("/p/a").len(), 2);
}
