//! Random nights: concerns come and go, and leaders die at the worst moment.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const APPS: usize = 4;

#[derive(Debug, Clone)]
struct Turn {
    failing: [bool; APPS],
    passes: u64,
    /// Whether the leader dies after its next message has arrived, and before that is stored.
    dies: bool,
}

fn turn() -> impl Strategy<Value = Turn> {
    let parts = (any::<[bool; APPS]>(), prop_oneof![1..4_u64, 1..90_u64], any::<bool>());
    parts.prop_map(|(failing, passes, dies)| Turn { failing, passes, dies })
}

/// Returns the number of failovers, and for each app the spans in which it has failed.
fn play(night: &mut Night, turns: &[Turn]) -> (usize, [Vec<(u64, u64)>; APPS]) {
    let (mut failovers, mut spans) = (0, <[Vec<(u64, u64)>; APPS]>::default());
    for Turn { failing, passes, dies } in turns {
        let apps = || (0..APPS).filter(|it| failing[*it]);
        night.present.concerns = apps().map(|it| crash(&format!("/a{it}"))).collect();
        let (start, mut dies) = (night.now_ms, *dies);
        for _ in 0..*passes {
            if night.look_and_send() > 0 && std::mem::take(&mut dies) {
                night.fail_over();
                failovers += 1;
            }
            night.store();
        }
        for app in apps() {
            let earlier = spans[app].pop_if(|it| it.1 == start);
            spans[app].push((earlier.map_or(start, |it| it.0), night.now_ms));
        }
    }
    night.with([], KEPT_MS + 2 * MINUTE);
    (failovers, spans)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 128,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_concern_that_lasts_is_told_within_a_minute_and_so_is_its_end(
        turns in prop::collection::vec(turn(), 1..12),
    ) {
        let mut night = Night::new();
        let (_, spans) = play(&mut night, &turns);
        for (app, spans) in spans.iter().enumerate() {
            let subject = crash(&format!("/a{app}")).subject;
            let heard = night.arrived.iter().flat_map(|(at, _, all)| all.iter().map(move |it| (*at, it)));
            let heard = Vec::from_iter(heard.filter(|(_, it)| it.concern.subject == subject));
            for (from, to) in spans.iter().filter(|(from, to)| to - from >= MINUTE) {
                let known = heard.iter().rfind(|(at, _)| *at <= from + MINUTE);
                prop_assert!(known.is_some_and(|(_, it)| it.ended_ms.is_none()), "{app} from {from} to {to}");
            }
            let has_lasted = spans.iter().any(|(from, to)| to - from >= 4 * PASS_MS);
            prop_assert!(heard.last().map_or(!has_lasted, |(_, it)| it.ended_ms.is_some()));
        }
        prop_assert!(night.alerts().is_empty());
    }

    #[test]
    fn a_failover_repeats_at_most_one_message(turns in prop::collection::vec(turn(), 1..12)) {
        let mut night = Night::new();
        let (failovers, _) = play(&mut night, &turns);
        let mut known = BTreeMap::new();
        let repeats = night.arrived.iter().filter(|(.., all)| {
            let mut is_known = |it: &Alert| known.insert(it.id, (it.ended_ms, it.count)) == Some((it.ended_ms, it.count));
            all.iter().filter(|it| is_known(it)).count() > 0
        });
        prop_assert!(repeats.count() <= failovers);
    }
}
