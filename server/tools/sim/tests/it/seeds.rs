//! Runs the simulation with the seeds that are part of the test suite. `cargo xtask sim` runs more seeds.

use std::ops::Range;

use sim::{
    Mounting, Options, Tally, run_mixed, run_on_every_agent, run_with_borrower, run_with_content,
    run_with_copies, run_with_drains, run_with_operator, run_with_volumes,
};

/// The least counts are those for the seeds of CI, of which 14 have each feature.
fn assert_mixed_seeds_pass(seeds: impl Iterator<Item = u64>) {
    let run = |seed| match run_mixed(seed, Options::default()) {
        Ok((_, Tally { runs, returns, pod_tasks, attached })) => {
            [runs, returns, pod_tasks, attached]
        }
        Err(failure) => panic!("{failure} (cargo xtask sim --seed {seed})"),
    };
    let all = Vec::from_iter(seeds.map(run));
    let least = [
        ("runs of jobs", 100),
        ("returns to a volume", 10),
        ("tasks of pods", 120),
        ("containers on the network", 80),
    ];
    for (at, (what, least)) in least.into_iter().enumerate() {
        let count: usize = all.iter().map(|it| it[at]).sum();
        assert!(count >= least, "there were only {count} {what}");
    }
    assert!(all.iter().any(|it| !it.contains(&0)), "no run had all four at work: {all:?}");
}

/// The first 16 seeds have each combination once, and the others have all four.
#[test]
fn seeds_pass_with_jobs_volumes_pods_and_the_network_mixed() {
    assert_mixed_seeds_pass((0..16).chain([31, 47, 63, 79, 95, 111]));
}

#[test]
fn no_restore_of_the_masters_opens_or_decrypts_a_machine() {
    for seed in 0..8 {
        sim::run_with_protections(seed, Options::default()).unwrap_or_else(|failure| {
            panic!("{failure} (cargo xtask sim protections --seed {seed})")
        });
    }
}

fn assert_data_survives(seeds: Range<u64>) {
    let run = |seed| match run_with_operator(seed, Options::default()) {
        Ok((_, deeds)) => deeds.into_keys(),
        Err(failure) => panic!("{failure} (cargo xtask sim operator --seed {seed})"),
    };
    let done = Vec::from_iter(seeds.flat_map(run));
    for deed in [
        "restore a backup",
        "empty a work directory",
        "hide a disk",
        "remove a machine",
        "destroy",
        "rename",
        "scale",
        "move",
    ] {
        assert!(done.contains(&deed), "no run has `{deed}`");
    }
}

#[test]
fn both_rules_for_data_hold_whatever_an_operator_does() {
    assert_data_survives(0..4);
}

/// `word` is what `cargo xtask sim` calls the run.
fn assert_both_rules_hold(mounting: Mounting, word: &str, seeds: Range<u64>) {
    let run = |seed| match sim::run_with_mounting(mounting, seed, Options::default()) {
        Ok((_, deeds)) => deeds.into_keys(),
        Err(failure) => panic!("{failure} (cargo xtask sim {word} --seed {seed})"),
    };
    let done = Vec::from_iter(seeds.flat_map(run));
    let own = if mounting == Mounting::HostPath { "release" } else { "scale" };
    for deed in [
        "restore a backup",
        "empty a work directory",
        "switch a machine off",
        "cause a fault",
        "rename",
        "move",
        own,
    ] {
        assert!(done.contains(&deed), "no run has `{deed}`");
    }
}

#[test]
fn both_rules_for_data_hold_for_a_path_of_a_machine() {
    assert_both_rules_hold(Mounting::HostPath, "host-path", 0..3);
}

#[test]
fn both_rules_for_data_hold_for_the_volumes_of_instances() {
    assert_both_rules_hold(Mounting::OwnVolumes, "own-volumes", 0..3);
}

#[test]
fn both_rules_for_data_hold_for_a_writable_folder() {
    assert_both_rules_hold(Mounting::Folder, "folder", 0..3);
}

fn assert_content_survives(seeds: Range<u64>) {
    let run = |seed| match run_with_content(seed, Options::default()) {
        Ok((_, it)) => [it.deploys, it.rollbacks, it.releases, it.losses],
        Err(failure) => panic!("{failure} (cargo xtask sim content --seed {seed})"),
    };
    let all = Vec::from_iter(seeds.map(run));
    for (at, what) in ["deploys", "rollbacks", "releases", "losses"].into_iter().enumerate() {
        let count: usize = all.iter().map(|it| it[at]).sum();
        assert!(count >= 10, "there were only {count} {what}");
    }
}

#[test]
fn needed_content_is_never_swept_and_returns_to_two_copies() {
    assert_content_survives(0..6);
}

mod heavy {
    #[test]
    fn seeds_16_to_299_pass_while_links_flap() {
        for seed in 16..300 {
            if let Err(failure) = sim::run_with_losses(seed, sim::Options::default()) {
                panic!("{failure} (cargo xtask sim losses --seed {seed})");
            }
        }
    }

