//! The app list's filters, shown in a sidebar or, on narrow screens, above the list.

use console_data::{AppHealth, AppList, AppStatus, AppsQuery, StateCount};
use kit::components::{Icon, Tone};
use kit::format;
use kit::live::Live;
use leptos::prelude::*;

use super::labels::LabelFacets;
use super::{current_query, list_url};
use apps_kit::app_status::{app_status_label, tone_of_app};
use apps_kit::i18n::AppWords;

/// Filter buttons for narrow screens; only one status can be selected.
#[component]
pub(super) fn StatusChips(live: Live<AppList>) -> impl IntoView {
    let words = AppWords::here();
    let query = current_query();
    let states = live.pick(|list| list.page.states.clone());
    let chip = move |status: Option<AppStatus>, label: AnyView, count: u64| {
        let href = move || list_url(&query.get().only_status(status));
        let is_on = move || {
            query.with(|query| query.status.as_slice() == status.as_slice()).then_some("true")
        };
        view! { <a class="chip" href=href data-noscroll="" aria-current=is_on>{label}" "<span class="n">{format::count(count)}</span></a> }
    };
    let chips = move || {
        let count = states.with(|states| states.iter().map(|entry| entry.count).sum());
        let all = chip(None, words.all.into_any(), count);
        let shown = chips_of(&states.get(), &query.get().status);
        let shown = shown.into_iter().map(|(status, count)| {
            let label = view! { <Icon name=tone_of_app(status).icon/>{app_status_label(status)} };
            chip(Some(status), label.into_any(), count)
        });
        view! { {all}{shown.collect_view()} }
    };
    view! { <nav class="status-chips" aria-label=words.filters data-testid="status-chips">{chips}</nav> }
}

/// The statuses to show as filter buttons: those that are selected or have at least one app. Statuses that need
/// attention come first.
fn chips_of(states: &[StateCount], selected: &[AppStatus]) -> Vec<(AppStatus, u64)> {
    let order = [
        AppStatus::Unscheduled,
        AppStatus::Waiting,
        AppStatus::Delayed,
        AppStatus::Deploying,
        AppStatus::Running,
        AppStatus::Asleep,
        AppStatus::Suspended,
        AppStatus::Ended,
    ];
    let counted = order.into_iter().map(|status| (status, count_of(states, status.name())));
    counted.filter(|(status, count)| *count > 0 || selected.contains(status)).collect()
}

/// The filter sidebar of the app list. Each option is a link that toggles that filter.
#[component]
pub(super) fn Facets(live: Live<AppList>) -> impl IntoView {
    let words = AppWords::here();
    let query = current_query();
    let href = |query: AppsQuery| list_url(&query);
    let states = live.pick(|list| list.page.states.clone());
    let healths = live.pick(|list| list.health.clone());
    let statuses = AppStatus::ALL.into_iter().map(|status| {
        view! {
            <Facet
                href=Signal::derive(move || href(query.get().toggled_status(status)))
                is_on=Signal::derive(move || query.with(|query| query.status.contains(&status)))
                tone=tone_of_app(status)
                word=app_status_label(status)
                count=Signal::derive(move || states.with(|states| count_of(states, status.name())))
                testid=format!("filter-status-{}", status.name())
            />
        }
    });
    let health = AppHealth::ALL.into_iter().map(|health| {
        let (tone, word) = match health {
            AppHealth::Healthy => (Tone::OK, words.healthy),
            AppHealth::Unhealthy => (Tone::DANGER, words.unhealthy),
            AppHealth::Unknown => (Tone::NEUTRAL, words.unknown),
        };
        view! {
            <Facet
                href=Signal::derive(move || href(query.get().toggled_health(health)))
                is_on=Signal::derive(move || query.with(|query| query.health.contains(&health)))
                tone=tone
                word=word
                count=Signal::derive(move || healths.with(|healths| count_of(healths, health.name())))
                testid=format!("filter-health-{}", health.name())
            />
        }
    });
    let clear = move |is_filtered: fn(&AppsQuery) -> bool, cleared: fn(AppsQuery) -> AppsQuery| {
        move || {
            let query = query.get();
            is_filtered(&query).then(|| view! { <a href=href(cleared(query))>{words.clear}</a> })
        }
    };
    let no_status =
        clear(|query| !query.status.is_empty(), |query| AppsQuery { status: Vec::new(), ..query });
    let no_health =
        clear(|query| !query.health.is_empty(), |query| AppsQuery { health: Vec::new(), ..query });
    view! {
        <aside class="side facet-side" aria-label=words.filters>
            <section><h2>{words.status}" "{no_status}</h2><ul class="facets">{statuses.collect_view()}</ul></section>
            <section><h2>{words.health}" "{no_health}</h2><ul class="facets">{health.collect_view()}</ul></section>
            <LabelFacets labels=live.pick(|list| list.labels.clone())/>
        </aside>
    }
}

fn count_of(counts: &[StateCount], name: &str) -> u64 {
    counts.iter().find(|entry| entry.state == name).map_or(0, |entry| entry.count)
}

#[component]
fn Facet(
    href: Signal<String>,
    is_on: Signal<bool>,
    tone: Tone,
    word: &'static str,
    count: Signal<u64>,
    testid: String,
) -> impl IntoView {
    view! {
        <li>
            <a
                class="facet"
                class:on=is_on
                class:none=move || count.get() == 0
                href=href
                data-noscroll=""
                aria-current=move || is_on.get().then_some("true")
                data-testid=testid
            >
                <span class="box" aria-hidden="true"></span>
                <span class=tone.class><Icon name=tone.icon/></span>
                {word}
                <span class="n">{move || match count.get() { 0 => String::new(), count => format::count(count) }}</span>
            </a>
        </li>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chips_show_statuses_that_have_apps_or_are_selected() {
        let states = [("running", 6), ("waiting", 1), ("delayed", 0), ("suspended", 0)];
        let states =
            states.map(|(state, count)| StateCount { state: state.to_owned(), count }).to_vec();
        assert_eq!(chips_of(&states, &[]), [(AppStatus::Waiting, 1), (AppStatus::Running, 6)]);
        assert_eq!(chips_of(&states, &[AppStatus::Delayed])[1], (AppStatus::Delayed, 0));
    }
}
