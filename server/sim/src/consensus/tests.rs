//! Situations that random faults rarely hit. The invariants are checked at every tick.

mod zookeeper;

use coordination::{CLUSTER_RECORD, MemberChange};

use super::*;
use crate::masters::number;

type Outcome = Result<(), Violation>;

const FOR_EVER: Duration = Duration::from_secs(1_000);

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn three(seed: u64) -> Scene {
    Scene::new(seed, 3, Options::default())
}

impl Scene {
    /// Lets the cluster converge, and returns the raft leader and its two followers.
    fn roles(&mut self) -> Result<[usize; 3], Violation> {
        self.converge()?;
        let leader = self.masters.raft_leader().unwrap();
        Ok([0, 1, 2].map(|offset| (leader + offset) % 3))
    }

    fn sever(&mut self, one: usize, other: usize, length: Duration) {
        self.masters.network.cut(one, other, self.masters.now + length);
        self.masters.network.cut(other, one, self.masters.now + length);
    }

    fn refusal(&mut self, host: usize) -> Result<String, Violation> {
        self.run_until("the master refuses to run", |scene| scene.masters.failure(host).is_some())?;
        Ok(self.masters.failure(host).unwrap())
    }

    fn snapshots(&self, host: usize) -> Vec<String> {
        let files = std::fs::read_dir(self.masters.folder(host).join("snapshots")).unwrap();
        let mut names: Vec<_> =
            files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }
}

/// Cuts the leader off from one follower, so that only the other follower extends its lease, and then restarts that
/// other follower.
fn restart_beside_an_isolated_follower(seed: u64, bug: Option<Bug>) -> Outcome {
    let mut scene = Scene::new(seed, 3, Options { bug, traces: false });
    let [leader, isolated, restarted] = scene.roles()?;
    (scene.masters.hosts[leader].rate, scene.masters.hosts[restarted].rate) = (900, 1_100);
    scene.sever(leader, isolated, ms(2_500));
    scene.run_for(ms(700 + seed * 13 % 100))?;
    let tick = std::mem::replace(&mut scene.masters.tick, ms(1));
    scene.sever(leader, restarted, ms(1_500));
    scene.crash(restarted, ms([0, 0, 100, 300][usize::try_from(seed % 4).unwrap()]));
    scene.run_for(ms(1_000))?;
    scene.masters.tick = tick;
    scene.converge()
}

#[test]
fn a_follower_isolated_while_the_other_restarts_never_gives_two_acting_leaders() -> Outcome {
    (0..24).try_for_each(|seed| restart_beside_an_isolated_follower(seed, None))
}

#[test]
fn a_voter_that_forgets_its_lease_is_found() {
    let found = (0..24).find_map(|seed| {
        restart_beside_an_isolated_follower(seed, Some(Bug::VoterForgetsLease)).err()
    });
    assert_eq!(found.unwrap().invariant, "leases");
}

#[test]
fn a_master_behind_the_purge_survives_a_crash_at_each_step_of_the_install() -> Outcome {
    for ticks in 0.. {
        let mut scene = three(1);
        scene.masters.hosts.iter_mut().for_each(|host| host.config.segment_bytes = 4 << 20);
        let [_, lagging, _] = scene.roles()?;
        scene.crash(lagging, FOR_EVER);
        scene.count_on(10)?;
        // Pad the values so that the snapshot is sent in two chunks.
        scene.counters[0].width = 60_000;
        scene.count_on(18)?;
        scene.counters[0].width = 0;
        scene.crash(lagging, ms(0));
        scene.run_until("a snapshot arrives", |scene| {
            scene.snapshots(lagging).contains(&"incoming.new".to_owned())
        })?;
        scene.run_for(scene.masters.tick * ticks)?;
        let is_stored = !scene.snapshots(lagging).contains(&"incoming.new".to_owned());
        scene.crash(lagging, ms(0));
        scene.converge()?;
        if is_stored && ticks >= 10 {
            break;
        }
    }
    Ok(())
}

