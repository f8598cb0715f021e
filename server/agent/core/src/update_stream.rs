//! The unacknowledged status updates of one task, oldest first.
//!
//! Only the head is ever in flight; the next update follows once the head is acknowledged. Updates leave the stream
//! when they are acknowledged, or all together when their framework is shut down.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use proto::mesos::v1::TaskStatus;

/// Delay before an unacknowledged update is resent for the first time.
const FIRST_RESEND_DELAY: Duration = Duration::from_secs(10);

/// Longest delay between two attempts to send the same update.
const MAX_RESEND_DELAY: Duration = Duration::from_secs(600);

/// Updates that await acknowledgement.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct UpdateStream {
    pending: VecDeque<TaskStatus>,
    /// The encoded size of the pending updates.
    bytes: usize,
    /// How many times the oldest update has been sent on the current connection to the master.
    attempts: u32,
}

impl UpdateStream {
    /// Appends an update and returns whether it is now the head.
    pub(crate) fn push(&mut self, status: TaskStatus) -> bool {
        self.bytes += status.encoded_len();
        self.pending.push_back(status);
        self.pending.len() == 1
    }

    /// The update that is in flight or has to be sent next.
    #[must_use]
    pub fn head(&self) -> Option<&TaskStatus> {
        self.pending.front()
    }

    /// All updates, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &TaskStatus> {
        self.pending.iter()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether all updates have been acknowledged.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Removes the oldest pending update if its UUID is `uuid`, and returns whether it was removed. An acknowledgement
    /// of any other update is ignored.
    pub(crate) fn acknowledge(&mut self, uuid: &[u8]) -> bool {
        let is_head = self
            .head()
            .and_then(|head| head.uuid.as_ref())
            .is_some_and(|head: &Bytes| head == uuid);
        if is_head {
            self.bytes -= self.pending.pop_front().map_or(0, |status| status.encoded_len());
            self.attempts = 0;
        }
        is_head
    }

    /// Records that the oldest pending update is being sent. Returns how long to wait for the acknowledgement, and the
    /// number of send attempts so far.
    pub(crate) fn sent(&mut self) -> (Duration, u32) {
        let doublings = self.attempts.min(16);
        self.attempts += 1;
        (FIRST_RESEND_DELAY.saturating_mul(1 << doublings).min(MAX_RESEND_DELAY), self.attempts)
    }

    /// Drops all updates, because nobody waits for them any more.
    pub(crate) fn clear(&mut self) {
        self.pending.clear();
        self.bytes = 0;
    }

    /// Resets the resend back-off after reconnecting to a master.
    pub(crate) fn restart(&mut self) {
        self.attempts = 0;
    }

    /// Whether the update `uuid` is still at the head of the queue and has been sent exactly `attempt` times.
    pub(crate) fn is_in_flight(&self, uuid: &[u8], attempt: u32) -> bool {
        self.attempts == attempt
            && self.head().and_then(|head| head.uuid.as_ref()).is_some_and(|head| head == uuid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update(uuid: u8) -> TaskStatus {
        TaskStatus { uuid: Some(Bytes::copy_from_slice(&[uuid; 16])), ..TaskStatus::default() }
    }

    #[test]
    fn only_the_heads_acknowledgement_counts() {
        let mut stream = UpdateStream::default();
        assert!(stream.push(update(1)));
        assert!(!stream.push(update(2)));
        assert!(!stream.acknowledge(&[2; 16]));
        assert!(stream.acknowledge(&[1; 16]));
        assert!(!stream.acknowledge(&[1; 16]), "acknowledged twice");
        assert_eq!(stream.head(), Some(&update(2)));
    }

    #[test]
    fn the_resend_delay_doubles_from_ten_seconds_to_ten_minutes() {
        let mut stream = UpdateStream::default();
        stream.push(update(1));
        let waits: Vec<u64> = (0..9).map(|_| stream.sent().0.as_secs()).collect();
        assert_eq!(waits, [10, 20, 40, 80, 160, 320, 600, 600, 600]);
        stream.restart();
        assert_eq!(stream.sent(), (FIRST_RESEND_DELAY, 1));
    }

    #[test]
    fn an_acknowledgement_resets_the_resend_delay() {
        let mut stream = UpdateStream::default();
        stream.push(update(1));
        stream.push(update(2));
        stream.sent();
        stream.sent();
        stream.acknowledge(&[1; 16]);
        assert_eq!(stream.sent().0, FIRST_RESEND_DELAY);
    }
}
