//! The lines that the tab holds. They are always consecutive, and never more than a page can show without effort.

use std::collections::BTreeSet;

use console_data::LogQuery;
use wire::logs::{Line, LineId, Page};

const MAX_LINES: usize = 1_000;
/// It has room for [`ENOUGH`] of the longest lines, even if no byte of them is UTF-8.
const MAX_BYTES: usize = 5 << 20;
/// A search goes on by itself until it has found so many lines.
const ENOUGH: usize = 50;

/// A request for more lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Load {
    /// What the address asks for.
    First,
    /// The same, which replaces the lines only if an agent has come back.
    Again,
    /// Like `Again`, but around this line, so that somebody who reads keeps their place.
    AgainAround(LineId),
    Older,
    Newer,
    /// The newest, however many lie between.
    Latest,
}

impl Load {
    /// `None` if `shown` has no such lines.
    pub(super) fn query(self, query: LogQuery, shown: Option<&Page>) -> Option<LogQuery> {
        Some(match self {
            Self::First | Self::Again => query,
            Self::AgainAround(line) => query.with("line", &line.to_string()),
            Self::Older => query.with("before", &shown?.older?.to_string()),
            Self::Newer => query.with("after", &shown?.newer?.to_string()),
            Self::Latest => query.with("since", &shown?.resume),
        })
    }

    pub(super) fn apply(self, shown: &mut Page, mut loaded: Page) {
        let is_in = |page: &Page, agent: &str| page.unanswered.iter().any(|it| it.agent == agent);
        let leaves_gap = loaded.older > shown.lines.last().map(|line| line.id);
        match self {
            Self::Again | Self::AgainAround(_)
                if shown.unanswered.iter().all(|it| is_in(&loaded, &it.agent)) =>
            {
                return;
            }
            Self::First | Self::Again | Self::AgainAround(_) => return *shown = loaded,
            Self::Latest if leaves_gap => return *shown = loaded,
            Self::Older => shown.older = loaded.older,
            Self::Newer | Self::Latest => {
                (shown.newer, shown.resume) = (loaded.newer, loaded.resume)
            }
        }
        loaded.unanswered.retain(|it| !is_in(shown, &it.agent));
        shown.unanswered.extend(loaded.unanswered);
        // An unfinished line comes again with a later time. A whole one has another in its place if its file was emptied.
        let places: BTreeSet<_> = loaded.lines.iter().map(|line| line.id.place()).collect();
        shown.lines.retain(|line| line.partial.is_none() || !places.contains(&line.id.place()));
        shown.lines.extend(loaded.lines.into_iter().filter(|line| Some(line.id) >= shown.older));
        shown.lines.sort_by_key(|line| line.id);
        shown.lines.dedup_by_key(|line| line.id);
        let lines = shown.lines.iter();
        let kept = if self == Self::Older { fitting(lines) } else { fitting(lines.rev()) };
        let excess = shown.lines.len() - kept;
        if excess > 0 && self == Self::Older {
            shown.lines.truncate(kept);
            shown.newer = shown.lines.last().map(|line| line.id);
        } else if excess > 0 {
            shown.lines.drain(..excess);
            shown.older = shown.lines.first().map(|line| line.id);
        }
    }
}

/// Lets a page from the middle lead both ways. The server says only how to go on in the direction in which it has read.
pub(super) fn open_both_ways(mut page: Page, query: &LogQuery) -> Page {
    let [before, after, line] =
        ["before", "after", "line"].map(|name| query.get(name).parse::<LineId>().ok());
    let last = page.lines.last().map(|line| line.id);
    page.older = page.older.or(after.map(LineId::next));
    if before.or(line).is_some() {
        page.newer = page.newer.or(last.max(line)).or(page.older).or(Some(LineId::MIN));
    }
    page
}

fn fitting<'a>(lines: impl Iterator<Item = &'a Line>) -> usize {
    let fitting = lines.take(MAX_LINES).scan(0, |bytes, line| {
        *bytes += line.text.len();
        (*bytes <= MAX_BYTES).then_some(())
    });
    fitting.count()
}

