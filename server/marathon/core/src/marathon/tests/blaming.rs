//! What counts against an app or a canary, and what a lost machine explains.

use model::cause::EndCause;
use model::{TaskId, TaskState};
use serde_json::{Value, json};
use wire::changes::{Failure, FailureKind};

use super::operator::{canary, cluster, marked_with};
use super::world::{World, app, healthy, id, update, world};
use crate::change::Outcome;
use crate::command::{Command, StatusUpdate};
use crate::effect::Deploying;
use crate::health;
use crate::snapshot::App;

const KILLED: &str = "Container exited with status 137";

impl World {
    /// Has the agent report the end of a task, with a message that blames its program.
    fn ends(&mut self, task: &TaskId, state: TaskState, cause: Option<EndCause>) {
        let ended = self.tasks.get_mut(task).unwrap();
        ended.state = state;
        let (plain, message) = (update(task, &ended.agent, state), Some(KILLED.to_owned()));
        self.send(Command::StatusUpdate(StatusUpdate { cause, message, ..plain }));
        self.settle();
    }

    fn only_app(&self) -> App {
        App::clone(&self.core.state.apps[&id("/a")])
    }

    #[track_caller]
    fn assert_blameless(&self) {
        let app = self.only_app();
        assert_eq!((app.last_failure, app.failures), (None, 0));
        assert!(app.setbacks.iter().all(|it| it.is_loss()), "{:?}", app.setbacks);
    }

    /// Lets the probes of `task` go unanswered for some seconds, and all others pass.
    fn silence(&mut self, task: &TaskId, seconds: u64) {
        let run = self.core.state.instance_of_task(task).unwrap().run.clone().unwrap();
        self.probe_result = None;
        for _ in 0..seconds {
            self.wait(1);
            for probe in std::mem::take(&mut self.probes) {
                let is_silent = probe.host == *run.host && run.ports.contains(&probe.port);
                let unanswered = health::Outcome::Failed("no answer".to_owned());
                let outcome = if is_silent { unanswered } else { healthy() };
                self.send(Command::Probed { probe: probe.id, outcome });
            }
        }
        self.probe_result = Some(healthy());
    }
}

fn checked() -> Value {
    json!({"healthChecks": [{"intervalSeconds": 2, "timeoutSeconds": 1, "maxConsecutiveFailures": 1}]})
}

/// A canary that waits for its promotion, with its task and its agent.
fn holding_canary(more: Value) -> (World, Deploying, TaskId, String) {
    let mut world = cluster();
    world.deploy(marked_with("/a", 2, 'a', more.clone()));
    world.wait(5);
    world.set_strategy("/a", canary(&[(0.5, None)]));
    let upgrade = world.deploy(marked_with("/a", 2, 'b', more));
    world.wait(5);
    let task = world.tasks_of("/a", 'b').remove(0);
    let agent = world.tasks[&task].agent.to_string();
    (world, upgrade, task, agent)
}

fn waits_for_its_agent() -> Value {
    json!({"unreachableStrategy": "disabled"})
}

#[test]
fn a_task_that_went_with_its_machine_is_replaced_at_once_and_is_no_failure() {
    for (state, is_declared) in
        [(TaskState::Failed, false), (TaskState::Failed, true), (TaskState::Finished, false)]
    {
        let mut world = world(1);
        world.create(app("/a", 1, waits_for_its_agent())).unwrap();
        world.settle();
        let task = world.live_tasks().remove(0);
        if is_declared {
            world.lose_agent("S0");
            world.set_reachable("S0", true);
        }
        world.ends(&task, state, Some(EndCause::MachineLost));
        world.assert_blameless();
        assert_eq!(world.only_app().setbacks.len(), 1);
        assert_eq!(world.live_tasks().len(), 1, "there is no back-off");
    }
}

#[test]
fn a_crash_while_the_agent_was_away_counts() {
    for cause in [Some(EndCause::Exited(137)), None] {
        let mut world = world(1);
        world.create(app("/a", 1, waits_for_its_agent())).unwrap();
        world.settle();
        let task = world.live_tasks().remove(0);
        world.lose_agent("S0");
        world.set_reachable("S0", true);
        world.ends(&task, TaskState::Failed, cause);
        let app = world.only_app();
        assert_eq!(app.last_failure.unwrap().cause, Some(EndCause::Exited(137)));
        assert_eq!((app.failures, world.live_tasks().len()), (1, 0));
    }
}

