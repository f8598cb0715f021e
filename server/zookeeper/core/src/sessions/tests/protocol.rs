//! The details of ZooKeeper's protocol that clients depend on.

use super::*;

/// Traffic captured from Apache ZooKeeper 3.8.0. The session id, password, zxids and times have been replaced with
/// ours. `>` marks what the client sends.
const CAPTURE: &str = "
    > 0000002d 00000000 0000000000000000 00002710 0000000000000000
      00000010 00000000000000000000000000000000 00
    < 00000025 00000000 00002710 0000000000000100 00000010 0000000000000000fffffffffffffeff 00

    > 00000034 00000001 00000001 00000003 2f6878 00000002 6869
      00000001 0000001f 00000005 776f726c64 00000006 616e796f6e65 00000000
    < 00000017 00000001 0000000100000004 00000000 00000003 2f6878

    > 00000010 00000002 00000004 00000003 2f6878 01
    < 0000005a 00000002 0000000100000004 00000000 00000002 6869
      0000000100000004 0000000100000004 0000000000000002 0000000000000002
      00000000 00000000 00000000 0000000000000000 00000002 00000000 0000000100000004

    > 00000019 00000003 00000005 00000003 2f6878 00000002 796f 00000000
    < 0000001f ffffffff ffffffffffffffff 00000000 00000003 00000003 00000003 2f6878
      00000054 00000003 0000000100000006 00000000
      0000000100000004 0000000100000006 0000000000000002 0000000000000004
      00000001 00000000 00000000 0000000000000000 00000002 00000000 0000000100000004

    > 00000039 00000004 0000000e 0000000d 00 ffffffff 00000003 2f6878 00000001
      00000002 00 ffffffff 00000003 2f7a7a ffffffff ffffffff 01 ffffffff
    < 00000033 00000004 0000000100000008 00000000
      ffffffff 00 00000000 00000000 ffffffff 00 ffffff9b ffffff9b ffffffff 01 ffffffff

    > 00000008 fffffffe 0000000b
    < 00000010 fffffffe 0000000100000008 00000000

    > 00000010 00000005 00000004 00000003 2f6e6f 00
    < 00000010 00000005 0000000100000008 ffffff9b";

fn hex(text: &str) -> Vec<u8> {
    let digits: String = text.split_whitespace().collect();
    (0..digits.len())
        .step_by(2)
        .map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap())
        .collect()
}

#[test]
fn captured_traffic_is_answered_byte_for_byte_at_any_segment_size() {
    for size in [1, 7, 1_000] {
        let mut cluster = TestServers::new();
        let client = cluster.connect(0);
        for (millis, exchange) in (0..).zip(CAPTURE.split('>')).skip(1) {
            cluster.tick_at(millis);
            let (request, reply) = exchange.split_once('<').unwrap();
            hex(request).chunks(size).for_each(|segment| cluster.send(client, segment));
            assert_eq!(cluster.receive(client), hex(reply), "{request}");
        }
        assert_eq!(
            cluster.word("cons"),
            " /192.0.2.1:40000[1](queued=0,recved=7,sent=8,sid=0x100,lop=GETD,est=0,to=10000,lcxid=0x5,\
             lzxid=0x100000008,lresp=7,llat=0,minlat=0,avglat=0,maxlat=0)\n \
             /192.0.2.1:40000[0](queued=0,recved=1,sent=0)\n\n"
        );
        cluster.ok(client, &[create("/hx/e", EPHEMERAL)]);
        assert!(
            cluster
                .word("dump")
                .contains("Sessions with Ephemerals (1):\n0x100:\n\t/hx/e\nConnections dump:\n")
        );
    }
}

#[test]
fn a_handshake_without_the_read_only_flag_gets_a_reply_without_it() {
    let mut cluster = TestServers::new();
    let client = cluster.connect(0);
    let reply = cluster.exchange(client, &[&[0, 0, 0, 44], &Hello::NEW.encode(0)[4..48]].concat());
    assert_eq!((Reader(&reply).int(), reply.len()), (Some(36), 40));
}

#[test]
fn the_session_timeout_is_clamped() {
    for (timeout, granted) in [(-1, 4_000), (5_000, 5_000), (i32::MAX, 40_000)] {
        let (_, hello) = TestServers::new().greet(0, Hello { timeout, ..Hello::NEW }, 0);
        assert_eq!(hello.unwrap().timeout, granted);
    }
}

#[test]
fn sequence_numbers_count_creates_and_cversion_also_counts_deletes() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.ok(client, &[create("/q", PERSISTENT), create("/q/plain", PERSISTENT)]);
    cluster.fails(client, create("/q/plain", PERSISTENT), NodeExists);
    assert_eq!(
        cluster.ok(client, &[delete("/q/plain"), create("/q/a", SEQUENTIAL)]).text(),
        "/q/a0000000001"
    );
    assert_eq!(cluster.ok(client, &[create("/q/", SEQUENTIAL)]).text(), "/q/0000000002");
    assert_eq!(cluster.ok(client, &[get("/q")]).cversion(), 4);
}

