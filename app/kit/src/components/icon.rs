//! Icons from the sprite that is part of every page.

use leptos::prelude::*;

/// An icon. It is hidden from screen readers, because the text next to it has the same meaning.
#[component]
pub fn Icon(
    /// Name in the sprite, without the prefix `i-`.
    #[prop(into)]
    name: Signal<&'static str>,
) -> impl IntoView {
    view! {
        <svg class="i" aria-hidden="true">
            <use_ href=move || format!("#i-{}", name.get())/>
        </svg>
    }
}
