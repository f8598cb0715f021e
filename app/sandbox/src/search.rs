//! Searches an open file. Loaded lines are searched locally; the agent searches the rest.

use std::time::Duration;

use console_data::SearchQuery;
use kit::backend::ConsoleError;
use kit::boot::Boot;
use kit::components::{Icon, reason};
use kit::i18n::phrases;
use leptos::prelude::*;

use super::file_scan::{FileScan, Step};
use super::follow::FollowedFile;
use super::log::Log;
use crate::i18n::SandboxWords;

/// How long to wait after the last keystroke before searching the parts of the file that have not been loaded.
const DEBOUNCE_DELAY: Duration = Duration::from_millis(300);
/// Maximum length of the search text in UTF-16 units. The agent accepts up to 512 bytes, which is 170 three-byte (for
/// example, Chinese) characters.
const MAX_CHARACTERS: &str = "170";

/// Maximum number of matches to remember from lines that are no longer loaded.
const MAX_REMEMBERED_MATCHES: usize = 10_000;

/// State of the search through the file.
#[derive(Debug, Clone, PartialEq, Eq)]
enum State {
    /// Nothing to report.
    Idle,
    /// In progress. Holds the percentage searched.
    Scanning(u8),
    /// A match was found after wrapping around.
    Wrapped { is_backward: bool },
    /// The whole file has no match.
    Nothing,
    /// The file was replaced during the search.
    FileReplaced,
    /// The search failed.
    Failed(ConsoleError),
}

/// The lines that are known to match the search text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct KnownMatches {
    needle: String,
    /// Offsets in ascending order.
    lines: Vec<u64>,
}

impl KnownMatches {
    /// Updates the known matches with `found`, the matches in the newly loaded range from `start` to `end`.
    fn with(&self, needle: &str, found: &[u64], (start, end): (u64, u64)) -> Self {
        let known = if self.needle == needle { self.lines.as_slice() } else { &[] };
        let before = known.iter().filter(|line| **line < start);
        let after = known.iter().filter(|line| **line >= end);
        let lines: Vec<u64> = before.chain(found).chain(after).copied().collect();
        let lines =
            if lines.len() > MAX_REMEMBERED_MATCHES + found.len() { found.to_vec() } else { lines };
        Self { needle: needle.to_owned(), lines }
    }

    /// Formats the match counter: "2 / 5", or "2 / 5+" if only part of the file is loaded, so there may be more
    /// matches. Returns `None` if nothing matches.
    fn counter(&self, at: Option<u64>, is_whole: bool) -> Option<String> {
        let at = at.and_then(|at| self.lines.binary_search(&at).ok());
        let more = if is_whole { "" } else { "+" };
        (!self.lines.is_empty())
            .then(|| format!("{} / {}{more}", at.map_or(0, |at| at + 1), self.lines.len()))
    }
}

/// The state of the search box.
#[derive(Debug, Clone, Copy)]
pub(super) struct Search {
    pub(super) needle: RwSignal<String>,
    /// Offsets of the loaded lines that match.
    found: Memo<Vec<u64>>,
    /// Matches in both the currently and the previously loaded lines.
    known: Memo<KnownMatches>,
    /// All matches from the start of the file to an offset.
    counted: RwSignal<Option<(KnownMatches, u64)>>,
    /// Offset of the selected match's line.
    pub(super) at: RwSignal<Option<u64>>,
    state: RwSignal<State>,
    /// Identifies the current search. Responses to a cancelled search are ignored.
    generation: StoredValue<u32>,
    /// The position in the file that the user was viewing before typing a search. It is saved because the search
    /// scrolls the view while the user types.
    origin: StoredValue<Option<u64>>,
}

impl Search {
    pub(super) fn new(log: RwSignal<Log>) -> Self {
        let needle = RwSignal::new(String::new());
        let found = Memo::new(move |_| needle.with(|needle| log.with(|log| log.matches(needle))));
        let counted = RwSignal::new(None::<(KnownMatches, u64)>);
        let known = Memo::new(move |last: Option<&KnownMatches>| {
            let loaded = log.with(|log| (log.start, log.end.max(log.start + 1)));
            let mut last = last.cloned().unwrap_or_default();
            if let Some((all, end)) = counted.get() {
                last = last.with(&all.needle, &all.lines, (0, end));
            }
            needle.with(|needle| found.with(|found| last.with(needle, found, loaded)))
        });
        Self {
            needle,
            found,
            known,
            counted,
            at: RwSignal::new(None),
            state: RwSignal::new(State::Idle),
            generation: StoredValue::new(0),
            origin: StoredValue::new(None),
        }
    }

