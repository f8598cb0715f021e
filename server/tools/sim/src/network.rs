//! Simulated connections, which deliver messages in order and with a delay. A broken connection loses everything in
//! transit.
//!
//! Messages on different connections are not ordered. A connection ends in one of three ways:
//! - One side closes it. The other side reads the remaining data before it sees the close.
//! - A process crashes. The other side sees either a close or a break.
//! - The connection breaks. Each side notices after its own delay.

use std::time::Duration;

use master_core::{Command, LinkId, StreamId};
use model::Instant;

use crate::bug::Bug;
use crate::event::{Event, Message, ProcessId, Side};
use crate::world::World;

/// Purpose of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The link of an agent; `connection` is the number that the agent assigned to the link.
    Link { machine: usize, link: LinkId, connection: u64 },
    /// The event stream of Marathon on a node.
    Stream { marathon: usize, client: u64, stream: StreamId },
    /// The event stream of the second framework.
    Batch { stream: StreamId },
}

/// A connection to a leading master.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) kind: Kind,
    /// The node that the master runs on. A master can be the leader several times, so the `leadership` field records
    /// the term as leader in which this connection was opened.
    pub(crate) node: usize,
    pub(crate) leadership: u64,
    /// Incarnation of the process that connected to the master.
    pub(crate) incarnation: u64,
    pub(crate) is_broken: bool,
    last: [Instant; 2],
}

impl Connection {
    /// Returns the process at one end, if it can crash.
    pub(crate) fn process(&self, side: Side) -> Option<ProcessId> {
        match side {
            Side::Master => Some(ProcessId::Node(self.node)),
            Side::Remote => self.remote(),
        }
    }

    fn remote(&self) -> Option<ProcessId> {
        match self.kind {
            Kind::Link { machine, .. } => Some(ProcessId::Agent(machine)),
            Kind::Stream { marathon, .. } => Some(ProcessId::Node(marathon)),
            Kind::Batch { .. } => None,
        }
    }
}

impl World {
    pub(crate) fn connect(
        &mut self,
        kind: Kind,
        node: usize,
        leadership: u64,
        incarnation: u64,
    ) -> u64 {
        self.last_id += 1;
        let connection = Connection {
            kind,
            node,
            leadership,
            incarnation,
            is_broken: false,
            last: [self.now; 2],
        };
        self.connections.insert(self.last_id, connection);
        self.last_id
    }

    pub(crate) fn send(&mut self, connection: u64, to: Side, message: Message) {
        let delay = match self.random.below(20) {
            0 => self.random.millis(5, 250),
            _ => self.random.micros(50, 4_000),
        };
        let Some(state) = self.connections.get_mut(&connection) else { return };
        if state.is_broken {
            return;
        }
        let mut at = self.now + delay;
        let is_link = matches!(state.kind, Kind::Link { .. });
        if !(is_link && self.options.bug == Some(Bug::LinkReorders)) {
            let last = &mut state.last[usize::from(to == Side::Remote)];
            at = at.max(*last + Duration::from_nanos(1));
            *last = at;
        } else if to == Side::Remote && self.random.below(4) == 0 {
            // The usual delays are too short for a kill to overtake its launch in more than one run of hundreds.
            at = at + self.random.millis(0, 4_000);
        }
        self.schedule(at, Event::Deliver { connection, to, message });
    }

    /// Holds back what is sent to one side until `end`, as TCP does while its packets are lost.
    pub(crate) fn stall(&mut self, connection: u64, to: Side, end: Instant) {
        if let Some(state) = self.connections.get_mut(&connection) {
            let last = &mut state.last[usize::from(to == Side::Remote)];
            *last = end.max(*last);
        }
    }

    /// Cuts a connection; each side notices after its own delay.
    pub(crate) fn cut(&mut self, connection: u64, master: Duration, remote: Duration) {
        let Some(state) = self.connections.get_mut(&connection) else { return };
        if std::mem::replace(&mut state.is_broken, true) {
            return;
        }
        self.trace.note(self.now, || format!("net: connection {connection} is cut"));
        self.schedule(self.now + master, Event::Notice { connection, side: Side::Master });
        self.schedule(self.now + remote, Event::Notice { connection, side: Side::Remote });
    }

    /// Ends the connections of a process that has crashed or lost power.
    pub(crate) fn orphan_connections(&mut self, process: ProcessId, machine_is_gone: bool) {
        let mut ends = Vec::new();
        for (number, connection) in &self.connections {
            if connection.is_broken {
                continue;
            }
            if ProcessId::Node(connection.node) == process {
                ends.push((*number, Side::Remote));
            } else if connection.remote() == Some(process) {
                ends.push((*number, Side::Master));
            }
        }
        for (connection, other) in ends {
            if machine_is_gone {
                // The machine is gone, so its end of the connection simply stops responding. The surviving end may take
                // a long time to notice, especially if it is not sending anything.
                let late = self.random.millis(50, 25_000);
                self.cut(connection, late, late);
            } else if self.random.percent(50) {
                // Data written before the crash is still delivered.
                self.send(connection, other, Message::Fin);
            } else {
                let soon = self.random.millis(0, 300);
                self.cut(connection, soon, soon);
            }
        }
    }

    pub(crate) fn deliver(&mut self, connection: u64, to: Side, message: Message) {
        let is_broken = self.connections.get(&connection).is_none_or(|state| state.is_broken);
        if !is_broken {
            match to {
                Side::Master => self.deliver_to_master(connection, message),
                Side::Remote => self.deliver_to_remote(connection, message),
            }
        }
    }

    pub(crate) fn notice(&mut self, connection: u64, side: Side) {
        match side {
            Side::Master => self.deliver_to_master(connection, Message::Fin),
            Side::Remote => self.deliver_to_remote(connection, Message::Fin),
        }
    }

    fn deliver_to_master(&mut self, connection: u64, message: Message) {
        let Some(state) = self.connections.get(&connection) else { return };
        let (node, leadership, kind) = (state.node, state.leadership, state.kind.clone());
        let Some(master) = self.nodes[node].master.as_mut().filter(|m| m.leadership == leadership)
        else {
            return;
        };
        let command = match (kind, message) {
            (Kind::Link { link, .. }, Message::Agent(frame)) => {
                if !master.links.contains_key(&link) {
                    return;
                }
                Command::AgentFrame { link, frame }
            }
            (Kind::Link { link, .. }, _) => {
                master.links.remove(&link);
                Command::LinkClosed { link }
            }
            (Kind::Stream { stream, .. } | Kind::Batch { stream }, _) => {
                master.streams.remove(&stream);
                Command::StreamClosed { stream }
            }
        };
        self.enqueue_for_master(node, command);
    }

    fn deliver_to_remote(&mut self, connection: u64, message: Message) {
        let Some(state) = self.connections.get(&connection) else { return };
        let incarnation = state.incarnation;
        match state.kind.clone() {
            Kind::Link { machine, connection: number, .. } => {
                if self.machines[machine].incarnation == incarnation {
                    self.link_receives(machine, number, message);
                }
            }
            Kind::Batch { .. } => self.batch_receives(connection, message),
            Kind::Stream { marathon, client, .. } => {
                if self.nodes[marathon].incarnation == incarnation {
                    self.stream_receives(marathon, client, connection, message);
                }
            }
        }
    }
}
