//! The list of jobs, `/ui/jobs`. With an id it has only that job, followed by its runs.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

mod dialogs;
pub mod forms;
pub mod i18n;
mod row;
mod runs;

use console_data::{JobsQuery, Page, Topic, escape, unescape};
use kit::boot::Boot;
use kit::components::{
    Crumb, Crumbs, Find, Icon, ListLinks, Modal, PageTitle, Pager, StateChips, zone_or_utc,
};
use kit::i18n::ShellWords;
use kit::live::{Live, Rows, live_page};
use kit::viewer::ForDeployers;
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use leptos_router::location::Location;
use wire::jobs::{Job, State};

use crate::i18n::{self as say, JobWords};
use apps_kit::i18n::AppWords;
use apps_kit::urls;
use editor_pages::NewApp;
use log_pages::i18n as logs;

/// The list of jobs, or one of them.
#[component]
pub fn JobsPage() -> impl IntoView {
    let Location { pathname, search, .. } = use_location();
    // The page stays for a moment after the address has become that of another.
    let id = Memo::new(move |last: Option<&String>| {
        let own = pathname
            .with(|it| it.strip_prefix("/ui/jobs").map(|it| unescape(it.trim_end_matches('/'))));
        own.or_else(|| last.cloned()).unwrap_or_default()
    });
    let query = Memo::new(move |_| match id.get().as_str() {
        "" => search.get().trim_start_matches('?').to_owned(),
        id => format!("job={}", escape(id)),
    });
    let load = |query| kit::read(JobsQuery { query });
    live_page(query, &[Topic::App, Topic::Task], load, move |live| content(live, id))
}

fn content(live: Live<Page<Job>>, id: Memo<String>) -> AnyView {
    let (words, title, modal) = (JobWords::here(), ShellWords::here().jobs, Modal::here());
    let chosen = live.pick(|it| {
        it.rows.first().filter(|it| it.definition.is_some()).cloned().unwrap_or_default()
    });
    let chosen_id = Memo::new(move |_| chosen.with(|it| it.id.clone()));
    let is_list = Memo::new(move |_| id.with(String::is_empty));
    let head = move || {
        if !is_list.get() {
            return view! { <h1>{move || id.with(|it| name(it).to_owned())}</h1> }.into_any();
        }
        view! {
            <h1>{title}</h1>
            <span class="grow"></span>
            <Find links=ListLinks::here("")/>
            <ForDeployers>
                <a class="btn primary" href=move || modal.href("new-job", "") data-noscroll="" data-testid="btn-new-job"><Icon name="plus"/>{words.create}</a>
            </ForDeployers>
        }
        .into_any()
    };
    view! {
        <PageTitle text=Signal::derive(move || if is_list.get() { title.to_owned() } else { id.get() })/>
        <div class="shell solo">
            <main class="main jobs" id="main">
                {move || (!is_list.get()).then(|| id.with(|it| crumbs(it)))}
                <div class="page-head">{head}</div>
                {table(live, is_list)}
                {move || Some(chosen_id.get()).filter(|it| !it.is_empty()).map(|id| runs::panel(id, chosen))}
            </main>
        </div>
        <ForDeployers>{dialogs::all(chosen, chosen_id)}<NewApp group=Memo::new(|_| String::new())/></ForDeployers>
    }
    .into_any()
}

fn name(id: &str) -> &str {
    id.rsplit('/').next().unwrap_or(id)
}

/// The list of jobs, the groups that have this one, and its name.
fn crumbs(id: &str) -> AnyView {
    let groups =
        urls::groups_above(id).into_iter().map(|(name, it)| Crumb::link(name, urls::group(it)));
    let all = [Crumb::link(ShellWords::here().jobs, "/ui/jobs")].into_iter().chain(groups);
    view! { <Crumbs steps=all.chain([Crumb::here(name(id))]).collect()/> }.into_any()
}

fn table(live: Live<Page<Job>>, is_list: Memo<bool>) -> AnyView {
    let (lang, words, links, zone) =
        (Boot::here().lang, JobWords::here(), ListLinks::here(""), zone_or_utc());
    let (rows, numbers) = (live.pick(|it| it.rows.clone()), live.pick(Page::numbers));
    let (total, states) = (live.pick(|it| it.total), live.pick(|it| it.states.clone()));
    let word = |name: &str| say::standing(Boot::here().lang, name).to_owned();
    let chips = move || {
        is_list.get().then(|| view! { <div class="panel-head"><StateChips links=links total=total states=states word=word/></div> })
    };
    let none = move || {
        let title = match total.get() {
            0 if is_list.get() => words.none,
            0 => words.gone,
            _ => words.none_found,
        };
        rows.with(Vec::is_empty).then(|| view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{words.about}</p></div> })
    };
    let heads = [words.job, words.schedule, words.next_run, words.last_runs, words.last_run]
        .map(|it| view! { <th scope="col">{it}</th> });
    let legend = [State::Succeeded, State::Failed, State::Running, State::Skipped, State::Stopped].map(|it| {
        view! { <span><span class="runs"><i class=row::bar_class(it)></i></span>" "{say::state(lang, it)}</span> }
    });
    view! {
        <section class="panel">
            {chips}
            <div class="scroll">
                <table class="tbl to-cards listing" data-testid="table-jobs">
                    <caption class="sr">{ShellWords::here().jobs}</caption>
                    <thead><tr>{heads}<th scope="col"><span class="sr">{AppWords::here().more_actions}</span></th></tr></thead>
                    <tbody><Rows rows=rows key=|row: &Job| row.id.clone() cells=move |job| row::cells(job, zone)/></tbody>
                </table>
            </div>
            {none}
            <div class="panel-foot">
                <span class="run-keys">{legend}<span>{words.height}</span><span>{move || logs::zone(lang, zone.get().minutes_east())}</span></span>
                {move || is_list.get().then(|| view! { <Pager links=links numbers=numbers/> })}
            </div>
        </section>
    }
    .into_any()
}
