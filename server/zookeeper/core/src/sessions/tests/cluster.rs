//! Simulates the driver, the log and the sockets of two servers.
//!
//! A connection takes a step only if it was woken or its socket is ready, so a lost wake-up shows up as a missing
//! reply.

use super::*;
use crate::{Outcome, Report};

/// The credentials that bypass ACLs.
pub(super) const SUPER: &str = "super:admin";

pub(super) struct TestServers {
    pub(super) machine: StateMachine,
    pub(super) servers: [Server; 2],
    pub(super) now: Instant,
    /// A server to which log entries are currently not delivered.
    pub(super) lagging: Option<usize>,
    backlogs: [Vec<Report>; 2],
    sockets: BTreeMap<ConnectionId, Socket>,
}

#[derive(Default)]
struct Socket {
    server: usize,
    /// Input that the server has yet to read. An empty segment marks the end of the input.
    segments: VecDeque<Vec<u8>>,
    received: Vec<u8>,
    awaits_input: bool,
    is_blocked: bool,
    is_closed: bool,
}

impl TestServers {
    pub(super) fn new() -> Self {
        Self::with(Settings::default())
    }

    pub(super) fn with(settings: Settings) -> Self {
        let settings = Settings {
            super_digest: Some("super:xQJmxLMiHGwaqBvst5y6rkB6HQs=".into()),
            ..settings
        };
        let (machine, now) = (StateMachine::default(), Instant::default());
        let servers = [1, 2].map(|node| serving(NodeId(node), &settings, &machine, now));
        Self {
            machine,
            servers,
            now,
            lagging: None,
            backlogs: Default::default(),
            sockets: BTreeMap::new(),
        }
    }

    pub(super) fn restart(&mut self, server: usize) {
        let Shared { node, settings, .. } = &self.servers[server].shared;
        self.servers[server] = serving(*node, settings, &self.machine, self.now);
    }

    /// Connects without a handshake. If a session is opened later, its id equals the connection id.
    pub(super) fn connect(&mut self, server: usize) -> ConnectionId {
        let id = ConnectionId(0x100 + self.sockets.len() as u64);
        let arrival = Arrival {
            id,
            address: ([192, 0, 2, 1], 40_000).into(),
            time: Timestamp::default(),
            session: SessionId(id.0),
            password: Password(u128::from(!id.0).to_be_bytes()),
        };
        self.sockets.insert(id, Socket { server, ..Socket::default() });
        self.servers[server].connect(arrival, self.now);
        self.drive(id);
        id
    }

    pub(super) fn greet(
        &mut self,
        server: usize,
        hello: Hello,
        last_zxid: u64,
    ) -> (ConnectionId, Option<Hello>) {
        let id = self.connect(server);
        (id, Hello::decode(&self.exchange(id, &hello.encode(last_zxid))))
    }

    #[track_caller]
    pub(super) fn open(&mut self, server: usize) -> (ConnectionId, Hello) {
        let (id, hello) = self.greet(server, Hello::NEW, 0);
        (id, hello.expect("the handshake should be answered"))
    }

    #[track_caller]
    pub(super) fn client(&mut self, server: usize) -> ConnectionId {
        self.open(server).0
    }

    /// Hands bytes to the server without committing anything.
    pub(super) fn send(&mut self, id: ConnectionId, bytes: &[u8]) {
        self.socket(id).segments.push_back(bytes.to_vec());
        if self.socket(id).awaits_input {
            self.drive(id);
        }
    }

    /// Runs until idle, and takes what the client has received.
    pub(super) fn receive(&mut self, id: ConnectionId) -> Vec<u8> {
        self.settle();
        std::mem::take(&mut self.socket(id).received)
    }

    pub(super) fn replies(&mut self, id: ConnectionId) -> Vec<Reply> {
        Reply::decode_all(&self.receive(id))
    }

    pub(super) fn exchange(&mut self, id: ConnectionId, bytes: &[u8]) -> Vec<u8> {
        self.send(id, bytes);
        self.receive(id)
    }

    pub(super) fn pipeline(&mut self, id: ConnectionId, requests: &[Request]) -> Vec<Reply> {
        Reply::decode_all(&self.exchange(id, &encode(requests)))
    }

    /// Asserts that the requests succeed without triggering a watch event, and returns the last reply.
    #[track_caller]
    pub(super) fn ok(&mut self, id: ConnectionId, requests: &[Request]) -> Reply {
        let mut replies = self.pipeline(id, requests);
        assert_eq!(replies.iter().map(|it| it.error).collect::<Vec<_>>(), vec![0; requests.len()]);
        replies.pop().unwrap()
    }

