//! The map of the agents: bars for all of them, and lanes for the groups that are open.

mod blocks;
mod layout;

use std::collections::{BTreeMap, BTreeSet};

use console_data::{
    AgentMap, AgentRow, AgentState, Amount, Bar, Block, Emphasis, Holder, Imagined, Lane, Loss,
    LossQuery, MapQuery, Page, Section, Tile,
};
use host::clock::Clock;
use kit::backend::ConsoleError;
use master_core::Snapshot;
use master_core::record::AgentRecord;
use model::v1::resources_from_v1;
use observe::usage::{Key, Usage};
use wire::attention::Resource;

use self::layout::{Layout, Part};
use super::what_if::what_if;
use super::{ClusterConsole, rows};
use crate::lists::page_start;

/// The lanes are cut off if what is allocated would fill less than this share of them.
const ZOOM_BELOW: f64 = 1.0 / 3.0;

impl ClusterConsole {
    pub(super) async fn agent_map(&self, query: MapQuery) -> Result<AgentMap, ConsoleError> {
        let snapshot = self.visible()?;
        let layout = Layout::of(agents(&snapshot), query.by.as_deref());
        let subject = layout.agents.iter().find(|agent| agent.id == query.without);
        let (group, leaving) = match subject {
            Some(agent) if query.is_without_group => layout.whole_group_of(&agent.id).unzip(),
            _ => (None, subject.map(|agent| vec![agent.id.clone()])),
        };
        let leaving = LossQuery { agents: leaving.unwrap_or_default(), is_drain: false };
        let loss = self.loss(&snapshot, &leaving).await;
        let drawing = Drawing {
            snapshot: &snapshot,
            usage: self.usage.as_ref(),
            sees_all: self.sees_all_tasks(),
            now_ms: rows::ms(Clock.wall()),
            resource: query.resource(),
            needle: query.list.q.trim().to_lowercase(),
            leaving: leaving.agents.iter().map(String::as_str).collect(),
            stranded: loss
                .fates
                .iter()
                .filter(|it| it.stranded() > 0)
                .map(|it| &*it.outlook.app)
                .collect(),
            arrivals: arrivals(&loss, query.resource()),
        };
        let map = drawing.map(&layout, query);
        let imagined = subject.cloned().map(|agent| Imagined {
            agent,
            group,
            what_if: what_if(&snapshot, &leaving, loss),
        });
        Ok(AgentMap { imagined, ..map })
    }
}

/// Lost agents have the size that they had. Those that have yet to return to a new leader are there too, so that the
/// map keeps its shape through a failover.
fn agents(snapshot: &Snapshot) -> Vec<AgentRow> {
    let absent = |record: &AgentRecord, state| {
        let total = resources_from_v1(&record.description.info.resources).unwrap_or_default();
        AgentRow {
            total: observe_core::task_rows::amount(&total),
            ..rows::absent_row(snapshot, record, state)
        }
    };
    let lost =
        snapshot.unreachable_agents.values().map(|it| absent(&it.record, AgentState::Unreachable));
    let awaited = snapshot.recovered_agents.values().map(|it| absent(it, AgentState::Disconnected));
    snapshot
        .agents
        .values()
        .map(|it| rows::agent_row(snapshot, it))
        .chain(lost)
        .chain(awaited)
        .collect()
}

fn of(resource: Resource, amount: Amount) -> f64 {
    match resource {
        Resource::Cpus => amount.cpus,
        Resource::Mem => amount.mem,
        Resource::Disk => amount.disk,
    }
}

/// The blocks that each agent would get.
fn arrivals(loss: &Loss, resource: Resource) -> BTreeMap<&str, Vec<Block>> {
    let mut all: BTreeMap<&str, Vec<Block>> = BTreeMap::new();
    for outlook in loss.fates.iter().map(|fate| &fate.outlook) {
        for landing in &outlook.landings {
            all.entry(&landing.agent).or_default().push(Block {
                holder: Holder::App { id: outlook.app.clone() },
                tasks: landing.instances,
                allocated: of(resource, outlook.each) * landing.instances as f64,
                used: None,
                emphasis: Emphasis::Arrives,
            });
        }
    }
    all
}

/// What one map is drawn from.
struct Drawing<'a> {
    snapshot: &'a Snapshot,
    usage: Option<&'a Usage>,
    /// Whether the caller may see every task, and so the use of whole agents.
    sees_all: bool,
    now_ms: u64,
    resource: Resource,
    /// The search, in lower case.
    needle: String,
    /// The agents that are imagined to go away.
    leaving: BTreeSet<&'a str>,
    /// The apps that could not replace all that they have there.
    stranded: BTreeSet<&'a str>,
    arrivals: BTreeMap<&'a str, Vec<Block>>,
}

