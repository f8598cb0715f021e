//! The table of custom executors on the pages of an agent and of a framework.

use console_data::{ExecutorRow, Page, PageNumbers};
use kit::components::{Find, ListLinks, Pager, Status, Tone};
use kit::format;
use kit::live::Rows;
use leptos::prelude::*;

use crate::i18n::ClusterWords;
use crate::links;

/// A table of custom executors. It is left out if there are none, as in most clusters.
#[component]
pub(super) fn ExecutorTable(
    rows: Memo<Vec<ExecutorRow>>,
    /// The page that `rows` are from, if the list has a filter and a pager.
    #[prop(optional)]
    page: Option<Memo<Page<ExecutorRow>>>,
) -> impl IntoView {
    let words = ClusterWords::here();
    let links = ListLinks::here("e-");
    let total = Memo::new(move |_| match page {
        Some(page) => page.with(|page| page.total),
        None => rows.with(Vec::len) as u64,
    });
    let is_empty = Memo::new(move |_| total.get() == 0);
    let head = |label: &'static str| view! { <th scope="col">{label}</th> };
    let number = |label: &'static str| view! { <th scope="col" class="num">{label}</th> };
    let pager = move |page: Memo<Page<ExecutorRow>>| {
        let numbers: Memo<PageNumbers> = Memo::new(move |_| page.with(Page::numbers));
        view! { <div class="panel-foot"><Pager links=links numbers=numbers/></div> }
    };
    let panel = move || {
        view! {
            <section class="panel">
                <div class="panel-head">
                    <h2>{words.custom_executors}<span class="n">{move || format::count(total.get())}</span></h2>
                    <span class="grow"></span>
                    {page.map(|_| view! { <Find links=links/> })}
                </div>
                <div class="scroll">
                    <table class="tbl to-cards executors" data-testid="table-executors">
                        <caption class="sr">{words.custom_executors}</caption>
                        <thead>
                            <tr>
                                {head(words.executor_id)} {head(words.name)} {head(words.framework_id)}
                                {head(words.state)} {number(words.active_tasks)} {number(words.cpus)}
                                {number(words.mem)} {head(words.host)}
                                <th scope="col"><span class="sr">{words.sandbox}</span></th>
                            </tr>
                        </thead>
                        <tbody>
                            <Rows rows=rows key=ExecutorRow::key cells=|row| view! { <ExecutorCells row=row/> }/>
                        </tbody>
                    </table>
                </div>
                {page.map(pager)}
            </section>
        }
    };
    move || (!is_empty.get()).then(panel)
}

#[component]
fn ExecutorCells(row: Memo<ExecutorRow>) -> impl IntoView {
    let words = ClusterWords::here();
    let text = move |pick: fn(&ExecutorRow) -> String| move || row.with(pick);
    let name = text(|row| row.name.clone().unwrap_or_else(|| "-".to_owned()));
    view! {
        <td class="head" data-testid="cell-id">
            <a class="name mono cut" title=text(|row| row.id.clone()) href=text(links::executor) rel=move || row.with(|row| links::rel(&row.id))>
                {text(|row| format::short_task(&row.id))}
            </a>
        </td>
        <td data-l=words.name data-testid="cell-name"><span class="cut" title=name>{name}</span></td>
        <td data-l=words.framework_id class="nowrap" data-testid="cell-framework-id">
            <a class="mono" href=text(|row| links::framework(Some(&row.agent_id), &row.framework_id))>
                {text(|row| format::short_id(&row.framework_id))}
            </a>
        </td>
        <td data-l=words.state data-testid="cell-state">{state(row)}</td>
        <td data-l=words.active_tasks class="num" data-testid="cell-tasks">{text(|row| format::count(row.tasks))}</td>
        <td data-l=words.cpus class="num" data-testid="cell-cpus">{text(|row| format::number(row.allocated.cpus))}</td>
        <td data-l=words.mem class="num" data-testid="cell-mem">{text(|row| format::mebibytes(row.allocated.mem))}</td>
        <td data-l=words.host class="nowrap" data-testid="cell-host">{host(row)}</td>
        <td class="act" data-testid="cell-sandbox">{sandbox(row, None)}</td>
    }
}

/// Whether an executor runs.
pub(super) fn state(row: Memo<ExecutorRow>) -> impl IntoView {
    let words = ClusterWords::here();
    let state = move || {
        if row.with(|row| row.is_running) {
            (Tone::INFO, words.running)
        } else {
            (Tone::NEUTRAL, words.ended)
        }
    };
    view! { <Status tone=Signal::derive(move || state().0) word=Signal::derive(move || state().1.to_owned())/> }
}

/// A link to an executor's agent.
pub(super) fn host(row: Memo<ExecutorRow>) -> impl IntoView {
    let words = ClusterWords::here();
    move || match row.with(|row| Some((row.host.clone()?, links::agent(&row.agent_id)))) {
        Some((host, agent)) => view! { <a class="cut" href=agent>{host}</a> }.into_any(),
        None => view! { <span class="muted">{words.agent_offline}</span> }.into_any(),
    }
}

/// A link to an executor's sandbox, while its agent is registered.
pub(super) fn sandbox(row: Memo<ExecutorRow>, class: Option<&'static str>) -> impl IntoView {
    let words = ClusterWords::here();
    move || {
        let href = row.with(|row| row.host.is_some().then(|| links::executor(row) + "/browse"));
        href.map(|href| view! { <a class=class href=href rel="external" data-testid="sandbox-link">{words.sandbox}</a> })
    }
}
