//! The audit trail, `/ui/audit`. The page takes the same query parameters as the audit API.

use console_data::{escape, query_pairs};
use kit::boot::Boot;
use kit::components::{PageTitle, Status, TimeAgo, Tone};
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::audit::{Entry, Outcome, PAGE_PATH};
use wire::history::HistoryPage;

use crate::api;
use crate::i18n::audit::AuditWords;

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
    live_page(query, &[], api::audit::entries, move |live| page(live, query))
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
                <section class="panel">{move || table(rows.get())}</section>
                {move || paging(&query.get(), next.get())}
            </main>
        </div>
    }
    .into_any()
}

fn parameter(query: &str, name: &str) -> String {
    query_pairs(query).find(|(key, _)| key == name).map(|(_, value)| value).unwrap_or_default()
}

fn filters(query: Memo<String>) -> AnyView {
    let words = AuditWords::here();
    let current =
        move |name: &'static str| Memo::new(move |_| query.with(|query| parameter(query, name)));
    let field = |name: &'static str, label: &'static str| {
        let value = current(name);
        view! { <label>{label}<input class="in" name=name autocomplete="off" prop:value=value value=value.get_untracked()/></label> }.into_any()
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
            <label>{words.outcome}<select class="in" name="outcome"><option value="">{words.any}</option>{choices}</select></label>
            <button type="submit" class="btn" data-testid="btn-filter">{words.filter}</button>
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

fn table(rows: Vec<Entry>) -> AnyView {
    let words = AuditWords::here();
    if rows.is_empty() {
        return view! { <p class="panel-head muted" data-testid="empty">{words.empty}</p> }
            .into_any();
    }
    let heads = [words.what, words.when, words.user, words.address, words.outcome];
    let heads = Vec::from(heads.map(|label| view! { <th scope="col">{label}</th> }));
    let rows: Vec<_> = rows.into_iter().map(row).collect();
    view! {
        <div class="scroll">
            <table class="tbl to-cards" data-testid="table-audit">
                <caption class="sr">{words.title}</caption>
                <thead><tr>{heads}</tr></thead>
                <tbody>{rows}</tbody>
            </table>
        </div>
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
        (words.user, entry.user.unwrap_or_else(|| words.anonymous.to_owned()).into_any()),
        (words.address, entry.client_ip.unwrap_or_else(|| "-".to_owned()).into_any()),
        (words.outcome, view! { <Status tone=tone word=word/> }.into_any()),
    ];
    let cells = Vec::from(cells.map(|(label, content)| view! { <td data-l=label>{content}</td> }));
    view! { <tr data-testid="row">{head}{cells}</tr> }.into_any()
}

fn action_cell(entry: &Entry) -> AnyView {
    let (label, apps_url) = (AuditWords::here().change, Boot::here().apps_url);
    let action = entry.action.clone().map(|action| view! { <b>{action}</b> }.into_any());
    let omitted = (entry.omitted > 0).then(|| format!("+{}", entry.omitted));
    let subjects = entry
        .subjects
        .iter()
        .cloned()
        .chain(omitted)
        .map(|name| view! { <span>{name}</span> }.into_any());
    let changes = entry.changes.iter().map(|version| {
        let href = format!("{}/changes/{}", apps_url.trim_end_matches("/apps"), escape(version));
        view! { <a href=href rel="external">{label}</a> }.into_any()
    });
    let parts: Vec<_> = action.into_iter().chain(subjects).chain(changes).collect();
    let status = entry.status.map(|status| format!(" → {status}")).unwrap_or_default();
    let request = format!("{}{status}", entry.request);
    view! { <td class="head"><div class="row">{parts}</div><div class="mono dim">{request}</div></td> }.into_any()
}

fn paging(query: &str, next: Option<String>) -> AnyView {
    let words = AuditWords::here();
    let link = |label: &'static str, cursor: Option<String>| {
        let kept = query_pairs(query).filter(|(key, value)| key != "cursor" && !value.is_empty());
        let pairs = kept.chain(cursor.map(|cursor| ("cursor".to_owned(), cursor)));
        let pairs: Vec<_> =
            pairs.map(|(key, value)| format!("{}={}", escape(&key), escape(&value))).collect();
        let href = format!("{PAGE_PATH}?{}", pairs.join("&"));
        view! { <a class="btn" href=href>{label}</a> }.into_any()
    };
    let newest = (!parameter(query, "cursor").is_empty()).then(|| link(words.newest, None));
    let older = next.map(|cursor| link(words.older, Some(cursor)));
    view! { <div class="row">{newest}{older}</div> }.into_any()
}
