//! The editor's messages: validation errors and the prompt to discard changes.

use kit::boot::Boot;
use kit::components::{Icon, focus_on, return_focus};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use wire::json_text::Mistake;

use super::draft::Draft;
use super::editing::Editing;
use crate::form::Issue;
use app_definition::{dropped, unknown};
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::definition::phrases;
use apps_kit::i18n::phrases::line_column;

/// Lists the errors that prevent the definition from being accepted.
#[component]
pub(super) fn Problems(editing: Editing, issues: Memo<Vec<Issue>>) -> impl IntoView {
    let words = FormWords::here();
    let draft = editing.draft;
    let is_locked = Memo::new(move |_| editing.is_locked());
    let has_issues = Memo::new(move |_| editing.shows_summary() && !issues.with(Vec::is_empty));
    let content = move || {
        if let Some(mistake) = draft.mistake.get() {
            view! { <SyntaxError draft=draft mistake=mistake/> }.into_any()
        } else if is_locked.get() {
            AppWords::here().locked.into_any()
        } else {
            let line = |issue: Issue| view! { <li><IssueLocation issue=issue.clone() is_json=draft.is_json.get()/>{issue.text}</li> };
            let lines = issues.get().into_iter().map(line).collect_view();
            let heading = if editing.is_outage() { words.unconfirmed } else { words.problem };
            view! { <b>{heading}</b><ul>{lines}</ul> }.into_any()
        }
    };
    let is_visible = Memo::new(move |_| draft.is_broken() || is_locked.get() || has_issues.get());
    move || {
        is_visible.get().then(|| {
            view! {
                <div class="alert">
                    <div class="banner danger" role="alert" data-testid="form-errors" tabindex="-1">
                        <Icon name="warn"/>
                        <div class="grow">{content}</div>
                    </div>
                </div>
            }
        })
    }
}

/// Asks about members that Marathon would ignore. They do not prevent sending, because the API accepts them too.
#[component]
pub(super) fn UnknownMembers(definition: Memo<String>) -> impl IntoView {
    let lang = Boot::here().lang;
    let lines = Memo::new(move |_| {
        definition.with(|text| {
            let unknown = unknown(text).into_iter().map(|it| phrases::unknown_member(lang, &it));
            let dropped = dropped(text).into_iter().map(|it| phrases::dropped_member(lang, it));
            dropped.chain(unknown).take(5).collect::<Vec<_>>()
        })
    });
    move || {
        let lines = lines.get();
        (!lines.is_empty()).then(|| {
            view! {
                <div class="alert">
                    <div class="banner warn" role="status" data-testid="unknown-members">
                        <Icon name="warn"/>
                        <ul class="grow">{lines.into_iter().map(|line| view! { <li>{line}</li> }).collect_view()}</ul>
                    </div>
                </div>
            }
        })
    }
}

/// Explains a JSON syntax error. If the error can be fixed automatically, also shows a button that fixes it.
#[component]
fn SyntaxError(draft: Draft, mistake: Mistake) -> impl IntoView {
    let words = FormWords::here();
    let lang = Boot::here().lang;
    let fix_button = untrack(|| draft.repaired()).map(|repaired| {
        let clean = move |_| {
            draft.text.set(repaired.clone());
            focus_on("[data-testid=json-editor]");
        };
        view! { <button type="button" class="btn sm" data-testid="btn-cure" on:click=clean>{words.clean_up}</button> }
    });
    let place = line_column(lang, mistake.line, mistake.column);
    view! {
        <b>{words.not_json}</b>
        <ul><li>{place}": "{phrases::not_json(lang, &mistake.kind)}</li></ul>
        {fix_button}
    }
}

/// Shows where an error is: a link to the field in form mode, or the path in JSON mode.
#[component]
fn IssueLocation(issue: Issue, is_json: bool) -> impl IntoView {
    let words = FormWords::here();
    match issue.place.filter(|_| !is_json) {
        Some(place) => {
            let focus = move |_| focus_on(format!("#{}", place.id()));
            view! { <button type="button" class="link" on:click=focus>{words.label(place)}</button>": " }.into_any()
        }
        None if issue.path == "/" => ().into_any(),
        None => view! { <code>{issue.path}</code>": " }.into_any(),
    }
}

/// Asks the user to confirm before unsaved changes are discarded.
#[component]
pub(super) fn Discard(is_asking: RwSignal<bool>, leave: Callback<()>) -> impl IntoView {
    move || is_asking.get().then(|| view! { <Question is_asking=is_asking leave=leave/> })
}

#[component]
fn Question(is_asking: RwSignal<bool>, leave: Callback<()>) -> impl IntoView {
    let words = FormWords::here();
    return_focus();
    focus_on("[data-testid=dialog-keep]".to_owned());
    let on_keydown = move |event: KeyboardEvent| {
        if event.key() == "Escape" {
            // Keep Esc from reaching the dialog, which would prompt again.
            event.prevent_default();
            event.stop_propagation();
            is_asking.set(false);
        }
    };
    view! {
        <div class="alert" role="alertdialog" aria-label=words.not_saved on:keydown=on_keydown>
            <div class="banner warn">
                <Icon name="warn"/>
                <div class="grow">{words.not_saved}</div>
                <button type="button" class="btn sm" data-testid="dialog-keep" on:click=move |_| is_asking.set(false)>{words.keep_editing}</button>
                <button type="button" class="btn sm danger" data-testid="dialog-discard" on:click=move |_| leave.run(())>{words.discard}</button>
            </div>
        </div>
    }
}
