//! The audit trail, `/ui/audit`. The page takes the same query parameters as the audit API.

mod deed;

use console_data::{AuditQuery, escape, query_pairs};
use kit::boot::Boot;
use kit::components::{PageTitle, Status, TimeAgo, Tone};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};
use wire::audit::{Entry, Outcome, PAGE_PATH};
use wire::history::HistoryPage;

pub(crate) use self::deed::Deed;
use crate::i18n::audit::AuditWords;
use crate::i18n::deeds;

/// The audit trail.
#[component]
pub fn AuditPage() -> impl IntoView {
    let location = use_location();
    // When the user navigates to another page, keep the last query instead of reading the other page's query string.
    let query = Memo::new(move |last: Option<&String>| {
        if location.pathname.with(|path| path.starts_with(PAGE_PATH)) {
            location.search.with(|search| search.trim_start_matches('?').to_owned())
        } else {
            last.cloned().unwrap_or_default()
        }
    });
    live_page(query, &[], |query| kit::read(AuditQuery { query }), move |live| page(live, query))
}

fn page(live: Live<HistoryPage<Entry>>, query: Memo<String>) -> AnyView {
    let words = AuditWords::here();
    let (rows, next) = (live.pick(|page| page.rows.clone()), live.pick(|page| page.next.clone()));
    let has_gaps = live.pick(|page| page.skipped > 0 || page.problem.is_some());
    let warning =
        move || has_gaps.get().then(|| view! { <p class="banner warn">{words.incomplete}</p> });
    view! {
        <PageTitle text=words.title/>
        <div class="shell solo">
            <main class="main audit" id="main">
                <div class="page-head"><h1>{words.title}</h1></div>
                {warning}
                {filters(query)}
                <section class="panel">{table(rows)}</section>
                {move || paging(&query.get(), next.get())}
            </main>
        </div>
    }
    .into_any()
}

fn parameter(query: &str, name: &str) -> String {
    query_pairs(query).find(|(key, _)| key == name).map(|(_, value)| value).unwrap_or_default()
}

/// The address of the newest page, with the parameter `name` changed.
fn address(query: &str, name: &str, value: String) -> String {
    let kept = query_pairs(query).filter(|(key, _)| key != "cursor" && key != name);
    let pairs = kept.chain([(name.to_owned(), value)]).filter(|(_, value)| !value.is_empty());
    let pairs: Vec<_> =
        pairs.map(|(key, value)| format!("{}={}", escape(&key), escape(&value))).collect();
    format!("{PAGE_PATH}?{}", pairs.join("&"))
}

fn filters(query: Memo<String>) -> AnyView {
    let (words, navigate) = (AuditWords::here(), use_navigate());
    let set = Callback::new(move |(name, value): (&'static str, String)| {
        let options =
            NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() };
        navigate(&address(&query.get_untracked(), name, value), options);
    });
    let follow = move |name| move |event| set.run((name, event_target_value(&event)));
    let current =
        move |name: &'static str| Memo::new(move |_| query.with(|query| parameter(query, name)));
    let field = |name: &'static str, label: &'static str| {
        let value = current(name);
        view! { <label>{label}<input class="in" name=name autocomplete="off" data-testid=(name == "q").then_some("filter-input") prop:value=value value=value.get_untracked() on:input=follow(name)/></label> }.into_any()
    };
    let fields = vec![
        field("q", words.search),
        field("user", words.user),
        field("client_ip", words.address),
    ];
    let chosen = current("outcome");
    let choice = |outcome: Outcome| {
        let (name, (_, label)) = (outcome.name(), tone_and_label(outcome));
        let is_chosen = move || chosen.get() == name;
        view! { <option value=name selected=is_chosen>{label}</option> }.into_any()
    };
    let choices = Vec::from(Outcome::ALL.map(choice));
    view! {
        <form method="get" action=PAGE_PATH>
            {fields}
            <label>{words.outcome}<select class="in" name="outcome" on:change=follow("outcome")><option value="">{words.any}</option>{choices}</select></label>
            <button type="submit" class="btn unscripted" data-testid="btn-filter">{words.filter}</button>
        </form>
    }
    .into_any()
}

