//! The upper half of the map: one bar for each agent of a large cluster, in tiles that open their lanes.

use console_data::{AgentMap, AgentState, Bar, MapQuery, Tile};
use kit::boot::{Boot, Lang};
use kit::components::{Icon, ListLinks, Pager};
use kit::format;
use leptos::prelude::*;
use wire::attention::Resource;

use crate::i18n::map::{self as say, MapWords};
use crate::links;

pub(super) fn panel(map: Memo<AgentMap>) -> AnyView {
    let (words, lang) = (MapWords::here(), Boot::here().lang);
    let numbers = Memo::new(move |_| map.with(|map| map.numbers));
    let has_pages = Memo::new(move |_| numbers.get().pages > 1);
    let tiles =
        move || map.with(|map| map.tiles.iter().map(|it| tile(lang, map, it)).collect::<Vec<_>>());
    let has_no_use = move || map.with(|map| map.query.resource() == Resource::Disk);
    let has_no_arrivals = move || map.with(|map| map.imagined.is_none());
    view! {
        <section class="panel" data-testid="tiles">
            <div class="panel-head"><h2>{words.all_agents}</h2><span class="muted about">{words.about_bars}</span></div>
            <div class="racks">{tiles}</div>
            <div class="panel-foot bar-keys">
                <span hidden=has_no_use><i class="used"></i>{words.used}</span>
                <span><i class="held"></i>{words.allocated}</span>
                <span><i class="free"></i>{words.free}</span>
                <span hidden=has_no_arrivals><b class="is-ok">"+1"</b>{words.would_take}</span>
                <span class="grow"></span>
                <span>{words.percentages}</span>
                {move || has_pages.get().then(|| view! { <Pager links=ListLinks::here("") numbers=numbers/> })}
            </div>
        </section>
    }
    .into_any()
}

fn is_lost(bar: &Bar) -> bool {
    matches!(bar.state, AgentState::Unreachable | AgentState::Disconnected)
}

fn is_closed(bar: &Bar) -> bool {
    bar.is_in_maintenance
        || matches!(bar.state, AgentState::Draining | AgentState::Drained | AgentState::Deactivated)
}

/// The class that hatches an agent which takes no tasks.
pub(super) fn hatching(bar: &Bar) -> &'static str {
    match (is_lost(bar), is_closed(bar)) {
        (true, _) => "lost",
        (false, true) => "closed",
        (false, false) => "",
    }
}

fn tile(lang: Lang, map: &AgentMap, tile: &Tile) -> AnyView {
    let href = links::map(&MapQuery { open: tile.group.first.clone(), ..map.query.clone() });
    let by = map.grouped_by.as_deref();
    let count = |is: fn(&Bar) -> bool| tile.bars.iter().filter(|bar| is(bar)).count();
    let trouble = match (count(is_lost), count(is_closed)) {
        (0, 0) => None,
        (0, closed) => Some(("is-warn", "wrench", say::closed(lang, closed))),
        (lost, _) => Some(("is-danger", "unlink", say::lost(lang, lost))),
    };
    let trouble =
        trouble.map(|(tone, icon, text)| view! { <span class=tone><Icon name=icon/>{text}</span> });
    let reachable = || tile.bars.iter().filter(|bar| bar.state != AgentState::Unreachable);
    let share = format::percent(
        reachable().map(|it| it.allocated).sum(),
        reachable().map(|it| it.total).sum(),
    );
    let bars: Vec<_> = tile.bars.iter().map(|it| bar(lang, map, it)).collect();
    view! {
        <a class="rack" href=href class:on=tile.is_open aria-current=tile.is_open.then_some("true") data-noscroll="" data-testid="tile">
            <span class="towers" aria-hidden="true">{bars}</span>
            <span class="caption">
                <b title=say::group(lang, by, &tile.group)>{say::tile(lang, by, &tile.group)}</b>
                {trouble}
                <span class="muted">{format!("{share}%")}</span>
            </span>
        </a>
    }
    .into_any()
}

fn bar(lang: Lang, map: &AgentMap, bar: &Bar) -> AnyView {
    let classes = [
        (bar.is_leaving, " leaves"),
        (bar.arriving > 0, " takes"),
        (!map.query.list.q.trim().is_empty(), if bar.is_found { " found" } else { " dimmed" }),
    ];
    let class: String = [hatching(bar)]
        .into_iter()
        .chain(classes.iter().filter(|it| it.0).map(|it| it.1))
        .collect();
    let [size, held, used] = [
        (bar.total, map.largest),
        (bar.allocated, bar.total),
        (bar.used.unwrap_or(0.0), bar.total),
    ]
    .map(|(part, whole)| format::bar(part, whole));
    let (style, title) = (
        format!("--size:{size};--a:{held};--u:{used}"),
        say::agent(lang, map.query.resource(), bar),
    );
    let arriving = (bar.arriving > 0).then(|| view! { <b>{format!("+{}", bar.arriving)}</b> });
    view! { <i class=class style=style title=title>{arriving}</i> }.into_any()
}
