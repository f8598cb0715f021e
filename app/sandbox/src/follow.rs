//! Loads more of an open file. In follow mode (like `tail -f`), loads newly appended data. Also loads older or newer
//! parts when the user scrolls to them.

use std::time::Duration;

use console_data::{FilePart, Found, PartQuery, SearchQuery};
use kit::backend::ConsoleError;
use leptos::html::Div;
use leptos::prelude::*;

use super::log::{Log, MAX_BYTES};
use super::view;
use crate::api::{Opened, SandboxQuery, WINDOW};

/// Long-poll timeout in seconds: how long the agent may wait for new data. Kept short, because the request is not
/// cancelled when the user leaves the page.
const LONG_POLL_SECONDS: u64 = 2;
/// Delay after receiving new data, so that a rapidly growing file is fetched in batches rather than line by line.
const BATCH_DELAY: Duration = Duration::from_millis(50);
/// Pause after an empty response.
const IDLE_DELAY: Duration = Duration::from_millis(100);
/// How long to pause after an error, or while the page is hidden.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Scrolling counts as user-initiated for this long after a key, wheel or pointer event that may scroll up.
const USER_SCROLL_WINDOW: Duration = Duration::from_millis(700);
/// Up to this size, a search reads the whole file to count its matches.
const MAX_COUNTED_BYTES: u64 = 4 << 20;
/// More of the file is loaded when the user scrolls within this many pixels of the top or bottom.
const EDGE_PIXELS: i32 = 24;

/// An open file that is loaded incrementally.
#[derive(Debug, Clone)]
pub(super) struct FollowedFile {
    agent: String,
    path: String,
    pub(super) log: RwSignal<Log>,
    pub(super) follow: RwSignal<bool>,
    pub(super) lines: NodeRef<Div>,
    /// Size of the file at the last read.
    pub(super) bytes: RwSignal<u64>,
    /// Whether the last read failed.
    pub(super) has_failed: RwSignal<bool>,
    is_paging: RwSignal<bool>,
    /// The sequence numbers of the last auto-scroll that started and the last one that completed. An auto-scroll moves
    /// the view to the end of the log.
    auto_scrolls: StoredValue<(u32, u32)>,
    /// Whether the user is scrolling up.
    is_scrolling_up: StoredValue<bool>,
    /// Identifies the current follow loop, so that a stopped loop cannot run alongside its replacement.
    generation: StoredValue<u32>,
}

impl FollowedFile {
    /// Initialises the state from the part of the file that was loaded with the page.
    pub(super) fn new(query: Memo<SandboxQuery>, opened: &Opened) -> Self {
        let is_at_end = query.with_untracked(|query| query.offset.is_none());
        Self {
            agent: query.with_untracked(|query| query.agent.clone()),
            path: opened.path.clone(),
            log: RwSignal::new(Log::of(&opened.part)),
            follow: RwSignal::new(is_at_end),
            lines: NodeRef::new(),
            bytes: RwSignal::new(opened.part.size),
            has_failed: RwSignal::new(false),
            is_paging: RwSignal::new(false),
            auto_scrolls: StoredValue::new((0, 0)),
            is_scrolling_up: StoredValue::new(false),
            generation: StoredValue::new(0),
        }
    }

    fn part(&self, offset: i64, length: u64, wait: u64) -> PartQuery {
        PartQuery { agent: self.agent.clone(), path: self.path.clone(), offset, length, wait }
    }

    fn part_from(&self, offset: u64, wait: u64) -> PartQuery {
        self.part(i64::try_from(offset).unwrap_or(i64::MAX), WINDOW, wait)
    }

    /// Handles a scroll event. Scrolling up turns follow mode off. Near either end of the loaded lines, the next part
    /// is loaded. At the end of the file, follow mode resumes if `may_resume` is true.
    pub(super) fn scrolled(&self, may_resume: bool) {
        let Some(lines) = self.lines.get_untracked() else { return };
        let rest = lines.scroll_height() - lines.scroll_top() - lines.client_height();
        if rest >= EDGE_PIXELS {
            // New lines and automatic scrolling also cause scroll events, which must not turn follow mode off.
            let is_user_scroll = self.is_scrolling_up.get_value()
                || self.auto_scrolls.with_value(|(started, completed)| started == completed);
            if self.follow.get_untracked() && is_user_scroll {
                self.follow.set(false);
            }
            if lines.scroll_top() < EDGE_PIXELS {
                self.page(true);
            }
            return;
        }
        self.is_scrolling_up.set_value(false);
        if !self.follow.get_untracked() {
            let end = self.log.with_untracked(|log| log.end);
            if end < self.bytes.get_untracked() {
                self.page(false);
            } else if may_resume {
                self.follow.set(true);
            }
        }
    }

    /// Sets the flag that says that the user has started to scroll up. The flag is cleared after
    /// [`USER_SCROLL_WINDOW`], so that it does not stay set if no scroll event follows.
    pub(super) fn mark_scrolling_up(&self) {
        self.is_scrolling_up.set_value(true);
        let flag = self.is_scrolling_up;
        let expire = move || {
            flag.try_set_value(false);
        };
        set_timeout(expire, USER_SCROLL_WINDOW);
    }

