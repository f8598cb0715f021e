//! The maintenance schedule as a calendar and as a list of machines, `/ui/maintenance`.

mod calendar;
mod forms;

use console_data::{
    DEFAULT_PAGE_SIZE, FrameworkAnswer, MachineRow, MaintenancePlan, MaintenanceQuery, PageNumbers,
    Topic, Zone,
};
use kit::boot::{Boot, Now};
use kit::components::{
    Crumb, Crumbs, Find, ListLinks, Modal, PageTitle, Pager, Status, Tone, zone_or_utc,
};
use kit::format;
use kit::i18n::ShellWords;
use kit::live::{Live, Rows, live_page};
use leptos::prelude::*;

use super::dialog::Action;
use super::links;
use super::settings::settings;
use crate::i18n::ClusterWords;
use crate::i18n::switches::{self, SwitchWords};

/// The maintenance schedule.
#[component]
pub fn MaintenancePage() -> impl IntoView {
    let (modal, zone) = (Modal::here(), zone_or_utc());
    let (list, subject, month) =
        (ListLinks::here("").query(), modal.value("subject"), calendar::month(modal, zone));
    let query = Memo::new(move |_| {
        let mut list = list.get();
        list.size = if list.size == 0 { DEFAULT_PAGE_SIZE } else { list.size };
        MaintenanceQuery {
            list,
            from: Some(month.get().first_day()),
            zone: zone.get(),
            subject: subject.get(),
        }
    });
    live_page(query, &[Topic::Agent], kit::read, move |live| maintenance(live, zone))
}

fn maintenance(live: Live<MaintenancePlan>, zone: Memo<Zone>) -> AnyView {
    let (title, lang, modal) = (ShellWords::here().maintenance, Boot::here().lang, Modal::here());
    let rows = live.pick(|plan| plan.scheduled.clone());
    let interval = live.pick(move |plan| switches::limit(lang, plan.removal_interval_ms));
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <Crumbs steps=vec![Crumb::link(ClusterWords::here().master, "/"), Crumb::here(title)]/>
                <div class="page-head">
                    <h1>{title}</h1>
                    <span class="grow"></span>
                    <Find links=ListLinks::here("")/>
                    {Action::AddWindow.link(Action::AddWindow.href(modal, ""), "btn primary")}
                </div>
                {calendar::calendar(live.pick(|plan| plan.calendar.clone()), modal, zone)}
                {table(rows, live.pick(|plan| plan.numbers), modal, zone)}
                {settings(vec![(SwitchWords::here().removal_interval, "--agent_removal_rate_limit", interval)])}
            </main>
        </div>
        {forms::forms(live.pick(MaintenancePlan::clone), zone)}
    }
    .into_any()
}

fn table(
    rows: Memo<Vec<MachineRow>>,
    numbers: Memo<PageNumbers>,
    modal: Modal,
    zone: Memo<Zone>,
) -> AnyView {
    let (cluster, words) = (ClusterWords::here(), SwitchWords::here());
    let heads =
        [words.machine, words.window, cluster.state, cluster.agents, cluster.tasks, words.answers];
    let heads = heads.into_iter().map(|head| view! { <th scope="col">{head}</th> }).collect_view();
    let filter = modal.value("q");
    let empty = move || {
        let text = if filter.with(String::is_empty) { words.no_windows } else { cluster.no_match };
        rows.with(Vec::is_empty)
            .then(|| view! { <p class="empty sm" data-testid="empty">{text}</p> })
    };
    view! {
        <section class="panel">
            <div class="scroll" tabindex="0">
                <table class="tbl to-cards tall" data-testid="table-machines">
                    <caption class="sr">{words.machines}</caption>
                    <thead><tr>{heads}<th scope="col" class="act"><span class="sr">{words.actions}</span></th></tr></thead>
                    <tbody><Rows rows=rows key=|row: &MachineRow| row.name.key() cells=move |row| cells(row, modal, zone)/></tbody>
                </table>
            </div>
            {empty}
            <div class="panel-foot"><Pager links=ListLinks::here("") numbers=numbers/></div>
        </section>
    }
    .into_any()
}

fn cells(row: Memo<MachineRow>, modal: Modal, zone: Memo<Zone>) -> AnyView {
    let (cluster, words, lang) = (ClusterWords::here(), SwitchWords::here(), Boot::here().lang);
    let (name, now) = (row.get_untracked().name, Now::here());
    let (key, label) = (name.key(), name.label().to_owned());
    let state = Memo::new(move |_| row.with(|row| state_of(row, now.get(), words)));
    let is_down = Memo::new(move |_| row.with(|row| row.is_down));
    let actions = move || {
        let actions: &[Action] = if is_down.get() {
            &[Action::BringUp]
        } else {
            &[Action::CancelWindow, Action::TakeDown]
        };
        actions
            .iter()
            .filter_map(|action| action.link(action.href(modal, &key), "btn sm"))
            .collect::<Vec<_>>()
    };
    let agents = move || {
        let MachineRow { agents, is_down, .. } = row.get();
        if agents.is_empty() && !is_down {
            return view! { <span class="is-warn">{words.no_agent}</span> }.into_any();
        }
        let link = |id: String| {
            let (href, text) = (links::agent(&id), format::short_id(&id));
            view! { <a class="kid" href=href>{text}</a>" " }
        };
        agents.into_iter().map(link).collect_view().into_any()
    };
    view! {
        <td class="head"><span class="name">{label}</span><span class="sub">{name.detail().to_owned()}</span></td>
        <td data-l=words.window data-testid="cell-window">{move || row.with(|row| switches::period(lang, row.window, zone.get()))}</td>
        <td data-l=cluster.state data-testid="cell-state">
            <Status tone=Signal::derive(move || state.get().0) word=Signal::derive(move || state.get().1.to_owned())/>
        </td>
        <td data-l=cluster.agents>{agents}</td>
        <td data-l=cluster.tasks>{move || row.with(|row| format::count(row.tasks))}</td>
        <td data-l=words.answers data-testid="cell-answers">{move || row.get().answers.into_iter().map(answer).collect_view()}</td>
        <td><div class="row">{actions}</div></td>
    }
    .into_any()
}

fn state_of(row: &MachineRow, now_ms: u64, words: &SwitchWords) -> (Tone, &'static str) {
    if row.is_down {
        (Tone::DANGER, words.down)
    } else if now_ms < row.window.start_ms {
        (Tone { icon: "clock", ..Tone::INFO }, words.scheduled)
    } else if row.window.end_ms.is_none_or(|end| now_ms < end) {
        (Tone::WARN, words.window_open)
    } else {
        (Tone::NEUTRAL, words.window_over)
    }
}

fn answer(answer: FrameworkAnswer) -> AnyView {
    let words = SwitchWords::here();
    let (tone, word) = match answer.is_accepted {
        Some(true) => (Tone::OK, words.accepted),
        Some(false) => (Tone::DANGER, words.declined),
        None => (Tone::NEUTRAL, words.unanswered),
    };
    view! { <p>{answer.framework}" "<Status tone=tone word=word.to_owned()/></p> }.into_any()
}
