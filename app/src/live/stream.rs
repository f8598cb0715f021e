//! The state of the event stream `/ui/api/v1/events` in the browser.

use leptos::prelude::*;
use wire::console::Topic;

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

/// Tracks the event stream with one change counter per topic.
#[derive(Debug, Clone, Copy)]
pub struct Stream {
    /// Whether the stream is open.
    pub state: RwSignal<StreamState>,
    counts: RwSignal<[u64; Topic::ALL.len()]>,
    #[cfg(feature = "hydrate")]
    attention: StoredValue<Attention>,
}

/// Tracks whether the page is visible. A hidden page does not reload on changes, and catches up when it is shown again.
#[cfg(any(feature = "hydrate", test))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Attention {
    is_hidden: bool,
    has_missed: bool,
}

#[cfg(any(feature = "hydrate", test))]
impl Attention {
    /// Records a change. Returns whether the page has to update now.
    fn heard(&mut self) -> bool {
        self.has_missed |= self.is_hidden;
        !self.is_hidden
    }

    /// Records that the page was hidden or shown. Returns whether it must reload data that changed while it was hidden.
    fn turned(&mut self, is_hidden: bool) -> bool {
        self.is_hidden = is_hidden;
        !is_hidden && std::mem::take(&mut self.has_missed)
    }
}

/// Pause before reopening a failed stream, depending on the number of consecutive failures.
#[cfg(any(feature = "hydrate", test))]
pub(super) fn pause(failures: u32) -> std::time::Duration {
    /// Maximum pause in seconds, so that a page recovers within half a minute after the server is back.
    const LONGEST: u64 = 30;
    std::time::Duration::from_secs((1 << failures.min(5)).min(LONGEST))
}

impl Stream {
    /// Provides a stream in the leptos context. It is not open yet.
    pub fn provide() -> Self {
        let stream = Self {
            state: RwSignal::new(StreamState::default()),
            counts: RwSignal::new([0; Topic::ALL.len()]),
            #[cfg(feature = "hydrate")]
            attention: StoredValue::new(Attention::default()),
        };
        provide_context(stream);
        stream
    }

    /// The page's stream, from the leptos context.
    pub fn here() -> Self {
        expect_context::<Self>()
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
        if self.attention.try_update_value(Attention::heard) == Some(true) {
            self.counts.update(|counts| {
                let both = Topic::ALL.iter().zip(counts.iter_mut());
                both.filter(|(known, _)| **known == topic).for_each(|(_, count)| *count += 1);
            });
        }
    }

    /// Marks every topic as changed, so that the page reloads all its data.
    pub(super) fn resync(self) {
        if self.attention.try_update_value(Attention::heard) == Some(true) {
            self.counts.update(|counts| counts.iter_mut().for_each(|count| *count += 1));
        }
    }

    /// Called when the page is hidden or shown.
    pub(super) fn turned(self, is_hidden: bool) {
        let catches_up = self.attention.try_update_value(|seen| seen.turned(is_hidden));
        if catches_up == Some(true) {
            self.resync();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hidden_page_hears_nothing_and_catches_up_once() {
        let mut attention = Attention::default();
        assert!(attention.heard());
        assert!(!attention.turned(true));
        assert!(!attention.heard() && !attention.heard());
        assert!(attention.turned(false), "a change was missed while hidden");
        assert!(!attention.turned(true) && !attention.turned(false), "nothing was missed");
    }

    #[test]
    fn a_broken_stream_is_opened_again_ever_less_often() {
        let pauses = [0, 1, 2, 4, 5, 60].map(|failures| pause(failures).as_secs());
        assert_eq!(pauses, [1, 2, 4, 16, 30, 30]);
    }
}
