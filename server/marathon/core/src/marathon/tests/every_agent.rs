//! Apps that run on every agent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, TaskState};
use serde_json::{Value, json};

use super::operator::{canary, marked, marked_with};
use super::world::{World, id, world};
use crate::Command;
use crate::command::{AfterKill, Control, GroupChange, TaskSelection};
use crate::effect::{Call, Refusal, Reply};
use crate::forecast::Leaving;
use crate::queue::RejectReason;
use crate::roster::Agent;
use crate::run_spec::RunSpec;

impl World {
    /// Sends the roster as it is now.
    pub(super) fn list_agents(&mut self) {
        self.list_agents_as(|_| {});
    }

    fn list_agents_as(&mut self, change: fn(&mut Agent)) {
        let agents = self.roster_as(change);
        self.send(Command::AgentsListed { agents, is_complete: true });
    }

    fn roster_as(&self, change: impl Fn(&mut Agent)) -> Vec<(AgentId, Option<Agent>)> {
        let mut agents =
            BTreeMap::from_iter(self.core.state.roster.agents.keys().map(|it| (it.clone(), None)));
        for offer in self.possible_offers() {
            let mut agent = Agent {
                host: offer.host,
                attributes: offer.attributes,
                is_deactivated: self.deactivated.contains(&offer.agent),
                is_emptying: false,
                address: None,
                presence: model::roster::Presence::Present,
                unavailability: offer.unavailability,
            };
            change(&mut agent);
            agents.insert(offer.agent, Some(agent));
        }
        agents.into_iter().collect()
    }

    /// The same, with the agents that make no offers because their machines do not answer.
    pub(super) fn list_all_agents_as(&mut self, change: impl Fn(&mut Agent)) {
        let was_reachable = self.is_reachable(&"S0".into());
        self.set_reachable("S0", true);
        let agents = self.roster_as(change);
        self.set_reachable("S0", was_reachable);
        self.send(Command::AgentsListed { agents, is_complete: true });
    }

    fn relist(&mut self) {
        self.list_agents();
        self.wait(2);
    }

    /// The marks of the live tasks of `/d`, agent by agent; `-` for an agent without any.
    fn layout(&self) -> String {
        let mut marks = BTreeMap::new();
        for call in &self.calls {
            let Call::Accept { launches, .. } = call else { continue };
            for launch in launches.iter().filter(|it| it.instance.app == id("/d")) {
                marks.insert(
                    launch.instance.run.as_ref().unwrap().lead(),
                    &*launch.definition.spec.workload().env["MARK"],
                );
            }
        }
        let on = |agent: &AgentId| {
            let there =
                self.tasks.iter().filter(|(_, it)| it.agent == *agent && !it.state.is_terminal());
            Some(String::from_iter(there.filter_map(|(task, _)| marks.get(task).copied())))
                .filter(|it| !it.is_empty())
        };
        Vec::from_iter(
            self.possible_offers().iter().map(|it| on(&it.agent).unwrap_or_else(|| "-".to_owned())),
        )
        .join(" ")
    }

    fn wanted(&self) -> u32 {
        self.core.state.apps[&id("/d")].wanted()
    }
}

fn everywhere(mark: char, mut more: Value) -> RunSpec {
    more["onEveryAgent"] = json!(true);
    marked_with("/d", 1, mark, more)
}

fn listed(agents: usize) -> World {
    let mut world = world(agents);
    (world.lists_agents, world.checks_capacity) = (true, false);
    world.relist();
    world
}

fn covered(agents: usize) -> World {
    let mut world = listed(agents);
    world.deploy(everywhere('a', json!({})));
    world
}

fn on_host(host: &str, mem: u32) -> RunSpec {
    marked_with("/big", 1, 'x', json!({"mem": mem, "constraints": [["hostname", "IS", host]]}))
}

