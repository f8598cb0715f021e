//! Tests of forecasts. Most compare one with what the scheduler then does.

use std::collections::BTreeSet;

use model::AgentId;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::operator::{blue_green, marked_with};
use super::world::{World, app, id, world_with};
use crate::Settings;
use crate::command::AppChange;
use crate::forecast::{self, Fate, Fit, Leaving, MAX_ATTEMPTS, Outlook, Room, TooLarge};
use crate::offer::Offer;
use crate::queue::RejectReason;
use crate::run_spec::RunSpec;

impl World {
    fn room<'a>(&self, offers: &'a [Offer]) -> Room<'a> {
        let (maintenance_lead, wall) =
            (self.settings.maintenance_lead, self.core.state.wall(self.now));
        Room { offers, kept_free: &[], maintenance_lead, wall, attempts: MAX_ATTEMPTS }
    }

    fn fits(&self, specs: &[RunSpec]) -> Vec<Fit> {
        forecast::fit(&self.core.snapshot(), self.room(&self.possible_offers()), specs).unwrap()
    }

    pub(super) fn fit(&self, spec: &RunSpec) -> Fit {
        self.fits(std::slice::from_ref(spec)).remove(0)
    }

    pub(super) fn fates(&self, agents: &[&str], leaving: Leaving) -> Vec<Fate> {
        let agents: BTreeSet<_> = agents.iter().map(|it| AgentId::named(it).unwrap()).collect();
        let offers = self.possible_offers();
        forecast::loss(&self.core.snapshot(), self.room(&offers), &agents, leaving).unwrap()
    }

    /// The hosts of the app's running instances that have its present configuration.
    fn current_hosts(&self, app: &str) -> Vec<String> {
        let since = self.core.state.tree.get(&id(app)).unwrap().info.last_config_change_at;
        let all = self.instances(app);
        let running = all.iter().filter(|it| it.is_ready() && it.version >= since);
        let mut hosts: Vec<_> = running.filter_map(|it| it.host().map(str::to_owned)).collect();
        hosts.sort();
        hosts
    }
}

/// Agents with so many MiB of memory each. They stand in two racks, in turn.
fn agents(memories: &[u32]) -> World {
    let all: Vec<_> =
        memories.iter().map(|mem| format!("cpus:4;mem:{mem};ports:[31000-31019]")).collect();
    let all: Vec<_> = all.iter().map(String::as_str).collect();
    let mut world =
        world_with(&all, Settings { service_ports: 10_000..=10_020, ..Settings::default() });
    world.checks_capacity = false;
    world
}

fn hosts(outlook: &Outlook) -> Vec<String> {
    let each = outlook.landings.iter().map(|it| vec![it.host.to_string(); it.instances]);
    each.flatten().collect()
}

fn unique() -> Value {
    json!({"constraints": [["hostname", "UNIQUE"]]})
}

fn strategy(min: f64, over: f64) -> Value {
    json!({"minimumHealthCapacity": min, "maximumOverCapacity": over})
}

#[test]
fn a_new_app_is_told_where_it_fits_and_why_the_rest_does_not() {
    let world = agents(&[100, 20, 70]);
    let fit = world.fit(&app("/a", 7, json!({})));
    assert_eq!((fit.outlook.needed, fit.takers, fit.is_upgrade), (7, Some(2), false));
    assert_eq!(hosts(&fit.outlook), ["host0", "host0", "host0", "host2", "host2"]);
    let unused = fit.outlook.unused.iter();
    let unused: Vec<_> =
        unused.map(|it| (it.offer.resources.mem().to_string(), it.reasons.clone())).collect();
    let short = |left: &str| (left.to_owned(), vec![RejectReason::InsufficientMemory]);
    assert_eq!(unused, [short("4"), short("20"), short("6")]);
    assert!(world.core.snapshot().apps.is_empty());
}

#[test]
fn scaling_needs_places_only_for_the_instances_that_have_none() {
    let mut world = agents(&[100; 3]);
    world.deploy(app("/a", 2, unique()));
    let scaled = |instances| {
        let spec = world.core.state.tree.get(&id("/a")).unwrap().spec.with_instances(instances);
        let outlook = world.fit(&spec).outlook;
        (outlook.needed, hosts(&outlook))
    };
    assert_eq!(scaled(1), (0, vec![]));
    assert_eq!(scaled(5), (3, vec!["host2".to_owned()]));
}

#[test]
fn apps_that_are_scaled_together_share_the_room_and_get_what_others_give_up() {
    let mut world = agents(&[160]);
    for (name, instances) in [("/a", 1), ("/b", 1), ("/c", 3)] {
        world.deploy(app(name, instances, json!({})));
    }
    let scaled = |name, to| world.core.state.tree.get(&id(name)).unwrap().spec.with_instances(to);
    let fits = world.fits(&[scaled("/a", 3), scaled("/b", 3), scaled("/c", 1)]);
    let counts: Vec<_> = fits.iter().map(|it| (it.outlook.placed(), it.outlook.needed)).collect();
    assert_eq!(counts, [(1, 2), (1, 2), (0, 0)]);
}

