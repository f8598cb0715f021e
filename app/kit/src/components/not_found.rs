//! The page for unknown addresses, and the HTTP status of a page that has no data.

use leptos::prelude::*;

use crate::components::{HomeLink, PageTitle};
use crate::i18n::ShellWords;

/// Page for unknown URLs.
#[component]
pub fn NotFound() -> impl IntoView {
    let words = ShellWords::here();
    #[cfg(feature = "ssr")]
    set_response_status(&crate::backend::ConsoleError::NotFound { what: String::new() });
    view! {
        <PageTitle text=words.not_found_title/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty"><h1>{words.not_found_title}</h1><p>{words.not_found_text}</p><HomeLink/></section>
            </main>
        </div>
    }
}

/// Sets the HTTP status of the page according to the error.
#[cfg(feature = "ssr")]
pub fn set_response_status(error: &crate::backend::ConsoleError) {
    use crate::backend::ConsoleError;
    use leptos_axum::ResponseOptions;

    let Some(response) = use_context::<ResponseOptions>() else { return };
    let status = match error {
        ConsoleError::NotFound { .. } => 404_u16,
        ConsoleError::Refused { .. } => 400,
        ConsoleError::Forbidden { .. } => 403,
        // These errors may be temporary. The page shows a notice and retries, so its HTTP status stays 200.
        ConsoleError::Unavailable { .. } | ConsoleError::Late | ConsoleError::Offline { .. } => {
            return;
        }
    };
    if let Ok(status) = status.try_into() {
        response.set_status(status);
    }
}
