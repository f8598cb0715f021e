//! Clients can follow the platform's elections, but cannot influence them.

use super::*;
use crate::{CONFIG_NODE, CreateMode, Election, Operation, Outcome, Write};

/// Opens a session for a master, and makes that master a candidate in both elections.
pub(super) fn campaign(cluster: &mut TestServers, master: u64) {
    let session = SessionId(master);
    cluster.commit(Command::OpenSession { session, node: NodeId(master) });
    let node = |path: &str, mode| Operation::Create {
        path: path.into(),
        data: master.to_string().into(),
        mode,
    };
    let mut operations = Vec::new();
    for election in Election::ALL {
        let missing = election.folders().iter().filter(|path| !cluster.has(path));
        operations.extend(missing.map(|path| node(path, CreateMode::Persistent)));
        operations.push(node(&election.candidate(0), CreateMode::EphemeralSequential));
    }
    let records = vec![model::RecordWrite::put("/record", "value")];
    let outcome = cluster.commit(Command::Write(Write {
        session,
        sequence: 0,
        answered: 0,
        fence: None,
        operations,
        records,
    }));
    assert!(matches!(outcome, Outcome::Applied { .. }), "{outcome:?}");
}

#[test]
fn even_the_super_user_can_only_read_the_platforms_nodes() {
    let mut cluster = TestServers::new();
    campaign(&mut cluster, 1);
    let client = cluster.client(0);
    cluster.ok(client, &[log_in(SUPER)]);
    let before = cluster.machine.client().clone();
    let [mesos, marathon] = Election::ALL.map(|it| it.leader(&cluster.machine).unwrap().node);
    for path in [
        "/mesos",
        "/mesos/log_replicas",
        &mesos,
        "/marathon",
        "/marathon/leader-curator",
        &marathon,
    ] {
        cluster.ok(client, &[get(path), check(path), multi(&[set("/", b"x"), set(path, b"x")])]);
        cluster.fails(client, create(path, PERSISTENT), NodeExists);
        for request in [delete(path), set(path, b"x"), set_acl(path, OPEN)] {
            cluster.fails(client, request, NoAuth);
        }
    }
    for path in Election::ALL.map(|election| election.candidate(1)) {
        for request in
            [create(&path, EPHEMERAL | SEQUENTIAL), create_container(&path), create_ttl(&path, 1)]
        {
            cluster.fails(client, request, NoAuth);
        }
    }
    cluster.fails(client, set(CONFIG_NODE, b"x"), NoAuth);
    cluster.fails(client, delete(CONFIG_NODE), BadArguments);
    cluster.fails(client, Request::new(opcode::RECONFIG), ReconfigDisabled);
    assert!(cluster.machine.client().is_same(&before));
    cluster.ok(
        client,
        &[
            create("/marathon/state", PERSISTENT),
            delete("/marathon/state"),
            create("/mesos-dns", PERSISTENT),
        ],
    );
}

#[test]
fn a_client_that_connects_before_the_elections_cannot_block_them() {
    let mut cluster = TestServers::with(Settings { tree_max_bytes: 5_000, ..Settings::default() });
    let client = cluster.client(0);
    cluster.ok(client, &[log_in(SUPER), set_acl("/", &[(0, "world", "anyone")])]);
    cluster.fails(client, create("/marathon", EPHEMERAL), NoAuth);
    cluster.pipeline(client, &vec![create("/n", SEQUENTIAL); 20]);
    assert!(cluster.has_warned("--tree_max_bytes"));
    campaign(&mut cluster, 1);
    let detector = cluster.client(0);
    cluster.fails(detector, create("/mesos", PERSISTENT), NodeExists);
}

#[test]
fn clients_cannot_access_the_records_or_sessions_of_masters() {
    let mut cluster = TestServers::new();
    let client = cluster.client(0);
    cluster.ok(client, &[watch_recursively("/record")]);
    campaign(&mut cluster, 1);
    cluster.fails(client, delete("/record"), NoNode);
    cluster.fails(client, get("/record"), NoNode);
    assert_eq!(cluster.greet(0, Hello { session: 1, ..Hello::NEW }, 0).1, Some(Hello::EXPIRED));
    cluster.commit(Command::Maintain(Maintenance::Expire(vec![SessionId(1)])));
    assert!(Election::Mesos.leader(&cluster.machine).is_some());
}

#[test]
fn a_detector_finds_each_leader_under_the_lowest_number() {
    let mut cluster = TestServers::new();
    campaign(&mut cluster, 2);
    campaign(&mut cluster, 1);
    let client = cluster.client(0);
    for session in [2, 1].map(SessionId) {
        let reply = cluster.ok(client, &[watch(opcode::GET_CHILDREN, "/mesos")]);
        let lowest = Reader(&reply.body).list(Reader::string).unwrap().into_iter().min().unwrap();
        assert_eq!(cluster.ok(client, &[get(&format!("/mesos/{lowest}"))]).owner(), session.0);
        assert_eq!(Election::Mesos.leader(&cluster.machine).unwrap().session, Some(session));
        cluster.commit(Command::CloseSession { session });
        assert_eq!(cluster.replies(client), [event(Event::ChildrenChanged, "/mesos")]);
    }
}

#[test]
fn a_free_latch_is_the_clients_until_the_built_in_marathon_campaigns() {
    let mut cluster = TestServers::new();
    let (client, session) = (cluster.client(0), SessionId(9));
    cluster.commit(Command::OpenSession { session, node: NodeId(9) });
    let (path, data) = ("/marathon".into(), crate::LATCH_IS_FREE.into());
    let operations = vec![Operation::Create { path, data, mode: CreateMode::Persistent }];
    let write =
        Write { session, sequence: 0, answered: 0, fence: None, operations, records: Vec::new() };
    cluster.commit(Command::Write(write));
    let latch = Election::Marathon.candidate(1);
    cluster.ok(client, &[create("/marathon/leader-curator", PERSISTENT)]);
    cluster.ok(client, &[create(&latch, EPHEMERAL | SEQUENTIAL)]);
    cluster.ok(client, &[create("/marathon/leader-curator/latch-0", PERSISTENT)]);
    assert_eq!(Election::Marathon.leader(&cluster.machine), None);
    for request in [set("/marathon", b""), create("/mesos/x", PERSISTENT)] {
        cluster.fails(client, request, NoAuth);
    }

    campaign(&mut cluster, 1);
    assert_eq!(Election::Marathon.leader(&cluster.machine).unwrap().session, Some(SessionId(1)));
    assert_eq!(cluster.machine.client().under("/marathon/leader-curator").count(), 2);
    cluster.fails(client, create(&latch, EPHEMERAL | SEQUENTIAL), NoAuth);
}
