//! Tables of tasks for the home page and for the pages of agents, frameworks and executors.

use console_data::{Page, PageNumbers, StateCount, TaskRow, TaskScope};
use kit::boot::Boot;
use kit::components::{Find, Health, ListLinks, Pager, SortHead, StateChips, TaskStatus, TimeAgo};
use kit::format;
use kit::i18n::task_state;
use kit::live::Rows;
use leptos::prelude::*;

use super::links;
use crate::i18n::ClusterWords;

/// The kind of tasks in a table.
#[derive(Debug, Clone, Copy)]
pub(super) enum TaskList {
    Of(TaskScope),
    /// Tasks that their executor has not started yet.
    Queued,
}

impl From<TaskScope> for TaskList {
    fn from(scope: TaskScope) -> Self {
        Self::Of(scope)
    }
}

/// Settings that differ between the task tables.
struct TableConfig {
    title: &'static str,
    slug: &'static str,
    empty: &'static str,
    has_state: bool,
    has_health: bool,
    has_stopped: bool,
    /// The column by which the table is sorted by default.
    order: &'static str,
}

fn table_config(scope: TaskList) -> TableConfig {
    let words = ClusterWords::here();
    match scope {
        TaskList::Of(TaskScope::Active) => TableConfig {
            title: words.active_tasks,
            slug: "table-active-tasks",
            empty: words.no_active_tasks,
            has_state: true,
            has_health: true,
            has_stopped: false,
            order: "started",
        },
        TaskList::Of(TaskScope::Unreachable) => TableConfig {
            title: words.unreachable_tasks,
            slug: "table-unreachable-tasks",
            empty: words.no_unreachable_tasks,
            has_state: false,
            has_health: false,
            has_stopped: false,
            order: "started",
        },
        TaskList::Of(TaskScope::Completed) => TableConfig {
            title: words.completed_tasks,
            slug: "table-completed-tasks",
            empty: words.no_completed_tasks,
            has_state: true,
            has_health: false,
            has_stopped: true,
            order: "stopped",
        },
        TaskList::Queued => TableConfig {
            title: words.queued_tasks,
            slug: "table-queued-tasks",
            empty: words.no_queued_tasks,
            has_health: false,
            ..table_config(TaskScope::Active.into())
        },
    }
}

/// The label of a state filter button.
fn state_label(state: &str) -> String {
    task_state(Boot::here().lang, state)
}

/// A task table with filtering, sorting and pagination.
#[component]
pub(super) fn TaskTable(
    /// The kind of tasks in the table.
    #[prop(into)]
    scope: TaskList,
    /// Prefix of the table's URL parameters.
    prefix: &'static str,
    /// The current page of tasks.
    page: Memo<Page<TaskRow>>,
) -> impl IntoView {
    let TableConfig { title, empty, .. } = table_config(scope);
    let words = ClusterWords::here();
    let links = ListLinks::here(prefix);
    let total = Memo::new(move |_| page.with(|page| page.total));
    let states: Memo<Vec<StateCount>> = Memo::new(move |_| page.with(|page| page.states.clone()));
    let numbers: Memo<PageNumbers> = Memo::new(move |_| page.with(Page::numbers));
    let rows = Memo::new(move |_| page.with(|page| page.rows.clone()));
    let is_empty = Memo::new(move |_| total.get() == 0);
    let has_chips = Memo::new(move |_| states.with(|states| states.len() > 1));
    let body = move || {
        if is_empty.get() {
            return ().into_any();
        }
        let none = move || {
            numbers
                .with(|numbers| numbers.matching == 0)
                .then(|| view! { <p class="empty sm" data-testid="empty">{words.no_match}</p> })
        };
        view! {
            <div class="scroll"><TaskRows scope=scope links=links rows=rows/></div>
            {none}
            <div class="panel-foot"><Pager links=links numbers=numbers/></div>
        }
        .into_any()
    };
    let head = move || {
        if is_empty.get() {
            return view! { <span class="muted" data-testid="empty">{empty}</span> }.into_any();
        }
        let chips = has_chips.get().then(
            || view! { <StateChips links=links total=total states=states word=state_label/> },
        );
        view! { {chips}<span class="grow"></span><Find links=links/> }.into_any()
    };
    view! {
        <section class="panel" id=format!("{prefix}tasks")>
            <div class="panel-head">
                <h2>{title}<span class="n">{move || format::count(total.get())}</span></h2>
                {head}
            </div>
            {body}
        </section>
    }
}

