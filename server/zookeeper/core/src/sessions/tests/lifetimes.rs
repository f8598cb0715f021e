//! How connections, sessions and temporary nodes end.

use super::*;

#[test]
fn closing_a_session_is_answered_before_the_connection_closes() {
    let mut cluster = TestServers::new();
    let (client, hello) = cluster.open(0);
    let requests =
        [create("/e", EPHEMERAL), Request::new(opcode::CLOSE_SESSION), create("/late", PERSISTENT)];
    assert_eq!(xids(&cluster.pipeline(client, &requests)), [1, 2]);
    assert!(cluster.is_closed(client) && !cluster.has("/e") && !cluster.has("/late"));
    assert_eq!(cluster.greet(1, hello, 0).1, Some(Hello::EXPIRED));
}

#[test]
fn a_session_moves_to_any_server_and_its_old_connection_closes() {
    let mut cluster = TestServers::new();
    let (mut old, hello) = cluster.open(0);
    cluster.ok(old, &[create("/e", EPHEMERAL)]);
    for server in [0, 1, 0] {
        let (new, reply) = cluster.greet(server, hello, 0);
        assert!(reply == Some(hello) && cluster.is_closed(old));
        assert_eq!(cluster.ok(new, &[set("/e", b"")]).owner(), hello.session);
        old = new;
    }
}

#[test]
fn late_writes_of_a_moved_session_are_not_applied() {
    let mut cluster = TestServers::new();
    let (old, hello) = cluster.open(0);
    let late =
        cluster.batch(old, &[create("/late", PERSISTENT), Request::new(opcode::CLOSE_SESSION)]);
    let (new, _) = cluster.greet(1, hello, 0);
    cluster.commit(late);
    cluster.ok(new, &[create("/late", EPHEMERAL)]);
}

#[test]
fn a_wrong_password_neither_disturbs_the_session_nor_keeps_it_alive() {
    let mut cluster = TestServers::new();
    let (owner, hello) = cluster.open(0);
    let (other, reply) = cluster.greet(0, Hello { password: [1; 16], ..hello }, 0);
    assert!(reply == Some(Hello::EXPIRED) && cluster.is_closed(other));
    assert_eq!(cluster.servers[0].take_active_sessions(), Some(vec![]));
    cluster.ok(owner, &[create("/e", EPHEMERAL)]);
}

#[test]
fn a_session_outlives_the_process_that_it_was_opened_through() {
    let mut cluster = TestServers::new();
    cluster.commit(Command::OpenSession { session: SessionId(1), node: NodeId(1) });
    let (_, hello) = cluster.open(0);
    cluster.commit(Command::OpenSession { session: SessionId(2), node: NodeId(1) });
    cluster.restart(0);
    assert_eq!(cluster.greet(0, hello, 0).1, Some(hello));
}

#[test]
fn a_silent_session_expires_and_a_new_leader_grants_a_full_timeout() {
    let (mut cluster, at) = (TestServers::new(), Instant::from_millis);
    let (active, silent) = (cluster.client(0), cluster.client(1));
    cluster.ok(silent, &[create("/e", EPHEMERAL)]);
    let (mut expiry, mut successor) = (Expiry::default(), Expiry::default());
    expiry.observe(&cluster.machine, at(0));
    successor.observe(&cluster.machine, at(9_000));
    assert_eq!(successor.due(&cluster.machine, at(19_000)), []);

    cluster.ok(active, &[watch(opcode::EXISTS, "/e")]);
    let lost = cluster.servers[0].take_active_sessions().unwrap();
    cluster.servers[0].report_failed(lost);
    for session in cluster.servers[0].take_active_sessions().unwrap() {
        expiry.heard(session, at(5_000));
    }
    assert_eq!(expiry.due(&cluster.machine, at(10_000) + REPORT_INTERVAL), []);
    let due = expiry.due(&cluster.machine, at(11_000));
    cluster.commit(Command::Maintain(Maintenance::Expire(due)));
    assert_eq!(cluster.replies(active), [event(Event::Deleted, "/e")]);
    assert!(cluster.is_closed(silent));
    expiry.observe(&cluster.machine, at(11_000));
    assert_eq!(expiry.due(&cluster.machine, at(16_000)), [SessionId(active.0)]);
}

