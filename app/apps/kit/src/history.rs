//! The history of an app, a group or everything, with its filters. All of them are in the page's address.

use console_data::{HistoryKind, HistoryQuery, Timeline, query_pairs};
use kit::boot::Boot;
use kit::components::{Find, ListLinks};
use kit::viewer;
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::i18n::history::{self, HistoryWords};
use crate::timeline::Entries;

#[component]
pub fn History(
    scope: Memo<String>,
    timeline: Memo<Timeline>,
    /// The versions of the page's app that can be applied or edited.
    #[prop(optional, into)]
    versions: Signal<Vec<String>>,
) -> impl IntoView {
    let (words, location) = (HistoryWords::here(), use_location());
    let query = Memo::new(move |_| {
        location.search.with(|it| HistoryQuery::from_query(it.trim_start_matches('?')))
    });
    let href = move |query: HistoryQuery| {
        location.search.with(|it| address(&location.pathname.get(), it, &query))
    };
    let chip = move |kind: HistoryKind| {
        let target = move || {
            href(HistoryQuery {
                kind: kind.name().to_owned(),
                before: String::new(),
                ..query.get()
            })
        };
        let is_on = move || query.with(|query| query.kind == kind.name()).then_some("true");
        let label = history::kind(Boot::here().lang, kind);
        view! { <a class="chip" href=target aria-current=is_on data-noscroll="" data-testid=format!("kind-{}", kind.name())>{label}</a> }
    };
    let kinds = HistoryKind::ALL
        .into_iter()
        .filter(|it| *it != HistoryKind::Requests || viewer::may_operate());
    let problem = move || {
        let reason = timeline.with(|it| it.problem.clone())?;
        Some(view! { <p class="banner warn" role="status">{words.problem}" "{reason}</p> })
    };
    let entries = Memo::new(move |_| timeline.with(|it| it.entries.clone()));
    let next = Memo::new(move |_| timeline.with(|it| it.next));
    let none = move || {
        let text = match (next.get(), query.with(|it| *it == HistoryQuery::default())) {
            (Some(_), _) => words.no_match_yet,
            (None, true) => words.none,
            (None, false) => words.no_match,
        };
        entries
            .with(Vec::is_empty)
            .then(|| view! { <p class="empty sm" data-testid="empty">{text}</p> })
    };
    let page = move |before: String, label: &'static str, hook: &'static str| {
        view! { <a class="btn sm" href=href(HistoryQuery { before, ..query.get() }) data-testid=hook>{label}</a> }
    };
    let newest = move || {
        query.with(|it| !it.before.is_empty()).then(|| page(String::new(), words.newest, "newest"))
    };
    let older = move || next.get().map(|next| page(next.to_string(), words.older, "older"));
    let note = move || {
        if query.with(|it| it.kind == HistoryKind::Requests.name()) {
            let href = format!(
                "{}{}",
                Boot::here().cluster_url.trim_end_matches('/'),
                wire::audit::PAGE_PATH
            );
            return Some(view! { <a href=href rel="external">{words.audit}</a> }.into_any());
        }
        timeline
            .with(|it| it.is_abridged)
            .then(|| view! { <span>{words.abridged}</span> }.into_any())
    };
    view! {
        {problem}
        <section class="panel history" data-testid="timeline">
            <div class="panel-head">
                <div class="row chips" role="group" aria-label=words.kinds>{kinds.map(chip).collect_view()}</div>
                <span class="grow"></span>
                {newest}
                <Find links=ListLinks::here("")/>
            </div>
            <Entries scope=scope entries=entries versions=versions/>
            {none}
            <div class="panel-foot">{note}{older}</div>
        </section>
    }
}

/// The address of another page of the same history.
fn address(path: &str, search: &str, query: &HistoryQuery) -> String {
    let pairs = query_pairs(search.trim_start_matches('?'));
    let kept = pairs.filter(|(key, _)| ["scope", "group", "tab"].contains(&&**key));
    let scope =
        String::from_iter(kept.map(|(key, it)| format!("&{key}={}", console_data::escape(&it))));
    format!("{path}{}", (scope + &query.to_parameters()).replacen('&', "?", 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_page_keeps_the_scope_and_closes_dialogs() {
        let query = HistoryQuery::from_query("kind=changes&q=a+b");
        let next = address("/ui/changes", "?scope=shop&before=7&modal=apply", &query);
        assert_eq!(next, "/ui/changes?scope=shop&kind=changes&q=a%20b");
        assert_eq!(address("/h", "kind=changes", &HistoryQuery::default()), "/h");
    }
}
