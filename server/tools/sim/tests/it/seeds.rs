//! Runs the simulation with the seeds that are part of the test suite. `cargo xtask sim` runs more seeds.

use std::ops::Range;

use sim::{
    Options, Report, run, run_on_every_agent, run_with_borrower, run_with_copies, run_with_drains,
    run_with_jobs, run_with_names, run_with_pods, run_with_residents, run_with_volumes,
};

fn assert_seeds_pass(seeds: Range<u64>) -> Vec<Report> {
    let mut failures = Vec::new();
    let mut reports = Vec::new();
    for seed in seeds {
        match run(seed, Options::default()) {
            Ok(report) => reports.push(report),
            Err(failure) => failures.push(format!("{failure} (cargo xtask sim --seed {seed})")),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    reports
}

#[test]
fn seeds_0_to_49_pass() {
    assert_seeds_pass(0..50);
}

#[test]
fn seeds_50_to_99_pass() {
    assert_seeds_pass(50..100);
}

#[test]
fn seeds_100_to_149_pass() {
    assert_seeds_pass(100..150);
}

#[test]
fn seeds_150_to_199_pass() {
    assert_seeds_pass(150..200);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in [3, 37] {
        assert_eq!(run(seed, Options::default()), run(seed, Options::default()));
    }
    let traces = Options { traces: true, ..Options::default() };
    assert_eq!(run(3, traces), run(3, Options::default()), "recording a trace changes the run");
}

#[test]
fn seeds_pass_while_an_operator_drains_agents() {
    let options = Options { traces: true, ..Options::default() };
    let finished = (0..8).map(|seed| {
        run_with_drains(seed, options)
            .unwrap_or_else(|failure| panic!("{}\n{failure}", failure.trace.join("\n")))
    });
    assert!(finished.sum::<usize>() > 0, "no drain has finished");
}

#[test]
fn seeds_pass_while_a_framework_with_a_quota_changes_volumes() {
    let deleted = (0..30).map(|seed| {
        run_with_volumes(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}"))
    });
    assert!(deleted.sum::<usize>() > 30, "too few volumes have come and gone");
}

#[test]
fn seeds_pass_while_an_app_stays_with_its_volumes() {
    let returned = (0..30).map(|seed| {
        run_with_residents(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}"))
    });
    assert!(returned.sum::<usize>() > 30, "too few instances have come back to their data");
}

#[test]
fn seeds_pass_with_pods() {
    let started = (0..30).map(|seed| {
        run_with_pods(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    });
    assert!(started.sum::<usize>() > 300, "too few tasks of pods have started");
}

#[test]
fn seeds_pass_while_data_is_moved_restored_and_rescued() {
    let run = |seed| {
        run_with_copies(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    };
    let all: Vec<_> = (0..8).map(run).collect();
    let counts =
        all.iter().fold([0; 3], |[a, b, c], it| [a + it.moved, b + it.replaced, c + it.lost]);
    assert!(
        counts.iter().all(|it| *it >= 3),
        "too few have been moved, replaced or lost: {counts:?}"
    );
}

#[test]
fn seeds_pass_while_a_borrower_follows_its_data() {
    let followed = (0..6).map(|seed| {
        run_with_borrower(seed, Options::default())
            .unwrap_or_else(|failure| panic!("{failure}"))
            .1
            .followed
    });
    assert!(followed.sum::<usize>() >= 3, "too few borrowers have followed their data");
}

#[test]
fn seeds_pass_on_the_clusters_network() {
    let attached = (0..20).map(|seed| {
        run_with_names(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    });
    assert!(attached.sum::<usize>() > 100, "too few containers were on the network");
}

#[test]
fn seeds_pass_with_an_app_on_every_agent() {
    let launches = (0..12).map(|seed| {
        run_on_every_agent(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    });
    let launches: usize = launches.sum();
    assert!(launches > 100, "the apps were launched only {launches} times");
}

#[test]
fn seeds_pass_with_jobs_under_failovers_and_clock_jumps() {
    let started = (0..16).map(|seed| {
        run_with_jobs(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    });
    let started: usize = started.sum();
    assert!(started > 100, "only {started} runs have started");
}
