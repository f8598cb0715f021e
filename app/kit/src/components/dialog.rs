//! A dialog that is modal when JavaScript is available, and is shown inline otherwise.

mod focus;
mod unsaved;

use leptos::ev::KeyboardEvent;
use leptos::html;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast as _;
use leptos_router::hooks::use_location;

use crate::components::Icon;
use crate::components::account::SessionNotice;
use crate::components::modal::without_dialog;
use crate::components::outage::OutageNotice;
use crate::i18n::ShellWords;

pub use focus::{focus_on, return_focus};
pub use unsaved::keep_unsaved;

/// A dialog that is open as long as it is rendered. `on_close` is called when the user asks to close it.
///
/// Ctrl+Enter or ⌘+Enter submits the dialog's form. On close, focus returns to the previously focused element.
#[component]
pub fn Dialog(
    #[prop(into)] title: Signal<String>,
    /// CSS class for the width: `small` or `wide`.
    size: &'static str,
    /// Called when the user presses Esc or clicks the close button.
    on_close: Callback<()>,
    /// Additional content of the header, next to the title.
    #[prop(optional, into)]
    head: Option<ViewFn>,
    /// Body and footer.
    children: Children,
) -> impl IntoView {
    let words = ShellWords::here();
    let dialog_ref = NodeRef::<html::Dialog>::new();
    let location = use_location();
    let page = move || without_dialog(&location.pathname.get(), &location.search.get());
    return_focus();
    #[cfg(feature = "hydrate")]
    Effect::new(move |_| {
        if let Some(dialog) = dialog_ref.get() {
            // The server renders the dialog with the `open` attribute, so that it is visible without JavaScript. Remove
            // the attribute, because `showModal` fails on a dialog that is already open.
            let active = document().active_element().filter(|active| dialog.contains(Some(active)));
            let _ = dialog.remove_attribute("open");
            let _ = dialog.show_modal();
            // Somebody who began to type before hydration stays in their field.
            if let Some(field) =
                active.as_ref().and_then(|active| active.dyn_ref::<web_sys::HtmlElement>())
            {
                let _ = field.focus();
            }
        }
    });
    let on_keydown = move |event: KeyboardEvent| match event.key().as_str() {
        // During IME composition (for example, of Chinese text), let the input method handle Esc and Enter.
        _ if event.is_composing() => {}
        "Escape" => {
            event.prevent_default();
            on_close.run(());
        }
        "Enter" if event.ctrl_key() || event.meta_key() => {
            event.prevent_default();
            submit(dialog_ref);
        }
        _ => {}
    };
    view! {
        <dialog
            node_ref=dialog_ref
            class=format!("dialog modal {size}")
            open=true
            aria-labelledby="dialog-title"
            data-testid="dialog"
            on:keydown=on_keydown
        >
            <header>
                <h2 id="dialog-title">{title}</h2>
                <span class="grow"></span>
                {head.map(|head| head.run())}
                <a class="btn quiet icon sm unscripted" href=page aria-label=words.close data-testid="dialog-leave"><Icon name="x"/></a>
                <button
                    type="button"
                    class="btn quiet icon sm scripted"
                    aria-label=words.close
                    on:click=move |_| on_close.run(())
                >
                    <Icon name="x"/>
                </button>
            </header>
            <SessionNotice/>
            <OutageNotice/>
            {children()}
        </dialog>
    }
}

/// What the open dialog's form would submit for the field `name`; empty if nothing. Only the browser may call this.
pub fn dialog_field(name: &str) -> String {
    let value = || {
        let form = document().query_selector("dialog .dialog-form").ok()??;
        web_sys::FormData::new_with_form(form.dyn_ref()?).ok()?.get(name).as_string()
    };
    value().unwrap_or_default()
}

#[cfg(feature = "hydrate")]
fn submit(dialog_ref: NodeRef<html::Dialog>) {
    let form = dialog_ref.get_untracked().and_then(|dialog| dialog.query_selector("form").ok()?);
    if let Some(form) = form.and_then(|form| form.dyn_into::<web_sys::HtmlFormElement>().ok()) {
        let _ = form.request_submit();
    }
}

#[cfg(not(feature = "hydrate"))]
fn submit(_place: NodeRef<html::Dialog>) {}