#[component]
fn TaskRows(scope: TaskList, links: ListLinks, rows: Memo<Vec<TaskRow>>) -> impl IntoView {
    let words = ClusterWords::here();
    let TableConfig { title, slug, has_state, has_health, has_stopped, order, .. } =
        table_config(scope);
    let head = move |column: &'static str, label: &'static str| {
        view! { <SortHead links=links column=column label=label default=order/> }
    };
    view! {
        <table class="tbl to-cards tasks" data-testid=slug>
            <caption class="sr">{title}</caption>
            <thead>
                <tr>
                    {head("framework", words.framework_id)} <SortHead links=links column="id" label=words.task_id default=order is_key=true/> {head("name", words.task_name)}
                    {head("role", words.role)} {has_state.then(|| head("state", words.state))}
                    {has_health.then(|| head("health", words.health))} {head("started", words.started)}
                    {has_stopped.then(|| head("stopped", words.stopped))} {head("host", words.host)}
                    <th scope="col"><span class="sr">{words.sandbox}</span></th>
                </tr>
            </thead>
            <tbody>
                <Rows rows=rows key=TaskRow::key hook=|row: &TaskRow| row.id.clone() cells=move |row| view! { <TaskCells scope=scope row=row/> }/>
            </tbody>
        </table>
    }
}

/// A task's name, which for an instance of an app leads to its page in the application console.
fn task_name(id: Memo<String>, name: Memo<String>) -> AnyView {
    // A row is keyed by its task, so the id never changes.
    let id = id.get_untracked();
    let Some(app) = console_data::app_of_task(&id) else {
        return view! { <span class="cut" title=name>{name}</span> }.into_any();
    };
    let app: Vec<_> = app.split('/').map(console_data::escape).collect();
    let href = format!("{}{}", Boot::here().apps_url, app.join("/"));
    view! { <a class="cut" title=name href=href rel="external">{name}</a> }.into_any()
}

