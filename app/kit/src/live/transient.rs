//! Memos for things that come and go while a page stays, such as rows.

use leptos::prelude::*;
use leptos::reactive::graph::{Observer, Subscriber as _};

/// Call this in a memo that reads something that will outlive it.
///
/// Leptos leaves a disposed memo among the subscribers of what it has read. In a tab that stays open, every update would
/// then visit all the rows that were ever shown.
pub(crate) fn unsubscribe_when_disposed() {
    if let Some(memo) = Observer::get() {
        on_cleanup(move || memo.clear_sources(&memo));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_memo_follows_its_source_until_its_owner_ends() {
        let (source, row) = (ArcRwSignal::new(1), Owner::new());
        let read = source.clone();
        let memo = row.with(|| {
            ArcMemo::new(move |_| {
                unsubscribe_when_disposed();
                read.get()
            })
        });
        for value in 2..5 {
            source.set(value);
            assert_eq!(memo.get_untracked(), value);
        }
        row.cleanup();
        source.set(5);
        assert_eq!(memo.get_untracked(), 4);
    }
}
