//! The column of use in a list: CPU above memory, each as a small curve and its present value.

use console_data::{Spark, Used};
use leptos::prelude::*;

use super::geometry;
use crate::components::Icon;
use crate::format;
use crate::i18n::usage::UseWords;

/// The head. `sorting` gives the address that sorts by a column and, if the list is sorted by it, whether it descends.
pub fn use_head(sorting: Callback<&'static str, (String, Option<bool>)>) -> AnyView {
    let words = UseWords::here();
    let [cpus, mem] = Used::COLUMNS.map(|column| Memo::new(move |_| sorting.run(column)));
    let link = |sorting: Memo<(String, Option<bool>)>, label: &'static str| {
        let arrow = move || {
            sorting
                .get()
                .1
                .map(|descends| view! { <Icon name=if descends { "sortd" } else { "sortu" }/> })
        };
        view! { <a href=move || sorting.get().0 class:on=move || sorting.get().1.is_some() data-noscroll="">{label}{arrow}</a> }
    };
    let order = move || {
        cpus.get()
            .1
            .or(mem.get().1)
            .map(|descends| if descends { "descending" } else { "ascending" })
    };
    view! { <th scope="col" class="used" aria-sort=order data-testid="head-used">{link(cpus, words.cpu_used)}{link(mem, words.memory_used)}</th> }
        .into_any()
}

/// A small curve and its present value.
pub fn spark(spark: &Spark, text: fn(f64) -> String) -> AnyView {
    let curve: Vec<_> = spark.percents.iter().map(|it| it.map(f64::from)).collect();
    let path = geometry::line(&curve, 100.0);
    // The curve ends at the right edge, however short it is.
    let frame = format!(
        "{} 0 {} 100",
        curve.len().cast_signed() - Spark::STEPS.cast_signed(),
        Spark::STEPS - 1
    );
    let value = spark.now.map_or_else(|| "-".to_owned(), text);
    view! { <span><svg class="spark" class:none=curve.is_empty() viewBox=frame preserveAspectRatio="none" aria-hidden="true"><path d=path/></svg>{value}</span> }.into_any()
}

/// The cell.
pub fn use_cell(used: Memo<Option<Used>>) -> AnyView {
    let words = UseWords::here();
    let lines = move || {
        used.get().map(|it| {
            [
                spark(&it.cpus, |cpus| format!("{} CPU", format::number(cpus))),
                spark(&it.mem, format::mebibytes),
            ]
        })
    };
    view! { <td class="used" data-l=words.title data-testid="cell-used">{lines}</td> }.into_any()
}
