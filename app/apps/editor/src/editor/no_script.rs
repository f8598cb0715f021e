//! The editor's fallback for browsers without JavaScript: either a plain text area, or a `curl` command to run instead.

use kit::components::{Command, FormFields};
use leptos::prelude::*;

use super::Purpose;
use crate::i18n::EditorWords;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;

/// Shown instead of the form and buttons when JavaScript is disabled. A job is submitted in these fields in any case.
#[component]
pub(super) fn NoScriptFallback(
    purpose: Purpose,
    /// The id and the version of a job that exists.
    stored_job: Option<(String, String)>,
    definition: Memo<String>,
    /// The request as a `curl` command.
    command: Signal<String>,
) -> impl IntoView {
    let words = AppWords::here();
    let fields = stored_job
        .map(|(id, version)| vec![("subject".to_owned(), id), ("version".to_owned(), version)]);
    let form = |name: &'static str, button: &'static str| {
        view! {
            <FormFields fields=fields.unwrap_or_default()/>
            <textarea class="in code" name=name rows="16" spellcheck="false" aria-label=words.json_label prop:value=definition>
                {definition.get_untracked()}
            </textarea>
            <p><button type="submit" class="btn primary">{button}</button></p>
        }
        .into_any()
    };
    let by_hand = |command: Signal<String>| {
        view! { <p>{words.no_script_action}</p><Command text=command/> }.into_any()
    };
    let fallback = match purpose {
        Purpose::Create => form("definition", FormWords::here().create_app),
        Purpose::CreateJob => form("json", EditorWords::here().create_job),
        Purpose::EditJob => form("json", EditorWords::here().save_job),
        Purpose::Compose => by_hand("ekiden deploy compose.yaml".to_owned().into()),
        Purpose::Edit | Purpose::Apply => by_hand(command),
    };
    view! { <div class="unscripted by-hand">{fallback}</div> }
}
