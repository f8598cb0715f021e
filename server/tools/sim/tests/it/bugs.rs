//! Proves that the simulation finds bugs. Each test injects a bug that breaks a guarantee, and checks that at least one
//! seed detects it.
//!
//! That seed must pass without the injected bug, so that the bug is the cause of the violation.

use sim::{Bug, Mounting, Options, run, run_with_content, run_with_copies, run_with_operator};

/// Number of seeds within which a bug must be found.
const SEEDS: u64 = 200;

/// Asserts that the bug violates `invariant` with at least one seed. Other seeds may fail on a different invariant.
///
/// The search begins at `likely`, a seed that has found the bug before. A change to the cores or the faults can make
/// that seed miss, which only makes the search longer.
fn assert_detected(bug: Bug, invariant: &str, likely: u64) {
    let options = Options { bug: Some(bug), ..Options::default() };
    let mut seeds = (likely..SEEDS).chain(0..likely);
    let violates = |seed| run(seed, options).is_err_and(|it| it.violation.invariant == invariant);
    let seed = seeds.find(|seed| violates(*seed));
    let seed = seed
        .unwrap_or_else(|| panic!("{bug:?} does not violate `{invariant}` within {SEEDS} seeds"));
    eprintln!("{bug:?} is found with seed {seed}");
    if let Err(failure) = run(seed, Options::default()) {
        panic!("{failure} (cargo xtask sim apps --seed {seed})");
    }
}

#[test]
fn releasing_effects_before_their_write_is_durable_is_detected() {
    assert_detected(Bug::ReleaseBeforeDurable, "definitions", 7);
}

#[test]
fn writing_the_journal_after_calling_the_engine_is_detected() {
    assert_detected(Bug::JournalAfterEngine, "updates", 73);
}

#[test]
fn dropped_acknowledgements_are_detected() {
    assert_detected(Bug::AcknowledgementDropped, "convergence", 0);
}

#[test]
fn skipped_epoch_checks_are_detected() {
    assert_detected(Bug::EpochNotChecked, "epochs", 7);
}

#[test]
fn an_incomplete_reregistration_is_detected() {
    assert_detected(Bug::IncompleteReregistration, "terminal", 0);
}

#[test]
fn an_app_that_is_blamed_for_a_reboot_is_detected() {
    assert_detected(Bug::RebootNotNoticed, "blame", 0);
}

#[test]
fn unfenced_writes_are_detected() {
    assert_detected(Bug::FenceNotChecked, "definitions", 28);
}

#[test]
fn tasks_reported_without_their_resources_are_detected() {
    assert_detected(Bug::ResourcesNotReported, "resources", 2);
}

#[test]
fn a_container_restarted_by_its_engine_is_detected() {
    assert_detected(Bug::EngineRestarts, "started", 0);
}

#[test]
fn container_names_that_differ_from_the_journal_are_detected() {
    assert_detected(Bug::ContainerRenamed, "terminal", 0);
}

#[test]
fn a_leader_that_loads_its_state_too_early_is_detected() {
    assert_detected(Bug::LoadsTooEarly, "definitions", 1);
}

#[test]
fn dropped_kills_are_detected() {
    assert_detected(Bug::KillDropped, "convergence", 0);
}

#[test]
fn skipped_lease_checks_are_detected() {
    assert_detected(Bug::LeaseNotChecked, "definitions", 34);
}

#[test]
fn reordered_frames_are_detected() {
    assert_detected(Bug::LinkReorders, "terminal", 1);
}

#[test]
fn a_task_that_is_sent_to_its_executor_twice_is_detected() {
    assert_detected(Bug::HeldTasksNotListed, "started", 2);
}

#[test]
fn a_lease_that_nothing_enforces_is_detected() {
    let options = Options { bug: Some(Bug::LeaseNotGuarded), ..Options::default() };
    let violates = |seed| {
        run_with_copies(seed, options).is_err_and(|it| it.violation.found.contains("two writers"))
    };
    assert!((0..SEEDS).any(violates));
}

#[test]
fn a_breach_of_each_rule_for_data_is_detected() {
    for (bug, rule, likely) in
        [(Bug::NotesNotWritten, "own data", 9), (Bug::ReasonMisread, "only copy", 0)]
    {
        let options = Options { bug: Some(bug), ..Options::default() };
        let violates =
            |seed| run_with_operator(seed, options).is_err_and(|it| it.violation.invariant == rule);
        assert!((likely..SEEDS).any(violates), "{bug:?}");
    }
}

#[test]
fn a_start_on_the_older_files_of_a_machine_is_detected() {
    let options = Options { bug: Some(Bug::NotesNotWritten), ..Options::default() };
    let violates = |seed| {
        sim::run_with_mounting(Mounting::HostPath, seed, options)
            .is_err_and(|it| it.violation.invariant == "own data")
    };
    assert!((0..SEEDS).any(violates));
}

#[test]
fn a_breach_of_each_rule_is_detected_in_a_folder_and_in_the_volume_of_an_instance() {
    for mounting in [Mounting::Folder, Mounting::OwnVolumes] {
        for (bug, rule) in [(Bug::NotesNotWritten, "own data"), (Bug::WriteUnseen, "only copy")] {
            let options = Options { bug: Some(bug), ..Options::default() };
            let violates = |seed| {
                sim::run_with_mounting(mounting, seed, options)
                    .is_err_and(|it| it.violation.invariant == rule)
            };
            assert!((0..SEEDS).any(violates), "{bug:?} with {mounting:?}");
        }
    }
}

#[test]
fn a_replica_that_loses_its_data_is_detected() {
    for (bug, rule) in [(Bug::WriteUnseenInUse, "own data"), (Bug::WriteUnseen, "only copy")] {
        let options = Options { bug: Some(bug), ..Options::default() };
        let violates = |seed| {
            sim::run_with_replicas(seed, options).is_err_and(|it| it.violation.invariant == rule)
        };
        assert!((0..SEEDS).any(violates), "{bug:?}");
    }
}

#[test]
fn a_copy_of_content_that_was_never_made_is_detected() {
    let options = Options { bug: Some(Bug::CopyNotMade), ..Options::default() };
    let failure = (0..SEEDS).find_map(|seed| run_with_content(seed, options).err()).unwrap();
    assert!(failure.violation.found.contains("is needed"), "{failure}");
}
