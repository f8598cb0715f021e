//! Agents that stop reporting.

use std::time::Duration;

use super::{Cluster, REPORT_INTERVAL, agent};

const HOUR: Duration = Duration::from_secs(3_600);

/// `None` if the agent is not in the map.
fn is_down(cluster: &Cluster, number: u8) -> Option<bool> {
    cluster.map().machines().get(&agent(number)).map(|machine| machine.is_mute)
}

#[test]
fn a_silent_agent_is_marked_as_down_and_removed_once_it_has_no_endpoints() {
    let mut cluster = Cluster::with_app();
    cluster.agent(2).loses_reports = true;
    cluster.advance(Duration::from_secs(24));
    assert_eq!(is_down(&cluster, 2), Some(false));
    cluster.advance(REPORT_INTERVAL);
    assert_eq!((is_down(&cluster, 1), is_down(&cluster, 2)), (Some(false), Some(true)));

    cluster.advance(HOUR);
    assert!(cluster.has_record("sockets/S2"));
    cluster.deploy("/web", &[1]);
    cluster.advance(REPORT_INTERVAL);
    assert_eq!(is_down(&cluster, 2), None);
    assert!(!cluster.has_record("sockets/S2") && cluster.has_current_map(1));
}

#[test]
fn time_without_a_connection_does_not_count_as_silence() {
    let mut cluster = Cluster::with_app();
    cluster.deploy("/web", &[1]);
    cluster.agent(2).loses_reports = true;
    cluster.is_connected = false;
    cluster.advance(HOUR);
    cluster.connect();
    cluster.advance(Duration::from_secs(24));
    assert_eq!(is_down(&cluster, 2), Some(false));

    cluster.advance(Duration::from_secs(570));
    assert_eq!(is_down(&cluster, 2), Some(true));
    cluster.advance(2 * REPORT_INTERVAL);
    assert_eq!(is_down(&cluster, 2), None);
}