#[test]
fn it_follows_the_agents_that_meet_its_constraints_without_a_deployment() {
    let mut world = listed(4);
    world.lose_agent("S2");
    world.relist();
    world.deploy(everywhere('a', json!({"constraints": [["rack", "IS", "r0"]]})));
    assert_eq!((&*world.layout(), world.wanted(), world.deployments().len()), ("a - -", 1, 0));
    world.return_agent("S2");
    world.relist();
    assert_eq!((&*world.layout(), world.wanted()), ("a - a -", 2));
    world.set_attributes("S0", "rack:r1");
    world.set_attributes("S1", "rack:r0;ekiden.lacks:docker");
    world.set_attributes("S3", "rack:r0");
    world.relist();
    assert_eq!(world.layout(), "- - a a");
    world.lose_agent("S3");
    world.relist();
    assert_eq!((world.instances("/d").len(), world.wanted(), world.kinds().len()), (1, 1, 1));
    assert!(world.core.state.queue.is_empty());
}

#[test]
fn an_agent_that_returns_gets_its_new_task_after_the_old_one_has_ended() {
    let mut world = covered(2);
    let old = world.live_tasks();
    world.lose_agent("S1");
    world.relist();
    world.loses_kills = true;
    world.return_agent("S1");
    world.relist();
    assert_eq!(world.live_tasks(), old);
    world.loses_kills = false;
    world.wait(60);
    assert_eq!((&*world.layout(), world.instances("/d").len()), ("a a", 2));
}

#[test]
fn an_upgrade_takes_as_many_agents_at_a_time_as_its_minimum_allows() {
    for (min, layout) in [(1.0, "b a a a"), (0.5, "b b a a"), (0.0, "b b b b")] {
        let mut world = covered(4);
        world.holds_tasks = true;
        world.deploy(everywhere('b', json!({"upgradeStrategy": {"minimumHealthCapacity": min}})));
        assert_eq!((&*world.layout(), world.deployments().len()), (layout, 1));
        world.holds_tasks = false;
        world.release();
        assert_eq!((&*world.layout(), world.deployments().len()), ("b b b b", 0));
    }
}

#[test]
fn a_rollback_replaces_only_what_the_upgrade_had_reached() {
    let mut world = covered(3);
    let before = world.live_tasks();
    let stuck = world.deploy(everywhere('b', json!({"mem": 5_000})));
    assert_eq!(world.layout(), "- a a");
    world.cancel(&stuck, false);
    world.wait(2);
    assert_eq!(world.layout(), "a a a");
    assert_eq!(world.live_tasks().iter().filter(|it| before.contains(it)).count(), 2);
}

#[test]
fn a_paused_upgrade_fills_gaps_with_the_old_version_and_a_stopped_one_stays_stopped() {
    let mut world = covered(3);
    let stuck = world.deploy(everywhere('b', json!({"mem": 5_000})));
    world.control(&stuck.id, Control::Pause);
    world.wait(2);
    assert_eq!(world.layout(), "a a a");
    world.cancel(&stuck, true);
    world.restart();
    world.wait(2);
    assert_eq!(world.layout(), "a a a");
}

#[test]
fn an_upgrade_survives_a_crash_after_any_effect() {
    for effects in 0.. {
        let mut world = covered(2);
        world.put(everywhere('b', json!({}))).unwrap();
        world.crashes_after = Some(world.performed + effects);
        world.wait(5);
        assert_eq!((&*world.layout(), world.deployments().len()), ("b b", 0), "{effects}");
        if world.crashes == 0 {
            break;
        }
    }
}

#[test]
fn an_ordinary_app_becomes_one_on_every_agent_and_back() {
    let mut world = listed(3);
    world.deploy(marked_with("/d", 3, 'a', json!({"constraints": [["hostname", "IS", "host0"]]})));
    world.holds_tasks = true;
    world.deploy(everywhere('b', json!({})));
    assert_eq!(world.layout(), "aa b b");
    world.holds_tasks = false;
    world.release();
    assert_eq!(world.layout(), "b b b");
    world.deploy(marked("/d", 2, 'c'));
    assert_eq!((&*world.marks("/d"), world.wanted()), ("cc", 2));
}

#[test]
fn it_leaves_a_drained_agent_after_everything_else() {
    let mut world = covered(2);
    world.deploy(marked("/web", 2, 'w'));
    world.holds_tasks = true;
    world.deactivated.insert("S0".into());
    world.drain("S0");
    world.relist();
    assert_eq!(world.layout(), "a a", "Marathon's other app is still there");
    world.list_agents_as(|it| it.is_emptying = it.is_deactivated);
    world.holds_tasks = false;
    world.release();
    assert_eq!(world.hosts("/web"), ["host1", "host1"]);
    assert_eq!((&*world.layout(), world.has_accepted()), ("a a", false), "another framework is");
    world.relist();
    assert_eq!((&*world.layout(), world.has_accepted(), world.wanted()), ("- a", true, 1));
    assert!(world.core.state.queue.is_empty());
}

