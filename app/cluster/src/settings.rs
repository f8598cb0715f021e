//! A read-only list of the master flags that are relevant to a page.

use leptos::prelude::*;

use crate::i18n::switches::SwitchWords;

/// Shows each setting with its label, flag and value.
pub(super) fn settings(all: Vec<(&'static str, &'static str, Memo<String>)>) -> AnyView {
    let items = all.into_iter().map(|(label, flag, value)| {
        view! { <div><dt class="muted">{label}" "<code>{flag}</code></dt><dd>{value}</dd></div> }
    });
    view! {
        <section class="panel" data-testid="settings">
            <div class="panel-head"><h2>{SwitchWords::here().settings}</h2></div>
            <dl class="panel-body settings">{items.collect_view()}</dl>
        </section>
    }
    .into_any()
}
