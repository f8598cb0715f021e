//! The editor's fallback for browsers without JavaScript: either a plain text area, or a `curl` command to run instead.

use kit::components::{Command, FormFields};
use leptos::prelude::*;

use apps_common::i18n::AppWords;
use apps_common::i18n::FormWords;

/// Shown instead of the form and buttons when JavaScript is disabled.
#[component]
pub(super) fn NoScriptFallback(
    /// Whether the app is new.
    is_new: bool,
    /// The initial definition.
    definition: Memo<String>,
    /// The request as a `curl` command.
    command: Signal<String>,
) -> impl IntoView {
    let words = AppWords::here();
    let fallback = if is_new {
        view! {
            <FormFields fields=Vec::new()/>
            <textarea class="in code" name="definition" rows="16" spellcheck="false" aria-label=words.json_label>
                {definition.get_untracked()}
            </textarea>
            <p><button type="submit" class="btn primary">{FormWords::here().create_app}</button></p>
        }
        .into_any()
    } else {
        view! { <p>{words.no_script_action}</p><Command text=command/> }.into_any()
    };
    view! { <div class="unscripted by-hand">{fallback}</div> }
}
