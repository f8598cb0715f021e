//! The Logs tab: the lines of all instances in order of time. Every filter is in the page's address.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

mod filters;
pub mod i18n;
mod lines;
mod member;
mod place;
mod reader;
mod rows;
mod run;
mod tail;
mod tasks;
mod window;

use console_data::project::{ProjectQuery, ProjectTab};
use console_data::{AppDetail, AppPart, LogQuery};
use kit::backend::ConsoleError;
use kit::boot::Boot;
use kit::components::{CopyButton, Icon, reason, zone};
use kit::live::{First, load_first};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use leptos_router::location::Location;
use wire::logs::Page;

use self::reader::Reader;
pub use self::run::{as_text, of_run};
pub use self::tail::tail;
use crate::i18n::{self as logs, LogWords};
use apps_kit::urls::{self, AppRoute, Tab};

type Loaded = Result<Page, ConsoleError>;

/// What the address asks for, and the lines that load beside the app's page if that opens on this tab.
#[derive(Debug, Clone, Copy)]
pub struct Logs {
    query: Memo<LogQuery>,
    first: First<Option<(LogQuery, Loaded)>>,
    /// Whether `first` has been shown, and so is too old for another visit of the tab.
    is_used: StoredValue<bool>,
}

impl Logs {
    pub fn start() -> Self {
        Self::reading(|path, search| match AppRoute::from_path(path)? {
            AppRoute { id, tab: Tab::Logs, .. } => Some(LogQuery::new(id, search)),
            _ => None,
        })
    }

    /// The same for the page of a group.
    pub fn of_group(group: String) -> Self {
        Self::reading(move |path, search| {
            let tab = ProjectQuery::from_query(search.trim_start_matches('?')).tab;
            let own = urls::group_of(path, search).filter(|it| *it == group)?;
            (tab == Some(ProjectTab::Logs)).then(|| LogQuery::of_group(own, search))
        })
    }

    fn reading(read: impl Fn(&str, &str) -> Option<LogQuery> + Send + Sync + 'static) -> Self {
        let Location { pathname, search, .. } = use_location();
        // The tab stays for a moment after the address has become that of another page.
        let query = Memo::new(move |last: Option<&LogQuery>| {
            read(&pathname.get(), &search.get()).or_else(|| last.cloned()).unwrap_or_default()
        });
        let load = move || {
            let query = query.get_untracked();
            let loading = (!query.app.is_empty()).then(|| kit::read(query.clone()));
            async move { Some((query, loading?.await)) }
        };
        Self { query, first: load_first(load), is_used: StoredValue::new(false) }
    }

    pub fn tab(self, detail: Memo<AppDetail>) -> AnyView {
        let Self { query, first, is_used } = self;
        // The next tab's data must not wake this one's views, which would then run after their signals are gone.
        let detail = Memo::new(move |last: Option<&AppDetail>| {
            let own = detail.try_get().filter(|it| it.part == AppPart::Logs);
            own.or_else(|| last.cloned()).unwrap_or_default()
        });
        let content = move || {
            Suspend::new(async move {
                let first = first
                    .await
                    .filter(|(asked, _)| !is_used.get_value() && *asked == query.get_untracked());
                Effect::new(move |_| is_used.set_value(true));
                panel(Reader::start(query, first.map(|(_, loaded)| loaded)), detail)
            })
        };
        view! { <Suspense fallback=|| view! { <section class="panel app-logs"></section> }>{content}</Suspense> }.into_any()
    }
}

fn panel(reader: Reader, detail: Memo<AppDetail>) -> AnyView {
    let zone = zone();
    let zone = Signal::derive(move || zone.get().unwrap_or(0));
    view! {
        <section class="panel app-logs" aria-label=LogWords::here().logs data-testid="logs">
            {filters::bar(reader, zone)}
            {tasks::list(reader, detail)}
            <div class="view">{notices(reader)}{lines::list(reader, detail, zone)}</div>
            {foot(reader, zone)}
        </section>
    }
    .into_any()
}

/// What is missing from the lines.
fn notices(reader: Reader) -> AnyView {
    let (lang, words) = (Boot::here().lang, LogWords::here());
    let banner = |hook: &'static str, content: AnyView| {
        view! { <div class="banner warn" role="status" data-testid=hook><Icon name="warn"/><div class="grow">{content}</div></div> }
    };
    let failure = Memo::new(move |_| reader.error.get());
    let failure = move || {
        let error = failure.get()?;
        let reset = matches!(error, ConsoleError::Refused { .. }).then(|| {
            view! { <a href=reader.query.with(|it| urls::logs(&it.unfiltered()))>{words.show_all}</a> }
        });
        Some(banner(
            "logs-error",
            view! { <b>{words.failed}</b>" "{reason(&error)}" "{reset} }.into_any(),
        ))
    };
    let agents = reader.pick(|page| page.unanswered.clone());
    let agents = move || {
        let agents = Some(agents.get()).filter(|all| !all.is_empty())?;
        let summary = logs::unanswered(lang, &agents);
        let reasons =
            agents.into_iter().map(|it| view! { <li>{format!("{}: {}", it.host, it.reason)}</li> });
        Some(banner("logs-unanswered", view! { <details><summary>{summary}</summary><ul>{reasons.collect_view()}</ul></details> }.into_any()))
    };
    let omitted = reader.pick(|page| page.tasks_omitted);
    let omitted = move || omitted.get().then(|| banner("logs-omitted", words.omitted.into_any()));
    let is_gone =
        reader.pick(move |page| reader.linked.get().is_some_and(|id| window::is_gone(page, id)));
    let gone = move || is_gone.get().then(|| banner("logs-gone", words.line_gone.into_any()));
    (failure, agents, omitted, gone).into_any()
}

fn foot(reader: Reader, zone: Signal<i64>) -> AnyView {
    let (Boot { lang, origin, .. }, words) = (Boot::here(), LogWords::here());
    let latest = move || urls::logs(&reader.query.get().with("until", ""));
    let link = Signal::derive(move || origin.clone() + &reader.query.with(urls::logs));
    view! {
        <div class="panel-foot">
            <span class="needs-js" data-testid="logs-state">{move || if reader.follows.get() { words.following } else { words.paused }}</span>
            <a href=latest data-noscroll="" data-testid="logs-latest" on:click=move |_| reader.follow()>{words.latest}</a>
            <span class="grow"></span>
            <span>{move || logs::zone(lang, zone.get())}</span>
            <label class="row needs-js">{words.copy_link}<CopyButton text=link label=words.copy_link/></label>
        </div>
    }
    .into_any()
}
