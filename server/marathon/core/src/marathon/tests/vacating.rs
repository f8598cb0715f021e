//! Tests of moving instances off agents that are being drained or are due for maintenance.

use std::time::Duration;

use model::{AgentId, TaskState, Timestamp};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::operator::{canary, cluster, marked, marked_with};
use super::traffic::with_readiness;
use super::world::{World, id, update};
use crate::Command;
use crate::command::{AppChange, Control};
use crate::effect::Call;
use crate::offer::{InverseOffer, Unavailability};
use crate::queue::RejectReason;

impl World {
    /// Sends an inverse offer for each unavailable agent, using the agent's id as the offer id.
    pub(super) fn send_inverse_offers(&mut self) {
        for (agent, unavailability) in self.unavailable.clone() {
            let offer = InverseOffer { id: agent.as_str().parse().unwrap(), agent, unavailability };
            self.send(Command::InverseOffers(vec![offer]));
        }
    }

    pub(super) fn announce(&mut self, agent: &str, in_seconds: i64, duration: Option<i64>) {
        let now = self.core.state.wall(self.now).as_millis();
        let at = |seconds: i64| Timestamp::from_millis(now + (in_seconds + seconds) * 1_000);
        self.unavailable.insert(
            AgentId::named(agent).unwrap(),
            Unavailability { start: at(0), end: duration.map(at) },
        );
        self.send_inverse_offers();
    }

    pub(super) fn drain(&mut self, agent: &str) {
        self.announce(agent, 0, None);
        self.wait(2);
    }

    fn reactivate(&mut self, agent: &str) {
        self.unavailable.remove(agent);
        self.send(Command::InverseOfferRescinded(agent.parse().unwrap()));
        self.wait(2);
    }

    /// The numbers of live tasks on `S0` and elsewhere.
    fn spread(&self) -> (usize, usize) {
        let live = self.live_tasks();
        let on_s0 = live.iter().filter(|task| self.tasks[*task].agent.as_str() == "S0").count();
        (on_s0, live.len() - on_s0)
    }

    pub(super) fn has_accepted(&self) -> bool {
        self.calls.iter().any(|call| matches!(call, Call::AcceptInverseOffer { .. }))
    }
}

/// A test world with one app, whose instances all run on `S0`.
fn crowded(instances: u32, more: Value) -> World {
    let mut world = cluster();
    world.lose_agent("S1");
    world.lose_agent("S2");
    world.deploy(marked_with("/a", instances, 'a', more));
    world.return_agent("S1");
    world.return_agent("S2");
    world
}

fn capacities(min: f64, over: f64) -> Value {
    json!({"upgradeStrategy": {"minimumHealthCapacity": min, "maximumOverCapacity": over}})
}

#[test]
fn replacements_start_first_where_the_strategy_allows_it() {
    for (min, over, spread) in
        [(1.0, 1.0, (4, 4)), (0.0, 0.5, (4, 2)), (1.0, 0.0, (4, 1)), (0.5, 0.0, (2, 2))]
    {
        let mut world = crowded(4, capacities(min, over));
        world.holds_tasks = true;
        world.drain("S0");
        assert_eq!((world.spread(), world.has_accepted()), (spread, false));
        world.holds_tasks = false;
        world.release();
        assert_eq!((world.spread(), world.has_accepted()), ((0, 4), true));
        assert_eq!(world.core.state.departures[&id("/a")].len(), 4);
        world.assert_nothing_is_left_behind();
    }
}

#[test]
fn replacements_that_are_no_longer_needed_stop_during_the_move() {
    let mut world = crowded(4, capacities(1.0, 1.0));
    world.holds_tasks = true;
    world.drain("S0");
    world.scale("/a", 2).unwrap();
    world.wait(2);
    assert_eq!(world.spread(), (2, 2));
}

#[test]
fn a_move_waits_for_readiness_and_the_load_balancer_across_a_failover() {
    let mut world = crowded(1, with_readiness("a"));
    let (old, ready) = (world.live_tasks(), world.probe_result.take());
    world.report("balancer", &[]);
    world.drain("S0");
    assert_eq!((world.spread(), world.traffic("/a").len()), ((1, 1), 1));
    world.restart();
    world.wait(1);
    assert!(world.core.state.draining.is_empty());
    world.probe_result = ready;
    world.wait(1);
    assert_eq!((world.spread(), world.traffic("/a").len()), ((1, 1), 1));
    world.report("balancer", &old);
    assert_eq!((world.spread(), world.tasks.len()), ((0, 1), 2));
}

