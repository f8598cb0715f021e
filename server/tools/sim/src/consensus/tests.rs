//! Situations that random faults rarely hit. The invariants are checked at every tick.

mod health;
mod recovery;
mod upgrade;
mod zookeeper;

use coordination::MemberChange;

use super::*;
use crate::masters::number;

type Outcome = Result<(), Violation>;

const FOREVER: Duration = Duration::from_secs(1_000);

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn three_masters(seed: u64) -> Scenario {
    Scenario::new(seed, 3, Options::default())
}

impl Scenario {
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
        self.run_until("the master refuses to run", |scenario| {
            scenario.masters.failure(host).is_some()
        })?;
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

/// Cuts the leader off from one follower, so that only the second follower extends the leader's lease. Then restarts
/// the second follower.
fn restart_beside_an_isolated_follower(seed: u64) -> Outcome {
    let mut scenario = three_masters(seed);
    let [leader, isolated, restarted] = scenario.roles()?;
    (scenario.masters.hosts[leader].rate, scenario.masters.hosts[restarted].rate) = (900, 1_100);
    scenario.sever(leader, isolated, ms(2_500));
    scenario.run_for(ms(700 + seed * 13 % 100))?;
    let tick = std::mem::replace(&mut scenario.masters.tick, ms(1));
    scenario.sever(leader, restarted, ms(1_500));
    scenario.crash(restarted, ms([0, 0, 100, 300][usize::try_from(seed % 4).unwrap()]));
    scenario.run_for(ms(1_000))?;
    scenario.masters.tick = tick;
    scenario.converge()
}

#[test]
fn isolating_one_follower_while_the_other_restarts_never_gives_two_leaders() -> Outcome {
    (0..24).try_for_each(restart_beside_an_isolated_follower)
}

#[test]
fn a_lagging_master_survives_a_crash_at_each_step_of_a_snapshot_install() -> Outcome {
    for ticks in 0.. {
        let mut scenario = three_masters(1);
        scenario.masters.hosts.iter_mut().for_each(|host| host.config.segment_bytes = 4 << 20);
        let [_, lagging, _] = scenario.roles()?;
        scenario.crash(lagging, FOREVER);
        scenario.await_writes(10)?;
        // Pad the values so that the snapshot is sent in two chunks.
        scenario.counters[0].width = 60_000;
        scenario.await_writes(18)?;
        scenario.counters[0].width = 0;
        scenario.crash(lagging, ms(0));
        scenario.run_until("a snapshot arrives", |scenario| {
            scenario.snapshots(lagging).contains(&"incoming.new".to_owned())
        })?;
        scenario.run_for(scenario.masters.tick * ticks)?;
        let is_stored = !scenario.snapshots(lagging).contains(&"incoming.new".to_owned());
        scenario.crash(lagging, ms(0));
        scenario.converge()?;
        if is_stored && ticks >= 10 {
            break;
        }
    }
    Ok(())
}

#[test]
fn stalling_two_of_three_disks_for_400_ms_causes_no_leader_change() -> Outcome {
    for seed in 0..12 {
        let mut scenario = three_masters(seed);
        scenario.masters.hosts.iter_mut().for_each(|host| host.rate = 1_000);
        let healthy = scenario.roles()?[usize::try_from(seed % 3).unwrap()];
        for host in (0..3).filter(|host| *host != healthy) {
            scenario.masters.hosts[host].disk_stalled_until = scenario.masters.now + ms(400);
        }
        scenario.run_for(ms(1_500))?;
        scenario.converge()?;
        assert_eq!(
            scenario.counters.each_ref().map(|counter| counter.leaders),
            [1, 1],
            "seed {seed}"
        );
    }
    Ok(())
}

#[test]
fn a_wiped_voter_is_refused_and_no_write_is_lost_while_another_voter_lags() -> Outcome {
    let mut scenario = three_masters(3);
    let [leader, wiped, behind] = scenario.roles()?;
    // The writes below reach only the leader and the voter that will be wiped.
    scenario.masters.isolate(behind, FOREVER);
    scenario.await_writes(10)?;
    scenario.masters.isolate(leader, ms(8_000));
    scenario.sever(wiped, behind, ms(0));
    scenario.masters.wipe(wiped);
    assert!(
        scenario.refusal(wiped)?.contains(&format!("`ekiden member replace {}`", number(wiped)))
    );
    scenario.operator = Operator::replace_machine(wiped, true, &mut scenario.masters);
    scenario.converge()
}

#[test]
fn three_empty_masters_bootstrap_in_any_order_despite_a_crash_at_any_step() -> Outcome {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        for ticks in 0_u32.. {
            let mut scenario = three_masters(4);
            scenario.masters.tick = ms(10);
            scenario.starts_at = order.map(|rank| scenario.masters.now + ms(150) * rank).to_vec();
            scenario.run_for(scenario.masters.tick * ticks)?;
            if scenario.masters.is_whole() {
                break;
            }
            // Crash all masters. In each iteration, a different master is the last to restart.
            (0..3).for_each(|host| {
                scenario.crash(host, ms(if host == ticks as usize % 3 { 500 } else { 0 }))
            });
            scenario.run_until("all masters vote", |scenario| scenario.masters.is_whole())?;
        }
    }
    Ok(())
}

