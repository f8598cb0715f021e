//! The "Instances" tab of an app. It has a filter, pagination, and checkboxes that select the instances to kill. The
//! overview has the newest rows without those.

mod task;

use std::collections::BTreeSet;

use console_data::{AppDetail, InstanceRow, escape};
use kit::boot::Boot;
use kit::components::{
    CopyButton, Find, Health, Icon, ListLinks, Modal, Pager, SortHead, TimeAgo, use_cell,
};
use kit::format;
use kit::i18n::task_state;
use kit::i18n::usage::UseWords;
use kit::live::Rows;
use kit::viewer::ForDeployers;
use leptos::ev::MouseEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

use apps_kit::i18n::AppWords;
use apps_kit::i18n::InstanceWords;
use apps_kit::i18n::instances;
use apps_kit::i18n::overview::{self, OverviewWords};
use apps_kit::i18n::phrases;
use apps_kit::i18n::terminal::TerminalWords;
use apps_kit::i18n::traffic::TrafficWords;
use apps_kit::urls::{self, Tab};

pub(super) use task::TaskPage;

/// HTML id of the form that contains the checkboxes. Without JavaScript, submitting it opens the dialog.
const FORM: &str = "instances";

/// The translated status of an instance.
fn status_label(row: &InstanceRow) -> String {
    let words = AppWords::here();
    match row.condition.as_str() {
        _ if row.draining => TrafficWords::here().draining.to_owned(),
        "Provisioned" | "Staging" | "Starting" => words.staged.to_owned(),
        "Running" => words.running.to_owned(),
        "Killing" => words.killing.to_owned(),
        "Unreachable" | "UnreachableInactive" => words.unreachable.to_owned(),
        "Scheduled" => words.waiting.to_owned(),
        _ => task_state(Boot::here().lang, &row.state),
    }
}

/// The selected tasks on the current page of the list. The selection survives row updates, but tasks that have since
/// ended are left out.
fn selected(rows: &[InstanceRow], chosen: &BTreeSet<String>) -> Vec<String> {
    rows.iter().map(|row| &row.task).filter(|task| chosen.contains(*task)).cloned().collect()
}

/// URL parameters that pass the tasks to a dialog.
fn task_params(tasks: &[String]) -> String {
    tasks.iter().map(|task| format!("&task={}", escape(task))).collect()
}

/// The table of instances.
#[component]
pub(super) fn Instances(detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let instance_words = InstanceWords::here();
    let links = ListLinks::here("");
    let rows = Memo::new(move |_| detail.with(|detail| detail.instances.clone()));
    // A kill ends all containers of an instance, so only its first row can be selected.
    let firsts = move || {
        rows.with(|rows| {
            rows.iter()
                .filter(|row| !row.follows)
                .map(|row| row.task.clone())
                .collect::<BTreeSet<_>>()
        })
    };
    let numbers = Memo::new(move |_| detail.with(|detail| detail.instance_numbers));
    let has_instances = Memo::new(move |_| detail.with(|detail| detail.instance_count > 0));
    let chosen = RwSignal::new(BTreeSet::<String>::new());
    let tasks = Memo::new(move |_| rows.with(|rows| chosen.with(|chosen| selected(rows, chosen))));
    let none = move || {
        rows.with(Vec::is_empty).then(|| {
            if has_instances.get() {
                return view! { <p class="empty sm" data-testid="empty">{instance_words.none_found}</p> }.into_any();
            }
            view! {
                <div class="empty" data-testid="empty"><h2>{words.no_instances}</h2><p>{words.no_instances_text}</p></div>
            }
            .into_any()
        })
    };
    let head = |label: &'static str| view! { <th scope="col">{label}</th> };
    let sorted = move |column: &'static str, label: &'static str| {
        view! { <SortHead links=links column=column label=label default="id"/> }
    };
    let is_all_selected = move || tasks.with(Vec::len) == firsts().len() && has_instances.get();
    let select_all = move |event| {
        let is_checked = event_target_checked(&event);
        chosen.set(if is_checked { untrack(firsts) } else { BTreeSet::new() });
    };
    view! {
        <section class="panel">
            <div class="panel-head"><ForDeployers><KillButtons tasks=tasks detail=detail/></ForDeployers><span class="grow"></span><Find links=links/></div>
            <form class="scroll" id=FORM method="get" action=use_location().pathname>
                <table class="tbl to-cards tall instances" data-testid="table-instances">
                    <caption class="sr">{words.instances_tab}</caption>
                    <thead>
                        <tr>
                            <th class="pick" scope="col">
                                <ForDeployers><input type="checkbox" class="scripted" aria-label=instance_words.select_all data-testid="select-all" prop:checked=is_all_selected on:change=select_all/></ForDeployers>
                            </th>
                            {sorted("id", words.id)} {sorted("host", words.host)} {sorted("health", words.health)} {sorted("status", words.status)} {links.use_head()}
                            {head(words.error_log)} {head(words.output_log)} {sorted("version", words.version)} {sorted("updated", words.updated)}
                        </tr>
                    </thead>
                    <tbody>
                        <Rows rows=rows key=|row: &InstanceRow| row.task.clone() steady=|row: &mut InstanceRow| row.used = None cells=move |row| view! { <Pick row=row chosen=chosen/><Cells row=row detail=detail/> }/>
                    </tbody>
                </table>
            </form>
            {none}
            <div class="panel-foot"><span></span><Pager links=links numbers=numbers/></div>
        </section>
    }
}

