//! Moves the keyboard focus as dialogs and other components open and close.

/// Remembers the focused element, and focuses it again after the calling component is removed.
#[cfg(feature = "hydrate")]
pub fn return_focus() {
    use leptos::prelude::{document, on_cleanup, set_timeout};
    use leptos::wasm_bindgen::JsCast as _;
    use send_wrapper::SendWrapper;
    use web_sys::HtmlElement;

    let Some(previous) = document().active_element() else { return };
    let Ok(previous) = previous.dyn_into::<HtmlElement>() else { return };
    let previous = SendWrapper::new(previous);
    on_cleanup(move || {
        // Restore the focus after cleanup, not during it. During cleanup the component is still in the DOM. If the
        // component is a modal dialog, no element outside the dialog can be focused yet.
        let restore = move || {
            let is_lost =
                document().active_element().is_none_or(|active| active.tag_name() == "BODY");
            if is_lost && previous.is_connected() {
                let _ = previous.focus();
            }
        };
        set_timeout(restore, std::time::Duration::ZERO);
    });
}

#[cfg(not(feature = "hydrate"))]
pub fn return_focus() {}

/// Waits until the page has rendered the latest change, then focuses the first element that `css` selects.
#[cfg(feature = "hydrate")]
pub fn focus_on(css: impl Into<String>) {
    use leptos::prelude::{document, set_timeout};
    use leptos::wasm_bindgen::JsCast as _;

    let css = css.into();
    let focus = move || {
        let found = document().query_selector(&css).ok().flatten();
        if let Some(element) = found.and_then(|node| node.dyn_into::<web_sys::HtmlElement>().ok()) {
            let _ = element.focus();
        }
    };
    set_timeout(focus, std::time::Duration::ZERO);
}

#[cfg(not(feature = "hydrate"))]
pub fn focus_on(_css: impl Into<String>) {}
