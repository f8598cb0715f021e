//! The list of lines, with the links to older and newer ones.

use console_data::{AppDetail, LogQuery, LogTaskLife, SINCE_DEPLOYMENT};
use kit::ansi;
use kit::boot::Boot;
use kit::components::Icon;
use leptos::ev::MouseEvent;
use leptos::prelude::*;
use wire::logs::{Line, LineId};

use super::place::{anchor, reveal};
use super::reader::Reader;
use super::rows::{Row, local, rows};
use super::window::{self, Load};
use crate::i18n::{self as logs, LogWords};
use apps_kit::events::{Event, events_of};
use apps_kit::i18n::overview;
use apps_kit::urls;

/// Within so many pixels of its end, the list counts as scrolled down.
const NEAR_END: i32 = 8;

/// What all lines share.
#[derive(Clone, Copy)]
struct Shared {
    reader: Reader,
    words: &'static LogWords,
    zone: Signal<i64>,
    needle: Memo<String>,
    /// The filters that stay in the link to a line.
    context: Memo<LogQuery>,
    linked: Memo<Option<LineId>>,
    /// During an upgrade, the tasks of the new definition and what they are called.
    newcomers: Memo<Vec<(String, &'static str)>>,
}

pub(super) fn list(reader: Reader, detail: Memo<AppDetail>, zone: Signal<i64>) -> AnyView {
    let (lang, words, query) = (Boot::here().lang, LogWords::here(), reader.query);
    let newcomers = move |detail: &AppDetail| {
        let name = detail.rollout.as_ref().map(|it| overview::side(lang, it, true));
        let new = detail.log_tasks.iter().filter(|it| it.life == LogTaskLife::New);
        new.filter_map(|it| Some((it.task.clone(), name?))).collect()
    };
    let shared = Shared {
        reader,
        words,
        zone,
        needle: Memo::new(move |_| query.with(|it| it.get("q").to_owned())),
        context: Memo::new(move |_| query.get().with("q", "").with("since", "").with("until", "")),
        linked: reader.pick(move |page| window::find(page, reader.linked.get()?)),
        newcomers: Memo::new(move |_| detail.with(newcomers)),
    };
    let events = events_of(detail);
    let period_ms = Memo::new(move |_| {
        let query = query.get();
        // What others did earlier or later would bury the lines of a chosen instance, or the matches of a search.
        let is_all = query.get("task").is_empty() && query.get("q").is_empty();
        let start = match query.get("since") {
            SINCE_DEPLOYMENT => Some(detail.with(|it| it.last_config_change_ms)),
            since => (is_all && since.is_empty()).then_some(0),
        };
        [start, (is_all && query.is_at_end()).then_some(u64::MAX)]
    });
    let rows = reader
        .pick(move |page| events.with(|events| rows(page, events, period_ms.get(), zone.get())));
    let row = move |row| match row {
        Row::Date(date) => view! { <li class="date">{date}</li> }.into_any(),
        Row::Event(it) => event(it, zone),
        Row::Line(id) => line(id, shared).into_any(),
    };
    Effect::new(move |_| shared.linked.get().map(|id| reveal(reader.scroller, id)));
    let lines = view! { <ol><For each=move || rows.get() key=Row::clone children=row/></ol>{nothing(reader)} };
    scroller(reader, zone, urls::logs, lines.into_any())
}

/// What is around the lines. `address` leads to other pages of them.
pub(super) fn scroller(
    reader: Reader,
    zone: Signal<i64>,
    address: fn(&LogQuery) -> String,
    lines: AnyView,
) -> AnyView {
    let (words, query) = (LogWords::here(), reader.query);
    let is_forward = query.with_untracked(|it| !it.get("after").is_empty());
    let was_at_end = StoredValue::new(true);
    let scrolled = move |_| {
        let Some(scroller) = reader.scroller.try_get_untracked().flatten() else { return };
        let is_at_end = scroller.scroll_top() > -NEAR_END;
        if is_at_end != was_at_end.get_value() {
            was_at_end.set_value(is_at_end);
            reader
                .follows
                .set(is_at_end && reader.has_newest() && query.with_untracked(LogQuery::is_at_end));
        }
    };
    let is_busy = move || (reader.loading.get() == Some(Load::First)).then_some("true");
    view! {
        <div class="merged" class:forward=is_forward class:following=reader.follows role="log" aria-live="off" aria-busy=is_busy aria-label=words.lines tabindex="0" node_ref=reader.scroller on:scroll=scrolled data-testid="log-lines">
            <div>
                {more(reader, Load::Older, zone, address)}
                {lines}
                {more(reader, Load::Newer, zone, address)}
            </div>
        </div>
    }
    .into_any()
}

fn line(id: LineId, shared: Shared) -> Option<AnyView> {
    let Shared { reader, words, zone, needle, context, linked, newcomers } = shared;
    let Line { task, host, stream, text, partial, .. } = reader.line(id)?;
    let (text, spans) = ansi::read(&text);
    let level = ansi::level_of(&text).class();
    let (tag, page) = context.with_untracked(|it| super::member::of_task(it, &task));
    let badge = move || {
        let name = newcomers.with(|all| Some(all.iter().find(|(it, _)| *it == task)?.1))?;
        Some(view! { <small>{name}</small> })
    };
    let href = move || urls::logs(&context.get().with("line", &id.to_string()));
    // Without JavaScript, only the focus scrolls to the linked line.
    let is_first_focus = linked.get_untracked() == Some(id);
    let line = view! {
        <li class=level class:at=move || linked.get() == Some(id)>
            <a class="when" id=anchor(id) href=href title=words.around autofocus=is_first_focus data-noscroll="">{move || local(id.millis(), zone.get()).1}</a>
            <a class="from" href=page title=host tabindex="-1">{tag}{badge}</a>
            <span class=stream.name()>{stream.name()}</span>
            <samp class:partial=partial.is_some()>{move || needle.with(|needle| ansi::styled(&text, &spans, needle))}</samp>
        </li>
    };
    Some(line.into_any())
}

pub(super) fn event(
    Event { sign: (tone, icon), title, href, text, at_ms }: Event,
    zone: Signal<i64>,
) -> AnyView {
    view! {
        <li class="event">
            <span class="when">{move || local(at_ms, zone.get()).1}</span>
            <p><span class=tone><Icon name=icon/></span><a href=href>{title}</a><span>{text}</span></p>
        </li>
    }
    .into_any()
}

/// A link to the next page, which adds its lines in place where JavaScript runs.
fn more(
    reader: Reader,
    load: Load,
    zone: Signal<i64>,
    address: fn(&LogQuery) -> String,
) -> AnyView {
    let (lang, words, is_older) = (Boot::here().lang, LogWords::here(), load == Load::Older);
    let href =
        reader.pick(move |page| load.query(reader.query.get(), Some(page)).as_ref().map(address));
    let label = reader.pick(move |page| match page.older {
        _ if !is_older => words.newer.to_owned(),
        Some(reached) if reader.loading.get() == Some(load) => {
            logs::reading(lang, &local(reached.millis(), zone.get()))
        }
        _ if page.lines.is_empty() => words.search_older.to_owned(),
        _ => words.older.to_owned(),
    });
    // The reader's place is the line beside the link. It gets the focus, since the link moves away or goes.
    let place = StoredValue::new(None);
    Effect::new(move |_| {
        if reader.loading.get().is_none()
            && let Some(id) = place.try_update_value(Option::take).flatten()
        {
            reveal(reader.scroller, id);
        }
    });
    let press = move |event: MouseEvent| {
        event.prevent_default();
        place.set_value(reader.page.with_untracked(|page| {
            let lines = &page.as_ref()?.lines;
            if is_older { lines.first() } else { lines.last() }.map(|line| line.id)
        }));
        reader.follows.set(false);
        reader.load(load);
    };
    let hook = if is_older { "older" } else { "newer" };
    view! { <p class="more" hidden=move || href.with(Option::is_none)><a class="btn sm" href=href rel="external" on:click=press data-testid=hook>{label}</a></p> }.into_any()
}

/// Says why there are no lines.
fn nothing(reader: Reader) -> impl IntoView {
    let words = LogWords::here();
    let is_empty = reader
        .pick(|page| page.lines.is_empty() && page.older.is_none() && page.unanswered.is_empty());
    move || {
        let query = is_empty.get().then(|| reader.query.get())?;
        let all = query.unfiltered();
        let search = all.clone().with("q", query.get("q"));
        let (wider, label) = if search == query || search == all {
            (&all, words.show_all)
        } else {
            (&search, words.search_all)
        };
        let link = (query != all)
            .then(|| view! { <a href=urls::logs(wider) data-noscroll="">{label}</a> });
        let text = if query == all { words.nothing_written() } else { words.no_match };
        Some(view! { <p class="none" data-testid="empty">{text}" "{link}</p> })
    }
}