/// The newest instances, with the links to their logs.
#[component]
pub(super) fn NewestInstances(detail: Memo<AppDetail>) -> impl IntoView {
    let (words, lang) = (AppWords::here(), Boot::here().lang);
    let rows = Memo::new(move |_| detail.with(|detail| detail.instances.clone()));
    let href = move || detail.with(|detail| urls::tab(&detail.row.id, Tab::Instances));
    let all = move || detail.with(|detail| overview::all_instances(lang, detail.instance_count));
    let heads = [
        words.id,
        words.host,
        words.health,
        words.status,
        UseWords::of(lang).title,
        words.error_log,
        words.output_log,
        words.version,
        words.updated,
    ];
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{OverviewWords::of(lang).newest_instances}</h2><span class="grow"></span><a href=href data-testid="all-instances">{all}</a></div>
            <div class="scroll">
                <table class="tbl to-cards tall instances" data-testid="table-instances">
                    <caption class="sr">{words.instances_tab}</caption>
                    <thead><tr>{heads.map(|label| view! { <th scope="col">{label}</th> })}</tr></thead>
                    <tbody>
                        <Rows rows=rows key=|row: &InstanceRow| row.task.clone() steady=|row: &mut InstanceRow| row.used = None cells=move |row| view! { <Cells row=row detail=detail/> }/>
                    </tbody>
                </table>
            </div>
        </section>
    }
}

/// The kill buttons for the selected instances. They open the kill dialog; without JavaScript, they do so by submitting
/// the form.
#[component]
fn KillButtons(tasks: Memo<Vec<String>>, detail: Memo<AppDetail>) -> impl IntoView {
    let words = InstanceWords::here();
    let lang = Boot::here().lang;
    let modal = Modal::here();
    let navigate = use_navigate();
    let is_none = move || tasks.with(Vec::is_empty);
    let button = |kind: &'static str, label: &'static str, testid: &'static str| {
        let navigate = navigate.clone();
        let is_hidden =
            move || kind == "kill-scale" && detail.with(|it| it.row.per_agent.is_some());
        let open_dialog = move |event: MouseEvent| {
            event.prevent_default();
            let url = untrack(|| modal.href(kind, ""));
            let url = tasks.with_untracked(|tasks| url + &task_params(tasks));
            navigate(&url, NavigateOptions { scroll: false, ..NavigateOptions::default() });
        };
        view! {
            <button type="submit" form=FORM name="modal" value=kind class="btn sm danger" data-testid=testid hidden=is_hidden prop:disabled=is_none on:click=open_dialog>
                {label}
            </button>
        }
    };
    let count = move || {
        let count = tasks.with(Vec::len);
        (count > 0).then(|| instances::selected(lang, count))
    };
    view! {
        {button("kill", words.kill, "btn-kill")}
        {button("kill-scale", words.kill_and_scale, "btn-kill-scale")}
        <span class="muted" role="status">{count}</span>
    }
}

/// Links to the endpoints of an instance.
fn endpoints(host: &str, ports: &[u16]) -> impl IntoView + use<> {
    let links = ports.iter().map(|port| {
        let address = format!("{host}:{port}");
        let (text, label) = (address.clone(), TrafficWords::here().copy_address);
        view! { <a href=format!("http://{address}/") rel="external noopener">{address.clone()}</a><CopyButton text=text label=label/>" " }
    });
    links.collect_view()
}

#[component]
fn Pick(row: Memo<InstanceRow>, chosen: RwSignal<BTreeSet<String>>) -> impl IntoView {
    let task = Memo::new(move |_| row.with(|row| row.task.clone()));
    let is_chosen = move || chosen.with(|chosen| task.with(|task| chosen.contains(task)));
    let choose = move |event| {
        let is_on = event_target_checked(&event);
        chosen.update(|chosen| {
            let task = task.get_untracked();
            if is_on {
                chosen.insert(task)
            } else {
                chosen.remove(&task)
            };
        });
    };
    if row.with_untracked(|row| row.follows) {
        return view! { <td class="pick"></td> }.into_any();
    }
    view! {
        <td class="pick">
            <ForDeployers><input type="checkbox" name="task" value=task aria-label=InstanceWords::here().select data-testid="select" prop:checked=is_chosen on:change=choose/></ForDeployers>
        </td>
    }
    .into_any()
}

