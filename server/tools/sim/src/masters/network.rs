//! The network between masters. A message takes one tick, unless it is lost, delayed or repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;
use std::{fmt, io};

use bytes::Bytes;
use coordination::Handler;
use futures_util::future::BoxFuture;
use model::Instant;
use tokio::runtime::Runtime;
use tokio::sync::oneshot;

use crate::random::Random;

type Caller = oneshot::Sender<io::Result<Bytes>>;

#[derive(Debug)]
pub(crate) struct Network {
    pub(crate) lossy_until: Instant,
    /// The time until which traffic from one host to another is blocked.
    cuts: BTreeMap<(usize, usize), Instant>,
    /// The addresses at which nobody answers any more.
    retired: BTreeSet<String>,
    sent: (Sender<Packet>, Receiver<Packet>),
    in_flight: Vec<(Instant, Packet)>,
}

#[derive(Debug)]
pub(super) struct Packet {
    from: usize,
    pub(super) to: usize,
    /// The address that a request was sent to; `None` for a reply.
    address: Option<String>,
    body: Bytes,
    caller: Caller,
}

/// The peer port of one process. The address of a host is its index.
pub(super) struct Port {
    host: usize,
    send: Sender<Packet>,
    handler: OnceLock<Handler>,
}

impl Default for Network {
    fn default() -> Self {
        Self {
            lossy_until: Instant::ZERO,
            cuts: BTreeMap::new(),
            retired: BTreeSet::new(),
            sent: channel(),
            in_flight: Vec::new(),
        }
    }
}

impl Network {
    pub(super) fn port(&self, host: usize) -> Port {
        Port { host, send: self.sent.0.clone(), handler: OnceLock::new() }
    }

    pub(crate) fn cut(&mut self, from: usize, to: usize, until: Instant) {
        self.cuts.insert((from, to), until);
    }

    /// Drops all requests to `address` from now on. Its host still answers at its number with a leading zero.
    #[cfg(test)]
    pub(crate) fn retire(&mut self, address: &str) {
        self.retired.insert(address.to_owned());
    }

    /// Randomly drops, delays or duplicates new packets, and returns the packets that are due for delivery.
    pub(super) fn due(
        &mut self,
        now: Instant,
        longest_delay: Duration,
        random: &mut Random,
    ) -> Vec<Packet> {
        for packet in self.sent.1.try_iter() {
            if self.cuts.get(&(packet.from, packet.to)).is_some_and(|until| now < *until)
                || packet.address.as_ref().is_some_and(|it| self.retired.contains(it))
            {
                continue;
            }
            let late = now + longest_delay / random.pick(&[1, 3, 10, 50]).unwrap_or(1);
            match (now < self.lossy_until).then(|| random.below(10)) {
                Some(0 | 1) => {}
                Some(2 | 3) => self.in_flight.push((late, packet)),
                Some(4) => {
                    let copy = Packet {
                        address: packet.address.clone(),
                        body: packet.body.clone(),
                        caller: oneshot::channel().0,
                        ..packet
                    };
                    self.in_flight.extend([(now, packet), (late, copy)]);
                }
                Some(_) | None => self.in_flight.push((now, packet)),
            }
        }
        self.in_flight.extract_if(.., |(at, _)| *at <= now).map(|(_, packet)| packet).collect()
    }
}

impl Packet {
    pub(super) fn deliver(self, receiver: Option<(&Runtime, &Port)>) {
        let Self { from, to, address, body, caller } = self;
        if address.is_none() {
            let _ = caller.send(Ok(body));
        } else if let Some((runtime, port)) = receiver
            && let Some(handler) = port.handler.get()
        {
            let (answer, send) = (handler(body), port.send.clone());
            runtime.spawn(async move {
                send.send(Self { from: to, to: from, address: None, body: answer.await, caller })
            });
        } else {
            let _ = caller.send(Err(io::ErrorKind::ConnectionRefused.into()));
        }
    }
}

impl coordination::Network for Port {
    fn call(
        &self,
        address: &str,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, io::Result<Bytes>> {
        let (caller, reply) = oneshot::channel();
        let to = address.parse().unwrap_or(usize::MAX);
        let _ = self.send.send(Packet {
            from: self.host,
            to,
            address: Some(address.to_owned()),
            body,
            caller,
        });
        Box::pin(async move {
            tokio::select! {
                biased;
                // A dropped packet causes no error; the caller just times out.
                Ok(reply) = reply => reply,
                () = tokio::time::sleep(timeout) => Err(io::ErrorKind::TimedOut.into()),
            }
        })
    }

    fn serve(&self, handler: Handler) -> io::Result<()> {
        self.handler.get_or_init(|| handler);
        Ok(())
    }
}

impl fmt::Debug for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Port").field(&self.host).finish()
    }
}