#[test]
fn an_upgrade_that_needs_the_room_of_its_old_instances_is_foreseen_to_hang() {
    let mut world = agents(&[100, 100]);
    let version = |mark, min| {
        marked_with("/a", 2, mark, json!({"mem": 60, "upgradeStrategy": strategy(min, 1.0)}))
    };
    world.deploy(version('a', 1.0));
    let stuck = world.fit(&version('b', 1.0));
    assert_eq!((stuck.outlook.placed(), stuck.is_blocked_by_old), (0, true));
    let cured = world.fit(&version('b', 0.5));
    assert_eq!((cured.outlook.placed(), cured.takers), (2, Some(2)));
    let hopeless = world.fit(&app("/a", 2, json!({"mem": 200})));
    assert_eq!((hopeless.outlook.placed(), hopeless.is_blocked_by_old), (0, false));
    let reckless =
        world.fit(&app("/a", 2, json!({"mem": 200, "upgradeStrategy": strategy(0.0, 0.0)})));
    assert_eq!((reckless.is_down, hopeless.is_down, cured.is_down), (true, false, false));
    world.set_strategy("/a", blue_green(None));
    assert!(world.fit(&version('b', 0.5)).is_blocked_by_old, "both versions must run in full");
}

#[test]
fn undoing_an_upgrade_that_hangs_needs_no_place() {
    let mut world = agents(&[100]);
    world.deploy(app("/a", 1, json!({"mem": 60})));
    let before = world.core.state.tree.get(&id("/a")).unwrap().spec.clone();
    world.deploy(app("/a", 1, json!({"mem": 70})));
    assert_eq!(world.fit(&before).outlook.needed, 0);
}

