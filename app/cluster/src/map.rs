//! The map of the agents, `/ui/agents/map`. All that is chosen on it stands in the address.

mod lanes;
mod tiles;

use console_data::{AgentMap, AgentState, Imagined, MapQuery, Topic};
use kit::boot::Boot;
use kit::components::{Crumb, Crumbs, Find, Icon, ListLinks, PageTitle, focus_on};
use kit::i18n::ShellWords;
use kit::live::{Live, live_page};
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::attention::Resource;

use super::agents::views;
use super::{agent_actions, links, what_if};
use crate::i18n::ClusterWords;
use crate::i18n::map::{self as say, MapWords};
use crate::i18n::what_if::{WhatIfWords, group_title, title};

/// The value of `by` that stands for no attribute. A form would drop an empty one.
const UNGROUPED: &str = "-";

/// The map of the agents.
#[component]
pub fn MapPage() -> impl IntoView {
    let search = use_location().search;
    let query =
        Memo::new(move |_| search.with(|it| MapQuery::from_query(it.trim_start_matches('?'))));
    live_page(
        query,
        &[Topic::Agent, Topic::Task, Topic::Framework, Topic::Metrics],
        kit::read,
        page,
    )
}

fn page(live: Live<AgentMap>) -> impl IntoView {
    let (words, lang) = (ClusterWords::here(), Boot::here().lang);
    let map = live.pick(AgentMap::clone);
    follow_choices(live.pick(|map| map.query.clone()));
    let empty = move || {
        let text = map.with(|map| match map.agents {
            0 => Some(words.no_agents),
            _ => map.sections.is_empty().then_some(words.no_match),
        });
        text.map(|text| view! { <p class="panel empty sm" data-testid="empty">{text}</p> })
    };
    let is_unknown = live.pick(|map| map.imagined.is_none() && !map.query.without.is_empty());
    let has_tiles = live.pick(|map| !map.tiles.is_empty());
    view! {
        <PageTitle text=ShellWords::here().agent_map/>
        <div class="shell solo">
            <main class="main map" id="main">
                <Crumbs steps=vec![Crumb::link(words.master, "/"), Crumb::here(words.agents)]/>
                <div class="page-head">
                    <h1>{words.agents}</h1>
                    <span class="muted" data-testid="map-summary">{move || map.with(|map| say::summary(lang, map))}</span>
                    <span class="grow"></span>
                    <Find links=ListLinks::here("") label=MapWords::here().find/>
                    {views(true)}
                </div>
                <div class="row choices">{move || map.with(choices)}</div>
                {move || is_unknown.get().then(|| warning(WhatIfWords::here().unknown))}
                <div class="with-aside">
                    <div class="column">
                        {move || has_tiles.get().then(|| tiles::panel(map))}
                        <div class="column" id="lanes" tabindex="-1">{move || map.with(lanes::sections)}</div>
                        {empty}
                    </div>
                    {move || map.with(|map| Some(aside(map, map.imagined.as_ref()?)))}
                </div>
            </main>
        </div>
    }
}

/// Moves the focus, and with it the view, to what a click has opened. On a phone that is far from the link.
fn follow_choices(query: Memo<MapQuery>) {
    Effect::new(move |last: Option<MapQuery>| {
        let now = query.get();
        let imagined = |it: &MapQuery| (it.without.clone(), it.is_without_group);
        if !now.without.is_empty()
            && last.as_ref().is_none_or(|last| imagined(last) != imagined(&now))
        {
            focus_on("#whatif");
        } else if last.is_some_and(|last| last.without != now.without || last.open != now.open) {
            focus_on("#lanes");
        }
        now
    });
}

/// The resource to show, and the attribute to group by.
fn choices(map: &AgentMap) -> AnyView {
    let (words, lang) = (MapWords::here(), Boot::here().lang);
    let link = |query: MapQuery, label: String, is_on: bool| {
        view! { <a href=links::map(&query) class:on=is_on aria-current=is_on.then_some("true") data-noscroll="">{label}</a> }
    };
    let resources =
        [(Resource::Mem, words.memory), (Resource::Cpus, words.cpu), (Resource::Disk, words.disk)];
    let resources = resources.map(|(resource, label)| {
        let query = MapQuery { show: Some(resource), ..map.query.clone() };
        link(query, label.to_owned(), resource == map.query.resource())
    });
    let label =
        |by: Option<&str>| by.map_or(words.ungrouped.to_owned(), |by| say::group_by(lang, by));
    let grouping = |by: Option<&str>| {
        let (list, name) = (map.query.list.at_page(0), by.unwrap_or(UNGROUPED).to_owned());
        let query = MapQuery { list, by: Some(name), is_without_group: false, ..map.query.clone() };
        link(query, label(by), by == map.grouped_by.as_deref())
    };
    let groupings = map.attributes.iter().map(|it| Some(it.as_str())).chain([None]).map(grouping);
    let menu = (!map.attributes.is_empty()).then(|| {
        let (current, all) = (label(map.grouped_by.as_deref()), groupings.collect_view());
        view! {
            <button type="button" class="btn sm" popovertarget="groupings" style="anchor-name:--groupings" data-testid="group-by">
                {current}<Icon name="down"/>
            </button>
            <div class="menu" popover="auto" id="groupings" style="position-anchor:--groupings">{all}</div>
        }
    });
    view! { <nav class="seg" aria-label=words.resource data-testid="resources">{resources}</nav>{menu} }.into_any()
}

fn warning(text: &'static str) -> AnyView {
    view! { <div class="banner verdict warn"><Icon name="warn"/><div class="grow">{text}</div></div> }.into_any()
}

fn aside(map: &AgentMap, imagined: &Imagined) -> AnyView {
    let (words, lang, close) = (WhatIfWords::here(), Boot::here().lang, ShellWords::here().close);
    let Imagined { agent, group, what_if } = imagined;
    let heading = match group {
        Some(group) => group_title(lang, map.grouped_by.as_deref(), group),
        None => title(lang, &agent.host),
    };
    let open = if map.query.open.is_empty() { &agent.id } else { &map.query.open }.clone();
    let closed =
        MapQuery { open, without: String::new(), is_without_group: false, ..map.query.clone() };
    let is_silent = matches!(agent.state, AgentState::Unreachable | AgentState::Disconnected)
        && agent.tasks == 0;
    let verdict = if is_silent && group.is_none() {
        warning(words.silent)
    } else {
        what_if::verdict(what_if)
    };
    let actions = group.is_none().then(|| {
        let (href, actions) = (links::agent(&agent.id), agent_actions::leaving_links(agent));
        view! { <div class="row">{actions}<a href=href>{words.agent_page}</a></div> }
    });
    view! {
        <section class="panel whatif" id="whatif" tabindex="-1" aria-labelledby="whatif-title" data-testid="what-if">
            <div class="panel-head">
                <h2 id="whatif-title">{heading}</h2>
                <a class="btn quiet icon sm" href=links::map(&closed) data-noscroll="" aria-label=close title=close aria-keyshortcuts="Escape" data-testid="close-what-if">
                    <Icon name="x"/>
                </a>
            </div>
            {verdict}
            <div class="fates">{what_if::fates(what_if)}</div>
            <footer>{actions}<p class="note-s">{words.note}</p></footer>
        </section>
    }
    .into_any()
}
