//! Lets the messages of libprocess outlive their sender.
//!
//! An HTTP server gives up on a client that has gone. But a driver does not wait for answers: it writes its last
//! messages, such as a task's final update or a TEARDOWN, and exits. So once a connection has carried a message, failed
//! writes are ignored, and its end is not reported while a message is being handled.
//!
//! Apache's library gets no answers at all. It closes a connection as soon as it has nothing more to write, and an unread
//! answer would make its kernel reset the connection and drop the messages that are still on their way.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::task::{Context, Poll, ready};

use futures_util::task::AtomicWaker;
use http::HeaderMap;
use net::tls::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::libprocess;

/// A connection that behaves as usual until it carries a message.
pub(super) struct OneWay {
    stream: Stream,
    state: Arc<State>,
}

/// Tells a connection about its messages.
#[derive(Clone)]
pub(super) struct Messages(Arc<State>);

/// A message that is being handled.
pub(super) struct Handling(Arc<State>);

#[derive(Default)]
struct State {
    has_messages: AtomicBool,
    is_mute: AtomicBool,
    is_handling: AtomicBool,
    reader: AtomicWaker,
}

impl OneWay {
    pub(super) fn new(stream: Stream) -> (Self, Messages) {
        let state = Arc::default();
        (Self { stream, state: Arc::clone(&state) }, Messages(state))
    }

    /// Writes, or pretends `success` if nobody needs the answers.
    fn write<T>(
        &mut self,
        success: T,
        write: impl FnOnce(Pin<&mut Stream>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if self.state.is_mute.load(SeqCst) {
            return Poll::Ready(Ok(success));
        }
        match write(Pin::new(&mut self.stream)) {
            Poll::Ready(Err(_)) if self.state.has_messages.load(SeqCst) => Poll::Ready(Ok(success)),
            written => written,
        }
    }
}

impl Messages {
    /// `None` if the request is no message.
    pub(super) fn begin(&self, request: &HeaderMap) -> Option<Handling> {
        self.0.is_mute.store(libprocess::library_sender(request).is_some(), SeqCst);
        libprocess::sender(request)?;
        self.0.has_messages.store(true, SeqCst);
        self.0.is_handling.store(true, SeqCst);
        Some(Handling(Arc::clone(&self.0)))
    }
}

impl Drop for Handling {
    fn drop(&mut self) {
        self.0.is_handling.store(false, SeqCst);
        self.0.reader.wake();
    }
}

impl AsyncRead for OneWay {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        if buffer.filled().len() == before {
            self.state.reader.register(context.waker());
            if self.state.is_handling.load(SeqCst) {
                return Poll::Pending;
            }
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for OneWay {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.write(bytes.len(), |stream| stream.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length = slices.iter().map(|slice| slice.len()).sum();
        self.write(length, |stream| stream.poll_write_vectored(context, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.write((), |stream| stream.poll_flush(context))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
