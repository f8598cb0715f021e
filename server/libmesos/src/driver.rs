//! What both drivers have in common: their status, and the calls and callbacks that are due.
//!
//! This module and the two roles only decide. `threads` and `link` carry out what they put into the [`Outbox`].
//!
//! Invariant: once a driver is aborted or stopped, no callback starts, except the one that reports why.
//!
//! Source: apache/mesos: src/sched/sched.cpp, src/exec/exec.cpp.

#[cfg(test)]
pub(crate) mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use prost::Message;

/// The status of a driver, with the numbers of `Protos.Status`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    NotStarted = 1,
    Running = 2,
    Aborted = 3,
    Stopped = 4,
}

/// A request that no state of the cluster could make valid. The original ends the process for these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Misuse {
    #[error(
        "this driver acknowledges updates by itself; create it with implicitAcknowledgements set to false"
    )]
    ImplicitAcknowledgements,
    #[error(
        "an operation has an `id`, but this driver cannot report the status of operations; leave it out"
    )]
    OperationId,
}

/// Why a call has not been carried out, or may not have been.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Undelivered {
    /// There has been no clear answer.
    InDoubt,
    /// The server will never take it.
    Refused(String),
}

/// What a role wants to happen.
pub(crate) struct Outbox<R: Role> {
    /// Sent in order, one at a time, while there is a subscription.
    pub(crate) calls: VecDeque<R::Call>,
    pub(crate) callbacks: VecDeque<R::Callback>,
    /// Aborts the driver, and is reported to the program.
    pub(crate) error: Option<String>,
}

/// What tells a scheduler's driver from an executor's.
pub(crate) trait Role: Sized + Send + 'static {
    /// From the program to the driver.
    type Request;
    /// From the driver to the program.
    type Callback: Send;
    /// From the driver to its server, which is the master or the agent.
    type Call: Message;
    /// From the server to the driver.
    type Event: Message + Default;

    fn error(message: String) -> Self::Callback;

    /// The call that opens the stream of events.
    fn subscription(&mut self, out: &mut Outbox<Self>) -> Self::Call;

    fn request(&mut self, request: Self::Request, out: &mut Outbox<Self>) -> Result<(), Misuse>;

    fn receive(&mut self, event: Self::Event, out: &mut Outbox<Self>);

    fn undelivered(&mut self, call: Self::Call, why: Undelivered, out: &mut Outbox<Self>);

    /// The stream of events has ended.
    fn disconnected(&mut self, out: &mut Outbox<Self>);

    /// How often the server has promised to send something.
    fn heartbeat_interval(&self) -> Option<Duration> {
        None
    }

    /// The server has been away for too long.
    fn abandoned(&mut self, _: &mut Outbox<Self>) {}

    /// The program has returned from a callback, and the driver is still running.
    fn returned(&mut self, _: Self::Callback, _: &mut Outbox<Self>) {}

    fn aborted(&mut self, _: &mut Outbox<Self>) {}

    /// With `failover`, another process will take over.
    fn stopped(&mut self, _failover: bool, _: &mut Outbox<Self>) {}
}

/// The whole state of one driver.
pub(crate) struct Driver<R: Role> {
    role: R,
    status: Status,
    out: Outbox<R>,
    /// The error that the program has yet to be told.
    unreported: Option<String>,
    has_stream: bool,
    unanswered: Option<R::Call>,
    is_in_callback: bool,
}

impl<R: Role> Driver<R> {
    pub(crate) fn new(role: R) -> Self {
        Self {
            role,
            status: Status::NotStarted,
            out: Outbox { calls: VecDeque::new(), callbacks: VecDeque::new(), error: None },
            unreported: None,
            has_stream: false,
            unanswered: None,
            is_in_callback: false,
        }
    }

    pub(crate) fn status(&self) -> Status {
        self.status
    }

    pub(crate) fn is_running(&self) -> bool {
        self.status == Status::Running
    }

    /// Returns whether this is the first start; a driver runs only once.
    pub(crate) fn start(&mut self) -> bool {
        let is_first = self.status == Status::NotStarted;
        if is_first {
            self.status = Status::Running;
        }
        is_first
    }

    pub(crate) fn request(&mut self, request: R::Request) -> Result<Status, Misuse> {
        let status = self.status;
        if status == Status::Running {
            self.with_role(|role, out| role.request(request, out))?;
        }
        Ok(status)
    }

