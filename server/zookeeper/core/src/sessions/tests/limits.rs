//! Tests the limits on memory and work. A client that exceeds a limit is disconnected, and no other client is affected.

use super::*;

#[test]
fn connections_are_limited_in_total_and_per_address() {
    for (max_connections, max_connections_per_address) in [(2, 0), (9, 2)] {
        let mut cluster = TestServers::with(Settings {
            max_connections,
            max_connections_per_address,
            ..Settings::default()
        });
        let clients = [0; 3].map(|server| cluster.connect(server));
        assert_eq!(clients.map(|id| cluster.is_closed(id)), [false, false, true]);
        assert!(cluster.has_warned("2 connections"));
        cluster.hang_up(clients[0]);
        cluster.client(0);
    }
}

#[test]
fn an_oversized_packet_is_refused_by_its_length() {
    for (length, is_refused) in [(0xf_ffff_i32, false), (0x10_0000, true), (-1, true)] {
        let mut cluster = TestServers::new();
        let client = cluster.client(0);
        cluster.send(client, &length.to_be_bytes());
        assert_eq!(
            [cluster.is_closed(client), cluster.has_warned("jute.maxbuffer")],
            [is_refused; 2]
        );
    }
}

#[test]
fn a_slow_reader_is_throttled_and_loses_nothing() {
    let mut cluster =
        TestServers::with(Settings { buffer_max_bytes: 2 << 20, ..Settings::default() });
    let client = cluster.client(0);
    cluster.ok(client, &[set("/", &vec![0; 50_000])]);
    cluster.set_blocked(client, true);
    cluster.pipeline(client, &vec![get("/"); 100]);
    cluster.set_blocked(client, false);
    assert_eq!(xids(&cluster.replies(client)), Vec::from_iter(1..=100));
    assert!(cluster.servers[0].memory < 16 << 10);
}

#[test]
fn a_watcher_that_does_not_read_its_events_is_disconnected() {
    let mut cluster =
        TestServers::with(Settings { buffer_max_bytes: 100_000, ..Settings::default() });
    let (watcher, writer, path) = (cluster.client(0), cluster.client(0), format!("/{:01000}", 0));
    cluster.ok(watcher, &[create(&path, PERSISTENT), watch_recursively("/")]);
    cluster.set_blocked(watcher, true);
    for _ in 0..100 {
        cluster.ok(writer, &[set(&path, b"")]);
        accounting::check_server(&cluster.servers[0]);
    }
    assert!(cluster.is_closed(watcher) && cluster.has_warned("uses the most"));
}

#[test]
fn watches_and_waiting_requests_count_as_memory() {
    let requests: [fn(&str) -> Request; 3] =
        [watch_recursively, delete, |path| Request::at(opcode::SYNC, path)];
    for request in requests {
        let mut cluster =
            TestServers::with(Settings { buffer_max_bytes: 100_000, ..Settings::default() });
        let client = cluster.client(0);
        for number in 0..11 {
            cluster.send(client, &encode(&[request(&format!("/{number:010000}"))]));
        }
        assert!(cluster.has_warned("uses the most"), "opcode {}", request("").code);
    }
}

#[test]
fn a_report_weighs_at_least_as_much_as_the_data_that_it_keeps_alive() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let batch = cluster.batch(client, &[set("/", &vec![0; 100_000]), get("/"), set("/", b"")]);
    cluster.machine.apply(1, &cluster.entry(batch));
    assert!(cluster.machine.take_report().weight() >= 100_000);
}

#[test]
fn a_full_tree_disconnects_writers_without_an_error_but_allows_deletes() {
    let mut cluster = TestServers::with(Settings { tree_max_bytes: 10_000, ..Settings::default() });
    let (client, hello) = cluster.open(0);
    cluster.ok(client, &[create("/a", PERSISTENT)]);
    let free_bytes = usize::try_from(10_000 - cluster.machine.client().bytes()).unwrap();
    cluster.ok(client, &[set("/a", &vec![0; free_bytes])]);
    let too_long = set("/a", &vec![0; free_bytes + 1]);
    for growth in [
        multi(&[set("/a", b""), too_long.clone()]),
        too_long,
        create("/b", PERSISTENT),
        set_acl("/a", &[(1, "ip", "::1")]),
    ] {
        let (client, _) = cluster.greet(0, hello, 0);
        assert_eq!(xids(&cluster.pipeline(client, &[check("/a"), growth, delete("/a")])), [1]);
        assert!(cluster.is_closed(client) && cluster.has_warned("--tree_max_bytes"));
        assert_eq!(cluster.machine.client().bytes(), 10_000);
    }
    let client = cluster.client(0);
    cluster.ok(client, &[set("/a", &vec![1; free_bytes]), delete("/a"), create("/b", PERSISTENT)]);
}

#[test]
fn a_multi_cannot_hold_up_the_log_with_acl_checks() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let addresses: Vec<_> = (1..=128).map(|host| format!("192.0.2.{host}")).collect();
    let acl: Vec<_> = addresses.iter().map(|id| (31, "ip", id.as_str())).collect();
    cluster.ok(client, &[set_acl("/", &acl), multi(&vec![check("/"); 1_000])]);
    assert!(cluster.pipeline(client, &[multi(&vec![set("/", b"x"); 3_000])]).is_empty());
    assert!(cluster.is_closed(client) && cluster.has_warned("ACL entries"));
    assert_eq!(cluster.machine.client().get("/").unwrap().version, 0);
}

#[test]
fn an_ip_acl_cannot_be_padded_to_slow_down_its_checks() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.fails(
        client,
        set_acl("/", &[(31, "ip", &format!("192.0.2.0/{:0400}", 24))]),
        InvalidAcl,
    );
}

#[test]
fn the_reads_between_the_writes_of_a_batch_share_one_budget() {
    let mut cluster = TestServers::new();
    let (client, stats) = (cluster.client(0), "/zookeeper/quota/a/zookeeper_stats");
    cluster.ok(client, &[create("/zookeeper/quota/a", PERSISTENT), create(stats, PERSISTENT)]);
    cluster.ok(client, &vec![create("/n", SEQUENTIAL); 2_000]);
    // Reading a quota's usage counts as a visit to every node.
    let costly = multi_read(&vec![get(stats); 1_200]);
    cluster.ok(client, &[costly.clone(), costly.clone()]);
    let requests = [check("/"), costly.clone(), check("/"), costly, check("/")];
    cluster.ok(client, &requests[..3]);
    assert_eq!(xids(&cluster.pipeline(client, &requests)), [1, 2, 3]);
    assert!(cluster.is_closed(client) && cluster.has_warned("nodes at once"));
}

#[test]
fn a_single_operation_copies_no_map() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    // This test checks whether applying an entry clones the znode map. It detects a clone by a change in the memory
    // address of the root znode. The test starts from a restored state, which shares no memory with any snapshot, so
    // nothing else can cause that address to change.
    let mut machine = accounting::restored(&cluster.machine);
    let mut moves_root = |request| {
        let before = std::ptr::from_ref(machine.client().get("/").unwrap());
        let batch = cluster.batch(client, &[request]);
        machine.apply(1, &cluster.entry(batch));
        assert!(!machine.changes().is_empty());
        !std::ptr::eq(before, machine.client().get("/").unwrap())
    };
    assert_eq!(
        [create("/a", EPHEMERAL), set("/", b"x"), delete("/a")].map(&mut moves_root),
        [false; 3]
    );
    assert!(moves_root(multi(&[check("/"), set("/", b"")])));
}