fn terminal_link(row: Memo<InstanceRow>, detail: Memo<AppDetail>) -> impl IntoView {
    let (label, is_allowed) = (TerminalWords::here().terminal, kit::viewer::may_deploy_any());
    move || {
        let task =
            row.with(|row| (is_allowed && row.state == "TASK_RUNNING").then(|| row.task.clone()))?;
        let href = detail.with_untracked(|detail| urls::terminal(&detail.row.id, &task));
        Some(
            view! { <a class="copy needs-js" href=href aria-label=label title=label data-testid="open-terminal"><Icon name="terminal"/></a> },
        )
    }
}

/// In a pod, the container says more than the name that all rows share.
fn name(task: &str) -> String {
    if format::container_of(task).is_some() {
        format::task_tag(task)
    } else {
        format::short_task(task)
    }
}

#[component]
fn Cells(row: Memo<InstanceRow>, detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let task = Memo::new(move |_| row.with(|row| row.task.clone()));
    let ports = Memo::new(move |_| row.with(|row| (row.host.clone(), row.ports.clone())));
    let endpoints = move || ports.with(|(host, ports)| endpoints(host, ports));
    let log = move |file: &'static str| {
        view! {
            <span class="logs nowrap">
                <a href=move || task.with(|task| urls::download(task, file)) rel="external" download=""><Icon name="download"/>{file}</a>
                <a href=move || task.with(|task| urls::view(task, file)) rel="external" aria-label=format!("{} {file}", words.view_log)>{words.view_log}</a>
            </span>
        }
    };
    let check = move || {
        let result = row.with(|row| row.check)?;
        let text = phrases::check_result(lang, result);
        Some(view! { <span class="sub" title=words.check_hint data-testid="check">{text}</span> })
    };
    let health_failure = Memo::new(move |_| row.with(|row| row.sick.clone()));
    let health_failure = move || {
        health_failure
            .get()
            .map(|cause| view! { <span class="sub" data-testid="sick">{cause}</span> })
    };
    let draining = TrafficWords::of(lang).draining_help;
    let note = move || {
        row.with(|row| if row.draining { Some(draining.to_owned()) } else { row.news.clone() })
    };
    let side = Memo::new(move |_| {
        detail.with(|detail| {
            let is_new = row.with(|row| row.version_ms) >= detail.last_config_change_ms;
            detail.rollout.as_ref().filter(|_| is_new).map(|it| overview::side(lang, it, true))
        })
    });
    let side = move || {
        side.get().map(|side| view! { <span class="badge info" data-testid="side">{side}</span> })
    };
    let page = move || task.with(|task| detail.with(|detail| urls::task(&detail.row.id, task)));
    view! {
        <td class="head" class:follows=row.with_untracked(|row| row.follows) data-testid="cell-id">
            <span class="kid" title=task>
                <a class="name mono" href=page>{move || task.with(|task| name(task))}</a>
                {side}
                {terminal_link(row, detail)}
                <CopyButton text=task/>
            </span>
            <span class="sub mono">{endpoints}</span>
        </td>
        <td data-l=words.host data-testid="cell-host">{move || row.with(|row| row.machine.as_ref().unwrap_or(&row.host).clone())}</td>
        <td data-l=words.health data-testid="cell-health"><Health healthy=Signal::derive(move || row.with(|row| row.healthy))/>{health_failure}{check}</td>
        <td data-l=words.status data-testid="cell-status">
            {move || row.with(status_label)}
            {move || note().map(|text| view! { <span class="sub" data-testid="news">{text}</span> })}
        </td>
        {use_cell(Memo::new(move |_| row.with(|row| row.used.clone())))}
        <td data-l=words.error_log data-testid="cell-stderr">{log("stderr")}</td>
        <td data-l=words.output_log data-testid="cell-stdout">{log("stdout")}</td>
        <td data-l=words.version class="nowrap" data-testid="cell-version">
            <TimeAgo at=Signal::derive(move || row.with(|row| Some(row.version_ms)))/>
        </td>
        <td data-l=words.updated class="nowrap" data-testid="cell-updated">
            <TimeAgo at=Signal::derive(move || row.with(|row| Some(row.started_ms.unwrap_or(row.staged_ms))))/>
        </td>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_selected_tasks_that_are_still_listed_are_killed() {
        let row = |task: &str| InstanceRow { task: task.to_owned(), ..InstanceRow::default() };
        let chosen = BTreeSet::from(["a.1".to_owned(), "a.3".to_owned(), "gone".to_owned()]);
        let tasks = selected(&[row("a.3"), row("a.2"), row("a.1")], &chosen);
        assert_eq!(tasks, ["a.3", "a.1"]);
        assert_eq!(task_params(&tasks), "&task=a.3&task=a.1");
    }
}
