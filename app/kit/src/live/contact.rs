//! Notices that the page's master has stopped answering, and moves to another one.
//!
//! A machine that dies closes no connection, so only silence tells. It is counted in ticks rather than read from the
//! clock: a browser that was asleep or busy has heard nothing either, though its master is well.

#[cfg(feature = "hydrate")]
mod browser;

/// Ticks are half a second apart, and an idle event stream has a heartbeat every third.
const ASK_EVERY: u32 = 5;
const LOST_AFTER: u32 = 9;
/// Leaves time to read the notice, and to a master that was only slow.
const MOVE_EVERY: u32 = 14;

/// How long the master has been silent.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Contact {
    silent_ticks: u32,
    /// When it was last heard, by the browser's clock.
    heard_ms: u64,
    /// Whether a question is under way. Unanswered ones would use up the browser's connections.
    is_asking: bool,
}

/// What a tick calls for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Due {
    /// Ask the master, because it may be only the stream that has failed.
    asks: bool,
    /// The age of the data in milliseconds, if the master counts as lost.
    lost_for: Option<u64>,
    /// Look for another master.
    moves: bool,
}

impl Contact {
    fn heard(&mut self, now_ms: u64) {
        (self.silent_ticks, self.heard_ms) = (0, now_ms);
    }

    fn tick(&mut self, now_ms: u64) -> Due {
        self.silent_ticks += 1;
        Due {
            asks: self.silent_ticks.is_multiple_of(ASK_EVERY) && !self.is_asking,
            lost_for: (self.silent_ticks >= LOST_AFTER)
                .then(|| now_ms.saturating_sub(self.heard_ms)),
            moves: self.silent_ticks.is_multiple_of(MOVE_EVERY),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_master_is_asked_then_given_up_within_five_seconds_then_left() {
        let mut contact = Contact::default();
        let due: Vec<_> = (1..=20).map(|tick| (tick * 500, contact.tick(tick * 500))).collect();
        let first = |is_due: fn(&Due) -> bool| due.iter().find(|(_, due)| is_due(due)).unwrap().0;
        assert_eq!(
            [first(|it| it.asks), first(|it| it.lost_for.is_some()), first(|it| it.moves)],
            [2_500, 4_500, 7_000]
        );
        assert_eq!(due[19].1.lost_for, Some(10_000));
        contact.heard(10_000);
        assert_eq!(contact.tick(3_600_000).lost_for, None, "the browser was asleep");
    }
}
