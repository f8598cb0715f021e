//! Usage bars, each labelled with its values.

use leptos::prelude::*;

use crate::format;

/// Shows how much of a resource is allocated, as numbers and as a bar.
#[component]
pub fn ResourceBar(
    /// The allocated amount as text.
    #[prop(into)]
    part: Signal<String>,
    /// The total as text.
    #[prop(into)]
    whole: Signal<String>,
    /// The allocated amount and the total as numbers in the same unit.
    #[prop(into)]
    values: Signal<(f64, f64)>,
) -> impl IntoView {
    let width = move || {
        let (part, whole) = values.get();
        format!("--v:{}", format::bar(part, whole))
    };
    view! {
        <div class="rb">
            <span>{part}" "<span class="muted">"/ "{whole}</span></span>
            <div class="bar"><i class="alloc" style=width></i></div>
        </div>
    }
}
