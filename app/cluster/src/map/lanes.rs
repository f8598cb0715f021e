//! The lower half of the map: one lane for each agent of the open groups, with a block for what runs there.

use console_data::{AgentMap, AgentState, Block, Emphasis, Group, Holder, Lane, MapQuery, Section};
use kit::boot::{Boot, Lang};
use kit::components::{Icon, Status, Tone};
use kit::format;
use kit::i18n::attention::amount;
use kit::i18n::forecast::times;
use leptos::prelude::*;
use wire::attention::Resource;

use super::tiles::hatching;
use crate::agents::state_of;
use crate::i18n::map::{self as say, MapWords};
use crate::i18n::what_if::{WhatIfWords, group_title};
use crate::links;

/// About how many characters fit into a whole lane: beside the panel of a wide screen, and on a phone.
const WIDE_LANE: f64 = 105.0;
const NARROW_LANE: f64 = 48.0;

pub(super) fn sections(map: &AgentMap) -> Vec<AnyView> {
    let lang = Boot::here().lang;
    (1..)
        .zip(&map.sections)
        .map(|(number, it)| section(lang, map, it, number == map.sections.len()))
        .collect()
}

/// The address at which `agent`, or its whole group, is imagined to go away.
fn without(map: &AgentMap, agent: &str, is_without_group: bool) -> String {
    // A large group has several tiles, so the one that is open has to be named.
    let open = if map.tiles.is_empty() { String::new() } else { agent.to_owned() };
    links::map(&MapQuery { open, without: agent.to_owned(), is_without_group, ..map.query.clone() })
}

fn section(lang: Lang, map: &AgentMap, section: &Section, is_last: bool) -> AnyView {
    let (words, resource) = (MapWords::of(lang), map.query.resource());
    let is_everything = map.grouped_by.is_none() && map.tiles.is_empty();
    let name = say::group(lang, map.grouped_by.as_deref(), &section.group);
    let what_if = (!is_everything).then(|| {
        let href = without(map, &section.group.first, true);
        let whole = Group { part: (1, 1), ..section.group.clone() };
        view! { <a href=href data-noscroll="" data-testid="what-if-group">{group_title(lang, map.grouped_by.as_deref(), &whole)}</a> }
    });
    let lanes: Vec<_> = section.lanes.iter().map(|it| lane(lang, map, it)).collect();
    let marks = [0.0, 0.25, 0.5, 0.75, 1.0].map(|share| {
        let text = if share > 0.0 { say::bare(resource, map.span * share) } else { "0".to_owned() };
        view! { <span>{text}</span> }
    });
    view! {
        <section class="panel" data-testid="lanes">
            <div class="panel-head">
                <h2>{if is_everything { words.all_agents.to_owned() } else { name }}</h2>
                <span class="muted about">{if resource == Resource::Disk { words.about_disk_lanes } else { words.about_lanes }}</span>
                <span class="grow"></span>
                {what_if}
            </div>
            <ol class="hosts">{lanes}<li class="ruler note-s" aria-hidden="true"><div>{marks}</div></li></ol>
            {is_last.then(|| foot(lang, map))}
        </section>
    }
    .into_any()
}

fn foot(lang: Lang, map: &AgentMap) -> AnyView {
    let (words, is_zoomed) = (MapWords::of(lang), !map.query.is_unzoomed);
    let zoom = map.can_zoom.then(|| {
        let href = links::map(&MapQuery { is_unzoomed: is_zoomed, ..map.query.clone() });
        let note = is_zoomed.then(|| say::enlarged(lang, map.query.resource(), map.span));
        let label = if is_zoomed { words.show_whole } else { words.enlarge };
        view! { <span>{note}" "<a href=href data-noscroll="" data-testid="zoom">{label}</a></span> }
    });
    view! { <div class="panel-foot"><span>{map.imagined.is_none().then_some(words.choose_agent)}</span><span class="grow"></span>{zoom}</div> }.into_any()
}