#[test]
fn it_leaves_for_a_maintenance_window_and_returns_afterwards() {
    let mut world = covered(2);
    world.announce("S0", 10, Some(20));
    world.list_agents();
    for (seconds, layout, wanted) in [(5, "a a", 2), (10, "- a", 1), (20, "a a", 2)] {
        world.wait(seconds);
        assert_eq!((&*world.layout(), world.wanted()), (layout, wanted));
    }
}

#[test]
fn a_deactivated_agent_keeps_its_instance_and_is_upgraded_later() {
    let mut world = covered(2);
    world.deactivated.insert("S0".into());
    world.relist();
    world.deploy(everywhere('b', json!({})));
    assert_eq!((&*world.layout(), world.wanted(), world.deployments().len()), ("a b", 2, 0));
    world.deactivated.clear();
    world.relist();
    assert_eq!(world.layout(), "b b");
}

#[test]
fn a_full_agent_is_foreseen_and_waited_for() {
    let mut world = listed(3);
    world.deploy(on_host("host1", 1_000));
    let outlook = world.fit(&everywhere('a', json!({}))).outlook;
    assert_eq!((outlook.needed, outlook.placed(), &*outlook.unused[0].offer.host), (3, 2, "host1"));
    world.deploy(everywhere('a', json!({})));
    assert_eq!((&*world.layout(), world.deployments().len()), ("a - a", 1));
    assert_eq!(world.reasons("/d"), [[RejectReason::InsufficientMemory]]);
    world.scale("/big", 0).unwrap();
    world.wait(2);
    assert_eq!((&*world.layout(), world.deployments().len()), ("a a a", 0));
    assert!(world.fates(&["S0"], Leaving::Lost).is_empty());
}

#[test]
fn apps_that_wait_do_not_take_its_room() {
    for agents in [1, 100] {
        let mut world = covered(agents);
        world.deploy(on_host("host0", 1_000));
        world.deploy(everywhere('b', json!({})));
        assert_eq!(world.layout(), vec!["b"; agents].join(" "));
    }
}

#[test]
fn in_a_large_cluster_the_updates_of_one_moment_are_looked_at_together() {
    let mut world = listed(100);
    world.put(everywhere('a', json!({}))).unwrap();
    world.settle();
    let running = world.tasks.values().filter(|it| it.state == TaskState::Running);
    assert_eq!(
        (BTreeSet::from_iter(running.map(|it| &it.agent)).len(), world.deployments().len()),
        (100, 1)
    );
    world.advance(Duration::from_millis(5));
    assert_eq!((world.tasks.len(), world.deployments().len()), (100, 0));
}

#[test]
fn it_can_be_suspended_but_neither_scaled_nor_staged() {
    let mut world = covered(2);
    let refusal = |what| Refusal::OnEveryAgent(id("/d"), what);
    assert_eq!(world.scale("/d", 2).unwrap_err(), refusal("scaling"));
    let all = TaskSelection::OfApp { app: id("/d"), host: None };
    assert_eq!(world.kill(all, AfterKill::Scale), Reply::Refused(refusal("scaling")));
    let staged = world.set_strategy("/d", canary(&[(0.5, None)]));
    assert_eq!(staged, Some(Reply::Refused(refusal("a canary or blue/green upgrade"))));
    for (factor, layout) in [(3.0, "a a"), (0.0, "- -")] {
        world.group("/", GroupChange::ScaleBy(factor)).unwrap();
        assert_eq!(world.layout(), layout);
    }
    world.scale("/d", 1).unwrap();
    world.wait(2);
    assert_eq!(world.layout(), "a a");
}

#[test]
fn without_a_roster_its_instances_stay_and_changes_are_refused() {
    let mut world = covered(2);
    let before = world.live_tasks();
    world.lists_agents = false;
    world.restart();
    world.wait(10);
    assert_eq!(world.live_tasks(), before);
    assert_eq!(world.put(everywhere('b', json!({}))).unwrap_err(), Refusal::NoRoster(id("/d")));
}
