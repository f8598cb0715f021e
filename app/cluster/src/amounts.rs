//! The card with resources beside the pages of agents, frameworks and executors.

use console_data::Amount;
use kit::format;
use leptos::prelude::*;

use crate::i18n::ClusterWords;

/// A card with one column of resources for each of `heads`.
#[component]
pub(super) fn AmountTable(heads: Vec<&'static str>, columns: Memo<Vec<Amount>>) -> impl IntoView {
    let words = ClusterWords::here();
    let line = move |label: &'static str, text: fn(Amount) -> String| {
        let cells = move || {
            columns.get().into_iter().map(|it| view! { <td>{text(it)}</td> }).collect_view()
        };
        view! { <tr><th scope="row">{label}</th>{cells}</tr> }
    };
    let heads = heads.into_iter().map(|head| view! { <th scope="col">{head}</th> }).collect_view();
    view! {
        <section class="side-card" data-testid="sidebar-resources">
            <h2>{words.resources}</h2>
            <table class="mini">
                <thead><tr><td></td>{heads}</tr></thead>
                <tbody>
                    {line(words.cpus, |amount| format::precise(amount.cpus))}
                    {line(words.gpus, |amount| format::precise(amount.gpus))}
                    {line(words.memory, |amount| format::mebibytes(amount.mem))}
                    {line(words.disk, |amount| format::mebibytes(amount.disk))}
                </tbody>
            </table>
        </section>
    }
}