/// Whether agents ran out of time before they had found enough lines.
pub(super) fn is_short(page: &Page) -> bool {
    page.lines.len() < ENOUGH && page.older.is_some()
}

/// Whether the linked line is missing from the period that the page covers.
pub(super) fn is_gone(page: &Page, linked: LineId) -> bool {
    let is_covered = page.older <= Some(linked) && page.newer.is_none_or(|end| linked <= end);
    is_covered && page.unanswered.is_empty() && find(page, linked).is_none()
}

/// The line that a link means. It has a later id now if it was unfinished then.
pub(super) fn find(page: &Page, linked: LineId) -> Option<LineId> {
    page.lines.iter().map(|line| line.id).find(|id| id.place() == linked.place())
}

#[cfg(test)]
pub(super) mod tests {
    use wire::logs::{Partial, Stream, Unanswered};

    use super::*;

    /// One line for each of these seconds, with older ones unless they begin at 0.
    pub(crate) fn page(seconds: std::ops::Range<u64>) -> Page {
        let id = |second| LineId { micros: second * 1_000_000, source: 1, offset: second };
        let line = |second| {
            let (time, task, host, text, partial) = Default::default();
            Line { id: id(second), time, task, host, stream: Stream::Stdout, text, partial }
        };
        let older = (seconds.start > 0).then(|| id(seconds.start));
        Page { lines: seconds.map(line).collect(), older, ..Page::default() }
    }

    #[test]
    fn new_lines_are_added_once_and_replace_all_if_some_would_be_missing_between() {
        let mut shown = page(0..900);
        Load::Latest.apply(&mut shown, page(850..1_050));
        assert!(shown == page(50..1_050));
        Load::Latest.apply(&mut shown, page(1_060..1_070));
        assert_eq!(shown, page(1_060..1_070));
    }

    #[test]
    fn older_lines_push_out_the_newest_which_can_be_loaded_again() {
        let mut shown = page(200..1_200);
        Load::Older.apply(&mut shown, page(0..200));
        assert_eq!((shown.older, shown.newer.map(|id| id.offset)), (None, Some(999)));
        Load::Newer.apply(&mut shown, page(1_000..1_200));
        assert!(shown == page(200..1_200));
    }

    #[test]
    fn a_page_from_the_middle_leads_both_ways() {
        let ways = |address| {
            let page = open_both_ways(page(0..3), &LogQuery::new(String::new(), address));
            (page.older.is_some(), page.newer.map(|id| id.offset))
        };
        assert_eq!([ways(""), ways("after=0-0-0")], [(false, None), (true, None)]);
        assert_eq!([ways("before=3000000-1-3"), ways("line=0-1-0")], [(false, Some(2)); 2]);
    }

    #[test]
    fn fewer_lines_are_held_if_they_are_long() {
        let (mut shown, mut long) = (page(0..1), page(0..200));
        long.lines.iter_mut().for_each(|line| line.text = "x".repeat(32 << 10));
        Load::Newer.apply(&mut shown, long);
        assert_eq!((shown.lines.len(), shown.older), (160, page(40..41).older));
    }

    #[test]
    fn an_unfinished_line_gives_way_to_the_whole_one() {
        let (mut shown, mut later) = (page(0..1), page(0..1));
        (shown.lines[0].partial, later.lines[0].id.micros) = (Some(Partial::Unfinished), 5);
        Load::Latest.apply(&mut shown, later.clone());
        assert_eq!(shown, later);
    }

    #[test]
    fn an_agent_stays_named_until_its_lines_are_there() {
        let (agent, host, reason) = Default::default();
        let without = Page { unanswered: vec![Unanswered { agent, host, reason }], ..page(0..1) };
        let mut shown = page(0..2);
        Load::Latest.apply(&mut shown, without.clone());
        Load::Again.apply(&mut shown, without);
        Load::Latest.apply(&mut shown, page(0..0));
        assert_eq!((shown.lines.len(), shown.unanswered.len()), (2, 1));
        Load::Again.apply(&mut shown, page(0..3));
        assert_eq!(shown, page(0..3));
    }
}