#[test]
fn two_versions_in_one_cluster_have_equal_digests_and_the_level_waits_for_the_last() -> Outcome {
    let mut scene = three(2);
    let is_raised =
        |scene: &Scene| scene.masters.newest().unwrap().load(CLUSTER_RECORD).iter().count() == 1;
    let newest = scene.masters.hosts[0].config.newest_format;
    scene.masters.hosts.iter_mut().for_each(|host| host.config.newest_format = 1);
    scene.converge()?;
    for host in 0..3 {
        scene.run_for(ms(1_500))?;
        assert!(!is_raised(&scene), "{host} of 3 masters are upgraded");
        scene.masters.hosts[host].config.newest_format = newest;
        scene.stop(host, ms(0));
        scene.converge()?;
        let digest = |scene: &Scene, host| scene.masters.cluster(host).unwrap().digest();
        scene.run_until("the digests are equal", |scene| {
            (1..3).all(|host| digest(scene, host) == digest(scene, 0))
        })?;
    }
    scene.run_until("the level is raised", is_raised)
}

#[test]
fn two_of_three_disks_stalled_for_400_ms_under_load_cost_no_leadership() -> Outcome {
    for seed in 0..12 {
        let mut scene = three(seed);
        scene.masters.hosts.iter_mut().for_each(|host| host.rate = 1_000);
        let healthy = scene.roles()?[usize::try_from(seed % 3).unwrap()];
        for host in (0..3).filter(|host| *host != healthy) {
            scene.masters.hosts[host].disk_stalled_until = scene.masters.now + ms(400);
        }
        scene.run_for(ms(1_500))?;
        scene.converge()?;
        assert_eq!(scene.counters.each_ref().map(|counter| counter.leaders), [1, 1], "seed {seed}");
    }
    Ok(())
}

#[test]
fn one_voter_wiped_and_another_cut_off_is_refused_and_loses_nothing() -> Outcome {
    let mut scene = three(3);
    let [leader, wiped, behind] = scene.roles()?;
    // The writes below reach only the leader and the voter that will be wiped.
    scene.masters.isolate(behind, FOR_EVER);
    scene.count_on(10)?;
    scene.masters.isolate(leader, ms(8_000));
    scene.sever(wiped, behind, ms(0));
    scene.masters.wipe(wiped);
    assert!(scene.refusal(wiped)?.contains(&format!("`ekiden member replace {}`", number(wiped))));
    scene.operator = Operator::exchange(wiped, true, &mut scene.masters);
    scene.converge()
}

#[test]
fn three_empty_masters_found_one_cluster_in_every_order_with_a_crash_at_each_step() -> Outcome {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        for ticks in 0_u32.. {
            let mut scene = three(4);
            scene.masters.tick = ms(10);
            scene.starts_at = order.map(|place| scene.masters.now + ms(150) * place).to_vec();
            scene.run_for(scene.masters.tick * ticks)?;
            if scene.masters.is_whole() {
                break;
            }
            // Crash all masters. In each iteration, a different master is the last to restart.
            (0..3).for_each(|host| {
                scene.crash(host, ms(if host == ticks as usize % 3 { 500 } else { 0 }))
            });
            scene.run_until("all masters vote", |scene| scene.masters.is_whole())?;
        }
    }
    Ok(())
}

#[test]
fn one_of_three_masters_says_what_it_waits_for() -> Outcome {
    let mut scene = three(5);
    (0..2).for_each(|host| scene.crash(host, ms(3_000)));
    scene.run_for(ms(2_000))?;
    let reason = scene.masters.hosts[2].config.waiting_for.borrow().clone().unwrap();
    assert!(reason.starts_with("waiting for more masters: 2 of these"), "{reason}");
    scene.converge()
}

#[test]
fn one_master_grows_to_three_and_can_then_be_lost() -> Outcome {
    let mut scene = three(6);
    scene.masters.hosts[0].config.masters.clear();
    (1..3).for_each(|host| scene.crash(host, ms(3_000)));
    scene.run_for(ms(5_000))?;
    for host in 1..3 {
        let reason = scene.masters.hosts[host].config.waiting_for.borrow().clone().unwrap();
        assert!(
            reason.contains(&format!("`ekiden member add {} {host}`", number(host))),
            "{reason}"
        );
        let cluster = scene.masters.cluster(0).unwrap();
        scene.masters.spawn(0, async move {
            cluster.change(MemberChange::Add(number(host), host.to_string())).await
        });
    }
    scene.converge()?;
    scene.crash(0, FOR_EVER);
    scene.count_on(5)
}

