//! Tests of the masters with ZooKeeper clients: random seeds, injected bugs, exact time-outs and an observer.

use coordination::Role;

use super::*;
use crate::consensus::clients::Tally;
use crate::invariants::expiry::TIMEOUT;

const SEEDS: u64 = 16;
const OBSERVER: usize = 3;

fn tally_of(seed: u64) -> Tally {
    let mut scenario = Scenario::new(seed, master_count(seed), Options::default());
    if let Err(violation) = scenario.play_with_clients(None) {
        panic!("{violation:?} (cargo xtask sim zookeeper --seed {seed})");
    }
    scenario.clients.tally()
}

fn with_steady_clients(seed: u64, hosts: usize) -> Scenario {
    let mut scenario = Scenario::new(seed, hosts, Options::default());
    scenario.clients = Clients::new(hosts, None);
    scenario.clients.are_disruptive = false;
    scenario
}

#[test]
fn the_seeds_pass_and_exercise_moves_events_and_expiries() {
    let tallies: Vec<_> = (0..SEEDS).map(tally_of).collect();
    let sum = |count: fn(&Tally) -> u64| tallies.iter().map(count).sum::<u64>();
    assert!(sum(|it| it.moves) >= 4 * SEEDS, "{tallies:?}");
    assert!(sum(|it| it.events) >= 20 * SEEDS, "{tallies:?}");
    assert!(sum(|it| it.missed_events) >= SEEDS, "{tallies:?}");
    assert!(sum(|it| it.lost_answers) >= SEEDS, "{tallies:?}");
    // Each run ends by silencing the clients, which makes up to four sessions expire. Any expiries beyond those four
    // must have happened while faults were being injected.
    assert!(sum(|it| it.expiries.saturating_sub(4)) >= 2, "{tallies:?}");
    assert_eq!(tally_of(0), tallies[0], "the same seed must give the same run");
}

#[test]
fn each_injected_bug_is_detected_by_its_invariant() {
    for (bug, invariant) in [
        (Bug::WriteRepeated, "session order"),
        (Bug::SyncSkipped, "session order"),
        (Bug::EventAfterReply, "watch order"),
        (Bug::MissedEventDropped, "watch order"),
        (Bug::EphemeralKept, "ephemerals"),
        (Bug::SessionEndsWithConnection, "expiry"),
        (Bug::SilentSessionKept, "expiry"),
    ] {
        let options = Options { bug: Some(bug), traces: false };
        let failure = (0..SEEDS).find_map(|seed| run_with_clients(seed, options).err());
        let found = failure.as_ref().map(|failure| failure.violation.invariant);
        assert_eq!(found, Some(invariant), "{bug:?}: {failure:?}");
    }
}

#[test]
fn sessions_survive_a_failover_and_expire_a_timeout_after_their_last_request() -> Outcome {
    let mut scenario = with_steady_clients(1, 3);
    scenario.masters.hosts.iter_mut().for_each(|host| host.rate = 1_000);
    let [leader, ..] = scenario.roles()?;
    scenario.serve_clients()?;
    scenario.crash(leader, FOREVER);
    scenario.run_for(TIMEOUT * 2)?;
    scenario.clients.silence(scenario.masters.now + FOREVER);
    scenario.run_for(TIMEOUT - ms(250))?;
    assert_eq!(scenario.clients.tally().expiries, 0);
    scenario.run_for(ms(1_750))?;
    assert_eq!(scenario.clients.open_sessions(), 0);
    Ok(())
}

fn assert_observes(scenario: &Scenario) {
    let (cluster, node) = (scenario.masters.cluster(OBSERVER).unwrap(), number(OBSERVER));
    let members = cluster.members().borrow().clone();
    assert!(
        members.iter().all(|it| (it.node == node) == (it.role == Role::Observer)),
        "{members:?}"
    );
    assert!(Election::ALL.into_iter().all(|election| cluster.winner(election) != Some(node)));
}

#[test]
fn an_observer_serves_clients_never_votes_or_leads_and_rejoins_after_a_wipe() -> Outcome {
    let mut scenario = with_steady_clients(2, 4);
    for host in &mut scenario.masters.hosts {
        host.config.masters.remove(&number(OBSERVER));
    }
    scenario.masters.hosts[OBSERVER].config.is_observer = true;
    scenario.clients.hosts.start = OBSERVER;
    scenario.converge()?;
    scenario.serve_clients()?;
    // Restart each voter in turn. A restarted voter becomes the newest candidate in both elections (Mesos and
    // Marathon). If the observer were wrongly campaigning, it would end up as the oldest candidate, and would win both
    // elections.
    for voter in 0..OBSERVER {
        scenario.crash(voter, ms(1_000));
        scenario.converge()?;
        assert_observes(&scenario);
    }

    // The observer cannot stand in for a voter.
    let [_, one, other] = scenario.roles()?;
    scenario.crash(one, FOREVER);
    scenario.crash(other, FOREVER);
    scenario.run_for(ms(100))?;
    let applied = scenario.masters.cluster(OBSERVER).unwrap().applied();
    scenario.run_for(ms(1_500))?;
    assert_eq!(scenario.masters.cluster(OBSERVER).unwrap().applied(), applied);

    // The observer does not count towards the quorum. Of the four masters, only three are voters, so two running voters
    // are enough.
    scenario.crash(OBSERVER, FOREVER);
    scenario.crash(one, ms(0));
    scenario.await_writes(10)?;

    scenario.masters.wipe(OBSERVER);
    scenario.starts_at.fill(scenario.masters.now);
    scenario.converge()?;
    scenario.serve_clients()?;
    assert_observes(&scenario);
    Ok(())
}
