//! The last few lines of a whole group.

use std::time::Duration;

use console_data::LogQuery;
use kit::ansi;
use kit::components::{reason, zone};
use leptos::prelude::*;
use wire::logs::Line;

use super::rows::local;
use super::{Loaded, member};
use crate::i18n::LogWords;
use apps_kit::urls;

const LINES: &str = "8";
/// Each request asks every agent of the group.
const PAUSE: Duration = Duration::from_secs(5);

/// The panel. Only the browser fills it, so that no page waits for an agent.
pub fn tail(group: String) -> AnyView {
    let (words, zone) = (LogWords::here(), zone());
    let query = LogQuery::of_group(group, "");
    let (all, loaded) = (urls::logs(&query), RwSignal::new(None::<Loaded>));
    let query = StoredValue::new(query);
    Effect::new(move |_| poll(query, loaded));
    let lines = Memo::new(move |_| loaded.get().map(|it| it.map(|page| page.lines)));
    let line = move |Line { id, task, stream, text, .. }: Line| {
        let (text, spans) = ansi::read(&text);
        let (name, page) = query.with_value(|it| member::of_task(it, &task));
        view! {
            <li class=ansi::level_of(&text).class()>
                <span class="when">{move || local(id.millis(), zone.get().unwrap_or(0)).1}</span>
                <a class="from" href=page tabindex="-1">{name}</a>
                <span class=stream.name()>{stream.name()}</span>
                <samp>{ansi::styled(&text, &spans, "")}</samp>
            </li>
        }
    };
    let content = move || match lines.get() {
        None => ().into_any(),
        Some(Err(error)) => {
            view! { <p class="none">{words.failed}" "{reason(&error)}</p> }.into_any()
        }
        Some(Ok(all)) if all.is_empty() => {
            view! { <p class="none">{words.nothing_written()}</p> }.into_any()
        }
        Some(Ok(all)) => view! { <ol>{all.into_iter().map(line).collect_view()}</ol> }.into_any(),
    };
    view! {
        <section class="panel last-lines" data-testid="last-lines">
            <div class="panel-head"><h2>{words.last_lines}</h2><span class="grow"></span><a href=all>{words.all_logs}</a></div>
            <div class="merged" tabindex="0" role="group" aria-label=words.last_lines><div>{content}</div></div>
        </section>
    }
    .into_any()
}

fn poll(query: StoredValue<LogQuery>, loaded: RwSignal<Option<Loaded>>) {
    // The panel has been left.
    let Some(asked) = query.try_get_value() else { return };
    leptos::task::spawn_local(async move {
        if !document().hidden() {
            loaded.try_set(Some(kit::read(asked.with("limit", LINES)).await));
        }
        set_timeout(move || poll(query, loaded), PAUSE);
    });
}
