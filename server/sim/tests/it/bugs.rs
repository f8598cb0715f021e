//! Proves that the simulation finds bugs: each broken guarantee is detected within the seeds of the test suite.
//!
//! The same seeds pass without the bug (`seeds.rs`), so every violation is caused by it.

use sim::{Bug, Options, run};

/// Number of seeds within which a bug must be found.
const SEEDS: u64 = 200;

/// Returns the first invariant that the bug violates.
fn found(bug: Bug) -> &'static str {
    let options = Options { bug: Some(bug), ..Options::default() };
    let failure = (0..SEEDS).find_map(|seed| run(seed, options).err());
    failure
        .unwrap_or_else(|| panic!("{bug:?} was not found within {SEEDS} seeds"))
        .violation
        .invariant
}

/// Whether the bug violates `invariant` for at least one seed. Other seeds may fail on a different invariant.
fn shows(bug: Bug, invariant: &str) -> bool {
    let options = Options { bug: Some(bug), ..Options::default() };
    let mut failures = (0..SEEDS).filter_map(|seed| run(seed, options).err());
    failures.any(|failure| failure.violation.invariant == invariant)
}

#[test]
fn effects_released_before_their_write_are_found() {
    found(Bug::ReleaseBeforeDurable);
}

#[test]
fn a_journal_written_after_the_engine_was_called_is_found() {
    assert_eq!(found(Bug::JournalAfterEngine), "updates");
}

#[test]
fn acknowledgements_that_never_leave_are_found() {
    assert_eq!(found(Bug::AcknowledgementDropped), "convergence");
}

#[test]
fn epochs_that_nobody_compares_are_found() {
    // The effects of an old master's commands may violate another invariant first.
    assert!(shows(Bug::EpochNotChecked, "epochs"));
}

#[test]
fn an_incomplete_list_of_a_returning_agent_is_found() {
    assert!(shows(Bug::IncompleteReregistration, "terminal"));
}

#[test]
fn writes_without_a_fence_are_found() {
    found(Bug::FenceNotChecked);
}

#[test]
fn tasks_of_a_returning_agent_that_seem_to_use_nothing_are_found() {
    assert_eq!(found(Bug::ResourcesNotReported), "resources");
}

#[test]
fn a_container_that_its_engine_starts_again_is_found() {
    assert_eq!(found(Bug::EngineRestarts), "started");
}

#[test]
fn containers_that_the_journal_does_not_name_are_found() {
    found(Bug::ContainerRenamed);
}

#[test]
fn a_leader_that_loads_too_early_is_found() {
    found(Bug::LoadsTooEarly);
}

#[test]
fn kills_that_never_leave_are_found() {
    assert_eq!(found(Bug::KillDropped), "convergence");
}

#[test]
fn a_process_that_does_not_ask_for_its_lease_is_found() {
    // The bug may first show up as a convergence failure, but at least one seed must also produce a stale read.
    assert!(shows(Bug::LeaseNotChecked, "definitions"));
}

#[test]
fn frames_that_overtake_one_another_are_found() {
    found(Bug::LinkReorders);
}
