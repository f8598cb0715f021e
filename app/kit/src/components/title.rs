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
    // On the server, evaluate `text` now rather than when the title is written. The title is written only after
    // rendering has finished, and it may come from an earlier render pass. By then, the signals that `text` reads may
    // have been disposed of.
    //
    // Also escape the text. Titles contain names chosen by users, and the server writes titles into the HTML verbatim.
    #[cfg(feature = "ssr")]
    let text =
        untrack(|| TextProp::from(text.get().as_str().replace('&', "&amp;").replace('<', "&lt;")));
    view! { <Title text/> }
}
