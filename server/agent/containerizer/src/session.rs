//! A program that a client runs in a task's container, with its input and output.

use std::fmt;

use agent_core::session::WindowSize;
use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, ready};
use futures_util::stream::BoxStream;
use tokio::io::AsyncWrite;
use tokio_util::sync::CancellationToken;

use crate::Error;

/// A running session.
pub struct Session {
    /// Shutting it down and dropping it ends the program's input. Never do that to a terminal, where the user types
    /// Ctrl-D instead.
    pub input: Box<dyn AsyncWrite + Send + Unpin>,
    /// The program blocks while its output is not taken.
    pub output: BoxStream<'static, Output>,
    /// Signals and resizes.
    pub control: Box<dyn SessionControl>,
    /// Resolves when the program has ended and the processes that it left behind are killed. It must be polled for the
    /// output to flow, and dropping it kills the program.
    pub end: BoxFuture<'static, Result<WaitStatus, Error>>,
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").finish_non_exhaustive()
    }
}

/// A piece of a session's output, which is never empty. A terminal has only `Stdout`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// From standard output.
    Stdout(Bytes),
    /// From standard error.
    Stderr(Bytes),
}

/// How a session's program ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitStatus {
    /// With this exit code. Docker reports a signal as the code 128 + its number.
    Exited(i32),
    /// By this signal.
    Signaled(i32),
}

pub use rustix::process::Signal;

/// Acts on a running session.
pub trait SessionControl: Send + Sync {
    /// Changes the size of its terminal, if it has one.
    fn resize(&self, size: WindowSize) -> BoxFuture<'_, Result<(), Error>>;

    /// Sends a signal to its program; succeeds if the program has ended.
    fn signal(&self, signal: Signal) -> BoxFuture<'_, Result<(), Error>>;
}

/// For a session without a program, which any signal ends.
pub(crate) struct Stop(pub(crate) CancellationToken);

impl SessionControl for Stop {
    fn resize(&self, _: WindowSize) -> BoxFuture<'_, Result<(), Error>> {
        ready(Ok(())).boxed()
    }

    fn signal(&self, _: Signal) -> BoxFuture<'_, Result<(), Error>> {
        self.0.cancel();
        ready(Ok(())).boxed()
    }
}
