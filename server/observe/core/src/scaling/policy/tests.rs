//! The properties of the policy, over generated rules and courses of load.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use wire::scaling::Metric;

use super::*;

/// An app that does at once what the policy says.
struct App {
    watch: Watch,
    rule: Autoscale,
    instances: u32,
    hindrance: Option<Hindrance>,
    is_waiting: bool,
    second: u64,
}

impl App {
    fn new(rule: Autoscale, instances: u32) -> Self {
        let (watch, instances) = (Watch::default(), instances.clamp(rule.min, rule.max));
        Self { watch, rule, instances, hindrance: None, is_waiting: false, second: 0 }
    }

    fn look(&mut self, after: u64, load: Load) -> Option<(u32, Reason)> {
        self.second += after;
        let Self { rule, instances, is_waiting, .. } = *self;
        let situation =
            Situation { rule, instances, is_waiting, load, hindrance: self.hindrance.as_ref() };
        let decision =
            self.watch.decide(Instant::ZERO + Duration::from_secs(self.second), &situation);
        self.instances = decision.step.map_or(instances, |(to, _)| to);
        self.hindrance = decision.hindrance;
        decision.step
    }

    /// Looks once a second, and returns the numbers that it has stepped to.
    fn bear(&mut self, seconds: u64, load: &Load) -> Vec<u32> {
        (0..seconds).filter_map(|_| Some(self.look(1, load.clone())?.0)).collect()
    }
}

fn whole(total: u64) -> Load {
    Load { total, ..Load::default() }
}

fn silent(total: u64) -> Load {
    Load { total, is_partial: true, lack: Some(Hindrance::Silent("b".to_owned())) }
}

fn rule(min: u32, max: u32, target: u32, delay: u64) -> Autoscale {
    Autoscale {
        min,
        max,
        metric: Metric::RequestsInFlight,
        target,
        delay: Duration::from_secs(delay),
    }
}

fn rules() -> impl Strategy<Value = Autoscale> {
    (1..5_u32, 0..30_u32, 1..20_u32, 1..90_u64)
        .prop_map(|(min, more, target, delay)| rule(min, min + more, target, delay))
}

fn totals() -> impl Strategy<Value = u64> {
    prop_oneof![3 => 0..30_000_u64, 3 => 0..700_000_u64, 1 => Just(0), 1 => Just(u64::MAX)]
}

/// Phases: the seconds between looks, how many looks, the load, whether it is partial, and whether a failover precedes it.
fn courses() -> impl Strategy<Value = Vec<(u64, u32, u64, bool, bool)>> {
    let rarely = || proptest::bool::weighted(0.15);
    let gaps = prop_oneof![9 => 1..16_u64, 1 => 50..200_u64];
    vec((gaps, 1..15_u32, totals(), rarely(), rarely()), 1..20)
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn the_bounds_always_hold(rule in rules(), first in 1..40_u32, course in courses()) {
        let mut app = App::new(rule, first);
        for (gap, looks, total, is_partial, _) in course {
            for _ in 0..looks {
                app.look(gap, Load { total, is_partial, lack: None });
                prop_assert!((rule.min..=rule.max).contains(&app.instances));
            }
        }
    }

    #[test]
    fn a_steady_load_gives_a_steady_number(
        rule in rules(), first in 1..40_u32, base in 0..700_000_u64, noise in vec(0..=90_u64, 300),
    ) {
        let mut app = App::new(rule, first);
        prop_assert!(app.bear(rule.delay.as_secs() + 1, &whole(base)).len() <= 1);
        let (settled, each) = (app.instances, u64::from(rule.target) * 1_000);
        prop_assert!(settled == rule.max || u64::from(settled) * each * 11 >= base * 10, "too few");
        prop_assert!(settled == rule.min || u64::from(settled - 1) * each < base, "too many");
        prop_assert!(app.bear(300, &whole(base)).is_empty());
        // A load that wavers within the tolerance may tip it over once. It then rises no more, so it cannot swing.
        let mut rises = 0;
        for thousandths in noise {
            let before = app.instances;
            app.look(1, whole(base + base * thousandths / 1_000));
            rises += u32::from(app.instances > before);
        }
        prop_assert!(rises <= 1, "{rises} rises");
    }

    #[test]
    fn it_falls_only_to_what_whole_figures_of_the_whole_delay_allow(
        rule in rules(), first in 1..40_u32, course in courses(),
    ) {
        let mut app = App::new(rule, first);
        // What was true at each second; `None` where the policy cannot have known it.
        let mut truth = vec![(0, None)];
        for (gap, looks, total, is_partial, fails_over) in course {
            for look in 0..looks {
                let (before, now) = (app.instances, app.second + gap);
                if fails_over && look == 0 {
                    app.watch = Watch::default();
                }
                if app.watch.last.is_none() || gap > 60 {
                    truth.push((now, None));
                }
                truth.push((now, (!is_partial).then_some(total)));
                app.look(gap, Load { total, is_partial, lack: None });
                let recent = truth.iter().filter(|(at, _)| at + rule.delay.as_secs() > now);
                for (at, load) in recent.filter(|_| app.instances < before) {
                    prop_assert!(load.is_some_and(|it| needed(rule, it) <= app.instances), "{load:?} at {at}");
                }
            }
        }
    }

    #[test]
    fn it_rises_at_the_first_look_even_on_partial_figures(rule in rules(), total in totals(), is_partial: bool) {
        let mut app = App::new(rule, rule.min);
        app.look(1, Load { total, is_partial, lack: None });
        let carried = u64::from(app.instances) * u64::from(rule.target) * 1_100;
        prop_assert!(carried >= total || app.instances == rule.max);
    }
}

