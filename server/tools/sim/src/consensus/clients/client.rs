//! What one ZooKeeper client does: it pipelines requests, moves between servers, goes silent and closes its session.

use model::Instant;
use zookeeper_core::SessionId;

use super::connection::Connection;
use super::request::{Request, counter_path};
use super::{CLIENTS, Shared};
use crate::Bug;
use crate::invariants::ephemerals::MEMBERS;
use crate::invariants::expiry::TIMEOUT;
use crate::invariants::session_order::SessionOrder;
use crate::invariants::watch_order::WatchOrder;
use crate::masters::Masters;
use crate::random::Random;

/// The client starts no new burst of requests while this many are unanswered.
const IN_FLIGHT: usize = 16;

#[derive(Default)]
pub(super) struct Client {
    pub(super) index: usize,
    pub(super) bug: Option<Bug>,
    pub(super) session: Option<Session>,
    pub(super) connection: Option<Connection>,
    /// The client's previous connection. The last requests sent on that connection are still in flight, so they race
    /// with the client's attempt to reconnect.
    pub(super) abandoned: Option<Connection>,
    pub(super) silent_until: Instant,
    pub(super) order: SessionOrder,
    pub(super) watches: WatchOrder,
}

#[derive(Clone, Copy)]
pub(super) struct Session {
    pub(super) id: SessionId,
    pub(super) password: [u8; 16],
    /// The host that most recently accepted this client's session.
    pub(super) host: usize,
}

impl Client {
    pub(super) fn connect(&mut self, masters: &mut Masters, host: usize) {
        let Some(stream) = masters.connect(host) else { return };
        let (zxid, id, password) =
            self.session.map_or((0, 0, [0; 16]), |it| (self.order.zxid, it.id.0, it.password));
        self.order.is_certain = false;
        self.connection = Some(Connection::new(host, stream, masters.now, |writer| {
            writer.int(0).long(zxid).count(TIMEOUT.as_millis()).long(id).buffer(&password);
        }));
    }

    /// Queues the first requests of a connection.
    pub(super) fn queue_initial_requests(&mut self, session: SessionId) {
        let owner = self.index;
        self.queue(Request::SetWatches { zxid: self.order.zxid, paths: self.watches.paths() });
        if self.bug == Some(Bug::WriteRepeated) && self.order.sent > self.order.stored {
            self.queue(Request::Set { owner, count: self.order.stored + 1 });
        }
        // Read before writing. A write would force a lagging server to catch up, which would hide a stale read.
        self.queue(Request::Get { owner, watch: false });
        self.queue(Request::Create(counter_path(owner)));
        self.queue(Request::Create(MEMBERS.to_owned()));
        self.queue(Request::Join(session));
    }

    /// Sometimes queues a burst of requests, and returns whether it did.
    pub(super) fn maybe_queue_requests(&mut self, shared: &Shared, random: &mut Random) -> bool {
        let has_capacity = self.connection.as_ref().is_some_and(|it| it.waiting.len() < IN_FLIGHT);
        if !(has_capacity && self.order.is_certain && random.percent(5)) {
            return false;
        }
        for _ in 0..random.between(1, 5) {
            let (owner, watch) = (random.index(CLIENTS), random.percent(60));
            let request = match random.below(10) {
                0..4 => {
                    self.order.sent += 1;
                    Request::Set { owner: self.index, count: self.order.sent }
                }
                4 => Request::Get { owner: self.index, watch },
                5 | 6 => Request::Get { owner, watch },
                7 | 8 => {
                    self.queue(Request::Sync { owner, known: shared.counts[owner] });
                    Request::Get { owner, watch }
                }
                _ => Request::List,
            };
            self.queue(request);
        }
        true
    }

    /// Randomly decides whether to disrupt the client. Returns a description of the disruption, or `None` if there was
    /// none.
    pub(super) fn maybe_disrupt(
        &mut self,
        shared: &mut Shared,
        now: Instant,
        random: &mut Random,
    ) -> Option<&'static str> {
        match random.below(200) {
            0..20 => {
                if self.bug == Some(Bug::SessionEndsWithConnection) {
                    self.queue(Request::Close);
                }
                self.abandoned = self.connection.take();
                Some("leaves its server")
            }
            20..23 => {
                self.silent_until = now + random.millis(2_000, 8_000);
                Some("goes silent")
            }
            23 => {
                shared.expiry.released(self.session?.id);
                self.queue(Request::Close);
                Some("closes its session")
            }
            _ => None,
        }
    }

    pub(super) fn stay_silent(&mut self, random: &mut Random) {
        if self.bug == Some(Bug::SilentSessionKept) && random.percent(5) {
            self.queue(Request::Ping);
            self.transmit(random);
        }
    }

    /// Sends queued bytes, sometimes stopping in the middle of a packet.
    pub(super) fn transmit(&mut self, random: &mut Random) {
        if let Some(connection) = &mut self.connection {
            connection.transmit(if random.percent(20) { random.index(60) } else { usize::MAX });
        }
        if let Some(mut connection) = self.abandoned.take_if(|_| random.percent(10)) {
            connection.transmit(usize::MAX);
        }
    }

    fn queue(&mut self, request: Request) {
        if let Some(connection) = &mut self.connection {
            connection.queue(request, self.bug);
        }
    }
}