fn tone_and_label(outcome: Outcome) -> (Tone, &'static str) {
    let words = AuditWords::here();
    match outcome {
        Outcome::Done => (Tone::OK, words.done),
        Outcome::Refused => (Tone::DANGER, words.refused),
        Outcome::Failed => (Tone::NEUTRAL, words.failed),
        Outcome::Unknown => (Tone::VIOLET, words.unknown),
    }
}

/// Rows keep their elements when new ones arrive, so that their details stay open.
fn table(rows: Memo<Vec<Entry>>) -> AnyView {
    let words = AuditWords::here();
    let heads = [words.what, words.when, words.address, words.outcome];
    let heads = Vec::from(heads.map(|label| view! { <th scope="col">{label}</th> }));
    let key = |entry: &Entry| (entry.id.clone(), entry.at_ms);
    view! {
        <div class="scroll">
            <table class="tbl to-cards" data-testid="table-audit">
                <caption class="sr">{words.title}</caption>
                <thead><tr>{heads}</tr></thead>
                <tbody><For each=move || rows.get() key=key children=row/></tbody>
            </table>
        </div>
        {move || rows.with(Vec::is_empty).then(|| view! { <p class="panel-head muted" data-testid="empty">{words.empty}</p> })}
    }
    .into_any()
}

fn row(entry: Entry) -> AnyView {
    let words = AuditWords::here();
    let head = action_cell(&entry);
    let (tone, word) = tone_and_label(entry.outcome);
    let (at, word) = (Signal::stored(Some(entry.at_ms)), word.to_owned());
    let cells = [
        (words.when, view! { <TimeAgo at=at/> }.into_any()),
        (words.address, entry.client_ip.unwrap_or_else(|| "-".to_owned()).into_any()),
        (words.outcome, view! { <Status tone=tone word=word/> }.into_any()),
    ];
    let cells = Vec::from(
        cells.map(|(label, content)| view! { <td class="nowrap" data-l=label>{content}</td> }),
    );
    view! { <tr data-testid="row">{head}{cells}</tr> }.into_any()
}

fn action_cell(entry: &Entry) -> AnyView {
    let (label, Boot { apps_url, lang, .. }) = (AuditWords::here().change, Boot::here());
    let mut changes = entry.changes.iter().map(|version| {
        let href = format!("{}/changes/{}", apps_url.trim_end_matches("/apps"), escape(version));
        view! { <a href=href rel="external">{label}</a> }.into_any()
    });
    let status = entry.status.map(|status| format!(" → {status}")).unwrap_or_default();
    let only = if entry.changes.len() == 1 { changes.next() } else { None };
    let omitted = (entry.omitted > 0).then(|| format!("+{}", entry.omitted));
    let recorded: Vec<_> =
        entry.action.iter().chain(&entry.subjects).cloned().chain(omitted).collect();
    view! {
        <td class="head">
            <div class="deed">
                <details>
                    <summary><b>{deeds::actor(lang, entry)}</b>" "{deeds::predicate(lang, entry)}</summary>
                    <p class="mono dim">{format!("{}{status}\n{}", entry.request, recorded.join("  "))}</p>
                    <p class="row">{changes.collect_view()}</p>
                </details>
                {only}
            </div>
        </td>
    }
    .into_any()
}

fn paging(query: &str, next: Option<String>) -> AnyView {
    let words = AuditWords::here();
    let link = |label: &'static str, cursor: Option<String>| {
        let href = address(query, "cursor", cursor.unwrap_or_default());
        view! { <a class="btn" href=href>{label}</a> }.into_any()
    };
    let newest = (!parameter(query, "cursor").is_empty()).then(|| link(words.newest, None));
    let older = next.map(|cursor| link(words.older, Some(cursor)));
    view! { <div class="row">{newest}{older}</div> }.into_any()
}
