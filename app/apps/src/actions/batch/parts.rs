//! Components of the dialogs that act on a group or on the selected apps.

use console_data::GroupRow;
use kit::boot::Boot;
use kit::components::{Command, Icon};
use leptos::prelude::*;

use super::State;
use apps_kit::api::batch::{Batch, Down, Operation, Report};
use apps_kit::api::curl;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::folders::{self, FolderWords};
use apps_kit::i18n::phrases;

pub(super) fn title_and_question(operation: Operation) -> (&'static str, &'static str) {
    let words = FolderWords::here();
    match operation {
        Operation::NewGroup => (words.create_group, words.create_group_text),
        Operation::ScaleGroup => (words.scale_group, words.scale_group_text),
        Operation::SuspendGroup => (words.suspend_group, words.suspend_group_text),
        Operation::DestroyGroup => (words.destroy_group, words.destroy_group_text),
        Operation::RestartApps => (words.restart_apps, words.restart_apps_text),
        Operation::ScaleApps => (words.scale_apps, words.scale_apps_text),
        Operation::SuspendApps => (words.suspend_apps, words.suspend_apps_text),
        Operation::DestroyApps => (words.destroy_apps, words.destroy_apps_text),
    }
}

/// Shows the results when some or all of the requests have failed.
#[component]
pub(super) fn Failures(state: State) -> impl IntoView {
    move || {
        let report = state.report.get();
        let text = report.has_failures().then(|| report.text(state.lang, state.operation))?;
        Some(view! {
            <div class="banner danger" role="alert" tabindex="-1" data-testid="form-errors"><Icon name="warn"/><div class="grow lines">{text}</div></div>
        })
    }
}

/// Lists the apps or the group that will change when the dialog is submitted, and shows the number of affected apps.
#[component]
pub(super) fn Subjects(state: State, group: Memo<Option<GroupRow>>) -> impl IntoView {
    let due = Memo::new(move |_| {
        let subjects = state.batch.get_value().subjects.into_iter();
        state.report.with(|report| subjects.filter(|id| report.is_due(id)).collect::<Vec<_>>())
    });
    let names = move || due.get().into_iter().map(|id| view! { <li>{id}</li> }).collect_view();
    let count = move || {
        let text = if state.operation.is_bulk() {
            phrases::apps_in_groups(state.lang, due.with(Vec::len) as u64, 0)
        } else {
            let group = group.get().filter(|_| state.operation != Operation::NewGroup)?;
            folders::contents(state.lang, &group)
        };
        Some(view! { <b>{text}</b> })
    };
    view! { <div class="subjects" data-testid="subjects"><ul class="mono killed">{names}</ul>{count}</div> }
}

/// The input that the operation needs, if any.
#[component]
pub(super) fn Input(state: State) -> impl IntoView {
    let words = AppWords::here();
    let typed = state.typed;
    let batch = state.batch.get_value();
    let (label, mode) = match (state.operation, batch.confirmation()) {
        (_, Some(word)) => (phrases::type_to_confirm(state.lang, word), "text"),
        (Operation::NewGroup, _) => (words.name.to_owned(), "text"),
        (Operation::ScaleGroup, _) => (FolderWords::here().factor.to_owned(), "decimal"),
        (Operation::ScaleApps, _) => (words.instances.to_owned(), "numeric"),
        _ => return untrack(|| state.changes()).err().into_any(),
    };
    let prompt = label.clone();
    let problem = Memo::new(move |_| {
        state.changes().err().filter(|problem| *problem != prompt && !typed.with(String::is_empty))
    });
    view! {
        <div class="field">
            <label for="dialog-input">{label}</label>
            <input
                name="typed"
                id="dialog-input"
                class="in"
                data-testid="dialog-input"
                autofocus=true
                autocomplete="off"
                autocapitalize="none"
                inputmode=mode
                aria-describedby="dialog-help"
                aria-invalid=move || problem.with(Option::is_some).then_some("true")
                on:input=move |event| typed.set(event_target_value(&event))
            />
            <span class="help" id="dialog-help">{move || problem.get()}</span>
        </div>
    }
    .into_any()
}

/// The requests as `curl` commands, once the input is valid.
#[component]
pub(super) fn Commands(state: State) -> impl IntoView {
    let origin = Boot::here().origin;
    let text = Memo::new(move |_| {
        // A command that is copied must also work later.
        let down = Down { revision: String::new(), ..state.down.get() };
        let (batch, typed) = (Batch { down, ..state.batch.get_value() }, state.typed.get());
        let changes = batch.changes(state.lang, batch.confirmation().unwrap_or(&typed));
        let commands = changes.iter().flatten().map(|(_, change)| curl(&origin, change));
        commands.collect::<Vec<_>>().join("\n")
    });
    view! {
        <details class="by-command" hidden=move || text.with(String::is_empty)>
            <summary>{AppWords::here().by_command}</summary>
            <Command text=text/>
        </details>
    }
}

#[component]
pub(super) fn Buttons(state: State, title: &'static str, close: Callback<()>) -> impl IntoView {
    let (words, folder_words) = (AppWords::here(), FolderWords::here());
    let is_locked = move || state.report.with(Report::is_locked);
    let is_partial = move || state.operation.is_bulk() && state.report.with(Report::has_failures);
    let label = move || match (is_locked(), is_partial()) {
        (true, _) => folder_words.force,
        (false, true) => folder_words.retry,
        (false, false) => title,
    };
    // Requests cannot be cancelled once sent, so from then on the "Cancel" button reads "Close".
    let close_label =
        move || if state.is_busy.get() || is_partial() { words.close } else { words.cancel };
    let destroys = state.batch.with_value(|batch| batch.confirmation().is_some());
    let class = move || if destroys || is_locked() { "btn danger solid" } else { "btn primary" };
    // `disabled` is bound as a DOM property, not as an attribute. The server does not render properties, so the submit
    // button stays enabled in browsers without JavaScript.
    let is_disabled = move || state.is_busy.get() || state.changes().is_err();
    view! {
        <footer>
            <span class="grow"></span>
            <button type="button" class="btn scripted" data-testid="dialog-cancel" on:click=move |_| close.run(())>{close_label}</button>
            <button type="submit" class=class data-testid="dialog-confirm" prop:disabled=is_disabled>{label}</button>
        </footer>
    }
}