#[test]
fn a_drain_and_a_loss_differ_in_what_is_down_first() {
    let mut world = agents(&[200, 200]);
    world.lose_agent("S1");
    world.deploy(app("/plain", 1, json!({})));
    world.deploy(app("/single", 1, json!({"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}})));
    world.deploy(app("/waiting", 1, json!({"unreachableStrategy": "disabled"})));
    world.return_agent("S1");
    let summary = |leaving| {
        let fates = world.fates(&["S0"], leaving);
        fates
            .iter()
            .map(|it| (it.down_first, it.outlook.placed(), it.waits_for_return))
            .collect::<Vec<_>>()
    };
    assert_eq!(summary(Leaving::Drained), [(0, 1, false), (1, 1, false), (0, 1, false)]);
    assert_eq!(summary(Leaving::Lost), [(1, 1, false), (1, 1, false), (1, 0, true)]);
}

#[test]
fn an_app_that_could_lose_the_last_room_to_a_smaller_one_is_foreseen_to_lose_it() {
    for memories in [[300, 35, 65], [300, 65, 35]] {
        let mut world = agents(&memories);
        world.lose_agent("S1");
        world.lose_agent("S2");
        world.deploy(app("/small", 1, json!({"mem": 20})));
        world.deploy(app("/web", 2, json!({"mem": 50})));
        world.return_agent("S1");
        world.return_agent("S2");
        let fates = world.fates(&["S0"], Leaving::Drained);
        assert_eq!([0, 1].map(|at| fates[at].outlook.placed()), [1, 0], "{memories:?}");
    }
}

#[test]
fn agents_that_are_being_drained_take_nothing() {
    let mut world = agents(&[100; 3]);
    world.deploy(app("/a", 1, json!({})));
    world.drain("S1");
    assert_eq!(hosts(&world.fates(&["S0"], Leaving::Lost)[0].outlook), ["host2"]);
    assert_eq!(world.fates(&["S0", "S2"], Leaving::Lost)[0].outlook.placed(), 0);
}

#[test]
fn during_a_staged_upgrade_each_instance_is_replaced_with_its_own_definition() {
    for (new, expected) in [(20, &["host1", "host2"][..]), (64, &["host2"])] {
        let mut world = agents(&[200, 20, 50]);
        world.lose_agent("S1");
        world.lose_agent("S2");
        world.deploy(app("/a", 1, json!({})));
        world.set_strategy("/a", blue_green(None));
        world.deploy(app("/a", 1, json!({"mem": new})));
        world.return_agent("S1");
        world.return_agent("S2");
        let outlook = &world.fates(&["S0"], Leaving::Lost)[0].outlook;
        assert_eq!(hosts(outlook), expected);
        assert_eq!(
            (outlook.needed, outlook.definition.spec.mem().to_string()),
            (2, new.to_string())
        );
    }
}

#[test]
fn what_guarantees_keep_free_is_no_room() {
    let world = agents(&[100; 3]);
    let (offers, kept_free) =
        (world.possible_offers(), [("mem".to_owned(), model::Scalar::from_units(170))]);
    let room = Room { kept_free: &kept_free, ..world.room(&offers) };
    let fit = forecast::fit(
        &world.core.snapshot(),
        room,
        &[marked_with("/a", 6, 'a', json!({"mem": 40}))],
    )
    .unwrap();
    assert_eq!(fit[0].outlook.placed(), 3);
}

/// The work grows with the square of the instances, so ten times as many take at most the whole limit.
#[test]
fn replacing_a_hundred_instances_one_at_a_time_takes_a_hundredth_of_the_limit() {
    let mut world = agents(&[1_000; 6]);
    let version =
        |mark| marked_with("/a", 100, mark, json!({"upgradeStrategy": strategy(1.0, 0.0)}));
    world.deploy(version('a'));
    let offers = world.possible_offers();
    let room = Room { attempts: MAX_ATTEMPTS / 100, ..world.room(&offers) };
    let fit = forecast::fit(&world.core.snapshot(), room, &[version('b')]).unwrap().remove(0);
    assert_eq!((fit.is_upgrade, fit.outlook.placed()), (true, 100));
}

#[test]
fn the_work_is_proportional_to_instances_and_agents_and_has_a_limit() {
    let world = agents(&[64; 500]);
    let (state, offers) = (world.core.snapshot(), world.possible_offers());
    for constraint in [
        json!(["hostname", "UNIQUE"]),
        json!(["hostname", "GROUP_BY"]),
        json!(["rack", "GROUP_BY"]),
    ] {
        let spec = [app("/a", 1_001, json!({"constraints": [constraint]}))];
        let within =
            |attempts| forecast::fit(&state, Room { attempts, ..world.room(&offers) }, &spec);
        assert!(within(3_000).is_ok(), "{constraint}");
        assert_eq!(within(400).unwrap_err(), TooLarge);
    }
}

fn constraints() -> impl Strategy<Value = Value> {
    proptest::sample::select(vec![
        json!([]),
        json!([["hostname", "UNIQUE"]]),
        json!([["rack", "GROUP_BY"]]),
        json!([["rack", "GROUP_BY", "2"]]),
        json!([["rack", "MAX_PER", "2"]]),
        json!([["rack", "CLUSTER"]]),
        json!([["hostname", "UNLIKE", "host1"]]),
    ])
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 96,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_new_app_lands_where_it_was_foreseen(
        memories in vec(20..150_u32, 1..5),
        (instances, constraints) in (1..9_u32, constraints()),
    ) {
        let mut world = agents(&memories);
        let spec = app("/a", instances, json!({"constraints": constraints}));
        let foreseen = hosts(&world.fit(&spec).outlook);
        world.deploy(spec);
        prop_assert_eq!(world.current_hosts("/a"), foreseen);
    }

    #[test]
    fn an_upgrade_gets_as_far_as_was_foreseen(
        memories in vec(40..150_u32, 1..4),
        (before, after, mem) in (1..5_u32, 1..5_u32, 20..70_u32),
        (min, over) in (0..=2_u8, 0..=2_u8),
    ) {
        let mut world = agents(&memories);
        world.deploy(marked_with("/a", before, 'a', json!({})));
        let limits = strategy(f64::from(min) / 2.0, f64::from(over) / 2.0);
        let spec = marked_with("/a", after, 'b', json!({"mem": mem, "upgradeStrategy": limits}));
        let foreseen = world.fit(&spec).outlook.placed();
        world.change(vec![AppChange::Put { spec: Box::new(spec), based_on: None }], true).unwrap();
        world.wait(10);
        prop_assert_eq!(world.current_hosts("/a").len(), foreseen);
    }

    #[test]
    fn as_many_instances_leave_a_drained_or_lost_agent_as_were_foreseen(
        memories in vec(40..200_u32, 2..5),
        (instances, constraints, is_drain) in (1..7_u32, constraints(), any::<bool>()),
    ) {
        let mut world = agents(&memories);
        world.deploy(app("/a", instances, json!({"constraints": constraints})));
        prop_assume!(world.current_hosts("/a").len() == instances as usize);
        let elsewhere = |world: &World| world.current_hosts("/a").iter().filter(|it| *it != "host0").count();
        let fates = world.fates(&["S0"], if is_drain { Leaving::Drained } else { Leaving::Lost });
        let foreseen = fates.first().map_or(instances as usize, |it| it.staying + it.outlook.placed());
        if is_drain { world.drain("S0") } else { world.lose_agent("S0") }
        world.wait(10);
        prop_assert_eq!(elsewhere(&world), foreseen);
    }
}