    #[test]
    fn needed_content_survives_for_seeds_6_to_99() {
        super::assert_content_survives(6..100);
    }

    #[test]
    fn both_rules_for_data_hold_for_seeds_4_to_99() {
        super::assert_data_survives(4..100);
    }

    #[test]
    fn both_rules_for_data_hold_for_seeds_3_to_39_of_each_other_mounting() {
        super::assert_both_rules_hold(sim::Mounting::HostPath, "host-path", 3..40);
        super::assert_both_rules_hold(sim::Mounting::OwnVolumes, "own-volumes", 3..40);
        super::assert_both_rules_hold(sim::Mounting::Folder, "folder", 3..40);
    }

    #[test]
    fn seeds_16_to_159_pass_with_jobs_volumes_pods_and_the_network_mixed() {
        super::assert_mixed_seeds_pass(16..160);
    }
}

#[test]
fn the_same_seed_gives_the_same_run_with_a_trace_or_without() {
    let traces = Options { traces: true, ..Options::default() };
    for seed in [15, 37] {
        assert_eq!(run_mixed(seed, traces), run_mixed(seed, Options::default()));
    }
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
    let deleted = (0..12).map(|seed| {
        run_with_volumes(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}"))
    });
    assert!(deleted.sum::<usize>() > 12, "too few volumes have come and gone");
}

#[test]
fn seeds_pass_while_data_is_moved_restored_and_rescued() {
    let run = |seed| {
        run_with_copies(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    };
    let all: Vec<_> = (0..12).map(run).collect();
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
fn no_leader_shows_half_of_a_project() {
    let shown = (0..4).map(|seed| {
        let run = sim::run_with_projects(seed, Options::default());
        run.unwrap_or_else(|failure| panic!("{failure} (cargo xtask sim projects --seed {seed})")).1
    });
    let shown: usize = shown.sum();
    assert!(shown > 20, "there were only {shown} releases");
}

#[test]
fn seeds_pass_with_services_that_publish_one_port() {
    let launches = (0..4).map(|seed| {
        sim::run_with_ports(seed, Options::default())
            .unwrap_or_else(|failure| panic!("{failure}"))
            .1
    });
    let launches: usize = launches.sum();
    assert!(launches > 4, "only {launches} tasks got the port");
}

#[test]
fn seeds_pass_with_services_that_stay_on_their_machine() {
    let launches = (0..6).map(|seed| {
        sim::run_with_ties(seed, Options::default()).unwrap_or_else(|failure| panic!("{failure}")).1
    });
    let launches: usize = launches.sum();
    assert!(launches > 30, "the writers were launched only {launches} times");
}

#[test]
fn each_replica_keeps_its_own_data() {
    let runs = (0..6).map(|seed| {
        let run = sim::run_with_replicas(seed, Options::default());
        run.unwrap_or_else(|failure| panic!("{failure} (cargo xtask sim replicas --seed {seed})")).1
    });
    let (returns, deleted) = runs.fold((0, 0), |sum, it| (sum.0 + it.returns, sum.1 + it.deleted));
    assert!(returns > 20 && deleted > 0, "{returns} returns, {deleted} deletions");
}

#[test]
fn only_an_exit_ends_a_service_and_no_leader_starts_it_again() {
    let ended = (0..12).map(|seed| {
        let run = sim::run_with_endings(seed, Options::default());
        run.unwrap_or_else(|failure| panic!("{failure} (cargo xtask sim endings --seed {seed})")).1
    });
    let ended: usize = ended.sum();
    assert!(ended > 12, "only {ended} instances have ended");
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
fn no_failover_and_no_deploy_changes_the_number_of_an_app_that_scales_itself() {
    let run = |seed| match sim::run_with_autoscale(seed, Options::default()) {
        Ok((_, it)) => [it.rises, it.falls, it.in_deployments, it.sleeps],
        Err(failure) => panic!("{failure} (cargo xtask sim autoscale --seed {seed})"),
    };
    let all = Vec::from_iter((0..10).map(run));
    let wanted = [("rises", 10), ("falls", 10), ("steps in deployments", 10), ("sleeps", 5)];
    for (at, (what, least)) in wanted.into_iter().enumerate() {
        let count: usize = all.iter().map(|it| it[at]).sum();
        assert!(count >= least, "there were only {count} {what}");
    }
}

#[test]
fn seeds_pass_while_links_flap_and_are_cut_in_one_direction() {
    let run = |seed| {
        sim::run_with_losses(seed, Options::default())
            .unwrap_or_else(|failure| panic!("{failure}"))
            .1
    };
    // Few seeds give up a task, and any change of timing decides anew which.
    let (mut suspected, mut given_up) = (0, 0);
    for seed in 0..64 {
        let verdicts = run(seed);
        suspected += verdicts.suspected;
        given_up += verdicts.given_up;
        if seed >= 16 && given_up >= 8 {
            break;
        }
    }
    assert!(suspected >= 8 && given_up >= 8, "{suspected} were suspected, and {given_up} given up");
}
