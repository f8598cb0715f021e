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
    // On the server, evaluate the text now. The title is written only after rendering, and may come from an earlier
    // render pass. By then, the signals used in the text may have been disposed. Also escape the text, because titles
    // contain user-chosen names and the server writes them into the HTML verbatim.
    #[cfg(feature = "ssr")]
    let text =
        untrack(|| TextProp::from(text.get().as_str().replace('&', "&amp;").replace('<', "&lt;")));
    view! { <Title text/> }
}
