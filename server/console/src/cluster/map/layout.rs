//! The order of the agents on the map, and their groups.

use std::collections::BTreeSet;
use std::ops::Range;

use console_data::{AgentRow, Group};

/// Up to so many agents, all lanes are open and there are no bars.
const MAX_SMALL: usize = 24;
/// How many agents make a tile if no attribute groups them.
const TEN: usize = 10;
/// The most bars that fit into a tile.
const MAX_BARS: usize = 20;
/// How many attributes are offered for grouping.
const MAX_ATTRIBUTES: usize = 20;
/// The attributes that group agents unless the query names one; the first that an agent has.
const USUAL: [&str; 3] = ["rack", "rack_id", "zone"];

pub(super) struct Layout {
    /// By group, then by host name.
    pub(super) agents: Vec<AgentRow>,
    pub(super) parts: Vec<Part>,
    pub(super) attributes: Vec<String>,
    pub(super) grouped_by: Option<String>,
}

/// Agents that are drawn together.
pub(super) struct Part {
    pub(super) group: Group,
    agents: Range<usize>,
    /// All agents with the same value, which may be too many for one tile.
    whole: Range<usize>,
}

impl Layout {
    /// An attribute `by` that no agent has leaves them ungrouped.
    pub(super) fn of(mut agents: Vec<AgentRow>, by: Option<&str>) -> Self {
        let all = agents.iter().flat_map(|agent| &agent.attributes);
        let names: BTreeSet<&str> = all.filter_map(|it| Some(it.split_once(':')?.0)).collect();
        let by = by.or_else(|| USUAL.into_iter().find(|name| names.contains(name)));
        let grouped_by = by.filter(|name| names.contains(name)).map(str::to_owned);
        let mut offered: BTreeSet<&str> = names.iter().copied().take(MAX_ATTRIBUTES).collect();
        offered.extend(grouped_by.as_deref());
        let attributes = offered.into_iter().map(str::to_owned).collect();
        let value = |agent: &AgentRow| {
            let name = grouped_by.as_deref()?;
            let mut all = agent.attributes.iter();
            all.find_map(|it| it.strip_prefix(name)?.strip_prefix(':')).map(str::to_owned)
        };
        agents.sort_by_cached_key(|it| {
            let value = value(it);
            (
                value.is_none(),
                value.as_deref().map(natural),
                value,
                natural(&it.host),
                it.id.clone(),
            )
        });
        let (mut parts, mut start) = (Vec::new(), 0);
        for same in agents.chunk_by(|a, b| value(a) == value(b)) {
            let whole = start..start + same.len();
            let size = match &grouped_by {
                _ if agents.len() <= MAX_SMALL => same.len(),
                Some(_) => same.len().div_ceil(same.len().div_ceil(MAX_BARS)),
                None => TEN,
            };
            for (number, chunk) in (1..).zip(same.chunks(size)) {
                let agents = start..start + chunk.len();
                let part = (number, same.len().div_ceil(size));
                let whole = if grouped_by.is_some() { whole.clone() } else { agents.clone() };
                start = agents.end;
                parts.push(Part { group: group(chunk, value(&chunk[0]), part), agents, whole });
            }
        }
        Self { agents, parts, attributes, grouped_by }
    }

    pub(super) fn is_small(&self) -> bool {
        self.agents.len() <= MAX_SMALL
    }

    pub(super) fn agents_of(&self, part: &Part) -> &[AgentRow] {
        &self.agents[part.agents.clone()]
    }

    /// The agent's group in all its parts, with the ids of its agents.
    pub(super) fn whole_group_of(&self, id: &str) -> Option<(Group, Vec<String>)> {
        let part =
            self.parts.iter().find(|part| self.agents_of(part).iter().any(|it| it.id == id))?;
        let agents = &self.agents[part.whole.clone()];
        let ids = agents.iter().map(|agent| agent.id.clone()).collect();
        Some((group(agents, part.group.value.clone(), (1, 1)), ids))
    }
}

/// `agents` is not empty.
fn group(agents: &[AgentRow], value: Option<String>, part: (usize, usize)) -> Group {
    let (first, last) = (&agents[0], &agents[agents.len() - 1]);
    Group { value, first: first.id.clone(), hosts: (first.host.clone(), last.host.clone()), part }
}

/// A key by which `node-9` comes before `node-10`.
fn natural(name: &str) -> Vec<(usize, Vec<u8>)> {
    let runs = name.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    runs.map(|run| (if run[0].is_ascii_digit() { run.len() } else { 0 }, run.to_vec())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(count: usize, attribute: fn(usize) -> String, by: Option<&str>) -> Layout {
        let agent = |number| AgentRow {
            id: format!("S{number}"),
            host: format!("node-{number}"),
            attributes: vec![attribute(number)],
            ..AgentRow::default()
        };
        Layout::of((0..count).rev().map(agent).collect(), by)
    }

    fn shape(layout: &Layout) -> Vec<(Option<&str>, usize)> {
        layout.parts.iter().map(|it| (it.group.value.as_deref(), it.agents.len())).collect()
    }

    #[test]
    fn agents_without_a_rack_or_a_zone_come_in_tens_and_in_the_order_of_their_numbers() {
        let disks = |_| "disk:ssd".to_owned();
        assert_eq!(shape(&layout(24, disks, None)), [(None, 24)]);
        let many = layout(25, disks, None);
        assert_eq!(shape(&many), [(None, 10), (None, 10), (None, 5)]);
        assert_eq!(many.parts[1].group.hosts, ("node-10".to_owned(), "node-19".to_owned()));
        assert_eq!(many.whole_group_of("S21").unwrap().1.len(), 5);
        assert_eq!(shape(&layout(25, disks, Some("disk"))), [(Some("ssd"), 13), (Some("ssd"), 12)]);
    }

    #[test]
    fn a_rack_that_is_split_into_tiles_goes_away_as_a_whole() {
        let racks = |number| match number {
            0 => "rack_size:1".to_owned(),
            1..=3 => "rack:r10".to_owned(),
            _ => "rack:r9".to_owned(),
        };
        let by_rack = layout(34, racks, None);
        assert_eq!(
            shape(&by_rack),
            [(Some("r9"), 15), (Some("r9"), 15), (Some("r10"), 3), (None, 1)]
        );
        assert_eq!(by_rack.whole_group_of("S33").unwrap().1.len(), 30);
        for none in ["", "row"] {
            assert_eq!(layout(34, racks, Some(none)).grouped_by, None);
        }
    }
}
