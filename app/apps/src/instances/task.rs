//! The detail page of a running or ended task, `/ui/apps/<id>/-/tasks/<task>`.

use console_data::{AppDetail, AppPart, TaskDetail, Trouble};
use kit::components::{
    Crumb, Health, Icon, Modal, NeedsAttention, PageTitle, TaskStatus, TimeAgo, UsePanel, explained,
};
use kit::live::LiveCharts;
use kit::{format, viewer};
use leptos::prelude::*;
use wire::attention::{Attention, Cause};
use wire::marathon::HealthCheckResult;

use super::super::actions::ActionDialogs;
use super::super::app::{crumbs, facts_of};
use super::super::urls;
use super::endpoints;
use crate::i18n::InstanceWords;
use crate::i18n::logs::LogWords;

/// The page of a task.
#[component]
pub(crate) fn TaskPage(detail: Memo<AppDetail>, charts: LiveCharts) -> impl IntoView {
    let app = Memo::new(move |_| detail.with(|detail| detail.row.id.clone()));
    let name = Memo::new(move |_| {
        detail.with(|detail| match &detail.part {
            AppPart::Task(task) => task.clone(),
            _ => String::new(),
        })
    });
    let crumbs = move || {
        app.with(|app| {
            let app_name = app.rsplit('/').next().unwrap_or_default();
            let task = name.with(|name| format::short_task(name));
            crumbs(app, vec![Crumb::link(app_name, urls::app(app)), Crumb::here(task)])
        })
    };
    let task = Memo::new(move |_| detail.with(|detail| detail.task.clone()));
    let attention = Memo::new(move |_| detail.with(|detail| detail.attention.clone()));
    let content = move || match task.get() {
        Some(task) => view! { <TaskView app=app task=task attention=attention/> }.into_any(),
        None => view! { <UnknownTask app=app name=name/> }.into_any(),
    };
    let is_known = Memo::new(move |_| task.with(Option::is_some));
    let usage = move || is_known.get().then(|| view! { <UsePanel charts=charts/> });
    view! {
        <PageTitle text=move || name.with(|name| format::short_task(name))/>
        <div class="shell solo">
            <main class="main" id="main">{crumbs}{content}{usage}</main>
        </div>
        <ActionDialogs app=app facts=facts_of(detail)/>
    }
}

#[component]
fn UnknownTask(app: Memo<String>, name: Memo<String>) -> impl IntoView {
    let words = InstanceWords::here();
    view! {
        <section class="panel empty" data-testid="error-row">
            <h1>{words.task_unknown}</h1>
            <p><code>{name}</code></p>
            <p>{words.task_unknown_text}</p>
            <a class="btn" href=move || app.with(|app| urls::app(app))>{words.back_to_app}</a>
        </section>
    }
}

/// A labelled row that shows `value`, or "-" if it is `None`.
fn fact(name: &'static str, testid: &'static str, value: Option<AnyView>) -> impl IntoView {
    let value = value.unwrap_or_else(|| view! { <span class="muted">"-"</span> }.into_any());
    view! { <dt>{name}</dt><dd data-testid=testid>{value}</dd> }
}

/// Renders `text`, or returns `None` if it is empty.
fn text(text: &str) -> Option<AnyView> {
    (!text.is_empty()).then(|| text.to_owned().into_any())
}

