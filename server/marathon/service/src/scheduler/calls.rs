//! The queue of calls that Marathon's core makes to the Mesos master.
//!
//! No call is dropped. Even so, the queue cannot grow indefinitely, because the core makes only as many calls as its
//! app instances need. In addition, Marathon stops reading events from the master while many calls are waiting. This
//! slows the arrival of new calls, because most calls are triggered by such events.

use marathon_core::effect::Call;
use tokio::sync::{mpsc, watch};

/// Number of waiting calls at which the event reader pauses.
const BACKLOG_LIMIT: usize = 1_024;

/// The sending end, which the core uses.
#[derive(Debug)]
pub(crate) struct Calls {
    calls: mpsc::UnboundedSender<Call>,
    waiting: watch::Sender<usize>,
}

/// The receiving end, used by the client that sends the calls to the master.
#[derive(Debug)]
pub(crate) struct Outgoing {
    calls: mpsc::UnboundedReceiver<Call>,
    waiting: watch::Sender<usize>,
    /// Taken from the channel, but not handed out yet.
    peeked: Option<Call>,
    in_flight: usize,
}

/// Tracks how many calls are waiting to be sent.
#[derive(Debug, Clone)]
pub(super) struct Backlog(watch::Receiver<usize>);

/// Creates a queue of calls.
pub(crate) fn calls() -> (Calls, Outgoing) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let (waiting, _) = watch::channel(0);
    (
        Calls { calls: sender, waiting: waiting.clone() },
        Outgoing { calls: receiver, waiting, peeked: None, in_flight: 0 },
    )
}

impl Calls {
    /// Queues a call.
    pub(crate) fn push(&self, call: Call) {
        self.waiting.send_modify(|waiting| *waiting += 1);
        // This fails only after the leadership has ended.
        let _ = self.calls.send(call);
    }
}

impl Outgoing {
    /// Returns the next call, or `None` when the core has ended. The returned call still counts towards the backlog
    /// until this method is invoked again.
    pub(super) async fn next(&mut self) -> Option<Call> {
        let sent = std::mem::take(&mut self.in_flight);
        self.waiting.send_modify(|waiting| *waiting = waiting.saturating_sub(sent));
        let call = match self.peeked.take() {
            Some(call) => call,
            None => self.calls.recv().await?,
        };
        self.in_flight = 1;
        Some(call)
    }

    /// Returns the next call if it is waiting and is an acknowledgement.
    pub(super) fn next_acknowledgement(&mut self) -> Option<Call> {
        self.peeked = self.peeked.take().or_else(|| self.calls.try_recv().ok());
        let call = self.peeked.take_if(|call| matches!(call, Call::Acknowledge { .. }))?;
        self.in_flight += 1;
        Some(call)
    }

    pub(super) fn backlog(&self) -> Backlog {
        Backlog(self.waiting.subscribe())
    }
}

impl Backlog {
    /// Waits until fewer than `BACKLOG_LIMIT` calls are waiting.
    pub(super) async fn wait_for_room(&mut self) {
        // An error means that the queue was dropped, so no calls are waiting.
        let _ = self.0.wait_for(|waiting| *waiting < BACKLOG_LIMIT).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn no_acknowledgement_overtakes_another_call() {
        let (calls, mut outgoing) = calls();
        let acknowledge =
            || Call::Acknowledge { agent: "a".into(), task: "t".into(), uuid: Default::default() };
        for call in [acknowledge(), Call::Revive(model::Role::any()), acknowledge()] {
            calls.push(call);
        }
        assert_eq!(
            [(); 3].map(|()| outgoing.next_acknowledgement().is_some()),
            [true, false, false]
        );
        assert!(matches!(outgoing.next().await, Some(Call::Revive(_))));
        assert_eq!(*calls.waiting.borrow(), 2);
        assert!(outgoing.next_acknowledgement().is_some());
    }

    #[tokio::test]
    async fn a_long_backlog_pauses_events_and_no_call_is_dropped() {
        let (calls, mut outgoing) = calls();
        let mut backlog = outgoing.backlog();
        for _ in 0..50_000 {
            calls.push(Call::Revive(model::Role::any()));
        }
        for taken in 0..50_000 {
            // A call that has been taken from the queue still counts as waiting until `next` is called again.
            let waiting = 50_001_usize.saturating_sub(taken.max(1));
            let is_short =
                tokio::task::unconstrained(backlog.wait_for_room()).now_or_never().is_some();
            assert_eq!(is_short, waiting < BACKLOG_LIMIT, "{waiting} calls are waiting");
            assert!(outgoing.next().await.is_some());
        }
        drop(calls);
        assert!(outgoing.next().await.is_none());
    }
}
