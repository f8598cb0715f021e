//! The cards in their grid, with the lines behind them. Tab and the arrow keys move among the cards.

use console_data::project::{Graph, ProjectPage, Wire, WireKind};
use kit::boot::Boot;
use kit::components::{Modal, focus_on};
use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use leptos::web_sys::Element;

use crate::i18n::{self as say, ProjectWords};
use crate::{Project, card};
use apps_kit::i18n::folders::FolderWords;

/// The parameter with the id of the chosen member.
pub(crate) const CHOSEN: &str = "part";

pub(crate) fn panel(project: Project) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let chosen = Modal::here().value(CHOSEN);
    let style = project.pick(|ProjectPage { graph, .. }| {
        let rows = String::from_iter(graph.rows.iter().map(|it| format!(" {it}px")));
        let gap = f64::from(Graph::GAP * 100) / f64::from(graph.width().max(1));
        format!("--columns:{};--gap:{gap:.3}%;--rows:{rows}", graph.columns)
    });
    let frame = project
        .pick(|it| format!("0 0 {} {}", it.graph.width(), it.graph.rows.iter().sum::<u32>()));
    let wires = project.pick(|it| it.graph.wires.clone());
    let wires = move || {
        let (mut all, chosen) = (wires.get(), chosen.get());
        let is_on = |it: &Wire| !chosen.is_empty() && (it.from == chosen || it.to == chosen);
        // What is drawn last lies on top.
        all.sort_by_key(is_on);
        all.into_iter().map(|it| wire(is_on(&it), it)).collect_view()
    };
    let ids = project.pick(|it| Vec::from_iter(it.graph.cards.iter().map(|it| it.id.clone())));
    let on_key = move |event: KeyboardEvent| {
        let is_plain =
            !(event.alt_key() || event.ctrl_key() || event.meta_key() || event.shift_key());
        let from = event_target::<Element>(&event).closest("[data-cell]").ok().flatten();
        let from = from.and_then(|it| it.get_attribute("data-cell")).filter(|_| is_plain);
        let cells = project
            .page
            .with_untracked(|it| Vec::from_iter(it.graph.cards.iter().map(|it| it.cell)));
        let from = cells.iter().find(|it| Some(card::cell_name(**it)) == from);
        if let Some(to) = from.and_then(|it| neighbour(&cells, *it, &event.key())) {
            event.prevent_default();
            focus_on(format!("[data-cell='{}'] a", card::cell_name(to)));
        }
    };
    let note = project.pick(move |page| {
        let (all, shown) = (page.folder.apps + page.counts.jobs, page.members.len() as u64);
        match page.graph.cards.len() {
            0 if page.folder.groups > 0 => Some(words.only_groups.to_owned()),
            0 => Some(FolderWords::of(lang).empty.to_owned()),
            _ => (shown < all).then(|| say::only_first(lang, shown, all)),
        }
    });
    let totals = project.pick(move |page| say::totals(lang, &page.folder, page.counts.agents));
    view! {
        <section class="panel system" aria-label=words.parts data-testid="graph">
            <div class="ground">
                {move || note.get().map(|it| view! { <p class="empty" data-testid="empty">{it}</p> })}
                <div class="graph" style=style on:keydown=on_key>
                    <svg class="wires" viewBox=frame preserveAspectRatio="none" aria-hidden="true">{wires}</svg>
                    <ul><For each=move || ids.get() key=String::clone children=move |id| card::card(project, id, chosen)/></ul>
                </div>
            </div>
            <div class="panel-foot">
                <span class="meanings" aria-hidden="true">
                    <span class="requests">{words.requests}</span><span>{words.uses}</span><span class="awaits">{words.waits}</span>
                </span>
                <span class="grow"></span>
                <span>{totals}</span>
            </div>
        </section>
    }
    .into_any()
}

fn wire(is_on: bool, Wire { kind, line, tip, .. }: Wire) -> AnyView {
    let class = match kind {
        WireKind::Requests => "requests",
        WireKind::Waits => "awaits",
        WireKind::Uses => "",
    };
    view! { <g class=format!("{class}{}", if is_on { " on" } else { "" })><path d=line/><path d=tip/></g> }.into_any()
}

/// The nearest card in the direction of an arrow key. Up and down keep to the column.
fn neighbour(cells: &[(u32, u32)], (column, row): (u32, u32), key: &str) -> Option<(u32, u32)> {
    let lies_there = |it: &&(u32, u32)| match key {
        "ArrowLeft" => it.0 < column,
        "ArrowRight" => it.0 > column,
        "ArrowUp" => it.0 == column && it.1 < row,
        "ArrowDown" => it.0 == column && it.1 > row,
        _ => false,
    };
    let distance = |it: &&(u32, u32)| (it.0.abs_diff(column), it.1.abs_diff(row));
    cells.iter().filter(lies_there).min_by_key(distance).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrow_key_leads_to_the_nearest_card_in_its_direction() {
        let cells = [(0, 0), (1, 0), (1, 2), (3, 1), (3, 4)];
        assert_eq!(neighbour(&cells, (1, 0), "ArrowDown"), Some((1, 2)));
        assert_eq!(neighbour(&cells, (1, 2), "ArrowRight"), Some((3, 1)));
        assert_eq!(neighbour(&cells, (3, 4), "ArrowLeft"), Some((1, 2)));
        assert_eq!(neighbour(&cells, (0, 0), "ArrowDown"), None);
        assert_eq!(neighbour(&cells, (0, 0), "a"), None);
    }
}
