//! Selecting apps in the list, and the buttons that act on them.
//!
//! The selection is stored by app id, so it survives row updates. Actions apply only to visible rows.

use std::collections::BTreeSet;

use console_data::{AppRow, Read as _, escape, query_pairs};
use kit::boot::Boot;
use kit::components::Modal;
use leptos::ev::MouseEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;

use super::current_query;
use apps_kit::api::batch::Operation;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::folders::{self, FolderWords};
use apps_kit::i18n::instances;

/// HTML id of the form that the checkboxes belong to. Without JavaScript, submitting the form opens the dialog that
/// acts on the selected apps.
const FORM: &str = "selection";

/// Ids of the selected apps.
pub(super) type Selection = RwSignal<BTreeSet<String>>;

/// The checkbox of a row.
#[component]
pub(super) fn Checkbox(id: Memo<String>, selection: Selection) -> impl IntoView {
    let label = folders::select(Boot::here().lang, &id.get_untracked());
    let is_on = move || selection.with(|selection| selection.contains(&id.get()));
    let toggle = move |event| {
        if event_target_checked(&event) {
            selection.write().insert(id.get_untracked());
        } else {
            selection.write().remove(&id.get_untracked());
        }
    };
    view! {
        <label class="tick">
            <input type="checkbox" form=FORM name="app" value=id aria-label=label data-testid="select" prop:checked=is_on on:change=toggle/>
        </label>
    }
}

/// The toolbar above the table, with actions for the selected apps.
#[component]
pub(super) fn BulkBar(rows: Memo<Vec<AppRow>>, selection: Selection) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let query = current_query();
    let shown: Memo<BTreeSet<String>> =
        Memo::new(move |_| rows.with(|rows| rows.iter().map(|row| row.id.clone()).collect()));
    let apps: Memo<BTreeSet<String>> =
        Memo::new(move |_| shown.get().intersection(&selection.get()).cloned().collect());
    let has_selection = move || !apps.with(BTreeSet::is_empty);
    let is_all_selected = move || has_selection() && apps.get() == shown.get();
    let select_all = move |event| {
        let is_on = event_target_checked(&event);
        selection.set(if is_on { shown.get_untracked() } else { BTreeSet::new() });
    };
    let count =
        move || has_selection().then(|| instances::selected(lang, apps.with(BTreeSet::len)));
    let filters = move || {
        let pairs: Vec<_> = query_pairs(&query.get().to_query()).collect();
        pairs
            .into_iter()
            .map(|(name, value)| view! { <input type="hidden" name=name value=value/> })
            .collect_view()
    };
    view! {
        <form class="bulk of-apps" class:on=has_selection id=FORM method="get" action="/ui/apps" hidden=move || shown.with(BTreeSet::is_empty)>
            {filters}
            <label class="check scripted">
                <input type="checkbox" data-testid="select-all" prop:checked=is_all_selected on:change=select_all/>
                {FolderWords::here().select_all}
            </label>
            <span class="strong grow" role="status" data-testid="selected">{count}</span>
            <span class="row">
                <BulkButton operation=Operation::RestartApps label=words.restart apps=apps/>
                <BulkButton operation=Operation::ScaleApps label=words.scale apps=apps/>
                <BulkButton operation=Operation::SuspendApps label=words.suspend apps=apps/>
                <BulkButton operation=Operation::DestroyApps label=words.destroy apps=apps/>
            </span>
        </form>
    }
}

#[component]
fn BulkButton(
    operation: Operation,
    label: &'static str,
    apps: Memo<BTreeSet<String>>,
) -> impl IntoView {
    let modal = Modal::here();
    let navigate = use_navigate();
    let name = operation.name();
    let open = move |event: MouseEvent| {
        event.prevent_default();
        let mut url = untrack(|| modal.href(name, ""));
        url.extend(apps.get_untracked().iter().map(|app| format!("&app={}", escape(app))));
        navigate(&url, NavigateOptions { scroll: false, ..NavigateOptions::default() });
    };
    let class = if operation == Operation::DestroyApps { "btn sm danger" } else { "btn sm" };
    let is_disabled = move || apps.with(BTreeSet::is_empty);
    view! {
        <button type="submit" name="modal" value=name class=class data-testid=format!("btn-{name}") prop:disabled=is_disabled on:click=open>{label}</button>
    }
}
