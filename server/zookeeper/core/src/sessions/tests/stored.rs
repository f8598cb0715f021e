//! Snapshots of a state with clients.

use super::fuzz::for_each_seed;
use super::*;
use crate::{Piece, Stored};

#[test]
fn older_versions_can_read_snapshots_until_clients_are_served() {
    let mut cluster = TestServers::new();
    platform::campaign(&mut cluster, 1);
    for Stored::V1(piece) in cluster.machine.pieces() {
        let is_old = matches!(
            piece,
            Piece::Clock { .. } | Piece::Session { .. } | Piece::Node { .. } | Piece::Record { .. }
        );
        assert!(is_old, "{piece:?}");
    }
}

#[test]
fn restoring_before_each_request_changes_no_reply_or_counter() {
    for_each_seed(30, |random| {
        let settings = Settings { tree_max_bytes: 4_000, ..Settings::default() };
        let mut clusters = [settings.clone(), settings].map(TestServers::with);
        let [(mut client, hello), _] = clusters.each_mut().map(|cluster| cluster.open(0));
        for millis in 0..100 {
            clusters[1].machine = accounting::restored(&clusters[1].machine);
            let requests = [random.write(), random.request()];
            let [original, restored] = clusters.each_mut().map(|cluster| {
                cluster.tick_at(millis);
                cluster.commit(Command::Maintain(Maintenance::Reap(1)));
                let id =
                    if cluster.is_closed(client) { cluster.greet(0, hello, 0).0 } else { client };
                assert!(!cluster.is_closed(id));
                let replies = cluster.pipeline(id, &requests);
                accounting::check_tree(&cluster.machine);
                assert!(cluster.machine.client().bytes() <= 4_000);
                (id, replies)
            });
            assert_eq!(original, restored);
            assert!(clusters[0].machine.client().iter().eq(clusters[1].machine.client().iter()));
            client = original.0;
        }
    });
}