impl Drawing<'_> {
    fn map(&self, layout: &Layout, query: MapQuery) -> AgentMap {
        let reachable = || layout.agents.iter().filter(|it| it.state != AgentState::Unreachable);
        let sizes = layout.agents.iter().map(|it| of(self.resource, it.total));
        let is_shown = |part: &&Part| layout.agents_of(part).iter().any(|it| self.is_found(it));
        let shown: Vec<&Part> = layout.parts.iter().filter(is_shown).collect();
        let (tiles, open) = if layout.is_small() {
            (Page::default(), shown)
        } else {
            self.tiles(layout, &shown, &query)
        };
        let section = |part: &Part| {
            let found = layout.agents_of(part).iter().filter(|it| self.is_found(it));
            Section { group: part.group.clone(), lanes: found.map(|it| self.lane(it)).collect() }
        };
        let mut sections: Vec<_> = open.into_iter().map(section).collect();
        let (whole, zoomed) = spans(&sections);
        let span = zoomed.filter(|_| !query.is_unzoomed).unwrap_or(whole);
        for lane in sections.iter_mut().flat_map(|section| &mut section.lanes) {
            lane.blocks = blocks::merged(std::mem::take(&mut lane.blocks), span);
        }
        AgentMap {
            query,
            agents: layout.agents.len() as u64,
            total: reachable().map(|it| of(self.resource, it.total)).sum(),
            allocated: reachable().map(|it| of(self.resource, it.allocated)).sum(),
            largest: sizes.fold(0.0, f64::max),
            attributes: layout.attributes.clone(),
            grouped_by: layout.grouped_by.clone(),
            numbers: tiles.numbers(),
            tiles: tiles.rows,
            sections,
            span,
            can_zoom: zoomed.is_some(),
            imagined: None,
        }
    }

    /// One page of the tiles, and the one that is open. Unless the query names a page, it is the one with that tile.
    fn tiles<'p>(
        &self,
        layout: &Layout,
        shown: &[&'p Part],
        query: &MapQuery,
    ) -> (Page<Tile>, Vec<&'p Part>) {
        let holding = |id: &str| {
            shown.iter().position(|part| layout.agents_of(part).iter().any(|it| it.id == id))
        };
        let (asked, size) =
            (holding(&query.open).or_else(|| holding(&query.without)), query.list.page_size());
        let list = match asked.filter(|_| query.list.page == 0) {
            Some(at) => query.list.at_page(u32::try_from(at).unwrap_or(u32::MAX) / size + 1),
            None => query.list.clone(),
        };
        let matching = shown.len() as u64;
        let (page, before) = page_start(matching, &list);
        let open = asked.unwrap_or(before);
        let tile = |(at, part): (usize, &&Part)| Tile {
            group: part.group.clone(),
            is_open: at == open,
            bars: layout.agents_of(part).iter().map(|agent| self.bar(agent)).collect(),
        };
        let rows = shown.iter().enumerate().skip(before).take(size as usize).map(tile).collect();
        (
            Page { rows, matching, page, size, ..Page::default() },
            shown.get(open).copied().into_iter().collect(),
        )
    }

    fn bar(&self, agent: &AgentRow) -> Bar {
        Bar {
            host: agent.host.clone(),
            state: agent.state,
            total: of(self.resource, agent.total),
            allocated: of(self.resource, agent.allocated),
            used: self.used(Key::agent(&agent.id)).filter(|_| self.sees_all),
            is_leaving: self.leaving.contains(&*agent.id),
            arriving: self.arrivals.get(&*agent.id).into_iter().flatten().map(|it| it.tasks).sum(),
            is_in_maintenance: agent.switches.window.is_some_and(|it| {
                it.start_ms <= self.now_ms && it.end_ms.is_none_or(|end| self.now_ms < end)
            }),
            is_found: self.is_found(agent),
        }
    }

    fn lane(&self, agent: &AgentRow) -> Lane {
        Lane { id: agent.id.clone(), bar: self.bar(agent), blocks: self.blocks(agent) }
    }

    /// The present use. That of disks is kept only for the charts.
    fn used(&self, key: Key) -> Option<f64> {
        let used = self.usage?.used(key)?;
        match self.resource {
            Resource::Cpus => used.cpus.now,
            Resource::Mem => used.mem.now,
            Resource::Disk => None,
        }
    }
}

/// Where the lanes end if they show whole agents, and where if they are cut off.
fn spans(sections: &[Section]) -> (f64, Option<f64>) {
    let lanes = || sections.iter().flat_map(|section| &section.lanes);
    let whole = lanes().map(|lane| lane.bar.total).fold(0.0, f64::max);
    let filled =
        lanes().map(|lane| lane.blocks.iter().map(|it| it.allocated).sum()).fold(0.0, f64::max);
    // A power of two gives the ruler round numbers, and seldom changes.
    let zoomed = (filled > 0.0 && filled < whole * ZOOM_BELOW).then(|| filled.log2().ceil().exp2());
    (whole, zoomed)
}