#[test]
fn the_data_of_another_cluster_and_a_folder_without_its_log_are_refused() -> Outcome {
    let (mut scene, mut other) = (three(7), three(8));
    scene.converge()?;
    other.converge()?;
    scene.masters.crash(2);
    std::fs::remove_dir_all(scene.masters.folder(2).join("log")).unwrap();
    assert!(scene.refusal(2)?.contains("its data is gone"));
    scene.masters.wipe(2);
    other.masters.crash(2);
    std::fs::rename(other.masters.folder(2), scene.masters.folder(2)).unwrap();
    assert!(scene.refusal(2)?.contains("belongs to another cluster"));
    Ok(())
}

#[test]
fn writes_go_on_while_any_one_master_is_half_cut_off_or_has_a_dead_disk() -> Outcome {
    for (seed, role) in (0..9).zip([0, 1, 2].into_iter().cycle()) {
        let mut scene = three(seed);
        let (host, end) = (scene.roles()?[role], scene.masters.now + FOR_EVER);
        match seed / 3 {
            0 => (0..3).for_each(|other| scene.masters.network.cut(other, host, end)),
            1 => (0..3).for_each(|other| scene.masters.network.cut(host, other, end)),
            _ => scene.masters.hosts[host].disk_stalled_until = end,
        }
        scene.count_on(40)?;
    }
    Ok(())
}

#[test]
fn a_hand_over_whose_message_is_lost_ends_in_an_election() -> Outcome {
    for (seed, ticks) in (0..12).zip(0..) {
        let mut scene = Scene::new(seed, 2, Options::default());
        scene.converge()?;
        let leader = scene.masters.raft_leader().unwrap();
        let cluster = scene.masters.cluster(leader).unwrap();
        scene.masters.spawn(leader, async move {
            cluster.change(MemberChange::Remove(number(leader))).await
        });
        scene.operator = Operator::AwaitingStop(leader);
        scene.run_for(scene.masters.tick * ticks)?;
        scene.sever(0, 1, ms(60));
        scene.run_for(ms(1_000))?;
        scene.count_on(5)?;
    }
    Ok(())
}

#[test]
fn masters_that_have_each_run_alone_do_not_work_side_by_side() -> Outcome {
    let (mut scene, mut alone) = (three(9), Scene::new(10, 1, Options::default()));
    scene.converge()?;
    alone.converge()?;
    alone.masters.crash(0);
    scene.crash(2, FOR_EVER);
    scene.masters.wipe(0);
    std::fs::rename(alone.masters.folder(0), scene.masters.folder(0)).unwrap();
    assert!(scene.refusal(0)?.contains("clusters cannot be merged"));
    Ok(())
}

#[test]
fn lowering_the_election_timeout_master_by_master_never_gives_two_acting_leaders() -> Outcome {
    let mut scene = three(11);
    scene.masters.hosts.iter_mut().for_each(|host| host.config.timing.election_timeout = ms(3_000));
    for host in scene.roles()?.into_iter().rev() {
        scene.masters.hosts[host].config.timing = Timing::default();
        scene.crash(host, ms(0));
        scene.run_for(ms(6_000))?;
    }
    scene.converge()
}

#[test]
fn a_master_that_cannot_write_its_log_learns_who_has_taken_over() -> Outcome {
    let mut scene = three(12);
    scene.converge()?;
    let leader = scene.masters.winner(Election::Mesos).unwrap();
    let host = crate::seat::host_of(&leader).unwrap();
    let seen = scene.masters.session(host).unwrap().election(Election::Mesos);
    scene.masters.hosts[host].disk_stalled_until = scene.masters.now + FOR_EVER;
    scene.run_until("it knows its successor", |_| {
        seen.borrow().as_ref().is_some_and(|new| new.epoch > leader.epoch)
    })
}
