//! The label filter, shown in the sidebar or, on narrow screens, above the list. Each label is a link that toggles
//! filtering by that label.

use console_data::{AppsQuery, LabelCount};
use kit::format;
use leptos::prelude::*;

use super::{current_query, list_url};
use apps_kit::i18n::AppWords;

/// The label filter in the app list's sidebar.
#[component]
pub(super) fn LabelFacets(labels: Memo<Vec<LabelCount>>) -> impl IntoView {
    let words = AppWords::here();
    let query = current_query();
    let clear = move || {
        let query = query.get();
        let is_on = !query.labels.is_empty();
        let href = list_url(&AppsQuery { labels: Vec::new(), ..query });
        is_on.then(|| view! { <a href=href>{words.clear}</a> })
    };
    let option = move |option: LabelCount| view! { <li>{link(query, option, "facet")}</li> };
    let options = move || labels.get().into_iter().map(option).collect_view();
    view! {
        <section class="label-filter" hidden=move || labels.with(Vec::is_empty)>
            <h2>{words.labels}" "{clear}</h2>
            <ul class="facets">{options}</ul>
        </section>
    }
}

/// The label filter as buttons, for narrow screens.
#[component]
pub(super) fn LabelChips(labels: Memo<Vec<LabelCount>>) -> impl IntoView {
    let words = AppWords::here();
    let query = current_query();
    let options =
        move || labels.get().into_iter().map(|option| link(query, option, "chip")).collect_view();
    view! { <nav class="status-chips label-filter" aria-label=words.labels hidden=move || labels.with(Vec::is_empty)>{options}</nav> }
}

fn link(query: Memo<AppsQuery>, option: LabelCount, class: &'static str) -> AnyView {
    let label = StoredValue::new(option.label);
    let href = move || list_url(&query.get().toggled_label(label.get_value()));
    let is_on = move || query.get().labels.contains(&label.get_value());
    let class = move || if is_on() { format!("{class} on") } else { class.to_owned() };
    view! {
        <a class=class href=href title=label.get_value() data-noscroll="" aria-current=move || is_on().then_some("true") data-testid="filter-label">
            <span class="box" aria-hidden="true"></span>
            <bdi>{label.get_value()}</bdi>
            <span class="n">{format::count(option.count)}</span>
        </a>
    }
    .into_any()
}