#[test]
fn it_falls_a_delay_after_the_load_and_each_step_has_its_reason() {
    let mut app = App::new(rule(1, 20, 10, 300), 2);
    let reason = |load| Reason { metric: Metric::RequestsInFlight, load, target: 10 };
    assert_eq!(app.look(1, whole(22_000)), None, "within the tolerance");
    assert_eq!(app.look(1, whole(95_000)), Some((10, reason(47.5))));
    assert_eq!(app.bear(100, &whole(40_000)), [0; 0]);
    assert_eq!(app.bear(200, &whole(0)), [0; 0]);
    assert_eq!(app.look(1, whole(0)), Some((4, reason(4.0))));
    assert_eq!(app.bear(100, &whole(0)), [1]);
}

#[test]
fn a_number_set_by_hand_holds_for_a_delay() {
    let mut app = App::new(rule(1, 20, 10, 30), 1);
    app.bear(100, &whole(0));
    app.instances = 5;
    assert_eq!([app.bear(30, &whole(0)), app.bear(1, &whole(0))], [vec![], vec![1]]);
}

#[test]
fn it_does_not_run_away_while_instances_wait_but_still_falls() {
    let mut app = App::new(rule(1, 50, 10, 30), 1);
    assert_eq!(app.bear(1, &whole(40_000)), [4]);
    app.is_waiting = true;
    assert_eq!([app.bear(600, &whole(400_000)), app.bear(60, &whole(0))], [vec![], vec![1]]);
}

#[test]
fn a_hindrance_begins_and_ends_only_when_that_lasts_and_a_failover_does_not_end_it() {
    let mut app = App::new(rule(1, 4, 10, 300), 4);
    let (needs, is_silent) = (Some(Hindrance::Needs(9)), silent(0).lack);
    for (seconds, load, expected) in [
        (59, whole(90_000), &None),
        (1, whole(40_000), &None),
        (61, whole(90_000), &needs),
        (0, whole(0), &needs),
        (5, silent(0), &needs),
        (100, whole(90_000), &needs),
        (61, silent(0), &is_silent),
        (59, whole(40_000), &is_silent),
        (2, whole(40_000), &None),
    ] {
        if seconds == 0 {
            app.watch = Watch::default();
        }
        assert_eq!(app.bear(seconds, &load), [0; 0]);
        assert_eq!(&app.hindrance, expected, "at {} s", app.second);
    }
}