#[test]
fn a_lone_master_of_three_reports_what_it_is_waiting_for() -> Outcome {
    let mut scenario = three_masters(5);
    (0..2).for_each(|host| scenario.crash(host, ms(3_000)));
    scenario.run_for(ms(2_000))?;
    let reason = scenario.masters.hosts[2].config.waiting_for.borrow().clone().unwrap();
    assert!(reason.starts_with("waiting for more masters: 2 of these"), "{reason}");
    scenario.converge()
}

#[test]
fn a_cluster_grown_from_one_master_to_three_survives_losing_the_first() -> Outcome {
    let mut scenario = three_masters(6);
    scenario.masters.hosts[0].config.masters.clear();
    (1..3).for_each(|host| scenario.crash(host, ms(3_000)));
    scenario.run_for(ms(5_000))?;
    for host in 1..3 {
        let reason = scenario.masters.hosts[host].config.waiting_for.borrow().clone().unwrap();
        assert!(
            reason.contains(&format!("`ekiden member add {} {host}`", number(host))),
            "{reason}"
        );
        let cluster = scenario.masters.cluster(0).unwrap();
        scenario.masters.spawn(0, async move {
            cluster.change(MemberChange::Add(number(host), host.to_string())).await
        });
    }
    scenario.converge()?;
    scenario.crash(0, FOREVER);
    scenario.await_writes(5)
}

#[test]
fn the_data_of_another_cluster_and_a_folder_without_its_log_are_refused() -> Outcome {
    let (mut scenario, mut other) = (three_masters(7), three_masters(8));
    scenario.converge()?;
    other.converge()?;
    scenario.masters.crash(2);
    std::fs::remove_dir_all(scenario.masters.folder(2).join("log")).unwrap();
    assert!(scenario.refusal(2)?.contains("its data is gone"));
    scenario.masters.wipe(2);
    other.masters.crash(2);
    std::fs::rename(other.masters.folder(2), scenario.masters.folder(2)).unwrap();
    assert!(scenario.refusal(2)?.contains("belongs to another cluster"));
    Ok(())
}

#[test]
fn writes_continue_while_one_master_has_a_one_way_partition_or_a_dead_disk() -> Outcome {
    for (seed, role) in (0..9).zip([0, 1, 2].into_iter().cycle()) {
        let mut scenario = three_masters(seed);
        let (host, end) = (scenario.roles()?[role], scenario.masters.now + FOREVER);
        match seed / 3 {
            0 => (0..3).for_each(|other| scenario.masters.network.cut(other, host, end)),
            1 => (0..3).for_each(|other| scenario.masters.network.cut(host, other, end)),
            _ => scenario.masters.hosts[host].disk_stalled_until = end,
        }
        scenario.await_writes(40)?;
    }
    Ok(())
}

