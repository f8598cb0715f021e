//! The lines of one run of a job, between the beginnings and the ends of its attempts.

use console_data::{LogQuery, Read as _};
use kit::ansi;
use kit::components::zone;
use leptos::prelude::*;
use wire::logs::{Line, PATH};

use super::lines::{event, scroller};
use super::notices;
use super::place::anchor;
use super::reader::Reader;
use super::rows::{Row, local, rows};
use crate::i18n::LogWords;
use apps_kit::events::Event;

pub fn of_run(query: Memo<LogQuery>, events: Memo<Vec<Event>>) -> AnyView {
    let (reader, zone, words) = (Reader::start(query, None), zone(), LogWords::here());
    let zone = Signal::derive(move || zone.get().unwrap_or(0));
    let rows = reader.pick(move |page| {
        events.with(|all| rows(page, all, [Some(0), Some(u64::MAX)], zone.get()))
    });
    let row = move |row| match row {
        Row::Date(date) => view! { <li class="date">{date}</li> }.into_any(),
        Row::Event(it) => event(it, zone),
        Row::Line(id) => reader.line(id).map(|it| line(&it, zone)).into_any(),
    };
    let is_empty = reader.pick(|page| page.lines.is_empty() && page.unanswered.is_empty());
    let lines = view! {
        <ol><For each=move || rows.get() key=Row::clone children=row/></ol>
        {move || is_empty.get().then(|| view! { <p class="none">{words.no_lines_of_run}</p> })}
    };
    (notices(reader), scroller(reader, zone, as_text, lines.into_any())).into_any()
}

/// The address of these lines as a file.
pub fn as_text(query: &LogQuery) -> String {
    format!("{PATH}?{}&format=text", query.to_query())
}

fn line(&Line { id, stream, ref text, .. }: &Line, zone: Signal<i64>) -> AnyView {
    let (text, spans) = ansi::read(text);
    view! {
        <li class=ansi::level_of(&text).class()>
            <span class="when" id=anchor(id) tabindex="-1">{move || local(id.millis(), zone.get()).1}</span>
            <span class=stream.name()>{stream.name()}</span>
            <samp>{ansi::styled(&text, &spans, "")}</samp>
        </li>
    }
    .into_any()
}
