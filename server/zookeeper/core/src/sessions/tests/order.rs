//! The order of replies, events and batches.

use super::*;

#[test]
fn a_pipelined_read_sees_the_earlier_writes_and_none_of_the_later_ones() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    // More requests than the queue holds.
    let requests: Vec<_> =
        (0..200).flat_map(|n| [set("/", n.to_string().as_bytes()), get("/")]).collect();
    let replies = cluster.pipeline(client, &requests);
    assert_eq!(xids(&replies), Vec::from_iter(1..=400));
    assert!(replies.is_sorted_by_key(|reply| reply.zxid));
    for (n, pair) in replies.chunks(2).enumerate() {
        assert_eq!(pair[1].text(), n.to_string());
    }
}

#[test]
fn a_watch_between_two_writes_of_one_batch_fires_for_the_second() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let requests = [
        create("/a", PERSISTENT),
        watch(opcode::GET_DATA, "/a"),
        watch(opcode::GET_CHILDREN, "/a"),
        delete("/a"),
    ];
    let replies = cluster.pipeline(client, &requests);
    assert_eq!(xids(&replies), [1, 2, 3, -1, 4]);
    assert_eq!(replies[3], event(Event::Deleted, "/a"));
}

#[test]
fn a_lagging_server_answers_a_sync_after_catching_up_and_sends_events_first() {
    let mut cluster = TestServers::new();
    let (writer, reader) = (cluster.client(0), cluster.client(1));
    cluster.lagging = Some(1);
    cluster.ok(writer, &[set("/", b"new")]);
    assert_eq!(cluster.ok(reader, &[watch(opcode::GET_DATA, "/")]).text(), "");
    assert_eq!(cluster.pipeline(reader, &[Request::at(opcode::SYNC, "/"), get("/")]), []);
    cluster.lagging = None;
    let replies = cluster.replies(reader);
    assert_eq!((xids(&replies), replies[2].text()), (vec![-1, 1, 2], "new"));
}

#[test]
fn credentials_do_not_apply_to_earlier_requests() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.ok(client, &[create_with("/a", None, &[(0, "world", "anyone")], PERSISTENT)]);
    let batch = cluster.batch(client, &[set("/a", b""), get("/a")]);
    cluster.send(client, &encode(&[log_in(SUPER), set("/a", b""), get("/a")]));
    cluster.commit(batch);
    let errors: Vec<_> = cluster.replies(client).iter().map(|reply| reply.error).collect();
    assert_eq!(errors, [NoAuth.number(), NoAuth.number(), 0, 0, 0]);
}

#[test]
fn a_client_that_sends_everything_at_once_and_stops_gets_all_replies() {
    let mut cluster = TestServers::new();
    let client = cluster.connect(0);
    cluster.send(client, &[Hello::NEW.encode(0), encode(&[set("/", b"x"), get("/")])].concat());
    assert_eq!(xids(&Reply::decode_all(&cluster.exchange(client, &[])[41..])), [1, 2]);
    assert!(cluster.is_closed(client));
}

#[test]
fn a_resent_batch_is_applied_and_answered_once() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    let [first, second] =
        ["/a", "/b"].map(|path| cluster.batch(client, &[create(path, SEQUENTIAL)]));
    for batch in [&first, &first, &second, &first, &second] {
        cluster.commit(batch.clone());
        cluster.machine = accounting::restored(&cluster.machine);
    }
    let replies = cluster.pipeline(client, &[create("/c", SEQUENTIAL)]);
    assert_eq!(
        replies.iter().map(Reply::text).collect::<Vec<_>>(),
        ["/a0000000000", "/b0000000001", "/c0000000002"]
    );
}

#[test]
fn abandoned_batches_do_not_cause_false_duplicates_after_a_restart() {
    let mut cluster = TestServers::new();
    cluster.client(1);
    cluster.restart(0);
    for _ in 0..10 {
        let client = cluster.connect(0);
        cluster.send(client, &Hello::NEW.encode(0));
        let batch = cluster.servers[0].next_batch().unwrap();
        cluster.servers[0].abandon(&batch, "the disk is full");
        assert!(cluster.receive(client).is_empty() && cluster.is_closed(client));
    }
    cluster.client(0);
    cluster.restart(0);
    assert!(cluster.greet(0, Hello::NEW, 0).1.is_some());
}

#[test]
fn a_busy_writer_takes_turns_with_the_others() {
    let mut cluster = TestServers::new();
    let (busy, other) = (cluster.client(0), cluster.client(0));
    cluster.send(busy, &encode(&vec![set("/", &vec![0; BATCH_BYTES]); 3]));
    let zxid = cluster.ok(other, &[set("/", b"")]).zxid;
    assert!(zxid < cluster.replies(busy)[1].zxid);
}

#[test]
fn a_server_that_is_behind_the_client_closes_without_expiring_the_session() {
    let mut cluster = TestServers::new();
    let (client, hello) = cluster.open(0);
    cluster.lagging = Some(1);
    let seen = cluster.ok(client, &[set("/", b"x")]).zxid;
    let (refused, reply) = cluster.greet(1, hello, seen);
    assert!(reply.is_none() && cluster.is_closed(refused) && !cluster.is_closed(client));
    cluster.lagging = None;
    cluster.settle();
    assert_eq!(cluster.greet(1, hello, seen).1, Some(hello));
}

#[test]
fn a_negative_last_zxid_is_in_the_past() {
    assert!(TestServers::new().greet(0, Hello::NEW, (-1_i64).cast_unsigned()).1.is_some());
}

#[test]
fn after_a_snapshot_clients_reconnect_and_get_the_events_they_missed() {
    let mut cluster = TestServers::new();
    let (writer, (old, hello)) = (cluster.client(0), cluster.open(1));
    let seen =
        cluster.ok(old, &["/set", "/gone", "/same"].map(|path| create(path, PERSISTENT))).zxid;
    cluster.servers[1].reset(Arc::new(cluster.machine.clone()));
    cluster.ok(writer, &[set("/set", b"x"), delete("/gone"), create("/new", PERSISTENT)]);
    assert!(cluster.is_closed(old));
    let (new, _) = cluster.greet(1, hello, seen);
    let watches =
        set_watches(opcode::SET_WATCHES, seen, &[&["/set", "/gone", "/same"], &["/new"], &["/"]]);
    let mut replies = cluster.pipeline(new, &[watches]);
    assert_eq!(replies.pop().unwrap().xid, 1);
    assert_eq!(
        replies,
        [
            event(Event::DataChanged, "/set"),
            event(Event::Deleted, "/gone"),
            event(Event::Created, "/new"),
            event(Event::ChildrenChanged, "/")
        ]
    );
    cluster.ok(writer, &[delete("/set"), delete("/same")]);
    assert_eq!(cluster.replies(new), [event(Event::Deleted, "/same")]);
}