#[test]
fn the_named_cause_outranks_the_message_and_outlasts_a_failover() {
    let mut world = world(1);
    world.create(app("/a", 1, json!({}))).unwrap();
    world.settle();
    world.ends(&world.live_tasks()[0], TaskState::Failed, Some(EndCause::OutOfMemory));
    world.restart();
    let failure = world.only_app().last_failure.unwrap();
    assert_eq!((&*failure.message, &failure.cause), (KILLED, &Some(EndCause::OutOfMemory)));
}

#[test]
fn exits_failed_launches_and_health_kills_are_counted_once_each() {
    let mut world = world(1);
    world.create(app("/a", 1, checked())).unwrap();
    for state in [TaskState::Failed, TaskState::Finished, TaskState::Error, TaskState::Killed] {
        world.wait(10);
        world.ends(&world.live_tasks()[0], state, None);
    }
    world.wait(10);
    assert_eq!(world.only_app().failures, 3);
    world.silence(&world.live_tasks()[0], 4);
    world.wait(10);
    assert_eq!(world.only_app().failures, 4);
}

#[test]
fn a_canary_outlasts_a_reboot_of_its_machine() {
    for state in [TaskState::Failed, TaskState::Finished] {
        let (mut world, upgrade, task, _) = holding_canary(json!({}));
        world.ends(&task, state, Some(EndCause::MachineLost));
        world.wait(100);
        assert_eq!((world.marks("/a").as_str(), world.outcome(&upgrade)), ("ab", None));
    }
}

#[test]
fn probes_of_a_silent_machine_count_neither_against_an_app_nor_against_its_canary() {
    for comes_back_in_time in [false, true] {
        let (mut world, upgrade, task, agent) = holding_canary(checked());
        world.set_reachable(&agent, false);
        world.silence(&task, 14);
        if comes_back_in_time {
            world.set_reachable(&agent, true);
            world.ends(&task, TaskState::Failed, Some(EndCause::MachineLost));
        } else {
            world.lose_agent(&agent);
        }
        world.wait(100);
        assert_eq!((world.marks("/a").as_str(), world.outcome(&upgrade)), ("ab", None));
        world.assert_blameless();
    }
}

#[test]
fn a_kill_that_was_ordered_while_the_machine_was_cut_off_is_no_failure() {
    let mut more = checked();
    more["unreachableStrategy"] = json!("disabled");
    let (mut world, upgrade, task, agent) = holding_canary(more);
    world.set_reachable(&agent, false);
    world.silence(&task, 14);
    world.lose_agent(&agent);
    world.return_agent(&agent);
    world.wait(100);
    assert_eq!((world.marks("/a").as_str(), world.outcome(&upgrade)), ("ab", None));
    world.assert_blameless();
}

#[test]
fn a_canary_that_does_not_answer_on_a_live_machine_is_rolled_back_with_its_cause() {
    let (mut world, upgrade, task, _) = holding_canary(checked());
    world.silence(&task, 3);
    world.wait(1);
    world.restart();
    let Some(Outcome::Failed(_, Some(failure))) = world.outcome(&upgrade) else { panic!() };
    let (host, task_cause) = (failure.host.clone(), Some("unhealthy:no answer".to_owned()));
    assert_eq!(
        *failure,
        Failure { host, task_cause, ..Failure::new(FailureKind::Unhealthy, "/a") }
    );
}

#[test]
fn the_time_for_a_stage_begins_anew_when_the_machine_is_back() {
    let (mut world, upgrade, task, agent) = holding_canary(waits_for_its_agent());
    world.lose_agent(&agent);
    world.wait(230);
    assert_eq!(world.outcome(&upgrade), None);
    world.holds_tasks = true;
    world.set_reachable(&agent, true);
    world.ends(&task, TaskState::Failed, Some(EndCause::MachineLost));
    world.wait(50);
    assert_eq!(world.outcome(&upgrade), None);
    world.wait(80);
    assert!(matches!(world.outcome(&upgrade), Some(Outcome::Failed(..))));
}