#[test]
fn a_failed_multi_has_an_error_for_each_step_and_no_effect() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let steps = [create("/a", PERSISTENT), delete("/missing"), create("/b", PERSISTENT)];
    let reply = cluster.ok(client, &[watch_recursively("/"), multi(&steps)]);
    let results = "ffffffff 00 00000000 00000000 ffffffff 00 ffffff9b ffffff9b
                   ffffffff 00 fffffffe fffffffe ffffffff 01 ffffffff";
    assert_eq!(reply.body, hex(results));
    assert!(!cluster.has("/a"));
}

#[test]
fn null_data_differs_from_empty_data() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster
        .ok(client, &[create_with("/null", None, OPEN, PERSISTENT), create("/empty", PERSISTENT)]);
    for (path, length) in [("/null", -1), ("/empty", 0), ("/", 0)] {
        assert_eq!(Reader(&cluster.ok(client, &[get(path)]).body).int(), Some(length), "{path}");
    }
}

#[test]
fn deleting_needs_the_permission_of_the_parent() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let create_only = create_with("/a", None, &[(4, "world", "anyone")], PERSISTENT);
    cluster.ok(
        client,
        &[create_only.clone(), delete("/a"), create_only, create("/a/open", PERSISTENT)],
    );
    cluster.fails(client, delete("/a/open"), NoAuth);
    cluster.ok(client, &[log_in(SUPER), delete("/a/open")]);
}

#[test]
fn only_ephemeral_nodes_show_an_owner() {
    let mut cluster = TestServers::new();
    let (client, hello) = cluster.open(0);
    assert_eq!(cluster.ok(client, &[create("/e", EPHEMERAL), get("/e")]).owner(), hello.session);
    assert_eq!(cluster.ok(client, &[create_container("/c")]).owner(), 0);
    assert_eq!(cluster.ok(client, &[create_ttl("/t", 5)]).owner(), 0);
}

#[test]
fn only_exists_watches_a_missing_node_and_it_fires_once() {
    let mut cluster = TestServers::new();
    let (watcher, writer) = (cluster.client(0), cluster.client(1));
    cluster.fails(watcher, watch(opcode::EXISTS, "/a"), NoNode);
    cluster.fails(watcher, watch(opcode::GET_DATA, "/b"), NoNode);
    cluster.ok(writer, &[create("/a", PERSISTENT), create("/b", PERSISTENT), delete("/a")]);
    assert_eq!(cluster.replies(watcher), [event(Event::Created, "/a")]);
}

#[test]
fn a_recursive_watch_does_not_reveal_unreadable_nodes() {
    let mut cluster = TestServers::new();
    let (watcher, writer) = (cluster.client(0), cluster.client(1));
    cluster.ok(watcher, &[watch_recursively("/")]);
    let secret = create_with("/secret", None, &[(31, "auth", "")], PERSISTENT);
    cluster.ok(writer, &[log_in("ann:pw"), secret, delete("/secret"), create("/a", PERSISTENT)]);
    assert_eq!(cluster.replies(watcher), [event(Event::Created, "/a")]);
}

#[test]
fn a_malformed_body_fails_the_request_and_an_unknown_opcode_disconnects() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.fails(client, Request::at(opcode::CREATE, "/a"), Marshalling);
    cluster.fails(client, Request::new(999), Unimplemented);
    assert!(cluster.is_closed(client));
}

#[test]
fn all_four_letter_words_work_unless_there_is_a_whitelist() {
    let mut open = TestServers::new();
    let mut strict =
        TestServers::with(Settings { words: vec!["ruok".into()], ..Settings::default() });
    for word in WORDS {
        let text = open.word(word);
        assert!(!text.is_empty() && !text.contains("whitelist"), "{word}");
        assert_eq!(
            strict.word(word).contains("whitelist"),
            !matches!(word, "ruok" | "srvr"),
            "{word}"
        );
    }
}

#[test]
fn a_quota_shows_its_usage_and_only_warns() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let (limits, stats) =
        ("/zookeeper/quota/a/zookeeper_limits", "/zookeeper/quota/a/zookeeper_stats");
    cluster.ok(
        client,
        &["/a", "/a/b", "/a-b", "/zookeeper/quota/a", limits, stats]
            .map(|path| create(path, PERSISTENT)),
    );
    cluster.ok(client, &[set(limits, b"count=2,bytes=-1"), set("/a/b", b"abc")]);
    assert_eq!(cluster.machine.client().check_quotas().collect::<Vec<_>>(), [None]);
    assert_eq!(
        cluster.ok(client, &[create("/a/c", PERSISTENT), get(stats)]).text(),
        "count=3,bytes=3"
    );
    let exceeded: Vec<_> = cluster.machine.client().check_quotas().flatten().collect();
    assert_eq!(exceeded, ["`/a` has 3 nodes, but its quota is 2"]);
}

#[test]
fn exists_needs_the_permission_to_read_and_without_it_sets_no_watch() {
    let mut cluster = TestServers::new();
    let (owner, stranger) = (cluster.client(0), cluster.client(0));
    cluster.ok(owner, &[log_in(SUPER), create("/own", PERSISTENT)]);
    cluster.ok(owner, &[set_acl("/own", &[(30, "world", "anyone")])]);
    cluster.fails(stranger, watch(opcode::EXISTS, "/own"), NoAuth);
    cluster.ok(owner, &[set("/own", b"x")]);
    assert_eq!(cluster.replies(stranger), []);
    cluster.ok(owner, &[watch(opcode::EXISTS, "/own")]);
}
