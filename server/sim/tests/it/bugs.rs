//! Proves that the simulation finds bugs. Each test injects a bug that breaks a guarantee, and checks that at least one
//! of the test suite's seeds detects it.
//!
//! The same seeds pass without the injected bug (`seeds.rs`), so the bug is the cause of every violation.

use sim::{Bug, Options, run};

/// Number of seeds within which a bug must be found.
const SEEDS: u64 = 200;

/// Returns the first invariant that the bug violates.
fn first_violation(bug: Bug) -> &'static str {
    let options = Options { bug: Some(bug), ..Options::default() };
    let failure = (0..SEEDS).find_map(|seed| run(seed, options).err());
    failure
        .unwrap_or_else(|| panic!("{bug:?} was not found within {SEEDS} seeds"))
        .violation
        .invariant
}

/// Whether the bug violates `invariant` for at least one seed. Other seeds may fail on a different invariant.
fn violates(bug: Bug, invariant: &str) -> bool {
    let options = Options { bug: Some(bug), ..Options::default() };
    let mut failures = (0..SEEDS).filter_map(|seed| run(seed, options).err());
    failures.any(|failure| failure.violation.invariant == invariant)
}

#[test]
fn releasing_effects_before_their_write_is_durable_is_detected() {
    first_violation(Bug::ReleaseBeforeDurable);
}

#[test]
fn writing_the_journal_after_calling_the_engine_is_detected() {
    assert_eq!(first_violation(Bug::JournalAfterEngine), "updates");
}

#[test]
fn dropped_acknowledgements_are_detected() {
    assert_eq!(first_violation(Bug::AcknowledgementDropped), "convergence");
}

#[test]
fn skipped_epoch_checks_are_detected() {
    // Search all seeds for an `epochs` violation. With some seeds, an old master's commands may violate a different
    // invariant first.
    assert!(violates(Bug::EpochNotChecked, "epochs"));
}

#[test]
fn an_incomplete_reregistration_is_detected() {
    assert!(violates(Bug::IncompleteReregistration, "terminal"));
}

#[test]
fn unfenced_writes_are_detected() {
    first_violation(Bug::FenceNotChecked);
}

#[test]
fn tasks_reported_without_their_resources_are_detected() {
    assert_eq!(first_violation(Bug::ResourcesNotReported), "resources");
}

#[test]
fn a_container_restarted_by_its_engine_is_detected() {
    assert_eq!(first_violation(Bug::EngineRestarts), "started");
}

#[test]
fn container_names_that_differ_from_the_journal_are_detected() {
    first_violation(Bug::ContainerRenamed);
}

#[test]
fn a_leader_that_loads_its_state_too_early_is_detected() {
    first_violation(Bug::LoadsTooEarly);
}

#[test]
fn dropped_kills_are_detected() {
    assert_eq!(first_violation(Bug::KillDropped), "convergence");
}

#[test]
fn skipped_lease_checks_are_detected() {
    // Look for one specific invariant rather than at the first violation, which with this bug may be a convergence
    // failure. At least one seed must produce a stale read, which violates the `definitions` invariant.
    assert!(violates(Bug::LeaseNotChecked, "definitions"));
}

#[test]
fn reordered_frames_are_detected() {
    first_violation(Bug::LinkReorders);
}