#[test]
fn a_task_killed_by_a_drain_with_mark_gone_is_neither_a_failure_nor_a_loss() {
    for (reason, is_loss) in
        [("REASON_AGENT_DRAINING", false), ("REASON_AGENT_REMOVED_BY_OPERATOR", true)]
    {
        let mut world = crowded(1, json!({}));
        let mut gone =
            update(&world.live_tasks()[0], &AgentId::from("S0"), TaskState::GoneByOperator);
        gone.reason = Some(reason.to_owned());
        world.send(Command::StatusUpdate(gone));
        let app = &world.core.state.apps[&id("/a")];
        assert_eq!(
            (&app.last_failure, app.setbacks.iter().any(|it| it.is_loss())),
            (&None, is_loss)
        );
    }
}

#[test]
fn a_single_instance_app_never_runs_twice() {
    let mut world = crowded(1, json!({"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}}));
    world.loses_kills = true;
    world.drain("S0");
    world.restart();
    world.reactivate("S0");
    assert_eq!(world.tasks.len(), 1);
    world.loses_kills = false;
    world.wait(40);
    assert_eq!((world.tasks.len(), world.live_tasks().len()), (2, 1));
}

#[test]
fn an_instance_with_nowhere_to_go_keeps_running() {
    for misses_the_rescind in [false, true] {
        let mut world = cluster();
        world.deploy(marked_with("/a", 3, 'a', json!({"constraints": [["hostname", "UNIQUE"]]})));
        let tasks = world.live_tasks();
        world.drain("S0");
        world.wait(600);
        let offers = &world.core.state.queue[&id("/a")].offers;
        assert!(offers.declined.contains_key(&RejectReason::AgentMaintenance));
        if misses_the_rescind {
            world.unavailable.clear();
            world.restart();
            world.wait(1);
        } else {
            world.reactivate("S0");
        }
        assert_eq!((world.live_tasks(), world.instances("/a").len()), (tasks, 3));
    }
}

#[test]
fn instances_move_ahead_of_a_window_unless_maintenance_mode_is_off() {
    for (lead, spread) in [(Some(Duration::from_secs(30)), (0, 1)), (None, (1, 0))] {
        let mut world = crowded(1, json!({}));
        world.core.settings.maintenance_lead = lead;
        world.announce("S0", 100, Some(100));
        world.wait(69);
        assert_eq!(world.spread(), (1, 0));
        for seconds in [2, 200] {
            world.wait(seconds);
            assert_eq!(world.spread(), spread);
        }
        world.deploy(marked_with(
            "/b",
            1,
            'a',
            json!({"constraints": [["hostname", "IS", "host0"]]}),
        ));
        assert_eq!(world.hosts("/b"), ["host0"], "the window is over");
    }
}

#[test]
fn a_canary_keeps_its_share_while_two_agents_are_drained() {
    let mut world = crowded(4, json!({}));
    world.set_strategy("/a", canary(&[(0.5, None)]));
    let upgrade = world.deploy(marked("/a", 4, 'b'));
    world.announce("S1", 0, None);
    world.drain("S0");
    assert_eq!(world.hosts("/a"), ["host2"; 4]);
    assert_eq!((world.marks("/a").as_str(), world.outcome(&upgrade)), ("aabb", None));
}

#[test]
fn a_paused_upgrade_moves_instances_without_upgrading_them() {
    let mut world = crowded(2, json!({}));
    let upgrade = world.put(marked("/a", 2, 'b')).unwrap();
    world.control(&upgrade.id, Control::Pause);
    world.drain("S0");
    assert_eq!((world.marks("/a").as_str(), world.spread()), ("aa", (0, 2)));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// This test needs no explicit assertion about capacity, because the test world checks `minimumHealthCapacity`
    /// after every command.
    #[test]
    fn drained_agents_end_up_empty_without_dropping_below_minimum_capacity(
        (instances, min, over) in (1..6_u32, 0..=2_u8, 0..=2_u8),
        steps in vec((0..8_u8, 0..12_usize), 1..20),
    ) {
        let mut world = crowded(instances, capacities(f64::from(min) / 2.0, f64::from(over) / 2.0));
        world.holds_tasks = true;
        for (step, number) in steps {
            let agent = ["S0", "S1"][number % 2];
            match step {
                0 | 1 => world.drain(agent),
                2 => world.reactivate(agent),
                3 => world.release(),
                4 => world.crashes_after = Some(world.performed + number),
                5 => world.report("balancer", &[]),
                6 => drop(world.try_change(vec![AppChange::Restart(id("/a"))], false)),
                _ => {
                    if let Some(task) = world.live_tasks().get(number) {
                        world.set_state(task, TaskState::Failed);
                    }
                }
            }
        }
        (world.holds_tasks, world.crashes_after) = (false, None);
        world.drain("S0");
        world.drain("S1");
        world.release();
        world.wait(120);
        assert_eq!(world.hosts("/a"), vec!["host2"; instances as usize]);
        world.assert_nothing_is_left_behind();
    }
}
