//! What is stored of the map, and how it reaches the agents.

use std::time::Duration;

use model::TaskId;
use overlay::messages::Notice;
use runtime::Effect;

use super::{Cluster, MOMENT, REPORT_INTERVAL, agent, app};
use crate::Event;

#[test]
fn nothing_is_stored_or_sent_before_an_app_needs_the_network() {
    let mut cluster = Cluster::new();
    cluster.advance(Duration::from_secs(3_600));
    assert_eq!(cluster.effects, []);
    assert_eq!(cluster.network.next_timer(), None);

    cluster.deploy("/web", &[1]);
    assert!(cluster.has_record("ranges") && cluster.has_current_map(1));
    assert!(!cluster.agent(2).follows_map);
}

#[test]
fn a_subnet_is_stored_before_its_agent_is_told_of_it() {
    let mut cluster = Cluster::new();
    cluster.deploy("/web", &[1]);
    assert!(cluster.agent(1).replica.map().subnet_of(&agent(1)).is_some());
    let mut effects = cluster.effects.iter();
    let is_stored = effects
        .by_ref()
        .take_while(|effect| !matches!(effect, Effect::Send(_, Notice::Update(_))))
        .any(|effect| matches!(effect, Effect::Persist(write) if write.path.contains("/subnets/")));
    assert!(is_stored, "{:#?}", cluster.effects);
}

#[test]
fn an_agent_whose_address_lies_in_the_container_range_gets_no_subnet() {
    let mut cluster = Cluster::new();
    cluster.agent(1).socket = ([10, 64, 0, 9], 5_051).into();
    cluster.deploy("/web", &[1]);
    let is_refused = cluster.effects.iter().any(|effect| {
        matches!(effect, Effect::Send(_, Notice::Refused(reason)) if reason.contains("collides"))
    });
    assert!(is_refused && cluster.network.snapshot().is_broken_on(&agent(1)));
    assert_eq!(cluster.map().subnet_of(&agent(1)), None);
    assert!(cluster.update_sizes(1).is_empty());
}

#[test]
fn after_a_change_agents_get_only_the_difference() {
    let mut cluster = Cluster::with_app();
    cluster.deploy("/web", &[1]);
    cluster.advance(3 * REPORT_INTERVAL);
    for number in [1, 2] {
        assert_eq!(cluster.update_sizes(number), [1]);
        assert!(cluster.has_current_map(number));
    }
}

#[test]
fn the_next_report_repairs_a_lost_update() {
    let mut cluster = Cluster::with_app();
    cluster.agent(2).loses_notices = true;
    cluster.deploy("/db", &[1]);
    cluster.agent(2).loses_notices = false;
    cluster.deploy("/cache", &[1]);
    assert!(cluster.has_current_map(1) && !cluster.has_current_map(2));

    cluster.advance(REPORT_INTERVAL);
    // Each app is an address and an endpoint.
    assert_eq!(cluster.update_sizes(2), [2, 4]);
    assert!(cluster.has_current_map(2));
}

#[test]
fn a_new_connection_repairs_a_lost_report() {
    let mut cluster = Cluster::with_app();
    cluster.agent(2).loses_reports = true;
    cluster.deploy("/db", &[1]);
    cluster.agent(2).loses_reports = false;
    cluster.deploy("/cache", &[1]);
    assert!(!cluster.has_current_map(2));

    cluster.connect();
    assert_eq!(cluster.update_sizes(2), [2, 2]);
    assert!(cluster.has_current_map(2));
}

#[test]
fn a_failover_keeps_subnets_and_addresses_and_resends_no_entry() {
    let mut cluster = Cluster::new();
    // These names prefer the same address. Without the records, a new leader would give it to `/an`.
    cluster.deploy("/c0", &[1]);
    cluster.deploy("/an", &[2]);
    let before = cluster.map().clone();
    let [first, second] = ["/c0", "/an"].map(|id| before.address_of(&app(id)).unwrap());
    assert_eq!(first.to_bits() + 1, second.to_bits());
    assert!(before.subnet_of(&agent(2)).is_some());

    cluster.effects.clear();
    cluster.fail_over();
    assert_eq!(*cluster.map(), before);
    cluster.connect();
    assert_eq!(cluster.update_sizes(1), [0]);
}

#[test]
fn a_withdrawal_ends_when_all_agents_have_the_map_or_after_three_seconds() {
    for catches_up in [true, false] {
        let (mut cluster, task) = (Cluster::with_app(), TaskId::from("web.instance-1"));
        let withdrawn = Effect::Emit(Event::Withdrawn(task.clone()));
        cluster.agent(2).loses_notices = true;
        cluster.network.get_mut().withdraw(&task);
        cluster.deploy("/web", &[2]);
        cluster.advance(Duration::from_secs(2));
        assert!(cluster.has_current_map(1) && !cluster.effects.contains(&withdrawn));

        cluster.agent(2).loses_notices = !catches_up;
        cluster.report(&agent(2));
        cluster.advance(MOMENT);
        assert_eq!(cluster.effects.contains(&withdrawn), catches_up);
        cluster.advance(Duration::from_secs(1));
        assert_eq!(cluster.effects.iter().filter(|effect| **effect == withdrawn).count(), 1);
    }
}