    pub(crate) fn abort(&mut self) -> Status {
        if self.is_running() {
            self.status = Status::Aborted;
            self.with_role(R::aborted);
        }
        self.status
    }

    /// Aborts the driver, and has the program told why.
    pub(crate) fn fail(&mut self, message: String) {
        if self.is_running() {
            self.unreported = Some(message);
            self.abort();
        }
    }

    /// Compat: stopping an aborted driver returns [`Status::Aborted`] one last time.
    pub(crate) fn stop(&mut self, failover: bool) -> Status {
        let before = self.status;
        if matches!(before, Status::Running | Status::Aborted) {
            self.status = Status::Stopped;
            self.with_role(|role, out| role.stopped(failover, out));
        }
        if before == Status::Aborted { before } else { self.status }
    }

    pub(crate) fn has_callback(&self) -> bool {
        !self.out.callbacks.is_empty() || self.unreported.is_some()
    }

    /// The callback to run now. [`Self::returned`] must follow before the next.
    pub(crate) fn next_callback(&mut self) -> Option<R::Callback> {
        let next = self.unreported.take().map(R::error).or_else(|| self.out.callbacks.pop_front());
        self.is_in_callback = next.is_some();
        next
    }

    /// A callback that has thrown aborts the driver.
    pub(crate) fn returned(&mut self, callback: R::Callback, has_thrown: bool) {
        self.is_in_callback = false;
        if has_thrown {
            self.abort();
        } else if self.is_running() {
            self.with_role(|role, out| role.returned(callback, out));
        }
    }

    /// Whether the program has had its last callback.
    pub(crate) fn is_silent(&self) -> bool {
        !self.is_running() && !self.is_in_callback && !self.has_callback()
    }

    pub(crate) fn subscription(&mut self) -> Vec<u8> {
        self.with_role(R::subscription).encode_to_vec()
    }

    /// The server has answered the subscription with a stream.
    pub(crate) fn connected(&mut self) {
        self.has_stream = true;
    }

    pub(crate) fn receive(&mut self, event: R::Event) {
        if self.status != Status::Stopped {
            self.with_role(|role, out| role.receive(event, out));
        }
    }

    pub(crate) fn heartbeat_interval(&self) -> Option<Duration> {
        self.role.heartbeat_interval()
    }

    pub(crate) fn disconnected(&mut self) {
        self.answered(Err(Undelivered::InDoubt));
        if std::mem::take(&mut self.has_stream) {
            self.with_role(R::disconnected);
        }
    }

    pub(crate) fn abandoned(&mut self) {
        self.with_role(R::abandoned);
    }

    pub(crate) fn has_call(&self) -> bool {
        !self.out.calls.is_empty()
    }

    /// The call to send now. [`Self::answered`] must follow before the next.
    pub(crate) fn next_call(&mut self) -> Option<Vec<u8>> {
        self.unanswered = self.out.calls.pop_front();
        self.unanswered.as_ref().map(Message::encode_to_vec)
    }

    pub(crate) fn answered(&mut self, outcome: Result<(), Undelivered>) {
        if let (Some(call), Err(why)) = (self.unanswered.take(), outcome) {
            self.with_role(|role, out| role.undelivered(call, why, out));
        }
    }

    /// The number of calls that can be delivered now, and have not been.
    pub(crate) fn backlog(&self) -> usize {
        let calls = self.out.calls.len() + usize::from(self.unanswered.is_some());
        if self.has_stream { calls } else { 0 }
    }

    /// Whether the server is no longer needed. An aborted driver keeps the stream that it has, so that it can still be
    /// stopped properly.
    pub(crate) fn is_over(&self) -> bool {
        match self.status {
            Status::NotStarted | Status::Running => false,
            Status::Aborted => !self.has_stream,
            Status::Stopped => self.backlog() == 0,
        }
    }

    fn with_role<T>(&mut self, step: impl FnOnce(&mut R, &mut Outbox<R>) -> T) -> T {
        let result = step(&mut self.role, &mut self.out);
        if let Some(message) = self.out.error.take() {
            self.fail(message);
        }
        if !self.is_running() {
            self.out.callbacks.clear();
        }
        result
    }
}