    /// Cancels the search in progress, if there is one.
    fn cancel(self) {
        self.generation.update_value(|generation| *generation = generation.wrapping_add(1));
        self.state.set(State::Idle);
    }

    /// Sets the search text and selects the closest match. The search runs upwards from where the view was before the
    /// user started typing.
    fn set(self, file: &FollowedFile, needle: String) {
        self.cancel();
        self.at.set(None);
        let is_empty = needle.is_empty();
        self.counted.set(None);
        self.needle.set(needle.clone());
        if is_empty {
            self.origin.set_value(None);
            return;
        }
        self.count(file.clone(), needle);
        let bound = self.origin.get_value().unwrap_or_else(|| file.bound(None, true));
        self.origin.set_value(Some(bound));
        if self.step_loaded(file, bound, true) {
            return;
        }
        let generation = self.generation.get_value();
        let file = file.clone();
        let scan = move || {
            if self.generation.try_get_value() == Some(generation) {
                self.scan(file, bound, true);
            }
        };
        set_timeout(scan, DEBOUNCE_DELAY);
    }

    /// Counts the matches in the whole file, once the user has stopped typing.
    fn count(self, file: FollowedFile, needle: String) {
        let count = async move {
            let is_wanted = || self.needle.try_with_untracked(|now| *now == needle) == Some(true);
            if let Some((lines, end)) = file.all_matches(&needle, is_wanted).await
                && lines.len() <= MAX_REMEMBERED_MATCHES
            {
                self.counted.set(Some((KnownMatches { needle, lines }, end)));
            }
        };
        set_timeout(|| leptos::task::spawn_local(count), DEBOUNCE_DELAY);
    }

    /// Selects the next or the previous match.
    fn step(self, file: &FollowedFile, is_backward: bool) {
        if self.needle.with_untracked(String::is_empty) {
            return;
        }
        self.cancel();
        self.origin.set_value(None);
        let bound = file.bound(self.at.get_untracked(), is_backward);
        if !self.step_loaded(file, bound, is_backward) {
            self.scan(file.clone(), bound, is_backward);
        }
    }

    /// Searches the loaded lines from the offset `bound` in the given direction, and selects the nearest match. Returns
    /// whether a match was found.
    fn step_loaded(self, file: &FollowedFile, bound: u64, is_backward: bool) -> bool {
        if !file.log.with_untracked(|log| is_loaded(log, bound)) {
            return false;
        }
        let next = self.found.with_untracked(|found| nearest(found, bound, is_backward));
        if let Some(offset) = next {
            self.at.set(next);
            file.bring_into_view(offset);
        }
        next.is_some()
    }

    /// Searches the file beyond the loaded lines.
    fn scan(self, file: FollowedFile, bound: u64, is_backward: bool) {
        self.generation.update_value(|generation| *generation = generation.wrapping_add(1));
        let generation = self.generation.get_value();
        let (from, size) = file.log.with_untracked(|log| {
            let size = file.bytes.get_untracked().max(log.end);
            (beyond(log, bound, is_backward), size)
        });
        let mut scan = FileScan::new(from, is_backward, size);
        self.state.set(State::Scanning(0));
        leptos::task::spawn_local(async move {
            let is_current = || self.generation.try_get_value() == Some(generation);
            let state = loop {
                let Some(text) = self.needle.try_get_untracked() else { return };
                let response = file.search(|agent, path| SearchQuery {
                    agent,
                    path,
                    text,
                    offset: scan.at(),
                    is_backward,
                });
                let response = response.await;
                if !is_current() {
                    return;
                }
                match response.map(|found| scan.take(found)) {
                    Ok(Step::Continue) => {
                        self.state.try_set(State::Scanning(scan.percent()));
                    }
                    Ok(Step::Found(byte)) => {
                        break self.select_match(&file, byte, &scan, is_current).await;
                    }
                    Ok(Step::Nothing) => break Some(State::Nothing),
                    Ok(Step::FileReplaced) => {
                        let reloaded = file.read_end().await;
                        if !is_current() {
                            return;
                        }
                        self.at.try_set(None);
                        self.counted.try_set(None);
                        break Some(reloaded.map_or_else(State::Failed, |end| {
                            file.show_end(end);
                            State::FileReplaced
                        }));
                    }
                    Err(error) => break Some(State::Failed(error)),
                }
            };
            if let Some(state) = state.filter(|_| is_current()) {
                self.state.try_set(state);
            }
        });
    }

