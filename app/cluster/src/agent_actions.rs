//! An agent's drain status, its maintenance status, and the actions that an operator can take on it. They are shown in
//! the agent list and on the agent's page.

use std::collections::BTreeMap;

use console_data::{AgentDetail, AgentRow, AgentState, app_of_task, escape};
use kit::boot::Boot;
use kit::components::{Icon, Modal};
use kit::i18n::ShellWords;
use kit::viewer::may_operate;
use leptos::prelude::*;

use super::dialog::{Action, dialogs, input};
use super::links;
use crate::i18n::ClusterWords;
use crate::i18n::switches::{self, SwitchWords};

const DIALOGS: &[Action] =
    &[Action::Drain, Action::CancelDrain, Action::Deactivate, Action::Reactivate, Action::MarkGone];

/// The operator actions available in the agent's current state.
fn available_actions(agent: &AgentRow) -> Vec<Action> {
    let settings = &agent.switches;
    let (is_draining, has_window) = (settings.drain.is_some(), settings.window.is_some());
    let is_drainable = !matches!(agent.state, AgentState::Drained | AgentState::Unreachable);
    let all = [
        (Action::Drain, is_drainable && !is_draining && !has_window),
        (Action::CancelDrain, is_draining),
        (Action::Deactivate, !settings.is_deactivated),
        (Action::Reactivate, settings.is_deactivated && !is_draining),
        (Action::AddWindow, !has_window),
        (Action::MarkGone, true),
    ];
    let available =
        all.into_iter().filter(|(_, applies)| *applies && agent.state != AgentState::Gone);
    available.map(|(action, _)| action).collect()
}

/// Links that open the dialogs for the agent's available actions. Each link has the CSS class `class`.
pub(super) fn action_links(agent: Memo<AgentRow>, class: &'static str) -> AnyView {
    let modal = Modal::here();
    let offered = Memo::new(move |_| {
        agent.with(|agent| {
            (agent.id.clone(), agent.switches.machine.key(), available_actions(agent))
        })
    });
    let all = move || {
        let (id, machine, actions) = offered.get();
        let link = |action: Action| {
            let href = match action {
                // Open this dialog on the agent's page, which has the task list and shows the drain's progress.
                Action::Drain => Signal::stored(format!("{}?modal=drain", links::agent(&id))),
                Action::AddWindow => Signal::stored(format!(
                    "/ui/maintenance?modal=add-window&subject={}",
                    escape(&machine)
                )),
                _ => action.href(modal, &id),
            };
            action.link(href, class)
        };
        actions.into_iter().filter_map(link).collect::<Vec<_>>()
    };
    all.into_any()
}

/// The menu at the end of an agent's row.
pub(super) fn menu(agent: Memo<AgentRow>) -> Option<AnyView> {
    let anchor = move || agent.with_untracked(|agent| format!("menu-{}", agent.id));
    let label =
        agent.with_untracked(|agent| format!("{}: {}", SwitchWords::here().actions, agent.host));
    may_operate().then(|| {
        view! {
            <button type="button" class="btn quiet icon sm" aria-label=label popovertarget=anchor() style=format!("anchor-name:--{}", anchor()) data-testid="row-menu">
                <Icon name="more"/>
            </button>
            <div class="menu" popover="auto" id=anchor() style=format!("position-anchor:--{}", anchor())>{action_links(agent, "")}</div>
        }
        .into_any()
    })
}

/// Shows the agent's drain progress and its maintenance window, each in its own element. The `class` argument sets the
/// CSS class of both elements.
pub(super) fn notes(agent: Memo<AgentRow>, class: &'static str) -> AnyView {
    let (lang, maintenance) = (Boot::here().lang, ShellWords::here().maintenance);
    let drain = move || {
        let text = agent
            .with(|agent| Some(switches::draining(lang, agent.tasks, agent.switches.drain?)))?;
        Some(view! { <p class=class data-testid="drain-note">{text}</p> })
    };
    let window = move || {
        let text = switches::period(lang, agent.with(|agent| agent.switches.window)?);
        Some(
            view! { <p class=class data-testid="window-note"><a href="/ui/maintenance">{maintenance}</a>" "{text}</p> },
        )
    };
    (drain, window).into_any()
}

/// The action dialogs for the agent list.
pub(super) fn list_dialogs(rows: Memo<Vec<AgentRow>>) -> AnyView {
    dialogs(DIALOGS, move |action, id| {
        rows.with(|rows| {
            rows.iter().find(|row| row.id == id && action != Action::Drain).map(agent_field)
        })
    })
}

/// The action dialogs for an agent's page.
pub(super) fn page_dialogs(detail: Memo<AgentDetail>) -> AnyView {
    dialogs(DIALOGS, move |action, _| {
        let detail = detail.get();
        let more = (action == Action::Drain).then(|| drain_fields(&detail));
        Some((agent_field(&detail.agent), more).into_any())
    })
}

fn agent_field(agent: &AgentRow) -> AnyView {
    view! {
        <input type="hidden" name="agent" value=agent.id.clone()/>
        <p><b>{agent.host.clone()}</b>" "<span class="muted mono">{agent.address.clone()}</span></p>
    }
    .into_any()
}

fn drain_fields(detail: &AgentDetail) -> AnyView {
    let words = SwitchWords::here();
    let moved = switches::moved_within(Boot::here().lang, detail.drain_timeout_ms);
    let nothing = detail.tasks.is_empty().then_some(ClusterWords::here().no_active_tasks);
    view! {
        <div class="field" data-testid="drain-preview">
            {affected(detail, true, moved)}
            {affected(detail, false, words.killed_at_once.to_owned())}
            {nothing}
        </div>
        {input("grace", "number", words.grace, String::new(), words.grace_hint)}
        <label class="check"><input type="checkbox" name="gone" value="true"/>{words.gone_afterwards}</label>
    }
    .into_any()
}

/// Counts the tasks that a drain would move (if `is_moved` is set) or kill (otherwise). The counts are grouped by app
/// or task name.
fn affected(detail: &AgentDetail, is_moved: bool, heading: String) -> Option<AnyView> {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for task in &detail.tasks {
        if detail.moving_frameworks.contains(&task.framework_id) == is_moved {
            *counts
                .entry(app_of_task(&task.id).unwrap_or_else(|| task.name.clone()))
                .or_default() += 1;
        }
    }
    let items: Vec<_> = counts
        .into_iter()
        .map(|(name, count)| view! { <li>{format!("{name} × {count}")}</li> })
        .collect();
    (!items.is_empty()).then(|| {
        view! { <p class="lbl">{heading}</p><ul class="mono killed">{items}</ul> }.into_any()
    })
}
