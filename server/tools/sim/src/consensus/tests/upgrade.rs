//! Upgrades of the masters. An older one is this version with a lower feature level.

use coordination::CLUSTER_RECORD;
use model::formats::LEVEL;

use super::*;
use crate::candidacy::host_of;

fn three_at(level: u16, seed: u64) -> Scenario {
    let mut scenario = three_masters(seed);
    scenario.masters.hosts.iter_mut().for_each(|host| host.config.newest_format = level);
    scenario
}

impl Scenario {
    fn level(&self) -> u16 {
        let loaded = self.masters.newest().unwrap().load(CLUSTER_RECORD);
        let (_, record) = loaded.iter().next().unwrap();
        // The first byte is the variant.
        record[1].into()
    }

    fn upgrade(&mut self, host: usize, downtime: Duration) {
        self.masters.hosts[host].config.newest_format = LEVEL;
        self.stop(host, downtime);
    }

    /// The hosts that lead Mesos and Marathon.
    fn winners(&self) -> [Option<usize>; 2] {
        Election::ALL.map(|it| host_of(&self.masters.winner(it)?))
    }

    /// Upgrades as the manual says.
    fn upgrade_and_wait(&mut self, host: usize) -> Outcome {
        self.upgrade(host, ms(300));
        self.run_for(ms(1_000))?;
        self.converge()?;
        self.run_for(ms(1_500))
    }
}

#[test]
fn older_masters_lead_until_the_last_of_them_stops_in_whichever_order() -> Outcome {
    for first in 0..3 {
        let mut scenario = three_at(LEVEL - 1, 2);
        let mut order = scenario.roles()?;
        order.rotate_left(first);
        let last = order[2];
        for host in &order[..2] {
            scenario.upgrade_and_wait(*host)?;
            assert_eq!(scenario.level(), LEVEL - 1);
            assert!(!scenario.winners().contains(&Some(*host)));
        }
        assert_eq!(scenario.winners(), [Some(last); 2]);

        scenario.upgrade(last, ms(5_000));
        scenario.run_for(ms(1_000))?;
        assert_eq!(scenario.level(), LEVEL);
        assert!(scenario.winners().iter().all(|it| it.is_some_and(|it| it != last)));
        scenario.converge()?;
        let digest = |scenario: &Scenario, host| scenario.masters.cluster(host).unwrap().digest();
        scenario.run_until("the digests are equal", |scenario| {
            (1..3).all(|host| digest(scenario, host) == digest(scenario, 0))
        })?;
    }
    Ok(())
}

#[test]
fn an_older_master_that_was_only_silent_keeps_running_but_never_leads_again() -> Outcome {
    for seed in 0..4 {
        let mut scenario = three_at(LEVEL - 1, seed);
        let [old, one, other] = scenario.roles()?;
        scenario.upgrade_and_wait(one)?;
        scenario.upgrade_and_wait(other)?;
        scenario.masters.isolate(old, ms(3_000));
        scenario.run_for(ms(6_000))?;
        assert_eq!(scenario.level(), LEVEL);

        // Its vote still counts, so the cluster outlives a further failure.
        let leader = scenario.masters.raft_leader().unwrap();
        let survivor = if leader == one { other } else { one };
        scenario.crash(leader, FOREVER);
        scenario.run_for(ms(3_000))?;
        scenario.await_writes(3)?;
        assert_eq!(scenario.masters.raft_leader(), Some(survivor));
        assert_eq!(scenario.winners(), [Some(survivor); 2]);
        assert!(!scenario.masters.cluster(survivor).unwrap().has_session(number(old)));
        assert!(scenario.masters.session(old).unwrap().problem().is_some());

        scenario.upgrade(old, ms(0));
        scenario.run_until("it is back", |it| {
            it.masters.cluster(survivor).unwrap().has_session(number(old))
        })?;
    }
    Ok(())
}

#[test]
fn a_master_that_is_two_releases_ahead_says_so_and_waits_for_the_others() -> Outcome {
    let mut scenario = three_at(LEVEL - 2, 5);
    let [leader, ahead, other] = scenario.roles()?;
    scenario.upgrade(ahead, ms(0));
    scenario.run_until("it names the cure", |it| {
        let reason = it.masters.hosts[ahead].config.waiting_for.borrow();
        reason.as_ref().is_some_and(|it| it.contains("stop all masters"))
    })?;
    scenario.await_writes(3)?;
    assert!(scenario.masters.session(ahead).is_none() && scenario.level() == LEVEL - 2);

    scenario.upgrade(leader, ms(500));
    scenario.upgrade(other, ms(500));
    scenario.run_for(ms(1_000))?;
    scenario.converge()?;
    assert_eq!(scenario.level(), LEVEL);
    Ok(())
}
