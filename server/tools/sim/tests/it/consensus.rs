//! Tests of the masters-only simulation: seeds that must pass, and injected bugs that it must detect.

use std::ops::Range;

use sim::consensus::run;
use sim::{Bug, Options};

fn assert_seeds_pass(seeds: Range<u64>) {
    for seed in seeds {
        if let Err(failure) = run(seed, Options::default()) {
            panic!("{failure} (cargo xtask sim consensus --seed {seed})");
        }
    }
}

#[test]
fn seeds_0_to_59_pass() {
    assert_seeds_pass(0..60);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in 0..4 {
        assert_eq!(run(seed, Options::default()), run(seed, Options::default()));
    }
}

#[test]
fn stale_reads_lost_writes_and_skipped_fences_violate_their_own_invariants() {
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