    /// Selects the line that contains the file offset `byte`. If necessary, loads the surrounding lines first. Does
    /// nothing if this search has been cancelled or replaced in the meantime.
    async fn select_match(
        self,
        file: &FollowedFile,
        byte: u64,
        scan: &FileScan,
        is_current: impl Fn() -> bool,
    ) -> Option<State> {
        let line = || file.log.with_untracked(|log| log.line_at(byte).map(|line| line.offset));
        if line().is_none() {
            let read = file.read_around(byte).await;
            if !is_current() {
                return None;
            }
            match read {
                Ok(log) => file.log.set(log),
                Err(error) => return Some(State::Failed(error)),
            }
        }
        // The agent has just reported a match at this position. If the file has no line there, the file must have been
        // replaced.
        let Some(offset) = line() else { return Some(State::FileReplaced) };
        self.at.set(Some(offset));
        file.bring_into_view(offset);
        let wrapped = State::Wrapped { is_backward: scan.is_backward() };
        Some(if scan.has_wrapped() { wrapped } else { State::Idle })
    }
}

/// Returns the first offset in `found` that is at or after `bound`. If `is_backward` is set, returns the last offset
/// before `bound`.
fn nearest(found: &[u64], bound: u64, is_backward: bool) -> Option<u64> {
    let at = found.partition_point(|offset| *offset < bound);
    if is_backward { found.get(at.checked_sub(1)?).copied() } else { found.get(at).copied() }
}

/// Whether an offset is within the loaded lines or at their edge.
fn is_loaded(log: &Log, offset: u64) -> bool {
    (log.start..=log.end).contains(&offset)
}

/// Returns the file offset at which a search continues once it has covered the loaded lines. `bound` is the offset at
/// which the search started.
fn beyond(log: &Log, bound: u64, is_backward: bool) -> u64 {
    match is_backward {
        _ if !is_loaded(log, bound) => bound,
        true => log.start,
        // Search the last loaded line again if it is incomplete, because a match may extend beyond the loaded part.
        false => bound.max(log.settled_end()),
    }
}

/// The search field with its two arrow buttons.
#[component]
pub(super) fn SearchBox(search: Search, file: FollowedFile) -> impl IntoView {
    let words = SandboxWords::here();
    let (log, bytes) = (file.log, file.bytes);
    let is_whole = Memo::new(move |_| {
        let counted = search.counted.with(|it| it.as_ref().map_or(0, |(_, end)| *end));
        log.with(|log| log.start <= counted && log.end.max(counted) >= bytes.get())
    });
    let counter_text =
        move || search.known.with(|known| known.counter(search.at.get(), is_whole.get()));
    let is_disabled = move || search.needle.with(String::is_empty);
    let file = StoredValue::new(file);
    // Jumping to a match stops the viewer from following the end of the file.
    let step = move |is_backward: bool| {
        file.with_value(|file| {
            file.follow.set(false);
            search.step(file, is_backward);
        });
    };
    let set = move |needle: String| file.with_value(|file| search.set(file, needle));
    let on_input = move |event| {
        let needle = event_target_value(&event);
        if !needle.is_empty() {
            file.with_value(|file| file.follow.set(false));
        }
        set(needle);
    };
    let on_keydown = move |event: leptos::ev::KeyboardEvent| match event.key().as_str() {
        "Enter" if !event.is_composing() => {
            event.prevent_default();
            step(event.shift_key());
        }
        "Escape" if search.state.with(|state| matches!(state, State::Scanning(_))) => {
            search.cancel();
        }
        "Escape" => set(String::new()),
        _ => {}
    };
    view! {
        <label class="find needs-js" class:on=move || !is_disabled()>
            <Icon name="search"/>
            <span class="sr">{words.search_log}</span>
            <input
                type="text"
                placeholder=words.search_log
                title=words.search_log_hint
                maxlength=MAX_CHARACTERS
                autocomplete="off"
                data-testid="log-search"
                prop:value=search.needle
                on:input=on_input
                on:keydown=on_keydown
            />
            <span class="hits" role="status" title=words.loaded_matches>{counter_text}</span>
        </label>
        <div class="btn-group needs-js">
            <button type="button" class="btn sm icon" aria-label=words.match_before title=words.match_before disabled=is_disabled on:click=move |_| step(true)>
                <Icon name="up"/>
            </button>
            <button type="button" class="btn sm icon" aria-label=words.match_after title=words.match_after disabled=is_disabled on:click=move |_| step(false)>
                <Icon name="down"/>
            </button>
        </div>
    }
}

