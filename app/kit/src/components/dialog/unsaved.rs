//! Protects unsaved input in a dialog.

use leptos::prelude::*;

/// Calls `ask` when the user presses Back while the dialog has unsaved input. If the user reloads or closes the tab,
/// the browser shows its own prompt. Returns a callback that closes the dialog without asking.
///
/// A page cannot block the Back button. So once there is unsaved input, this function pushes an extra history entry
/// that has the same URL. Pressing Back then pops only that entry, and the dialog stays open.
pub fn keep_unsaved(
    is_unsaved: Memo<bool>,
    ask: Callback<()>,
    close: Callback<()>,
) -> Callback<()> {
    #[cfg(feature = "hydrate")]
    return browser::keep_unsaved(is_unsaved, ask, close);
    #[cfg(not(feature = "hydrate"))]
    {
        let _ = (is_unsaved, ask);
        close
    }
}

#[cfg(feature = "hydrate")]
mod browser {
    use leptos::ev;
    use leptos::prelude::*;
    use leptos::wasm_bindgen::JsValue;

    pub(super) fn keep_unsaved(
        is_unsaved: Memo<bool>,
        ask: Callback<()>,
        close: Callback<()>,
    ) -> Callback<()> {
        let has_entry = StoredValue::new(false);
        let is_leaving = StoredValue::new(false);
        let add_entry = move || {
            let history = window().history();
            let added = history.and_then(|history| history.push_state(&JsValue::NULL, ""));
            has_entry.set_value(added.is_ok());
        };
        Effect::new(move |_| {
            if is_unsaved.get() && !has_entry.get_value() {
                add_entry();
            }
        });
        let back = window_event_listener(ev::popstate, move |_| {
            if !has_entry.get_value() {
                return;
            }
            has_entry.set_value(false);
            if is_leaving.get_value() || !is_unsaved.get_untracked() {
                close.run(());
            } else {
                add_entry();
                ask.run(());
            }
        });
        let unload = window_event_listener(ev::beforeunload, move |event| {
            if is_unsaved.get_untracked() && !is_leaving.get_value() {
                event.prevent_default();
            }
        });
        on_cleanup(move || {
            back.remove();
            unload.remove();
        });
        Callback::new(move |()| {
            is_leaving.set_value(true);
            // First remove the extra entry that we added to the browser history. Otherwise the Back button would reopen
            // the dialog.
            let went_back = has_entry.get_value()
                && window().history().is_ok_and(|history| history.back().is_ok());
            if !went_back {
                close.run(());
            }
        })
    }
}