#[test]
fn resuming_restarts_the_timer_of_that_session_only() {
    let mut cluster =
        TestServers::with(Settings { max_connections_per_address: 0, ..Settings::default() });
    // Open enough sessions to make the session map (a persistent tree) several levels deep. This exercises the case in
    // which comparing two versions of the map skips the subtrees that they share.
    let sessions: Vec<_> = (0..300).map(|_| cluster.open(0).1).collect();
    let mut expiry = Expiry::default();
    expiry.observe(&cluster.machine, Instant::default());
    for (done, hello) in (1..).zip(&sessions) {
        cluster.greet(1, *hello, 0);
        expiry.observe(&cluster.machine, Instant::from_secs(5));
        let due = expiry.due(&cluster.machine, Instant::from_secs(11));
        assert!(
            due.iter().map(|id| id.0).eq(sessions[done..].iter().map(|it| it.session)),
            "{done}"
        );
    }
}

#[test]
fn sessions_with_many_nodes_expire_in_separate_entries() {
    let mut cluster = TestServers::new();
    let (large, _) = (cluster.client(0), cluster.client(0));
    cluster.ok(large, &vec![create("/e", EPHEMERAL | SEQUENTIAL); 2_000]);
    let mut expiry = Expiry::default();
    expiry.observe(&cluster.machine, Instant::default());
    assert_eq!(expiry.due(&cluster.machine, Instant::from_secs(60)), [SessionId(large.0)]);
}

#[test]
fn used_containers_and_old_ttl_nodes_are_reaped_once_they_are_empty() {
    let mut cluster = TestServers::new();
    let (writer, watcher) = (cluster.client(0), cluster.client(1));
    cluster.ok(
        writer,
        &[
            create_container("/unused"),
            create_container("/c"),
            create_ttl("/c/t", 10),
            create_ttl("/c/t/t", 100),
        ],
    );
    cluster.tick_at(50);
    cluster.ok(writer, &[set("/c/t/t", b"")]);
    cluster.ok(watcher, &[watch_recursively("/")]);
    for (millis, reaped) in (150..).zip([None, Some("/c/t/t"), Some("/c/t"), Some("/c"), None]) {
        cluster.tick_at(millis);
        cluster.commit(Command::Maintain(Maintenance::Reap(10)));
        assert_eq!(
            cluster.replies(watcher),
            reaped.map(|path| event(Event::Deleted, path)).as_slice()
        );
    }
}

#[test]
fn an_isolated_server_drops_its_clients_in_time_for_them_to_move() {
    let mut cluster = TestServers::new();
    let ((isolated, hello), other) = (cluster.open(0), cluster.client(1));
    cluster.tick_at(4_999);
    cluster.ok(isolated, &[Request::new(opcode::PING)]);
    cluster.servers[1].reported(cluster.now);
    cluster.tick_at(5_000);
    assert!(cluster.is_closed(isolated) && !cluster.is_closed(other));
    cluster.servers[0].set_serving(false);
    assert_eq!([0, 1].map(|server| cluster.greet(server, hello, 0).1), [None, Some(hello)]);
}

#[test]
fn a_handshake_sent_at_one_byte_per_second_times_out() {
    let mut cluster = TestServers::new();
    let client = cluster.connect(0);
    for (second, byte) in (1..=IO_TIMEOUT.as_secs()).zip(Hello::NEW.encode(0)) {
        assert!(!cluster.is_closed(client));
        cluster.send(client, &[byte]);
        cluster.tick_at(second * 1_000);
    }
    accounting::check_empty(&cluster.servers[0]);
}

#[test]
fn a_delayed_handshake_does_not_take_the_session_back() {
    let mut cluster = TestServers::new();
    let (_, hello) = cluster.open(0);
    let stuck = cluster.connect(0);
    cluster.send(stuck, &hello.encode(0));
    let late = cluster.servers[0].next_batch().unwrap();
    let (new, _) = cluster.greet(1, hello, 0);
    cluster.commit(Command::Clients(late));
    cluster.ok(new, &[create("/e", EPHEMERAL)]);
    assert!(cluster.is_closed(stuck) && cluster.receive(stuck).is_empty());
}

#[test]
fn a_server_that_was_paused_answers_nothing_from_its_old_state() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.now = cluster.now + IO_TIMEOUT;
    assert!(cluster.pipeline(client, &[Request::new(opcode::PING)]).is_empty());
}
