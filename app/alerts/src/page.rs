//! `/ui/alerts`: the list, the alert that the address names, the mutes and the receivers.

use console_data::Topic;
use console_data::alerts::{Alerts, AlertsQuery, Period};
use kit::boot::Boot;
use kit::components::PageTitle;
use kit::i18n::ShellWords;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::alerts::PAGE;

use crate::clock::Clock;
use crate::i18n::{self, AlertWords};
use crate::{case, dialog, mutes, receivers, table};

/// What every part of the page reads.
#[derive(Clone, Copy)]
pub(crate) struct Page {
    pub(crate) live: Live<Alerts>,
    pub(crate) query: Memo<AlertsQuery>,
    pub(crate) clock: Memo<Clock>,
}

impl Page {
    /// The address of this page after `change`.
    pub(crate) fn href(self, change: impl FnOnce(&mut AlertsQuery)) -> String {
        let mut query = self.query.get();
        change(&mut query);
        query.at(PAGE)
    }
}

pub fn alerts_page() -> AnyView {
    let search = use_location().search;
    let query = Memo::new(move |_| search.with(|it| AlertsQuery::from_query(it)));
    let view = move |live| content(Page { live, query, clock: Clock::here() });
    live_page(query, &[Topic::Alert, Topic::Leader], kit::read, view).into_any()
}

fn content(page: Page) -> AnyView {
    let (words, lang, title) = (AlertWords::here(), Boot::here().lang, ShellWords::here().alerts);
    let counts = page.live.pick(move |Alerts { list, .. }| {
        let ended = list.alerts.iter().filter(|it| it.ended_ms.is_some()).count();
        let is_whole = list.next.is_none() && list.problem.is_none();
        let is_first = page.query.with(|it| it.cursor.is_empty());
        i18n::counts(lang, list.open, (is_whole && is_first).then_some(ended))
    });
    let periods = Period::ALL.map(|period| {
        let is_on = move || page.query.with(|it| it.period == period);
        let href = move || page.href(|it| (it.period, it.cursor) = (period, String::new()));
        view! { <a href=href class:on=is_on aria-current=move || is_on().then_some("true")>{words.of_period(period)}</a> }
    });
    let head = view! {
        <div class="page-head">
            <h1>{title}</h1>
            <span class="muted" data-testid="alert-counts">{counts}</span>
            <span class="grow"></span>
            {mutes::opener(None)}
            <nav class="seg" aria-label=words.period>{Vec::from(periods)}</nav>
        </div>
    };
    let body = view! {
        <div class="sides">
            <div>{case::panel(page)}{table::panel(page)}</div>
            <div>{receivers::panel(page)}{mutes::panel(page)}</div>
        </div>
    };
    frame(title, vec![head.into_any(), body.into_any(), dialog::host(page)])
}

pub(crate) fn frame(title: &'static str, content: Vec<AnyView>) -> AnyView {
    view! {
        <PageTitle text=title/>
        <div class="shell solo"><main class="main alerts" id="main">{content}</main></div>
    }
    .into_any()
}