/// Progress and result of the search through the file.
#[component]
pub(super) fn SearchState(search: Search) -> impl IntoView {
    let words = SandboxWords::here();
    let lang = Boot::here().lang;
    let text = move || {
        search.state.with(|state| match state {
            State::Idle => String::new(),
            State::Scanning(percent) => phrases::searching(lang, *percent),
            State::Wrapped { is_backward: true } => words.from_the_end.to_owned(),
            State::Wrapped { is_backward: false } => words.from_the_beginning.to_owned(),
            State::Nothing => words.no_match_in_file.to_owned(),
            State::FileReplaced => words.file_replaced.to_owned(),
            State::Failed(error) => phrases::search_failed(lang, &reason(error)),
        })
    };
    let is_idle = Memo::new(move |_| search.state.with(|state| *state == State::Idle));
    let percent = Memo::new(move |_| {
        search
            .state
            .with(|state| if let State::Scanning(percent) = state { Some(*percent) } else { None })
    });
    let is_scanning = Memo::new(move |_| percent.get().is_some());
    let is_failed = move || search.state.with(|state| matches!(state, State::Failed(_)));
    let progress = move || {
        is_scanning.get().then(|| {
            view! {
                <progress max="100" value=move || percent.get().unwrap_or(100) aria-label=words.search_log></progress>
                <button type="button" class="btn sm" data-testid="log-search-cancel" on:click=move |_| search.cancel()>{words.stop_search}</button>
            }
        })
    };
    view! {
        <div class="hunt" class:off=move || is_idle.get() class:failed=is_failed data-testid="log-hunt">
            <span role="status">{text}</span>
            {progress}
        </div>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_finds_the_closest_match_in_the_search_direction() {
        let found = [10, 20, 30];
        for (bound, is_backward, expected) in [
            (0, false, Some(10)),
            (10, false, Some(10)),
            (11, false, Some(20)),
            (31, false, None),
            (31, true, Some(30)),
            (30, true, Some(20)),
            (10, true, None),
        ] {
            assert_eq!(nearest(&found, bound, is_backward), expected, "{bound} {is_backward}");
        }
        assert_eq!(nearest(&[], 5, true), None);
    }

    #[test]
    fn the_match_counter_accumulates_as_more_of_the_file_is_loaded() {
        // Each step loads another part of the file, and that part contains further matches.
        let first = KnownMatches::default().with("x", &[500], (400, 600));
        assert_eq!(first.counter(Some(500), false).as_deref(), Some("1 / 1+"));
        let next = first.with("x", &[900], (800, 1_000));
        assert_eq!(next.counter(Some(900), false).as_deref(), Some("2 / 2+"));
        let before = next.with("x", &[10, 20], (0, 100));
        assert_eq!(before.counter(Some(20), false).as_deref(), Some("2 / 4+"));
        // If a part of the file is loaded again, its matching lines are not counted twice. Lines in that part that no
        // longer match are dropped from the count.
        assert_eq!(before.with("x", &[900], (450, 1_000)).lines, [10, 20, 900]);
        assert_eq!(before.with("y", &[], (0, 1_000)).counter(None, true), None);
        assert_eq!(first.counter(None, true).as_deref(), Some("0 / 1"));
    }

    #[test]
    fn the_remote_search_starts_at_the_edge_of_the_loaded_lines() {
        let part =
            console_data::FilePart { offset: 100, data: "\nwhole\nopen".to_owned(), size: 900 };
        let log = Log::of(&part);
        for (bound, is_backward, expected) in [
            // The incomplete last line is searched again, because a match may extend beyond the loaded part.
            (101, false, 107),
            (107, false, 107),
            (111, false, 111),
            (111, true, 101),
            (101, true, 101),
            (50, false, 50),
            (50, true, 50),
            (500, true, 500),
        ] {
            assert_eq!(beyond(&log, bound, is_backward), expected, "{bound} {is_backward}");
        }
    }
}
