//! An agent's drain status, its maintenance status, and the actions that an operator can take on it. They are shown in
//! the agent list and on the agent's page.

use console_data::{AgentRow, AgentState, WhatIf, escape};
use kit::boot::Boot;
use kit::components::{Icon, Modal};
use kit::i18n::ShellWords;
use kit::viewer::may_operate;
use leptos::prelude::*;

use super::dialog::{Action, dialogs, input};
use super::{links, what_if};
use crate::i18n::switches::{self, SwitchWords};
use crate::i18n::what_if::WhatIfWords;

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
            let href = elsewhere(action, &id, &machine);
            action.link(href.map_or_else(|| action.href(modal, &id), Signal::stored), class)
        };
        actions.into_iter().filter_map(link).collect::<Vec<_>>()
    };
    all.into_any()
}

/// The address of an action's dialog, if that is on a page of its own.
fn elsewhere(action: Action, id: &str, machine: &str) -> Option<String> {
    match action {
        // The agent's page shows the drain's progress.
        Action::Drain => Some(format!("{}?modal=drain", links::agent(id))),
        Action::AddWindow => {
            Some(format!("/ui/maintenance?modal=add-window&subject={}", escape(machine)))
        }
        _ => None,
    }
}

/// Links to the actions that take the agent's tasks away, for a page without dialogs.
pub(super) fn leaving_links(agent: &AgentRow) -> AnyView {
    let link = |action: Action| {
        let href = elsewhere(action, &agent.id, &agent.switches.machine.key())?;
        action.link(Signal::stored(href), "btn")
    };
    available_actions(agent).into_iter().filter_map(link).collect::<Vec<_>>().into_any()
}

/// The menu at the end of an agent's row.
pub(super) fn menu(agent: Memo<AgentRow>) -> Option<AnyView> {
    let anchor = move || agent.with_untracked(|agent| format!("menu-{}", agent.id));
    let label =
        agent.with_untracked(|agent| format!("{}: {}", SwitchWords::here().actions, agent.name()));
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
    let zone = kit::components::zone_or_utc();
    let drain = move || {
        let text = agent.with(|agent| {
            Some(switches::draining(lang, agent.tasks, agent.switches.drain?, zone.get()))
        })?;
        Some(view! { <p class=class data-testid="drain-note">{text}</p> })
    };
    let window = move || {
        let text = switches::period(lang, agent.with(|agent| agent.switches.window)?, zone.get());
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

/// The action dialogs for an agent's page. `drain` is what a drain would do, once that is known.
pub(super) fn page_dialogs(agent: Memo<AgentRow>, drain: Memo<Option<WhatIf>>) -> AnyView {
    dialogs(DIALOGS, move |action, _| {
        let more = (action == Action::Drain).then(|| {
            if agent.with(|it| it.switches.window.is_none()) {
                return drain_fields(drain);
            }
            view! { <p class="banner warn"><Icon name="warn"/><a class="grow" href="/ui/maintenance">{SwitchWords::here().has_window}</a></p> }.into_any()
        });
        Some((agent.with(agent_field), more).into_any())
    })
}

fn agent_field(agent: &AgentRow) -> AnyView {
    let port = agent.address.strip_prefix(agent.name()).filter(|rest| rest.starts_with(':'));
    let address = port.map_or_else(|| format!(" {}", agent.address), str::to_owned);
    view! {
        <input type="hidden" name="agent" value=agent.id.clone()/>
        <p><b>{agent.name().to_owned()}</b><span class="muted">{address}</span></p>
    }
    .into_any()
}

/// The verdict comes before the inputs, so that it stays in view when the first of them takes the focus.
fn drain_fields(drain: Memo<Option<WhatIf>>) -> AnyView {
    let words = SwitchWords::here();
    let asking =
        || view! { <p class="banner verdict muted">{WhatIfWords::here().asking}</p> }.into_any();
    view! {
        <div role="status">{move || drain.with(|it| it.as_ref().map_or_else(asking, what_if::verdict))}</div>
        {input("grace", "number", words.grace, String::new(), words.grace_hint)}
        <label class="check"><input type="checkbox" name="gone" value="true"/>{words.gone_afterwards}</label>
        <div class="fates" data-testid="drain-preview">{move || drain.with(|it| it.as_ref().map(what_if::fates))}</div>
    }
    .into_any()
}
