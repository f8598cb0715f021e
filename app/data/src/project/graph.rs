//! The cards of a group in their cells, and the lines between them. The server has laid them out.

use serde::{Deserialize, Serialize};

/// The cards and lines. Heights are in pixels, and widths in units that stretch with the page.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Graph {
    /// Column by column, from the top.
    pub cards: Vec<Card>,
    pub wires: Vec<Wire>,
    pub columns: u32,
    /// The height of each row, with the space below it.
    pub rows: Vec<u32>,
}

impl Graph {
    /// The width of a card.
    pub const CARD_WIDTH: u32 = 205;
    /// The space between two columns.
    pub const GAP: u32 = 60;

    /// From the first card's left edge to the last one's right edge.
    pub fn width(&self) -> u32 {
        (self.columns * (Self::CARD_WIDTH + Self::GAP)).saturating_sub(Self::GAP)
    }
}

/// One card.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Card {
    /// The id of a member, the address of a door, or the path of a volume.
    pub id: String,
    pub kind: CardKind,
    /// The column and the row, from 0.
    pub cell: (u32, u32),
    /// The volumes at its foot.
    pub disks: Vec<Disk>,
}

/// What a card stands for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CardKind {
    /// A domain or a published port.
    Door(Door),
    /// The offer to add a domain.
    NewDoor,
    Member,
    /// A named volume that no member mounts.
    Volume,
}

/// An address at which requests come in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Door {
    /// `None` for a port.
    pub domain: Option<String>,
    /// With its scheme, unless it does not speak HTTP.
    pub url: String,
    /// The first leg at which the requests to a domain end.
    pub broken: Option<wire::domains::checks::Leg>,
}

/// A volume.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Disk {
    pub name: String,
    /// Empty while it has no agent.
    pub id: String,
    /// In MiB, like `used`.
    pub size: f64,
    pub used: Option<f64>,
    /// When its latest snapshot was taken.
    pub snapshot_ms: Option<u64>,
    /// Whether its schedule has missed snapshots.
    pub is_overdue: bool,
}

/// A line from one card to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wire {
    pub from: String,
    pub to: String,
    pub kind: WireKind,
    /// The `d` of its SVG path.
    pub line: String,
    /// The same for its arrowhead.
    pub tip: String,
}

/// What a line means. Of several between the same cards, the first here is drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WireKind {
    /// Requests come in.
    Requests,
    /// It starts only after that job has succeeded.
    Waits,
    /// It depends on that app, or has its address.
    Uses,
}
