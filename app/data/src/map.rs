//! The map of the agents: `/ui/api/v1/map`. Every amount is of the resource that the query names.

use serde::{Deserialize, Serialize};
use wire::attention::Resource;

use crate::params::QueryBuilder;
use crate::{AgentRow, AgentState, ListQuery, PageNumbers, Params, Read, ReadUrl, WhatIf};

/// A request for the map. A group of agents is named by the id of any agent in it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MapQuery {
    /// The search, and the page of the tiles.
    pub list: ListQuery,
    /// `show`: `mem` unless given.
    pub show: Option<Resource>,
    /// `by`: the attribute that groups the agents, or empty for none. Unless given, that of racks or zones.
    pub by: Option<String>,
    /// `open`: the tile whose lanes are shown.
    pub open: String,
    /// `without`: the agent that is imagined to go away.
    pub without: String,
    /// `all=true`: its whole group goes with it.
    pub is_without_group: bool,
    /// `zoom=false`: lanes show whole agents even if little is allocated.
    pub is_unzoomed: bool,
}

const RESOURCES: [(&str, Resource); 3] =
    [("mem", Resource::Mem), ("cpus", Resource::Cpus), ("disk", Resource::Disk)];

impl MapQuery {
    /// Parses a query string. Like those of lists, it ignores what it does not understand.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        let show = RESOURCES.into_iter().find(|(name, _)| params.get("show") == Some(*name));
        Self {
            list: ListQuery::from_query(query, ""),
            show: show.map(|(_, resource)| resource),
            by: params.get("by").map(str::to_owned),
            open: params.text("open"),
            without: params.text("without"),
            is_without_group: params.get("all") == Some("true"),
            is_unzoomed: params.get("zoom") == Some("false"),
        }
    }

    /// The resource that is drawn.
    pub fn resource(&self) -> Resource {
        self.show.unwrap_or(Resource::Mem)
    }
}

impl Read for MapQuery {
    const PATH: &str = "/ui/api/v1/map";
    // A forecast has a time limit of its own, after which the page says that it has none.
    const HAS_DEADLINE: bool = false;
    type Answer = AgentMap;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let show = RESOURCES.into_iter().find(|(_, resource)| self.show == Some(*resource));
        QueryBuilder::new()
            .with_optional("show", show.map(|(name, _)| name))
            .with_optional("by", self.by.as_deref())
            .unless_empty("open", &self.open)
            .unless_empty("without", &self.without)
            .with_optional("all", self.is_without_group.then_some("true"))
            .with_optional("zoom", self.is_unzoomed.then_some("false"))
            .append(&self.list.to_query(""))
            .finish()
    }
}

/// `GET /ui/api/v1/map`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AgentMap {
    /// The request that this answers.
    pub query: MapQuery,
    /// How many agents there are.
    pub agents: u64,
    /// What the reachable ones have together.
    pub total: f64,
    /// How much of that is allocated.
    pub allocated: f64,
    /// What the largest agent has.
    pub largest: f64,
    /// The attributes that the agents can be grouped by.
    pub attributes: Vec<String>,
    /// The one that they are grouped by.
    pub grouped_by: Option<String>,
    /// One page of the bars. Empty in a small cluster, where all groups are open.
    pub tiles: Vec<Tile>,
    /// The position of that page.
    pub numbers: PageNumbers,
    /// The open groups.
    pub sections: Vec<Section>,
    /// The amount at the end of the lanes.
    pub span: f64,
    /// Whether the lanes are cut off to enlarge what is allocated, or would be by default.
    pub can_zoom: bool,
    /// The answer to `without`.
    pub imagined: Option<Imagined>,
}

/// Agents that are shown together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// Their value of the attribute. `None` if they lack it, or are not grouped by one.
    pub value: Option<String>,
    /// The id of the first.
    pub first: String,
    /// The host names of the first and the last.
    pub hosts: (String, String),
    /// Which part these are, from 1, and how many parts the agents with that value are split into.
    pub part: (usize, usize),
}

/// A group, with one bar for each agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Tile {
    pub group: Group,
    pub is_open: bool,
    pub bars: Vec<Bar>,
}

/// One agent as a whole.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Bar {
    pub host: String,
    pub state: AgentState,
    pub total: f64,
    pub allocated: f64,
    /// What its containers use, if that is known.
    pub used: Option<f64>,
    /// Whether it is imagined to go away.
    pub is_leaving: bool,
    /// How many instances it would take from those that do.
    pub arriving: u64,
    /// Whether a maintenance window of its machine is in progress.
    pub is_in_maintenance: bool,
    /// Whether the search finds it or something on it. True without a search.
    pub is_found: bool,
}

/// A group, with one lane for each agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Section {
    pub group: Group,
    pub lanes: Vec<Lane>,
}

/// One agent with what runs there.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Lane {
    pub id: String,
    pub bar: Bar,
    pub blocks: Vec<Block>,
}

/// What one holder has on one agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Block {
    pub holder: Holder,
    pub tasks: u64,
    pub allocated: f64,
    pub used: Option<f64>,
    pub emphasis: Emphasis,
}

/// Whose a block is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Holder {
    App {
        id: String,
    },
    /// A framework whose tasks are not instances of apps.
    Framework {
        id: String,
        name: String,
    },
    /// Holders that are too small to be drawn, with the names of the largest.
    Several {
        count: usize,
        names: Vec<String>,
    },
    /// What the caller may not see.
    Hidden,
}

/// How a block is drawn. A lane has them in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Emphasis {
    /// Its agent goes away, and it finds no other place.
    Stranded,
    /// The search has found it.
    Found,
    /// Its agent goes away.
    Leaves,
    Plain,
    /// It would come from an agent that goes away.
    Arrives,
}

/// An agent or a group that is imagined to go away.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Imagined {
    /// The agent that `without` names.
    pub agent: AgentRow,
    /// Its group, if that goes with it.
    pub group: Option<Group>,
    pub what_if: WhatIf,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_survives_the_address() {
        for text in
            ["", "by=", "show=cpus&by=a%26b&open=S1&without=S2&all=true&zoom=false&q=web&page=2"]
        {
            assert_eq!(MapQuery::from_query(text).to_query(), text);
        }
        assert_eq!(MapQuery::from_query("show=gpus").resource(), Resource::Mem);
    }
}
