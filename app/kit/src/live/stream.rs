//! The state of the event stream `/ui/api/v1/events` in the browser.

use console_data::{Quorum, Topic};
use leptos::prelude::*;

use crate::boot::Boot;

/// The connection state of the event stream.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StreamState {
    /// No stream: JavaScript is disabled or has not started yet.
    #[default]
    Polling,
    /// The stream is open.
    Live,
    /// The stream failed and is being reopened.
    Reconnecting,
}

/// Tracks the event stream. Keeps one change counter per topic.
#[derive(Debug, Clone, Copy)]
pub struct Stream {
    /// Whether the stream is open.
    pub state: RwSignal<StreamState>,
    /// While the master does not answer: the age of the page's data, in milliseconds.
    pub lost_for: RwSignal<Option<u64>>,
    /// Whether enough masters run.
    pub quorum: RwSignal<Quorum>,
    counts: RwSignal<[u64; Topic::ALL.len()]>,
    #[cfg(feature = "hydrate")]
    pub(super) contact: StoredValue<super::contact::Contact>,
    #[cfg(feature = "hydrate")]
    visibility: StoredValue<Visibility>,
}

/// Tracks whether the page is visible. A hidden page does not reload when its data changes. It catches up when it is
/// shown again.
#[cfg(any(feature = "hydrate", test))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Visibility {
    is_hidden: bool,
    has_missed: bool,
}

#[cfg(any(feature = "hydrate", test))]
impl Visibility {
    /// Records a change. Returns whether the page has to update now.
    fn record_change(&mut self) -> bool {
        self.has_missed |= self.is_hidden;
        !self.is_hidden
    }

    /// Records that the page was hidden or shown. Returns true if the page must now reload its data, because the data
    /// changed while the page was hidden.
    fn set_hidden(&mut self, is_hidden: bool) -> bool {
        self.is_hidden = is_hidden;
        !is_hidden && std::mem::take(&mut self.has_missed)
    }
}

/// Delay before reopening a failed stream, depending on the number of consecutive failures.
#[cfg(any(feature = "hydrate", test))]
pub(super) fn reconnect_delay(failures: u32) -> std::time::Duration {
    /// Maximum delay in seconds, so that a page recovers within half a minute after the server is back.
    const MAX_SECONDS: u64 = 30;
    std::time::Duration::from_secs((1 << failures.min(5)).min(MAX_SECONDS))
}

impl Stream {
    /// Provides a stream in the leptos context. The stream is not open yet.
    pub fn provide() -> Self {
        let stream = Self {
            state: RwSignal::new(StreamState::default()),
            lost_for: RwSignal::new(None),
            quorum: RwSignal::new(Boot::here().quorum),
            #[cfg(feature = "hydrate")]
            contact: StoredValue::default(),
            counts: RwSignal::new([0; Topic::ALL.len()]),
            #[cfg(feature = "hydrate")]
            visibility: StoredValue::new(Visibility::default()),
        };
        provide_context(stream);
        stream
    }

    /// The page's stream, from the leptos context.
    pub fn here() -> Self {
        expect_context::<Self>()
    }

    /// Whether the page's data cannot be kept up to date, because its master or the quorum is gone.
    pub fn is_cut_off(self) -> bool {
        self.lost_for.with(Option::is_some) || self.quorum.with(Quorum::is_lost)
    }

    /// A value that changes whenever one of `topics` changes.
    pub fn changes(self, topics: &'static [Topic]) -> Memo<u64> {
        Memo::new(move |_| {
            self.counts.with(|counts| {
                Topic::ALL
                    .iter()
                    .zip(counts)
                    .filter(|(topic, _)| topics.contains(topic))
                    .map(|(_, count)| count)
                    .sum()
            })
        })
    }
}

#[cfg(feature = "hydrate")]
impl Stream {
    /// Records a change of `topic`.
    pub(super) fn changed(self, topic: Topic) {
        if self.visibility.try_update_value(Visibility::record_change) == Some(true) {
            self.counts.update(|counts| {
                let pairs = Topic::ALL.iter().zip(counts.iter_mut());
                pairs
                    .filter(|(candidate, _)| **candidate == topic)
                    .for_each(|(_, count)| *count += 1);
            });
        }
    }

    /// Marks every topic as changed, so that the page reloads all its data.
    pub(super) fn resync(self) {
        if self.visibility.try_update_value(Visibility::record_change) == Some(true) {
            self.counts.update(|counts| counts.iter_mut().for_each(|count| *count += 1));
        }
    }

    /// Called when the page is hidden or shown.
    pub(super) fn set_hidden(self, is_hidden: bool) {
        let catches_up = self.visibility.try_update_value(|state| state.set_hidden(is_hidden));
        if catches_up == Some(true) {
            self.resync();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_page_ignores_changes_and_reloads_once_when_shown() {
        let mut visibility = Visibility::default();
        assert!(visibility.record_change());
        assert!(!visibility.set_hidden(true));
        assert!(!visibility.record_change() && !visibility.record_change());
        assert!(visibility.set_hidden(false), "a change was missed while hidden");
        assert!(
            !visibility.set_hidden(true) && !visibility.set_hidden(false),
            "nothing was missed"
        );
    }

    #[test]
    fn the_reconnect_delay_backs_off_exponentially_up_to_a_limit() {
        let delays = [0, 1, 2, 4, 5, 60].map(|failures| reconnect_delay(failures).as_secs());
        assert_eq!(delays, [1, 2, 4, 16, 30, 30]);
    }
}