#[test]
fn a_hand_over_whose_message_is_lost_ends_in_an_election() -> Outcome {
    for (seed, ticks) in (0..12).zip(0..) {
        let mut scenario = Scenario::new(seed, 2, Options::default());
        scenario.converge()?;
        let leader = scenario.masters.raft_leader().unwrap();
        let cluster = scenario.masters.cluster(leader).unwrap();
        scenario.masters.spawn(leader, async move {
            cluster.change(MemberChange::Remove(number(leader))).await
        });
        scenario.operator = Operator::AwaitingStop(leader);
        scenario.run_for(scenario.masters.tick * ticks)?;
        scenario.sever(0, 1, ms(60));
        scenario.run_for(ms(1_000))?;
        scenario.await_writes(5)?;
    }
    Ok(())
}

/// From that moment on its certificate is refused. With two masters, a moment too early would stop the cluster for good.
#[test]
fn a_removed_master_can_be_locked_out_as_soon_as_it_is_not_needed() -> Outcome {
    for (seed, offset) in (0..8).zip([0, 1].into_iter().cycle()) {
        let mut scenario = Scenario::new(seed, 2, Options::default());
        scenario.converge()?;
        let leader = scenario.masters.raft_leader().unwrap();
        let (leaves, stays) = ((leader + offset) % 2, (leader + offset + 1) % 2);
        let cluster = scenario.masters.cluster(leader).unwrap();
        scenario.masters.spawn(leader, async move {
            cluster.change(MemberChange::Remove(number(leaves))).await
        });
        scenario.operator = Operator::AwaitingStop(leaves);
        scenario.run_until("the removed master is not needed", |scenario| {
            let former = scenario.masters.cluster(stays).unwrap().former_members();
            former.iter().any(|it| !it.is_needed)
        })?;
        scenario.sever(0, 1, FOREVER);
        scenario.await_writes(5)?;
    }
    Ok(())
}

#[test]
fn a_master_that_bootstrapped_alone_cannot_join_another_cluster() -> Outcome {
    let (mut scenario, mut alone) = (three_masters(9), Scenario::new(10, 1, Options::default()));
    scenario.converge()?;
    alone.converge()?;
    alone.masters.crash(0);
    scenario.crash(2, FOREVER);
    scenario.masters.wipe(0);
    std::fs::rename(alone.masters.folder(0), scenario.masters.folder(0)).unwrap();
    assert!(scenario.refusal(0)?.contains("clusters cannot be merged"));
    Ok(())
}

#[test]
fn a_rolling_decrease_of_the_election_timeout_never_gives_two_leaders() -> Outcome {
    let mut scenario = three_masters(11);
    scenario
        .masters
        .hosts
        .iter_mut()
        .for_each(|host| host.config.timing.election_timeout = ms(3_000));
    for host in scenario.roles()?.into_iter().rev() {
        scenario.masters.hosts[host].config.timing = Timing::default();
        scenario.crash(host, ms(0));
        scenario.run_for(ms(6_000))?;
    }
    scenario.converge()
}

#[test]
fn a_leader_that_cannot_write_its_log_still_learns_of_its_successor() -> Outcome {
    let mut scenario = three_masters(12);
    scenario.converge()?;
    let leader = scenario.masters.winner(Election::Mesos).unwrap();
    let host = crate::candidacy::host_of(&leader).unwrap();
    let seen = scenario.masters.session(host).unwrap().election(Election::Mesos);
    scenario.masters.hosts[host].disk_stalled_until = scenario.masters.now + FOREVER;
    scenario.run_until("the old leader knows its successor", |_| {
        seen.borrow().as_ref().is_some_and(|new| new.epoch > leader.epoch)
    })
}

#[test]
fn no_failover_loses_an_alert_or_repeats_more_than_one_message() {
    for seed in 0..8 {
        run_with_alerts(seed, Options::default()).unwrap();
    }
    let options = Options { bug: Some(Bug::ReleaseBeforeDurable), traces: false };
    let failure = (0..8).find_map(|seed| run_with_alerts(seed, options).err()).unwrap();
    assert!(format!("{failure:?}").contains("all alerts are told"), "{failure:?}");
}
