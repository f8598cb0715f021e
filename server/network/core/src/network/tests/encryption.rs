//! The switch between VXLAN and WireGuard.

use overlay::encryption::Stage::{self, Encrypted, Moving, Plain, Preparing};

use super::{Cluster, MOMENT, REPORT_INTERVAL, agent};

impl Cluster {
    fn encrypt(&mut self, is_wanted: bool) {
        self.run(|network, cx, apps| network.encrypt(cx, is_wanted, apps));
        self.advance(MOMENT);
    }

    fn stage(&self) -> Stage {
        self.network.snapshot().encryption.stage
    }
}

#[test]
fn agents_pass_through_every_stage_in_both_directions_and_keys_last_only_as_long() {
    let mut cluster = Cluster::with_app();
    cluster.encrypt(true);
    assert_eq!(cluster.stage(), Encrypted);
    let key = cluster.agent(2).key.clone();
    assert_eq!(cluster.agent(1).replica.map().key_of(&agent(2)), Some(&key));
    assert!(cluster.has_record("encryption") && cluster.has_record("keys/S2"));

    cluster.encrypt(false);
    for number in [1, 2] {
        let stages = &cluster.agent(number).stages;
        assert_eq!(*stages, [Plain, Preparing, Moving, Encrypted, Moving, Preparing, Plain]);
    }
    assert!(!cluster.has_record("encryption") && !cluster.has_record("keys/S2"));
}

#[test]
fn the_next_stage_waits_for_an_agent_that_is_behind_silent_or_without_handshakes() {
    let assert_blocked = |cluster: &Cluster, reason: &str| {
        let awaited = &cluster.network.snapshot().awaited;
        assert_eq!((cluster.stage(), awaited.len()), (Preparing, 1));
        assert!(awaited[&agent(2)].contains(reason), "{awaited:?}");
    };
    let mut cluster = Cluster::with_app();
    cluster.agent(2).loses_reports = true;
    cluster.encrypt(true);
    assert_blocked(&cluster, "last step");
    cluster.advance(4 * REPORT_INTERVAL);
    assert_blocked(&cluster, "does not report");

    cluster.agent(2).loses_reports = false;
    cluster.agent(2).has_shaken_hands = false;
    cluster.advance(REPORT_INTERVAL);
    assert_blocked(&cluster, "shaken hands");

    cluster.agent(2).has_shaken_hands = true;
    cluster.advance(REPORT_INTERVAL);
    assert_eq!(cluster.stage(), Encrypted);
}
