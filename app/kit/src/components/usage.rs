//! The panel "Use": four charts that share a period and a cursor, and advice. Both consoles have it.
//!
//! An app behind a balancer has the charts of its traffic before those.

mod cell;
mod chart;
mod geometry;

use console_data::{Advice, Charts, UseOf, UsePeriod};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::attention::Subject;

pub use self::cell::{spark, use_cell, use_head};
pub use self::chart::Measure;
use self::chart::{Quantity, Shared};
use super::{Icon, fix_button, time};
use crate::boot::Boot;
use crate::i18n::usage::{self as say, UseWords};
use crate::live::{LiveCharts, PERIOD_PARAMETER};

/// How the charts of traffic are shown. Only an app's page has them, so it brings their words.
#[derive(Debug)]
pub struct Traffic {
    pub measures: Vec<Measure>,
    /// The title of the charts that make room for them.
    pub folded: &'static str,
    /// Says what the curves are.
    pub note: &'static str,
}

/// The panel, if the page has charts.
#[component]
pub fn UsePanel(
    charts: LiveCharts,
    /// Gets the number of [`Charts::traffic`].
    #[prop(optional)]
    traffic: Option<fn(usize) -> Traffic>,
) -> impl IntoView {
    let exists = Memo::new(move |_| charts.with(Option::is_some));
    let charts = Memo::new(move |last: Option<&Charts>| {
        charts.get().or_else(|| last.cloned()).unwrap_or_default()
    });
    move || exists.get().then(|| panel(charts, traffic))
}

fn panel(charts: Memo<Charts>, traffic: Option<fn(usize) -> Traffic>) -> AnyView {
    let (words, lang) = (UseWords::here(), Boot::here().lang);
    let shared = Shared { charts, lang, cursor: RwSignal::new(None), zone: time::zone() };
    let note = move || {
        charts.with(|charts| match (&charts.query.of, charts.latest_ms) {
            (_, Some(latest)) if charts.mem.now.is_none() => say::as_of(lang, &shared.time(latest)),
            (UseOf::Cluster | UseOf::Agent(_), _) => words.of_sum.to_owned(),
            (UseOf::App(_), _) if charts.mem.versions.is_some() => words.of_versions.to_owned(),
            (UseOf::App(_), _) => {
                let traffic = traffic.filter(|_| !charts.traffic.is_empty());
                traffic.map_or(words.of_app, |it| it(0).note).to_owned()
            }
            (UseOf::Executor { .. } | UseOf::Task { .. }, _) => String::new(),
        })
    };
    let problem = Memo::new(move |_| charts.with(|charts| charts.problem.clone()));
    let problem = move || {
        problem.get().map(|text| view! { <div class="advice is-warn"><Icon name="warn"/><p>{words.problem}" "{text}</p></div> })
    };
    let advice =
        Memo::new(move |_| charts.with(|charts| (charts.query.of.clone(), charts.advice.clone())));
    let advice = move || advice.with(|(of, all)| all.iter().map(|it| hint(of, it)).collect_view());
    let row = move |class: &'static str, quantities: &[Quantity]| {
        view! { <div class=class>{Vec::from_iter(quantities.iter().map(|it| chart::chart(shared, *it)))}</div> }.into_any()
    };
    let count = Memo::new(move |_| charts.with(|it| it.traffic.len()));
    let rows = move || {
        let (Some(traffic), count @ 1..) = (traffic, count.get()) else {
            return vec![row("charts", &Quantity::ALL)];
        };
        let (Traffic { measures, folded, .. }, (first, rest)) =
            (traffic(count), Quantity::ALL.split_at(2));
        let rest = view! { <details><summary>{folded}</summary>{row("charts", rest)}</details> };
        let measures = Vec::from_iter(measures.into_iter().map(Quantity::Traffic));
        vec![row("charts traffic", &measures), row("charts", first), rest.into_any()]
    };
    view! {
        <section class="panel use" data-testid="use" data-period=move || charts.with(|it| it.query.period.name()) aria-label=words.title>
            <div class="use-head">
                <h2>{words.title}</h2>
                <p data-testid="use-note">{note}</p>
                <div class="seg" role="group" aria-label=words.period>{UsePeriod::ALL.map(|period| link(charts, period))}</div>
            </div>
            {rows}
            {problem}
            {advice}
        </section>
    }
    .into_any()
}

fn link(charts: Memo<Charts>, period: UsePeriod) -> AnyView {
    let (words, location) = (UseWords::here(), use_location());
    let href = move || {
        location.search.with(|search| with_period(&location.pathname.get(), search, period))
    };
    let current = move || charts.with(|charts| charts.query.period == period).then_some("true");
    let label = [words.hour, words.day, words.week][period as usize];
    view! { <a href=href class:on=move || current().is_some() aria-current=current data-noscroll="" data-testid=format!("use-{}", period.name())>{label}</a> }.into_any()
}

fn with_period(path: &str, search: &str, period: UsePeriod) -> String {
    let is_other =
        |pair: &&str| !pair.is_empty() && pair.split('=').next() != Some(PERIOD_PARAMETER);
    let others: String = search
        .trim_start_matches('?')
        .split('&')
        .filter(is_other)
        .flat_map(|it| [it, "&"])
        .collect();
    format!("{path}?{others}{PERIOD_PARAMETER}={}", period.name())
}

fn hint(of: &UseOf, advice: &Advice) -> Option<AnyView> {
    let UseOf::App(id) = of else { return None };
    let (finding, evidence) = say::advice(Boot::here().lang, advice);
    let button =
        fix_button(&Subject::App { id: id.clone(), running: 0, wanted: 0 }, &advice.fix, "btn sm");
    Some(view! { <div class="advice" data-testid="advice"><Icon name="info"/><p><b>{finding}</b>" "{evidence}</p>{button}</div> }.into_any())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_period_keeps_the_lists_of_the_page_as_they_are() {
        assert_eq!(with_period("/", "", UsePeriod::Day), "/?use=day");
        assert_eq!(
            with_period("/a", "?use=day&user=x&page=2", UsePeriod::Week),
            "/a?user=x&page=2&use=week"
        );
    }
}
