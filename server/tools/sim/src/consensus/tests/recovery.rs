//! Going on from one master, after the other two are lost.

use super::*;

impl Scenario {
    /// Loses the two masters beside `survivor` at the same moment, and goes on without them.
    fn go_on_from(&mut self, survivor: usize) -> Outcome {
        (0..3).for_each(|host| self.crash(host, FOREVER));
        self.masters.recover(survivor);
        self.crash(survivor, ms(0));
        self.await_writes(3)
    }

    fn add(&mut self, host: usize) {
        self.masters.wipe(host);
        self.masters.hosts[host].config.may_found_cluster = false;
        self.crash(host, ms(0));
        let change = MemberChange::Add(number(host), host.to_string());
        self.operator = Operator::Requesting { host, change, attempt: None };
    }

    /// Runs until a former master has stopped itself, and leaves it down.
    fn shuts_out(&mut self, host: usize) -> Outcome {
        for _ in 0..2_000 {
            if let Some(reason) = self.masters.failure(host) {
                assert!(reason.contains("has been recovered without"), "{reason}");
                self.crash(host, FOREVER);
                return Ok(());
            }
            self.step()?;
        }
        panic!("host {host} still runs: {}", self.describe())
    }
}

/// The counters check that no acknowledged write is lost, although the survivor may not know that it was committed.
#[test]
fn the_survivor_keeps_every_write_that_it_has_stored_and_grows_to_three_again() -> Outcome {
    for seed in 0..3 {
        let mut scenario = three_masters(seed);
        let [leader, follower, absent] = scenario.roles()?;
        scenario.crash(absent, FOREVER);
        scenario.await_writes(5 + seed * 7)?;
        let survivor = if seed % 3 == 0 { leader } else { follower };
        scenario.go_on_from(survivor)?;
        for host in (0..3).filter(|host| *host != survivor) {
            scenario.add(host);
            scenario.run_until("it has joined", |it| it.masters.cluster(host).is_some())?;
        }
        scenario.converge()?;
        scenario.crash(survivor, FOREVER);
        scenario.await_writes(3)?;
    }
    Ok(())
}

#[test]
fn two_former_masters_stop_for_good_and_do_not_disturb_the_survivor() -> Outcome {
    let mut scenario = three_masters(1);
    let [survivor, one, other] = scenario.roles()?;
    scenario.go_on_from(survivor)?;
    [one, other].into_iter().for_each(|host| scenario.crash(host, ms(0)));
    [one, other].into_iter().try_for_each(|host| scenario.shuts_out(host))?;
    scenario.await_writes(3)?;

    scenario.crash(survivor, FOREVER);
    [one, other].into_iter().for_each(|host| scenario.crash(host, ms(0)));
    [one, other].into_iter().try_for_each(|host| scenario.shuts_out(host))
}

/// A master of an earlier version never learns that it was left behind. Here it has asked once, in vain.
#[test]
fn a_former_master_that_keeps_running_stops_neither_the_survivor_nor_a_new_master() -> Outcome {
    let mut scenario = three_masters(2);
    scenario.converge()?;
    scenario.crash(1, FOREVER);
    scenario.await_writes(10)?;
    scenario.go_on_from(2)?;
    scenario.masters.hosts[0].config.timing.election_timeout = FOREVER;
    scenario.masters.network.cut(0, 2, scenario.masters.now + ms(400));
    scenario.crash(0, ms(0));
    scenario.run_for(ms(500))?;
    scenario.crash(2, ms(0));
    scenario.await_writes(10)?;
    scenario.add(1);
    scenario.run_until("it has joined", |it| it.masters.cluster(1).is_some())
}
