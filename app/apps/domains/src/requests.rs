//! The latest requests to the domain that the address names.

use console_data::escape;
use kit::boot::Boot;
use kit::components::Modal;
use kit::format;
use leptos::prelude::*;
use wire::domains::PAGE;
use wire::domains::requests::Request;

use crate::i18n::{self, DomainWords};
use crate::page::Page;

const SHOWN: usize = 25;

pub(crate) fn panel(page: Page) -> AnyView {
    let (words, lang, show) = (DomainWords::here(), Boot::here().lang, Modal::here().value("show"));
    let name = page
        .live
        .pick(|it| it.chosen.as_ref().filter(|it| it.alias_of.is_none()).map(|it| it.name.clone()));
    let answers =
        page.live.pick(move |it| it.chosen.as_ref()?.answers.map(|it| i18n::answers(lang, it)));
    let requests = page.live.pick(move |it| {
        let all =
            it.requests.iter().rev().filter(|it| it.has_failed || show.with(String::is_empty));
        Vec::from_iter(all.take(SHOWN).cloned())
    });
    let heads = move || {
        [words.time, words.request, words.answer, words.took, words.client, words.served_by]
    };
    let panel = move || {
        let own = format!("{PAGE}?domain={}", escape(&name.get()?));
        let filter = move || {
            let (query, text) = if show.with(String::is_empty) {
                ("&show=failed", words.only_failed)
            } else {
                ("", words.show_all)
            };
            view! { <a class="btn sm" href=format!("{own}{query}") data-noscroll="" data-testid="only-failed">{text}</a> }
        };
        Some(view! {
            <section class="panel" data-testid="requests">
                <div class="panel-head"><h2>{words.requests}</h2><span class="muted grow" data-testid="answers">{answers}</span>{filter}</div>
                <table class="tbl to-cards requests">
                    <caption class="sr">{words.requests}</caption>
                    <thead><tr>{Vec::from(heads().map(|it| view! { <th scope="col">{it}</th> }))}</tr></thead>
                    <tbody><For each=move || requests.get() key=|it| it.number children=row/></tbody>
                </table>
                <p class="panel-foot">{move || if requests.with(Vec::is_empty) { words.no_requests } else { words.not_kept }}</p>
            </section>
        })
    };
    panel.into_any()
}

fn row(
    Request { at_ms, method, path, status, has_failed, took_ms, client, task, .. }: Request,
) -> AnyView {
    let words = DomainWords::here();
    let status = if status == 0 { "-".to_owned() } else { status.to_string() };
    view! {
        <tr>
            <td data-l=words.time>{format::clock_time(at_ms, true)}</td>
            <td class="mono target" data-l=words.request>{format!("{method} {path}")}</td>
            <td class:failed=has_failed data-l=words.answer>{status}</td>
            <td data-l=words.took>{format!("{} ms", format::count(took_ms.into()))}</td>
            <td class="mono" data-l=words.client>{client}</td>
            <td class="mono" data-l=words.served_by>{task.map_or_else(|| "-".to_owned(), |it| format::task_tag(&it))}</td>
        </tr>
    }
    .into_any()
}
