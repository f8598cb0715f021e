//! Apps that scale themselves: their steps, and what changes and failovers do to their number.

use serde_json::{Value, json};
use wire::scaling::{Hindrance, Metric, Reason};

use super::operator::{apps, canary, cluster, marked, marked_with};
use super::world::{World, id};
use crate::change::Moment;
use crate::command::{AfterKill, AppChange, GroupChange, TaskSelection};
use crate::effect::{Refusal, Reply};
use crate::health::Outcome;
use crate::project::Project;
use crate::run_spec::RunSpec;
use crate::scaling::Order;
use crate::{Command, render};

const WEB: &str = "/shop/web";
const REASON: Reason = Reason { metric: Metric::RequestsInFlight, load: 30.0, target: 10 };

fn web_with(mark: char, max: u32, mut more: Value) -> RunSpec {
    more["autoscale"] = json!({"min": 2, "max": max, "requestsInFlight": 10});
    marked_with(WEB, 1, mark, more)
}

fn web(mark: char) -> RunSpec {
    web_with(mark, 8, json!({}))
}

fn scaled_to(instances: u32) -> World {
    let mut world = cluster();
    world.deploy(web('a'));
    world.step(instances);
    world
}

impl World {
    fn order(&self, to: u32) -> Order {
        let spec = &self.core.state.apps[&id(WEB)].definition.spec;
        let (rule, from) = (spec.autoscale().unwrap(), spec.instances());
        Order { app: id(WEB), rule, from, step: Some((to, REASON)), hindrance: None }
    }

    fn obey(&mut self, order: Order) {
        self.send_request(|request| Command::Autoscale { request, orders: vec![order] });
        self.wait(2);
    }

    fn step(&mut self, to: u32) {
        self.obey(self.order(to));
    }

    /// Oldest first, each with whether a load has caused it.
    fn steps(&self) -> Vec<(u32, u32, bool)> {
        let steps = self.core.state.steps_of(&id(WEB)).iter().rev();
        steps.map(|it| (it.from, it.to, it.reason.is_some())).collect()
    }

    fn changed_members(&self) -> Vec<String> {
        let change = self.core.state.changes.values().next_back().unwrap();
        let shown = render::change(&self.core.state, change, &id(WEB), crate::difference::between);
        shown.apps[0].diff.iter().flatten().map(|it| it.path.clone()).collect()
    }
}

#[test]
fn a_step_is_one_record_that_makes_no_version_and_survives_a_failover() {
    let mut world = scaled_to(2);
    let version = world.core.state.root_version;
    world.written.clear();
    world.step(5);
    world.written.retain(|it| !it.contains("/instances/"));
    assert_eq!(world.written, ["/marathon/scaling/shop_web"]);
    assert!(world.core.state.root_version == version && world.core.state.locks.is_empty());
    let tasks = world.live_tasks();
    world.restart();
    world.wait(60);
    assert_eq!((world.marks(WEB), world.live_tasks()), ("aaaaa".to_owned(), tasks));
    assert_eq!(world.core.state.steps_of(&id(WEB))[0].reason, Some(REASON));
    world.assert_stored();
    world.assert_nothing_is_left_behind();
}

#[test]
fn an_order_keeps_to_the_bounds_and_is_dropped_if_it_is_outdated() {
    let mut world = scaled_to(100);
    let late = world.order(7);
    world.step(0);
    world.obey(late);
    assert_eq!(world.steps(), [(2, 8, true), (8, 2, true)]);
    let late = world.order(7);
    world.deploy(web_with('a', 9, json!({})));
    world.obey(late);
    assert_eq!(world.marks(WEB), "aa");
}

#[test]
fn a_deploy_a_restart_and_a_rollback_keep_the_number_and_do_not_show_it_as_a_difference() {
    let mut world = scaled_to(4);
    let upgrade = world.deploy(web('b'));
    assert_eq!(
        (world.marks(WEB), world.changed_members()),
        ("bbbb".into(), vec!["env.MARK".into()])
    );
    world.step(5);
    world.change(vec![AppChange::Restart(id(WEB))], false).unwrap();
    world.wait(2);
    assert_eq!((world.marks(WEB), world.changed_members()), ("bbbbb".into(), vec![]));
    world.step(3);
    world.group(WEB, GroupChange::Rollback(Moment::Before(upgrade.version))).unwrap();
    world.restart();
    world.wait(2);
    assert_eq!(world.marks(WEB), "aaa");
}

