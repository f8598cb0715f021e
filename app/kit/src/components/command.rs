//! A command to paste into a terminal.

use leptos::prelude::*;

use crate::components::CopyButton;
use crate::i18n::ShellWords;

/// Shows the command with a button that copies it.
#[component]
pub fn Command(#[prop(into)] text: Signal<String>) -> impl IntoView {
    let words = ShellWords::here();
    view! {
        <div class="curl">
            <pre class="code" data-testid="command">{text}</pre>
            <CopyButton text=text label=words.copy_command/>
        </div>
    }
}