fn lane(lang: Lang, map: &AgentMap, lane: &Lane) -> AnyView {
    let (bar, resource) = (&lane.bar, map.query.resource());
    let shown = bar.total.min(map.span);
    let labelled = || lane.blocks.iter().map(|it| (it, Label::of(lang, resource, lane, it)));
    let blocks: Vec<_> = labelled().map(|(it, label)| block(it, label, shown, map.span)).collect();
    let small: Vec<_> =
        labelled().filter_map(|(it, label)| note(label, it.allocated / map.span)).collect();
    let state = match bar.state {
        AgentState::Active => {
            bar.is_in_maintenance.then_some((Tone::WARN, MapWords::of(lang).maintenance))
        }
        state => Some(state_of(state)),
    };
    let state = state.map(|(tone, word)| view! { <Status tone=tone word=word.to_owned()/> });
    let class =
        format!("room {}{}", hatching(bar), if bar.total > map.span { " goes-on" } else { "" });
    view! {
        <li class:on=bar.is_leaving data-testid="lane" data-key=lane.id.clone()>
            <div class="host">
                <a href=without(map, &lane.id, false) title=WhatIfWords::of(lang).ask data-noscroll="" data-testid="lane-host">{bar.host.clone()}</a>
                {state}
            </div>
            <div class="track"><div class=class style=format!("--w:{}", format::bar(shown, map.span))>{blocks}</div></div>
            <div class="small">{small}</div>
            <span class="note-s" title=say::agent(lang, resource, bar)>
                <span class="dim">{say::bare(resource, bar.allocated)}</span>
                {format!(" / {}", amount(lang, resource, bar.total))}
            </span>
        </li>
    }
    .into_any()
}

/// How a block is named, and where it leads.
struct Label {
    class: &'static str,
    /// What stands before the name: a plus for what arrives.
    sign: &'static str,
    /// An app's groups, which a narrow lane leaves out.
    path: String,
    name: String,
    title: String,
    href: String,
    rel: Option<&'static str>,
}

impl Label {
    fn of(lang: Lang, resource: Resource, lane: &Lane, block: &Block) -> Self {
        let is_alone = lane.blocks.iter().filter(|it| it.emphasis == block.emphasis).count() == 1;
        let (path, name, href, rel) = match &block.holder {
            Holder::App { id } => {
                let (path, name) = id.split_at(id.rfind('/').map_or(0, |at| at + 1));
                (path, times(name, block.tasks), links::app(id), Some("external"))
            }
            Holder::Framework { id, name } => {
                ("", times(name, block.tasks), links::framework(Some(&lane.id), id), links::rel(id))
            }
            Holder::Several { count, names } => {
                let more = if *count > names.len() { ", …" } else { "" };
                let name = format!(
                    "{} ({}{more})",
                    say::several(lang, *count, is_alone),
                    names.join(", ")
                );
                ("", name, links::agent(&lane.id), None)
            }
            Holder::Hidden => {
                ("", MapWords::of(lang).hidden.to_owned(), links::agent(&lane.id), None)
            }
        };
        let (class, sign) = match block.emphasis {
            Emphasis::Stranded => ("stranded", ""),
            Emphasis::Found => ("found", ""),
            Emphasis::Leaves => ("leaves", ""),
            Emphasis::Plain => ("", ""),
            Emphasis::Arrives => ("arrives", "+ "),
        };
        let title =
            say::block(lang, resource, &format!("{sign}{path}{name}"), block.allocated, block.used);
        Self { class, sign, path: path.trim_start_matches('/').to_owned(), name, title, href, rel }
    }

    /// Whether the name fits into `share` of a wide lane, and of a narrow one, where it has no path.
    fn fits(&self, share: f64) -> (bool, bool) {
        let padding = if self.class == "stranded" { 5 } else { 2 };
        let short = (self.sign.len() + self.name.chars().count() + padding) as f64;
        (short + self.path.len() as f64 <= share * WIDE_LANE, short <= share * NARROW_LANE)
    }
}

/// `shown` is the amount that the lane stands for, and `span` that of a whole lane.
fn block(block: &Block, label: Label, shown: f64, span: f64) -> AnyView {
    let (has_room, _) = label.fits(block.allocated / span);
    let Label { class, sign, path, name, title, href, rel } = label;
    let (class, used) =
        (format!("block {class}"), format::bar(block.used.unwrap_or(0.0), block.allocated));
    let style = format!("--w:{};--u:{used}", format::bar(block.allocated, shown));
    let icon = (block.emphasis == Emphasis::Stranded).then(|| view! { <Icon name="bad"/> });
    let text =
        view! { {icon}<span>{sign}<i>{has_room.then_some(path)}</i>{name}</span> }.into_any();
    if has_room {
        view! { <a class=class href=href rel=rel style=style title=title>{text}</a> }.into_any()
    } else {
        view! { <span class=class style=style title=title aria-hidden="true">{text}</span> }
            .into_any()
    }
}

/// The link below the lane, for a block that has no room for its name.
fn note(label: Label, share: f64) -> Option<AnyView> {
    let screens = match label.fits(share) {
        (true, true) => return None,
        (true, false) => " narrow-only",
        (false, _) => "",
    };
    let Label { class, sign, path, name, title, href, rel } = label;
    let icon = (class == "stranded").then(|| view! { <Icon name="bad"/> });
    let (class, text) = (format!("{class}{screens}"), format!("{sign}{path}{name}"));
    Some(view! { <a class=class href=href rel=rel title=title>{icon}{text}</a> }.into_any())
}
