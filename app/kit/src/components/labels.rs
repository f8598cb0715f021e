//! The labels of an app, as they stand beside its name.

use leptos::prelude::*;

/// An app may have thousands.
const SHOWN: usize = 20;

/// The first labels that are no settings, and how many more there are.
pub fn labels(all: &[String]) -> AnyView {
    let all = Vec::from_iter(all.iter().filter(|label| !console_data::is_setting(label)));
    let more = (all.len() > SHOWN).then(|| format!("+{}", all.len() - SHOWN));
    let shown = all.into_iter().take(SHOWN).cloned().chain(more);
    shown
        .map(|label| view! { " "<span class="label" title=label>{label.clone()}</span> })
        .collect_view()
        .into_any()
}
