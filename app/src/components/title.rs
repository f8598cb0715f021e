//! The page's title.

use leptos::prelude::*;
use leptos::text_prop::TextProp;
use leptos_meta::Title;

/// Sets the title of the browser tab.
#[component]
pub fn PageTitle(
    /// The page-specific part of the title.
    #[prop(into)]
    text: TextProp,
) -> impl IntoView {
    // On the server, evaluate the text now. The title is written only after rendering and may come from an earlier
    // render pass, so the signals that the text reads may have been disposed by then. Also escape the text, because the
    // server writes it into the HTML verbatim and titles contain user-chosen names.
    #[cfg(feature = "ssr")]
    let text =
        untrack(|| TextProp::from(text.get().as_str().replace('&', "&amp;").replace('<', "&lt;")));
    view! { <Title text/> }
}