    #[track_caller]
    pub(super) fn fails(&mut self, id: ConnectionId, request: Request, code: ErrorCode) {
        let replies = self.pipeline(id, &[request]);
        assert_eq!(replies.iter().map(|it| it.error).collect::<Vec<_>>(), [code.number()]);
    }

    pub(super) fn word(&mut self, word: &str) -> String {
        let id = self.connect(0);
        let text = self.exchange(id, word.as_bytes());
        assert!(self.is_closed(id));
        String::from_utf8(text).unwrap()
    }

    /// Sets whether the client stops reading from its socket.
    pub(super) fn set_blocked(&mut self, id: ConnectionId, is_blocked: bool) {
        self.socket(id).is_blocked = is_blocked;
        if !self.servers[self.sockets[&id].server].output(id).is_empty() {
            self.drive(id);
        }
    }

    pub(super) fn hang_up(&mut self, id: ConnectionId) {
        self.servers[self.sockets[&id].server].disconnect(id);
    }

    pub(super) fn is_closed(&self, id: ConnectionId) -> bool {
        self.sockets[&id].is_closed
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.machine.client().get(path).is_some()
    }

    pub(super) fn has_warned(&mut self, text: &str) -> bool {
        self.servers[0].take_warnings().iter().any(|warning| warning.contains(text))
    }

    pub(super) fn tick_at(&mut self, millis: u64) {
        self.now = Instant::from_millis(millis);
        for server in &mut self.servers {
            server.tick(self.now);
        }
        self.settle();
    }

    pub(super) fn entry(&self, command: Command) -> Entry {
        Entry { time: Timestamp::from_millis(self.now.as_millis().cast_signed()), command }
    }

    /// Applies an entry. The servers see it only once [`Self::settle`] is called.
    pub(super) fn commit(&mut self, command: Command) -> Outcome {
        let outcome = self.machine.apply(1, &self.entry(command));
        let report = self.machine.take_report();
        for backlog in &mut self.backlogs {
            backlog.push(report.clone());
        }
        outcome
    }

    /// Sends write requests, and returns the resulting batch without committing it.
    pub(super) fn batch(&mut self, id: ConnectionId, requests: &[Request]) -> Command {
        self.send(id, &encode(requests));
        Command::Clients(self.servers[self.sockets[&id].server].next_batch().unwrap())
    }

    pub(super) fn settle(&mut self) {
        while self.take_turn(0) | self.take_turn(1) {}
    }

    /// Lets one server do its pending work. Returns whether it committed a batch.
    pub(super) fn take_turn(&mut self, server: usize) -> bool {
        if self.lagging != Some(server) {
            let reports = std::mem::take(&mut self.backlogs[server]);
            self.servers[server].advance(&reports, Arc::new(self.machine.clone()), self.now);
        }
        while let Some(id) = self.servers[server].next_woken() {
            self.drive(id);
        }
        let Some(batch) = self.servers[server].next_batch() else { return false };
        self.commit(Command::Clients(batch));
        true
    }

    fn socket(&mut self, id: ConnectionId) -> &mut Socket {
        self.sockets.get_mut(&id).unwrap()
    }

    fn drive(&mut self, id: ConnectionId) {
        let socket = self.sockets.get_mut(&id).unwrap();
        let server = &mut self.servers[socket.server];
        while !socket.is_closed {
            let next = server.step(id, self.now);
            socket.awaits_input = next == Next::Receive;
            if let Some(part) =
                server.output(id).chunks(64 << 10).next().filter(|_| !socket.is_blocked)
            {
                socket.received.extend_from_slice(part);
                server.sent(id, part.len());
                continue;
            }
            match next {
                Next::Receive => match socket.segments.pop_front() {
                    Some(segment) => server.receive(id, &segment),
                    None => return,
                },
                Next::Word(word) => {
                    let facts = Facts { mode: Some(Mode::Leader), ..Facts::default() };
                    server.answer_word(id, word, &facts, self.now);
                }
                Next::Step => {}
                Next::Wait => return,
                Next::Close => socket.is_closed = true,
            }
        }
        server.disconnect(id);
    }
}

fn serving(node: NodeId, settings: &Settings, machine: &StateMachine, now: Instant) -> Server {
    let mut server = Server::new(node, settings.clone(), Arc::new(machine.clone()), now);
    server.set_serving(true);
    server
}
