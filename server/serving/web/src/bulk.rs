//! Sends very large responses without delaying other requests.
//!
//! Copying megabytes into a socket takes milliseconds, and encrypting them takes longer still. To keep the main threads
//! free, a connection moves to the sender threads (a separate, low-priority runtime) while it sends such a response.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use axum::http::header::CONTENT_LENGTH;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::body::{Frame, SizeHint};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::workers;

/// If a response has at least this many bytes, its connection moves to the low-priority threads that send large
/// responses.
const LARGE: u64 = 1 << 20;
/// A sender thread yields the CPU each time it has sent this many bytes. Otherwise the kernel may keep other threads
/// waiting until the sender's time slice ends, even if they have a higher priority.
const YIELD_BYTES: u64 = 512 << 10;

/// Response extension that marks a response as having a large body. The token is cancelled when the body has been sent
/// or abandoned.
#[derive(Debug, Clone)]
struct Sent(CancellationToken);

/// Builds a response that streams `pieces` without concatenating them.
pub(super) fn response(pieces: Vec<Bytes>) -> Response {
    let length: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
    let sent = (length >= LARGE).then(CancellationToken::new);
    let sending = sent.clone().map(CancellationToken::drop_guard);
    let body = Pieces { pieces: pieces.into_iter(), remaining: length, sending };
    let mut response = Response::new(Body::new(body));
    response.headers_mut().insert(CONTENT_LENGTH, length.into());
    if let Some(sent) = sent {
        response.extensions_mut().insert(Sent(sent));
    }
    response
}

/// Whether this is a large response from [`response`].
pub(super) fn is_shared(response: &Response) -> bool {
    response.extensions().get::<Sent>().is_some()
}

struct Pieces {
    pieces: std::vec::IntoIter<Bytes>,
    remaining: u64,
    /// When dropped, this guard signals that sending has ended. It is set only for large bodies.
    sending: Option<DropGuard>,
}

impl HttpBody for Pieces {
    type Data = Bytes;
    type Error = !;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, !>>> {
        let Some(piece) = self.pieces.next() else { return Poll::Ready(None) };
        let slice_index = self.remaining / YIELD_BYTES;
        self.remaining -= piece.len() as u64;
        if self.sending.is_some() && self.remaining / YIELD_BYTES != slice_index {
            std::thread::yield_now();
        }
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.remaining == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.remaining)
    }
}

/// A handle for requesting that a connection be moved to the sender threads.
#[derive(Debug, Clone)]
pub(super) struct Mover(mpsc::UnboundedSender<Move>);

/// Receives the requests to move one connection between the main threads and the sender threads, and carries them out.
#[derive(Debug)]
pub(super) struct Moves(mpsc::UnboundedReceiver<Move>);

#[derive(Debug)]
struct Move {
    until: Sent,
    arrived: oneshot::Sender<()>,
}

/// Creates the channel that carries requests to move a connection to the sender threads. A connection sends one
/// response at a time, so at most one such request is pending.
pub(super) fn mover() -> (Mover, Moves) {
    let (sender, receiver) = mpsc::unbounded_channel();
    (Mover(sender), Moves(receiver))
}

impl Mover {
    /// Returns `response` unchanged. If the response body is large, first moves the connection to the low-priority
    /// threads that send large responses.
    pub(super) async fn prepare(&self, mut response: Response) -> Response {
        if let Some(until) = response.extensions_mut().remove::<Sent>() {
            let (arrived, arrival) = oneshot::channel();
            // Ignore channel errors, which occur only when the connection is closing.
            let _ = self.0.send(Move { until, arrived });
            let _ = arrival.await;
        }
        response
    }
}

impl Moves {
    /// Runs `connection` to its end.
    pub(super) async fn drive(mut self, mut connection: BoxFuture<'static, ()>) {
        loop {
            let Move { until: Sent(sent), arrived } = tokio::select! {
                () = &mut connection => return,
                Some(request) = self.0.recv() => request,
            };
            let sending = async move {
                let _ = arrived.send(());
                let is_open = tokio::select! {
                    biased;
                    () = sent.cancelled() => true,
                    () = &mut connection => false,
                };
                is_open.then_some(connection)
            };
            let Ok(Some(open)) = workers::send(sending).await else { return };
            connection = open;
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::routing::get;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio_util::task::TaskTracker;

    use super::super::{Access, Site, listen};
    use super::*;

    fn large() -> Response {
        response(vec![Bytes::from(vec![b'#'; 1 << 16]); 32])
    }

    #[tokio::test]
    async fn a_connection_is_on_a_sender_thread_only_for_a_large_body() {
        let is_sender = || std::thread::current().name() == Some("ekiden-send");
        let ((mover, moves), (report, seen)) = (mover(), oneshot::channel());
        let connection = async move {
            drop(mover.prepare(response(Vec::new())).await);
            let before = is_sender();
            let answer = mover.prepare(large()).await;
            let during = is_sender();
            drop(answer);
            tokio::task::yield_now().await;
            report.send([before, during, is_sender()]).unwrap();
        };
        moves.drive(Box::pin(connection)).await;
        assert_eq!(seen.await.unwrap(), [false, true, false]);
    }

    #[tokio::test]
    async fn a_connection_stays_usable_after_a_large_body() {
        let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let mut client =
            tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let site =
            Site::new(Router::new().route("/", get(|| async { large() })), Access::default());
        tokio::spawn(listen::serve(listener, site, TaskTracker::new(), CancellationToken::new()));
        for (method, connection) in
            [("GET", "keep-alive"), ("HEAD", "keep-alive"), ("GET", "close")]
        {
            let request =
                format!("{method} / HTTP/1.1\r\nHost: a\r\nConnection: {connection}\r\n\r\n");
            client.write_all(request.as_bytes()).await.unwrap();
        }
        let mut text = String::new();
        client.read_to_string(&mut text).await.unwrap();
        assert_eq!(text.matches("content-length: 2097152\r\n").count(), 3);
        assert_eq!(text.bytes().filter(|byte| *byte == b'#').count(), 4 << 20);
    }
}