#[component]
fn TaskCells(scope: TaskList, row: Memo<TaskRow>) -> impl IntoView {
    let words = ClusterWords::here();
    let TableConfig { has_state, has_health, has_stopped, .. } = table_config(scope);
    let framework = Memo::new(move |_| row.with(|row| row.framework_id.clone()));
    let id = Memo::new(move |_| row.with(|row| row.id.clone()));
    let name = Memo::new(move |_| row.with(|row| row.name.clone()));
    let role = Memo::new(move |_| row.with(|row| row.role.clone()));
    let healthy = Signal::derive(move || row.with(|row| row.healthy));
    let started = Signal::derive(move || row.with(|row| row.started_ms));
    let stopped = Signal::derive(move || row.with(|row| row.stopped_ms));
    let earlier = move || {
        row.with(|row| row.is_earlier).then(|| {
            view! { " "<span class="sub" title=words.earlier_hint data-testid="earlier">{words.earlier}</span> }
        })
    };
    let state = Signal::derive(move || row.with(|row| row.state.clone()));
    let news = move || {
        let news = row.with(|row| row.news.clone());
        news.map(|news| view! { <span class="sub" data-testid="news">{news}</span> })
    };
    let place = Memo::new(move |_| {
        row.with(|row| {
            row.host.clone().map(|host| (host, links::agent(&row.agent_id), links::sandbox(row)))
        })
    });
    let executor = move || row.with(links::executor_of);
    let offline = move || view! { <span class="muted">{words.agent_offline}</span> }.into_any();
    let host = move || match place.get() {
        Some((host, agent, _)) => {
            let full = host.clone();
            view! { <a class="cut" title=full href=agent>{host}</a> }.into_any()
        }
        None => offline(),
    };
    let sandbox = move || match place.get() {
        Some((_, _, sandbox)) => {
            view! { <a href=sandbox rel="external" data-testid="sandbox-link">{words.sandbox}</a> }
                .into_any()
        }
        None => ().into_any(),
    };
    view! {
        <td data-l=words.framework_id class="nowrap" title=framework data-testid="cell-framework-id">
            <a class="mono" href=move || framework.with(|id| links::framework(None, id))>
                {move || framework.with(|id| format::short_id(id))}
            </a>
        </td>
        <td class="head" data-testid="cell-task-id">
            <a class="name mono nowrap" title=id href=executor rel=move || row.with(|row| links::rel(&row.executor_id))>
                {move || id.with(|id| format::short_task(id))}
            </a>
        </td>
        <td data-l=words.task_name data-testid="cell-task-name">{task_name(id, name)}</td>
        <td data-l=words.role data-testid="cell-role"><span class="cut" title=role>{role}</span></td>
        {has_state.then(|| {
            view! { <td data-l=words.state data-testid="cell-state"><TaskStatus state=state/>{news}</td> }
        })}
        {has_health.then(|| view! { <td data-l=words.health data-testid="cell-health"><Health healthy=healthy/></td> })}
        <td data-l=words.started class="nowrap" data-testid="cell-started"><TimeAgo at=started/></td>
        {has_stopped.then(|| {
            view! { <td data-l=words.stopped class="nowrap" data-testid="cell-stopped"><TimeAgo at=stopped/>{earlier}</td> }
        })}
        <td data-l=words.host class="nowrap" data-testid="cell-host">{host}</td>
        <td class="act" data-testid="cell-sandbox">{sandbox}</td>
    }
}

/// A task table with no filtering or pagination.
#[component]
pub(super) fn PlainTaskTable(
    /// The kind of tasks in the table.
    #[prop(into)]
    scope: TaskList,
    rows: Memo<Vec<TaskRow>>,
) -> impl IntoView {
    let TableConfig { title, slug, empty, has_state, has_health, has_stopped, .. } =
        table_config(scope);
    let words = ClusterWords::here();
    let is_empty = Memo::new(move |_| rows.with(Vec::is_empty));
    let head = |label: &'static str| view! { <th scope="col">{label}</th> };
    let body = move || {
        (!is_empty.get()).then(|| {
            view! {
                <div class="scroll">
                    <table class="tbl to-cards tasks" data-testid=slug>
                        <caption class="sr">{title}</caption>
                        <thead>
                            <tr>
                                {head(words.framework_id)} {head(words.task_id)} {head(words.task_name)}
                                {head(words.role)} {has_state.then(|| head(words.state))}
                                {has_health.then(|| head(words.health))} {head(words.started)}
                                {has_stopped.then(|| head(words.stopped))} {head(words.host)}
                                <th scope="col"><span class="sr">{words.sandbox}</span></th>
                            </tr>
                        </thead>
                        <tbody>
                            <Rows
                                rows=rows
                                key=TaskRow::key hook=|row: &TaskRow| row.id.clone()
                                cells=move |row| view! { <TaskCells scope=scope row=row/> }
                            />
                        </tbody>
                    </table>
                </div>
            }
        })
    };
    view! {
        <section class="panel">
            <div class="panel-head">
                <h2>{title}<span class="n">{move || format::count(rows.with(Vec::len) as u64)}</span></h2>
                {move || is_empty.get().then(|| view! { <span class="muted" data-testid="empty">{empty}</span> })}
            </div>
            {body}
        </section>
    }
}
