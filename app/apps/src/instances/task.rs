//! The page of a running or ended task, `/ui/apps/<id>/-/tasks/<task>`, with its tabs.

use console_data::{AppDetail, AppPart, TaskDetail, Trouble};
use kit::boot::Now;
use kit::components::{
    Crumb, Health, Icon, Modal, NeedsAttention, PageTitle, TaskStatus, TimeAgo, UsePanel,
    exact_and_ago, explained,
};
use kit::live::LiveCharts;
use kit::{format, viewer};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::attention::{Attention, Cause};
use wire::marathon::HealthCheckResult;

use super::endpoints;
use crate::actions::ActionDialogs;
use crate::app::{crumbs, facts_of};
use crate::terminal;
use apps_kit::i18n::InstanceWords;
use apps_kit::i18n::PodWords;
use apps_kit::i18n::terminal::TerminalWords;
use apps_kit::urls::{self, Tab};
use log_pages::i18n::LogWords;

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
            let task = name.with(|name| format::task_tag(name));
            crumbs(app, vec![Crumb::link(app_name, urls::app(app)), Crumb::here(task)])
        })
    };
    let (pathname, now) = (use_location().pathname, Now::here());
    let is_terminal = Memo::new(move |last: Option<&bool>| {
        pathname.with(|path| urls::is_terminal(path)).or(last.copied()).unwrap_or_default()
    });
    // A task that has just ended may be missing until it is in the history, and its terminal must not vanish meanwhile.
    let task = Memo::new(move |last: Option<&TaskDetail>| {
        detail.with(|detail| detail.task.clone()).unwrap_or_else(|| {
            let mut last = last.cloned().unwrap_or_default();
            if last.ended_ms.is_none() {
                (last.ended_ms, last.row.state) =
                    (Some(now.get_untracked()), "TASK_GONE".to_owned());
            }
            last
        })
    });
    let attention = Memo::new(move |_| detail.with(|detail| detail.attention.clone()));
    let is_known = Memo::new(move |_| {
        let was_seen = task.with(|task| name.with(|name| task.row.task == *name));
        was_seen && (is_terminal.get() || detail.with(|detail| detail.task.is_some()))
    });
    let tab = move || {
        match is_terminal.get() {
        true => terminal_tab(app, task, charts),
        false => view! { {move || view! { <Details app=app task=task.get() attention=attention/> }}<UsePanel charts=charts/> }.into_any(),
    }
    };
    let can_scale = Memo::new(move |_| detail.with(|it| it.row.per_agent.is_none()));
    let content = move || {
        match is_known.get() {
        true => view! { {move || head(&app.get(), task.get(), can_scale.get())}{containers(app, task, is_terminal)}{tabs(app, name, is_terminal)}{tab} }
            .into_any(),
        false => view! { <UnknownTask app=app name=name/> }.into_any(),
    }
    };
    view! {
        <PageTitle text=move || name.with(|name| format::short_task(name))/>
        <div class="shell solo">
            <main class="main" id="main">{crumbs}{content}</main>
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

fn head(app: &str, task: TaskDetail, can_scale: bool) -> AnyView {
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
    view! {
        <div class="page-head">
            <h1 title=id.clone()>{app.rsplit('/').next().map(str::to_owned)}" "<span class="muted">{format::task_tag(&id)}</span></h1>
            <span data-testid="task-state"><TaskStatus state=row.state/></span>
            <span class="grow"></span>
            <div class="row">
                {log("stderr")}
                {log("stdout")}
                {kill("kill", words.kill, "btn-kill")}
                {kill("kill-scale", words.kill_and_scale, "btn-kill-scale").filter(|_| can_scale)}
            </div>
        </div>
    }
    .into_any()
}

/// Links to the same tab of each container of a pod's instance.
fn containers(app: Memo<String>, task: Memo<TaskDetail>, is_terminal: Memo<bool>) -> impl IntoView {
    let label = PodWords::here().containers;
    let all = Memo::new(move |_| task.with(|task| task.containers.clone()));
    let link = move |id: String| {
        let (name, own) = (format::container_of(&id).map(str::to_owned), id.clone());
        let href = move || {
            if is_terminal.get() {
                urls::terminal(&app.get(), &id)
            } else {
                urls::task(&app.get(), &id)
            }
        };
        let current = move || task.with(|task| task.row.task == own).then_some("true");
        view! { <a class="btn sm" href=href aria-current=current data-noscroll="">{name}</a> }
    };
    move || {
        let all = Some(all.get()).filter(|all| !all.is_empty())?;
        Some(
            view! { <nav class="row containers" aria-label=label data-testid="task-containers"><span class="muted">{label}</span>{all.into_iter().map(link).collect_view()}</nav> },
        )
    }
}

fn tabs(app: Memo<String>, task: Memo<String>, is_terminal: Memo<bool>) -> AnyView {
    let words = TerminalWords::here();
    let href = move |url: fn(&str, &str) -> String| move || url(&app.get(), &task.get());
    let current = move |terminal: bool| move || (is_terminal.get() == terminal).then_some("page");
    view! {
        <nav class="tabs" aria-label=words.instance>
            <a href=href(urls::task) aria-current=current(false) data-noscroll="" data-testid="task-details">{words.details}</a>
            <a href=href(urls::task_logs) data-testid="task-logs">{LogWords::here().logs}</a>
            <a href=href(urls::terminal) aria-current=current(true) data-noscroll="" data-testid="task-terminal">{words.terminal}</a>
            <a href=href(|_, task| urls::sandbox(task)) rel="external" data-testid="sandbox-link">{InstanceWords::here().sandbox}</a>
            <a href=href(|_, task| urls::executor(task)) rel="external" data-testid="executor-link">{InstanceWords::here().mesos_details}</a>
        </nav>
    }
    .into_any()
}

fn terminal_tab(app: Memo<String>, task: Memo<TaskDetail>, charts: LiveCharts) -> AnyView {
    let (words, terminal) = (InstanceWords::here(), TerminalWords::here());
    let row = Memo::new(move |_| task.with(|task| task.row.clone()));
    let facts = move || {
        let row = row.get();
        view! {
            {fact(words.health, "health", row.healthy.map(|it| view! { <Health healthy=Some(it)/> }.into_any()))}
            {fact(words.host, "host", text(row.machine.as_ref().unwrap_or(&row.host)))}
            {fact(words.endpoints, "endpoints", (!row.ports.is_empty()).then(|| endpoints(&row.host, &row.ports).into_any()))}
            {fact(words.started_at, "started", Some(view! { <TimeAgo at=row.started_ms/> }.into_any()))}
        }
    };
    view! {
        <div class="term-page">
            {terminal::panel(task)}
            <div class="column">
                <section class="panel">
                    <div class="panel-head"><h2>{terminal.instance}</h2><span class="grow"></span><a href=move || urls::tab(&app.get(), Tab::Instances)>{terminal.others}</a></div>
                    <dl class="facts panel-body">{facts}</dl>
                    <p class="panel-foot">{terminal.shared}</p>
                </section>
                <UsePanel charts=charts/>
            </div>
        </div>
    }
    .into_any()
}

#[component]
fn Details(app: Memo<String>, task: TaskDetail, attention: Memo<Attention>) -> impl IntoView {
    let (words, row) = (InstanceWords::here(), task.row);
    let time = |at: Option<u64>| at.filter(|at| *at > 0).map(exact_and_ago);
    let ports = (!row.ports.is_empty()).then(|| endpoints(&row.host, &row.ports).into_any());
    let health = row.healthy.map(|healthy| view! { <Health healthy=Some(healthy)/> }.into_any());
    let version = (!row.version.is_empty()).then(|| row.version.clone().into_any());
    view! {
        <NeedsAttention attention=attention/>
        <EndReason cause=task.cause message=task.message output=task.output/>
        <EarlierFailure app=app failure=task.earlier cause=task.earlier_cause/>
        <section class="panel">
            <dl class="facts panel-body task-facts" data-testid="task-facts">
                {fact(words.task, "task-id", Some(view! { <span class="mono">{row.task.clone()}</span> }.into_any()))}
                {fact(words.state, "state", text(&kit::i18n::task_state(kit::boot::Boot::here().lang, &row.state)))}
                {fact(words.health, "health", health)}
                {fact(words.host, "host", text(row.machine.as_ref().unwrap_or(&row.host)))}
                {task.region.map(|it| fact(words.region, "region", text(&it)))}
                {task.zone.map(|it| fact(words.zone, "zone", text(&it)))}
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
                <div class="scroll" tabindex="0">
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
