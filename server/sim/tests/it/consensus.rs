//! Tests of the masters-only simulation: seeds that must pass, and injected bugs that it must detect.

use std::ops::Range;

use sim::consensus::run;
use sim::{Bug, Options};

fn hold(seeds: Range<u64>) {
    for seed in seeds {
        if let Err(failure) = run(seed, Options::default()) {
            panic!("{failure} (cargo xtask sim consensus --seed {seed})");
        }
    }
}

#[test]
fn seeds_0_to_99_hold() {
    hold(0..100);
}

#[test]
fn seeds_100_to_199_hold() {
    hold(100..200);
}

#[test]
fn a_seed_decides_everything() {
    for seed in 0..4 {
        assert_eq!(run(seed, Options::default()), run(seed, Options::default()));
    }
}

#[test]
fn a_stale_read_a_lost_write_and_a_skipped_fence_are_each_found_by_their_invariant() {
    for (bug, invariant) in [
        (Bug::LeaseNotChecked, "reads"),
        (Bug::ReleaseBeforeDurable, "writes"),
        (Bug::FenceNotChecked, "fences"),
    ] {
        let mut failures =
            (0..30).filter_map(|seed| run(seed, Options { bug: Some(bug), traces: false }).err());
        assert!(failures.any(|failure| failure.violation.invariant == invariant), "{bug:?}");
    }
}