#[component]
fn TaskView(app: Memo<String>, task: TaskDetail, attention: Memo<Attention>) -> impl IntoView {
    let words = InstanceWords::here();
    let modal = Modal::here();
    let row = task.row;
    let id = row.task.clone();
    let is_live = task.ended_ms.is_none();
    let kill = |kind: &'static str, label: &'static str, testid: &'static str| {
        let id = id.clone();
        let href = move || {
            format!("{}{}", modal.href(kind, ""), super::task_params(std::slice::from_ref(&id)))
        };
        (is_live && viewer::may_deploy_any()).then(|| view! { <a class="btn danger" href=href data-noscroll="" data-testid=testid>{label}</a> })
    };
    let log = |file: &'static str| {
        view! { <a class="btn" href=urls::view(&id, file) rel="external"><Icon name="file"/>{file}</a> }
    };
    let time = |at: Option<u64>| {
        at.filter(|at| *at > 0).map(|at| {
            view! { <span class="nowrap">{format::iso(at)}</span>" ("<TimeAgo at=Some(at)/>")" }
                .into_any()
        })
    };
    let ports = (!row.ports.is_empty()).then(|| endpoints(&row.host, &row.ports).into_any());
    let health = row.healthy.map(|healthy| view! { <Health healthy=Some(healthy)/> }.into_any());
    let version = (!row.version.is_empty()).then(|| row.version.clone().into_any());
    let (state, logs) = (row.state.clone(), urls::task_logs(&app.get_untracked(), &id));
    view! {
        <div class="page-head">
            <h1 class="mono" title=id.clone()>{format::short_task(&id)}</h1>
            <span data-testid="task-state"><TaskStatus state=row.state.clone()/></span>
            <span class="grow"></span>
            <a class="btn" href=logs data-testid="task-logs"><Icon name="logs"/>{LogWords::here().logs}</a>
            {log("stderr")}
            {log("stdout")}
            <a class="btn" href=urls::sandbox(&id) rel="external" data-testid="sandbox-link"><Icon name="box"/>{words.sandbox}</a>
            {kill("kill", words.kill, "btn-kill")}
            {kill("kill-scale", words.kill_and_scale, "btn-kill-scale")}
        </div>
        <NeedsAttention attention=attention/>
        <EndReason cause=task.cause message=task.message output=task.output/>
        <EarlierFailure app=app failure=task.earlier cause=task.earlier_cause/>
        <section class="panel">
            <dl class="facts panel-body task-facts" data-testid="task-facts">
                {fact(words.task, "task-id", Some(view! { <span class="mono">{id.clone()}</span> }.into_any()))}
                {fact(words.state, "state", text(&state))}
                {fact(words.health, "health", health)}
                {fact(words.host, "host", text(&row.host))}
                {fact(words.endpoints, "endpoints", ports)}
                {fact(words.addresses, "addresses", text(&task.addresses.join(", ")))}
                {fact(words.role, "role", text(&task.role))}
                {fact(words.attempt, "attempt", Some(task.attempt.into_any()))}
                {fact(words.staged_at, "staged", time(Some(row.staged_ms)))}
                {fact(words.started_at, "started", time(row.started_ms))}
                {fact(words.ended_at, "ended", time(task.ended_ms))}
                {fact(words.version, "version", version)}
            </dl>
        </section>
        <Checks checks=task.checks/>
    }
}

/// Shows why the task ended.
#[component]
fn EndReason(
    cause: Option<Cause>,
    message: Option<String>,
    output: Option<String>,
) -> impl IntoView {
    let words = InstanceWords::here();
    let message = message.filter(|message| !message.is_empty());
    (cause.is_some() || message.is_some()).then(|| {
        let output =
            output.map(|text| view! { <pre class="code" aria-label=words.last_lines>{text}</pre> });
        view! {
            <section class="banner danger trouble" data-testid="task-failure">
                <Icon name="bad"/>
                <div class="grow"><b>{words.failure}</b>{explained(cause.as_ref(), message)}{output}</div>
            </section>
        }
    })
}

/// Shows the failure of an earlier attempt to run this instance, if there was one.
#[component]
fn EarlierFailure(
    app: Memo<String>,
    failure: Option<Trouble>,
    cause: Option<Cause>,
) -> impl IntoView {
    let words = InstanceWords::here();
    failure.map(|failure| {
        let page = app.with(|app| urls::task(app, &failure.task));
        view! {
            <section class="banner warn" data-testid="earlier-failure">
                <Icon name="warn"/>
                <div class="grow">
                    <b>{words.earlier}</b>" "<TimeAgo at=Some(failure.at_ms)/>" "<a href=page>{words.task}</a>
                    {explained(cause.as_ref(), Some(failure.message))}
                </div>
            </section>
        }
    })
}

#[component]
fn Checks(checks: Vec<HealthCheckResult>) -> impl IntoView {
    let words = InstanceWords::here();
    let check_row = |check: HealthCheckResult| {
        let at = |time: Option<String>| {
            let at = time.as_deref().and_then(format::from_iso);
            view! { <TimeAgo at=at/> }
        };
        view! {
            <tr>
                <td><Health healthy=Some(check.alive)/></td>
                <td>{at(check.last_success)}</td>
                <td>{at(check.last_failure)}<span class="sub">{check.last_failure_cause}</span></td>
                <td class="num">{check.consecutive_failures}</td>
            </tr>
        }
    };
    (!checks.is_empty()).then(|| {
        view! {
            <section class="panel">
                <div class="panel-head"><h2>{words.checks}</h2></div>
                <div class="scroll">
                    <table class="tbl" data-testid="table-checks">
                        <thead>
                            <tr>
                                <th scope="col">{words.health}</th>
                                <th scope="col">{words.last_success}</th>
                                <th scope="col">{words.last_failure}</th>
                                <th scope="col" class="num">{words.failures_in_a_row}</th>
                            </tr>
                        </thead>
                        <tbody>{checks.into_iter().map(check_row).collect_view()}</tbody>
                    </table>
                </div>
            </section>
        }
    })
}