#[test]
fn an_unchanged_project_changes_nothing_after_a_step() {
    let mut world = cluster();
    let up =
        || GroupChange::Up(Box::new(Project { group: apps([web('a')]), ..Project::default() }));
    world.group("/shop", up()).unwrap();
    world.step(6);
    assert!(world.core.state.preview(&id("/shop"), up()).unwrap().is_empty);
    world.group("/shop", up()).unwrap();
    assert_eq!((world.marks(WEB), world.kinds().len()), ("aaaaaa".to_owned(), 1));
}

#[test]
fn new_bounds_restart_nothing_and_turning_it_off_gives_the_number_of_the_definition() {
    let mut world = scaled_to(6);
    let tasks = world.live_tasks();
    world.deploy(web_with('a', 4, json!({})));
    assert_eq!(world.changed_members(), ["instances", "autoscale.max"]);
    world.deploy(marked(WEB, 3, 'a'));
    assert_eq!(world.steps(), [(2, 6, true), (6, 4, false), (4, 3, false)]);
    assert!(world.marks(WEB) == "aaa" && world.live_tasks().iter().all(|it| tasks.contains(it)));
    world.assert_stored();
}

#[test]
fn by_hand_it_gets_a_number_within_its_bounds_or_is_suspended() {
    let mut world = scaled_to(4);
    let refusal = world.scale(WEB, 9).unwrap_err();
    assert!(refusal.to_string().contains("between 2 and 8 instances, so it cannot have 9"));
    let kill = |world: &mut World| {
        let two = TaskSelection::Named(world.live_tasks()[..2].to_vec());
        let reply = world.kill(two, AfterKill::Scale);
        world.wait(2);
        reply
    };
    world.step(5);
    assert!(matches!(kill(&mut world), Reply::Killing { .. }));
    assert!(matches!(kill(&mut world), Reply::Refused(Refusal::OutOfBounds(_))));
    world.group("/shop", GroupChange::ScaleBy(10.0)).unwrap();
    assert_eq!(world.marks(WEB).len(), 8);
    for (wanted, expected) in [(0, ""), (1, "aa"), (3, "aaa")] {
        world.scale(WEB, wanted).unwrap();
        world.wait(2);
        assert_eq!(world.marks(WEB), expected);
        if wanted == 0 {
            world.step(5);
            assert_eq!(world.marks(WEB), "");
        }
    }
}

#[test]
fn it_follows_the_load_during_a_canary_and_keeps_that_number_when_the_canary_is_taken_back() {
    let mut world = scaled_to(4);
    world.set_strategy(WEB, canary(&[(0.25, None)]));
    let upgrade = world.deploy(web('b'));
    world.step(8);
    assert_eq!(world.marks(WEB), "aaaaaabb");
    world.restart();
    world.wait(2);
    assert_eq!(world.marks(WEB), "aaaaaabb");
    world.cancel(&upgrade, false);
    world.wait(2);
    assert_eq!(world.marks(WEB), "aaaaaaaa");
}

#[test]
fn a_new_instance_gets_traffic_once_it_is_ready_and_a_surplus_one_is_drained() {
    let mut world = cluster();
    let container =
        json!({"docker": {"image": "a"}, "portMappings": [{"hostPort": 0, "name": "http-api"}]});
    let checks = json!([{"intervalSeconds": 2, "timeoutSeconds": 1}]);
    world.deploy(web_with('a', 8, json!({"container": container, "readinessChecks": checks})));
    world.report("one", &[]);
    let ready = world.probe_result.replace(Outcome::Failed("refused".to_owned()));
    world.step(3);
    assert_eq!((world.live_tasks().len(), world.traffic(WEB).len()), (3, 2));
    world.probe_result = ready;
    world.wait(3);
    assert_eq!(world.traffic(WEB).len(), 3);
    world.step(2);
    assert_eq!((world.live_tasks().len(), world.traffic(WEB).len()), (3, 2));
    world.report("one", &Vec::from_iter(world.core.state.draining.iter().cloned()));
    world.settle();
    assert_eq!(world.live_tasks().len(), 2);
}

#[test]
fn a_hindrance_keeps_its_beginning_through_a_failover_and_ends_with_a_new_rule() {
    let mut world = scaled_to(8);
    let mut since = Vec::new();
    for needed in [12, 20] {
        world.obey(Order {
            step: None,
            hindrance: Some(Hindrance::Needs(needed)),
            ..world.order(8)
        });
        world.restart();
        let course = &world.core.state.courses[&id(WEB)];
        assert_eq!(course.hindrance, Some(Hindrance::Needs(needed)));
        since.push(course.hindered_since_ms.unwrap());
    }
    assert_eq!(since[0], since[1]);
    world.deploy(web_with('a', 20, json!({})));
    assert_eq!(world.core.state.courses[&id(WEB)].hindrance, None);
}
