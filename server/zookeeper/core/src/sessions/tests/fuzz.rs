//! Mutation fuzzing of the codec and the session layer.
//!
//! For a long run: `EKIDEN_FUZZ_SEEDS=0..100000 cargo test -p zookeeper-core fuzz`.

mod random;

use std::panic::{RefUnwindSafe, catch_unwind};

use self::random::Random;
use super::*;
use crate::acl::Identity;
use crate::jute::request::{self, Decoder, Handshake, Read};
use crate::{Znode, belongs_to_platform};

/// A node that no fuzzed request refers to.
const BYSTANDER: &str = "/bystander";

/// Runs the seeds given in `EKIDEN_FUZZ_SEEDS`, or else the first `count` seeds.
pub(super) fn for_each_seed(count: u64, run: impl Fn(&mut Random) + RefUnwindSafe) {
    // Read the variable at compile time, because pure crates must not read the environment at run time. Cargo rebuilds
    // when the variable changes.
    let seeds = option_env!("EKIDEN_FUZZ_SEEDS").map_or(0..count, |text| {
        text.split_once("..")
            .and_then(|(from, to)| Some(from.parse::<u64>().ok()?..to.parse().ok()?))
            .filter(|seeds| !seeds.is_empty())
            .unwrap_or_else(|| {
                panic!("EKIDEN_FUZZ_SEEDS must be a range such as 0..1000, but is `{text}`")
            })
    });
    for seed in seeds {
        let outcome = catch_unwind(|| run(&mut Random(seed)));
        assert!(outcome.is_ok(), "repeat this failure with EKIDEN_FUZZ_SEEDS={seed}..{}", seed + 1);
    }
}

fn is_malformed(code: i32, body: &[u8]) -> bool {
    let identity = &Identity::new([192, 0, 2, 1].into());
    let decoded = Decoder { body: Reader(body), session: SessionId(1), identity }.decode(code);
    matches!(decoded, request::Request::Read(Read::Refused(Marshalling)))
}

#[test]
fn the_codec_refuses_truncated_requests_and_survives_damaged_ones() {
    for_each_seed(1_000, |random| {
        let (mut request, mut hello) = (random.request(), Hello::NEW.encode(0).split_off(4));
        for length in 0..=request.body.len() {
            assert_eq!(
                is_malformed(request.code, &request.body[..length]),
                length < request.body.len(),
                "{request:?}"
            );
        }
        for _ in 0..10 {
            random.damage_request(&mut request);
            is_malformed(request.code, &request.body);
            random.damage(&mut hello);
            Handshake::decode(Reader(&hello));
        }
    });
}

#[test]
fn corrupt_traffic_affects_no_other_client_and_leaks_nothing() {
    for_each_seed(300, |random| {
        let mut cluster = TestServers::new();
        platform::campaign(&mut cluster, 1);
        let (bystander, (first, shared)) = (cluster.client(0), cluster.open(1));
        cluster.hang_up(first);
        cluster.ok(bystander, &[create(BYSTANDER, EPHEMERAL)]);
        let elections = platform_nodes(&cluster);
        let mut conversations: Vec<_> =
            (0..5).map(|_| Conversation::start(&mut cluster, random, shared)).collect();
        while conversations.iter().any(|conversation| !conversation.unsent.is_empty()) {
            conversations[random.below(5)].send_more(&mut cluster, random);
            match random.below(12) {
                0 => check_bystander(&mut cluster, bystander),
                1 => cluster.lagging = random.pick(&[None, Some(1)]),
                2 => drop(cluster.commit(Command::Maintain(Maintenance::Reap(2)))),
                3..6 => _ = cluster.take_turn(random.below(2)),
                _ => cluster.now = cluster.now + Duration::from_millis(1),
            }
            cluster.servers.iter().for_each(accounting::check_server);
        }
        cluster.lagging = None;
        conversations.iter().for_each(|conversation| conversation.finish(&mut cluster));
        check_bystander(&mut cluster, bystander);
        accounting::check_tree(&cluster.machine);
        let sessions = cluster.machine.client_sessions().keys().copied().collect();
        cluster.commit(Command::Maintain(Maintenance::Expire(sessions)));
        cluster.settle();
        accounting::check_tree(&cluster.machine);
        cluster.servers.iter().for_each(accounting::check_empty);
        assert_eq!(platform_nodes(&cluster), elections);
    });
}

fn check_bystander(cluster: &mut TestServers, id: ConnectionId) {
    let value = cluster.machine.zxid().to_string();
    let requests =
        [set(BYSTANDER, value.as_bytes()), watch(opcode::GET_DATA, BYSTANDER), set(BYSTANDER, b"")];
    let replies = cluster.pipeline(id, &requests);
    assert_eq!(xids(&replies), [1, 2, -1, 3]);
    assert_eq!(replies[1].text(), value);
}

/// Returns the znodes that belong to the platform rather than to clients. `/marathon` is left out, because clients may
/// create nodes under it.
fn platform_nodes(cluster: &TestServers) -> Vec<Znode> {
    let nodes = cluster
        .machine
        .client()
        .iter()
        .filter(|(path, _)| belongs_to_platform(path) && *path != "/marathon");
    nodes.map(|(_, node)| node.clone()).collect()
}

struct Conversation {
    id: ConnectionId,
    unsent: Vec<u8>,
    /// The number of requests in this conversation. `None` if the connection might close early, because of corrupt
    /// framing or for any other reason.
    requests: Option<usize>,
}

impl Conversation {
    /// Opens a connection and prepares random requests for it. `shared` is the handshake for a session that several
    /// connections may try to take over.
    fn start(cluster: &mut TestServers, random: &mut Random, shared: Hello) -> Self {
        let id = cluster.connect(random.below(2));
        let mut requests: Vec<_> = (0..random.below(40)).map(|_| random.request()).collect();
        for request in &mut requests {
            while random.one_in(4) {
                random.damage_request(request);
            }
        }
        requests.extend(random.one_in(3).then(|| Request::new(opcode::CLOSE_SESSION)));
        let is_framed = random.one_in(2);
        let mut unsent = match random.below(4) {
            0 if !is_framed => random.pick(&WORDS).into(),
            1 | 2 if !is_framed => shared.encode(0),
            _ => Hello::NEW.encode(0),
        };
        unsent.extend(encode(&requests));
        while !is_framed && !random.one_in(3) {
            random.damage(&mut unsent);
        }
        Self { id, unsent, requests: is_framed.then_some(requests.len()) }
    }

    fn send_more(&mut self, cluster: &mut TestServers, random: &mut Random) {
        let longest = random.pick(&[4, 60, 600]);
        let count = self.unsent.len().min(1 + random.below(longest));
        cluster.send(self.id, self.unsent.drain(..count).as_slice());
        cluster.set_blocked(self.id, random.one_in(4));
        if self.requests.is_none() && random.one_in(30) {
            cluster.hang_up(self.id);
        }
    }

    fn finish(&self, cluster: &mut TestServers) {
        cluster.set_blocked(self.id, false);
        let received = cluster.exchange(self.id, &[]);
        assert!(cluster.is_closed(self.id), "the connection is stuck");
        let Some(count) = self.requests else { return };
        let mut replies = Reply::decode_all(&received[41..]);
        replies.retain(|reply| reply.xid != -1);
        assert!((1..).zip(&replies).all(|(xid, reply)| reply.xid == xid));
        assert!(replies.is_sorted_by_key(|reply| reply.zxid));
        if replies.last().is_none_or(|last| last.error != AuthFailed.number()) {
            assert_eq!(replies.len(), count);
        }
    }
}
