//! The page's title.

use leptos::prelude::*;
use leptos::text_prop::TextProp;
use leptos_meta::Title;

/// Sets the title of the browser tab.
#[component]
pub fn PageTitle(
    /// The page's own part of the title.
    #[prop(into)]
    text: TextProp,
) -> impl IntoView {
    // Read the text now, while its signals still exist. The server writes the title after rendering, and may take it
    // from an earlier pass that only discovered what data to load. By then, that pass's signals have been disposed.
    // It also writes the title without escaping it, and titles contain names that anybody can choose.
    #[cfg(feature = "ssr")]
    let text =
        untrack(|| TextProp::from(text.get().as_str().replace('&', "&amp;").replace('<', "&lt;")));
    view! { <Title text/> }
}
