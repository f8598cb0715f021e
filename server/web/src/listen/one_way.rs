//! Lets the messages of libprocess outlive their sender.
//!
//! An HTTP server gives up on a client that has gone. But a driver does not wait for answers: it writes its last
//! messages, such as a task's final update or a TEARDOWN, and exits. So once a connection has carried a message, failed
//! writes are ignored, and its end is not reported while a message is being handled.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::task::{Context, Poll, ready};

use futures_util::task::AtomicWaker;
use net::tls::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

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
    is_handling: AtomicBool,
    reader: AtomicWaker,
}

impl OneWay {
    pub(super) fn new(stream: Stream) -> (Self, Messages) {
        let state = Arc::default();
        (Self { stream, state: Arc::clone(&state) }, Messages(state))
    }

    /// Turns a failed write into `success`, if nobody needs the answers.
    fn excuse<T>(&self, written: Poll<io::Result<T>>, success: T) -> Poll<io::Result<T>> {
        match written {
            Poll::Ready(Err(_)) if self.state.has_messages.load(SeqCst) => Poll::Ready(Ok(success)),
            written => written,
        }
    }
}

impl Messages {
    pub(super) fn begin(&self) -> Handling {
        self.0.has_messages.store(true, SeqCst);
        self.0.is_handling.store(true, SeqCst);
        Handling(Arc::clone(&self.0))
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
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.excuse(written, bytes.len())
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.excuse(written, slices.iter().map(|slice| slice.len()).sum())
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        self.excuse(flushed, ())
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
