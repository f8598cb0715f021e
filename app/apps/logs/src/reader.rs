//! Loads the tab's lines, one request at a time.
//!
//! Following asks once a second instead of holding a stream: browsers allow six connections for all tabs, a failover needs
//! no care, and a flood of lines is skipped instead of queued.

use std::time::Duration;

use console_data::LogQuery;
use kit::backend::ConsoleError;
use leptos::html::Div;
use leptos::prelude::*;
use wire::logs::{Line, LineId, Page};

use super::window::{self, Load};
use super::{Loaded, place};

const TICK: Duration = Duration::from_secs(1);
/// After so many ticks, agents that did not answer are asked again for all that is shown.
const TICKS_PER_RETRY: u32 = 5;
/// A new filter waits this long for the next key.
const TYPING: Duration = Duration::from_millis(150);

#[derive(Clone, Copy)]
pub(super) struct Reader {
    pub(super) query: Memo<LogQuery>,
    /// `None` until the first lines are there. Those of the last query stay while the next are on their way.
    pub(super) page: RwSignal<Option<Page>>,
    /// The line around which `page` was loaded.
    pub(super) linked: RwSignal<Option<LineId>>,
    pub(super) error: RwSignal<Option<ConsoleError>>,
    pub(super) loading: RwSignal<Option<Load>>,
    pub(super) follows: RwSignal<bool>,
    /// It is laid out from the bottom, where its `scrollTop` is 0.
    pub(super) scroller: NodeRef<Div>,
    /// Counts requests, so that the answer to a superseded one is dropped.
    request: StoredValue<u32>,
    failed: StoredValue<Option<Load>>,
}

impl Reader {
    pub(super) fn start(query: Memo<LogQuery>, first: Option<Loaded>) -> Self {
        let this = Self {
            query,
            error: RwSignal::new(first.as_ref().and_then(|it| it.as_ref().err().cloned())),
            page: RwSignal::new(
                first
                    .and_then(Result::ok)
                    .map(|page| window::open_both_ways(page, &query.get_untracked())),
            ),
            linked: RwSignal::new(query.with_untracked(linked)),
            loading: RwSignal::new(None),
            follows: RwSignal::new(query.with_untracked(LogQuery::is_at_end)),
            scroller: NodeRef::new(),
            request: StoredValue::new(0),
            failed: StoredValue::new(None),
        };
        Effect::new(move |last: Option<LogQuery>| {
            match last {
                Some(last) if last == query.get() => {}
                Some(_) => this.load_after(TYPING, Load::First),
                None => {
                    this.go_on();
                    this.tick(1);
                }
            }
            query.get()
        });
        this
    }

    /// A part of the lines' state; the default while there are none.
    pub(super) fn pick<T>(self, part: impl Fn(&Page) -> T + Send + Sync + 'static) -> Memo<T>
    where
        T: Default + PartialEq + Send + Sync + 'static,
    {
        Memo::new(move |_| self.page.with(|page| page.as_ref().map(&part).unwrap_or_default()))
    }

    /// Goes to the newest lines and stays there, if the address allows that.
    pub(super) fn follow(self) {
        if self.query.with_untracked(LogQuery::is_at_end) {
            self.follows.set(true);
            self.scroll_to_end();
            self.load(if self.has_newest() { Load::Latest } else { Load::First });
        }
    }

    pub(super) fn line(self, id: LineId) -> Option<Line> {
        self.page.with_untracked(|page| {
            let lines = &page.as_ref()?.lines;
            lines.get(lines.binary_search_by_key(&id, |line| line.id).ok()?).cloned()
        })
    }

    pub(super) fn has_newest(self) -> bool {
        self.page.with_untracked(|page| page.as_ref().is_some_and(|it| it.newer.is_none()))
    }

    pub(super) fn load(self, load: Load) {
        // Lines of the last query cannot be added to.
        let is_stale =
            [self.loading.get_untracked(), self.failed.get_value()].contains(&Some(Load::First));
        self.load_after(Duration::ZERO, if is_stale { Load::First } else { load });
    }

    fn load_after(self, delay: Duration, load: Load) {
        let query =
            self.page.with_untracked(|page| load.query(self.query.get_untracked(), page.as_ref()));
        let Some(query) = query else { return };
        let number = self.request.get_value().wrapping_add(1);
        self.request.set_value(number);
        self.loading.set(Some(load));
        let is_current = move || self.request.try_get_value() == Some(number);
        let request = async move {
            if is_current()
                && let loaded = kit::read(query.clone()).await
                && is_current()
            {
                self.take(
                    load,
                    loaded.map(|page| match load {
                        Load::Older | Load::Newer => page,
                        _ => window::open_both_ways(page, &query),
                    }),
                );
            }
        };
        set_timeout(|| leptos::task::spawn_local(request), delay);
    }

    fn take(self, load: Load, loaded: Loaded) {
        self.loading.set(None);
        self.failed.set_value(loaded.is_err().then_some(load));
        self.error.set(loaded.as_ref().err().cloned());
        let Ok(loaded) = loaded else { return };
        if load == Load::Latest && !self.follows.get_untracked() {
            return;
        }
        self.page.update(|page| {
            let shown = page.get_or_insert_default();
            let unanswered = shown.unanswered.clone();
            load.apply(shown, loaded);
            if let Load::AgainAround(line) = load
                && shown.unanswered != unanswered
            {
                place::reveal(self.scroller, line);
            }
        });
        if load == Load::First {
            self.follows.set(self.query.with_untracked(LogQuery::is_at_end));
            self.linked.set(self.query.with_untracked(linked));
            self.scroll_to_end();
        }
        self.go_on();
    }

    fn go_on(self) {
        match self.page.with_untracked(|page| page.as_ref().map(window::is_short)) {
            None => self.load(Load::First),
            Some(true) => self.load(Load::Older),
            Some(false) => {}
        }
    }

    fn tick(self, count: u32) {
        let tick = move || {
            // The tab has been left.
            let Some(loading) = self.loading.try_get_untracked() else { return };
            if let Some(load) =
                self.due(count).filter(|_| loading.is_none() && !document().hidden())
            {
                self.load(load);
            }
            self.tick(count.wrapping_add(1));
        };
        set_timeout(tick, TICK);
    }

    fn due(self, tick: u32) -> Option<Load> {
        let lacks_agents = self
            .page
            .with_untracked(|page| page.as_ref().is_some_and(|it| !it.unanswered.is_empty()));
        match self.error.get_untracked() {
            Some(error) => self.failed.get_value().filter(|_| error.is_transient()),
            None if lacks_agents && tick.is_multiple_of(TICKS_PER_RETRY) => {
                let place = self.page.with_untracked(|page| {
                    let page = page.as_ref().filter(|_| !self.follows.get_untracked())?;
                    let awaited =
                        self.linked.get_untracked().filter(|id| window::find(page, *id).is_none());
                    awaited.or_else(|| place::in_view(self.scroller, &page.lines))
                });
                Some(place.map_or(Load::Again, Load::AgainAround))
            }
            None => self.follows.get_untracked().then_some(Load::Latest),
        }
    }

    fn scroll_to_end(self) {
        if let Some(scroller) = self.scroller.get_untracked() {
            scroller.set_scroll_top(0);
        }
    }
}

fn linked(query: &LogQuery) -> Option<LineId> {
    query.get("line").parse().ok()
}
