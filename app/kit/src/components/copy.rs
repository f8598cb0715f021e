//! A button that copies text to the clipboard.
//!
//! Browsers offer the clipboard API only on localhost or over HTTPS, but the consoles are usually opened remotely over
//! plain HTTP. The fallback selects the text in a temporary field and copies it with the older `execCommand`.

use leptos::ev::MouseEvent;
use leptos::prelude::*;

use crate::components::Icon;
use crate::i18n::ShellWords;

/// A button that copies `text`. It is visible only while the row that contains it is hovered or focused.
#[component]
pub fn CopyButton(
    /// The text to copy.
    #[prop(into)]
    text: Signal<String>,
    /// Accessible name of the button; "Copy ID" by default.
    #[prop(optional)]
    label: Option<&'static str>,
) -> impl IntoView {
    let words = ShellWords::here();
    let label = label.unwrap_or(words.copy_id);
    let done = RwSignal::new(false);
    let hint = words.copy_by_hand;
    let press = move |event: MouseEvent| copy(text.get_untracked(), &event, done, hint);
    let current_label = move || if done.get() { words.copied } else { label };
    view! {
        <button type="button" class="copy" aria-label=current_label title=current_label on:click=press>
            <Icon name=Signal::derive(move || if done.get() { "ok" } else { "copy" })/>
        </button>
    }
}

#[cfg(feature = "hydrate")]
use browser::copy;

#[cfg(not(feature = "hydrate"))]
fn copy(_text: String, _event: &MouseEvent, _done: RwSignal<bool>, _hint: &'static str) {}

#[cfg(feature = "hydrate")]
mod browser {
    use std::time::Duration;

    use leptos::ev::MouseEvent;
    use leptos::prelude::*;
    use leptos::wasm_bindgen::closure::Closure;
    use leptos::wasm_bindgen::{JsCast, JsValue};
    use wasm_bindgen_futures::JsFuture;
    use web_sys::{Clipboard, HtmlDocument, HtmlElement, HtmlTextAreaElement};

    /// How long the button shows that the text was copied.
    const CONFIRMATION_DURATION: Duration = Duration::from_millis(1500);

    /// Copies the text by whichever method the browser allows. If none works, `hint` explains how to copy manually.
    pub(super) fn copy(text: String, event: &MouseEvent, done: RwSignal<bool>, hint: &'static str) {
        let target = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
        let button = target.and_then(|target| target.closest("button").ok().flatten());
        let Some(button) = button.and_then(|button| button.dyn_into::<HtmlElement>().ok()) else {
            return;
        };
        leptos::task::spawn_local(async move {
            let is_copied = match clipboard() {
                Some(clipboard) => JsFuture::from(clipboard.write_text(&text)).await.is_ok(),
                None => false,
            };
            if is_copied || copy_selected(&text, &button, hint).unwrap_or(false) {
                done.try_set(true);
                set_timeout(
                    move || {
                        done.try_set(false);
                    },
                    CONFIRMATION_DURATION,
                );
            }
        });
    }

    /// The clipboard API, if this page may use it.
    fn clipboard() -> Option<Clipboard> {
        let clipboard = js_sys::Reflect::get(&window().navigator(), &"clipboard".into()).ok()?;
        clipboard.is_truthy().then(|| clipboard.unchecked_into())
    }

    /// Puts the text in a temporary field next to the button, then selects and copies it. The field goes next to the
    /// button because, while a dialog is open, only elements inside the dialog can receive focus. If the browser
    /// refuses to copy, the field stays until it loses focus, so that the user can copy the text manually.
    fn copy_selected(text: &str, button: &HtmlElement, hint: &str) -> Result<bool, JsValue> {
        let field: HtmlTextAreaElement = document().create_element("textarea")?.unchecked_into();
        field.set_class_name("copy-me");
        field.set_read_only(true);
        field.set_title(hint);
        field.set_attribute("aria-label", hint)?;
        field.set_value(text);
        button.insert_adjacent_element("afterend", &field)?;
        field.focus()?;
        field.select();
        let is_copied = document().unchecked_into::<HtmlDocument>().exec_command("copy")?;
        if is_copied {
            field.remove();
            button.focus()?;
        } else {
            let leftover = field.clone();
            let on_blur = Closure::once_into_js(move || leftover.remove());
            field.set_onblur(Some(on_blur.unchecked_ref()));
        }
        Ok(is_copied)
    }
}
