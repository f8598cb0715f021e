//! Handles a session that ends while a page is open.
//!
//! The browser is redirected to the sign-in page, and returns to the original page afterwards. A page that contains a
//! form stays open instead, so that no input is lost. Such a page asks the user to sign in from another tab.

#[cfg(feature = "hydrate")]
pub(crate) use browser::{address, has_ended, has_form, observe, with_proof};

/// Always false on the server, which renders pages only for valid sessions.
#[cfg(not(feature = "hydrate"))]
pub(crate) fn has_ended() -> bool {
    false
}

#[cfg(feature = "hydrate")]
mod browser {
    use console_data::escape;
    use leptos::prelude::*;
    use wasm_bindgen::prelude::wasm_bindgen;
    use wire::accounts::SIGN_IN_PAGE;

    #[wasm_bindgen]
    extern "C" {
        /// The URL of `path` with the proof that the session's cookie needs. `proof.js` defines it.
        #[wasm_bindgen(js_name = withProof)]
        pub(crate) fn with_proof(path: &str) -> String;
    }

    /// CSS selector for elements that may contain unsaved input.
    const FORMS: &str =
        "dialog[open] form, form[method=post] :is(textarea, input:not([type=hidden]))";

    thread_local! {
        static HAS_ENDED: ArcRwSignal<bool> = ArcRwSignal::new(false);
    }

    pub(crate) fn has_ended() -> bool {
        HAS_ENDED.with(|has_ended| has_ended.get())
    }

    /// Whether leaving the page could lose input.
    pub(crate) fn has_form() -> bool {
        !matches!(document().query_selector(FORMS), Ok(None))
    }

    /// The path and query of the page.
    pub(crate) fn address() -> String {
        let location = window().location();
        [location.pathname().unwrap_or_default(), location.search().unwrap_or_default()].concat()
    }

    /// Uses a response to update the session's state. Returns whether the user has to sign in.
    pub(crate) fn observe(response: &web_sys::Response) -> bool {
        // A 401 response to a console request includes `WWW-Authenticate` only if the server has no user accounts. Such
        // a server has no sign-in sessions, so a 401 with that header does not mean that a session has ended.
        let has_challenge = response.headers().has("WWW-Authenticate").unwrap_or(false);
        let is_ended = response.status() == 401 && !has_challenge;
        HAS_ENDED.with(|has_ended| {
            if response.status() < 500 && has_ended.get_untracked() != is_ended {
                has_ended.set(is_ended);
            }
        });
        if is_ended && !has_form() {
            let _ =
                window().location().replace(&format!("{SIGN_IN_PAGE}?next={}", escape(&address())));
        }
        is_ended
    }
}
