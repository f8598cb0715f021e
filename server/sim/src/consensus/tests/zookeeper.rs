//! Tests of the masters with ZooKeeper clients: random seeds, injected bugs, exact time-outs and an observer.

use coordination::Role;

use super::*;
use crate::consensus::clients::Tally;
use crate::invariants::expiry::TIMEOUT;

const SEEDS: u64 = 16;
const OBSERVER: usize = 3;

fn tally_of(seed: u64) -> Tally {
    let mut scene = Scene::new(seed, masters_of(seed), Options::default());
    if let Err(violation) = scene.play_with_clients(None) {
        panic!("{violation:?} (cargo xtask sim zookeeper --seed {seed})");
    }
    scene.clients.tally()
}

fn with_calm_clients(seed: u64, hosts: usize) -> Scene {
    let mut scene = Scene::new(seed, hosts, Options::default());
    scene.clients = Clients::new(hosts, None);
    scene.clients.are_restless = false;
    scene
}

#[test]
fn the_seeds_hold_and_exercise_moves_events_and_expiries() {
    let tallies: Vec<_> = (0..SEEDS).map(tally_of).collect();
    let sum = |count: fn(&Tally) -> u64| tallies.iter().map(count).sum::<u64>();
    assert!(sum(|it| it.moves) >= 4 * SEEDS, "{tallies:?}");
    assert!(sum(|it| it.events) >= 20 * SEEDS, "{tallies:?}");
    assert!(sum(|it| it.missed_events) >= SEEDS, "{tallies:?}");
    assert!(sum(|it| it.lost_answers) >= SEEDS, "{tallies:?}");
    // Each run ends by silencing the clients, which expires up to four sessions. Any further expiries happened during
    // the faults.
    assert!(sum(|it| it.expiries.saturating_sub(4)) >= 2, "{tallies:?}");
    assert_eq!(tally_of(0), tallies[0], "a seed decides everything");
}

#[test]
fn each_planted_bug_is_found_by_its_invariant() {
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
fn sessions_outlive_a_failover_and_expire_one_timeout_after_their_last_request() -> Outcome {
    let mut scene = with_calm_clients(1, 3);
    scene.masters.hosts.iter_mut().for_each(|host| host.rate = 1_000);
    let [leader, ..] = scene.roles()?;
    scene.serve_clients()?;
    scene.crash(leader, FOR_EVER);
    scene.run_for(TIMEOUT * 2)?;
    scene.clients.silence(scene.masters.now + FOR_EVER);
    scene.run_for(TIMEOUT - ms(250))?;
    assert_eq!(scene.clients.tally().expiries, 0);
    scene.run_for(ms(1_750))?;
    assert_eq!(scene.clients.open_sessions(), 0);
    Ok(())
}

fn assert_observes(scene: &Scene) {
    let (cluster, node) = (scene.masters.cluster(OBSERVER).unwrap(), number(OBSERVER));
    let members = cluster.members().borrow().clone();
    assert!(
        members.iter().all(|it| (it.node == node) == (it.role == Role::Observer)),
        "{members:?}"
    );
    assert!(Election::ALL.into_iter().all(|election| cluster.winner(election) != Some(node)));
}

#[test]
fn an_observer_joins_and_serves_but_never_votes_or_leads_and_rejoins_after_a_wipe() -> Outcome {
    let mut scene = with_calm_clients(2, 4);
    for host in &mut scene.masters.hosts {
        host.config.masters.remove(&number(OBSERVER));
    }
    scene.masters.hosts[OBSERVER].config.is_observer = true;
    scene.clients.hosts.start = OBSERVER;
    scene.converge()?;
    scene.serve_clients()?;
    // Restart every voter. If the observer wrongly campaigned, it would then be the oldest candidate in both elections,
    // and would win them.
    for voter in 0..OBSERVER {
        scene.crash(voter, ms(1_000));
        scene.converge()?;
        assert_observes(&scene);
    }

    // The observer cannot stand in for a voter.
    let [_, one, other] = scene.roles()?;
    scene.crash(one, FOR_EVER);
    scene.crash(other, FOR_EVER);
    scene.run_for(ms(100))?;
    let applied = scene.masters.cluster(OBSERVER).unwrap().applied();
    scene.run_for(ms(1_500))?;
    assert_eq!(scene.masters.cluster(OBSERVER).unwrap().applied(), applied);

    // The observer does not increase the quorum size: two of the four masters are enough.
    scene.crash(OBSERVER, FOR_EVER);
    scene.crash(one, ms(0));
    scene.count_on(10)?;

    scene.masters.wipe(OBSERVER);
    scene.starts_at.fill(scene.masters.now);
    scene.converge()?;
    scene.serve_clients()?;
    assert_observes(&scene);
    Ok(())
}
