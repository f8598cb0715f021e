//! Moves bytes between one client's stream and the server.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use rand::RngExt as _;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tracing::debug;
use zookeeper_core::sessions::{Arrival, Facts, Next};
use zookeeper_core::{ConnectionId, Password};

use super::{Clients, Inner};
use crate::lease_renewer::new_session;

/// How many steps one connection may take before it yields to other connections.
const STEPS_PER_TURN: usize = 4;

/// Removes a connection from the server when dropped.
struct Registration<'a>(&'a Clients, ConnectionId);

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        self.0.with(|inner| {
            inner.wakers.remove(&self.1);
            inner.server.disconnect(self.1);
        });
    }
}

impl Clients {
    /// Serves one connection until either side closes it.
    pub async fn serve(
        &self,
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        address: SocketAddr,
    ) {
        let registration = self.register(address);
        loop {
            let turn = poll_fn(|context| {
                self.with(|inner| {
                    self.poll_turn(inner, registration.1, Pin::new(&mut stream), context)
                })
            });
            match turn.await {
                Ok(Next::Close) => return,
                Ok(_) => tokio::task::yield_now().await,
                Err(error) => {
                    return debug!(%address, "the connection of ZooKeeper client {address} ended: {error}");
                }
            }
        }
    }

    fn register(&self, address: SocketAddr) -> Registration<'_> {
        let mut random = crate::random::generator();
        let arrival = Arrival {
            id: ConnectionId(random.random()),
            address: SocketAddr::new(address.ip().to_canonical(), address.port()),
            time: (self.replica.config.wall_clock)(),
            session: new_session(),
            password: Password(random.random()),
        };
        self.with(|inner| {
            inner.server.set_serving(self.replica.mode().is_some());
            inner.server.connect(arrival, self.replica.now());
        });
        Registration(self, arrival.id)
    }

    /// Serves the connection until it has to wait, has used up its turn ([`Next::Step`]) or has ended
    /// ([`Next::Close`]).
    fn poll_turn(
        &self,
        Inner { server, wakers, scratch }: &mut Inner,
        id: ConnectionId,
        mut stream: Pin<&mut (impl AsyncRead + AsyncWrite)>,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<Next>> {
        wakers.entry(id).or_insert_with(|| context.waker().clone()).clone_from(context.waker());
        let now = self.replica.now();
        for _ in 0..STEPS_PER_TURN {
            let next = server.step(id, now);
            if let output @ [_, ..] = server.output(id)
                && let Poll::Ready(count) = stream.as_mut().poll_write(context, output)?
            {
                if count == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                server.sent(id, count);
                continue;
            }
            match next {
                Next::Receive => {
                    let mut buffer = ReadBuf::new(scratch);
                    ready!(stream.as_mut().poll_read(context, &mut buffer))?;
                    server.receive(id, buffer.filled());
                }
                Next::Word(word) => {
                    let facts = Facts {
                        mode: self.replica.mode(),
                        metrics: self.replica.ensemble_metrics(),
                        host: (self.host)(),
                    };
                    server.answer_word(id, word, &facts, now);
                }
                Next::Wait => return Poll::Pending,
                Next::Step | Next::Close => return Poll::Ready(Ok(next)),
            }
        }
        Poll::Ready(Ok(Next::Step))
    }
}
