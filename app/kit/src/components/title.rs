//! The page's title.

use leptos::prelude::*;
use leptos::text_prop::TextProp;

use super::badges::Badges;

/// Sets the title of the browser tab, which begins with the number of alerts that ring.
#[component]
pub fn PageTitle(
    /// The page-specific part of the title.
    #[prop(into)]
    text: TextProp,
) -> impl IntoView {
    let badges = use_context::<Badges>();
    let title = move || match badges.and_then(|it| it.alerts.get()) {
        Some(count @ 1..) => format!("({count}) {} · Ekiden", text.get().as_str()),
        _ => format!("{} · Ekiden", text.get().as_str()),
    };
    // An effect ends with its page. The `Title` of `leptos_meta` does not: when one view is rebuilt into another, it
    // keeps the text for good, and later reads signals that have been disposed of.
    #[cfg(not(feature = "ssr"))]
    Effect::new(move |_| document().set_title(&title()));
    // The server writes the title after rendering, when the signals may be gone too. It writes it verbatim, and titles
    // contain names that users have chosen.
    #[cfg(feature = "ssr")]
    {
        let text = untrack(title).replace('&', "&amp;").replace('<', "&lt;");
        let _ = view! { <leptos_meta::Title text/> };
    }
}
