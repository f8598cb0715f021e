//! Deployments in progress: their steps, their progress, and what is blocking them.

use console_data::{ActionRow, ChangeKind, DeploymentRow};
use kit::boot::Boot;
use kit::components::{Concerns, CopyButton, Icon, TimeAgo};
use leptos::prelude::*;

use super::controls::{Controls, Waits};
use apps_kit::i18n::AppWords;
use apps_kit::i18n::DeploymentWords;
use apps_kit::i18n::deployments;
use apps_kit::i18n::phrases;
use apps_kit::step_bar::{StepBar, StepState, step_states};
use apps_kit::urls;

/// Renders an `article` element for each running deployment.
#[component]
pub(super) fn Running(rows: Memo<Vec<DeploymentRow>>) -> impl IntoView {
    let keys = move || rows.with(|rows| rows.iter().map(|row| row.id.clone()).collect::<Vec<_>>());
    let row = move |id: String| {
        let row_id = id.clone();
        let row = Memo::new(move |last: Option<&DeploymentRow>| {
            rows.with(|rows| rows.iter().find(|row| row.id == row_id).cloned())
                .or_else(|| last.cloned())
                .unwrap_or_default()
        });
        view! { <article class="dep" data-testid="row" data-key=id><Deployment row=row/></article> }
    };
    view! { <For each=keys key=Clone::clone children=row/> }
}

#[component]
fn Deployment(row: Memo<DeploymentRow>) -> impl IntoView {
    let lang = Boot::here().lang;
    let id = Memo::new(move |_| row.with(|row| row.id.clone()));
    let apps = Memo::new(move |_| row.with(|row| row.apps.clone()));
    let apps = move || {
        let links = apps
            .get()
            .into_iter()
            .map(|app| view! { <a class="app" href=urls::app(&app)>{app.clone()}</a>" " });
        links.collect_view()
    };
    let actions = Memo::new(move |_| row.with(current_actions));
    let badges = move || {
        let badges = actions.get().into_iter().map(|action| {
            view! { <span class="badge warn"><Icon name="half"/>{deployments::action(lang, &action)}</span>" " }
        });
        badges.collect_view()
    };
    let concerns = Memo::new(move |_| row.with(|row| row.concerns.clone()));
    let changes = Memo::new(move |_| row.with(|row| row.changes.clone()));
    let changes = move || {
        let descriptions =
            changes.get().into_iter().filter(|change| change.kind != ChangeKind::Created);
        let descriptions: Vec<String> =
            descriptions.map(|change| deployments::change(lang, &change)).collect();
        (!descriptions.is_empty())
            .then(|| view! { <p class="muted changes" data-testid="changes">{descriptions.join("; ")}</p> })
    };
    let progress = move || {
        row.with(|row| {
            let steps = u32::try_from(row.steps.len()).unwrap_or(u32::MAX);
            phrases::progress(lang, row.current_step.saturating_sub(1), steps)
        })
    };
    view! {
        <div class="top">
            {apps}
            {badges}
            <span class="kid dim" title=id data-testid="cell-id">
                <a href=move || id.with(|id| urls::deployment(id))>{move || id.with(|id| urls::short(id).to_owned())}</a>
                <CopyButton text=id/>
            </span>
            <span class="grow"></span>
            <span class="dim">{progress}</span>
            <span class="strong"><TimeAgo at=Signal::derive(move || row.with(|row| Some(row.started_ms)))/></span>
            <div class="row controls"><Controls row=row/></div>
        </div>
        {changes}
        <StepBar deployment=row/>
        <Steps row=row/>
        <Waits row=row/>
        <h2 class="sr" hidden=move || concerns.with(Vec::is_empty)>{DeploymentWords::here().held_up}</h2>
        <Concerns concerns=concerns/>
    }
}

/// The distinct action types in the current step.
fn current_actions(row: &DeploymentRow) -> Vec<String> {
    let current = (row.current_step as usize).checked_sub(1).and_then(|index| row.steps.get(index));
    let mut names: Vec<String> =
        current.into_iter().flatten().map(|action| action.action.clone()).collect();
    names.dedup();
    names
}

#[component]
fn Steps(row: Memo<DeploymentRow>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let line = move |action: &ActionRow| {
        view! { <span class="d">{action.app.clone()}" · "{phrases::action_progress(lang, action)}</span> }
    };
    let steps = move || {
        let row = row.get();
        let step_states = step_states(&row);
        let steps = row.steps.iter().zip(step_states).map(|(actions, step_state)| {
            let mut names: Vec<_> =
                actions.iter().map(|action| deployments::action(lang, &action.action)).collect();
            names.dedup();
            let name = names.join(", ");
            let head = match step_state {
                StepState::Done => {
                    view! { <span class="t is-ok"><Icon name="ok"/>{name}</span> }.into_any()
                }
                StepState::Current(_) | StepState::Stuck(_) => {
                    view! { <span class="t"><span class="sash">{name}</span></span> }.into_any()
                }
                StepState::Ahead => {
                    view! { <span class="t muted"><Icon name="dash"/>{name}</span> }.into_any()
                }
            };
            let is_current = matches!(step_state, StepState::Current(_) | StepState::Stuck(_));
            let lines = match step_state {
                StepState::Done => view! { <span class="d">{words.step_done}</span> }.into_any(),
                StepState::Ahead => {
                    view! { <span class="d muted">{words.step_next}</span> }.into_any()
                }
                StepState::Current(_) | StepState::Stuck(_) => {
                    actions.iter().map(line).collect_view().into_any()
                }
            };
            view! { <li aria-current=is_current.then_some("step")>{head}{lines}</li> }
        });
        steps.collect_view()
    };
    view! { <ol class="steps">{steps}</ol> }
}