    /// Loads the part of the file before the first loaded line or after the last loaded line. Does nothing if such a
    /// request is already in flight.
    fn page(&self, is_backward: bool) {
        let (start, end) = self.log.with_untracked(|log| (log.start, log.end));
        if self.is_paging.get_untracked() || (is_backward && start == 0) {
            return;
        }
        let query = if is_backward {
            let before = start.saturating_sub(WINDOW);
            let offset = i64::try_from(before).unwrap_or(i64::MAX);
            self.part(offset, start - before, 0)
        } else {
            self.part_from(end, 0)
        };
        self.is_paging.set(true);
        let file = self.clone();
        leptos::task::spawn_local(async move {
            let part = kit::read(query).await;
            file.has_failed.try_set(part.is_err());
            if let Ok(part) = part {
                file.bytes.try_set(part.size);
                if is_backward {
                    file.nudge_from_top();
                    file.log.try_update(|log| log.prepend(&part));
                } else {
                    file.log.try_update(|log| log.append(&part));
                }
            }
            file.is_paging.try_set(false);
        });
    }

    /// The file offset at which a search starts. If the line at offset `at` is visible, the search starts next to that
    /// line. Otherwise a forward search starts at the first visible line, and a backward search at the last.
    ///
    /// A forward search finds lines that start at or after the returned offset; a backward search finds earlier lines.
    pub(super) fn bound(&self, at: Option<u64>, is_backward: bool) -> u64 {
        let visible = view::visible_range(self.lines);
        self.log.with_untracked(|log| bound(log, at, visible, is_backward))
    }

    /// Scrolls to a loaded line.
    pub(super) fn bring_into_view(&self, offset: u64) {
        view::scroll_to_line(self.lines, offset);
    }

    /// Finds the next match in the file.
    pub(super) async fn search(
        &self,
        query: impl FnOnce(String, String) -> SearchQuery,
    ) -> Result<Found, ConsoleError> {
        kit::read(query(self.agent.clone(), self.path.clone())).await
    }

    /// Loads the lines around an offset.
    pub(super) async fn read_around(&self, byte: u64) -> Result<Log, ConsoleError> {
        let begin = i64::try_from(byte.saturating_sub(WINDOW / 2)).unwrap_or(i64::MAX);
        let part = kit::read(self.part(begin, WINDOW, 0)).await?;
        self.bytes.try_set(part.size);
        Ok(Log::around(&part, byte))
    }

    /// The offsets of all lines that contain `needle`, and how far the file was read. `None` if it is too large to read for
    /// that, or if the result is no longer wanted.
    pub(super) async fn all_matches(
        &self,
        needle: &str,
        is_wanted: impl Fn() -> bool,
    ) -> Option<(Vec<u64>, u64)> {
        let size = self.bytes.try_get_untracked().filter(|size| *size <= MAX_COUNTED_BYTES)?;
        let (mut log, mut lines) = (Log::default(), Vec::new());
        while log.end < size && is_wanted() {
            let part = kit::read(self.part(log.end.cast_signed(), 2 * WINDOW, 0)).await;
            let part = part.ok().filter(|part| !part.data.is_empty())?;
            lines.extend(log.matches_in_next(&part.data, needle));
        }
        lines.dedup();
        is_wanted().then_some((lines, log.end))
    }

    /// Loads the current end of the file.
    pub(super) async fn read_end(&self) -> Result<Log, ConsoleError> {
        let part = kit::read(self.part(-1, WINDOW, 0)).await?;
        self.bytes.try_set(part.size);
        Ok(Log::of(&part))
    }

    /// Jumps to the newest lines and follows the file from there.
    pub(super) fn jump_to_latest(&self) {
        let file = self.clone();
        leptos::task::spawn_local(async move {
            let end = file.read_end().await;
            file.has_failed.try_set(end.is_err());
            if let Ok(end) = end {
                file.show_end(end);
            }
        });
    }

    /// Shows the last lines of the file and turns follow mode on. Scrolling to the end normally turns follow mode on by
    /// itself. But a file that was just replaced may still be empty, so there may be nothing to scroll. This method
    /// therefore sets the mode explicitly.
    pub(super) fn show_end(&self, log: Log) {
        self.log.try_set(log);
        self.scroll_to_end();
        self.follow.try_set(true);
    }

    /// Scrolls down one pixel if the view is at the very top. Browsers keep the visible lines in place when lines are
    /// inserted above them, but only if the scroll position is not 0.
    fn nudge_from_top(&self) {
        if let Some(lines) = self.lines.try_get_untracked().flatten()
            && lines.scroll_top() == 0
        {
            lines.set_scroll_top(1);
        }
    }

    fn scroll_to_end(&self) {
        let (lines, auto_scrolls) = (self.lines, self.auto_scrolls);
        let Some(sequence) = auto_scrolls.try_update_value(|(started, _)| {
            *started = started.wrapping_add(1);
            *started
        }) else {
            return;
        };
        request_animation_frame(move || {
            if let Some(lines) = lines.try_get_untracked().flatten() {
                lines.set_scroll_top(lines.scroll_height());
            }
            // The resulting scroll event arrives at the start of the next frame. Wait until then to mark the
            // auto-scroll as completed.
            request_animation_frame(move || {
                auto_scrolls.try_update_value(|(_, completed)| *completed = sequence);
            });
        });
    }

    /// Adds new data. Returns two values: whether to jump to the end of the file, and how long to pause before the next
    /// request.
    fn take(&self, part: &FilePart, is_jump: bool) -> (bool, Duration) {
        self.bytes.try_set(part.size);
        if is_jump {
            self.log.try_set(Log::of(part));
            self.scroll_to_end();
            return (false, BATCH_DELAY);
        }
        let end = self.log.try_with_untracked(|log| log.end).unwrap_or_default();
        // Skip to the end of the file if the file was replaced, or if it grew by more than the viewer can hold.
        if part.size < end || part.size - end > MAX_BYTES {
            return (true, Duration::ZERO);
        }
        if part.data.is_empty() {
            return (false, IDLE_DELAY);
        }
        self.log.try_update(|log| log.append(part));
        self.scroll_to_end();
        (false, if part.end() + WINDOW / 2 < part.size { Duration::ZERO } else { BATCH_DELAY })
    }
}

/// Polls the file for new data while follow mode is on. Does nothing on the server, which never runs effects.
pub(super) fn follow_file(file: &FollowedFile) {
    let file = file.clone();
    Effect::new(move |_| {
        if file.follow.get() {
            let generation = file.generation.with_value(|generation| generation + 1);
            file.generation.set_value(generation);
            file.is_scrolling_up.set_value(false);
            file.scroll_to_end();
            poll(file.clone(), generation, false);
        }
    });
}

/// Reads the next part of the file in a loop, with pauses, until follow mode is turned off or the page is closed.
fn poll(file: FollowedFile, generation: u32, is_jump: bool) {
    leptos::task::spawn_local(async move {
        let is_current = |file: &FollowedFile| {
            file.follow.try_get_untracked() == Some(true)
                && file.generation.try_get_value() == Some(generation)
        };
        let Some(end) = file.log.try_with_untracked(|log| log.end).filter(|_| is_current(&file))
        else {
            return;
        };
        let is_visible = is_visible();
        let query = if is_jump {
            file.part(-1, WINDOW, 0)
        } else {
            file.part_from(end, if is_visible { LONG_POLL_SECONDS } else { 0 })
        };
        let next = kit::read(query).await;
        if !is_current(&file) {
            return;
        }
        file.has_failed.try_set(next.is_err());
        let (jump, pause) = match next {
            Ok(part) => file.take(&part, is_jump),
            Err(_) => (is_jump, RETRY_DELAY),
        };
        let pause = if is_visible { pause } else { pause.max(RETRY_DELAY) };
        set_timeout(move || poll(file, generation, jump), pause);
    });
}

/// Whether the page is visible. A hidden page does not long-poll, because that would occupy one of the browser's few
/// connections.
#[cfg(feature = "hydrate")]
fn is_visible() -> bool {
    !document().hidden()
}

#[cfg(not(feature = "hydrate"))]
fn is_visible() -> bool {
    true
}

/// See [`FollowedFile::bound`]. `visible` contains the offsets of the first and the last visible line.
fn bound(log: &Log, at: Option<u64>, visible: Option<(u64, u64)>, is_backward: bool) -> u64 {
    let (first, last) = visible.unwrap_or((log.start, log.end));
    let at = at.filter(|at| visible.is_none() || (first..=last).contains(at));
    let next_line_after = |offset: u64| {
        let next = log.lines.partition_point(|line| line.offset <= offset);
        log.lines.get(next).map_or(log.end, |line| line.offset)
    };
    match (at, is_backward) {
        (Some(at), true) => at,
        (Some(at), false) => next_line_after(at),
        (None, true) => next_line_after(last),
        (None, false) => first,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_starts_from_the_visible_lines() {
        let part = FilePart { offset: 0, data: "a\nb\nc\nd\ne".to_owned(), size: 9 };
        let log = Log::of(&part);
        let visible = Some((2, 6));
        for (at, visible, is_backward, expected) in [
            (None, visible, false, 2),
            (None, visible, true, 8),
            (Some(4), visible, false, 6),
            (Some(4), visible, true, 4),
            // The line was scrolled out of view.
            (Some(0), visible, false, 2),
            (Some(8), visible, true, 8),
            // The last line is visible.
            (Some(8), Some((2, 8)), false, 9),
            (None, Some((2, 8)), true, 9),
            // The visible lines are unknown.
            (None, None, false, 0),
            (None, None, true, 9),
            (Some(4), None, true, 4),
        ] {
            assert_eq!(
                bound(&log, at, visible, is_backward),
                expected,
                "{at:?} {visible:?} {is_backward}"
            );
        }
    }
}
